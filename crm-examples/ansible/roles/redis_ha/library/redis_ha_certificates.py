#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests a CA, a certificate and its key, installs them, and waits until the servers have loaded them.

In check mode it only tests them. That must work before any package is installed, so the tests of
`redis-ha setup --tls` are repeated here with Python's own library.
"""

import base64
import grp
import json
import os
import ssl
import tempfile
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

DIRECTORY = Path("/etc/redis-tls")
NAMES = {"ca": "ca.crt", "certificate": "redis.crt", "key": "redis.crt.key"}
LOAD_SECONDS = 180
HANDSHAKE_STEPS = 10


def format_problem(files):
    for role in ("ca", "certificate"):
        if b"CERTIFICATE-----" not in files[role]:
            return f"the {role} file contains no certificate in PEM format"
        if b"PRIVATE KEY-----" in files[role]:
            return f"the {role} file contains a private key, but every user can read the installed file"
    if b"PRIVATE KEY-----" not in files["key"]:
        return "the key file contains no private key in PEM format"
    if b"BEGIN ENCRYPTED" in files["key"] or b"4,ENCRYPTED" in files["key"]:
        return "the key has a passphrase; remove it, and use Ansible Vault instead"
    return None


def new_context(protocol, files):
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    # OpenSSL reads only files, and these never reach a disk.
    with open(os.memfd_create("ca"), "wb", 0) as ca, open(os.memfd_create("identity"), "wb", 0) as identity:
        ca.write(files["ca"])
        identity.write(files["certificate"] + b"\n" + files["key"])
        context.load_verify_locations(f"/proc/self/fd/{ca.fileno()}")
        context.load_cert_chain(f"/proc/self/fd/{identity.fileno()}", password="")
    return context


def handshake_problem(files):
    """Returns why two nodes with these files would reject each other, or None."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        sides = {
            "server": new_context(ssl.PROTOCOL_TLS_CLIENT, files).wrap_bio(down, up),
            "client": new_context(ssl.PROTOCOL_TLS_SERVER, files).wrap_bio(up, down, server_side=True),
        }
    except ssl.SSLError as error:
        is_mismatch = error.reason in ("KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED")
        return "the key does not match the certificate" if is_mismatch else f"a file is invalid: {error}"
    for _ in range(HANDSHAKE_STEPS):
        for peer, side in list(sides.items()):
            try:
                side.do_handshake()
                del sides[peer]
            except ssl.SSLWantReadError:
                pass
            except ssl.SSLError as error:
                return f"the certificate fails as a {peer} certificate: {getattr(error, 'verify_message', error)}"
    return "a handshake does not finish" if sides else None


def is_loaded(module):
    """Returns whether each running Redis and Sentinel has the installed files, or None if that is not known."""
    if not module.params["resource"]:
        return True
    code, output, _ = module.run_command(["redis-ha", "node-info", "--resource", module.params["resource"]])
    return json.loads(output)["certificates_loaded"] if code == 0 else None


def renewal_problem(module, files):
    """The nodes load new files one after another, so the old and the new must trust each other.

    If the servers have not loaded the installed files, only their own test of the new ones can tell.
    """
    if not module.params["resource"] or not all((DIRECTORY / name).is_file() for name in NAMES.values()):
        return None
    old = {role: (DIRECTORY / name).read_bytes() for role, name in NAMES.items()}
    if handshake_problem(old):
        return None  # There is nothing to lose, for example because the certificate has expired.
    is_distrusted = handshake_problem({**files, "ca": old["ca"]}) or handshake_problem({**old, "ca": files["ca"]})
    if is_distrusted and is_loaded(module) is not False:
        return 'the CA and the certificate cannot change in one run; see "Change the CA" in docs/security.md'
    return None


def is_installed(path, text, mode, group):
    if not path.is_file():
        return False
    status = path.stat()
    return (path.read_bytes(), status.st_mode & 0o7777, status.st_uid, status.st_gid) == (text, mode, 0, group)


def install(path, text, mode, group):
    DIRECTORY.mkdir(exist_ok=True)
    os.chown(DIRECTORY, 0, 0)
    DIRECTORY.chmod(0o755)
    with tempfile.NamedTemporaryFile(dir=DIRECTORY, buffering=0, delete=False) as new:
        new.write(text)
        os.fchown(new.fileno(), 0, group)
        os.fchmod(new.fileno(), mode)
        os.fsync(new.fileno())
    os.replace(new.name, path)


def main():
    contents = {role: {"required": True, "no_log": True} for role in NAMES}
    module = AnsibleModule(
        {**contents, "group": {"required": True}, "resource": {"default": ""}}, supports_check_mode=True
    )
    files = {role: base64.b64decode(module.params[role]) for role in NAMES}
    problem = format_problem(files) or handshake_problem(files) or renewal_problem(module, files)
    if problem:
        module.fail_json(msg=f"redis_ha_tls_dir: {problem}. Nothing was changed.")

    try:
        group = grp.getgrnam(module.params["group"]).gr_gid
    except KeyError:
        group = 0  # In check mode, the group may not exist yet.
    wanted = [
        (DIRECTORY / name, files[role], *((0o640, group) if role == "key" else (0o644, 0)))
        for role, name in NAMES.items()
    ]
    outdated = [file for file in wanted if not is_installed(*file)]
    if module.check_mode:
        module.exit_json(changed=bool(outdated))
    for file in outdated:
        install(*file)
    deadline = time.monotonic() + LOAD_SECONDS
    while not is_loaded(module):
        if time.monotonic() > deadline:
            module.fail_json(
                msg=f"The files in {DIRECTORY} are installed, but Redis or Sentinel has not loaded "
                f"them in {LOAD_SECONDS} s. Run `redis-ha check`.",
                changed=bool(outdated),
            )
        time.sleep(1)
    module.exit_json(changed=bool(outdated))


if __name__ == "__main__":
    main()

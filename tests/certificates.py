# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates a test CA, and certificates that are valid for both servers and clients."""

import ssl
import subprocess
import time
from types import SimpleNamespace

NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
CA_USAGE = "keyUsage=critical,keyCertSign,cRLSign"


class Authority:
    """A CA in DIRECTORY/NAME.crt and NAME.key. The certificates that it signs are stored beside it."""

    def __init__(self, directory, name="ca"):
        self.directory, self.name = directory, name
        self.file = directory / f"{name}.crt"
        self._request(name, "-days", "30", "-addext", CA_USAGE)

    def _request(self, name, *options):
        crt, key = (self.directory / f"{name}.{end}" for end in ("crt", "key"))
        subprocess.run(
            ["openssl", "req", "-x509", *options, *NEW_KEY, "-subj", f"/CN={name}", "-keyout", key, "-out", crt],
            check=True,
            capture_output=True,
            timeout=60,
        )
        key.chmod(0o644)  # A test server may run as any user.
        return crt, key

    def sign(self, name):
        return self._request(
            name,
            "-CA",
            self.file,
            "-CAkey",
            self.directory / f"{self.name}.key",
            "-days",
            "30",
            "-addext",
            "basicConstraints=critical,CA:FALSE",
        )


FAULTS = (
    "missing intermediate",
    "wrong key",
    "server only",
    "client only",
    "expired",
    "not yet valid",
    "another CA",
    "truncated",
)


def issue(authority, name, usage="serverAuth,clientAuth", days=(-1, 30), is_ca=False):
    """Returns the PEM text of a new certificate and of its key. `days` are relative to now."""
    directory = authority.directory
    dates = [time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86400)) for day in days]
    extensions = f"basicConstraints=critical,CA:TRUE\n{CA_USAGE}" if is_ca else f"extendedKeyUsage={usage}"
    (directory / "index").write_text("")
    (directory / "openssl.cnf").write_text(
        "[ca]\ndefault_ca=test\n[test]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
        f"default_md=sha256\npolicy=any\n[any]\nCN=supplied\n[ext]\n{extensions}\n"
    )
    for command in (
        ["req", *NEW_KEY, "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", "request"],
        [
            "ca",
            "-batch",
            "-notext",
            "-config",
            "openssl.cnf",
            "-extensions",
            "ext",
            "-in",
            "request",
            "-cert",
            authority.file,
            "-keyfile",
            f"{authority.name}.key",
            "-out",
            f"{name}.crt",
            "-startdate",
            dates[0],
            "-enddate",
            dates[1],
        ],
    ):
        subprocess.run(["openssl", *command], cwd=directory, check=True, capture_output=True, timeout=60)
    return (directory / f"{name}.crt").read_text(), (directory / f"{name}.key").read_text()


def renewal(authority, fault=None):
    """Returns a chain and a key for "CN=renewed", issued through an intermediate CA, with one of FAULTS."""
    if fault == "another CA":
        authority = Authority(authority.directory, "another")
    intermediate, _ = issue(authority, "intermediate", is_ca=True)
    signer = SimpleNamespace(directory=authority.directory, name="intermediate", file="intermediate.crt")
    options = {
        "server only": {"usage": "serverAuth"},
        "client only": {"usage": "clientAuth"},
        "expired": {"days": (-2, -1)},
        "not yet valid": {"days": (1, 30)},
    }.get(fault, {})
    leaf, key = issue(signer, "renewed", **options)
    if fault == "wrong key":
        _, key = issue(signer, "unrelated")
    return leaf + {"missing intermediate": "", "truncated": intermediate[:200]}.get(fault, intermediate), key


def context(authority, certificate=None):
    """Returns an SSL context for a client. Like redis-cli, it does not verify the host name."""
    result = ssl.create_default_context(cafile=authority)
    result.check_hostname = False
    if certificate:
        result.load_cert_chain(*certificate)
    return result

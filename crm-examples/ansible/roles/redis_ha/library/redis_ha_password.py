# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs one step of `redis-ha password` for each of the inventory's passwords that it concerns.

Unlike a command task with no_log, a module can hide the passwords and still show why a step failed.
The passwords come from the filter redis_ha_password_input.
"""

import json
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

WAIT_S, RETRY_S = 120, 3


def for_installed_release(module: AnsibleModule, password: str) -> bytes:
    """The check precedes an upgrade of the package, and release 3.1.0 would take the whole line for the password."""
    if "requirepass" in module.run_command(["redis-ha", "password", "--help"])[1]:
        return password.encode()
    return bytes.fromhex(password.split('"')[1].replace("\\x", ""))


def run_step(module, password):
    """Returns the JSON result. A step that changes something waits for a server that is starting or failing over."""
    step = module.params["step"]
    deadline = time.monotonic() + (0 if step == "check" else WAIT_S)
    data = for_installed_release(module, password)
    has_changed = False
    while True:
        code, output, error = module.run_command(
            ["redis-ha", "password", step, "--json", "--resource", module.params["resource"]],
            data=data,
            binary_data=True,
        )
        has_changed |= code == 2
        if code == 0:
            result = json.loads(output)
            return {**result, "changed": result["changed"] or has_changed}
        if time.monotonic() >= deadline:
            module.fail_json(msg=f"redis-ha password {step}: {error}", changed=has_changed)
        time.sleep(RETRY_S)


def checksum(module):
    """Returns the line for redis.conf in the checksum file, or nothing."""
    config = module.params["config"]
    return module.run_command(["timeout", "30", "sha256sum", config])[1] if config else ""


def keep_applied(module, before):
    """A changed password needs no restart, but another change that is still pending does."""
    after = checksum(module)
    if before and after and before != after:
        record = Path(module.params["checksum_file"])
        record.write_text(record.read_text().replace(before, after))


def main():
    module = AnsibleModule(
        supports_check_mode=True,
        argument_spec={
            "step": {"required": True, "choices": ["check", "add", "use", "finish"]},
            "resource": {"required": True},
            "password": {"required": True, "no_log": True},
            "old_password": {"default": "", "no_log": True},
            "config": {},
            "checksum_file": {},
        },
    )
    step, passwords = module.params["step"], [module.params["password"]]
    if module.check_mode and step != "check":
        module.exit_json(skipped=True)
    if step in ("check", "add") and module.params["old_password"]:
        passwords.append(module.params["old_password"])
    before = checksum(module)
    try:
        results = [run_step(module, password) for password in passwords]
    finally:
        keep_applied(module, before)
    module.exit_json(
        changed=any(result["changed"] for result in results),
        in_progress=results[-1]["in_progress"],
        in_use=[result["in_use"] for result in results],
    )


if __name__ == "__main__":
    main()

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the status after a password was changed on a real primary. A stub provides the report of redis-watch."""

import json
import subprocess

import pytest

import ocf
from redis_kit import promoted, stub_watch
from sentinel_kit import send_command

REPORT = """redis-ha-report 2 resource={} node=n1 state=has-primary primary=n1 down-since-exact=1
node name=n1 presence=present status=primary since=1 epoch=1 offset=1 priority=100 host=127.0.0.1 port={}
end"""


def is_rejection_reported(primary, parameters=""):
    instance = primary.agent.instance
    with stub_watch(primary, lambda: REPORT.format(instance, primary.port)):
        with (primary.agent.run_dir / "watch.params").open("a") as file:
            file.write(parameters)
        command = [ocf.INSTALLED / "usr/sbin/redis-ha", "--json", "--resource", instance]
        output = subprocess.run(command, text=True, stdout=subprocess.PIPE, timeout=60, check=False).stdout
    print(output)
    return "password-rejected" in [finding["id"] for finding in json.loads(output)["findings"]]


def test_the_only_password_is_replaced(redis):
    primary = promoted(redis, "requirepass old", "masterauth old")
    assert not is_rejection_reported(primary)
    send_command(primary.port, "CONFIG", "SET", "requirepass", "new", password="old")
    try:
        assert is_rejection_reported(primary)
    finally:
        send_command(primary.port, "CONFIG", "SET", "requirepass", "old", password="new")


@pytest.mark.parametrize(
    "command, is_reported",
    [
        ("CONFIG SET requirepass new", True),
        ("ACL SETUSER default resetpass >new", True),
        ("ACL SETUSER default resetpass", True),
        ("ACL SETUSER default >new", False),
        ("ACL SETUSER default nopass", False),
        ("ACL SETUSER redis-ha resetpass >new", False),
    ],
)
def test_a_password_of_separate_users_is_changed(redis, directory, command, is_reported):
    auth = directory / "admin-auth"
    auth.touch(mode=0o600)
    auth.write_text("username redis-ha\npassword admin\n")
    users = ["user default on ~* &* +@all -@admin >old", "user redis-ha on ~* &* +@all >admin"]
    primary = promoted(redis, *users, auth_file=auth)
    send_command(primary.port, *command.split(), user="redis-ha", password="admin")
    assert is_rejection_reported(primary, f"auth_file {auth}\n") == is_reported

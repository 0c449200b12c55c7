# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the steps of docs/how-to/passwords.md."""

import hashlib
import re

from cluster.helpers.setup_steps import run_with_fake_ssh
from documents import commands

NODES = ("n1", "n2", "n3")
PASSWORD_GUIDE = "docs/how-to/passwords.md"
NEW_AUTH_FILE = "/etc/redis-ha/auth.new"
# Contains the characters that are special to the shell, redis.conf and haproxy.cfg.
NEW_PASSWORD = r"Ab/cd+ef==  &$HOME 'it' `id` \x41 %[x] #" + ' "so'


def run_guide_step(cluster, names, heading, which=slice(None)):
    """Runs the commands under a heading of the password guide on some nodes, and returns their output."""
    prologue = commands(PASSWORD_GUIDE, "Prepare the shell")
    script = "\n".join(["set -eu", *prologue, *commands(PASSWORD_GUIDE, heading)[which]])
    script = script.replace("192.0.2.10", cluster.example.vip)
    return "".join(cluster.node(name).run(script, timeout=300).stdout for name in names)


def add_new_password(cluster, after_step=lambda number: None):
    """Follows the password guide up to the point where both passwords are valid, and the cluster uses the new one."""
    run_guide_step(cluster, ["n1"], "1. Generate a new password", which=slice(2))
    auth = re.sub("(?m)^password .*", lambda _: f"password {NEW_PASSWORD}", cluster.node("n1").read(NEW_AUTH_FILE))
    cluster.node("n1").write(NEW_AUTH_FILE, auth, 0o600)
    run_with_fake_ssh(cluster.lab, "n1", commands(PASSWORD_GUIDE, "1. Generate a new password")[-1])

    # CONFIG REWRITE leaves such a line, which overrides `requirepass`.
    user_line = f"user default on #{hashlib.sha256(cluster.example.password.encode()).hexdigest()} ~* &* +@all"
    for name in NODES:
        cluster.node(name).run(f"echo '{user_line}' >>/etc/redis/redis.conf")
    assert run_guide_step(cluster, NODES, "2. Accept both passwords").split() == ["OK"] * 3
    after_step(2)
    assert run_guide_step(cluster, NODES, "3. Use the new password").split() == ["OK"] * 3
    after_step(3)
    run_guide_step(cluster, ["n1"], "4. Reload HAProxy")


def remove_old_password(cluster):
    """Follows the rest of the guide."""
    assert run_guide_step(cluster, NODES, "6. Remove the old password").split() == ["OK"] * 6
    assert run_guide_step(cluster, ["n1"], "7. Verify that it is rejected", which=slice(1)).count("WRONGPASS") == 4
    run_guide_step(cluster, NODES, "7. Verify that it is rejected", which=slice(1, None))

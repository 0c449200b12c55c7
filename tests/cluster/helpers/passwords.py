# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the steps of docs/security.md."""

import hashlib

from cluster.helpers.setup_steps import run_with_fake_ssh
from documents import commands

NODES = ("n1", "n2", "n3")
PASSWORD_GUIDE = "docs/security.md"
HOME = "/run/operator"
# Contains the characters that are special to the shell, redis.conf and haproxy.cfg.
NEW_PASSWORD = r"Ab/cd+ef==  &$HOME 'it' `id` \x41 %[x] #" + ' "so'


def run_guide_step(cluster, heading):
    (command,) = commands(PASSWORD_GUIDE, heading)
    nodes = commands(PASSWORD_GUIDE, "Change the password")[0]
    run_with_fake_ssh(cluster.lab, "n1", f"HOME={HOME}; {nodes}\n{command}")


def accepting(cluster, password, names=NODES):
    """Returns the nodes whose server accepts the password."""
    return [
        name
        for name in names
        if "PONG" in cluster.node(name).run("redis-cli PING", env={"REDISCLI_AUTH": password}, check=False).stdout
    ]


def add_new_password(cluster, after_step=lambda number: None):
    """Follows the password guide up to the point where both passwords are valid, and the cluster uses the new one."""
    (generate,) = commands(PASSWORD_GUIDE, "1. Generate a new password")
    cluster.node("n1").run(f"HOME={HOME}; mkdir -p ~ && {generate} && redis-ha password check <~/new-password")
    cluster.node("n1").write(f"{HOME}/new-password", f"{NEW_PASSWORD}\n", 0o600)

    # CONFIG REWRITE leaves such a line, which overrides `requirepass`.
    user_line = f"user default on #{hashlib.sha256(cluster.example.password.encode()).hexdigest()} ~* &* +@all"
    for name in () if cluster.admin_password else NODES:
        cluster.node(name).run(f"echo '{user_line}' >>/etc/redis/redis.conf")
    run_guide_step(cluster, "2. Accept both passwords")
    after_step(2)
    run_guide_step(cluster, "3. Use the new password")
    after_step(3)


def remove_old_password(cluster):
    """Follows the rest of the guide."""
    run_guide_step(cluster, "5. Remove the old password")

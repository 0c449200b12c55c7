# SPDX-License-Identifier: GPL-2.0-or-later
"""The administrator of a cluster from `redis-ha setup`, and clusters that have none."""

import re

from cluster.helpers.setup_steps import run_with_fake_ssh
from documents import commands

ADMIN, ADMIN_AUTH, CLIENT_AUTH = "redis-ha", "/etc/redis-ha/admin-auth", "/etc/redis-ha/auth"
USERS_GUIDE = "docs/security.md"
# On a node, this is redis-cli for the administrator. Unlike `redis-ha cli`, it needs no running cluster.
ADMIN_CLI = f"""REDISCLI_AUTH="$(sed -n 's/^password *//p' {ADMIN_AUTH})" redis-cli --user {ADMIN}"""


def admin_password(node):
    """Returns the administrator's password, or None if the node has no such file."""
    return node.run(["sed", "-n", "s/^password //p", ADMIN_AUTH], check=False).stdout.removesuffix("\n") or None


def with_one_password(conf, password):
    """Returns a generated redis.conf that has one password in place of its users."""
    conf = re.sub(r"(?m)^(user|masteruser|masterauth) .*\n", "", conf)
    return f'{conf}requirepass "{password}"\nmasterauth "{password}"\n' if password else conf


def convert(cluster, after_step=lambda command: None):
    """Follows the guide that gives a cluster its administrator."""
    nodes, *steps = commands(USERS_GUIDE, "Convert an existing cluster")
    nodes = nodes.replace("n1 n2 n3", " ".join(node.name for node in cluster.lab.nodes))
    for command in steps:
        script = f"HOME=/run; {nodes}\n{command}"
        if "ssh" in command:
            run_with_fake_ssh(cluster.lab, "n1", script)
        else:
            cluster.node("n1").run(script)
        cluster.forget_admin()
        after_step(command)

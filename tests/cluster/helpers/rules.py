# SPDX-License-Identifier: GPL-2.0-or-later
"""Adds the rules of crm-examples/rules to a cluster, and observes their effect."""

import re

from cluster.helpers.example import REDIS, SENTINEL
from documents import TOP, commands, inline_command

DIRECTORY = TOP / "crm-examples" / "rules"
GUIDE = "crm-examples/rules/README.md"
FILES = ("rules.pcs.sh", "rules.crm")
COPY = "/tmp/rules"
TIMEOUT_S = 300.0
EXAMPLE_IP = "192.0.2.20"


def add_rules(cluster, tool):
    """Follows the guide with `pcs` or `crmsh`, and sets cluster.read_ip."""
    cluster.read_ip = re.sub(r"\d+$", "101", cluster.example.vip)
    first = cluster.node("n1")
    for name in FILES:
        text = (DIRECTORY / name).read_text()
        assert text.count(EXAMPLE_IP) == 1
        first.write(f"{COPY}/{name}", text.replace(EXAMPLE_IP, cluster.read_ip))
    steps = {"pcs": commands(GUIDE, "Deploy"), "crmsh": [inline_command(GUIDE, "crm configure load update rules.crm")]}
    for command in steps[tool]:
        first.run(f"cd {COPY} && {command}", timeout=TIMEOUT_S)


def read_ip_node(cluster):
    node = cluster.crm_mon().find("resources/resource[@id='read-ip'][@active='true']/node")
    return None if node is None else node.get("name")


def wait_read_ip_on_replica(cluster):
    """Returns the node of the read-only virtual IP, once a client reaches that node's replica through it."""

    def serving_replica():
        name = read_ip_node(cluster)
        if name is None or not cluster.is_linked(name, cluster.promoted()):
            return None
        info = cluster._cli(cluster.read_ip, REDIS, ("INFO", "server"))
        return name if cluster.run_id(name) in info else None

    return cluster.wait(serving_replica, 60, "the read-only virtual IP runs on a connected replica")


def isolate_sentinels(cluster, *names):
    """Blocks all traffic to and from the Sentinels of these nodes."""
    for name in names:
        cluster.node(name).drop(SENTINEL)

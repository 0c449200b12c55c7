# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows docs/runbooks/operations.md. Its commands name n1 to n4 and their addresses, which stand for any nodes."""

import re

from cluster.helpers.setup_steps import run_with_fake_ssh
from documents import commands, sample_output

GUIDE = "docs/runbooks/operations.md"
CONF = "/etc/corosync/corosync.conf"
NEW_ADDRESS = "192.0.2.14"


def prepare_node(member, machine):
    shared, redis_conf, bind = commands(GUIDE, "Prepare a new node")
    run_with_fake_ssh(member.lab, member.name, shared.replace(NEW_ADDRESS, machine.name))
    if not machine.is_proxy:
        run_with_fake_ssh(member.lab, member.name, redis_conf.replace(NEW_ADDRESS, machine.name))
        machine.run(bind.replace(NEW_ADDRESS, machine.address))


def exchange_nodes(members, old=None, new=None):
    """Removes the stopped node named `old`, and adds `new`, which is a name and a prepared machine."""
    first, *others = members
    before = first.read(CONF)
    conf = re.sub(rf" *node \{{[^}}]*name: {old}\n[^}}]*\}}\n", "", before)
    if new:
        name, machine = new
        (entry,) = sample_output(GUIDE, "Change the node list")
        next_id = max(map(int, re.findall(r"nodeid: (\d+)", before))) + 1
        entry = (
            entry.replace(NEW_ADDRESS, machine.address).replace("n4", name).replace("nodeid: 4", f"nodeid: {next_id}")
        )
        if machine.is_proxy:
            entry = entry.replace("    }", "        quorum_votes: 0\n    }")
        conf = conf.replace("nodelist {\n", "nodelist {\n" + entry)
        others.append(machine)
    first.write(CONF, conf)
    copy, reload, forget, delete_device, start = commands(GUIDE, "Change the node list")
    run_with_fake_ssh(
        first.lab, first.name, re.sub(r" in [^;]*;", f" in {' '.join(each.name for each in others)};", copy)
    )
    first.run(reload)
    if old:
        first.run(forget.replace("n3", old))
        if not new or name != old:
            first.run(delete_device.replace("n3", old))
    if new:
        run_with_fake_ssh(first.lab, first.name, start.replace(NEW_ADDRESS, machine.name))


def remove_live_node(members, name, machine):
    for command in commands(GUIDE, "Remove a node"):
        machine.run(command, timeout=300)
    exchange_nodes(members, old=name)

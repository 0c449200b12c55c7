# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows the numbered instructions that `redis-ha setup` prints, as an operator would."""

import re
from dataclasses import dataclass

from cluster.example import with_fencing

DOCUMENTED_VIP, DOCUMENTED_READ_ONLY_VIP = "192.0.2.10/24", "192.0.2.20/24"  # in the documents
SETUP_DIR, SSH = "/tmp/setup", "/tmp/by-ssh"
NEXT = re.compile(r"^\d\. .*: ((?:sh|crm|rm) .*)$", re.M)  # The command at the end of a step.
LONGEST = 300.0


@dataclass
class Followed:
    address: str
    password: str
    said: str  # by the command itself


def run_setup(lab, command):
    """Types the command on n1, with a free address of the lab, and goes on as it says."""
    first = lab.node("n1")
    first.run(["mkdir", SETUP_DIR])
    address, said = _type(first, command)
    install, load, forget = NEXT.findall(said)
    _install(lab, first, install)
    name = load.split()[-1]
    if "DEVICE" in said:
        assert first.run(f"cd {SETUP_DIR} && {load}", check=False, timeout=LONGEST).returncode != 0, "no fence device is named yet"
        text = with_fencing(first.read(f"{SETUP_DIR}/{name}"), "cluster.crm" if load.startswith("crm") else "cluster.pcs.sh")
        first.write(f"{SETUP_DIR}/{name}", text)
    first.run(f"cd {SETUP_DIR} && {load}", timeout=LONGEST)
    password = re.search(r"^password (.*)$", first.read("/etc/redis-ha/auth"), re.M)[1]
    for node in lab.nodes:
        node.run(f"cd {SETUP_DIR} && {forget} && ! grep -r {password} .")
    return Followed(address, password, said)


def extend_setup(lab, command):
    """Types the command on n1 in the cluster that follow() has made, and does what it says, if there is anything to do."""
    first = lab.node("n1")
    first.run(["rm", "-rf", f"{SETUP_DIR}/files"])
    _, said = _type(first, command)
    for command in NEXT.findall(said):
        if "install.sh" in command:
            _install(lab, first, command)
        else:
            first.run(f"cd {SETUP_DIR} && {command}", timeout=LONGEST)


def run_with_fake_ssh(lab, name, command):
    """Types a command that calls `ssh`. The nodes have no sshd: what it was to do there is noted, and done."""
    node = lab.node(name)
    node.write(f"{SSH}/ssh", f'#!/bin/sh\nto={SSH}/to-$1; shift\necho "$*" >$to; base64 >>$to\n', 0o755)
    node.run(f"PATH={SSH}:$PATH; {command}")
    for to in node.output(f"cd {SSH} && ls to-*").split():
        words, given = node.read(f"{SSH}/{to}").split("\n", 1)
        lab.node(to.removeprefix("to-")).run(f"base64 -d | {words}", input=given)
    node.run(f"rm -r {SSH}")


def read_only_vip(node):
    return re.sub(r"\d+$", "101", node.address)


def _type(first, command):
    """With a free address of the lab: that address, and what the command says."""
    address = re.sub(r"\d+$", "100", first.address)
    command = command.replace(DOCUMENTED_READ_ONLY_VIP, f"{read_only_vip(first)}/24")
    return address, first.run(f"cd {SETUP_DIR} && {command.replace(DOCUMENTED_VIP, f'{address}/24')}").stderr


def _install(lab, first, command):
    files = {name: first.read(f"{SETUP_DIR}/files/{name}") for name in first.output(["ls", f"{SETUP_DIR}/files"]).split()}
    for node in lab.nodes:
        for name, text in files.items():
            node.write(f"{SETUP_DIR}/files/{name}", text, 0o600)
        node.run(f"cd {SETUP_DIR} && {command}")

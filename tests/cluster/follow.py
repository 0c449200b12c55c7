# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows the numbered instructions that `redis-ha setup` prints, as an operator would."""

import re
from dataclasses import dataclass

from cluster.example import with_fencing

SHOWN, SHOWN_READERS = "192.0.2.10/24", "192.0.2.20/24"  # in the documents
HOME, SSH = "/tmp/setup", "/tmp/by-ssh"
NEXT = re.compile(r"^\d\. .*: ((?:sh|crm|rm) .*)$", re.M)  # The command at the end of a step.
LONGEST = 300.0


@dataclass
class Followed:
    address: str
    password: str
    said: str  # by the command itself


def follow(lab, command):
    """Types the command on n1, with a free address of the lab, and goes on as it says."""
    first = lab.node("n1")
    first.run(["mkdir", HOME])
    address, said = _type(first, command)
    install, load, forget = NEXT.findall(said)
    _install(lab, first, install)
    name = load.split()[-1]
    if "DEVICE" in said:
        assert first.run(f"cd {HOME} && {load}", check=False, timeout=LONGEST).returncode != 0, "no fence device is named yet"
        text = with_fencing(first.read(f"{HOME}/{name}"), "cluster.crm" if load.startswith("crm") else "cluster.pcs.sh")
        first.write(f"{HOME}/{name}", text)
    first.run(f"cd {HOME} && {load}", timeout=LONGEST)
    password = re.search(r"^password (.*)$", first.read("/etc/redis-ha/auth"), re.M)[1]
    for node in lab.nodes:
        node.run(f"cd {HOME} && {forget} && ! grep -r {password} .")
    return Followed(address, password, said)


def add(lab, command):
    """Types the command on n1 in the cluster that follow() has made, and does what it says, if there is anything to do."""
    first = lab.node("n1")
    first.run(["rm", "-rf", f"{HOME}/files"])
    _, said = _type(first, command)
    for command in NEXT.findall(said):
        if "install.sh" in command:
            _install(lab, first, command)
        else:
            first.run(f"cd {HOME} && {command}", timeout=LONGEST)


def by_ssh(lab, name, command):
    """Types a command that calls `ssh`. The nodes have no sshd: what it was to do there is noted, and done."""
    node = lab.node(name)
    node.write(f"{SSH}/ssh", f'#!/bin/sh\nto={SSH}/to-$1; shift\necho "$*" >$to; base64 >>$to\n', 0o755)
    node.run(f"PATH={SSH}:$PATH; {command}")
    for to in node.output(f"cd {SSH} && ls to-*").split():
        words, given = node.read(f"{SSH}/{to}").split("\n", 1)
        lab.node(to.removeprefix("to-")).run(f"base64 -d | {words}", input=given)
    node.run(f"rm -r {SSH}")


def readers_address(node):
    return re.sub(r"\d+$", "101", node.address)


def _type(first, command):
    """With a free address of the lab: that address, and what the command says."""
    address = re.sub(r"\d+$", "100", first.address)
    command = command.replace(SHOWN_READERS, f"{readers_address(first)}/24")
    return address, first.run(f"cd {HOME} && {command.replace(SHOWN, f'{address}/24')}").stderr


def _install(lab, first, command):
    files = {name: first.read(f"{HOME}/files/{name}") for name in first.output(["ls", f"{HOME}/files"]).split()}
    for node in lab.nodes:
        for name, text in files.items():
            node.write(f"{HOME}/files/{name}", text, 0o600)
        node.run(f"cd {HOME} && {command}")

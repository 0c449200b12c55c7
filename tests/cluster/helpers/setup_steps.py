# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs `redis-ha setup`, and then the numbered steps that it prints."""

import re
import time
from dataclasses import dataclass

from cluster.helpers.example import DEVICES, with_fencing
from cluster.helpers.pcs_scripts import apply_script

DOCUMENTED_VIP, DOCUMENTED_READ_ONLY_VIP = "192.0.2.10/24", "192.0.2.20/24"  # As in the documentation
SETUP_DIR, SSH = "/tmp/setup", "/tmp/by-ssh"
STEP_COMMAND = re.compile(
    r"^\d+\. .*: ((?:sh|crm|crm_resource|redis-ha (?:prepare-reload|append-config|restart)|firewall-cmd|rm) .*)$", re.M
)  # The command at the end of a step.
TIMEOUT = 300.0


@dataclass
class SetupResult:
    address: str
    password: str
    output: str  # Standard error of `setup`
    files: dict  # The text of each generated file, by name
    script: str  # Its standard output
    load_s: float  # The time that it took to load the script


def run_setup(lab, command, has_fence_device=True, reuses_result=False, nodes=None):
    """Runs a setup command on n1 with a free address of the lab, and carries out the printed steps.

    Tests that only need the cluster set `reuses_result`; see pcs_scripts.py. `nodes` are those of the cluster,
    if the lab has others.
    """
    first, nodes = lab.node("n1"), nodes or lab.nodes
    first.run(["mkdir", SETUP_DIR])
    address, output = _run_with_lab_addresses(first, command)
    *firewall, install, load, remove = STEP_COMMAND.findall(output)
    for step in firewall:
        _run_on_all(lab, step)
    files = _install(nodes, first, install)
    name = load.split()[-1]
    if "DEVICE" in output:
        assert reuses_result or (
            first.run(f"cd {SETUP_DIR} && {load}", check=False, timeout=TIMEOUT).returncode != 0
        ), "loading must fail until a fence device is configured"
        text, example = first.read(f"{SETUP_DIR}/{name}"), "cluster.crm" if load.startswith("crm") else "cluster.pcs.sh"
        proxies = [node.name for node in lab.proxies]
        text = with_fencing(text, example, proxies) if has_fence_device else _without_fencing(first, text)
        first.write(f"{SETUP_DIR}/{name}", text)
    began = time.monotonic()
    if reuses_result and load == f"sh {name}":
        apply_script(first, f"{SETUP_DIR}/{name}")
    else:
        first.run(f"cd {SETUP_DIR} && {load}", timeout=TIMEOUT)
    load_s = time.monotonic() - began
    password = "".join(re.findall(r"^password (.*)$", first.read("/etc/redis-ha/auth"), re.M))
    secrets = first.output("sed -n 's/^[a-z_]*password //p' /etc/redis-ha/*auth")
    for node in nodes:
        node.run(f"cd {SETUP_DIR} && {remove} && ! grep -rFf - .", input=secrets)
    return SetupResult(address, password, output, files, first.read(f"{SETUP_DIR}/{name}"), load_s)


def extend_setup(lab, command):
    """Runs another setup command in a cluster made by run_setup(), carries out any printed steps, and returns them."""
    first = lab.node("n1")
    first.run(["mkdir", "-p", SETUP_DIR])  # It is lost when the node reboots.
    first.run(["rm", "-rf", f"{SETUP_DIR}/files"])
    _, output = _run_with_lab_addresses(first, command)
    for command in STEP_COMMAND.findall(output):
        if "install.sh" in command:
            _install(lab.nodes, first, command)
        elif command.startswith("firewall-cmd"):
            _run_on_all(lab, command)
        elif command.startswith("redis-ha append-config"):
            for node in lab.servers:
                node.run(command, timeout=TIMEOUT)
        else:
            first.run(f"cd {SETUP_DIR} && {command}", timeout=TIMEOUT)
    return output


def run_with_fake_ssh(lab, name, command):
    """Runs a command that calls `ssh`.

    The nodes have no sshd, so a stub records each remote command, which is then run on its node.
    """
    node = lab.node(name)
    node.write(f"{SSH}/ssh", f'#!/bin/sh\nto={SSH}/to-$1; shift\necho "$*" >$to; base64 >>$to\n', 0o755)
    node.run(f"PATH={SSH}:$PATH; {command}")
    for to in node.output(f"cd {SSH} && ls to-*").split():
        remote_command, stdin = node.read(f"{SSH}/{to}").split("\n", 1)
        lab.node(to.removeprefix("to-")).run(f"base64 -d | {remote_command}", input=stdin)
    node.run(f"rm -r {SSH}")


def read_only_vip(node):
    return re.sub(r"\d+$", "101", node.address)


def _run_on_all(lab, command):
    for node in lab.nodes:
        node.run(command, timeout=TIMEOUT)


def _without_fencing(node, text):
    """Follows the comment in a configuration file about a test cluster. Returns the edited file."""
    instruction, command = re.search(r"^# For a test cluster (.*)\n# +(.*\n)", text, re.M).groups()
    if "replace these lines" in instruction:
        return DEVICES.sub(command, text)
    node.run(command)
    return DEVICES.sub("", text)


def setup_refusal(node, options):
    """Returns the only line that `redis-ha setup` prints. It must fail, and write no file."""
    result = node.run(f"cd $(mktemp -d) && redis-ha setup {options}; status=$?; ls -A; exit $status", check=False)
    assert (result.returncode, result.stdout, result.stderr.count("\n")) == (1, "", 1), result
    return result.stderr


def _run_with_lab_addresses(first, command):
    """Runs a command with the documented addresses replaced. Returns the virtual IP and standard
    error.
    """
    address = re.sub(r"\d+$", "100", first.address)
    command = command.replace(DOCUMENTED_READ_ONLY_VIP, f"{read_only_vip(first)}/24")
    command = command.replace(DOCUMENTED_VIP, f"{address}/24")
    given = re.search(r"--address ([^ /]+)", command)
    return given[1] if given else address, first.run(f"cd {SETUP_DIR} && {command}").stderr


def _install(nodes, first, command):
    files = {
        name: first.read(f"{SETUP_DIR}/files/{name}") for name in first.output(["ls", f"{SETUP_DIR}/files"]).split()
    }
    for node in nodes:
        for name, text in files.items():
            node.write(f"{SETUP_DIR}/files/{name}", text, 0o600)
        node.run(f"cd {SETUP_DIR} && {command}")
    return files

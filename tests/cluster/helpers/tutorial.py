# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the first steps of the tutorial on bare nodes."""

import re
from concurrent.futures import ThreadPoolExecutor

from documents import commands
from lab.corosync import first_cib
from lab.units import load

PASSWORD = "of-hacluster"
PROMPT_INPUT = {"passwd": 2 * f"{PASSWORD}\n", "pcs host auth": f"{PASSWORD}\n"}
CLUSTER_UNITS, SERVER_UNITS = ("corosync", "pacemaker"), ("redis-server", "redis-sentinel", "haproxy")
CIB = "/var/lib/pacemaker/cib/cib.xml"
COMMAND_TIMEOUT = 120.0
# The default corosync.conf of Debian's package.
SINGLE_NODE_CONF = """totem {
    version: 2
    cluster_name: debian
    crypto_cipher: none
    crypto_hash: none
}
quorum {
    provider: corosync_votequorum
}
nodelist {
    node {
        name: node1
        nodeid: 1
        ring0_addr: 127.0.0.1
    }
}
"""


def on_all_nodes(lab, function):
    """Calls a function for all nodes in parallel."""
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(function, lab.nodes))


def apply_debian_defaults(node, units=SERVER_UNITS):
    """Enables and starts all services, and keeps apt from downloading upgrades.

    As in every lab, the initial CIB has a short dc-deadtime. Here pacemaker.service installs that CIB, because
    `pcs cluster destroy` and `pcs cluster setup` delete it.
    """
    node.write("/etc/corosync/corosync.conf", SINGLE_NODE_CONF)
    node.write("/etc/apt/apt.conf.d/99lab", 'APT::Get::Upgrade "false";\n')
    node.run("echo PCSD_WORKER_COUNT=2 >>/etc/default/pcsd")  # The default is ten.
    node.write("/etc/first-cib.xml", first_cib())
    install_cib = f"install -m 600 -o hacluster -g haclient /etc/first-cib.xml {CIB}"
    node.write(
        "/etc/systemd/system/pacemaker.service",
        re.sub(
            r"^ExecStart=(.*)$",
            rf"ExecStart=/bin/sh -c '[ -e {CIB} ] || {install_cib}; exec \1'",
            load("pacemaker").path.read_text(),
            flags=re.M,
        ),
    )
    node.run(["systemctl", "enable", "--now", *CLUSTER_UNITS, *units])
    assert service_states(node, "is-active", (*CLUSTER_UNITS, *units)) == {"active"}


def run_documented(node, command):
    """Runs a documented command, answers its prompts, and requires it to succeed."""
    answer = next((text for start, text in PROMPT_INPUT.items() if command.startswith(start)), None)
    return node.run(command, input=answer, timeout=COMMAND_TIMEOUT)


def service_states(node, verb, units):
    return set(node.run(["systemctl", verb, *units], check=False).stdout.split())


def install_cluster_stack(node):
    for command in commands("docs/tutorial.md", "1. Install the cluster stack and Redis"):
        run_documented(node, command)
    assert service_states(node, "is-enabled", CLUSTER_UNITS) == {"disabled"}
    assert service_states(node, "is-active", CLUSTER_UNITS) == {"inactive"}
    assert node.run(["test", "-e", "/etc/corosync/corosync.conf"], check=False).returncode == 1
    assert node.output(["systemctl", "is-active", "pcsd"]) == "active"

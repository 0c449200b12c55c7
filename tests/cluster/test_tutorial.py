# SPDX-License-Identifier: GPL-2.0-or-later
"""The tutorial, command by command, on three nodes as Debian leaves them:
a cluster of one and all servers running.

     n1                      n2                      n3
     pcsd --- host auth ---- pcsd ------------------ pcsd
     cluster setup --start --enable --wait on all of them, redis-ha setup, a switchover
"""

import re
from concurrent.futures import ThreadPoolExecutor

from cluster.setup_steps import run_setup
from cluster.package import install
from documents import commands, sample_output, inline_command
from lab.corosync import first_cib
from lab.units import load

PASSWORD = "of-hacluster"
PROMPT_INPUT = {"passwd hacluster": 2 * f"{PASSWORD}\n", "pcs host auth -u hacluster n1 n2 n3": f"{PASSWORD}\n"}
INSTALLED = ("corosync", "pacemaker", "redis-server", "redis-sentinel", "haproxy")
CIB = "/var/lib/pacemaker/cib/cib.xml"
COMMAND_TIMEOUT = 120.0

# As the corosync package of Debian has it.
CLUSTER_OF_ONE = """totem {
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


def on_all_nodes(lab, work):
    """Does it on every node at the same time."""
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(work, lab.nodes))


def apply_debian_defaults(node):
    """All of it enabled and started, and no network to install anything from.

    As everywhere in the lab a first CIB has a short dc-deadtime; here pacemaker.service puts it in place,
    as every `pcs cluster destroy` and `setup` removes it.
    """
    node.write("/etc/corosync/corosync.conf", CLUSTER_OF_ONE)
    node.write("/etc/apt/apt.conf.d/99lab", 'APT::Get::Upgrade "false";\n')
    node.run("echo PCSD_WORKER_COUNT=2 >>/etc/default/pcsd")  # of ten that it starts, for one user
    node.write("/etc/first-cib.xml", first_cib())
    place = f"install -m 600 -o hacluster -g haclient /etc/first-cib.xml {CIB}"
    node.write("/etc/systemd/system/pacemaker.service",
               re.sub(r"^ExecStart=(.*)$", rf"ExecStart=/bin/sh -c '[ -e {CIB} ] || {place}; exec \1'",
                      load("pacemaker").path.read_text(), flags=re.M))
    node.run(["systemctl", "enable", "--now", *INSTALLED])
    assert node.run(["systemctl", "is-active", *INSTALLED]).stdout.split() == ["active"] * len(INSTALLED)


def run_documented(node, command):
    """What a user types, and what he answers; it must succeed."""
    return node.run(command, input=PROMPT_INPUT.get(command), timeout=COMMAND_TIMEOUT)


def states(node, verb):
    return set(node.run(["systemctl", verb, *INSTALLED], check=False).stdout.split())


def step_1(node):
    for command in commands("docs/tutorial.md", "1. Install the cluster stack and Redis"):
        run_documented(node, command)
    assert states(node, "is-enabled") == {"disabled"}
    assert states(node, "is-active") == {"inactive"}
    assert node.run(["test", "-e", "/etc/corosync/corosync.conf"], check=False).returncode == 1
    assert node.output(["systemctl", "is-active", "pcsd"]) == "active"


def step_2(node, package):
    """The fixture has built it, by the first command."""
    install(node, package)
    assert "switchover" in run_documented(node, inline_command("README.md", "man redis-ha")).stdout
    asked = node.run("redis-ha", check=False)
    assert (asked.returncode, asked.stdout) == (3, sample_output("docs/troubleshooting.md", "This machine is not a cluster member")[0].replace("n4", node.name))


def step_3(lab):
    for command in commands("docs/tutorial.md", "3. Create the cluster"):
        run_documented(lab.node("n1"), command)
    lab.wait_online()
    for node in lab.nodes:
        assert node.output(["systemctl", "is-enabled", "corosync", "pacemaker"]) == "enabled\nenabled"


def step_4(lab):
    """What it prints is done as well."""
    (command,) = commands("docs/tutorial.md", "4. Configure Redis")
    return run_setup(lab, command)


def primary(lab):
    """As soon as all is well."""
    def look():
        said = lab.node("n3").run(commands("docs/tutorial.md", "6. Check the cluster and switch over")[0]).stdout  # LabError until then
        return re.search(r"Primary: (n\d)", said)[1]
    return lab.wait(look, 90, "clients can write, and all is well")


def step_5(lab):
    old = primary(lab)
    _, check, switchover = commands("docs/tutorial.md", "6. Check the cluster and switch over")
    assert "0 errors" in lab.node("n3").run(check, check=False).stdout
    run_documented(lab.node("n3"), switchover)
    assert primary(lab) != old


def try_it(lab):
    standby, unstandby, fence = commands("docs/how-to/fencing.md", "Test standby and fencing")
    # A `pcs node` at the very moment in which a node gets its first lasting attribute is refused by Pacemaker.
    lab.wait(lambda: lab.node("n1").output(["crm_mon", "-1A"]).count("redis-epoch") == 3, 60, "each node has one")
    run_documented(lab.node("n3"), standby)
    lab.wait(lambda: not lab.node("n1").run("pidof redis-server", check=False).stdout, 60, "Redis there is stopped")
    run_documented(lab.node("n3"), unstandby)
    primary(lab)
    fenced = lab.node(fence.split()[-1])
    before = fenced.pid
    run_documented(lab.node("n3"), fence)
    lab.wait(lambda: fenced.is_on and fenced.pid != before, 60, f"{fenced.name} boots again")
    primary(lab)  # by itself, as the cluster is enabled there


def replace(lab):
    """n3 is taken out, and comes back as a new node would."""
    run_documented(lab.node("n1"), commands("docs/how-to/nodes.md", "Remove or replace a node")[0])
    lab.wait(lambda: "1 of 1 replicas follows it" in lab.node("n1").output("redis-ha"), 90, "two go on")
    *_, auth, add = (command.replace("n4", "n3") for command in commands("docs/how-to/nodes.md", "Add a node"))
    lab.node("n1").run(auth, input=f"{PASSWORD}\n", timeout=COMMAND_TIMEOUT)
    run_documented(lab.node("n1"), add)
    lab.wait(lambda: "2 of 2 replicas follow it" in lab.node("n1").output("redis-ha"), 90, "the third is back")


def test_a_real_cluster_in_ten_minutes(machines, package):
    on_all_nodes(machines.lab, apply_debian_defaults)
    on_all_nodes(machines.lab, step_1)
    on_all_nodes(machines.lab, lambda node: step_2(node, package))
    step_3(machines.lab)
    step_4(machines.lab)
    step_5(machines.lab)
    try_it(machines.lab)
    replace(machines.lab)

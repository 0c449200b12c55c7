# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs every command of the tutorial on three nodes.

The nodes start as Debian's packages leave them: each is a single-node cluster, with all services running.

     n1                      n2                      n3
     pcsd --- host auth ---- pcsd ------------------ pcsd
     cluster setup --start --enable --wait on all of them, redis-ha setup, a switchover
"""

import json
import re

from cluster.helpers.node_guide import exchange_nodes, prepare_node
from cluster.helpers.package import install
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.tutorial import (
    COMMAND_TIMEOUT,
    SERVER_UNITS,
    apply_debian_defaults,
    install_cluster_stack,
    on_all_nodes,
    run_documented,
    service_states,
)
from documents import commands, inline_command, sample_output


def install_agents(node, package):
    """Installs the package, which the fixture has built with the first command of this step."""
    install(node, package)
    assert "switchover" in run_documented(node, inline_command("README.md", "man redis-ha")).stdout
    result = node.run("redis-ha", check=False)
    [sample] = sample_output("docs/troubleshooting.md", "This machine is not a cluster member")
    assert (result.returncode, result.stdout) == (3, sample.replace("n4", node.name))


def create_cluster(lab):
    for command in commands("docs/tutorial.md", "3. Create the cluster"):
        run_documented(lab.node("n1"), command)
    lab.wait_online()
    for node in lab.nodes:
        assert node.output(["systemctl", "is-enabled", "corosync", "pacemaker"]) == "enabled\nenabled"


def configure_redis(lab):
    """Runs `redis-ha setup`, and then the steps that it prints."""
    (command,) = commands("docs/tutorial.md", "4. Configure Redis")
    run_setup(lab, command)
    for node in lab.nodes:
        assert service_states(node, "is-enabled", SERVER_UNITS) == {"masked"}
        assert service_states(node, "is-active", SERVER_UNITS) == {"inactive"}


def wait_ok(lab):
    """Waits until `redis-ha` exits with 0, and returns the primary."""
    status, *_ = commands("docs/tutorial.md", "6. Check the cluster and switch over")
    return lab.wait(lambda: re.search(r"Primary: (n\d)", lab.node("n3").output(status))[1], 90, "redis-ha reports OK")


def check_and_switch_over(lab):
    old = wait_ok(lab)
    _, check, switchover = commands("docs/tutorial.md", "6. Check the cluster and switch over")
    assert "0 errors" in lab.node("n3").run(check, check=False).stdout
    run_documented(lab.node("n3"), switchover)
    assert wait_ok(lab) != old


def exercise_standby_and_fencing(lab):
    standby, unstandby, fence = commands("docs/setup.md", "Test standby and fencing")
    # Pacemaker rejects `pcs node` if it races with the creation of a node's first permanent attribute.
    lab.wait(
        lambda: lab.node("n1").output(["crm_mon", "-1A"]).count("redis-epoch") == 3,
        60,
        "every node has its epoch attribute",
    )
    run_documented(lab.node("n3"), standby)
    lab.wait(lambda: not lab.node("n1").run("pidof redis-server", check=False).stdout, 60, "Redis on n1 is stopped")
    run_documented(lab.node("n3"), unstandby)
    wait_ok(lab)
    fenced = lab.node(fence.split()[-1])
    old_pid = fenced.pid
    run_documented(lab.node("n3"), fence)
    lab.wait(lambda: fenced.is_on and fenced.pid != old_pid, 60, f"{fenced.name} has rebooted")
    wait_ok(lab)  # The node rejoins automatically, because the cluster services are enabled.


def node_and_replica_count(lab):
    """Raises LabError unless the state is OK."""
    status = json.loads(lab.node("n1").output("redis-ha --json"))
    return len(status["nodes"]), status["replicas_linked"]


def replace_node(lab):
    """Stops and erases n3, and then exchanges it for a new node on the same machine."""
    *members, n3 = lab.nodes
    n3.run(
        "systemctl disable --now pacemaker corosync && rm -r /var/lib/pacemaker/cib/* /var/lib/redis-ha/* /var/lib/redis/*",
        timeout=COMMAND_TIMEOUT,
    )
    lab.wait(lambda: "node-offline" in members[0].run("redis-ha", check=False).stdout, 90, "n3 is reported as offline")
    prepare_node(members[0], n3)
    exchange_nodes(members, old="n3", new=("n3", n3))
    lab.wait(lambda: node_and_replica_count(lab) == (3, 2), 90, "the third node is back")


def uninstall(lab):
    delete, purge = commands("docs/setup.md", "Uninstall")
    lab.node("n1").run(f"set -e; {delete}", timeout=300)
    for node in lab.nodes:
        run_documented(node, purge)
        assert node.output("pgrep -a 'redis|haproxy|keepalived|sentinel|vrrp'; ls /var/lib/redis") == "dump.rdb"


def test_tutorial_from_start_to_finish(machines, package):
    on_all_nodes(machines.lab, apply_debian_defaults)
    on_all_nodes(machines.lab, install_cluster_stack)
    on_all_nodes(machines.lab, lambda node: install_agents(node, package))
    create_cluster(machines.lab)
    configure_redis(machines.lab)
    check_and_switch_over(machines.lab)
    exercise_standby_and_fencing(machines.lab)
    replace_node(machines.lab)
    uninstall(machines.lab)

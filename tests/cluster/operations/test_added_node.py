# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas find a primary that was added to the cluster later, or whose port or address has changed.

n1 --- n2 --- n3 - - - n4, added as described in docs/runbooks/operations.md
"""

import json
import re

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.node_guide import exchange_nodes, prepare_node
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.tutorial import (
    COMMAND_TIMEOUT,
    apply_debian_defaults,
    install_cluster_stack,
    on_all_nodes,
    run_documented,
)
from cluster.helpers.users import ADMIN_CLI, admin_password
from documents import commands, inline_command

CONF = "/etc/redis/redis.conf"


class ExtendedCluster:
    """The cluster of the tutorial, extended by a fourth node."""

    def __init__(self, lab, options=""):
        """`options` are added to the `setup` command."""
        self.lab, self.n1 = lab, lab.node("n1")
        on_all_nodes(lab, apply_debian_defaults)
        on_all_nodes(lab, install_cluster_stack)
        for command in commands("docs/tutorial.md", "3. Create the cluster"):
            run_documented(self.n1, command)
        lab.wait_online(["n1", "n2", "n3"])
        setup = run_setup(lab, commands("docs/tutorial.md", "4. Configure Redis")[0].replace(" >", f" {options} >"))
        self.password, self.vip = setup.password, setup.address
        self.wait_replicas(2)
        self._add_node(lab.node("n4"))
        self.wait_replicas(3)

    def _add_node(self, node):
        # run_setup() installed these on every machine of the lab, but a new node would not have them.
        node.run(f"rm -r /etc/redis-ha {CONF} /etc/haproxy/haproxy.cfg /etc/sysctl.d/redis-ha.conf")
        node.run(
            inline_command("docs/runbooks/operations.md", "systemctl disable --now redis-server redis-sentinel haproxy")
        )
        prepare_node(self.n1, node)
        self.n1.run(["pcs", "stonith", "update", "fence-lab", "pcmk_host_list=n1 n2 n3 n4"])
        exchange_nodes(self.lab.nodes[:3], new=(node.name, node))

    def wait_replicas(self, count):
        def connected():
            return json.loads(self.n1.run("redis-ha --json", check=False).stdout)["replicas_linked"]

        self.lab.wait(lambda: connected() == count, 90, f"{count} replicas are connected")

    def redis(self, host, *args, port=6379):
        return self.lab.client.output(
            ["timeout", "10", "redis-cli", "-h", host, "-p", str(port), *args],
            env={"REDISCLI_AUTH": self.password},
            timeout=30,
        )

    def switch_over(self, name, host, port=6379):
        """The command succeeds once one replica is connected. This then waits for the others."""
        result = self.n1.run(["redis-ha", "switchover", name], timeout=COMMAND_TIMEOUT)
        assert "Done." in result.stdout, result
        assert int(re.search(r"connected_slaves:(\d)", self.redis(host, "INFO", "replication", port=port))[1]) >= 1
        self.wait_replicas(3)
        # No haproxy.cfg has been edited for a new node, port or address.
        assert f"tcp_port:{port}" in self.redis(self.vip, "INFO", "server", port=WRITES).split()
        assert self.run_id(self.vip, WRITES) == self.run_id(host, port)

    def run_id(self, host, port):
        return re.search(r"run_id:(\w+)", self.redis(host, "INFO", "server", port=port))[1]

    def edit_config(self, name, sed_script):
        """Edits redis.conf on a node while its server is stopped."""
        self.n1.run(["pcs", "node", "standby", name, "--wait=60"], timeout=COMMAND_TIMEOUT)
        self.lab.node(name).run(["sed", "-i", sed_script, CONF])
        self.n1.run(["pcs", "node", "unstandby", name, "--wait=60"], timeout=COMMAND_TIMEOUT)
        self.wait_replicas(3)


@pytest.fixture
def extended(pytestconfig):
    with undeployed_cluster(pytestconfig, "extended", nodes=4, bare=True) as cluster:
        yield ExtendedCluster(cluster.lab, "--profile fast")


def verify_added_node_becomes_primary_and_its_loss_keeps_confirmed_writes(extended):
    def new_primary():
        match = re.search(r"Clients can write.* Primary: (n[123])", extended.n1.run("redis-ha", check=False).stdout)
        return match and match[1]

    n4 = extended.lab.node("n4")
    extended.switch_over("n4", n4.address)
    for number in range(50):
        assert extended.redis(n4.address, "SET", f"key{number}", "kept") == "OK"
    assert int(extended.redis(n4.address, "WAIT", "1", "5000")) >= 1
    n4.power_off()
    successor = extended.lab.wait(new_primary, 90, "another node is the primary")
    assert extended.redis(extended.lab.node(successor).address, "DBSIZE") == "50"
    if not n4.is_on:  # Fencing may have powered it on already.
        n4.power_on()
    extended.wait_replicas(3)


def verify_switchover_fails_if_no_replica_can_connect(extended):
    """The replicas keep their links to the old primary, but cannot authenticate to the new one."""
    target, others = "n4", ["n1", "n2", "n3"]
    if "Primary: n4" in extended.n1.output("redis-ha"):
        target, others = "n1", ["n2", "n3", "n4"]

    def set_masterauth(password):
        for name in others:
            extended.lab.node(name).run(f"{ADMIN_CLI} -e CONFIG SET masterauth {password}")

    set_masterauth("wrong")
    result = extended.n1.run(["redis-ha", "switchover", target], check=False, timeout=COMMAND_TIMEOUT)
    assert result.returncode == 2 and "no replica is connected to it" in " ".join(result.stderr.split()), result
    assert "Done." not in result.stdout, result
    set_masterauth(admin_password(extended.n1))
    extended.wait_replicas(3)


def verify_replicas_connect_to_a_primary_on_another_port(extended):
    extended.edit_config("n2", "s/^port .*/port 6390/")
    extended.switch_over("n2", extended.lab.node("n2").address, port=6390)


def verify_replicas_reconnect_when_the_address_attribute_changes(extended):
    """The primary already listens on the new address, so it is not restarted."""
    n3, address = extended.lab.node("n3"), re.sub(r"\d+$", "33", extended.n1.address)
    n3.run(["ip", "address", "add", f"{address}/24", "dev", "eth0"])
    extended.edit_config("n3", f"s/^bind .*/& -{address}/")
    extended.switch_over("n3", n3.address)
    extended.n1.run(["crm_attribute", "--node", "n3", "--name", "redis-address", "--update", address])
    extended.lab.wait(
        lambda: f"master_host:{address}" in extended.redis(extended.n1.address, "INFO", "replication"),
        120,
        "n1 replicates from the new address",
    )
    extended.wait_replicas(3)


def test_a_node_is_added_and_then_ports_and_addresses_change(extended):
    verify_added_node_becomes_primary_and_its_loss_keeps_confirmed_writes(extended)
    verify_switchover_fails_if_no_replica_can_connect(extended)
    verify_replicas_connect_to_a_primary_on_another_port(extended)
    verify_replicas_reconnect_when_the_address_attribute_changes(extended)


def test_the_filters_of_the_default_cluster_admit_an_added_node_and_a_changed_address(pytestconfig):
    def verify_only_nodes_are_admitted(*addresses):
        extended.wait_replicas(3)
        assert cluster.wait(lambda: extended.redis(addresses[-1], "SET", "key", "1"), 30, "a write") == "OK"
        cluster.wait(lambda: extended.n1.run("redis-ha"), 90, "the status is OK")
        for host in addresses:
            assert cluster.lab.client.run(f"timeout 1 redis-cli -h {host} -p 16379 PING", check=False).stdout == ""

    with undeployed_cluster(pytestconfig, "extended", nodes=4, bare=True) as cluster:
        extended = ExtendedCluster(cluster.lab)
        cluster.wait(lambda: "profile durable" in extended.n1.output("redis-ha"), 90, "the status is OK")
        address = re.sub(r"\d+$", "44", extended.n1.address)
        cluster.node("n4").run(["ip", "address", "add", f"{address}/24", "dev", "eth0"])
        extended.edit_config("n4", f"s/^bind .*/& -{address}/")
        extended.n1.run("redis-ha switchover n4", timeout=COMMAND_TIMEOUT)
        verify_only_nodes_are_admitted(*(node.address for node in cluster.lab.nodes))

        extended.n1.run(["crm_attribute", "--node", "n4", "--name", "redis-address", "--update", address])
        cluster.wait(
            lambda: f"master_host:{address}" in extended.n1.output(f"{ADMIN_CLI} -p 16379 INFO replication"),
            120,
            "n1 replicates from the new address",
        )
        verify_only_nodes_are_admitted(address)

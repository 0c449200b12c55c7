# SPDX-License-Identifier: GPL-2.0-or-later
"""With gate_only, which the default cluster has, no client outside the nodes gets past redis-gate."""

import time
from contextlib import closing, suppress

import pytest

from cluster.helpers.example import READS, REDIS, SENTINEL
from cluster.helpers.faults import crash
from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.harness import GATE_OFFSET
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.setup_steps import extend_setup
from cluster.helpers.synchronous_kit import block_replication, lagging, wait_counted
from documents import commands
from observer.resp import Connection, Refused

pytestmark = pytest.mark.profiles("durable")


def connect(cluster, host, port):
    """Returns a connection from the client host, which has logged in as an application."""
    with cluster.lab.client.network():
        connection = Connection((host, port))
    if port != SENTINEL:
        connection.call("AUTH", cluster.password)
    return closing(connection)


def call(cluster, host, port, *command):
    """Returns the reply, or None if there is none or it is an error."""
    with suppress(OSError, Refused), connect(cluster, host, port) as connection:
        return connection.call(*command)
    return None


def reachable(cluster, port):
    """Returns the names of the nodes on which the client host gets a reply at a port."""
    return [node.name for node in cluster.lab.nodes_on() if call(cluster, node.address, port, "PING")]


def named_primary(cluster, name):
    return call(cluster, cluster.node(name).address, SENTINEL, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")


def wait_ok(cluster):
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the status is OK")
    return report(cluster, "n1")


@pytest.mark.gate
def test_clients_reach_every_gate_and_no_server(cluster):
    """This also holds for a server that has been restarted, and so has a new listener."""
    for _ in range(2):
        primary = wait_counted(cluster)
        assert reachable(cluster, REDIS) == cluster.names
        assert reachable(cluster, cluster.redis_port) == []
        assert call(cluster, cluster.address, cluster.redis_port, "PING") is None
        crash(cluster, primary)
    cluster.cleanup()


@pytest.mark.gate
def test_sentinel_names_only_gates(cluster):
    primary = wait_counted(cluster)
    expected = {(node.address, str(REDIS)) for node in cluster.lab.nodes if node.name != primary}

    def replicas(name):
        listed = call(cluster, cluster.node(name).address, SENTINEL, "SENTINEL", "REPLICAS", "mymaster")
        entries = [dict(zip(entry[::2], entry[1::2])) for entry in listed]
        return {(entry["ip"], entry["port"]) for entry in entries if entry["flags"] == "slave"}

    for name in cluster.names:
        assert named_primary(cluster, name) == [cluster.host_of(primary), str(REDIS)]
        cluster.wait(lambda name=name: replicas(name) == expected, 30, f"the Sentinel of {name} lists both gates")


def test_a_sentinel_that_starts_before_redis_names_a_gate(cluster):
    def named_ports():
        return {named[1] for name in cluster.names if (named := named_primary(cluster, name))}

    cluster.pcs("resource", "disable", "redis-clone", "sentinel-clone", "--wait=120")
    for node in cluster.lab.nodes:
        node.run("rm -rf /run/redis-ha/redis")  # As after a boot
    cluster.pcs("resource", "enable", "sentinel-clone", "--wait=120")
    ports = cluster.wait(named_ports, 30, "a Sentinel names a server")
    cluster.pcs("resource", "enable", "redis-clone")
    assert ports == {str(REDIS)}


def test_the_port_of_a_node_holds_a_write_that_no_replica_has(cluster):
    primary = wait_counted(cluster)
    with cluster.observer(), connect(cluster, cluster.host_of(primary), REDIS) as connection:
        block_replication(cluster, primary)
        try:
            with pytest.raises(OSError):
                connection.call("SET", "unreplicated", "1")
        finally:
            cluster.node(primary).run("nft delete table ip lag")


def test_an_isolated_sentinel_names_no_primary(unfenced):
    old = wait_counted(unfenced)
    unfenced.node(old).cut()
    new = unfenced.wait_promoted_elsewhere(old)
    unfenced.wait(lambda: named_primary(unfenced, old) is None, 10, "the isolated Sentinel names nobody")
    assert named_primary(unfenced, new) == [unfenced.host_of(new), str(REDIS)]
    unfenced.lab.heal()
    unfenced.lab.wait_online()
    unfenced.wait_sentinels_report(unfenced.wait_healthy(), 60)


def test_a_stale_read_port_acknowledges_no_write_that_could_be_lost(unfenced):
    """haproxy-watch is frozen, so HAProxy keeps sending readers to a replica after its promotion."""
    old, replicas = wait_counted(unfenced), unfenced.replicas()
    front = unfenced.host_of(replicas[0])
    unfenced.discard_after_test()
    unfenced.pcs("resource", "meta", "haproxy-clone", "maintenance=true")
    unfenced.settle()
    unfenced.signal(replicas[0], "haproxy-watch", "STOP")
    unfenced.node(old).cut()
    new = unfenced.wait_promoted_elsewhere(old)
    (other,) = set(replicas) - {new}
    unfenced.wait(lambda: call(unfenced, front, READS, "SET", "k", "1"), 30, "the read port leads to the primary")
    with lagging(unfenced, new, other):
        assert [call(unfenced, front, READS, "SET", "k", "2") for _ in range(4)] == [None] * 4
    unfenced.node(replicas[0]).run("pkill -CONT --exact haproxy-watch")
    unfenced.lab.heal()
    unfenced.lab.wait_online()
    unfenced.pcs("resource", "meta", "haproxy-clone", "maintenance=")


def test_the_emergency_exit_keeps_every_address(cluster):
    primary = wait_counted(cluster)
    (turn_off,) = commands("docs/setup.md", "Turn it off")
    replicas = [name for name in cluster.names if name != primary]
    for name in replicas:
        cluster.pcs("node", "standby", name)
    cluster.wait(lambda: list(cluster.roles()) == [primary], 60, "both replicas have stopped")
    cluster.wait(lambda: call(cluster, cluster.address, REDIS, "SET", "k", "1") is None, 30, "writes wait")

    cluster.node(primary).run(turn_off, timeout=120)
    for host in (cluster.address, cluster.host_of(primary)):
        cluster.wait(lambda host=host: call(cluster, host, REDIS, "SET", "k", "2"), 30, f"{host} accepts writes")
    cluster.wait(lambda: named_primary(cluster, primary) == [cluster.host_of(primary), str(REDIS)], 30, "the name")
    status = report(cluster, primary)
    assert (status["profile"], status["guarantee"]) == ("fast", "none")

    for name in replicas:
        cluster.pcs("node", "unstandby", name)
    cluster.wait_healthy()
    cluster.pcs("resource", "update", "redis", "synchronous=true")
    wait_counted(cluster)


def test_without_gate_only_the_status_is_degraded(cluster):
    wait_counted(cluster)
    cluster.pcs("resource", "update", "redis", "gate_only=false")
    (documented,) = commands("docs/setup.md", "Close Redis's own port")
    assert remedy_commands(wait_finding(cluster, "n1", "sentinel-bypasses-gate", state="degraded")) == [documented]
    assert report(cluster, "n1")["profile"] == "custom"
    cluster.wait(lambda: reachable(cluster, cluster.redis_port) == cluster.names, 30, "the filters are gone")

    with connect(cluster, cluster.host_of(cluster.wait_healthy()), cluster.redis_port) as direct:
        cluster.node("n1").run(documented, timeout=120)
        assert wait_ok(cluster)["profile"] == "durable"
        with pytest.raises(OSError):
            direct.call("SET", "past the gate", "1")


@pytest.mark.parametrize("profile", ["standard", "fast"])
def test_a_running_cluster_becomes_durable(pytestconfig, profile):
    (command,) = commands("docs/setup.md", "Change a cluster to durable")
    with new_lab(pytestconfig, "convert", token=TOKEN) as lab:
        cluster = ProfileCluster(lab, profile)
        cluster.wait_healthy()
        assert (wait_ok(cluster)["profile"], wait_ok(cluster)["guarantee"]) == (profile, "none")
        with cluster.observer() as observer, connect(cluster, cluster.host_of("n2"), REDIS):
            observer.wait_writes_after(0, 30)
            assert f"Connected to it now: {lab.client.address}." in extend_setup(lab, command)
            cluster.wait(lambda: wait_ok(cluster)["profile"] == "durable", 90, "the cluster is durable")
            observer.wait_writes_after(time.monotonic(), 30)
            assert observer.finish().lost_acknowledged == []
        assert not any(node.output("grep 'stop.* floating-ip' /var/log/pacemaker/*.log || true") for node in lab.nodes)
        assert wait_ok(cluster)["guarantee"] == "on-disk"
        assert reachable(cluster, REDIS) == []
        cluster.wait_sentinels_report(cluster.wait_healthy())
        assert named_primary(cluster, "n1")[1] == str(REDIS + GATE_OFFSET)


def test_the_filter_works_with_ipv6(pytestconfig):
    with new_lab(pytestconfig, "gate-ipv6", token=TOKEN, ipv6=True) as lab:
        cluster = ProfileCluster(lab, "durable", f"{lab.node('n1').address}00/64")
        crash(cluster, wait_counted(cluster))
        cluster.wait_sentinels_report(wait_counted(cluster))
        assert wait_ok(cluster)["profile"] == "durable"
        assert (reachable(cluster, REDIS), reachable(cluster, cluster.redis_port)) == (cluster.names, [])

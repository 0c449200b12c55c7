# SPDX-License-Identifier: GPL-2.0-or-later
"""A load balancer that follows /ready sends clients only to nodes that can serve them.

     client -> HAProxy outside the cluster -> router -> HAProxy on any node -> primary

Each node has a subnet of its own, 2 ms from the others. The balancer has the guide's configuration. Times are only
reported.
"""

import time
from contextlib import ExitStack

import pytest

from cluster.helpers.balancer import READY_PORT
from cluster.helpers.example import WRITES
from cluster.helpers.findings import wait_finding
from cluster.helpers.heartbeats import promotions
from cluster.helpers.partial_faults import broken, port_blocked
from cluster.helpers.role_change_clients import Clients
from cluster.helpers.setup_cluster import PROFILES
from cluster.helpers.topologies import (
    Ring,
    assert_no_job_is_swallowed,
    assert_no_layout_finding,
    describe_downtime,
    has_workers,
    partitioned,
    powered_off,
    start_workers,
    wait_ok,
    wait_replaced,
    wait_writes,
)

pytestmark = pytest.mark.topologies("balancer")

CRASH, SWITCHOVER = "kill -KILL {pid}", "redis-ha switchover"

REQUEST = """import socket, sys
link = socket.create_connection((sys.argv[1], int(sys.argv[2])), 10)
link.sendall(f"GET {sys.argv[3]} HTTP/1.0\\r\\n\\r\\n".encode())
print(link.makefile().read(), end="")"""


@pytest.fixture
def primary(cluster):
    """The primary of an idle cluster."""
    wait_ok(cluster)
    return cluster.wait_healthy()


@pytest.fixture
def readiness(cluster, primary):
    with cluster.readiness() as poller:
        cluster.wait(lambda: all(poller.answers(name) for name in fronts(cluster)), 30, "every node has answered")
        yield poller


def fronts(cluster, without=None):
    return [node.name for node in cluster.fronts() if node.name != without]


def assert_always_ready(readiness, names):
    assert {name: readiness.answers(name) for name in names} == dict.fromkeys(names, [200])


@pytest.mark.profiles(*PROFILES)
@pytest.mark.topologies("balancer", "balancer-proxies")
def test_status_is_ok_and_the_check_reveals_nothing(cluster):
    assert (cluster.initial_failures, cluster.vip_holders()) == ([], [])
    for node in cluster.fronts():
        for path, status in (("/ready", "200"), ("/", "404"), ("/metrics", "404"), ("/ready/stats", "404")):
            reply = cluster.lab.client.run(["python3", "-c", REQUEST, node.address, READY_PORT, path]).stdout
            head, body = reply.split("\n\n")
            first, *headers = head.lower().splitlines()
            assert (first.split()[1], body) == (status, "")
            assert {line.partition(":")[0] for line in headers} <= {"content-length", "connection", "cache-control"}
    assert_no_layout_finding(cluster)


@pytest.mark.parametrize(
    "topology, profile, command",
    [
        ("balancer", "fast", CRASH),
        ("balancer", "durable", SWITCHOVER),
        ("balancer-proxies", "standard", SWITCHOVER),
        ("balancer-proxies", "durable", CRASH),
    ],
    ids={CRASH: "crash", SWITCHOVER: "switchover"}.get,
)
def test_new_primary_takes_no_node_out(cluster, topology, primary, readiness, observed, report_figure, command):
    before, began = cluster.balancer.statistics("chkdown"), time.monotonic()
    cluster.node(primary).run(command.format(pid=cluster.pid(primary)), timeout=90)
    wait_replaced(observed, primary, began)
    resumed = time.monotonic()
    cluster.wait_healthy()
    wait_ok(cluster)
    report_figure(
        f"{topology}, {cluster.profile}, {'crash' if 'kill' in command else 'switchover'}:"
        f" {describe_downtime(observed.finish(), began, resumed)}"
    )
    assert_always_ready(readiness, fronts(cluster))
    assert cluster.balancer.statistics("chkdown") == before


@pytest.mark.release
@pytest.mark.profiles(*PROFILES)
@pytest.mark.topologies("balancer", "balancer-proxies")
def test_node_that_cannot_reach_the_primary_is_taken_out(
    cluster, topology, primary, readiness, observed, report_figure
):
    name, before, began = fronts(cluster, primary)[0], promotions(cluster, primary), time.monotonic()
    with broken(cluster, "no-connect", name):
        cluster.wait(lambda: cluster.balancer.members() == fronts(cluster, name), 60, f"only {name} is out", every=0.02)
        report_figure(
            f"{topology}, {cluster.profile}, a node cannot reach the primary: out after {time.monotonic() - began:.2f} s"
        )
        with cluster.visits() as clients:
            clients.wait_served(200)
            outcomes = clients.finish()
        assert (set(outcomes["visitors"]), set(outcomes["guests"])) == ({"served"}, {"answered"})
    cluster.wait_healthy()
    assert readiness.answers(name) == [200, 503, 200]
    assert_always_ready(readiness, fronts(cluster, name))
    assert promotions(cluster, primary) == before


@pytest.mark.topologies("balancer", "balancer-proxies")
@pytest.mark.parametrize("port", [WRITES, READY_PORT])
def test_port_that_is_blocked_on_all_nodes_is_an_outage(cluster, primary, report_figure, port):
    with ExitStack() as faults:
        for node in cluster.fronts():
            faults.enter_context(port_blocked(node, port))
        began = time.monotonic()
        finding = wait_finding(cluster, "n2", "node-unreachable", state="down")
        report_figure(f"port {port} blocked on all nodes: DOWN after {time.monotonic() - began:.1f} s")
        assert f"port {port}" in finding["text"]
    wait_ok(cluster)
    assert cluster.wait_healthy() == primary


@pytest.mark.parametrize(
    "topology, profile, role",
    [("balancer", "standard", "other"), ("balancer", "durable", "primary"), ("balancer-proxies", "fast", "other")],
)
def test_planned_reboot_fails_no_new_connection(cluster, topology, primary, readiness, observed, report_figure, role):
    """A change of the primary closes the connections that exist at that moment, wherever they have entered."""
    node = cluster.node(primary if role == "primary" else fronts(cluster, primary)[0])
    failed, began = cluster.balancer.failed_connections(), time.monotonic()
    with cluster.visits(guests=1) as clients:
        clients.wait_served()
        node.cluster_stop(120)
        stopped = time.monotonic()
        node.power_off()
        node.power_on()
        cluster.lab.wait_online()
        cluster.wait_healthy()
        clients.wait_served()
        visitors = clients.finish()["visitors"]
    verdict = observed.finish()
    report_figure(
        f"{topology}, {cluster.profile}, reboot of the {role} node: stopped in {stopped - began:.1f} s,"
        f" {describe_downtime(verdict, began, stopped)}; new connections: {visitors}"
    )
    assert (cluster.balancer.failed_connections(), verdict.lost_acknowledged) == (failed, [])
    assert set(visitors) <= ({"served", "cut", "cut at once"} if role == "primary" else {"served"})
    assert sum(visitors.values()) - visitors["served"] <= 2, "each of the two visitors is closed at most once"
    assert node.name not in fronts(cluster) or readiness.answers(node.name)[:2] == [200, 503]
    assert_always_ready(readiness, fronts(cluster, node.name))


@pytest.mark.parametrize(
    "topology, profile, fault", [("balancer", "fast", partitioned), ("balancer-proxies", "durable", powered_off)]
)
def test_no_job_goes_to_the_workers_of_a_lost_node(
    cluster, topology, primary, readiness, observed, report_figure, fault
):
    """The workers bypass the balancer, so that all of them use that node, and only the cluster can close them."""
    lost, before = cluster.node(fronts(cluster, primary)[0]), promotions(cluster, primary)
    with Clients(cluster) as clients:
        start_workers(cluster, clients, (lost.address, WRITES), primary)
        ring, began = Ring(cluster, primary), time.monotonic()
        with fault(cluster, lost.name):
            cluster.wait(lambda: not has_workers(cluster, primary), 60, "the workers are closed", every=0.02)
            closed = time.monotonic()
            assert_no_job_is_swallowed(cluster, primary)
            ring.assert_unchanged()
            cluster.wait(lambda: lost.name not in cluster.balancer.members(), 60, f"{lost.name} is out", every=0.02)
            out = time.monotonic()
            wait_writes(observed)
    report_figure(
        f"{topology}, {cluster.profile}, node {fault.__name__}: workers closed after {closed - began:.2f} s,"
        f" out after {out - began:.2f} s"
    )
    cluster.wait_healthy()
    assert_always_ready(readiness, fronts(cluster, lost.name))
    assert promotions(cluster, primary) == before


@pytest.mark.parametrize(
    "topology, profile, fault",
    [
        ("balancer", "standard", partitioned),
        ("balancer", "durable", powered_off),
        ("balancer-proxies", "fast", partitioned),
        ("balancer-proxies", "standard", powered_off),
    ],
)
def test_loss_of_the_primary_takes_no_other_node_out(
    cluster, topology, primary, readiness, observed, report_figure, fault
):
    """The workers of the other nodes are closed too, so that they reconnect to the new primary."""
    witness = next(node.name for node in cluster.lab.servers if node.name != primary)
    with Clients(cluster) as clients:
        workers = start_workers(cluster, clients, (cluster.host_of(fronts(cluster, primary)[0]), WRITES), primary)
        ring, began = Ring(cluster, witness), time.monotonic()
        with fault(cluster, primary):
            wait_replaced(observed, primary, began)
            resumed = time.monotonic()
            ring.assert_unchanged()
            assert [worker.outcome() for worker in workers] == ["closed"] * len(workers)
    assert_no_job_is_swallowed(cluster, cluster.wait_healthy())
    report_figure(
        f"{topology}, {cluster.profile}, primary {fault.__name__}: {describe_downtime(observed.finish(), began, resumed)}"
    )
    assert_always_ready(readiness, fronts(cluster, primary))

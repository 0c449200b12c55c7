# SPDX-License-Identifier: GPL-2.0-or-later
"""A node that is alive but partly unreachable never takes the service down.

tests/bench/partial runs the whole matrix of these faults, and measures their cost.
"""

import subprocess
import time
from contextlib import ExitStack, contextmanager

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.findings import wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.partial_faults import BROKEN, arrange, broken, deploy, observe_fault, placement, wait_ok
from cluster.helpers.setup_cluster import TOKEN
from cluster.helpers.vrrp import address_stays
from lua import busy_loop

VERDICT_S = 6  # A wrong verdict would have moved something by then.
DEGRADED_S = 20  # So would an HAProxy that has lost the primary.
HOLD_CONNECTIONS = """import resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
held = [socket.socket() for _ in range(4500)]  # This exceeds the tcp-backlog of `redis-ha setup`.
for one in held:
    one.setblocking(False)
    one.connect_ex((sys.argv[1], 6379))
print(flush=True)
sys.stdin.read()"""


def assert_survives(cluster, role, fault, interface="eth0", moves=("primary", "holder")):
    """Asserts that the given jobs leave the broken node, that all clients write, and that healing moves nothing."""

    def has_moved():
        primary, _, holders = placement(cluster)
        return ("primary" not in moves or primary not in (None, BROKEN)) and (
            "holder" not in moves or holders not in ([], [BROKEN])
        )

    def while_broken(clients):
        wait_finding(cluster, "n2", "node-unreachable", on=BROKEN, state="degraded")
        cluster.wait(has_moved, 30, f"{BROKEN} has been replaced")
        moved = time.monotonic()
        cluster.wait(lambda: clients.have_written_after(moved), 30, "old and new clients write")

    arrange(cluster, role)
    outcome = observe_fault(cluster, broken(cluster, fault, interface=interface), while_broken)
    assert outcome.after == outcome.during
    assert (outcome.verdict.lost_confirmed, outcome.verdict.two_at_once) == ([], [])
    return outcome


@contextmanager
def nothing_moves(cluster):
    before = placement(cluster)
    with address_stays(cluster):
        yield before[0]
        wait_ok(cluster)
    assert placement(cluster) == before


@pytest.mark.gate
def test_clients_do_not_notice_a_firewall_reload_on_an_idle_node(cluster):
    arrange(cluster, "neither")
    with nothing_moves(cluster), broken(cluster, "no-new"):
        for _ in range(20):  # These writes span the verdict.
            assert cluster.via_vip("SET", "key", "value") == "OK"
            time.sleep(0.5)
        finding = wait_finding(cluster, "n2", "node-unreachable", on=BROKEN, state="degraded")
        assert f"port {REDIS} fail. Inbound: no other node can connect" in finding["text"]
        assert "Outbound" not in finding["text"]
        wait_finding(cluster, "n2", "vrrp-blocked")
        assert cluster.via_vip("SET", "key", "value") == "OK"
        refusal = cluster.node("n2").run(["redis-ha", "switchover", BROKEN], check=False)
        assert refusal.returncode == 1 and f"port {REDIS} is blocked on {BROKEN}" in refusal.stderr


@pytest.mark.parametrize(
    "interface", [pytest.param("eth0", marks=pytest.mark.release), None], ids=["network", "loopback too"]
)
def test_primary_that_accepts_no_connections_hands_over(cluster, interface):
    outcome = assert_survives(cluster, "primary", "redis-port", interface)
    assert outcome.verdict.lost_acknowledged == [] and outcome.during[2] == outcome.before[2]


@pytest.mark.release
@pytest.mark.profiles("durable")
def test_primary_with_a_blocked_gate_hands_over(cluster):
    assert assert_survives(cluster, "primary", "gate-port").verdict.lost_acknowledged == []


@pytest.mark.release
@pytest.mark.profiles("fast", "standard", "durable")
def test_node_that_cannot_receive_loses_both_jobs(cluster, profile):
    outcome = assert_survives(cluster, "both", "no-receive")
    assert profile != "durable" or outcome.verdict.lost_acknowledged == []


def test_crash_before_the_verdict_on_the_successor(cluster):
    arrange(cluster, "neither")
    old = cluster.node(cluster.promoted())
    pid = cluster.pid(old.name)
    with broken(cluster, "no-new"):
        old.run(["kill", "-KILL", pid])
        deadline = time.monotonic() + 2 * VERDICT_S
        cluster.wait(lambda: cluster.promoted() == BROKEN, 2 * VERDICT_S, f"{BROKEN} has won the tie")
        cluster.wait(
            lambda: cluster.promoted() not in (None, BROKEN), deadline - time.monotonic(), f"{BROKEN} is replaced"
        )
        cluster.wait(lambda: cluster.via_vip("SET", "key", "value") == "OK", 30, "clients can write")


@pytest.mark.parametrize("fault", ["no-new", "rejects-new"])
def test_the_same_fault_everywhere_is_reported_and_moves_nothing(cluster, fault):
    arrange(cluster, "primary")
    with nothing_moves(cluster), ExitStack() as faults:
        for name in cluster.names:
            faults.enter_context(broken(cluster, fault, name))
        finding = wait_finding(cluster, "n2", "node-unreachable", on=cluster.vip_node(), state="down")
        assert "Inbound" in finding["text"] and f"port {REDIS}" in finding["text"]
        time.sleep(DEGRADED_S)


@contextmanager
def crowded(cluster, name):
    """Opens more connections to a server than its accept queue holds."""
    with cluster.lab.client.popen(
        ["python3", "-c", HOLD_CONNECTIONS, cluster.host_of(name)], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as crowd:
        crowd.stdout.readline()
        yield


def test_busy_primary_with_a_full_accept_queue_is_not_unreachable(cluster):
    script = busy_loop(VERDICT_S + 2)
    with nothing_moves(cluster) as primary:
        cluster.redis(primary, "CONFIG", "SET", "lua-time-limit", "60000")  # It does not even answer BUSY.
        with cluster.lab.client.popen(
            ["redis-cli", "-h", cluster.host_of(primary), "EVAL", script, "0"], env={"REDISCLI_AUTH": cluster.password}
        ) as busy:
            cluster.wait(
                lambda: cluster.node(primary).run("timeout 0.3 redis-cli PING", check=False).returncode,
                10,
                "the script runs",
            )
            with crowded(cluster, primary):
                _, queued, limit, *_ = (
                    cluster.node(primary).output(f"ss -Hltn src {cluster.host_of(primary)}:{REDIS}").split()
                )
                assert int(queued) > int(limit)
                busy.wait(60)
        cluster.redis(primary, "CONFIG", "SET", "lua-time-limit", "5000")


def test_primary_at_maxclients_is_not_unreachable(cluster):
    with nothing_moves(cluster) as primary:
        cluster.redis(primary, "CONFIG", "SET", "maxclients", "100")
        with crowded(cluster, primary):
            time.sleep(VERDICT_S)
        cluster.wait(lambda: cluster.redis(primary, "CONFIG", "SET", "maxclients", "10000"), 30, "the limit is raised")


@pytest.mark.release
def test_faults_in_a_separate_client_network(pytestconfig):
    with new_lab(pytestconfig, "partial", token=TOKEN) as lab:
        cluster = deploy(lab, "fast", has_client_network=True)
        outcome = assert_survives(cluster, "both", "no-receive", "eth1", moves=["holder"])
        assert outcome.during[:2] == outcome.before[:2]

        addresses = cluster.node(BROKEN).output("ip -brief -4 address show dev eth1")
        with nothing_moves(cluster), broken(cluster, "no-address", interface="eth1"):
            wait_finding(cluster, "n2", "node-unreachable", on=BROKEN)
        assert cluster.node(BROKEN).output("ip -brief -4 address show dev eth1") == addresses


def test_heartbeats_for_a_lost_node_do_not_block_the_others(pytestconfig):
    """ARP keeps the datagrams for as long as Corosync waits, so they fill the send buffer."""
    with new_lab(pytestconfig, "send-buffer", token=40) as lab:
        cluster = deploy(lab, "fast")
        primary, lost = cluster.node(cluster.promoted()), next(iter(set(cluster.replicas()) - {cluster.vip_node()}))
        wait_ok(cluster)
        primary.run("ip ntable change name arp_cache dev eth0 queue 10000 mcast_probes 200")
        cluster.node(lost).power_off()
        primary.run(f"ip neighbor flush to {cluster.host_of(lost)}")
        cluster.wait(lambda: "UdpSndbufErrors" in primary.output("nstat -as UdpSndbufErrors"), 35, "the buffer is full")
        for _ in range(20):  # The lease would expire in this time.
            assert cluster.redis(primary.name, "SET", "key", "value") == "OK"
            time.sleep(0.1)

# SPDX-License-Identifier: GPL-2.0-or-later
"""The guarantees that every profile gives. The CI gate tests `fast`, and the release tests all three.

     client: one writer that uses WAIT 1, one that does not, and a reader
        |
     virtual IP -> HAProxy -> primary
        |                 |                 |
        n1 Redis          n2 Redis          n3 Redis
        +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab

The `observed` fixture verifies the guarantees at the end of a test: writes succeed, the cluster has recovered
automatically, no confirmed write is lost, and there was no split-brain. No test here depends on timing.
"""

import re
import time

import pytest

from cluster.helpers.faults import heal_partition
from cluster.helpers.findings import report
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.outages import power_off_in_turn
from cluster.helpers.role_change_clients import Clients
from cluster.helpers.setup_cluster import CONF, PROFILES
from cluster.helpers.synchronous_kit import crash_with_lagging_replicas, gates, turn_off, turn_on
from demo.play import Demo
from demo.screen import Screen

pytestmark = [pytest.mark.gate, pytest.mark.profiles(*PROFILES)]
NODES = ("n1", "n2", "n3")


def test_profile_is_healthy_and_survives_a_crash(cluster, profile):
    """Runs the scenario of `quickstart demo` on the cluster that it deploys."""
    primary = cluster.wait_healthy()
    cluster.wait_attributes("redis-status", {**dict.fromkeys(NODES, "replica"), primary: "primary"})
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"))
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"))
    assert cluster.initial_failures == []
    assert cluster.uses_vrrp() == (profile != "standard")
    cluster.wait(lambda: report(cluster, primary)["state"] == "ok", 60, "the status is OK")
    assert report(cluster, primary)["profile"] == profile
    assert [each for each in report(cluster, primary, "check")["findings"] if each["severity"] == "error"] == []
    assert Demo(Screen(), cluster).play()


def test_three_consecutive_crashes(cluster, observed):
    for _ in range(3):
        old, killed_at = cluster.wait_healthy(), time.monotonic()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        assert observed.first_answer_after_silence(old, killed_at) != "primary"


def test_hung_primary_never_resumes_as_primary(cluster, observed):
    old, stopped_at = cluster.wait_healthy(), time.monotonic()
    cluster.kill_redis(old, "STOP")
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert observed.first_answer_after_silence(old, stopped_at) != "primary"


@pytest.fixture
def n1_preferred(cluster):
    """n3 is the primary, and n1 has the best replica-priority, which the agent reads when it starts a server."""
    node, config = cluster.node("n1"), cluster.example.redis_conf("n1")

    def restart_with(text):
        node.write(CONF, text, 0o640, "root:redis")
        node.run("crm_resource --restart --resource redis-clone --node n1", timeout=120)

    cluster.move_primary_to("n3")
    restart_with(f"{config}replica-priority 10\n")
    yield
    restart_with(config)


def test_lagging_replica_is_not_promoted(cluster, n1_preferred, observed):
    """The lagging replica has the best priority. The virtual IP is moved away from it, so clients keep writing."""
    primary = cluster.wait_healthy()
    lagging, current = "n1", "n2"
    cluster.move_vip_to(current)
    cluster.node(lagging).drop(cluster.redis_port)
    last_offset = int(cluster.info(lagging)["slave_repl_offset"])
    cluster.wait(
        lambda: int(cluster.info(current)["slave_repl_offset"]) > last_offset, 60, f"{current} is ahead of {lagging}"
    )

    killed_at = time.monotonic()
    cluster.kill_redis(primary)
    assert cluster.wait_promoted_elsewhere(primary) == current
    assert "primary" not in observed.states(lagging, since=killed_at)
    cluster.lab.clear()


def test_powered_off_node_is_fenced_and_rejoins_as_replica(cluster, observed):
    old = cluster.wait_healthy()
    cluster.node(old).power_off()

    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(NODES)  # The fence device powers the node on again.
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} was fenced")


def test_partitioned_primary_stops_writes_before_the_failover(unfenced, observed):
    """Clients can reach both sides of the partition, and fencing is disabled."""
    old = unfenced.wait_healthy()
    unfenced.node(old).cut()
    unfenced.wait_promoted_elsewhere(old)
    heal_partition(unfenced, observed)


def test_planned_move_loses_no_write(cluster, observed):
    """This includes writes that no replica had confirmed. Blocked clients are closed, and get no UNBLOCKED."""
    old = cluster.wait_healthy()
    with Clients(cluster) as clients:
        blocked = [clients.blocked(address, old, "BRPOP", "jobs", 0) for address in (clients.vip, clients.direct(old))]
        cluster.move_primary_to("n3" if old != "n3" else "n2")
        assert [client.outcome() for client in blocked] == ["closed", "closed"]
    observed.wait_writes_after(time.monotonic(), 60)
    assert observed.finish().lost_acknowledged == []


def test_standby_of_the_primary_loses_no_write(cluster, observed):
    old = cluster.wait_healthy()
    cluster.pcs("node", "standby", old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: old not in cluster.roles(), 60, f"Redis on {old} is stopped")
    cluster.pcs("node", "unstandby", old)
    cluster.wait_healthy()
    assert observed.finish().lost_acknowledged == []


@pytest.mark.other_profile
@pytest.mark.profiles("durable")
def test_a_majority_resumes_after_a_full_outage_with_the_newest_data(unfenced):
    """n1 is powered off last, but could not acknowledge anything without n3."""
    unfenced.wait_healthy()
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    unfenced.wait_promoted_elsewhere("n1")
    assert unfenced.via_vip_retrying("GET", "newest") == newest

    unfenced.node("n1").power_on()
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


@pytest.mark.profiles("fast", "standard")
def test_no_promotion_after_a_full_outage_until_the_newest_data_is_back(unfenced):
    """n1 is powered off last, so it may have writes that the other nodes lack."""
    unfenced.wait_healthy()
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    unfenced.lab.wait_online(["n2", "n3"])
    unfenced.wait(
        lambda: "n1" in (unfenced.exit_reason("n3", "monitor") or ""),
        60,
        "crm_mon shows that the cluster is waiting for n1",
    )
    assert unfenced.promoted() is None

    unfenced.node("n1").power_on()
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def test_sentinels_report_the_new_primary_and_never_promote(cluster, observed):
    promotions = cluster.promotions_by_sentinel()
    old = cluster.wait_healthy()
    cluster.wait_sentinels_report(old)

    cluster.kill_redis(old)
    cluster.wait_sentinels_report(cluster.wait_promoted_elsewhere(old))
    cluster.wait_healthy()
    assert cluster.promotions_by_sentinel() == promotions


def haproxy_exit_reasons(cluster, node):
    """Returns the exit reasons that crm_mon lists for HAProxy on a node."""
    return [
        reason or ""
        for name, operation, _, reason in cluster.failures(deep_monitors=True)
        if name == node and operation.startswith("haproxy_")
    ]


def test_haproxy_reload_keeps_connections_and_rejects_an_invalid_file(cluster):
    vip_node, config = cluster.vip_node(), cluster.example.text("haproxy.cfg")
    with cluster.visits() as clients:
        clients.wait_served()
        cluster.reload_haproxy("2")
        clients.wait_served()

        cluster.node(vip_node).write(HAPROXY_CFG, config + "listen broken\n    bogus keyword\n", 0o600)
        cluster.reload_haproxy("3", [name for name in NODES if name != vip_node])
        bad_line = config.count("\n") + 2
        location = f"{HAPROXY_CFG}:{bad_line}"
        cluster.wait(
            lambda: any(location in reason for reason in haproxy_exit_reasons(cluster, vip_node)),
            60,
            "crm_mon shows the file and the line",
        )
        clients.wait_served()

        cluster.node(vip_node).write(HAPROXY_CFG, config, 0o644)
        cluster.reload_haproxy("")  # The deployed configuration has no token.
        cluster.wait(lambda: haproxy_exit_reasons(cluster, vip_node) == [], 60, "crm_mon lists no HAProxy failure")
        outcomes = clients.finish()
    assert set(outcomes["visitors"]) == {"served"}
    assert set(outcomes["guests"]) == {"answered"}
    assert set(outcomes["reader"]) == {"read"}


def test_maintenance_mode_restarts_no_server(cluster):
    primary, processes = cluster.wait_healthy(), cluster.server_processes()
    resources = cluster.managed()
    with cluster.maintenance():
        cluster.wait(lambda: cluster.managed() == set(), 60, "no resource is managed")
        cluster.via_vip_retrying("SET", "written", "during maintenance")
    cluster.wait(lambda: cluster.managed() == resources, 60, "all resources are managed")

    assert cluster.wait_healthy() == primary
    cluster.settle()
    assert cluster.server_processes() == processes


@pytest.mark.profiles("fast")
def test_processes_run_with_least_privilege(cluster):
    """Helper daemons keep only the capabilities to inspect and kill servers, and to connect to Pacemaker.

    redis-watch may also filter the server's sockets. No process may dump core.
    """
    allowed = {"redis-server": 0, "redis-sentinel": 0, "redis-watch": 0x831E3, "sentinel-feed": 0x821E3}
    cluster.wait_healthy()
    for node in cluster.lab.nodes:
        for name, capabilities in allowed.items():
            proc = f"/proc/$(pgrep --exact --oldest {name})"
            status = node.output(f"cat {proc}/status {proc}/limits")
            assert int(re.search(r"CapBnd:\t(.*)", status)[1], 16) & ~capabilities == 0, name
            assert "NoNewPrivs:\t1" in status, name
            assert re.search(r"Max core file size +[01] ", status), name


@pytest.mark.profiles("fast")
def test_synchronous_mode_can_be_turned_on_and_off(cluster):
    turn_on(cluster)
    verdict = crash_with_lagging_replicas(cluster)
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    turn_off(cluster)
    cluster.wait_healthy()
    assert gates(cluster) == {name: [] for name in NODES}
    cluster.pcs("resource", "update", "redis", "synchronous=")


@pytest.mark.profiles("durable")
def test_no_acknowledged_write_is_lost_while_all_replicas_lag(cluster):
    for name in NODES:
        assert cluster.redis(name, "CONFIG", "GET", "appendonly").split()[1] == "yes"
    verdict = crash_with_lagging_replicas(cluster)
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])

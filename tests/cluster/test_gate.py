# SPDX-License-Identifier: GPL-2.0-or-later
"""The gate: what must hold on a real cluster before a change lands, a story each.

     client: a writer that waits for a replica (WAIT 1), one that does not, a reader
        |
     floating address -> HAProxy -> the primary
        |                 |                 |
        n1 Redis 100      n2 Redis 150      n3 Redis 200     (replica-priority)
        +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab

A story with `observed` ends with the promises: writes pass, the cluster has healed by itself, no confirmed write is
lost, never did two servers take writes at once. Nothing here measures time, or looks once at what takes a moment.
"""

import re
import time

import pytest

from cluster.harness import HAPROXY_CFG
from cluster.test_partitions import heal_partition
from cluster.test_full_outage import power_off_in_turn
from demo.play import Demo
from demo.screen import Screen

pytestmark = pytest.mark.gate
NODES = ("n1", "n2", "n3")


def test_the_example_stands_and_outlives_a_crash(cluster):
    """What `quickstart demo` shows, on the cluster that it deploys."""
    primary = cluster.wait_healthy()
    cluster.wait_attributes("redis-status", {**dict.fromkeys(NODES, "replica"), primary: "primary"})
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"))
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"))
    assert cluster.persistent_failures() == []
    assert Demo(Screen(), cluster).play()


def test_three_kills_in_a_row(cluster, observed):
    for _ in range(3):
        old, killed = cluster.wait_healthy(), time.monotonic()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        assert observed.first_answer_after_silence(old, killed) != "primary"


def test_a_primary_that_hangs_never_wakes_as_one(cluster, observed):
    old, hung = cluster.wait_healthy(), time.monotonic()
    cluster.kill_redis(old, "STOP")
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert observed.first_answer_after_silence(old, hung) != "primary"


def test_a_replica_that_was_held_back_is_not_promoted(cluster, observed):
    """However good its priority. The address stands elsewhere, so that clients reach the others."""
    primary = cluster.move_primary_to("n3")
    behind, fresh = "n1", "n2"
    cluster.move_vip_to(fresh)
    cluster.node(behind).drop(cluster.redis_port)
    mark = int(cluster.info(behind)["slave_repl_offset"])
    cluster.wait(lambda: int(cluster.info(fresh)["slave_repl_offset"]) > mark, 60, f"{fresh} has more than {behind}")

    killed = time.monotonic()
    cluster.kill_redis(primary)
    assert cluster.wait_promoted_elsewhere(primary) == fresh
    assert "primary" not in observed.states(behind, since=killed)
    cluster.lab.clear()


def test_a_node_without_power_is_fenced_and_comes_back_as_a_replica(cluster, observed):
    old = cluster.wait_healthy()
    cluster.node(old).power_off()

    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(NODES)  # the fence device has switched it on again
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} was fenced")


def test_a_primary_that_is_cut_off_stops_before_another_takes_writes(unfenced, observed):
    """Clients reach both sides, and no fencing helps."""
    old = unfenced.wait_healthy()
    unfenced.node(old).cut()
    unfenced.wait_promoted_elsewhere(old)
    heal_partition(unfenced, observed)


def test_a_planned_move_loses_nothing_at_all(cluster, observed):
    """Not even writes that no replica had confirmed."""
    cluster.move_primary_to("n3" if cluster.wait_healthy() != "n3" else "n2")
    observed.wait_writes_after(time.monotonic(), 60)
    assert observed.finish().lost_acknowledged == []


def test_standby_of_the_primarys_node_loses_nothing_at_all(cluster, observed):
    old = cluster.wait_healthy()
    cluster.pcs("node", "standby", old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: old not in cluster.roles(), 60, f"Redis on {old} is stopped")
    cluster.pcs("node", "unstandby", old)
    cluster.wait_healthy()
    assert observed.finish().lost_acknowledged == []


def test_all_nodes_were_off_and_nobody_leads_before_the_newest_data_is_back(unfenced):
    """n1 was the last one on, so it may have writes that the others lack."""
    unfenced.wait_healthy()
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    unfenced.lab.wait_online(["n2", "n3"])
    unfenced.wait(lambda: "n1" in (unfenced.exit_reason("n3", "monitor") or ""), 60, "crm_mon tells that they wait for n1")
    assert unfenced.promoted() is None

    unfenced.node("n1").power_on()
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def test_every_sentinel_names_the_primary_and_none_promotes(cluster, observed):
    promoted = cluster.promotions_by_sentinel()
    old = cluster.wait_healthy()
    cluster.wait_sentinels_report(old)

    cluster.kill_redis(old)
    cluster.wait_sentinels_report(cluster.wait_promoted_elsewhere(old))
    cluster.wait_healthy()
    assert cluster.promotions_by_sentinel() == promoted


def told_of_haproxy(cluster, node):
    """What crm_mon shows of HAProxy there, beside its name."""
    return [reason or "" for name, operation, _, reason in cluster.failures(deep_monitors=True)
            if name == node and operation.startswith("haproxy_")]


def test_a_reload_of_haproxy_costs_no_connection_and_a_broken_file_changes_nothing(cluster):
    place = cluster.vip_node()
    with cluster.relaxed_haproxy_checks() as config, cluster.visits() as clients:
        clients.wait_served()
        cluster.reload_haproxy("2")
        clients.wait_served()

        cluster.node(place).write(HAPROXY_CFG, config + "listen broken\n    bogus keyword\n", 0o600)
        cluster.reload_haproxy("3", [name for name in NODES if name != place])
        where = f"{HAPROXY_CFG}:{config.count(chr(10)) + 2}"
        cluster.wait(lambda: any(where in reason for reason in told_of_haproxy(cluster, place)), 60,
                     "crm_mon names file and line")
        clients.wait_served()

        cluster.node(place).write(HAPROXY_CFG, config, 0o600)
        cluster.reload_haproxy("4")
        cluster.wait(lambda: told_of_haproxy(cluster, place) == [], 60, "crm_mon tells of nothing any more")
        told = clients.finish()
    assert (set(told["visitors"]), set(told["guests"]), set(told["reader"])) == ({"served"}, {"answered"}, {"read"})


def test_maintenance_mode_touches_no_server(cluster):
    primary, before = cluster.wait_healthy(), cluster.server_processes()
    with cluster.maintenance():
        cluster.wait(lambda: cluster.managed() == set(), 60, "nothing is managed")
        cluster.via_vip_retrying("SET", "written", "under maintenance")
    cluster.wait(lambda: {"redis", "sentinel", "haproxy"} <= cluster.managed(), 60, "all is managed")

    assert cluster.wait_healthy() == primary
    cluster.settle()
    assert cluster.server_processes() == before


def test_no_process_has_rights_that_it_does_not_need(cluster):
    """Companions keep those by which they look at servers, end them, and talk with Pacemaker; nothing dumps core."""
    needed = {"redis-server": 0, "redis-sentinel": 0, "redis-watch": 0x821e3, "sentinel-feed": 0x821e3}
    cluster.wait_healthy()
    for node in cluster.lab.nodes:
        for name, rights in needed.items():
            proc = f"/proc/$(pgrep --exact --oldest {name})"
            status = node.output(f"cat {proc}/status {proc}/limits")
            assert int(re.search(r"CapBnd:\t(.*)", status)[1], 16) & ~rights == 0, name
            assert "NoNewPrivs:\t1" in status and re.search(r"Max core file size +[01] ", status), name

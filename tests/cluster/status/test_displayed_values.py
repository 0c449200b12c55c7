# SPDX-License-Identifier: GPL-2.0-or-later
"""Values that are only displayed reach every node, also after a restart of its daemon and in a stalled ring."""

import json

from cluster.helpers.findings import report
from cluster.helpers.heartbeats import others, ring_changes, set_token, wait_ready


def limits_seen_by(cluster, name):
    return {node["name"]: node["maxmemory"] for node in report(cluster, name)["nodes"]}


def last_promotion(cluster, name):
    return json.loads(cluster.node(name).output(["redis-ha", "history", "--json"]))["promotions"][0]


def test_values_reach_a_new_daemon_and_cross_an_interim_ring(cluster):
    cluster.discard_after_test()
    primary = wait_ready(cluster)
    survivors = others(cluster, primary)
    limits = {name: 10**9 + number for number, name in enumerate(cluster.names)}
    for name, limit in limits.items():
        cluster.redis(name, "CONFIG", "SET", "maxmemory", str(limit))
    cluster.signal(survivors[0], "redis-watch")
    cluster.wait(
        lambda: all(limits_seen_by(cluster, name) == limits for name in cluster.names),
        60,
        "every node shows the limits of all",
    )

    set_token(cluster, 60)
    wait_ready(cluster)
    rings = ring_changes(cluster, survivors[0])
    cluster.node(primary).cut()
    for name in survivors:
        cluster.redis(name, "CONFIG", "SET", "maxmemory", "0")
    limits = {primary: None, **dict.fromkeys(survivors, 0)}
    for name in survivors:
        cluster.wait(lambda: limits_seen_by(cluster, name) == limits, 30, f"{name} shows the new limits")
        cluster.wait(
            lambda: (last := last_promotion(cluster, name))["why"] == "lost" and last["writes_off_ms"],
            30,
            f"{name} knows the cause and the downtime",
        )
    assert ring_changes(cluster, survivors[0]) == rings
    cluster.lab.heal()


def test_a_crash_while_the_other_daemons_restart_is_no_full_outage(cluster):
    old = cluster.wait_healthy()
    pid = cluster.pid(old)
    for name in cluster.replicas():
        cluster.signal(name, "redis-watch")
    cluster.node(old).run(["kill", "-KILL", pid])
    new = cluster.wait_promoted_elsewhere(old)
    assert last_promotion(cluster, new)["why"] in ("crashed", None)

# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy and the virtual IP from the point of view of many clients.

The load generator has three kinds of clients. Visitors open a new connection for each write,
guests keep one connection open, and a reader uses the port for replicas.
"""

import time

import pytest

from cluster.helpers.endpoint_probes import wait_all_probes_succeeded
from cluster.helpers.example import HAPROXY_LOG, READS, WRITES
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.passive_clients import PassiveClients
from lua import busy_loop

pytestmark = pytest.mark.profiles("standard")

NODES = ("n1", "n2", "n3")
PERSISTENT_CLIENTS = 20
BEFORE_STALE_S = 5  # A replica whose link has stalled is not stale yet.


@pytest.mark.release
def test_pending_replies_arrive_when_the_virtual_ip_moves(cluster, report_figure):
    """The virtual IP is moved manually, and then by a standby of its node. The primary does not change."""
    primary = cluster.wait_healthy()
    first, second = [name for name in NODES if name != primary]
    cluster.move_vip_to(first)
    with cluster.visits(guests=PERSISTENT_CLIENTS) as clients:
        clients.wait_served()
        cluster.move_vip_to(second)
        clients.wait_served()
        cluster.pcs("node", "standby", second)
        cluster.wait(lambda: cluster.vip_node() not in (None, second), 60, f"the virtual IP has left {second}")
        clients.wait_served()
        report = clients.finish()
    cluster.pcs("node", "unstandby", second)
    report_figure(
        f"two planned moves of the virtual IP, {PERSISTENT_CLIENTS} persistent connections:"
        f" {report['guests']}; new connections: {report['visitors']}"
    )
    # Without `transparent` in haproxy.cfg, one connection in twenty loses a reply at each move.
    assert report["guests"].get("lost", 0) == 0
    assert cluster.wait_healthy() == primary


def test_idle_clients_are_disconnected_when_the_virtual_ip_moves(cluster):
    """Neither the primary nor the HAProxy that the clients are connected to stops."""
    cluster.wait_healthy()
    old = cluster.vip_node()
    wait_all_probes_succeeded(cluster)
    clients = PassiveClients(cluster.lab, cluster.example.vip, cluster.example.password, WRITES)
    cluster.move_vip_to(next(name for name in NODES if name != old))
    cluster.wait(lambda: not clients.still_connected(), 10, "all clients are disconnected")


def test_client_gets_the_reply_of_a_long_script(cluster):
    primary = cluster.wait_healthy()
    # The script writes first, because Sentinel kills a script that has not.
    script = f"redis.call('SET', 'written', 1) {busy_loop(6)} return 'done'"
    vip_node, before = cluster.vip_node(), cluster.log_lines_by_node(HAPROXY_LOG, "haproxy-status=degraded")
    assert cluster.via_vip("EVAL", script, 0) == "done"
    assert (cluster.wait_healthy(), cluster.vip_node()) == (primary, vip_node)
    assert cluster.log_lines_by_node(HAPROXY_LOG, "haproxy-status=degraded") == before, "the virtual IP could move"


@pytest.mark.parametrize("watch", ["running", pytest.param("frozen", marks=pytest.mark.release)])
def test_replica_without_a_link_gets_no_more_reads(cluster, report_figure, watch):
    """The reader uses the HAProxy on the replica's node, which still reaches it. Writers use another HAProxy."""
    primary = cluster.wait_healthy()
    replica, other = (name for name in NODES if name != primary)
    cluster.wait(lambda: replica in cluster.usable_servers(replica, "reads"), 60, "the replica gets readers")
    assert cluster.haproxy_command(replica, f"set weight reads/{other} 0") == ""
    with cluster.visits(writes=cluster.node(primary).address, reads=cluster.node(replica).address) as clients:
        clients.wait_served()
        cluster.node(replica).drop(cluster.redis_port)
        if watch == "frozen":
            time.sleep(BEFORE_STALE_S)
            cluster.signal(replica, "haproxy-watch", "STOP")
        cluster.wait(lambda: clients.report()["reader"].get("cut", 0) > 0, 60, "the reader is disconnected")
        cluster.haproxy_command(replica, f"set weight reads/{other} 1")
        cluster.lab.clear()
        clients.wait_served()
        report = clients.finish()
    report_figure(f"stalest read from a replica without a link, haproxy-watch {watch}: {report['oldest_read_s']:.1f} s")
    cluster.wait_healthy()


def test_reads_go_to_replicas(cluster):
    primary = cluster.wait_healthy()
    cluster.via_vip("SET", "read-me", "here")

    replicas = {cluster.run_id(name) for name in NODES if name != primary}
    # Each query opens a new connection, so that HAProxy selects every usable server in turn.
    cluster.wait(
        lambda: {cluster.run_id_behind(cluster.reads_port) for _ in range(12)} == replicas,
        60,
        "HAProxy sends reads to both replicas and to no other server",
    )


def test_a_reload_with_a_misspelled_resource_is_rejected(cluster):
    primary = cluster.wait_healthy()
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, cluster.example.text("haproxy.cfg").replace("-of:redis ", "-of:redis-clone "), 0o644)
    try:
        cluster.pcs("resource", "update", "haproxy", "reload_token=misspelled")
        cluster.wait(
            lambda: {name for name, *_, reason in cluster.failures() if "names redis-clone" in (reason or "")}
            == {*NODES},
            60,
            "every HAProxy names the resource",
        )
        assert [cluster.usable_servers(name, "writes") for name in NODES] == [{primary}] * 3
    finally:
        for node in cluster.lab.nodes:
            cluster.example.install(node)
        cluster.reload_haproxy("")
        cluster.cleanup()


def test_a_reload_that_would_close_the_ports_is_rejected(cluster):
    """Each node has another kind of damage."""
    cluster.wait_healthy()
    good = cluster.example.text("haproxy.cfg")
    statistics = "listen statistics\n    mode http\n    bind 127.0.0.1:8404\n    stats enable\n"
    damages = {
        "n1": ("", "has no listener"),
        "n2": (good[: good.index("frontend read-port")], "no frontend uses the backend reads"),
        "n3": (good[: good.index("frontend write-port")] + statistics, "no frontend takes the writes of redis"),
    }
    for name, (text, _) in damages.items():
        cluster.node(name).write(HAPROXY_CFG, text, 0o644)
    try:
        cluster.reload_haproxy("damaged")
        cluster.wait(
            lambda: {name for name, *_, reason in cluster.failures() if damages[name][1] in (reason or "")} == {*NODES},
            60,
            "every HAProxy names the cause",
        )
        for node in cluster.lab.nodes:
            for port in (WRITES, READS):
                command = ["timeout", "10", "redis-cli", "-h", node.address, "-p", port, "PING"]
                assert cluster.lab.client.output(command, env={"REDISCLI_AUTH": cluster.password}) == "PONG"
    finally:
        for node in cluster.lab.nodes:
            cluster.example.install(node)
        cluster.reload_haproxy("")
        cluster.cleanup()

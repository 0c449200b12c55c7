# SPDX-License-Identifier: GPL-2.0-or-later
"""A switchover closes the clients as soon as it has paused writes, unless one of them awaits the reply to WAIT."""

from cluster.helpers.heartbeats import count_in_logs
from cluster.helpers.role_change_clients import Clients, tracking_reader


def closes_clients_at_the_pause(cluster, primary):
    def count():
        return count_in_logs(cluster, [primary], "HAProxy holds the new connections")

    before = count()
    cluster.node(primary).run("redis-ha switchover", timeout=120)
    cluster.wait_promoted_elsewhere(primary)
    return count() > before


def test_a_client_in_wait_is_left_to_the_seal_even_with_tracking(cluster):
    assert closes_clients_at_the_pause(cluster, cluster.wait_healthy())
    primary = cluster.wait_healthy()
    with Clients(cluster) as clients:
        clients.start(tracking_reader, clients.vip, "WAIT", 9, 0)
        cluster.wait(lambda: " flags=bt " in cluster.redis(primary, "CLIENT", "LIST"), 30, "the client waits")
        assert not closes_clients_at_the_pause(cluster, primary)

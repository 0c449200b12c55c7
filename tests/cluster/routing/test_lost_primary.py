# SPDX-License-Identifier: GPL-2.0-or-later
"""A primary whose node is lost closes no connection, so the cluster has to disconnect its clients."""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from cluster.helpers.example import HAPROXY_LOG, WRITES
from cluster.helpers.load import connect
from cluster.helpers.passive_clients import PassiveClients


def write_until_closed(connection):
    """Returns the time at which the connection was closed."""
    with connection as writer, suppress(ConnectionError):
        while True:
            writer.call("INCR", "lost-primary")
    return time.monotonic()


@pytest.mark.profiles("fast")
def test_all_clients_of_a_lost_primary_are_disconnected(cluster, report_figure):
    primary = cluster.wait_healthy()
    if cluster.vip_node() == primary:
        cluster.move_vip_to(cluster.replicas()[0])
    log = cluster.node(cluster.vip_node()).read
    before = log(HAPROXY_LOG)
    clients = PassiveClients(cluster.lab, cluster.example.vip, cluster.example.password, WRITES)
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write_until_closed, connect(cluster, answer_within=30))
        cluster.wait(lambda: cluster.via_vip("GET", "lost-primary"), 30, "the writer has begun")
        lost = time.monotonic()
        cluster.node(primary).power_off()
        cluster.wait(lambda: not clients.still_connected(), 30, "all clients are disconnected")
    times = {"writer": writer.result(), **clients.disconnect_times()}
    report_figure("disconnected after: " + ", ".join(f"{kind} {when - lost:.2f} s" for kind, when in times.items()))
    # TCP keepalive would also end the connections, ten seconds later.
    cluster.wait(
        lambda: re.search("clients disconnected: [1-9]", log(HAPROXY_LOG).removeprefix(before)),
        30,
        "haproxy-watch has disconnected them",
    )
    cluster.lab.wait_online()

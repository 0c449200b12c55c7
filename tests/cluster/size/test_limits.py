# SPDX-License-Identifier: GPL-2.0-or-later
"""The limits that `setup` writes admit a busy site, and `check` says when they do not."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event

import pytest

from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.load import (
    VALUE_BYTES,
    connect,
    crowd,
    downtime,
    emulate_large_dataset,
    fail_counts,
    full_syncs,
    write_keys,
)
from cluster.helpers.topologies import wait_ok
from lua import busy_loop
from observer import Crowd

STEP_S = 0.1


@contextmanager
def writing(cluster, megabytes_per_second):
    done = Event()

    def write():
        due = time.monotonic()
        with connect(cluster) as connection:
            while not done.wait(max(0, due - time.monotonic())):
                write_keys(connection, "stream", range(round(megabytes_per_second * 10**6 * STEP_S / VALUE_BYTES)))
                due += STEP_S

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            done.set()
        writer.result()


@pytest.mark.parametrize("profile, fault", [("fast", "switchover"), ("durable", "crash")])
def test_nine_thousand_clients_follow_the_primary(cluster, report_figure, fault):
    primary = cluster.promoted()
    with crowd(cluster, 9000) as clients, cluster.observer(timeout=10) as observer:
        observer.wait_writes_after(0, 30)
        if fault == "crash":
            cluster.kill_redis(primary)
        else:
            cluster.node(primary).run("redis-ha switchover")
        cluster.wait(
            lambda: clients.report()["closed"] >= 9000 and clients.is_served(), 60, "all clients are back", every=0.3
        )
        report_figure(f"{cluster.profile}, {fault} beside 9,000 clients: {downtime(observer):.2f} s")
        assert cluster.wait_healthy() != primary


def test_clients_that_connect_at_once_fit_into_the_listen_queue(cluster):
    """HAProxy gives up on a dropped connection attempt before TCP repeats it."""

    def overflows():
        return cluster.node(cluster.promoted()).output("nstat -asz TcpExtListenOverflows").split()[-2]

    before = overflows()
    with connect(cluster) as connection:
        connection.send_pipeline([("EVAL", busy_loop(2), 0)])
        with crowd(cluster, 2000):
            assert overflows() == before


@pytest.mark.parametrize("profile, maxclients", [("fast", 500), ("durable", 10_000)])
def test_a_client_beyond_the_limit_is_refused_and_the_cluster_keeps_its_connections(cluster, report_figure, maxclients):
    primary, holder = cluster.promoted(), cluster.vip_node()
    cluster.redis(primary, "CONFIG", "SET", "maxclients", str(maxclients))
    cluster.wait(
        lambda: f",{maxclients - 100}," in cluster.haproxy_command(holder, "show stat"), 30, "HAProxy has the limit"
    )
    with Crowd(
        cluster.lab.client, (cluster.address, cluster.writes_port), cluster.example.password_file, maxclients
    ) as clients:

        def names_the_limit():
            ids = finding_ids(cluster, primary)
            assert "endpoint-unreachable" not in ids
            return "haproxy-maxconn-reached" in ids

        cluster.wait(names_the_limit, 60, "the status names the limit")
        with pytest.raises(ConnectionError):
            connect(cluster, answer_within=30)
        assert cluster.info(primary, "stats")["rejected_connections"] == "0"
        report_figure(f"{cluster.profile}, maxclients {maxclients}: {clients.report()}")
        assert clients.report()["closed"] == 0
    cluster.redis(primary, "CONFIG", "SET", "maxclients", "10000")
    wait_ok(cluster)
    assert (cluster.promoted(), cluster.vip_node(), fail_counts(cluster)) == (primary, holder, {})


def test_a_full_sync_completes_under_heavy_writes(cluster):
    primary, replica = cluster.promoted(), cluster.replicas()[0]
    cluster.discard_after_test()
    emulate_large_dataset(cluster, primary)
    cluster.redis(primary, "CONFIG", "SET", "save", "")
    syncs = full_syncs(cluster)
    with writing(cluster, 12):
        cluster.kill_redis(replica)
        cluster.wait(lambda: full_syncs(cluster) > syncs, 90, "a full sync begins", every=1)
        offset = cluster.offset(primary) + 10**8
        cluster.wait(
            lambda: cluster.offset(replica) > offset or full_syncs(cluster) > syncs + 1, 90, "it ends", every=1
        )
        assert full_syncs(cluster) == syncs + 1
        assert "sync-buffer-too-small" not in finding_ids(cluster, primary, "check")
        cluster.redis(replica, "CONFIG", "SET", "client-output-buffer-limit", "replica 100mb 0 0")
        wait_finding(cluster, primary, "sync-buffer-too-small", "check", on=replica)

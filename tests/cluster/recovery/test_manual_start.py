# SPDX-License-Identifier: GPL-2.0-or-later
"""In maintenance mode, a server exits and an operator starts it by hand, as a primary with the data on its disk.
redis-watch finds the process by its port, and lets it accept writes only if it has the newest data.

     n1        the primary; restarted with `redis-server /etc/redis/redis.conf`
     n2, n3    sealed, with all writes
"""

import time

import pytest

from cluster.helpers.status_screen import wait_for_screen

MANUAL_START = [
    "setpriv",
    "--reuid=redis",
    "--regid=redis",
    "--init-groups",
    "redis-server",
    "/etc/redis/redis.conf",
    "--replicaof",
    "no",
    "one",
    "--daemonize",
    "yes",
]


def kill_and_wait(cluster, name, signal):
    pid = cluster.pid(name)
    cluster.kill_redis(name, signal)
    cluster.wait(lambda: pid not in cluster.processes(name, "redis-server"), 60, f"Redis on {name} has exited")


@pytest.mark.release
def test_a_server_with_all_data_accepts_writes_again(cluster, observed):
    """Redis saves its data on SIGTERM, as it does on SHUTDOWN."""
    primary = cluster.wait_healthy()
    with cluster.maintenance():
        kill_and_wait(cluster, primary, "TERM")
        cluster.node(primary).run(MANUAL_START)
        observed.wait_writes_after(time.monotonic(), 30)
        wait_for_screen(cluster, "n3", None, f"Clients can write to {primary}")
        cluster.via_vip_retrying("SET", "written", "meanwhile")
    assert cluster.wait_healthy() == primary
    assert cluster.via_vip_retrying("GET", "written") == "meanwhile"
    verdict = observed.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize("role", ["primary", "replica"])
def test_a_server_with_older_data_accepts_no_writes(cluster, role):
    primary = cluster.wait_healthy()
    restarted = primary if role == "primary" else cluster.replicas()[0]
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        cluster.redis(restarted, "SAVE")
        cluster.via_vip_retrying("SET", "written", "after the save")
        cluster.wait_replicated()
        with cluster.maintenance():
            kill_and_wait(cluster, restarted, "KILL")
            cluster.node(restarted).run(MANUAL_START)
            wait_for_screen(
                cluster,
                "n3",
                "unexpected-primary",
                f"Redis on {restarted} was started as a primary",
                "DOWN No primary" if role == "primary" else f"Clients can write to {primary}",
            )
        cluster.wait_healthy()
        assert cluster.via_vip_retrying("GET", "written") == "after the save"
        verdict = observer.finish()
    assert verdict.lost_confirmed == []
    # The server accepts writes until redis-watch on its node has found it.
    assert all(overlap["to"] - verdict.two_at_once[0]["from"] < 1 for overlap in verdict.two_at_once)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Pacemaker is held, a server ends, and somebody starts it by hand: as a primary, with what its disk has.

     n1 primary, ended     redis-server /etc/redis/redis.conf     its redis-watch finds it by the port
     n2, n3                sealed, with all writes                 goes on, or takes no writes
"""

import time

import pytest

BY_HAND = ["setpriv", "--reuid=redis", "--regid=redis", "--init-groups", "redis-server", "/etc/redis/redis.conf",
           "--replicaof", "no", "one", "--daemonize", "yes"]


def end(cluster, name, signal):
    pid = cluster.pid(name)
    cluster.kill_redis(name, signal)
    cluster.wait(lambda: pid not in cluster.processes(name, "redis-server"), 60, f"Redis on {name} has ended")


def says(cluster, *words):
    """Until `redis-ha` says all of them, however it breaks its lines."""
    def heard():
        text = " ".join(cluster.lab.node("n3").run(["redis-ha"], check=False).stdout.split())
        return all(word in text for word in words) and text
    return cluster.wait(heard, 30, f"redis-ha says {words}")


def test_a_server_that_has_all_data_goes_on(cluster, observed):
    """SIGTERM saves them, as SHUTDOWN does."""
    primary = cluster.wait_healthy()
    with cluster.maintenance():
        end(cluster, primary, "TERM")
        cluster.node(primary).run(BY_HAND)
        observed.wait_writes_after(time.monotonic(), 30)
        says(cluster, f"Clients can write to {primary}")
        cluster.via_vip_retrying("SET", "written", "meanwhile")
    assert cluster.wait_healthy() == primary
    assert cluster.via_vip_retrying("GET", "written") == "meanwhile"
    verdict = observed.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize("role", ["primary", "replica"])
def test_a_server_with_older_data_takes_no_writes(cluster, role):
    primary = cluster.wait_healthy()
    ended = primary if role == "primary" else cluster.replicas()[0]
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        cluster.redis(ended, "SAVE")
        cluster.via_vip_retrying("SET", "written", "after the save")
        cluster.wait_replicated()
        with cluster.maintenance():
            end(cluster, ended, "KILL")
            cluster.node(ended).run(BY_HAND)
            says(cluster, f"Somebody else has started Redis on {ended} as a primary",
                 "Nobody takes writes" if role == "primary" else f"Primary: {primary}.")
        cluster.wait_healthy()
        assert cluster.via_vip_retrying("GET", "written") == "after the save"
        verdict = observer.finish()
    assert verdict.lost_confirmed == []
    # It takes writes until its node's watch finds it.
    assert all(moment["to"] - moment["from"] < 1 for moment in verdict.two_at_once)

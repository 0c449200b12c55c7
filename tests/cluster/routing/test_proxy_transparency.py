# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of the virtual IP is no worse off than a client that connects to the primary directly."""

import pytest

from cluster.helpers.faults import is_unclean, node_lost
from cluster.helpers.role_change_clients import Clients, idle
from cluster.helpers.vrrp import wait_moved

pytestmark = pytest.mark.release

QUEUE, WORKERS, JOBS = "transparency:jobs", 4, 20
TWELVE_SECONDS = "local last = redis.call('TIME')[1] + 12 repeat until redis.call('TIME')[1] + 0 > last"


@pytest.mark.xfail(strict=True, raises=AssertionError,
                   reason="R2: the connections of a lost HAProxy stay blocked on the primary, and consume later jobs")
def test_no_job_goes_to_the_workers_of_a_lost_haproxy(cluster):
    holder = cluster.vip_node()
    if cluster.promoted() == holder:
        cluster.node(holder).run("redis-ha switchover", timeout=90)
    primary = cluster.wait_healthy()
    with Clients(cluster) as clients:
        for _ in range(WORKERS):
            clients.blocked(clients.vip, primary, "BLPOP", QUEUE, 0)
        with node_lost(cluster, holder, fails=True):
            wait_moved(cluster, holder)
            cluster.wait(lambda: is_unclean(cluster, holder), 60, f"Pacemaker has noticed the loss of {holder}")
            cluster.via_vip("RPUSH", QUEUE, *range(JOBS))
            assert int(cluster.via_vip("LLEN", QUEUE)) == JOBS


@pytest.mark.xfail(strict=True, raises=AssertionError,
                   reason="R4: HAProxy closes all clients of a primary that a slow command keeps busy")
def test_a_slow_command_closes_no_connection(cluster):
    """Below lua-time-limit, a script blocks the server as KEYS does, but for the same time on any machine."""
    primary = cluster.promoted()
    cluster.redis(primary, "CONFIG", "SET", "lua-time-limit", 60000)
    with Clients(cluster) as clients:
        direct, proxied = (clients.start(idle, address, "PING") for address in (clients.direct(primary), clients.vip))
        cluster.node(primary).run(["redis-cli", "-e", "EVAL", TWELVE_SECONDS, 0],
                                  env={"REDISCLI_AUTH": cluster.password}, timeout=60)
        cluster.redis(primary, "CONFIG", "SET", "lua-time-limit", 5000)
        assert (direct.outcome(), proxied.outcome()) == ("PONG", "PONG")

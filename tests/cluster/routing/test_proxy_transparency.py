# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of the virtual IP is no worse off than a client that connects to the primary directly."""

import pytest

from cluster.helpers.role_change_clients import Clients, idle

pytestmark = pytest.mark.release

TWELVE_SECONDS = "local last = redis.call('TIME')[1] + 12 repeat until redis.call('TIME')[1] + 0 > last"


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

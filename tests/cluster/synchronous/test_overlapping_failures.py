# SPDX-License-Identifier: GPL-2.0-or-later
"""With the profile `durable`, an acknowledged write survives for as long as any server has it on disk."""

import re

import pytest

from cluster.helpers.synchronous_kit import LAG_RULE

pytestmark = [pytest.mark.release, pytest.mark.profiles("durable")]


@pytest.mark.xfail(strict=True, raises=AssertionError,
                   reason="D2: a lagging replica is promoted, and its full sync overwrites two complete AOFs")
def test_a_write_survives_the_crash_of_both_servers_that_have_it(cluster):
    cluster.wait_attributes("haproxy-synchronous", dict.fromkeys(cluster.names, "redis"), 90)
    primary, (confirming, lagging) = cluster.promoted(), cluster.replicas()
    pids = {name: cluster.pid(name) for name in (confirming, primary)}
    links = dict(re.findall(r" addr=(\S+):(\d+)", cluster.redis(primary, "CLIENT", "LIST", "TYPE", "replica")))
    host = cluster.host_of(lagging)

    cluster.node(primary).run(["nft", LAG_RULE.format(host, links[host])])
    cluster.via_vip("SET", "overlapping", "acknowledged")
    for name, pid in pids.items():
        cluster.node(name).run(["kill", "-KILL", pid])
    cluster.wait_healthy()
    cluster.node(primary).run("nft delete table ip lag")
    assert cluster.via_vip("GET", "overlapping") == "acknowledged"

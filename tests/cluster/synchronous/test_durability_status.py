# SPDX-License-Identifier: GPL-2.0-or-later
"""A durable cluster is not OK while a server runs without an AOF."""

import pytest

from cluster.helpers.broken_links import keeps_writing
from cluster.helpers.findings import remedy_commands, report, wait_finding

METRIC = 'redis_ha_servers_not_durable{resource="redis"}'


def metric(cluster):
    lines = cluster.node("n1").run("redis-ha metrics", check=False).stdout.splitlines()
    return next((line.split()[-1] for line in lines if line.startswith(METRIC)), None)


def wait_durable(cluster):
    def is_durable():
        status = report(cluster, "n1")
        return (status["state"], status["copies"]) == ("ok", "disk")

    cluster.wait(is_durable, 120, "the state is OK, and replies wait for the disks")
    assert metric(cluster) == "0"


@pytest.mark.profiles("durable")
@pytest.mark.parametrize("where", [pytest.param("primary", marks=pytest.mark.gate), "replica", "all"])
def test_a_disabled_aof_is_reported_until_the_remedy_has_run(cluster, where):
    wait_durable(cluster)
    names = {"primary": [cluster.promoted()], "replica": cluster.replicas()[:1], "all": cluster.names}[where]
    for name in names:
        cluster.redis(name, "CONFIG", "SET", "appendonly", "no")
    state = "down" if where == "all" else "degraded"
    found = [wait_finding(cluster, "n1", "server-not-durable", on=name, state=state) for name in names]
    assert metric(cluster) == str(len(names))
    for finding in found:
        for command in remedy_commands(finding):
            cluster.node(finding["node"]).run(command)
    wait_durable(cluster)


@pytest.mark.profiles("durable")
def test_the_servers_own_syncs_do_not_matter(cluster):
    primary = cluster.promoted()
    for name, policy in zip(cluster.names, ("no", "always", "everysec")):
        cluster.redis(name, "CONFIG", "SET", "appendfsync", policy, "no-appendfsync-on-rewrite", "yes")
    with cluster.observer() as observer:
        keeps_writing(observer, 2)
    status = report(cluster, "n1")
    assert (status["primary"], status["copies"], status["replicas_confirming"]) == (primary, "disk", 2)
    assert metric(cluster) == "0"
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "appendfsync", "everysec", "no-appendfsync-on-rewrite", "no")

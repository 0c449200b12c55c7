# SPDX-License-Identifier: GPL-2.0-or-later
"""A durable cluster is not OK while a server runs without its settings."""

import pytest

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
@pytest.mark.parametrize(
    ("where", "setting"),
    [
        pytest.param("primary", "appendfsync no", marks=pytest.mark.gate),
        ("replica", "no-appendfsync-on-rewrite yes"),
        ("all", "appendfsync everysec"),
        ("all", "appendonly no"),
    ],
)
def test_changed_setting_is_reported_until_the_remedy_has_run(cluster, where, setting):
    wait_durable(cluster)
    names = {"primary": [cluster.promoted()], "replica": cluster.replicas()[:1], "all": cluster.names}[where]
    for name in names:
        cluster.redis(name, "CONFIG", "SET", *setting.split())
    state = "down" if where == "all" else "degraded"
    found = [wait_finding(cluster, "n1", "server-not-durable", on=name, state=state) for name in names]
    assert metric(cluster) == str(len(names))
    for finding in found:
        for command in remedy_commands(finding):
            cluster.node(finding["node"]).run(command)
    wait_durable(cluster)

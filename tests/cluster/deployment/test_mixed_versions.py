# SPDX-License-Identifier: GPL-2.0-or-later
"""An upgrade from the distribution's Redis to a `--server`, which must be a later release, one node at a time."""

import pytest

from cluster.helpers.findings import wait_finding
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import DATA


def pytest_generate_tests(metafunc):
    """The test of the refusals gets each Valkey, which reports its version in another field, and the other each Redis."""
    name = "valkey-server" if "last_step" in metafunc.function.__name__ else "redis-server"
    servers = metafunc.config.getoption("--server")
    chosen = [path for path in servers if path.name == name] or servers
    metafunc.parametrize("server", [pytest.param(path, id=path.parents[1].name) for path in chosen])


def install_and_restart(cluster, name, server):
    node = cluster.node(name)
    copy_server(node, server)
    node.run(f"ln -sf {PREFIX}/bin/{server.name} /usr/bin/redis-server && redis-ha restart {name}", timeout=300)


def upgrade(cluster, name, server):
    install_and_restart(cluster, name, server)
    cluster.wait_healthy()


def test_only_the_last_step_of_an_upgrade_promotes_a_newer_server(cluster, observed, server):
    cluster.discard_after_test()
    old, (first, second) = cluster.wait_healthy(), cluster.replicas()
    node = cluster.node(old)
    upgrade(cluster, first, server)
    refused = node.run(["redis-ha", "switchover", first], check=False)
    assert refused.returncode == 1 and f"{second} (Redis" in refused.stdout and "too new" in refused.stderr
    assert f"target: {second}" in node.output("redis-ha switchover --dry-run")

    upgrade(cluster, second, server)
    assert f"may fail on {old} (Redis" in node.output(["redis-ha", "switchover", first])
    assert wait_finding(cluster, first, "replica-version-incompatible", state="degraded")["node"] == old
    upgrade(cluster, old, server)
    cluster.wait(lambda: node.output("redis-ha"), 60, "the status is OK")


def test_replicas_whose_full_syncs_fail_can_be_upgraded(cluster, server):
    cluster.discard_after_test()
    old, (new, other) = cluster.wait_healthy(), cluster.replicas()
    cluster.via_vip("SET", "kept", "1")
    upgrade(cluster, new, server)
    cluster.node(new).run(["redis-ha", "switchover", new, "--force"])
    for name in (old, other):
        cluster.node(name).run(f"rm -f {DATA}/dump.rdb")
        cluster.kill_redis(name)
    for name in (old, other):
        wait_finding(cluster, new, "rdb-version-unsupported", on=name)
    for name in (old, other):
        install_and_restart(cluster, name, server)
    assert cluster.wait_healthy() == new
    assert [cluster.redis(name, "GET", "kept") for name in (old, other)] == ["1", "1"]

# SPDX-License-Identifier: GPL-2.0-or-later
"""RHEL 9 has Redis 6.2 by default. `setup` refuses it, but the agents manage a cluster that already has it."""

import shutil

import pytest

from cluster.helpers.faults import crash
from cluster.helpers.findings import finding_ids, remedy_commands, wait_finding
from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.rhel import CONDA

CONF = "/etc/redis/redis.conf"
REFUSAL = "Not done: Redis 6.2.6 on this node is too old; expected Redis 7.0 or later, or Valkey.\n"


@pytest.fixture(scope="module")
def old(pytestconfig):
    """Debian's redis-server and redis-sentinel are links to the file that this replaces."""
    with undeployed_cluster(pytestconfig, "redis-6") as cluster:
        for node in cluster.lab.nodes:
            shutil.copy(CONDA / "redis-6/bin/redis-server", f"/proc/{node.pid}/root/usr/bin/redis-check-rdb")
            node.run("chmod 755 /usr/bin/redis-check-rdb")
        yield cluster


def assert_refused(node, options):
    result = node.run(f"cd $(mktemp -d) && redis-ha setup {options}; status=$?; ls; exit $status", check=False)
    assert (result.returncode, result.stdout, result.stderr) == (1, "", REFUSAL)


def test_setup_refuses_a_new_cluster(old):
    for options in ("", "--no-haproxy", "--profile fast", "--binary /usr/bin/redis-server"):
        assert_refused(old.node("n1"), f"--address 192.0.2.10/24 {options}")


def test_existing_cluster_saves_and_fails_over(old):
    old.example.deploy("pcs")
    primary = old.wait_healthy()
    assert old.info(primary, "server")["redis_version"].startswith("6.2.")
    assert old.redis(primary, "CONFIG", "GET", "save").splitlines() == ["save", "900 1 300 10 60 10000"]
    old.via_vip_retrying("SET", "key", "value")
    old.wait_replicated()
    crash(old, primary)
    old.wait_healthy()
    assert old.via_vip_retrying("GET", "key") == "value"
    for options in ("--synchronous", "--second cache:6390"):
        assert_refused(old.node("n1"), options)


def test_remedy_for_persistence_survives_a_restart(old):
    """Redis 6.2 never saves if the `save` line of its file has several pairs of numbers."""

    def restart():
        before = old.run_id(name)
        old.kill_redis(name)
        old.wait(lambda: old.run_id(name) != before, 60, f"Redis on {name} has restarted")
        old.wait_healthy()

    name = old.replicas()[0]
    node = old.node(name)
    node.run(f"sed -i '/^save /d' {CONF} && redis-ha append-config 'save 900 1 300 10 60 10000'")
    old.cleanup()
    restart()
    remedy = remedy_commands(wait_finding(old, name, "persistence-disabled", "check", on=name))
    node.run(" && ".join(remedy), env={"REDISCLI_AUTH": old.example.password})
    restart()
    assert old.redis(name, "CONFIG", "GET", "save").splitlines() == ["save", "3600 1 300 100 60 10000"]
    found = finding_ids(old, name, "check")
    assert "version-too-old" in found and "persistence-disabled" not in found

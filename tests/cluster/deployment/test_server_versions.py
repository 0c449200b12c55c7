# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster from `setup --binary` with each `--server`, as run by `quickstart test --all versions`.

The tests of one server share a cluster. Only n1 keeps the distribution's Redis. The other nodes have neither its
programs nor its user and directories. Redis is configured with pcs, and Valkey with crmsh.
"""

import subprocess
import time

import pytest

from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.sentinels import verify_ignored_hellos_are_reported
from cluster.helpers.setup_cluster import SetupCluster
from cluster.helpers.setup_steps import extend_setup
from cluster.helpers.synchronous_kit import crash_with_lagging_replicas, turn_off

DOCUMENT, HEADING = "docs/setup.md", "With another Redis or Valkey version"
DOCUMENTED_BINARY = "/opt/valkey/bin/valkey-server"
NODES = ("n1", "n2", "n3")
REMOVE_REDIS = "rm -rf /usr/bin/redis-* /usr/bin/valkey-* /etc/redis /var/lib/redis /var/log/redis; userdel -f redis"


def pytest_generate_tests(metafunc):
    servers = metafunc.config.getoption("--server")
    metafunc.parametrize("server", [pytest.param(path, id=path.parents[1].name) for path in servers], scope="module")


def install(lab, server):
    for node in lab.nodes:
        copy_server(node, server)
        if node.name != "n1":
            node.run(REMOVE_REDIS)


def tool_option(server):
    return "--crmsh" if server.name == "valkey-server" else ""


@pytest.fixture(scope="module")
def deployed(pytestconfig, server):
    with new_lab(pytestconfig, "versions") as lab:
        install(lab, server)
        result = SetupCluster(
            lab,
            DOCUMENT,
            HEADING,
            {DOCUMENTED_BINARY: f"{PREFIX}/bin/{server.name} --profile standard {tool_option(server)}"},
        )
        yield result


@pytest.fixture
def cluster(deployed):
    """Replaces the shared cluster. Sentinel must report the primary before and after each test."""
    deployed.wait_sentinels_report(deployed.wait_healthy())
    yield deployed
    deployed.wait_sentinels_report(deployed.wait_healthy())


def redis_ha(cluster, *args, **options):
    """Runs a verb on a node without the distribution's programs, once the cluster is OK."""
    cluster.wait(lambda: cluster.node("n2").output("redis-ha"), 120, "the cluster is OK")
    return cluster.node("n2").output(["redis-ha", *args], timeout=600, **options)


def test_the_given_programs_run_and_check_finds_no_error(cluster, server, report_figure):
    report_figure(subprocess.check_output([server, "--version"], text=True, timeout=60).strip())
    for node in cluster.lab.nodes:
        for program in (server.name, server.name.replace("server", "sentinel")):
            pid = node.output(["pgrep", "--oldest", "--euid", "redis", "--exact", program])
            assert node.output(["readlink", f"/proc/{pid}/exe"]) == f"{PREFIX}/bin/{server.name}"
    redis_ha(cluster, "status")
    result = report(cluster, "n2", "check")
    assert result["state"] == "ok"
    assert [finding for finding in result["findings"] if finding["severity"] == "error"] == []
    is_too_old = " v=6." in subprocess.check_output([server, "--version"], text=True, timeout=60)
    assert any(finding["id"] == "version-too-old" for finding in result["findings"]) == is_too_old


def test_later_runs_of_setup_keep_the_programs(cluster, server):
    output = cluster.node("n2").output("cd $(mktemp -d) && redis-ha setup --second cache:6390 --profile standard")
    assert f" binary={PREFIX}/bin/{server.name} user=redis config=/etc/redis/cache.conf" in output
    assert f" binary={PREFIX}/bin/{server.name.replace('server', 'sentinel')} user=redis redis=cache" in output


def test_a_later_run_of_setup_requires_the_sentinel_of_that_server(cluster, server):
    node, sentinel = cluster.node("n2"), f"{PREFIX}/bin/{server.name.replace('server', 'sentinel')}"
    node.run(f"mv {sentinel} {sentinel}.hidden")
    result = node.run("cd $(mktemp -d) && redis-ha setup --second cache:6390 --profile standard", check=False)
    node.run(f"mv {sentinel}.hidden {sentinel}")
    assert result.returncode == 1 and f"{sentinel} is missing" in result.stderr


def test_setup_refuses_an_unusable_binary(cluster, server):
    node, path = cluster.node("n1"), "/var/other/redis-server"
    node.run("mkdir /var/other")
    for preparation, options, message in (
        ("true", "redis-server", "expected the absolute path"),
        ("true", "/usr/bin/redis-cli", "expected the absolute path"),
        ("true", "'/a b/redis-server'", "only letters"),
        ("true", path, "is not an executable"),
        (f"echo '#!/bin/sh' >{path}; chmod 755 {path}", path, "is a script"),
        (f"cp /usr/bin/true {path}", f"{path} --second cache:6390", "does not report the version"),
        (f"cp /usr/bin/redis-server {path}", path, f"already runs {PREFIX}"),
        ("true", f"{path} --second cache:6390 --sentinel", "/var/other/redis-sentinel is missing"),
        ("chmod 700 /var/other", f"{path} --second cache:6390", "the user redis cannot run"),
    ):
        node.run(preparation)
        result = node.run(f"cd /var/other && redis-ha setup --profile standard --binary {options}", check=False)
        assert (result.returncode, result.stdout) == (1, "") and message in result.stderr, result.stderr
    assert node.output("ls /var/other") == "redis-server"


def test_crash(cluster, observed):
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)


def test_switchover_loses_no_write(cluster, observed):
    old = cluster.wait_healthy()
    redis_ha(cluster, "switchover")
    assert cluster.wait_healthy() != old
    observed.wait_writes_after(time.monotonic(), 60)
    assert observed.finish().lost_acknowledged == []


def test_check_reports_a_sentinel_that_ignores_hellos(cluster):
    verify_ignored_hellos_are_reported(cluster)


def test_backup_and_restore(cluster):
    cluster.via_vip_retrying("SET", "state", "good")
    cluster.wait_replicated()
    redis_ha(cluster, "backup", "/var/backups/redis")
    cluster.via_vip_retrying("SET", "state", "modified")
    path = cluster.node("n2").output("ls /var/backups/redis/*.rdb")
    assert "not verified" not in redis_ha(cluster, "restore", path, input="restore\n")
    cluster.wait_healthy()
    assert [cluster.redis(name, "GET", "state") for name in NODES] == ["good"] * 3


def test_rolling_restart(cluster, observed):
    before = {cluster.run_id(name) for name in NODES}
    redis_ha(cluster, "restart")
    assert before.isdisjoint(cluster.run_id(name) for name in NODES)


def test_power_off(cluster, observed):
    old = cluster.wait_healthy()
    cluster.node(old).power_off()
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(NODES)  # The fence device powers the node on again.


def test_synchronous_mode_loses_no_acknowledged_write(cluster, server):
    extend_setup(cluster.lab, f"redis-ha setup --synchronous {tool_option(server)} >more")
    cluster.wait_attributes("haproxy-synchronous", dict.fromkeys(NODES, "redis"), 90)
    verdict = crash_with_lagging_replicas(cluster)
    turn_off(cluster)
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])

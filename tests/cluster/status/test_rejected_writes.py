# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas that reject writes of the primary, because they lack a module or a database."""

import shlex

import pytest

import compiler
from cluster.helpers.findings import finding_ids, remedy_commands, wait_degraded
from cluster.helpers.modules import MODULE_SOURCE
from cluster.helpers.setup_cluster import CONF, tutorial_cluster
from cluster.helpers.users import ADMIN

MODULE = "/usr/local/lib/example-module.so"


@pytest.fixture
def tutorial(pytestconfig):
    """n1 is the primary. Each test has its own cluster, because it leaves the servers with different settings."""
    with tutorial_cluster(pytestconfig, "rejected") as cluster:
        cluster.make_primary("n1")
        cluster.wait_ok()
        yield cluster


def crash(cluster, name, before=":"):
    """Kills the primary, in the same shell as a last command, and returns its successor."""
    cluster.shell(name, f"{before}; kill -9 {cluster.info(name)['process_id']}")
    successor = cluster.wait(lambda: {cluster.status("n3")["primary"]} - {name, None}, 30, "a failover").pop()
    cluster.wait_healthy()
    cluster.shell(name, "pcs resource cleanup")
    return successor


def test_a_replica_that_rejects_writes_is_not_promoted(tutorial):
    """n2 lacks a module. It loses the election although it is ahead of n3, and the remedy restores its data."""
    for name in tutorial.names:
        tutorial.node(name).write("/root/module.c", MODULE_SOURCE)
        tutorial.shell(name, f"{shlex.join(compiler.command())} -shared -fPIC -o {MODULE} /root/module.c")
    for name in ("n1", "n3"):
        tutorial.shell(name, f"echo 'loadmodule {MODULE}' >>{CONF}")
    tutorial.shell("n2", "redis-ha restart n3")
    assert "Warning" not in tutorial.shell("n2", "redis-ha restart n1").stdout
    tutorial.make_primary("n1")
    wait_degraded(tutorial, "replica-module-missing", "n2")

    # n2 would win by its name. The crash follows the writes before any regular poll.
    write = "(seq -f 'EXAMPLE.SET module:%g x' 100; echo WAIT 2 5000) | redis-cli | tail -1"
    assert crash(tutorial, "n1", before=write) == "n3"
    assert tutorial.count("n3", "module:") == 100
    assert "database-emptied" not in finding_ids(tutorial, "n3")
    wait_degraded(tutorial, "replica-rejected-writes", "n2")

    tutorial.shell("n2", "kill -9 $(pidof redis-watch)")
    tutorial.wait(
        lambda: tutorial.status("n2")["state"] != "unknown"
        and "replica-rejected-writes" in finding_ids(tutorial, "n2"),
        60,
        "the new redis-watch knows of the rejected writes",
    )
    assert tutorial.shell("n1", "redis-ha switchover n2 --force", check=False).returncode == 1

    # n1 has the rejected writes but misses a later one, so n2 has the higher offset.
    tutorial.redis("n3", "ACL", "SETUSER", ADMIN, "-psync")
    tutorial.redis("n1", "CLIENT", "KILL", "TYPE", "master")
    assert crash(tutorial, "n3", before="(echo EXAMPLE.SET late x; echo WAIT 1 5000) | redis-cli") == "n1"
    assert tutorial.count("n1", "module:") == 100
    tutorial.wait(lambda: tutorial.count("n2", "module:") == 100, 30, "n2 was ahead, so it got a full sync")
    tutorial.wait(lambda: "replica-rejected-writes" not in finding_ids(tutorial, "n1"), 30, "the finding is gone")

    tutorial.redis("n1", "EXAMPLE.SET", "module:last", "x")
    finding = wait_degraded(tutorial, "replica-rejected-writes", "n2")
    tutorial.shell("n2", f"echo 'loadmodule {MODULE}' >>{CONF}")
    for command in remedy_commands(finding):
        tutorial.shell("n1", command)
    tutorial.wait_ok()
    assert tutorial.count("n2", "module:") == 101


def test_a_restart_completes_and_a_failover_happens_if_all_replicas_reject_writes(tutorial):
    """A rolling restart applies a lower limit. Replicas that all lack a write are still better than an outage."""
    tutorial.configure("maxmemory 400mb")
    tutorial.shell("n2", f"echo 'databases 32' >>{CONF}")
    assert "Warning" in tutorial.shell("n1", "redis-ha restart").stdout
    tutorial.make_primary("n2")
    primary, replicas = "n2", ["n1", "n3"]
    tutorial.redis(primary, "-n", "20", "SET", "far", "x")
    for name in replicas:
        wait_degraded(tutorial, "replica-rejected-writes", name)
    assert crash(tutorial, primary) in replicas

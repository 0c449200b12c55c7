# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas whose ACL users, settings or modules differ from the primary's, and `redis-ha sync`."""

import hashlib

import pytest

from cluster.helpers.findings import finding_ids, remedy_commands, wait_finding
from cluster.helpers.setup_cluster import CONF, tutorial_cluster
from documents import commands

SECRET = "c0rrect-h0rse"
MODULE = "/usr/local/lib/example-module.so"
# The module has one command, EXAMPLE.SET KEY VALUE, which is replicated under that name.
MODULE_SOURCE = """
static void *(*call)(void *, const char *, const char *, ...);
static int (*replicate)(void *), (*reply)(void *, const char *);

static int set(void *context, void **argv, int argc)
{
    call(context, "SET", "ss", argv[1], argv[2]);
    replicate(context);
    return reply(context, "OK");
}

int RedisModule_OnLoad(void *context)
{
    int (*get)(const char *, void *) = *(void **)context;
    int (*describe)(void *, const char *, int, int);
    int (*create)(void *, const char *, void *, const char *, int, int, int);

    get("RedisModule_Call", &call);
    get("RedisModule_ReplicateVerbatim", &replicate);
    get("RedisModule_ReplyWithSimpleString", &reply);
    get("RedisModule_SetModuleAttribs", &describe);
    get("RedisModule_CreateCommand", &create);
    describe(context, "example", 1, 1);
    return create(context, "example.set", set, "write", 1, 1, 1);
}
"""


@pytest.fixture(scope="module")
def _tutorial(pytestconfig):
    with tutorial_cluster(pytestconfig, "differences") as cluster:
        yield cluster


def wait_ok(cluster):
    cluster.wait(lambda: cluster.status()["state"] == "ok", 60, "the state is OK", every=0.5)


@pytest.fixture
def tutorial(_tutorial):
    """n1 is the primary, and the state is OK."""
    _tutorial.make_primary("n1")
    wait_ok(_tutorial)
    return _tutorial


def wait_degraded(cluster, finding_id, on):
    return wait_finding(cluster, "n3", finding_id, on=on, state="degraded", deadline=30)


def run_documented(cluster, heading):
    return "".join(cluster.shell("n2", command).stdout for command in commands("docs/how-to/sync.md", heading))


def crash(cluster, name, before=":"):
    """Kills the primary, in the same shell as a last command, and returns its successor."""
    cluster.shell(name, f"{before}; kill -9 {cluster.info(name)['process_id']}")
    successor = cluster.wait(lambda: {cluster.status("n3")["primary"]} - {name, None}, 30, "a failover").pop()
    cluster.wait_healthy()
    cluster.shell(name, "pcs resource cleanup")
    return successor


def test_a_user_that_only_the_primary_has_is_reported_and_copied(tutorial):
    """A user made with ACL SETUSER bars a switchover until `sync` has copied it, and no secret is shown."""
    tutorial.redis("n1", "ACL", "SETUSER", "vault", "on", f">{SECRET}", "~app:*", "+@read", "+ping", "(~job:* +set)")
    tutorial.redis("n3", "ACL", "SETUSER", "revoked", "on", ">old")
    refusal = tutorial.shell("n2", "redis-ha switchover n2", check=False)
    assert refusal.returncode == 1 and "user vault is missing" in refusal.stderr
    assert remedy_commands(wait_degraded(tutorial, "replica-users-differ", "n2")) == ["redis-ha sync"]
    shown = tutorial.shell("n1", "redis-ha; redis-ha --json; redis-ha metrics; cibadmin -Q", check=False).stdout
    assert 'redis_ha_replica_differences{resource="redis",node="n2"} 1' in shown

    shown += run_documented(tutorial, "Preview the changes")
    assert "vault" not in tutorial.redis("n2", "ACL", "USERS")
    shown += run_documented(tutorial, "Copy users and settings")
    assert "n3: user revoked is not on the primary: deleted" in shown and "were not changed" in shown
    assert tutorial.status("n2")["state"] == "ok"
    assert len({tutorial.redis(name, "ACL", "LIST") for name in tutorial.names}) == 1
    shown += refusal.stderr + tutorial.node("n2").read("/run/redis-ha/redis/redis/watch.log")
    for secret in (SECRET, tutorial.password):
        assert secret not in shown and hashlib.sha256(secret.encode()).hexdigest()[:16] not in shown
    tutorial.shell("n2", "redis-ha switchover n2")
    assert tutorial.redis(None, "--no-auth-warning", "--user", "vault", "--pass", SECRET, "PING") == "PONG"
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "DELUSER", "vault")


def test_a_lower_maxmemory_bars_a_switchover(tutorial):
    """A replica with a lower maxmemory is avoided, and is a target only with --force."""
    tutorial.redis("n2", "CONFIG", "SET", "maxmemory", "500mb")
    assert "maxmemory is 524288000" in wait_degraded(tutorial, "replica-settings-differ", "n2")["text"]
    assert tutorial.shell("n1", "redis-ha switchover n2", check=False).returncode == 1
    assert "target: n3" in tutorial.shell("n1", "redis-ha switchover --dry-run").stdout
    assert "Warning: n2" in tutorial.shell("n1", "redis-ha switchover n2 --force").stdout
    wait_finding(tutorial, "n1", "running-config-differs", "check", on="n3", deadline=30)
    assert tutorial.status()["state"] == "ok"
    tutorial.shell("n1", "redis-ha sync")
    assert tutorial.info("n3")["maxmemory"] == "524288000"
    assert "running-config-differs" not in finding_ids(tutorial, "n1", "check")
    tutorial.set_everywhere("maxmemory", "0")


def test_sync_does_not_lock_out_the_cluster(tutorial):
    """Rules that would break replication are not copied, and users that cannot be read are unknown."""
    tutorial.redis("n1", "ACL", "SETUSER", "default", "-psync")
    result = tutorial.shell("n1", "redis-ha sync", check=False)
    tutorial.redis("n1", "ACL", "SETUSER", "default", "+@all")
    assert result.returncode == 1 and "could lock out" in result.stdout
    assert "-psync" not in tutorial.redis("n2", "ACL", "LIST")

    tutorial.redis("n2", "ACL", "SETUSER", "default", "-acl|list")
    finding = wait_finding(tutorial, "n1", "comparison-incomplete", "check", on="n2", deadline=30)
    assert "ACL users" in finding["text"] and tutorial.status()["nodes"][1]["differences"] is None
    tutorial.redis("n2", "ACL", "SETUSER", "default", "+@all")


def test_thousands_of_users_are_compared_and_copied(tutorial):
    tutorial.shell("n1", "seq -f 'ACL SETUSER u%g on >pw ~app:* +@read' 3000 | redis-cli >/dev/null")
    assert "more" in wait_degraded(tutorial, "replica-users-differ", "n2")["text"]
    tutorial.shell("n1", "redis-ha sync >/dev/null")
    assert len(tutorial.redis("n3", "ACL", "USERS").split()) == 3001
    for name in tutorial.names:
        tutorial.shell(name, "seq -f 'ACL DELUSER u%g' 3000 | redis-cli >/dev/null")


def test_a_replica_that_rejects_writes_is_not_promoted(tutorial):
    """n2 lacks a module. It loses the election although it is ahead of n3, and the remedy restores its data."""
    for name in tutorial.names:
        tutorial.node(name).write("/root/module.c", MODULE_SOURCE)
        tutorial.shell(name, f"cc -shared -fPIC -o {MODULE} /root/module.c")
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
    tutorial.wait(lambda: tutorial.status("n2")["state"] != "unknown" and "replica-rejected-writes" in finding_ids(
        tutorial, "n2"), 60, "the new redis-watch knows of the rejected writes")
    assert tutorial.shell("n1", "redis-ha switchover n2 --force", check=False).returncode == 1

    # n1 has the rejected writes but misses a later one, so n2 has the higher offset.
    tutorial.redis("n3", "ACL", "SETUSER", "default", "-psync")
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
    wait_ok(tutorial)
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

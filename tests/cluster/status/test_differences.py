# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas whose ACL users or settings differ from the primary's, and `redis-ha sync`."""

import hashlib

import pytest

from cluster.helpers.findings import finding_ids, remedy_commands, wait_degraded, wait_finding
from cluster.helpers.setup_cluster import tutorial_cluster
from cluster.helpers.terminal import Terminal
from cluster.helpers.users import ADMIN, ADMIN_CLI
from documents import commands

SECRET = "c0rrect-h0rse"


@pytest.fixture(scope="module")
def _tutorial(pytestconfig):
    with tutorial_cluster(pytestconfig, "differences") as cluster:
        yield cluster


@pytest.fixture
def tutorial(_tutorial):
    """n1 is the primary, and the state is OK."""
    _tutorial.make_primary("n1")
    _tutorial.wait_ok()
    return _tutorial


def run_documented(cluster, heading):
    """Runs the command on a terminal, and confirms if it asks."""
    (command,) = commands("docs/runbooks/operations.md", heading)
    with Terminal(cluster.node("n2"), command) as terminal:
        if terminal.expect('Type "sync" to continue: '):
            terminal.type("sync")
        assert terminal.wait() == 0, terminal.text
    return terminal.text


def list_users(cluster, name):
    """Each process of Redis 7.0 lists a user's commands in another order."""
    return [sorted(line.split()) for line in cluster.redis(name, "ACL", "LIST").splitlines()]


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
    assert list_users(tutorial, "n1") == list_users(tutorial, "n2") == list_users(tutorial, "n3")
    shown += refusal.stderr + tutorial.node("n2").read("/run/redis-ha/redis/redis/watch.log")
    for secret in (SECRET, tutorial.password):
        assert secret not in shown and hashlib.sha256(secret.encode()).hexdigest()[:16] not in shown
    tutorial.shell("n2", "redis-ha switchover n2")
    assert tutorial.redis(None, "--no-auth-warning", "--user", "vault", "--pass", SECRET, "PING") == "PONG"
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "DELUSER", "vault")


def test_a_user_that_a_failover_has_left_behind_is_reported_and_kept(tutorial):
    tutorial.make_primary("n3")
    tutorial.redis("n3", "ACL", "SETUSER", "app", "on", f">{SECRET}", "~*", "+@all")
    wait_degraded(tutorial, "replica-users-differ", "n1")
    tutorial.shell("n1", "crm_resource --ban --promoted --resource redis-clone --node n3")
    tutorial.wait(lambda: tutorial.wait_healthy() != "n3", 60, "another server is the primary")
    tutorial.shell("n1", "crm_resource --clear --resource redis-clone")

    finding = wait_degraded(tutorial, "primary-lacks-config", "n3")
    assert "user app" in finding["text"] and remedy_commands(finding) == ["redis-ha sync --from n3"]
    assert tutorial.shell("n1", "redis-ha sync", check=False).returncode == 1
    assert "Type" not in run_documented(tutorial, "Copy from a replica")
    assert tutorial.status()["state"] == "ok"
    assert tutorial.redis(None, "--no-auth-warning", "--user", "app", "--pass", SECRET, "PING") == "PONG"
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "DELUSER", "app")


def test_a_user_that_died_with_the_primary_is_reported_until_it_exists_again(tutorial):
    create = ("ACL", "SETUSER", "app", "on", f">{SECRET}", "~*", "+@all")
    tutorial.redis("n1", *create)
    for name in ("n2", "n3"):
        wait_degraded(tutorial, "replica-users-differ", name)
    tutorial.kill_redis("n1")
    primary = tutorial.wait_promoted_elsewhere("n1")
    tutorial.wait_healthy()
    tutorial.wait(
        lambda: [node["differences"] for node in tutorial.status()["nodes"] if node["name"] != primary] == [0, 0],
        60,
        "the replicas have been compared with the new primary",
    )
    assert "user app is missing" in wait_degraded(tutorial, "users-lost", primary)["text"]

    tutorial.redis(primary, *create)
    tutorial.shell("n1", "redis-ha sync")
    assert "users-lost" not in finding_ids(tutorial, "n1")
    tutorial.wait_ok()
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "DELUSER", "app")


def test_a_restart_does_not_delete_the_last_copy_of_a_user(tutorial):
    def assert_refused(command):
        before = tutorial.server_processes()
        refusal = tutorial.shell("n2", command, check=False)
        assert refusal.returncode == 1 and "app [users-not-saved]" in refusal.stderr
        assert tutorial.server_processes() == before

    tutorial.redis("n3", "ACL", "SETUSER", "app", "on", f">{SECRET}", "~*", "+@all")
    assert_refused("redis-ha restart n3")
    tutorial.shell("n1", "redis-ha sync --from n3")
    assert tutorial.status()["state"] == "ok"
    assert_refused("redis-ha restart")

    tutorial.shell("n1", "redis-ha restart n3")
    tutorial.shell("n1", "redis-ha sync")
    assert "app" in tutorial.redis("n3", "ACL", "USERS").split()
    tutorial.shell("n1", "redis-ha restart --force")
    assert "users-not-saved" not in finding_ids(tutorial, "n1", "check")


def test_a_restart_applies_the_users_of_redis_conf(tutorial):
    """Whoever has removed a user from the file wants it to be deleted."""
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "SETUSER", "app", "on", f">{SECRET}")
        tutorial.shell(name, f"echo 'user app on >{SECRET}' >>/etc/redis/redis.conf")
    tutorial.shell("n1", "redis-ha restart")
    for name in tutorial.names:
        assert "app" in tutorial.redis(name, "ACL", "USERS").split()
        tutorial.shell(name, "sed -i '/^user app /d' /etc/redis/redis.conf")
    tutorial.shell("n1", "redis-ha restart")
    assert {tutorial.redis(name, "ACL", "USERS") for name in tutorial.names} == {f"default\n{ADMIN}\n{ADMIN}-monitor"}


def test_a_restart_does_not_revert_a_copied_limit(tutorial):
    """The printed remedy saves the settings, and an edit of the same line is then applied."""
    primary, larger = tutorial.promoted(), str(2 * int(tutorial.maxmemory))
    assert not {"settings-not-saved", "files-differ", "edits-not-applied"} & set(finding_ids(tutorial, "n1", "check"))
    tutorial.redis(primary, "CONFIG", "SET", "maxmemory", larger)
    tutorial.shell("n1", "redis-ha sync")
    for name in tutorial.names:
        tutorial.shell(name, "redis-ha append-config 'timeout 600'")
    before = tutorial.server_processes()
    for command in ("redis-ha restart", f"redis-ha restart {primary}"):
        refusal = tutorial.shell("n1", command, check=False)
        assert refusal.returncode == 1 and "[settings-not-saved]" in refusal.stderr
        assert (tutorial.server_processes(), tutorial.promoted()) == (before, primary)

    finding = wait_finding(tutorial, "n1", "settings-not-saved", "check", on=primary)
    tutorial.shell("n1", "\n".join(remedy_commands(finding)))
    tutorial.shell("n1", "redis-ha restart")
    assert {tutorial.info(name)["maxmemory"] for name in tutorial.names} == {larger}
    for name in tutorial.names:
        tutorial.shell(
            name, f"sed -i 's/^maxmemory .*/maxmemory {tutorial.maxmemory}/; /^timeout 600$/d' /etc/redis/redis.conf"
        )
    assert "[edits-not-applied]" in tutorial.shell("n1", "redis-ha restart").stderr
    assert {tutorial.info(name)["maxmemory"] for name in tutorial.names} == {tutorial.maxmemory}


def test_a_lower_maxmemory_bars_a_switchover(tutorial):
    """A replica with a lower maxmemory is avoided, and is a target only with --force."""
    tutorial.redis("n2", "CONFIG", "SET", "maxmemory", "500mb")
    assert "maxmemory is 524288000" in wait_degraded(tutorial, "replica-settings-differ", "n2")["text"]
    assert tutorial.shell("n1", "redis-ha switchover n2", check=False).returncode == 1
    assert "target: n3" in tutorial.shell("n1", "redis-ha switchover --dry-run").stdout
    assert "Warning: n2" in tutorial.shell("n1", "redis-ha switchover n2 --force").stdout
    wait_degraded(tutorial, "primary-lacks-config", "n3")
    assert tutorial.shell("n1", "redis-ha sync", check=False).returncode == 1
    assert tutorial.info("n3")["maxmemory"] == tutorial.maxmemory
    tutorial.shell("n1", "redis-ha sync --yes")
    assert tutorial.status()["state"] == "ok"
    assert tutorial.info("n3")["maxmemory"] == "524288000"
    assert "running-config-differs" not in finding_ids(tutorial, "n1", "check")
    tutorial.set_everywhere("maxmemory", tutorial.maxmemory)


def test_sync_does_not_lock_out_the_cluster(tutorial):
    """Rules that would break replication are not copied, and users that cannot be read are unknown."""
    tutorial.redis("n1", "ACL", "SETUSER", ADMIN, "-psync")
    result = tutorial.shell("n1", "redis-ha sync", check=False)
    tutorial.redis("n1", "ACL", "SETUSER", ADMIN, "+@all")
    assert result.returncode == 1 and "could lock out" in result.stdout
    assert "-psync" not in tutorial.redis("n2", "ACL", "LIST")

    tutorial.redis("n2", "ACL", "SETUSER", ADMIN, "-acl|list")
    finding = wait_finding(tutorial, "n1", "comparison-incomplete", "check", on="n2", deadline=30)
    assert "ACL users" in finding["text"] and tutorial.status()["nodes"][1]["differences"] is None
    tutorial.redis("n2", "ACL", "SETUSER", ADMIN, "+@all")


def test_thousands_of_users_are_compared_and_copied(tutorial):
    tutorial.shell("n1", f"seq -f 'ACL SETUSER u%g on >pw ~app:* +@read' 3000 | {ADMIN_CLI} >/dev/null")
    assert "more" in wait_degraded(tutorial, "replica-users-differ", "n2")["text"]
    tutorial.shell("n1", "redis-ha sync >/dev/null")
    assert len(tutorial.redis("n3", "ACL", "USERS").split()) == 3003
    for name in tutorial.names:  # The self-checks name only the first users, which are the same everywhere.
        tutorial.redis(name, "ACL", "SETUSER", f"z-{name}", "on")
    assert "[users-not-saved]" in tutorial.shell("n1", "redis-ha restart n3", check=False).stderr
    for name in tutorial.names:
        tutorial.redis(name, "ACL", "DELUSER", f"z-{name}")
    for name in tutorial.names:
        tutorial.shell(name, f"seq -f 'ACL DELUSER u%g' 3000 | {ADMIN_CLI} >/dev/null")

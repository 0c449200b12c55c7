# SPDX-License-Identifier: GPL-2.0-or-later
"""With the profile `durable`, an acknowledged write survives for as long as any server has it."""

import time

import pytest

from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.site_outage import boot, power_failure
from cluster.helpers.synchronous_kit import force_promote, lagging, last_promotion, turn_off, turn_on, wait_counted
from cluster.helpers.users import ADMIN_CLI

pytestmark = [pytest.mark.release, pytest.mark.profiles("durable")]
MONITORS_S = 12  # A monitor would have restarted a hung server by then.


def assert_proven(cluster):
    wait_counted(cluster)
    assert cluster.via_vip("GET", "overlapping") == "acknowledged"
    assert (last_promotion(cluster)["proven"], last_promotion(cluster)["lost_bytes"]) == (True, None)
    assert "none via gate" in cluster.node("n1").output("redis-ha history")
    cluster.via_vip("DEL", "overlapping")


def assert_another_server_is_proven(cluster, primary):
    assert wait_counted(cluster) != primary
    assert_proven(cluster)


def test_the_election_waits_for_the_paused_replica_that_has_a_write(cluster):
    primary, (confirming, behind) = wait_counted(cluster), cluster.replicas()
    paused = cluster.pid(confirming)
    cluster.lab.set_fencing(delay=30)
    with lagging(cluster, primary, behind):
        cluster.via_vip("SET", "overlapping", "acknowledged")
        cluster.node(confirming).run(["kill", "-STOP", paused])
        cluster.node(primary).cut()
        wait_finding(cluster, behind, "promotion-quorum-missing", on=confirming, state="down")
        wait_finding(cluster, behind, "last-copy-hung", on=confirming)
        cluster.node(confirming).run(["kill", "-CONT", paused])
        cluster.wait(lambda: report(cluster, behind)["primary"] == confirming, 60, f"{confirming} is promoted")
    cluster.lab.set_fencing()
    cluster.wait(lambda: cluster.was_fenced(primary), 90, f"{primary} is fenced")
    cluster.lab.heal()
    cluster.lab.wait_online(cluster.names)
    assert_proven(cluster)
    assert "No write that redis-gate acknowledged" in cluster.node(behind).output("redis-ha")


def test_a_write_survives_the_crash_of_both_servers_that_have_it(cluster):
    """The primary's AOF still counts after a restart of its daemon."""
    primary, (confirming, behind) = wait_counted(cluster), cluster.replicas()
    cluster.signal(primary, "redis-watch")
    cluster.wait(lambda: report(cluster, primary).get("synchronous"), 60, "another redis-watch runs")
    pids = {name: cluster.pid(name) for name in (confirming, primary)}
    with lagging(cluster, primary, behind):
        cluster.via_vip("SET", "overlapping", "acknowledged")
        for name, pid in pids.items():
            cluster.node(name).run(["kill", "-KILL", pid])
        cluster.wait_healthy()
    assert_proven(cluster)


def test_the_return_of_a_forced_server_discards_no_later_write(cluster):
    """The others continue without it, because the CIB has lost its epoch, as it does when an older copy wins."""
    cluster.discard_after_test()
    primary, (forced, other) = wait_counted(cluster), cluster.replicas()
    cluster.pcs("node", "standby", forced, "--wait")
    cluster.via_vip_retrying("SET", "given-up", "1")
    for name in (other, primary):
        cluster.pcs("node", "standby", name, "--wait")
    cluster.pcs("node", "unstandby", forced, "--wait")
    wait_finding(cluster, forced, "newest-data-unavailable")
    result = force_promote(cluster, forced, check=False)
    assert result.returncode == 2 and f"cannot write to {forced}: each of" in result.stdout, result
    assert "is in standby" in result.stdout and wait_finding(cluster, forced, "synchronous-replicas-missing")
    cluster.pcs("node", "standby", forced, "--wait")
    cluster.node(forced).run(f"crm_attribute --node {forced} --name redis-epoch --delete")
    cluster.pcs("node", "unstandby", primary, other, "--wait")
    cluster.via_vip_retrying("SET", "overlapping", "acknowledged")
    cluster.pcs("node", "unstandby", forced)
    finding = wait_finding(cluster, primary, "forced-promotion-missed", state="down", deadline=40)
    refusal = cluster.node(primary).run(["redis-ha", "force-promote", forced], check=False)
    assert refusal.returncode == 1 and f"--give-up {primary}" in refusal.stdout + refusal.stderr
    [advice] = remedy_commands(finding)
    force_promote(cluster, advice.split()[-1])
    wait_counted(cluster)
    assert cluster.via_vip("GET", "overlapping") == "acknowledged"


@pytest.mark.profiles("fast")
def test_three_hung_servers_are_not_killed(cluster):
    """In asynchronous mode, a demotion, as after a failed promotion, and a frozen daemon change nothing."""
    primary = cluster.wait_healthy()
    pids = {name: cluster.pid(name) for name in (*cluster.replicas(), primary)}
    for name, pid in pids.items():
        cluster.node(name).run(["kill", "-STOP", pid])
    wait_finding(cluster, primary, "last-copy-hung", on=primary, state="down")
    demoted, unwatched, _ = pids
    cluster.node(demoted).run("crm_resource --resource redis --force-demote")
    frozen = set(cluster.processes(unwatched, "redis-watch"))
    cluster.signal(unwatched, "redis-watch", "STOP")
    time.sleep(2 * MONITORS_S)
    assert set(cluster.processes(unwatched, "redis-watch")) - frozen, "no monitor has replaced the daemon"
    for name, pid in pids.items():  # This fails if the process was killed.
        cluster.node(name).run(["kill", "-CONT", pid])
    cluster.wait_healthy()
    assert cluster.pid(primary) == pids[primary]


def assert_not_counted(cluster, primary, uncounted, other):
    """Asserts that no write is acknowledged while only the first replica receives it."""
    wait_finding(cluster, primary, "replica-not-counted", on=uncounted)
    cluster.via_vip_retrying("SET", "counted", "1")
    with lagging(cluster, primary, other):
        reply = cluster.lab.client.run(
            ["timeout", "3", "redis-cli", "-h", cluster.address, "SET", "counted", "2"],
            env={"REDISCLI_AUTH": cluster.password},
            check=False,
        )
        assert "OK" not in reply.stdout


def cause_full_sync(cluster, primary, replica):
    cluster.node(replica).run(
        f"{ADMIN_CLI} -p {cluster.redis_port}",
        input=f"MULTI\nREPLICAOF NO ONE\nREPLICAOF {cluster.host_of(primary)} {cluster.redis_port}\nEXEC\n",
    )


def test_a_replica_confirms_nothing_while_it_writes_its_first_aof(cluster):
    """An ordinary rewrite, on the other replica, is no obstacle."""
    primary, (syncing, other) = wait_counted(cluster), cluster.replicas()
    for name in (syncing, other):
        cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", "600000000")
    cluster.redis(other, "BGREWRITEAOF")
    # Valkey 9.1 would otherwise take the file that it has received for its AOF, and write none.
    cluster.redis(syncing, "CONFIG", "SET", "aof-use-rdb-preamble", "no")
    cause_full_sync(cluster, primary, syncing)
    cluster.discard_after_test()
    cluster.wait(lambda: cluster.info(syncing, "persistence")["aof_rewrite_in_progress"] == "1", 60, "it rewrites")
    assert_not_counted(cluster, primary, syncing, other)


@pytest.mark.topologies("disks")
def test_a_write_survives_in_the_aof_that_follows_a_full_sync(cluster):
    """Only that replica returns with the write. In Valkey 9.1, its AOF begins with the file that it has received."""
    primary, (synced, behind) = wait_counted(cluster), cluster.replicas()
    cluster.discard_after_test()
    full_syncs = cluster.info(primary, "stats")["sync_full"]
    cause_full_sync(cluster, primary, synced)
    cluster.wait(lambda: cluster.info(primary, "stats")["sync_full"] != full_syncs, 60, "a full sync has begun")
    wait_counted(cluster)
    with lagging(cluster, primary, behind):
        cluster.via_vip_retrying("SET", "overlapping", "acknowledged")
        power_failure(cluster.lab)
    boot(cluster.lab, absent=primary)
    assert cluster.wait_promoted_elsewhere(primary, 90) == synced
    assert cluster.via_vip_retrying("GET", "overlapping") == "acknowledged"
    assert report(cluster, synced, "history")["promotions"][0]["proven"]


def test_a_replica_that_has_rejected_a_write_confirms_nothing(cluster):
    """The key has another type on that replica."""
    primary, (incomplete, other) = wait_counted(cluster), cluster.replicas()
    cluster.discard_after_test()
    cluster.redis(incomplete, "CONFIG", "SET", "replica-read-only", "no")
    cluster.redis(incomplete, "SET", "list", "string")
    cluster.redis(incomplete, "CONFIG", "SET", "replica-read-only", "yes")
    cluster.redis(primary, "RPUSH", "list", "element")
    assert_not_counted(cluster, primary, incomplete, other)
    cluster.via_vip_retrying("SET", "counted", "3")
    cluster.kill_redis(primary)
    assert cluster.wait_promoted_elsewhere(primary) == other
    assert last_promotion(cluster)["proven"]


def test_the_copies_are_in_memory_only_after_the_mode_was_off(cluster):
    wait_counted(cluster)
    assert report(cluster, "n1")["copies"] == "disk"
    turn_off(cluster)
    for has_aof, copies in (("no", "memory"), ("yes", "disk")):
        for name in cluster.names:
            cluster.redis(name, "CONFIG", "SET", "appendonly", has_aof)
        turn_on(cluster)
        cluster.wait(lambda: report(cluster, "n1")["copies"] == copies, 30, f"the copies are in {copies}")
        wait_counted(cluster)
    assert "promotion-unproven" not in finding_ids(cluster, "n1")


@pytest.mark.parametrize("first", ["PING", "BGSAVE"])
def test_an_aof_that_was_turned_off_and_on_moves_the_role(cluster, first):
    """During BGSAVE, the new AOF is only scheduled."""
    primary = wait_counted(cluster)
    cluster.discard_after_test()
    cluster.via_vip("SET", "overlapping", "earlier")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "600000000")
    cluster.node(primary).run(
        f"{ADMIN_CLI} -p {cluster.redis_port}",
        input=f"{first}\nCONFIG SET appendonly no\nCONFIG SET appendonly yes\n",
    )
    cluster.wait_promoted_elsewhere(primary)
    cluster.via_vip_retrying("SET", "overlapping", "acknowledged")
    power_cycle_all(cluster, cluster.names)
    assert_another_server_is_proven(cluster, primary)


def test_an_aof_that_was_turned_off_and_on_unnoticed_confirms_nothing(cluster):
    primary = wait_counted(cluster)
    cluster.discard_after_test()
    cluster.via_vip("SET", "overlapping", "acknowledged")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "600000000")
    write = f"timeout 10 redis-cli -h {cluster.node(primary).address} -p {cluster.gate_port} SET"
    reply = cluster.node(primary).run(
        f"{write} control 1 && pkill -STOP -x redis-watch && "
        rf"printf 'CONFIG SET appendonly no\nCONFIG SET appendonly yes\n' | "
        f"{ADMIN_CLI} -p {cluster.redis_port} >/dev/null && "
        f"echo sent && {write} unconfirmed 1",
        env={"REDISCLI_AUTH": cluster.password},
        check=False,
    )
    assert reply.stdout.split()[:2] == ["OK", "sent"] and "OK" not in reply.stdout.split()[2:]
    power_cycle_all(cluster, cluster.names)
    assert_proven(cluster)


def test_an_ordinary_rewrite_that_is_scheduled_keeps_the_proof(cluster):
    primary, replicas = wait_counted(cluster), cluster.replicas()
    cluster.discard_after_test()
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "600000000")
    cluster.redis(primary, "BGSAVE")
    assert "scheduled" in cluster.redis(primary, "BGREWRITEAOF")
    wait_counted(cluster)
    cluster.via_vip("SET", "overlapping", "acknowledged")
    power_cycle_all(cluster, (*replicas, primary))
    assert_proven(cluster)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests starting, monitoring and stopping ocf:redis-ha:sentinel with real Sentinel processes."""

import re
from contextlib import suppress

import pytest

import ocf
from observer.resp import Refused
from redis_kit import each_server, freeze, kill
from sentinel_kit import NEVER, Sentinel, responds, send_command, simulate_redis
from valkey import SERVER


@pytest.mark.gate
def test_life_cycle(sentinel):
    agent = sentinel.agent
    agent.must("validate-all")
    assert agent.must("monitor", ocf.NOT_RUNNING, interval=0).reason is None
    agent.must("start")
    pid = agent.recorded_pid()
    agent.must("monitor", interval=5000)
    agent.must("start")
    assert agent.recorded_pid() == pid and responds(sentinel.port)
    agent.must("stop")
    assert not ocf.is_alive(pid)
    agent.must("stop")
    assert agent.must("monitor", ocf.NOT_RUNNING, interval=5000).reason is None


def test_runs_unprivileged_with_a_private_configuration(sentinel):
    sentinel.agent.must("start", quorum=3, down_after="1500")
    assert ocf.status(sentinel.agent.recorded_pid())["Uid"].split()[0] != "0"
    assert sentinel.file.owner() == SERVER and sentinel.file.stat().st_mode & 0o777 == 0o600
    assert sentinel.file.parent.stat().st_mode & 0o777 == 0o700
    fields = sentinel.master()
    assert (fields["quorum"], fields["down-after-milliseconds"], fields["failover-timeout"]) == ("3", "1500", NEVER)
    assert sentinel.send_as_agent("SENTINEL", "CONFIG", "GET", "announce-ip") == ["announce-ip", "127.0.0.1"]


def test_configuration_is_regenerated_and_the_id_is_kept(sentinel, redis_port, redis_id):
    """Changes to the file by Sentinel, or by anyone else who runs as its user, must have no effect."""
    primary = redis_port()
    simulate_redis(redis_id, primary)
    sentinel.agent.must("start")
    identity = send_command(sentinel.port, "SENTINEL", "MYID")
    sentinel.send_as_agent("SENTINEL", "MONITOR", "another", "127.0.0.1", 7, 1)
    sentinel.agent.must("stop")
    sentinel.file.unlink()
    sentinel.file.symlink_to("/etc/shadow")
    sentinel.agent.must("start", quorum=1)
    assert send_command(sentinel.port, "SENTINEL", "MYID") == identity
    assert sentinel.monitored_names() == {"mymaster"} and sentinel.primary_port() == primary
    assert sentinel.master()["quorum"] == "1"


@pytest.mark.gate
def test_reload_applies_values_without_a_restart(sentinel):
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    sentinel.agent.must("reload-agent", down_after=700)
    assert sentinel.master()["down-after-milliseconds"] == "700"
    assert sentinel.agent.recorded_pid() == pid and ocf.is_alive(pid)


def test_defaults_are_derived(sentinel, redis_port, redis_id):
    """The default for down_after is derived from the Redis resource."""
    simulate_redis(redis_id, redis_port())
    (ocf.RUN_DIR / "redis" / redis_id / "watch.params").write_text("port 6379\ndown_after 3000\n")
    sentinel.agent.must("start")
    assert (sentinel.master()["quorum"], sentinel.master()["down-after-milliseconds"]) == ("2", "1500")


def test_clone_id_is_accepted_for_the_redis_resource(sentinel, redis_port, redis_id):
    primary = redis_port()
    simulate_redis(redis_id, primary)
    sentinel.agent.must("start", redis=f"{redis_id}-clone")
    assert sentinel.primary_port() == primary


def test_clients_may_only_query_and_subscribe(sentinel):
    """A forged hello would redirect all clients, and disclose the Redis password to the new address."""
    sentinel.agent.must("start")
    assert send_command(sentinel.port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    assert send_command(sentinel.port, "SENTINEL", "SENTINELS", "mymaster") == []
    assert send_command(sentinel.port, "PSUBSCRIBE", "*")[0] == "psubscribe"
    send_command(sentinel.port, "CLIENT", "SETNAME", "app")
    hello = f"127.0.0.1,7,{'a' * 40},9,mymaster,127.0.0.9,7,9"
    for command in (
        ("PUBLISH", "__sentinel__:hello", hello),
        ("SENTINEL", "REMOVE", "mymaster"),
        ("SENTINEL", "RESET", "*"),
        ("SENTINEL", "SET", "mymaster", "quorum", "1"),
        ("SENTINEL", "MONITOR", "other", "127.0.0.1", "7", "1"),
        ("SENTINEL", "FAILOVER", "mymaster"),
        ("SENTINEL", "CONFIG", "SET", "announce-ip", "127.0.0.9"),
        ("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", "6379", "9", "a" * 40),
        ("SHUTDOWN",),
        ("ACL", "SETUSER", "default", "allcommands"),
        ("CLIENT", "KILL", "TYPE", "normal"),
    ):
        with pytest.raises(Refused, match="NOPERM"):
            send_command(sentinel.port, *command)


QUERIES = """ckquorum get-master-addr-by-name get-primary-addr-by-name help info-cache master masters myid
    pending-scripts primaries primary replicas sentinels slaves""".split()


@each_server
def test_clients_may_send_the_queries_by_any_name_and_no_other_subcommand(agent, port, redis_id, binary):
    sentinel = Sentinel(agent, port, redis=redis_id, binary=binary.replace("-server", "-sentinel"))
    sentinel.agent.must("start")
    try:
        commands = sentinel.send_as_agent("COMMAND", "INFO", "SENTINEL")[0][9]
    except IndexError:
        pytest.skip("Redis 6.2 does not list subcommands")
    permitted = set()
    for name, arity, *_ in commands:
        line = name.split("|") + ["0"] * (abs(arity) - 2)
        if sentinel.send_as_agent("ACL", "DRYRUN", "default", *line) == "OK":
            permitted.add(line[1])
    assert permitted == {name.partition("|")[2] for name, *_ in commands} & set(QUERIES)


def test_a_running_sentinel_gets_the_permissions_of_this_release(sentinel):
    """Release 3.1.0 recorded the same settings, without the checksum of the permissions."""
    sentinel.agent.must("start")
    sentinel.agent.must("monitor", interval=5000)
    sentinel.send_as_agent("ACL", "SETUSER", "default", "+sentinel")
    applied = sentinel.agent.run_dir / "applied"
    applied.write_text(re.sub(r"( |%20)acl( |%20)[0-9a-f]+", "", applied.read_text()))
    sentinel.agent.must("monitor", interval=5000)
    with pytest.raises(Refused, match="NOPERM"):
        send_command(sentinel.port, "SENTINEL", "FLUSHCONFIG")


@pytest.mark.parametrize("rules", ["+@all", "-discard", "-@transaction -client"])
def test_a_promoted_replica_is_not_turned_back(sentinel, redis_port, redis_id, until, rules):
    """Sentinel hears of a promotion a moment late, and may find the new primary among its replicas meanwhile."""
    primary = redis_port()
    replica = redis_port("--replicaof", "127.0.0.1", primary)
    send_command(replica, "ACL", "SETUSER", "default", *rules.split())
    simulate_redis(redis_id, primary)
    sentinel.agent.must("start")
    with suppress(Refused):  # Redis 6.2 lacks this command, and takes half a minute.
        sentinel.send_as_agent("SENTINEL", "DEBUG", "INFO-PERIOD", 100, "PUBLISH-PERIOD", 100)
    until(lambda: sentinel.master()["num-slaves"] == "1", "Sentinel knows the replica")
    send_command(replica, "REPLICAOF", "NO", "ONE")

    def is_primary():
        return send_command(replica, "ROLE")[0] == "master"

    # The second attempt follows the replies to the first.
    until(lambda: sentinel.log.read_text().count("+convert-to-slave") > 1 or not is_primary(), "Sentinel has acted")
    assert is_primary()
    statistics = send_command(replica, "INFO", "commandstats")
    assert not re.search(r"cmdstat_(config|config\|rewrite|discard):", statistics)


# ---- monitor ----


def test_killed(sentinel, until):
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    kill(until, pid)
    reason = sentinel.agent.must("monitor", ocf.NOT_RUNNING, interval=5000).reason
    assert str(pid) in reason and "exited unexpectedly" in reason
    sentinel.agent.must("start")
    sentinel.agent.must("monitor")


def test_frozen(sentinel, until):
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    freeze(until, pid)
    reason = sentinel.agent.must("monitor", ocf.ERR_GENERIC, timeout_ms=5000).reason
    assert str(pid) in reason and str(sentinel.port) in reason and "does not respond" in reason
    sentinel.agent.must("stop", timeout_ms=10000)
    assert not ocf.is_alive(pid)


def test_deep_monitor_reports_a_missing_quorum(sentinel):
    sentinel.agent.must("start")
    sentinel.agent.must("monitor")
    assert "NOQUORUM 1 usable" in sentinel.agent.must("monitor", ocf.DEGRADED, level=10).reason
    sentinel.agent.must("reload-agent", quorum=1)
    sentinel.agent.must("monitor", level=10)


def test_monitor_fails_if_the_primary_was_removed(sentinel):
    sentinel.agent.must("start")
    sentinel.send_as_agent("SENTINEL", "REMOVE", "mymaster")
    assert "No such master" in sentinel.agent.must("monitor", ocf.ERR_GENERIC).reason
    sentinel.agent.must("stop")
    sentinel.agent.must("start")
    assert sentinel.monitored_names() == {"mymaster"}

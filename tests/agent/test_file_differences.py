# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that redis-selfcheck finds every difference between a running server and its files, and tells an edit of the
files, which a restart is meant to apply, from a change at run time, which it would undo."""

import os
import shutil
import signal

import pytest

import ocf
from certificates import Authority
from redis_kit import REDIS, freeze, require, run_selfcheck

SERVERS = [REDIS, *filter(None, os.environ.get("RHA_OTHER_SERVERS", "").split(":"))]
KINDS = ("unsaved-harmful", "unsaved-harmless", "unsaved-users", "pending-edits")
LIMIT = ("maxmemory 100mb", "maxmemory-policy volatile-lru")
APP = "user app on >secret ~* +@read"
MB = 1024 * 1024
# The self-check starts redis-inspect by its installed path.
WITH_INSPECTOR = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /usr/libexec && exec "$@"']
WITH_INSPECTOR.append(ocf.INSTALLED / "usr/libexec")


@pytest.fixture(params=SERVERS)
def started(request, node):
    def start(*conf, **params):
        one = node(*conf, binary=request.param, **params)
        one.must("start")
        return one

    return start


@pytest.fixture
def compare(until):
    """compare(REDIS) returns the facts of a self-check. A loaded machine may need several attempts."""

    def compared(one):
        one.agent.inside = WITH_INSPECTOR
        facts = run_selfcheck(one)
        one.agent.inside = []
        assert facts["start"] == ""
        return None if "start-unverified" in facts or "timed out" in facts.get("users-failed", "") else facts

    return lambda one: until(lambda: compared(one), "the server has been compared with its files")


@pytest.fixture
def differences(compare):
    return lambda one: {kind: text for facts in [compare(one)] for kind in KINDS if (text := facts[kind])}


def edit(one, *conf):
    one.conf = list(conf)
    one.write()


@pytest.mark.gate
def test_settings_changed_at_run_time(started, compare):
    one = started(*LIMIT)
    one.call("CONFIG", "SET", "maxmemory", "200mb", "maxmemory-policy", "noeviction", "hz", "20")
    facts = compare(one)
    assert facts["unsaved-harmful"] == (
        f"maxmemory-policy is volatile-lru instead of noeviction; maxmemory is {100 * MB} instead of {200 * MB}"
    )
    assert (facts["unsaved-harmless"], facts["pending-edits"]) == ("hz is 10 instead of 20", "")


def test_files_as_people_write_them_do_not_differ(started, directory, differences):
    included, users = directory / "more.conf", directory / "users.acl"
    included.write_text("MaxMemory 1G\r\nsave 900 1\r\nsave 60 10000\r\nhash-max-ziplist-entries 64\r\n")
    users.write_text("user default on nopass ~* &* +@all\nuser app on >secret ~a* +get +set -@dangerous (~b* +del)\n")
    one = started(
        "maxmemory 5mb",
        f"include {directory}/*.conf",
        f"aclfile {users}",
        "appendonly YES",
        "appendfsync Always",
        "daemonize yes",
        "slave-priority 7",
        "replicaof 127.0.0.1 1",
        "notify-keyspace-events Exg",
        "client-output-buffer-limit slave 1gb 0 0",
        "maxclients 5000000",
        "oom-score-adj yes",
        "oom-score-adj-values 0 200 800",
        "syslog-enabled No",
        f"pidfile {directory}/none/pid",
        "unixsocket socket",
        "unixsocketperm 0770",
    )
    assert differences(one) == {}


@pytest.mark.parametrize("conf", [(), ("appendonly yes", "save 900 1")])
def test_what_the_cluster_sets_does_not_differ(started, differences, conf):
    one = started(*conf)
    one.must("stop")
    one.must("start")
    assert differences(one) == {}
    one.monitor()
    for name, value in {
        "crash-memcheck-enabled": "no",
        "replica-lazy-flush": "yes",
        "replica-ignore-disk-write-errors": "yes",
        "min-replicas-to-write": "1",
        "min-replicas-max-lag": "3",
        "replica-announced": "no",
        "bind": "127.0.0.1 -192.0.2.10",
    }.items():
        one.call("CONFIG", "SET", name, value)
    assert differences(one) == {}


def test_what_the_agent_overrides_for_the_aof_does_not_differ(node, differences):
    binary = next((path for path in SERVERS if "valkey-9" in path), None) or pytest.skip("this needs Valkey 9")
    one = node("appendonly yes", "dual-channel-replication-enabled yes", binary=binary)
    one.must("start")
    assert one.call("CONFIG", "GET", "dual-channel-replication-enabled")[1] == "no"
    assert differences(one) == {}


def test_a_role_is_compared_with_its_line(started, differences):
    lines = ["role reader ~* +get", "user app on nopass role=reader"]
    one = started()
    require(one.agent.params["binary"], "resetroles")
    one.must("stop")
    edit(one, *lines)
    one.must("start")
    assert differences(one) == {}
    edit(one, "role reader ~a* +get", lines[1])
    assert differences(one) == {"pending-edits": "role reader lacks permissions"}
    edit(one, *lines)
    one.call("ACL", "SETROLE", "reader", "+set")
    assert differences(one) == {"unsaved-harmful": "role reader lacks permissions"}


def test_an_edit_under_the_other_name_of_a_setting_is_one_edit(started, differences):
    one = started()
    require(one.agent.params["binary"], "commandlog-slow-execution-max-len")
    edit(one, "commandlog-slow-execution-max-len 7")
    assert differences(one) == {"pending-edits": "slowlog-max-len is 7 instead of 128"}


def test_the_output_of_the_server_is_understood(started, compare):
    one = started()
    assert compare(one)["misread"] == ""
    one.call("REPLICAOF", "NO", "ONE")
    one.call("SET", "key", "value")
    assert compare(one)["misread"] == ""


def test_tls_does_not_differ(node, directory, port, differences):
    authority, number = Authority(directory), port()
    crt, key, ca = (str(path).replace(str(directory), "..") for path in (*authority.sign("server"), authority.file))
    files = (f"tls-cert-file {crt}", f"tls-key-file {key}", f"tls-ca-cert-file {ca}")
    one = node("port 0", f"tls-port {number}", *files, at=number, tls="true")
    one.must("start")
    assert differences(one) == {}


@pytest.mark.parametrize(
    "conf, command, kind, text",
    [
        ((), "CONFIG SET save 60,1", "unsaved-harmful", 'save is "" instead of 60 1'),
        (("save 900 1",), "CONFIG SET save 60,1", "unsaved-harmful", "save is 900 1 instead of 60 1"),
        (("appendonly yes",), "CONFIG SET appendfsync always", "unsaved-harmful", "appendfsync is everysec"),
        (("maxclients 100",), "CONFIG SET maxclients 200", "unsaved-harmful", "maxclients is 100"),
        ((), "CONFIG SET bind 127.0.0.1,127.0.0.2", "unsaved-harmful", "bind has a different value"),
        (LIMIT, "CONFIG SET maxmemory 0", "unsaved-harmful", "maxmemory is"),
        (LIMIT, "CONFIG SET maxmemory 50mb", "unsaved-harmless", "maxmemory is"),
        ((), "CONFIG SET busy-reply-threshold 100", "unsaved-harmless", "busy-reply-threshold is 5000"),
        ((), "CONFIG SET masterauth secret", "unsaved-harmless", "masterauth has a different value"),
        ((), "ACL SETUSER app on", "unsaved-users", "app"),
        ((), "ACL SETUSER app off", "unsaved-harmless", "user app is missing"),
        ((APP,), "ACL SETUSER app >second-secret", "unsaved-harmful", "user app lacks a password"),
        ((APP,), "ACL SETUSER app +set", "unsaved-harmful", "user app lacks permissions"),
        ((APP,), "ACL SETUSER app off", "unsaved-harmless", "user app is enabled"),
        ((APP,), "ACL DELUSER app", "unsaved-harmless", "user app is not on the running server"),
    ],
)
def test_change_at_run_time_outlasts_an_unrelated_edit(started, differences, conf, command, kind, text):
    one = started(*conf)
    one.call(*(word.replace(",", " ") for word in command.split()))
    edit(one, *conf, "timeout 5")
    found = differences(one)
    assert found.pop("pending-edits") == "timeout is 5 instead of 0"
    assert list(found) == [kind] and found[kind].startswith(text)


@pytest.mark.parametrize(
    "before, after, text",
    [
        (LIMIT, ("maxmemory 50mb", LIMIT[1]), "maxmemory is"),
        ((), ("maxmemory 50mb",), "maxmemory is"),
        (LIMIT, LIMIT[:1], "maxmemory-policy is noeviction"),
        (("save 60 1", "save 900 1"), ("save 900 1",), "save is 900 1"),
        (("hash-max-ziplist-entries 1",), ("hash-max-ziplist-entries 2",), "hash-max-listpack-entries is 2"),
        ((), ("logfile other",), "logfile has a different value"),
        ((), (APP,), "user app is not on the running server"),
        ((APP,), (), "user app is missing"),
        ((APP,), (APP.replace("secret", "other-secret"),), "user app has a different password"),
    ],
)
def test_edit_is_pending(started, differences, before, after, text):
    one = started(*before)
    edit(one, *after)
    found = differences(one)
    assert list(found) == ["pending-edits"] and found["pending-edits"].startswith(text)


def test_edits_of_an_included_file_and_of_the_acl_file(started, directory, differences):
    included, users = directory / "more.conf", directory / "users.acl"
    included.write_text("maxmemory 100mb\n")
    users.write_text(f"{APP}\n")
    one = started(f"include {included}", f"aclfile {users}")
    included.write_text("maxmemory 1mb\n")
    users.write_text("")
    assert differences(one) == {"pending-edits": f"user app is missing; maxmemory is {MB} instead of {100 * MB}"}


def test_the_side_that_changed_last_decides(started, differences):
    one = started("maxmemory 100mb")

    def kinds(running=None, configured=None):
        if running:
            one.call("CONFIG", "SET", "maxmemory", running)
        if configured:
            edit(one, f"maxmemory {configured}")
        return list(differences(one))

    assert kinds(running="200mb") == ["unsaved-harmful"]
    assert kinds(configured="100mb\n# A comment.") == ["unsaved-harmful"]
    assert kinds(configured="100mb\nmaxmemory 100mb") == ["pending-edits"], "the value was confirmed"
    assert kinds(configured="150mb") == ["pending-edits"]
    assert kinds(configured="100mb") == ["unsaved-harmful"], "the edit was taken back"
    assert kinds(configured="200mb") == []
    assert kinds(configured="100mb") == ["pending-edits"]
    assert kinds(running="300mb") == ["unsaved-harmful"]
    assert kinds(running="500mb", configured="400mb") == ["unsaved-harmful"], "the order is not known"


def test_persistence_that_was_turned_on_is_not_taken_for_an_edit(started, compare):
    one = started()
    one.call("CONFIG", "SET", "appendonly", "yes")
    edit(one, "hz 20")
    facts = compare(one)
    assert "appendonly" in facts["restart"] and facts["config-modified"] == "0"


def test_deleted_data_directory_is_no_obstacle_to_a_restart(started, directory, differences):
    data = directory / "data"
    data.mkdir()
    data.chmod(0o777)
    one = started(f"dir {data}")
    assert differences(one) == {}
    shutil.rmtree(data)
    data.mkdir()
    data.chmod(0o777)
    assert differences(one) == {}


def test_server_without_a_history(started, differences):
    """An adopted server has none, so a difference may be unsaved. Later edits are recognized."""
    one = started(*LIMIT)
    (one.agent.run_dir / "settings").unlink()
    one.call("CONFIG", "SET", "maxmemory", "200mb")
    assert list(differences(one)) == ["unsaved-harmful"]
    edit(one, "maxmemory 150mb", "maxmemory-policy allkeys-lru")
    assert list(differences(one)) == ["pending-edits"]
    one.monitor(ocf.SUCCESS)


@pytest.mark.parametrize("line", ["maxmemroy 1gb", "include /nonexistent.conf", "dir /nonexistent"])
def test_files_that_cannot_start_hide_no_change(started, differences, until, line):
    """`redis-ha restart --run` accepts such files, because its command may repair them."""
    one = started(*LIMIT, APP)

    def failure():
        one.agent.inside = WITH_INSPECTOR
        facts = until(
            lambda: "start-unverified" not in (found := run_selfcheck(one)) and found, "the files were tested"
        )
        one.agent.inside = []
        return facts.get("users-failed", "")

    edit(one, *LIMIT, APP, line)
    assert "never been compared" in failure()
    edit(one, *LIMIT, APP)
    assert differences(one) == {}
    edit(one, "maxmemory 50mb", line)
    assert failure() == "", "a restart applies only edits"

    edit(one, *LIMIT, APP)
    one.call("CONFIG", "SET", "maxmemory", "200mb")
    assert list(differences(one)) == ["unsaved-harmful"]
    edit(one, *LIMIT, APP, line)
    one.call("ACL", "SETUSER", "app", "+set")
    one.call("ACL", "SETUSER", "new", "on")
    assert failure().endswith("run time: user app; user new; maxmemory")


def test_server_that_does_not_respond_is_not_taken_for_unchanged(node, until):
    one = node()
    one.must("start")
    freeze(until, one.pid)
    facts = run_selfcheck(one)
    os.kill(one.pid, signal.SIGCONT)
    assert "timed out" in facts["users-failed"] and "unsaved-harmful" not in facts


def test_thousands_of_users(started, differences):
    one = started(*(f"user u{number} on >secret ~* +@read" for number in range(3000)))
    assert differences(one) == {}
    one.call("ACL", "DELUSER", *(f"u{number}" for number in range(3000)))
    assert differences(one)["unsaved-harmless"].endswith(" more")

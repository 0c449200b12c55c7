# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests `redis-ha sync` against two real servers. A stub provides the report of redis-watch."""

import hashlib
import os
import pty
import subprocess

import pytest

import ocf
from redis_kit import each_server, promoted, require, stub_watch

REPORT = """redis-ha-report 2 resource={} node=n1 state=has-primary primary=n1 down-since-exact=1
node name=n1 presence=present status=primary since=1 epoch=1 offset=1 priority=100 host=127.0.0.1 port={}
node name=n2 presence=present status=replica since=1 epoch=1 offset=1 priority=100 host=127.0.0.1 port={}
compared primary=n1
end"""
SECRET = "c0rrect-h0rse"


@pytest.fixture
def sync():
    """sync(PRIMARY, REPLICA, OPTION...) returns the exit code and the output. With `typed`, there is a terminal."""

    def run(primary, replica, *options, typed=None):
        instance = primary.agent.instance
        keyboard, terminal = pty.openpty()
        os.write(keyboard, f"{typed}\n".encode())
        with stub_watch(primary, lambda: REPORT.format(instance, primary.port, replica.port)):
            result = subprocess.run(
                [ocf.INSTALLED / "usr/sbin/redis-ha", "sync", "--resource", instance, *options],
                stdin=subprocess.DEVNULL if typed is None else terminal,
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                timeout=60,
                check=False,
            )
        os.close(keyboard)
        os.close(terminal)
        print(result.stdout)
        assert SECRET not in result.stdout and hashlib.sha256(SECRET.encode()).hexdigest() not in result.stdout
        return result.returncode, result.stdout

    return run


def test_servers_that_differ_only_in_per_node_settings_match(redis, sync):
    code, output = sync(promoted(redis), promoted(redis, "replica-priority 7"))
    assert code == 0 and "n2: no differences found" in output


def test_users_and_settings_are_copied(redis, sync):
    primary, replica = promoted(redis), promoted(redis, "maxmemory 50mb")
    primary.call("ACL", "SETUSER", "app", "on", f">{SECRET}", "~a*", "%R~b", "&c", "+@read", "-keys", "(~z* +set)")
    primary.call("ACL", "SETUSER", "empty")
    primary.call("ACL", "SETUSER", "default", "-flushall")
    primary.call(
        "CONFIG",
        "SET",
        "save",
        "900 1",
        "notify-keyspace-events",
        "Ex",
        "client-output-buffer-limit",
        "pubsub 1mb 1mb 9",
    )
    replica.call("ACL", "SETUSER", "app", "on", ">old", "~*", "+@all", "(~y +get)")
    code, output = sync(primary, replica, "--yes")
    assert code == 0 and "maxmemory is 52428800 instead of 0: copied" in output
    assert replica.call("ACL", "DRYRUN", "app", "SET", "z", "1") == "OK"
    assert "no differences found" in sync(primary, replica)[1]
    assert replica.call("ACL", "LIST") == primary.call("ACL", "LIST")


@each_server
@pytest.mark.parametrize("limit", ["db=0", "resetdbs"])
def test_a_limit_on_databases_is_lifted(redis, sync, binary, limit):
    require(binary, "resetdbs")
    primary, replica = promoted(redis, binary=binary), promoted(redis, binary=binary)
    primary.call("ACL", "SETUSER", "app", "on", f">{SECRET}", "~*", "+@all")
    replica.call("ACL", "SETUSER", "app", "on", f">{SECRET}", "~*", "+@all", limit)
    assert sync(primary, replica)[0] == 0
    assert replica.call("ACL", "LIST") == primary.call("ACL", "LIST")


@each_server
def test_roles_are_copied(redis, sync, binary):
    require(binary, "resetroles")
    primary = promoted(
        redis,
        "role new ~n* +get (~m* +set)",
        "role changed ~* &* +@read",
        "user app on nopass role=new,changed",
        "user plain on nopass",
        binary=binary,
    )
    replica = promoted(
        redis,
        "role old ~* +@all",
        "role changed ~c* db=0 +set (~d* +del)",
        "user app on nopass role=old",
        "user plain on nopass role=old",
        binary=binary,
    )
    before = replica.call("ACL", "LIST")
    code, output = sync(primary, replica)
    assert code == 1 and "role old is not on the primary: would be deleted" in output
    assert replica.call("ACL", "LIST") == before
    assert sync(primary, replica, "--yes")[0] == 0
    assert replica.call("ACL", "LIST") == primary.call("ACL", "LIST")


@each_server
def test_the_role_of_the_clusters_user_is_changed_only_after_the_user(redis, sync, binary):
    require(binary, "resetroles")
    primary = promoted(redis, "role admin +ping", binary=binary)
    replica = promoted(redis, "role admin ~* &* +@all", "user default on nopass role=admin", binary=binary)
    assert "lock out" in sync(primary, replica, "--yes")[1]
    assert sync(primary, replica, "--yes")[0] == 0
    assert replica.call("ACL", "LIST") == primary.call("ACL", "LIST")


@each_server
def test_the_time_limit_of_scripts_is_copied_once(redis, sync, binary):
    primary, replica = promoted(redis, "lua-time-limit 700", binary=binary), promoted(redis, binary=binary)
    code, output = sync(primary, replica)
    assert code == 0 and output.count(" is 5000 instead of 700: copied") == 1
    assert replica.call("CONFIG", "GET", "lua-time-limit")[1] == "700"


APP = f"ACL SETUSER app on >{SECRET} ~* +get"


@pytest.mark.parametrize(
    "on_primary, on_replica",
    [
        ("PING", APP),
        ("PING", "ACL SETUSER disabled off >x"),
        (APP, f"{APP} >second"),
        (f"{APP} >retired", APP),
        (APP, f"{APP} +set"),
        (APP, f"{APP} off"),
        ("CONFIG SET maxmemory 1gb", "CONFIG SET maxmemory 2gb"),
        ("PING", "CONFIG SET notify-keyspace-events Ex"),
    ],
    ids=["user", "disabled user", "password", "retired password", "permission", "revoked user", "limit", "setting"],
)
def test_nothing_is_changed_without_confirmation(redis, sync, on_primary, on_replica):
    primary, replica = promoted(redis, "hz 20"), promoted(redis)
    primary.call(*on_primary.split())
    replica.call(*on_replica.split())
    before = replica.call("ACL", "LIST"), replica.call("CONFIG", "GET", "*")
    code, output = sync(primary, replica)
    assert code == 1 and "would be" in output and "--yes" in output
    assert sync(primary, replica, typed="y")[0] == 1
    assert (replica.call("ACL", "LIST"), replica.call("CONFIG", "GET", "*")) == before
    assert sync(primary, replica, typed="sync")[0] == 0
    assert "no differences found" in sync(primary, replica)[1]


def test_what_only_adds_needs_no_confirmation(redis, sync):
    primary, replica = promoted(redis), promoted(redis, "maxmemory 50mb")
    primary.call(*APP.split(), "+set")
    primary.call("ACL", "SETUSER", "new", "on", ">x")
    replica.call(*APP.split())
    assert sync(primary, replica)[0] == 0


def test_a_replica_is_the_source(redis, sync):
    primary, replica = promoted(redis), promoted(redis, "hz 20")
    replica.call(*APP.split())
    assert sync(primary, replica, "--from", "n9")[0] == 1
    code, output = sync(primary, replica, "--from", "n2")
    assert code == 0 and "n1: user app is missing: copied" in output
    assert primary.call("ACL", "DRYRUN", "app", "GET", "a") == "OK"

    primary.call("ACL", "SETUSER", "other", "on", ">x")
    code, output = sync(primary, replica, "--from", "n2")
    assert code == 1 and "n1: user other is not on n2: would be deleted" in output


def test_the_primary_gets_no_limit_below_its_dataset(redis, sync):
    primary, replica = promoted(redis), promoted(redis, "maxmemory 4mb", "maxmemory-policy allkeys-lru")
    primary.call("SETRANGE", "large", "8000000", "x")
    code, output = sync(primary, replica, "--from", "n2", "--yes")
    assert code == 1 and "would evict" in output and primary.call("EXISTS", "large") == 1


def test_what_needs_a_restart_is_reported(redis, sync):
    code, output = sync(promoted(redis, "hz 20"), promoted(redis, "databases 4", "tcp-backlog 100"))
    assert code == 2 and "hz is 10 instead of 20: copied" in output
    assert (
        "databases is 4 instead of 16: NOT copied" in output
        and "tcp-backlog is 100 instead of 511: NOT copied" in output
    )


def test_users_that_cannot_be_read_are_unknown(redis, sync):
    code, output = sync(promoted(redis), promoted(redis, 'rename-command ACL ""'))
    assert code == 1 and "ACL users are unknown" in output and "Done" not in output

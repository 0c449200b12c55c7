# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests `redis-ha sync` against two real servers. A stub provides the report of redis-watch."""

import hashlib
import subprocess

import pytest

import ocf
from redis_kit import promoted, stub_watch

REPORT = """redis-ha-report 1 {} n1
state 0 0 0 0 n1 - 1
node n1 2 2 1 0 1 1 100 0 0 - 127.0.0.1 {}
node n2 2 4 1 0 1 1 100 0 0 - 127.0.0.1 {}
compared n2 0 n1 0
end"""
SECRET = "c0rrect-h0rse"


@pytest.fixture
def sync():
    """sync(PRIMARY, REPLICA) returns the exit code and the output of the command."""
    def run(primary, replica):
        instance = primary.agent.instance
        with stub_watch(primary, lambda: REPORT.format(instance, primary.port, replica.port)):
            result = subprocess.run([ocf.INSTALLED / "usr/sbin/redis-ha", "sync", "--resource", instance], text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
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
    primary.call("CONFIG", "SET", "save", "900 1", "notify-keyspace-events", "Ex", "client-output-buffer-limit",
                 "pubsub 1mb 1mb 9")
    replica.call("ACL", "SETUSER", "app", "on", ">old", "~*", "+@all", "(~y +get)")
    code, output = sync(primary, replica)
    assert code == 0 and "maxmemory is 52428800 instead of 0: copied" in output
    assert replica.call("ACL", "DRYRUN", "app", "SET", "z", "1") == "OK"
    assert "no differences found" in sync(primary, replica)[1]
    assert replica.call("ACL", "LIST") == primary.call("ACL", "LIST")


def test_what_needs_a_restart_is_reported(redis, sync):
    code, output = sync(promoted(redis, "hz 20"), promoted(redis, "databases 4", "tcp-backlog 100"))
    assert code == 2 and "hz is 10 instead of 20: copied" in output
    assert "databases is 4 instead of 16: NOT copied" in output and "tcp-backlog is 100 instead of 511: NOT copied" in output


def test_users_that_cannot_be_read_are_unknown(redis, sync):
    code, output = sync(promoted(redis), promoted(redis, 'rename-command ACL ""'))
    assert code == 1 and "ACL users are unknown" in output and "Done" not in output

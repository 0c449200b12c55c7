# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients can make the reply to INFO as large as they like. That must not disturb the cluster."""

import re

import pytest

from cluster.helpers.example import REDIS, WATCH_LOG
from cluster.helpers.heartbeats import promotions
from cluster.helpers.topologies import wait_ok
from cluster.helpers.users import ADMIN

CONNECT = """import os, socket, sys
def encode(*words):
    return b"*%d\\r\\n" % len(words) + b"".join(b"$%d\\r\\n%s\\r\\n" % (len(word), word) for word in words)
def connect():
    link = socket.create_connection((sys.argv[1], int(sys.argv[2])), 300)
    replies = link.makefile("rb")
    link.sendall(encode(b"AUTH", sys.argv[4].encode(), os.environ["REDISCLI_AUTH"].encode()))
    assert replies.readline() == b"+OK\\r\\n"
    return link, replies"""
# Up to Redis 7.2, INFO without a section has a line for each of these errors. 360,000 make it 18 MB long.
ERROR_CLIENT = """
link, replies = connect()
script = b"return redis.error_reply(ARGV[1]..' failed')"
for first in range(0, int(sys.argv[3]), 1000):
    link.sendall(b"".join(encode(b"EVAL", script, b"0", b"job-%026d" % (first + i)) for i in range(1000)))
    assert all(replies.readline().startswith(b"-job-") for _ in range(1000))"""
# One script returns all errors. Once redis-watch has asked for them, another makes the server answer BUSY.
BUSY_CLIENT = """
(link, replies), (monitor, commands) = connect(), connect()
monitor.sendall(encode(b"MONITOR"))
commands.readline()
errors = b"local t = {} for i = 1, ARGV[1] do t[i] = {err = string.format('job-%026d failed', i)} end return t"
link.sendall(encode(b"CLIENT", b"REPLY", b"SKIP") + encode(b"EVAL", errors, b"0", sys.argv[3].encode()))
assert any(b'"errorstats"' in line for line in commands)
commands.close()
monitor.close()
busy = b"redis.call('DEL', 'none') local t = redis.call('TIME')[1] + 7 repeat until redis.call('TIME')[1] + 0 > t"
link.sendall(encode(b"EVAL", busy, b"0"))
replies.readline()"""


def cause_errors(cluster, name, count, client=ERROR_CLIENT):
    argv = ["python3", "-c", CONNECT + client, cluster.node(name).address, REDIS, count, ADMIN]
    cluster.lab.client.run(argv, env={"REDISCLI_AUTH": cluster.admin_password}, timeout=300)


def wait_table_is_small(cluster, name):
    cluster.wait(lambda: len(cluster.info(name, "errorstats")) <= 20_000, 60, "Sentinel's INFO is small")


def info_commands(cluster, name):
    """Returns the arguments of each INFO in the slow log that is not from a Sentinel."""
    entries = re.findall(r"^INFO\n((?:[a-z_]+\n)*)\S+:\d+\n(.*)", cluster.redis(name, "SLOWLOG", "GET", -1), re.M)
    return {tuple(sections.split()) for sections, client in entries if not client.startswith("sentinel-")}


@pytest.mark.profiles("standard")
def test_distinct_script_errors_do_not_move_the_role(cluster):
    wait_ok(cluster)
    primary = cluster.wait_healthy()
    before = promotions(cluster, primary), cluster.run_id(primary)
    cause_errors(cluster, primary, 360_000)
    wait_table_is_small(cluster, primary)
    was_reset = cluster.log_lines(primary, WATCH_LOG, "sending CONFIG RESETSTAT")
    assert was_reset or "errorstat_ERRORSTATS_DISABLED" in cluster.info(primary, "errorstats")
    cluster.redis(primary, "SLOWLOG", "RESET")
    cluster.redis(primary, "CONFIG", "SET", "slowlog-max-len", 100_000, "slowlog-log-slower-than", 0)
    try:
        wait_ok(cluster)
        cluster.node(primary).run("redis-ha check", check=False)
        cluster.via_vip_retrying("SET", "after-errors", "1")
        commands = info_commands(cluster, primary)
    finally:
        cluster.redis(primary, "CONFIG", "SET", "slowlog-max-len", 128, "slowlog-log-slower-than", 10_000)
        cluster.redis(primary, "CONFIG", "RESETSTAT")
    assert (cluster.wait_healthy(), promotions(cluster, primary), cluster.run_id(primary)) == (primary, *before)
    assert any("persistence" in sections for sections in commands)
    for sections in commands:
        assert sections and not {"default", "all", "everything", "errorstats"} & set(sections)


@pytest.mark.profiles("standard")
def test_a_reset_that_meets_a_long_script_is_repeated(cluster):
    primary = cluster.wait_healthy()
    before = promotions(cluster, primary), cluster.run_id(primary)
    cause_errors(cluster, primary, 30_000, BUSY_CLIENT)
    wait_table_is_small(cluster, primary)
    wait_ok(cluster)
    assert (cluster.wait_healthy(), promotions(cluster, primary), cluster.run_id(primary)) == (primary, *before)


@pytest.mark.profiles("standard")
def test_a_denied_reset_is_logged_and_repeated_once_it_is_allowed(cluster):
    primary = cluster.wait_healthy()
    before = promotions(cluster, primary), cluster.run_id(primary)
    cluster.redis(primary, "ACL", "SETUSER", ADMIN, "-config|resetstat")
    try:
        cause_errors(cluster, primary, 30_000)
        if "errorstat_ERRORSTATS_DISABLED" not in cluster.info(primary, "errorstats"):
            cluster.wait(
                lambda: cluster.log_lines(primary, WATCH_LOG, "run CONFIG RESETSTAT yourself: NOPERM"),
                60,
                "redis-watch has logged the denial",
            )
    finally:
        cluster.redis(primary, "ACL", "SETUSER", ADMIN, "+@all")
    wait_table_is_small(cluster, primary)
    wait_ok(cluster)
    assert (cluster.wait_healthy(), promotions(cluster, primary), cluster.run_id(primary)) == (primary, *before)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients can make the reply to INFO as large as they like. That must not disturb the cluster."""

import re

import pytest

from cluster.helpers.example import REDIS, WATCH_LOG
from cluster.helpers.heartbeats import promotions
from cluster.helpers.topologies import wait_ok

# Up to Redis 7.2, INFO without a section has a line for each of these errors. 360,000 make it 18 MB long.
ERROR_CLIENT = """import os, socket, sys
def encode(*words):
    return b"*%d\\r\\n" % len(words) + b"".join(b"$%d\\r\\n%s\\r\\n" % (len(word), word) for word in words)
link = socket.create_connection((sys.argv[1], int(sys.argv[2])), 300)
replies = link.makefile("rb")
link.sendall(encode(b"AUTH", os.environ["REDISCLI_AUTH"].encode()))
assert replies.readline() == b"+OK\\r\\n"
script = b"return redis.error_reply(ARGV[1]..' failed')"
for first in range(0, int(sys.argv[3]), 1000):
    link.sendall(b"".join(encode(b"EVAL", script, b"0", b"job-%026d" % (first + i)) for i in range(1000)))
    assert all(replies.readline().startswith(b"-job-") for _ in range(1000))"""


def cause_errors(cluster, name, count):
    argv = ["python3", "-c", ERROR_CLIENT, cluster.node(name).address, REDIS, count]
    cluster.lab.client.run(argv, env={"REDISCLI_AUTH": cluster.example.password}, timeout=300)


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
    cluster.wait(lambda: len(cluster.info(primary, "errorstats")) <= 20_000, 60, "Sentinel's INFO is small")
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
def test_a_denied_reset_of_the_errors_is_logged_and_disturbs_nothing(cluster):
    primary = cluster.wait_healthy()
    before = promotions(cluster, primary), cluster.run_id(primary)
    cluster.redis(primary, "ACL", "SETUSER", "default", "-config|resetstat")
    try:
        cause_errors(cluster, primary, 30_000)
        if "errorstat_ERRORSTATS_DISABLED" not in cluster.info(primary, "errorstats"):
            cluster.wait(
                lambda: cluster.log_lines(primary, WATCH_LOG, "run CONFIG RESETSTAT yourself: NOPERM"),
                60,
                "redis-watch has logged the denial",
            )
    finally:
        cluster.redis(primary, "ACL", "SETUSER", "default", "+@all")
        cluster.redis(primary, "CONFIG", "RESETSTAT")
    wait_ok(cluster)
    assert (cluster.wait_healthy(), promotions(cluster, primary), cluster.run_id(primary)) == (primary, *before)

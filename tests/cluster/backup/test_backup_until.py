# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha backup --until` in the default cluster, as docs/runbooks/recovery.md describes it."""

import re
import time

import pytest

from cluster.helpers.backup_kit import BACKUPS, DATA, LONG, QUERY_FILE, show
from documents import commands
from valkey import SERVER, named

pytestmark = pytest.mark.profiles("durable")
GUIDE = "docs/runbooks/recovery.md"
FILL = "for i = 1, 500 do redis.call('SET', 'key:' .. i, ARGV[1]) end"
LOOKALIKE = "\r\n#TS:4000000000\r\n*1\r\n$8\r\nFLUSHALL\r\n"


@pytest.fixture
def node(cluster):
    """n2, whose AOF was rewritten a second ago, when the dataset was empty."""
    cluster.wait_healthy()
    cluster.via_vip_retrying("FLUSHALL")
    cluster.wait_replicated()
    rewrite(cluster)
    yield cluster.node("n2")
    assert cluster.node("n2").run(f"ls -d {DATA}/*.tmp", check=False).stdout == ""
    cluster.node("n2").run(f"rm -rf {BACKUPS} {DATA}/before-restore*")


def rewrite(cluster):
    cluster.wait(lambda: "started" in cluster.redis("n2", "BGREWRITEAOF"), 60, "a rewrite begins")
    cluster.wait(lambda: cluster.info("n2", "persistence")["aof_rewrite_in_progress"] == "0", 60, "it has ended")
    next_second()


def next_second():
    """Returns the second that has just begun. Redis's own clock lags by a tenth of one."""
    time.sleep(1.3 - time.time() % 1)
    return time.strftime("%F %T")


def back_up(node, until, code=0):
    args = ["backup", BACKUPS, "--until", until]
    result = show(node.name, args, node.run(["redis-ha", *args], check=False, timeout=LONG))
    assert result.returncode == code
    return result.stdout + result.stderr


def path_in(output):
    return re.search(rf"^{BACKUPS}/.*", output, re.M)[0]


def query(node, output, *command):
    return node.output(["sh", "-c", QUERY_FILE, "sh", path_in(output), *command])


def test_two_commands_undo_a_flushall(cluster, node):
    cluster.via_vip_retrying("EVAL", FILL, 0, "in the base")
    cluster.wait_replicated()
    rewrite(cluster)
    cluster.via_vip_retrying("SET", "last", "kept")
    cluster.via_vip_retrying("flushall", "async")
    cluster.via_vip_retrying("SET", "later", LOOKALIKE)
    cluster.wait_replicated()
    servers = cluster.server_processes()

    first, second = map(named, commands(GUIDE, "Undo a flush"))
    output = node.output(first, timeout=LONG)
    assert "501 keys" in output and re.search(r"omits the FLUSHALL at .*, and 1 later write[.]", output), output
    assert cluster.server_processes() == servers and cluster.via_vip_retrying("DBSIZE") == "1"
    node.run(second.replace(f"{BACKUPS}/FILE", path_in(output)), input="restore\n", timeout=LONG)
    assert cluster.via_vip_retrying("MGET", "key:500", "last", "later") == "in the base\nkept"
    assert cluster.via_vip_retrying("DBSIZE") == "501"


def test_a_script_with_a_flush_is_omitted_as_a_whole(cluster, node):
    assert "no FLUSHALL or FLUSHDB since its last rewrite" in back_up(node, "flush", code=1)
    cluster.via_vip_retrying("FLUSHDB")
    cluster.via_vip_retrying("EVAL", FILL, 0, "good")
    cluster.via_vip_retrying("EVAL", "redis.call('DEL', 'key:1') redis.call('FLUSHDB') redis.call('SET', 'a', 1)", 0)
    cluster.wait_replicated()
    output = back_up(node, "flush")
    assert "script with the FLUSHDB" in output and "2 other writes" in output and "1 earlier flush" in output
    assert (query(node, output, "DBSIZE"), query(node, output, "GET", "key:1")) == ("500", "good")


def test_a_wrong_del_is_repaired_without_losing_later_writes(cluster, node):
    cluster.via_vip_retrying("HSET", "KEY", "field", LOOKALIKE + "end")
    cluster.wait_replicated()
    moment = next_second()
    cluster.via_vip_retrying("DEL", "KEY")
    cluster.via_vip_retrying("SET", "later", "stays")
    cluster.wait_replicated()

    (command,) = map(named, commands(GUIDE, "Go back to a time"))
    output = node.output(re.sub("'.*'", f"'{moment}'", command), timeout=LONG)
    assert "omits 2 later writes" in output, output
    steps = "\n".join(map(named, commands(GUIDE, "Bring back some keys")))
    steps = re.sub("(chown|-u) redis ", rf"\1 {SERVER} ", steps)
    node.run("set -e\n" + steps.replace(f"{BACKUPS}/FILE", path_in(output)), timeout=60)
    assert cluster.via_vip_retrying("HSTRLEN", "KEY", "field") == str(len(LOOKALIKE) + 3)
    assert cluster.via_vip_retrying("GET", "later") == "stays"


def test_a_time_that_the_aof_does_not_reach_is_refused(cluster, node):
    cluster.via_vip_retrying("SET", "later", "omitted")
    cluster.wait_replicated()
    earliest = re.search(
        "the earliest time that this node's AOF reaches is '(.*?)'", back_up(node, "2020-01-01 00:00", 1)
    )
    assert node.output(["ls", "-A", BACKUPS]) == ""
    assert "of 0 keys" in back_up(node, earliest[1])
    assert "of 1 key " in back_up(node, next_second())
    assert "deleted: 0" in node.output(["redis-ha", "backup", BACKUPS, "--keep", "1"])
    assert "in the future" in back_up(node, "2100-01-01T00:00:00Z", code=1)
    assert "expected `flush`, or a time" in back_up(node, "2026-02-30 10:00:00", code=1)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the commands of the README, the end of the tutorial and several how-to guides.

All tests share the cluster that the tutorial creates, and leave it healthy.
"""

import re

import pytest

from cluster.setup_cluster import tutorial_cluster
from documents import commands

TUTORIAL = "docs/tutorial.md"
FLUSHALL = "docs/how-to/flushall.md"
MAINTENANCE = "docs/how-to/maintenance-mode.md"
SIZING = "docs/how-to/sizing.md"
DOCUMENTED_ADDRESS = "192.0.2.10"
BACKUPS = "/var/backups/redis"
KEYS = 200


@pytest.fixture(scope="module")
def backup_cluster(pytestconfig):
    with tutorial_cluster(pytestconfig, "guides") as cluster:
        yield cluster


def run(backup_cluster, *lines, node="n1"):
    """Runs documented commands in one shell with the lab's virtual IP, and returns their output."""
    script = "\n".join(["set -e", *lines]).replace(DOCUMENTED_ADDRESS, backup_cluster.address)
    return backup_cluster.shell(node, script).stdout


def confirmed(restore_command):
    """Adds the confirmation that `redis-ha restore` asks for."""
    return f"echo restore | {restore_command}"


def wait_until_ok(backup_cluster):
    backup_cluster.wait(lambda: backup_cluster.status()["state"] == "ok", 180, "redis-ha reports OK", every=0.5)


def accepts_writes(backup_cluster, node):
    """Returns true if the server acknowledges a write. A paused primary does not reply at all."""
    return backup_cluster.shell(node, f"timeout 2 redis-cli -h {backup_cluster.node(node).address} SET probe 1",
                      check=False).stdout == "OK\n"


def test_readme_setup_and_first_write(backup_cluster):
    setup, *first_write = commands("README.md", "Set up a cluster")
    assert [setup] == commands(TUTORIAL, "4. Configure Redis")
    wait_until_ok(backup_cluster)
    reply, status, *_ = run(backup_cluster, "unset REDISCLI_AUTH", *first_write).splitlines()
    assert reply == "OK"
    assert status.startswith("OK ")


def test_tutorial_key_survives_a_failover(backup_cluster):
    backup_cluster.redis(None, "DEL", "greeting")
    output = run(backup_cluster, "unset REDISCLI_AUTH", *commands(TUTORIAL, "5. Write a key"))
    assert output.split() == ["OK", "hello"]
    backup_cluster.wait(lambda: all(backup_cluster.redis(name, "GET", "greeting") == "hello" for name in backup_cluster.names),
              60, "the key is replicated")

    previous = backup_cluster.wait_healthy()
    run(backup_cluster, *commands(TUTORIAL, "7. Trigger a failover"), node=previous)
    backup_cluster.wait(lambda: backup_cluster.status()["primary"] not in (None, previous), 60, "a replica is promoted")
    primary = backup_cluster.wait_healthy()

    value, *history = run(backup_cluster, *commands(TUTORIAL, "8. Verify the result")).splitlines()
    assert value == "hello"
    assert any(previous in line and primary in line for line in history)


def test_sizing_commands(backup_cluster):
    backup_cluster.wait_healthy()
    memory = run(backup_cluster, *commands(SIZING, "Memory"))
    assert re.findall(r"^(\w+)_human:", memory, re.M) == ["used_memory", "used_memory_peak", "maxmemory"]

    offsets = run(backup_cluster, *commands(SIZING, "Replication backlog"))
    first, second = map(int, re.findall(r"^master_repl_offset:(\d+)", offsets, re.M))
    assert second >= first

    run(backup_cluster, *commands(SIZING, "Stop timeout"))
    assert 'timeout="300s"' in run(backup_cluster, """cibadmin -Q --xpath '//primitive[@id="redis"]//op[@name="stop"]'""")


def test_flushall_recovery_from_a_backup(backup_cluster):
    backup_cluster.wait_healthy()
    backup_cluster.write("backed-up", KEYS)
    run(backup_cluster, f"redis-ha backup {BACKUPS} --keep 1")
    backup_cluster.redis(None, "FLUSHALL")
    backup_cluster.wait(lambda: all(backup_cluster.count(name, "") == 0 for name in backup_cluster.names), 60, "all servers are empty")
    run(backup_cluster, f"redis-ha backup {BACKUPS} --keep 1")

    list_backups, restore = commands(FLUSHALL, "Recover from a backup")
    [good] = [name for name in run(backup_cluster, list_backups).split() if "-0keys-" not in name]
    run(backup_cluster, confirmed(restore.replace("FILE", good)))

    backup_cluster.wait_healthy()
    assert [backup_cluster.count(name, "backed-up") for name in backup_cluster.names] == [KEYS] * 3


def test_flushall_recovery_from_the_append_only_file(backup_cluster):
    backup_cluster.wait_healthy()
    backup_cluster.configure("appendonly yes")
    backup_cluster.set_everywhere("appendonly", "yes")

    def is_logging(name):
        info = backup_cluster.info(name)
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    backup_cluster.wait(lambda: all(map(is_logging, backup_cluster.names)), 60, "the first AOF is written")
    backup_cluster.write("logged", KEYS)
    backup_cluster.redis(None, "FLUSHALL")
    backup_cluster.write("later", 1)

    create, enter, copy, find, truncate, start, count, save, restore = commands(
        FLUSHALL, "Recover from the append-only file")
    file, offset, _ = run(backup_cluster, create, enter, copy, find).splitlines()[-1].split(":")
    run(backup_cluster, enter, truncate.replace("OFFSET", offset).replace("FILE", file), start)
    backup_cluster.wait(lambda: run(backup_cluster, enter, count), 60, "the temporary server has loaded the file")
    run(backup_cluster, enter, save, confirmed(restore))

    backup_cluster.wait_healthy()
    assert [backup_cluster.count(name, "logged") for name in backup_cluster.names] == [KEYS] * 3
    assert backup_cluster.count(None, "later") == 0


def test_maintenance_mode_allows_writes_until_the_cluster_is_stopped(backup_cluster):
    primary = backup_cluster.wait_healthy()
    servers = backup_cluster.run_ids()
    run(backup_cluster, *commands(MAINTENANCE, "Enter maintenance mode"))
    backup_cluster.wait(lambda: "maintenance" in backup_cluster.shell("n1", "redis-ha", check=False).stdout.lower(),
              60, "redis-ha reports maintenance mode", every=0.5)
    assert accepts_writes(backup_cluster, primary)

    run(backup_cluster, "pcs cluster stop --force", node=primary)
    backup_cluster.wait(lambda: not accepts_writes(backup_cluster, primary), 60, "the primary pauses writes")

    run(backup_cluster, "pcs cluster start --wait", node=primary)
    run(backup_cluster, *commands(MAINTENANCE, "Leave maintenance mode"))
    backup_cluster.wait(lambda: accepts_writes(backup_cluster, backup_cluster.wait_healthy()), 120, "writes resume")
    assert backup_cluster.run_ids()[backup_cluster.wait_healthy()] in servers.values()

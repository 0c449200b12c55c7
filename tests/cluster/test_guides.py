# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the commands of the README, the end of the tutorial and several how-to guides.

All tests share the cluster that the tutorial creates, and leave it healthy.
"""

import re

import pytest

from cluster.readme_cluster import readme_cluster
from documents import commands

TUTORIAL = "docs/tutorial.md"
FLUSHALL = "docs/how-to/flushall.md"
MAINTENANCE = "docs/how-to/maintenance-mode.md"
SIZING = "docs/how-to/sizing.md"
DOCUMENTED_ADDRESS = "192.0.2.10"
BACKUPS = "/var/backups/redis"
KEYS = 200


@pytest.fixture(scope="module")
def site(pytestconfig):
    with readme_cluster(pytestconfig, "guides") as cluster:
        yield cluster


def run(site, *lines, node="n1"):
    """Runs documented commands in one shell with the lab's virtual IP, and returns their output."""
    script = "\n".join(["set -e", *lines]).replace(DOCUMENTED_ADDRESS, site.address)
    return site.shell(node, script).stdout


def confirmed(restore_command):
    """Adds the confirmation that `redis-ha restore` asks for."""
    return f"echo restore | {restore_command}"


def wait_until_ok(site):
    site.wait(lambda: site.status()["state"] == "ok", 180, "redis-ha reports OK", every=0.5)


def accepts_writes(site, node):
    """Returns true if the server acknowledges a write. A paused primary does not reply at all."""
    return site.shell(node, f"timeout 2 redis-cli -h {site.node(node).address} SET probe 1",
                      check=False).stdout == "OK\n"


def test_readme_setup_and_first_write(site):
    setup, *first_write = commands("README.md", "Set up a cluster")
    assert [setup] == commands(TUTORIAL, "4. Configure Redis")
    wait_until_ok(site)
    reply, status, *_ = run(site, "unset REDISCLI_AUTH", *first_write).splitlines()
    assert reply == "OK"
    assert status.startswith("OK ")


def test_tutorial_key_survives_a_failover(site):
    site.redis(None, "DEL", "greeting")
    output = run(site, "unset REDISCLI_AUTH", *commands(TUTORIAL, "5. Write a key"))
    assert output.split() == ["OK", "hello"]
    site.wait(lambda: all(site.redis(name, "GET", "greeting") == "hello" for name in site.names),
              60, "the key is replicated")

    previous = site.wait_healthy()
    run(site, *commands(TUTORIAL, "7. Trigger a failover"), node=previous)
    site.wait(lambda: site.status()["primary"] not in (None, previous), 60, "a replica is promoted")
    primary = site.wait_healthy()

    value, *history = run(site, *commands(TUTORIAL, "8. Verify the result")).splitlines()
    assert value == "hello"
    assert any(previous in line and primary in line for line in history)


def test_sizing_commands(site):
    site.wait_healthy()
    memory = run(site, *commands(SIZING, "Memory"))
    assert re.findall(r"^(\w+)_human:", memory, re.M) == ["used_memory", "used_memory_peak", "maxmemory"]

    offsets = run(site, *commands(SIZING, "Replication backlog"))
    first, second = map(int, re.findall(r"^master_repl_offset:(\d+)", offsets, re.M))
    assert second >= first

    run(site, *commands(SIZING, "Stop timeout"))
    assert 'timeout="300s"' in run(site, """cibadmin -Q --xpath '//primitive[@id="redis"]//op[@name="stop"]'""")


def test_flushall_recovery_from_a_backup(site):
    site.wait_healthy()
    site.write("backed-up", KEYS)
    run(site, f"redis-ha backup {BACKUPS} --keep 1")
    site.redis(None, "FLUSHALL")
    site.wait(lambda: all(site.count(name, "") == 0 for name in site.names), 60, "all servers are empty")
    run(site, f"redis-ha backup {BACKUPS} --keep 1")

    list_backups, restore = commands(FLUSHALL, "Recover from a backup")
    [good] = [name for name in run(site, list_backups).split() if "-0keys-" not in name]
    run(site, confirmed(restore.replace("FILE", good)))

    site.wait_healthy()
    assert [site.count(name, "backed-up") for name in site.names] == [KEYS] * 3


def test_flushall_recovery_from_the_append_only_file(site):
    site.wait_healthy()
    site.configure("appendonly yes")
    site.set_everywhere("appendonly", "yes")

    def is_logging(name):
        info = site.info(name)
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    site.wait(lambda: all(map(is_logging, site.names)), 60, "the first AOF is written")
    site.write("logged", KEYS)
    site.redis(None, "FLUSHALL")
    site.write("later", 1)

    create, enter, copy, find, truncate, start, count, save, restore = commands(
        FLUSHALL, "Recover from the append-only file")
    file, offset, _ = run(site, create, enter, copy, find).splitlines()[-1].split(":")
    run(site, enter, truncate.replace("OFFSET", offset).replace("FILE", file), start)
    site.wait(lambda: run(site, enter, count), 60, "the temporary server has loaded the file")
    run(site, enter, save, confirmed(restore))

    site.wait_healthy()
    assert [site.count(name, "logged") for name in site.names] == [KEYS] * 3
    assert site.count(None, "later") == 0


def test_maintenance_mode_allows_writes_until_the_cluster_is_stopped(site):
    primary = site.wait_healthy()
    servers = site.run_ids()
    run(site, *commands(MAINTENANCE, "Enter maintenance mode"))
    site.wait(lambda: "maintenance" in site.shell("n1", "redis-ha", check=False).stdout.lower(),
              60, "redis-ha reports maintenance mode", every=0.5)
    assert accepts_writes(site, primary)

    run(site, "pcs cluster stop --force", node=primary)
    site.wait(lambda: not accepts_writes(site, primary), 60, "the primary pauses writes")

    run(site, "pcs cluster start --wait", node=primary)
    run(site, *commands(MAINTENANCE, "Leave maintenance mode"))
    site.wait(lambda: accepts_writes(site, site.wait_healthy()), 120, "writes resume")
    assert site.run_ids()[site.wait_healthy()] in servers.values()

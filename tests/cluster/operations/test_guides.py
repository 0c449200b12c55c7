# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the commands of the README, the end of the tutorial and several how-to guides.

All tests share the cluster that the tutorial creates, and leave it healthy.
"""

import re

import pytest

from cluster.helpers.operator_session import lines_missing_from, matches_sample
from cluster.helpers.setup_cluster import tutorial_cluster
from documents import commands, sample_output

TUTORIAL = "docs/tutorial.md"
FLUSHALL = "docs/runbooks/recovery.md"
MAINTENANCE = "docs/runbooks/operations.md"
OCF_TESTER = "docs/setup.md"
SIZING = "docs/setup.md"
DOCUMENTED_ADDRESS = "192.0.2.10"
BACKUPS = "/var/backups/redis"
KEYS = 200


@pytest.fixture(scope="module")
def tutorial(pytestconfig):
    with tutorial_cluster(pytestconfig, "guides") as cluster:
        yield cluster


def run(tutorial, *lines, node="n1"):
    """Runs documented commands in one shell with the lab's virtual IP, and returns their output."""
    script = "\n".join(["set -e", *lines]).replace(DOCUMENTED_ADDRESS, tutorial.address)
    return tutorial.shell(node, script).stdout


def confirmed(restore_command):
    """Adds the confirmation that `redis-ha restore` asks for."""
    return f"echo restore | {restore_command}"


def accepts_writes(tutorial, node):
    """Returns true if the server acknowledges a write. A paused primary does not reply at all."""
    command = f"timeout 2 redis-cli -h {tutorial.node(node).address} SET probe 1"
    return tutorial.shell(node, command, check=False).stdout == "OK\n"


def wait_for_status(tutorial, command, sample):
    """Waits until the status is like the sample. The Sentinels agree only some time after the state is OK."""
    sample = sample.removesuffix("  ...\n")
    tutorial.wait(lambda: matches_sample(run(tutorial, command), sample), 60, "the status is like the sample", every=1)


def without_crash_figures(history):
    """Removes the downtime and the loss of a crash, whose wording depends on what the servers could tell."""
    return re.sub(r"(-> n\d) .*(Redis on n\d crashed)", r"\1 \2", history)


def test_readme_setup_and_first_write(tutorial):
    setup, *first_write = commands("README.md", "Set up a cluster")
    assert [setup] == commands(TUTORIAL, "4. Configure Redis")
    tutorial.wait_ok()
    reply, status = run(tutorial, "unset REDISCLI_AUTH", *first_write).split("\n", 1)
    assert reply == "OK"
    assert status.startswith("OK ")
    wait_for_status(tutorial, first_write[-1], *sample_output("README.md", "Set up a cluster"))

    home = ("docs/index.md", "What a cluster looks like")
    wait_for_status(tutorial, *commands(*home), *sample_output(*home))


def check_and_switch_over(tutorial):
    heading = "6. Check the cluster and switch over"
    status, check, switchover = commands(TUTORIAL, heading)
    status_sample, check_sample, switchover_sample = sample_output(TUTORIAL, heading)
    tutorial.wait_ok()
    tutorial.settle()
    wait_for_status(tutorial, status, status_sample)
    # The number of warnings depends on the host, and a warning makes the exit code 1.
    summary = tutorial.shell("n1", check, check=False).stdout.splitlines()[-1]
    assert summary.startswith("0 errors, ")
    assert lines_missing_from(summary.replace(" warning,", " warnings,"), check_sample) == []
    assert lines_missing_from(run(tutorial, switchover), switchover_sample) == []
    tutorial.settle()


def test_tutorial_key_survives_a_failover(tutorial):
    tutorial.redis(None, "DEL", "greeting")
    output = run(tutorial, "unset REDISCLI_AUTH", *commands(TUTORIAL, "5. Write a key"))
    assert [output] == sample_output(TUTORIAL, "5. Write a key") == ["OK\nhello\n"]
    tutorial.wait(
        lambda: all(tutorial.redis(name, "GET", "greeting") == "hello" for name in tutorial.names),
        60,
        "the key is replicated",
    )
    check_and_switch_over(tutorial)

    previous = tutorial.wait_healthy()
    run(tutorial, *commands(TUTORIAL, "7. Trigger a failover"), node=previous)
    tutorial.wait(lambda: tutorial.status()["primary"] not in (None, previous), 60, "a replica is promoted")
    primary = tutorial.wait_healthy()

    output = run(tutorial, *commands(TUTORIAL, "8. Verify the result"))
    (sample,) = sample_output(TUTORIAL, "8. Verify the result")
    assert lines_missing_from(without_crash_figures(output), without_crash_figures(sample)) == []
    value, *history = output.splitlines()
    assert value == "hello"
    assert any(previous in line and primary in line for line in history)


def test_a_client_is_found_by_the_port_that_redis_shows(tutorial):
    (command,) = commands("docs/clients.md", "Find a client's real address")
    primary = tutorial.wait_healthy()
    with tutorial.lab.client.popen(
        ["redis-cli", "-h", tutorial.address, "BLPOP", "found", "120"], env={"REDISCLI_AUTH": tutorial.password}
    ):
        port = tutorial.wait(
            lambda: re.findall(r" addr=\S+:(\d+) .*cmd=blpop", tutorial.redis(primary, "CLIENT", "LIST")),
            30,
            "the client is blocked",
        )[0]
        found = run(tutorial, command.replace("PORT", port), node=tutorial.vip_node()).split()
        tutorial.redis(None, "RPUSH", "found", "1")
    assert len(found) == 1 and f"{tutorial.lab.client.address}:" in found[0]


def test_ocf_tester_passes_beside_a_running_cluster(tutorial):
    tutorial.wait_ok()
    before = tutorial.server_processes()
    testers = commands(OCF_TESTER, "Run the tests")
    output = run(tutorial, *commands(OCF_TESTER, "Prepare the files"), *testers, *commands(OCF_TESTER, "Clean up"))
    assert output.count("passed all tests") == len(testers) == 4
    assert (tutorial.server_processes(), tutorial.status()["state"]) == (before, "ok")


def test_sizing_commands(tutorial):
    tutorial.wait_healthy()
    memory = run(tutorial, *commands(SIZING, "Memory"))
    assert re.findall(r"^(\w+)_human:", memory, re.M) == ["used_memory", "used_memory_peak", "maxmemory"]

    offsets = run(tutorial, *commands(SIZING, "Replication backlog"))
    first, second = map(int, re.findall(r"^master_repl_offset:(\d+)", offsets, re.M))
    assert second >= first

    run(tutorial, *commands(SIZING, "Stop timeout"))
    assert 'timeout="300s"' in run(tutorial, """cibadmin -Q --xpath '//primitive[@id="redis"]//op[@name="stop"]'""")


def test_flushall_recovery_from_a_backup(tutorial):
    tutorial.wait_healthy()
    tutorial.write("backed-up", KEYS)
    run(tutorial, f"redis-ha backup {BACKUPS} --keep 1")
    tutorial.redis(None, "FLUSHALL")
    tutorial.wait(lambda: all(tutorial.count(name, "") == 0 for name in tutorial.names), 60, "all servers are empty")
    run(tutorial, f"redis-ha backup {BACKUPS} --keep 1")

    list_backups, restore = commands(FLUSHALL, "Recover from a backup")
    [good] = [name for name in run(tutorial, list_backups).split() if "-0keys-" not in name]
    run(tutorial, confirmed(restore.replace("FILE", good)))

    tutorial.wait_healthy()
    assert [tutorial.count(name, "backed-up") for name in tutorial.names] == [KEYS] * 3


def test_flushall_recovery_from_the_append_only_file(tutorial):
    tutorial.wait_healthy()
    tutorial.configure("appendonly yes")
    tutorial.set_everywhere("appendonly", "yes")

    def is_logging(name):
        info = tutorial.info(name)
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    tutorial.wait(lambda: all(map(is_logging, tutorial.names)), 60, "the first AOF is written")
    tutorial.write("logged", KEYS)
    tutorial.redis(None, "FLUSHALL")
    tutorial.write("later", 1)

    back_up, restore = commands(FLUSHALL, "Undo a flush")
    file = re.search(rf"^{BACKUPS}/(.*)", run(tutorial, back_up), re.M)[1]
    run(tutorial, confirmed(restore.replace("FILE", file)))

    tutorial.wait_healthy()
    assert [tutorial.count(name, "logged") for name in tutorial.names] == [KEYS] * 3
    assert tutorial.count(None, "later") == 0


def test_maintenance_mode_allows_writes_until_the_cluster_is_stopped(tutorial):
    primary = tutorial.wait_healthy()
    servers = tutorial.run_ids()
    run(tutorial, *commands(MAINTENANCE, "Enter maintenance mode"))
    tutorial.wait(
        lambda: "maintenance" in tutorial.shell("n1", "redis-ha", check=False).stdout.lower(),
        60,
        "redis-ha reports maintenance mode",
        every=0.5,
    )
    assert accepts_writes(tutorial, primary)

    run(tutorial, "pcs cluster stop --force", node=primary)
    tutorial.wait(lambda: not accepts_writes(tutorial, primary), 60, "the primary pauses writes")

    run(tutorial, "pcs cluster start --wait", node=primary)
    run(tutorial, *commands(MAINTENANCE, "Leave maintenance mode"))
    tutorial.wait(lambda: accepts_writes(tutorial, tutorial.wait_healthy()), 120, "writes resume")
    assert tutorial.run_ids()[tutorial.wait_healthy()] in servers.values()

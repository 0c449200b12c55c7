# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha switchover` picks the most up-to-date replica, and prints only what it has verified.

n1 is the primary at the start of each test. n2 and n3 have the same replica-priority, so n2 is the
default target while both are caught up.
"""

import base64
import re
from contextlib import contextmanager
from pathlib import Path

from cluster.helpers.findings import report
from compiler import shared_library

LAG_IN_MB = r"replication lag \d+ MB"


@contextmanager
def lagging(backup_cluster, name):
    """Keeps a replica connected but about 30 MB behind, by slowing down its replication link."""
    primary = backup_cluster.node("n1")
    rule = (
        f"ip daddr {backup_cluster.node(name).address} tcp sport {backup_cluster.redis_port} meta length > 500"
        " limit rate over 200 kbytes/second burst 200 kbytes drop"
    )
    primary.run(
        ["nft", "-f", "-"], input=f"table inet slow {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}"
    )
    try:
        backup_cluster.redis("n1", "-r", 3000, "SET", "large", "x" * 10000)
        (other,) = {"n2", "n3"} - {name}
        written = backup_cluster.offset("n1")
        backup_cluster.wait(lambda: backup_cluster.offset(other) >= written, 60, f"{other} has caught up")
        yield
    finally:
        primary.run("nft delete table inet slow")


def switchover(backup_cluster, *arguments):
    result = backup_cluster.command("n1", "switchover", *arguments)
    assert result.returncode == 0
    return result.stdout


def test_dry_run_chooses_the_replica_that_is_caught_up(backup_cluster):
    slow, fast = "n2", "n3"
    with lagging(backup_cluster, slow):
        output = switchover(backup_cluster, "--dry-run")
        assert f"Switchover target: {fast} " in output
        assert re.search(rf"^  {slow}: {LAG_IN_MB}$", output, re.M)

        output = switchover(backup_cluster, "--dry-run", slow)
        assert re.search(rf"Switchover target: {slow} \({LAG_IN_MB}\)", output)
        assert f"Note: {slow} must catch up first." in output
    assert backup_cluster.promoted() == "n1"


def test_switchover_avoids_the_lagging_replica_and_lists_the_result(backup_cluster):
    with lagging(backup_cluster, "n2"):
        plan, _, result = switchover(backup_cluster).partition("n3 is now the primary.\n")
    assert "Switchover target: n3 " in plan and re.search(rf"^  n2: {LAG_IN_MB}$", plan, re.M)
    assert backup_cluster.info("n3")["role"] == "master"
    assert re.findall(r"^  (n\d): ", result, re.M) == ["n1", "n2"]
    assert "nothing was lost" in result


@contextmanager
def priority_of_n3(backup_cluster, priority):
    """The agent reads replica-priority from redis.conf when it starts the server."""

    def restart():
        assert backup_cluster.command("n1", "restart", "n3").returncode == 0
        backup_cluster.wait_replicated()

    try:
        with backup_cluster.configured_with(f"replica-priority {priority}", ["n3"]):
            restart()
            yield
    finally:
        restart()


def test_priority_decides_only_between_equally_up_to_date_replicas(backup_cluster):
    with priority_of_n3(backup_cluster, 10):
        assert "Switchover target: n3 " in switchover(backup_cluster, "--dry-run")
        with lagging(backup_cluster, "n3"):
            assert "Switchover target: n2 " in switchover(backup_cluster, "--dry-run")


def test_replica_with_priority_0_is_never_the_target(backup_cluster):
    with priority_of_n3(backup_cluster, 0), lagging(backup_cluster, "n2"):
        output = switchover(backup_cluster, "--dry-run")
    assert re.search(rf"Switchover target: n2 \({LAG_IN_MB}\)", output)
    assert re.search(r"^  n3: .*, replica-priority 0$", output, re.M)


def test_replica_that_cannot_connect_to_the_new_primary_is_reported(backup_cluster):
    """n2 keeps its link to the old primary, but cannot authenticate to the new one."""
    backup_cluster.redis("n2", "CONFIG", "SET", "masterauth", "wrong")
    try:
        result = switchover(backup_cluster, "n3").partition("n3 is now the primary.\n")[2]
    finally:
        backup_cluster.redis("n2", "CONFIG", "SET", "masterauth", backup_cluster.admin_password)
    assert "  n2: not replicating\n" in result
    assert re.search(r"^  n1: (caught up, )?replication lag \d+ B$", result, re.M)


@contextmanager
def skewed(node, seconds, directory):
    """Shifts the clock of every program that starts on the node, such as `redis-ha` and the self-check."""
    built, library = directory / "library.so", "/usr/lib/skewed_time.so"
    source = Path(__file__).with_name("skewed_time.c")
    shared_library(built, source, f"-DSKEW_S={seconds}")
    node.run(f"base64 -d >{library}", input=base64.encodebytes(built.read_bytes()).decode())
    node.write("/etc/ld.so.preload", f"{library}\n", 0o644)
    try:
        yield
    finally:
        node.run(["rm", "/etc/ld.so.preload", library])


def test_the_role_moves_to_or_from_a_skewed_clock_only_by_force(backup_cluster, tmp_path):
    def refusal(*arguments):
        result = backup_cluster.command(*arguments)
        assert result.returncode == 1 and "[clock-skew]" in result.stderr, result
        return result.stderr

    with skewed(backup_cluster.node("n1"), -3600, tmp_path):
        assert re.search(r"The clock of n1 is \d+ s behind .* too early", refusal("n3", "switchover"))
        refusal("n3", "restart")
    with skewed(backup_cluster.node("n2"), 3600, tmp_path):
        for name in ("n1", "n2"):
            findings = report(backup_cluster, name, "check")["findings"]
            assert [finding["node"] for finding in findings if finding["id"] == "clock-skew"] == ["n2"]
            assert "instead, run:\nredis-ha switchover n3" in refusal(name, "switchover", "n2")
        refusal("n2", "restore", backup_cluster.make_backup("n2"))
        assert "Switchover target: n3 " in switchover(backup_cluster, "--dry-run")
        assert backup_cluster.promoted() == "n1"

        result = switchover(backup_cluster, "n2", "--force")
        assert "n2 is now the primary" in result and "was lost" not in result

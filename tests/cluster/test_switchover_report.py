# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha switchover` picks the most up-to-date replica, and prints only what it has verified.

n1 is the primary at the start of each test. n2 and n3 have the same replica-priority, so n2 is the
default target while both are caught up.
"""

import re
from contextlib import contextmanager

import pytest

LAG_IN_MB = r"replication lag \d+ MB"


@contextmanager
def lagging(site, name):
    """Keeps a replica connected but about 30 MB behind, by slowing down its replication link."""
    primary = site.node("n1")
    rule = (f"ip daddr {site.node(name).address} tcp sport {site.redis_port} meta length > 500"
            " limit rate over 200 kbytes/second burst 200 kbytes drop")
    primary.run(["nft", "-f", "-"],
                input=f"table inet slow {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}")
    try:
        site.redis("n1", "-r", 3000, "SET", "large", "x" * 10000)
        (other,) = {"n2", "n3"} - {name}
        written = site.offset("n1")
        site.wait(lambda: site.offset(other) >= written, 60, f"{other} has caught up")
        yield
    finally:
        primary.run("nft delete table inet slow")


def switchover(site, *arguments):
    result = site.command("n1", "switchover", *arguments)
    assert result.returncode == 0
    return result.stdout


@pytest.mark.parametrize("slow, fast", [("n2", "n3"), ("n3", "n2")])
def test_dry_run_chooses_the_replica_that_is_caught_up(site, slow, fast):
    with lagging(site, slow):
        output = switchover(site, "--dry-run")
        assert f"Switchover target: {fast} " in output
        assert re.search(rf"^  {slow}: {LAG_IN_MB}$", output, re.M)

        output = switchover(site, "--dry-run", slow)
        assert re.search(rf"Switchover target: {slow} \({LAG_IN_MB}\)", output)
        assert f"Note: writes will be paused while {slow} " in output
    assert site.promoted() == "n1"


def test_switchover_avoids_the_lagging_replica_and_lists_the_result(site):
    with lagging(site, "n2"):
        plan, _, result = switchover(site).partition("n3 is now the primary.\n")
    assert "Switchover target: n3 " in plan and re.search(rf"^  n2: {LAG_IN_MB}$", plan, re.M)
    assert site.info("n3")["role"] == "master"
    assert re.findall(r"^  (n\d): ", result, re.M) == ["n1", "n2"]
    assert "nothing was lost" in result


@contextmanager
def priority_of_n3(site, priority):
    """The agent reads replica-priority from redis.conf when it starts the server."""
    def restart():
        assert site.command("n1", "restart", "n3").returncode == 0
        site.wait_replicated()

    try:
        with site.configured_with(f"replica-priority {priority}", ["n3"]):
            restart()
            yield
    finally:
        restart()


def test_priority_decides_only_between_equally_up_to_date_replicas(site):
    with priority_of_n3(site, 10):
        assert "Switchover target: n3 " in switchover(site, "--dry-run")
        with lagging(site, "n3"):
            assert "Switchover target: n2 " in switchover(site, "--dry-run")


def test_replica_with_priority_0_is_never_the_target(site):
    with priority_of_n3(site, 0), lagging(site, "n2"):
        output = switchover(site, "--dry-run")
    assert re.search(rf"Switchover target: n2 \({LAG_IN_MB}\)", output)
    assert re.search(r"^  n3: .*, replica-priority 0$", output, re.M)


def test_replica_that_cannot_connect_to_the_new_primary_is_reported(site):
    """n2 keeps its link to the old primary, but cannot authenticate to the new one."""
    site.redis("n2", "CONFIG", "SET", "masterauth", "wrong")
    try:
        result = switchover(site, "n3").partition("n3 is now the primary.\n")[2]
    finally:
        site.redis("n2", "CONFIG", "SET", "masterauth", site.example.password)
    assert "  n2: not replicating\n" in result
    assert re.search(r"^  n1: (caught up, )?replication lag \d+ B$", result, re.M)

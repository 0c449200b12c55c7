# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha switchover` picks the most up-to-date replica, and prints only what it has verified.

n1 is the primary at the start of each test. n2 and n3 have the same replica-priority, so n2 is the
default target while both are caught up.
"""

import re
from contextlib import contextmanager

import pytest

CAUGHT_UP = "caught up, replication lag 0 B"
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


def test_priority_decides_only_between_equally_up_to_date_replicas(site):
    def set_priority(value):
        site.redis("n3", "CONFIG", "SET", "replica-priority", value)

    def wait_for(text):
        site.wait(lambda: text in switchover(site, "--dry-run"), 30, f"the dry run prints '{text}'")

    try:
        set_priority(10)
        wait_for(f"Switchover target: n3 ({CAUGHT_UP})")
        with lagging(site, "n3"):
            assert "Switchover target: n2 " in switchover(site, "--dry-run")
        set_priority(0)
        wait_for(f"n3: {CAUGHT_UP}, replica-priority 0")
        with lagging(site, "n2"):
            assert re.search(rf"Switchover target: n2 \({LAG_IN_MB}\)", switchover(site, "--dry-run"))
    finally:
        set_priority(100)


def test_replica_that_cannot_connect_to_the_new_primary_is_reported(site):
    """n2 keeps its link to the old primary, but cannot authenticate to the new one."""
    site.redis("n2", "CONFIG", "SET", "masterauth", "wrong")
    try:
        result = switchover(site, "n3").partition("n3 is now the primary.\n")[2]
    finally:
        site.redis("n2", "CONFIG", "SET", "masterauth", site.example.password)
    assert "  n2: not replicating\n" in result
    assert re.search(r"^  n1: (caught up, )?replication lag \d+ B$", result, re.M)

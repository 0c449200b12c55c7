# SPDX-License-Identifier: GPL-2.0-or-later
"""A script that runs for longer than repl-timeout breaks the replication links."""

import time

import pytest

from cluster.helpers.synchronous_kit import wait_counted
from cluster.helpers.users import ADMIN
from lua import busy_loop

SCRIPT = f"{busy_loop(22)} return 'done'"


def full_syncs(cluster, primary):
    return int(cluster.info(primary, "stats")["sync_full"])


@pytest.mark.release
@pytest.mark.profiles("durable")  # A Sentinel would kill a read-only script.
def test_replicas_return_when_the_script_ends(cluster, report_figure):
    """They neither back off, as after failed full syncs, nor need a full sync."""
    primary = wait_counted(cluster)
    replicas, before, states = cluster.replicas(), full_syncs(cluster, primary), set()
    reply = cluster.lab.client.output(
        ["redis-cli", "-h", cluster.host_of(primary), "EVAL", SCRIPT, "0"],
        env={"REDISCLI_AUTH": cluster.example.password},
        timeout=90,
    )
    ended = time.monotonic()
    assert reply == "done"

    def have_returned():
        states.update(reason for *_, reason in cluster.failures())
        return all(cluster.is_linked(name, primary) for name in replicas)

    cluster.wait(have_returned, 60, "the replicas have returned")
    cluster.via_vip_retrying("SET", "after-script", "1")
    report_figure(f"a write was confirmed {time.monotonic() - ended:.1f} s after a script of 22 s")
    assert [reason for reason in states if "full sync" in reason or "full-sync" in reason] == []
    assert (wait_counted(cluster), full_syncs(cluster, primary)) == (primary, before)


@pytest.mark.profiles("durable")
def test_link_without_offsets_is_replaced(cluster):
    """The ACL stands for a script that ends between a replica's PSYNC and its SYNC."""
    primary = wait_counted(cluster)
    before = full_syncs(cluster, primary)
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", 3_000_000 // int(cluster.redis(primary, "DBSIZE")))
    cluster.redis(primary, "ACL", "SETUSER", ADMIN, "-psync")
    cluster.redis(primary, "CLIENT", "KILL", "TYPE", "replica")
    cluster.wait(lambda: full_syncs(cluster, primary) >= before + 2, 30, "both replicas have sent SYNC")
    cluster.redis(primary, "ACL", "SETUSER", ADMIN, "+@all")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", 0)
    assert wait_counted(cluster) == primary
    cluster.wait_replicated()

# SPDX-License-Identifier: GPL-2.0-or-later
"""The kernel makes the primary wait for memory, as swap or MemoryHigh would, instead of killing it."""

import time
from contextlib import contextmanager

import pytest

from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.load import connect

STALL_S = 6  # This is three times the longest down_after of a profile.

pytestmark = pytest.mark.topologies("limited")


@contextmanager
def stalled(cluster, primary):
    """The primary waits for the memory of a large value, and the context begins once the status says so."""
    cluster.discard_after_test()
    other = cluster.replicas()[0]
    with connect(cluster) as connection:
        assert connection.call("SET", "small", "value")
        with cluster.node(primary).exhausted_memory(cluster.pid(primary)):
            connection.send("SETRANGE", "large", "30000000", "end")
            wait_finding(cluster, other, "memory-stall", on=primary, state="down", deadline=20)
            yield other
        assert connection.read() == 30000003


@pytest.mark.profiles("fast", "durable")
def test_a_primary_that_waits_for_memory_is_not_taken_for_hung(cluster):
    primary, processes = cluster.wait_healthy(), cluster.server_processes()
    with stalled(cluster, primary) as other:
        stays = time.monotonic() + STALL_S
        while time.monotonic() < stays:
            assert {"memory-stall", "disk-stalled"} & set(finding_ids(cluster, other)) == {"memory-stall"}
    wait_finding(cluster, other, "memory-short", on=primary, state="ok")
    assert (cluster.promoted(), cluster.server_processes()) == (primary, processes)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the agent with a server that rejects writes because it cannot save its data."""

import pytest

import ocf
from observer.resp import Refused


@pytest.fixture
def unsaved(pair, until):
    """A primary and its replica whose last save failed because their data directories are read-only."""
    both = pair("save 3600 1")
    for one in both:
        until(lambda one=one: one.info()["rdb_bgsave_in_progress"] == "0", "no full sync is in progress")
        one.directory.chmod(0o555)
        one.call("BGSAVE")
        until(lambda one=one: one.info()["rdb_last_bgsave_status"] == "err", "the save has failed")
    return both


def test_failed_save_is_reported_in_both_roles(unsaved, until):
    primary, replica = unsaved
    with pytest.raises(Refused, match="MISCONF"):
        primary.call("SET", "key", "value")
    for one, code in ((primary, ocf.DEGRADED_PROMOTED), (replica, ocf.DEGRADED)):
        reason = one.monitor(code).reason
        assert reason.startswith("[save-denied]") and f" write to {one.directory}: Permission" in reason
        one.directory.chmod(0o755)
        if one is primary:  # Redis has not retried yet, and the disk is not full.
            assert one.monitor(code).reason.startswith("[save-failed]")
        one.call("BGSAVE")
        until(lambda one=one: one.info()["rdb_last_bgsave_status"] == "ok", "the save has succeeded")
    primary.monitor(ocf.RUNNING_PROMOTED)
    replica.monitor()

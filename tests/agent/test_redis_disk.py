# SPDX-License-Identifier: GPL-2.0-or-later
"""ocf:redis-ha:redis beside a server that cannot save its data, and so takes no writes."""

import pytest

import ocf
from observer.resp import Refused


@pytest.fixture
def unsaved(pair, until):
    """A primary and its replica after a save that failed, since they may not write into their folders."""
    both = pair("save 3600 1")
    for one in both:
        until(lambda one=one: one.info()["rdb_bgsave_in_progress"] == "0", "no copy to the replica is under way")
        one.folder.chmod(0o555)
        one.call("BGSAVE")
        until(lambda one=one: one.info()["rdb_last_bgsave_status"] == "err", "the save has failed")
    return both


def test_a_server_that_cannot_save_says_so_whatever_its_role(unsaved, until):
    primary, replica = unsaved
    with pytest.raises(Refused, match="MISCONF"):
        primary.call("SET", "key", "value")
    for one, code in ((primary, ocf.DEGRADED_PROMOTED), (replica, ocf.DEGRADED)):
        reason = one.monitor(code).reason
        assert reason.startswith("let user ") and f" write to {one.folder} (Permission" in reason
        one.folder.chmod(0o755)
        if one is primary:  # Redis has not tried again, and the disk is not full
            assert one.monitor(code).reason.startswith("see its log for why")
        one.call("BGSAVE")
        until(lambda one=one: one.info()["rdb_last_bgsave_status"] == "ok", "the save has succeeded")
    primary.monitor(ocf.RUNNING_PROMOTED)
    replica.monitor()

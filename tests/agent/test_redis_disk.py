# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the agent with a server that cannot save its data."""

from pathlib import Path

import pytest

import ocf
from observer.resp import Refused
from redis_kit import promoted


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


@pytest.mark.gate
@pytest.mark.parametrize(("save", "code"), [("3600 1", ocf.DEGRADED_PROMOTED), ('""', ocf.RUNNING_PROMOTED)])
def test_failed_save_that_blocks_no_write_is_reported_if_saves_are_scheduled(redis, until, save, code):
    one = promoted(redis, f"save {save}", "stop-writes-on-bgsave-error no")
    one.directory.chmod(0o555)
    one.call("BGSAVE")
    until(lambda: one.info()["rdb_last_bgsave_status"] == "err", "the save has failed")
    assert one.call("SET", "key", "value") == "OK"
    assert "rejects writes" not in (one.monitor(code).reason or "")
    one.directory.chmod(0o755)


def forks(one):
    return Path(f"/proc/{one.pid}/task/{one.pid}/children").read_text().split()


def oom_score(pid):
    return int(Path(f"/proc/{pid}/oom_score_adj").read_text())


@pytest.mark.gate
@pytest.mark.parametrize("line", ["", "oom-score-adj yes", "oom-score-adj no"])
def test_oom_killer_prefers_a_fork_and_then_a_server_unless_the_configuration_decides(redis, until, line):
    one = promoted(redis, line, "rdb-key-save-delay 2000000")
    one.call("SET", "key", "value")
    one.call("BGSAVE")
    if line == "oom-score-adj no":
        assert oom_score(until(lambda: forks(one), "a save runs")[0]) == oom_score(one.pid) == oom_score("self")
    else:
        until(lambda: forks(one) and oom_score(forks(one)[0]) > oom_score(one.pid), "the fork has its score")
        assert oom_score(one.pid) > oom_score("self")
    one.call("CONFIG", "SET", "rdb-key-save-delay", "0")


def test_server_has_its_oom_score_while_it_loads(redis):
    one = promoted(redis, "key-load-delay 1000", "rdbcompression no", "save 3600 1")
    one.call("MSET", *(part for number in range(4000) for part in (number, 2000 * "x")))
    one.must("stop")
    one.must("start")
    assert (oom_score(one.pid) > oom_score("self"), one.info()["loading"]) == (True, "1")


def test_failed_save_of_a_detached_server_that_serves_no_stale_data_is_reported(node, until):
    one = node("save 3600 1", "stop-writes-on-bgsave-error no")
    one.must("start")
    one.directory.chmod(0o555)
    one.call("BGSAVE")
    until(lambda: one.info()["rdb_last_bgsave_status"] == "err", "the save has failed")
    one.call("CONFIG", "SET", "replica-serve-stale-data", "no")
    assert one.monitor(ocf.DEGRADED).reason.startswith("[save-denied]")
    one.directory.chmod(0o755)

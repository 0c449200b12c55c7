# SPDX-License-Identifier: GPL-2.0-or-later
"""An orderly stop does not lose writes unannounced: `check` warns, and `restart` refuses, when a
server could not save within Pacemaker's stop timeout."""

import re

import pytest

from cluster.helpers.findings import finding_ids, report
from cluster.helpers.setup_cluster import DATA, STOP_TIMEOUT, tutorial_cluster
from documents import commands

KEYS = 1000


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    with tutorial_cluster(pytestconfig, "stop-timeout") as deployed:
        yield deployed


@pytest.fixture
def tutorial(shared_cluster):
    shared_cluster.wait_healthy()
    shared_cluster.redis(None, "FLUSHALL")
    shared_cluster.write("key", KEYS)
    yield shared_cluster
    shared_cluster.configure()
    for setting, value in (("rdb-key-save-delay", "0"), ("appendonly", "no"), ("save", "900 1")):
        shared_cluster.set_everywhere(setting, value)
    shared_cluster.shell("n1", STOP_TIMEOUT.format("120s"))


def warned_nodes(tutorial):
    """Returns the nodes for which `check` reports that a save may not fit in the stop timeout."""
    findings = report(tutorial, "n1", "check")["findings"]
    return sorted(finding["node"] for finding in findings if finding["id"] in ("save-too-slow", "save-unmeasured"))


def save(tutorial, name):
    saves = tutorial.info(name)["rdb_saves"]
    tutorial.redis(name, "BGSAVE")

    def has_finished():
        info = tutorial.info(name)
        return info["rdb_saves"] != saves and info["rdb_bgsave_in_progress"] == "0"

    tutorial.wait(has_finished, 120, "the save has finished")


def assert_restart_refuses(tutorial, reason):
    servers = tutorial.run_ids()
    result = tutorial.shell("n1", "redis-ha restart", check=False)
    assert result.returncode == 1 and reason in result.stderr
    assert tutorial.run_ids() == servers
    assert "redis-restart" not in tutorial.node("n1").output("cibadmin --query --scope constraints")
    return result.stderr


def test_a_save_that_outlasts_the_default_timeout(tutorial):
    """No save has run at this speed yet."""
    assert warned_nodes(tutorial) == []
    tutorial.set_everywhere("rdb-key-save-delay", "200000")
    assert warned_nodes(tutorial) == tutorial.names
    assert_restart_refuses(tutorial, "stop timeout of 120 s")


def test_one_slow_node_is_found_by_its_last_save_and_the_remedy_works(tutorial):
    """The delay is off again when `check` runs, so only the measured duration shows it."""
    tutorial.shell("n1", STOP_TIMEOUT.format("8s"))
    tutorial.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "6000")
    save(tutorial, "n3")
    tutorial.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "0")
    assert warned_nodes(tutorial) == ["n3"]
    refusal = assert_restart_refuses(tutorial, "n3: Saving the dataset")

    tutorial.shell("n3", re.search(r"^ +(pcs .*)$", refusal, re.M)[1])
    assert warned_nodes(tutorial) == []
    tutorial.shell("n1", "redis-ha restart n3")
    assert tutorial.count("n3", "key") == KEYS


def test_a_foreground_save_does_not_count_as_a_measurement(tutorial):
    """After SAVE, INFO still has the duration of the background save of a much smaller dataset."""
    tutorial.shell("n1", STOP_TIMEOUT.format("20s"))
    tutorial.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "4000")
    save(tutorial, "n3")
    tutorial.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "0")
    assert warned_nodes(tutorial) == []

    tutorial.redis(None, "SETRANGE", "large", "40000000", "x")
    tutorial.wait(lambda: tutorial.count("n3", "large") == 1, 60, "the large key is replicated")
    tutorial.redis("n3", "SAVE")
    assert warned_nodes(tutorial) == ["n3"]
    save(tutorial, "n3")
    assert warned_nodes(tutorial) == []


def test_an_append_only_file_needs_no_save(tutorial):
    tutorial.set_everywhere("appendonly", "yes")
    tutorial.wait(
        lambda: all(tutorial.info(name)["aof_rewrite_in_progress"] == "0" for name in tutorial.names),
        60,
        "the append-only files are written",
    )
    tutorial.set_everywhere("rdb-key-save-delay", "200000")
    assert warned_nodes(tutorial) == []


def test_a_server_whose_save_fails_is_not_stopped(tutorial):
    replica, other = (name for name in tutorial.names if name != tutorial.wait_healthy())
    tutorial.shell(replica, f"chmod 500 {DATA}")
    try:
        save(tutorial, replica)
        refusal = assert_restart_refuses(tutorial, f"{replica}: Redis could not save")
        tutorial.shell("n1", f"redis-ha restart {other}")
    finally:
        tutorial.shell(replica, f"chmod 750 {DATA}")
    tutorial.shell(replica, re.search(r"^ +(.* BGSAVE)$", refusal, re.M)[1])
    tutorial.wait(lambda: "[save-would-fail]" not in tutorial.check(), 60, "the remedy has cleared the finding")


def test_force_restarts_a_server_that_cannot_save_in_time_and_the_stop_does_not_fail(tutorial):
    """A stop that overran its timeout would be a failure, and Pacemaker would fence the node."""
    replica = next(name for name in tutorial.names if name != tutorial.wait_healthy())
    tutorial.shell("n1", STOP_TIMEOUT.format("8s") + " && crm_resource --cleanup && crm_resource --wait")
    tutorial.redis(replica, "CONFIG", "SET", "rdb-key-save-delay", "200000")
    tutorial.shell("n1", f"redis-ha restart {replica} --force")
    assert tutorial.count(replica, "key") == KEYS
    status = tutorial.node("n1").crm_mon()
    assert status.findall("failures/failure[@task='stop']") == status.findall("fence_history/fence_event") == []


def test_the_documented_restart_keeps_a_dataset_that_is_only_in_memory(tutorial):
    """The servers have `save ""`, so they must not all stop at once."""
    tutorial.configure('save ""')
    tutorial.set_everywhere("save", "")
    tutorial.write("unsaved", KEYS)
    servers = tutorial.run_ids()
    [command] = commands("docs/runbooks/operations.md", "Change the port, data directory or persistence mode")
    tutorial.shell("n1", command)
    tutorial.wait_healthy()
    assert not set(tutorial.run_ids().values()) & set(servers.values())
    assert [tutorial.count(name, "unsaved") for name in tutorial.names] == [KEYS] * 3
    assert finding_ids(tutorial, "n1", "check").count("persistence-disabled") == 3

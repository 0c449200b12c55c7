# SPDX-License-Identifier: GPL-2.0-or-later
"""An orderly stop does not lose writes unannounced: `check` warns, and `restart` refuses, when a
server could not save within Pacemaker's stop timeout."""

import re

import pytest

from cluster.setup_cluster import DATA, STOP_TIMEOUT, tutorial_cluster
from documents import commands

KEYS = 1000


@pytest.fixture(scope="module")
def shared(pytestconfig):
    with tutorial_cluster(pytestconfig, "stop-timeout") as made:
        yield made


@pytest.fixture
def readme(shared):
    shared.wait_healthy()
    shared.redis(None, "FLUSHALL")
    shared.write("key", KEYS)
    yield shared
    shared.configure()
    for setting, value in (("rdb-key-save-delay", "0"), ("appendonly", "no"), ("save", "900 1")):
        shared.set_everywhere(setting, value)
    shared.shell("n1", STOP_TIMEOUT.format("120s"))


def warned_nodes(readme):
    """Returns the nodes about which `check` has a finding that mentions the stop timeout."""
    blocks = re.findall(r"^(n\d) (.*?)(?=^\S)", readme.check(), re.M | re.S)
    return [name for name, text in blocks if "stop timeout" in text]


def save(readme, name):
    saves = readme.info(name)["rdb_saves"]
    readme.redis(name, "BGSAVE")

    def has_ended():
        info = readme.info(name)
        return info["rdb_saves"] != saves and info["rdb_bgsave_in_progress"] == "0"
    readme.wait(has_ended, 120, "the save has ended")


def assert_restart_refuses(readme, reason):
    servers = readme.run_ids()
    done = readme.shell("n1", "redis-ha restart", check=False)
    assert done.returncode == 1 and reason in done.stderr
    assert readme.run_ids() == servers
    assert "redis-restart" not in readme.node("n1").output("cibadmin --query --scope constraints")
    return done.stderr


def test_a_save_that_outlasts_the_default_timeout(readme):
    """Case S8. No save has run at this speed yet."""
    assert warned_nodes(readme) == []
    readme.set_everywhere("rdb-key-save-delay", "200000")
    assert warned_nodes(readme) == readme.names
    assert_restart_refuses(readme, "stop timeout of 120 s")


def test_one_slow_node_is_found_by_its_last_save_and_the_remedy_works(readme):
    """The delay is off again when `check` runs, so only the measured duration shows it."""
    readme.shell("n1", STOP_TIMEOUT.format("8s"))
    readme.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "6000")
    save(readme, "n3")
    readme.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "0")
    assert warned_nodes(readme) == ["n3"]
    refusal = assert_restart_refuses(readme, "n3: Saving the dataset")

    readme.shell("n3", re.search(r"^ +(pcs .*)$", refusal, re.M)[1])
    assert warned_nodes(readme) == []
    readme.shell("n1", "redis-ha restart n3")
    assert readme.count("n3", "key") == KEYS


def test_a_foreground_save_is_not_taken_for_a_measurement(readme):
    """After SAVE, INFO still has the duration of the background save of a much smaller dataset."""
    readme.shell("n1", STOP_TIMEOUT.format("20s"))
    readme.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "4000")
    save(readme, "n3")
    readme.redis("n3", "CONFIG", "SET", "rdb-key-save-delay", "0")
    assert warned_nodes(readme) == []

    readme.redis(None, "SETRANGE", "large", "40000000", "x")
    readme.wait(lambda: readme.count("n3", "large") == 1, 60, "the large key is replicated")
    readme.redis("n3", "SAVE")
    assert warned_nodes(readme) == ["n3"]
    save(readme, "n3")
    assert warned_nodes(readme) == []


def test_an_append_only_file_needs_no_save(readme):
    readme.set_everywhere("appendonly", "yes")
    readme.wait(lambda: all(readme.info(name)["aof_rewrite_in_progress"] == "0" for name in readme.names), 60,
                "the append-only files are written")
    readme.set_everywhere("rdb-key-save-delay", "200000")
    assert warned_nodes(readme) == []


def test_a_server_whose_save_fails_is_not_stopped(readme):
    replica, other = (name for name in readme.names if name != readme.wait_healthy())
    readme.shell(replica, f"chmod 500 {DATA}")
    try:
        save(readme, replica)
        refusal = assert_restart_refuses(readme, f"{replica}: Redis could not save")
        readme.shell("n1", f"redis-ha restart {other}")
    finally:
        readme.shell(replica, f"chmod 750 {DATA}")
    readme.shell(replica, re.search(r"^ +(.* BGSAVE)$", refusal, re.M)[1])
    readme.wait(lambda: "could not save" not in readme.check(), 60, "the remedy has cleared the finding")


def test_force_restarts_a_server_that_cannot_save_in_time_and_the_stop_does_not_fail(readme):
    """A stop that overran its timeout would be a failure, and Pacemaker would fence the node."""
    replica = next(name for name in readme.names if name != readme.wait_healthy())
    readme.shell("n1", STOP_TIMEOUT.format("8s") + " && crm_resource --cleanup && crm_resource --wait")
    readme.redis(replica, "CONFIG", "SET", "rdb-key-save-delay", "200000")
    readme.shell("n1", f"redis-ha restart {replica} --force")
    assert readme.count(replica, "key") == KEYS
    status = readme.node("n1").crm_mon()
    assert status.findall("failures/failure[@task='stop']") == status.findall("fence_history/fence_event") == []


def test_the_documented_restart_keeps_a_dataset_that_is_only_in_memory(readme):
    """Case S8 with `save ""`: the procedure of 1.0.0 stopped all servers at once."""
    readme.configure('save ""')
    readme.set_everywhere("save", "")
    readme.write("unsaved", KEYS)
    servers = readme.run_ids()
    [command] = commands("docs/how-to/rolling-restart.md", "Change the port, data directory or persistence mode")
    readme.shell("n1", command)
    readme.wait_healthy()
    assert not set(readme.run_ids().values()) & set(servers.values())
    assert [readme.count(name, "unsaved") for name in readme.names] == [KEYS] * 3
    assert readme.check().count("even with `pcs resource restart`, loses all data") == 3

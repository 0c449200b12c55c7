# SPDX-License-Identifier: GPL-2.0-or-later
"""A server that was started outside the cluster keeps its data when the agent first restarts it, or the agent warns
in advance that it would not."""

import shutil

import pytest

import ocf
from valkey import SERVER


def test_server_of_another_user_is_adopted_if_user_is_set(redis, spawn, until):
    """This happens with a systemd unit that has a different `User=`."""
    one = redis(user="games")
    shutil.chown(one.directory, "games")
    one.directory.chmod(0o700)
    one.config = one.config.rename(one.directory.with_suffix(".conf"))
    server = one.start_unmanaged(spawn, user="games")
    until(one.is_open, "the server responds")
    one.call("SET", "kept", "here")
    one.call("SAVE")
    one.probe(ocf.RUNNING_PROMOTED, config=one.config)
    one.must("stop", config=one.config)
    server.wait(30)
    one.must("start", config=one.config)
    assert one.call("GET", "kept") == "here"


@pytest.mark.parametrize(
    "args, line",
    [
        (("--dbfilename", "mine.rdb"), "dbfilename mine.rdb"),
        (("--appendonly", "yes"), "appendonly yes"),
        ((), "dir {directory}/data"),
    ],
)
def test_monitor_warns_that_a_restart_would_load_other_data(redis, spawn, until, args, line):
    """The location may come from the options of a unit, or from the directory in which `redis-server` was run."""
    one = redis()
    (one.directory / "data").mkdir()
    if not args:
        one.config.write_text(one.config.read_text().replace(f"dir {one.directory}\n", ""))
    one.start_unmanaged(spawn, *args, cwd=one.directory / "data", user=SERVER)
    until(one.is_open, "the server responds")
    one.probe(ocf.RUNNING_PROMOTED)
    assert one.monitor(ocf.RUNNING_PROMOTED).reason is None
    reason = one.monitor(ocf.DEGRADED_PROMOTED, level=10, interval=15000).reason
    assert line.format(directory=one.directory) in reason and str(one.config) in reason
    one.must("stop")
    one.must("start")
    assert one.monitor(level=10, interval=15000).reason is None

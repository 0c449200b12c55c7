# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that the reason for a server's exit is the error that it has logged, whatever the server and its log format.

RHA_OTHER_SERVERS may name further executables, separated by colons.
"""

import os
import re
import signal

import pytest

import ocf
from redis_kit import each_server, require

FORMATS = {
    "default": (),
    "output": ('logfile ""',),
    "json": ("log-format json", "log-timestamp-format milliseconds"),
    "logfmt": ("log-format logfmt", "log-timestamp-format iso8601"),
}
FILL = "for i = 1, 200 do redis.call('SET', 'key' .. i, 'value' .. i) end"
DAMAGES = {
    "truncated": lambda data: data[:-100],
    "checksum": lambda data: data.replace(b"value17", b"valve17"),
    "signature": lambda data: b"?" + data[1:],
    "unknown type": lambda data: data.replace(b"\x00\x05key17", b"\x63\x05key17"),
}


@pytest.fixture(params=FORMATS)
def logging(request, binary):
    """The lines of redis.conf for one format."""
    for line in FORMATS[request.param]:
        require(binary, line.split()[0])
    return FORMATS[request.param]


def filled(one):
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    one.call("EVAL", FILL, 0)
    return one


@pytest.fixture
def exit_reason(until):
    def start(one):
        result = one.agent("start")
        if not result.code:  # The server is still loading.
            until(lambda: not ocf.is_alive(one.pid), "the server exits")
            result = one.monitor(ocf.NOT_RUNNING)
        print(result.reason)
        return result.reason

    return start


@each_server
@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_rdb_file_is_named(node, binary, logging, damage, exit_reason):
    one = filled(node("save 900 1", "rdbcompression no", *logging, binary=binary))
    one.must("stop")
    file = one.directory / "dump.rdb"
    file.write_bytes(DAMAGES[damage](file.read_bytes()))
    reason = exit_reason(one)
    assert reason.startswith("[data-files-damaged ") and f"path={file}] " in reason
    assert "level" not in reason and '"' not in reason


@each_server
def test_the_cause_before_the_last_line_is_given(node, binary, logging, exit_reason):
    reason = exit_reason(node("loadmodule /nonexistent.so", *logging, binary=binary))
    assert reason.startswith("the server exited: module failed to load: ")


@each_server
def test_a_server_that_is_killed_while_it_loads_has_no_cause_in_its_log(redis, binary, logging, until):
    one = filled(redis("save 900 1", "key-load-delay 1000000", *logging, binary=binary))
    one.must("stop")
    log = one.agent.run_dir / "start.log" if logging == FORMATS["output"] else one.directory / "log"
    start = one.agent.begin("start")
    until(lambda: log.exists() and "Loading RDB" in log.read_text(), "the server loads the file")
    os.kill(until(one.agent.recorded_pid, "it is recorded"), signal.SIGKILL)
    assert one.agent.finish(start).reason.startswith("the server exited: it has logged no error")


AOF_ENDS = {
    "unknown command": b"*2\r\n$6\r\nNOSUCH\r\n$6\r\nsecret\r\n",
    "garbage": b"?" * 100 + b"\r\n*1\r\n$4\r\nPING\r\n",
}


@each_server
@pytest.mark.parametrize("end", AOF_ENDS)
def test_an_aof_that_does_not_load_is_named_without_advice_to_cut_it(node, binary, end, exit_reason, until):
    require(binary, "appenddirname")
    one = filled(node("appendonly yes", binary=binary))
    one.monitor(ocf.RUNNING_PROMOTED)
    until(lambda: one.info()["aof_rewrite_in_progress"] == "0", "there is an AOF")
    one.must("stop")
    with max(one.directory.glob("appendonlydir/*.incr.aof")).open("ab") as file:
        file.write(AOF_ENDS[end])
    reason = exit_reason(one)
    assert reason.startswith("[data-files-damaged ") and not re.search("secret|--fix|aof-load", reason)


@each_server
def test_a_replica_without_the_password_is_not_said_to_synchronize(pair, binary, until):
    one, two = pair(binary=binary)
    with one.client() as client:
        client.call("CONFIG", "SET", "requirepass", "changed")
        client.call("CLIENT", "KILL", "TYPE", "replica")
    reason = until(lambda: two.agent("monitor", interval=10000).reason, "the link has been down for long enough")
    assert reason.startswith("[replica-auth-failed]")
    assert two.status == "disconnected"

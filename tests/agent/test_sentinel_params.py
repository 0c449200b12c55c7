# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests invalid parameters and configurations of ocf:redis-ha:sentinel."""

import pytest

import ocf
from sentinel_kit import responds


@pytest.mark.gate
@pytest.mark.parametrize(
    "params, code, fragments",
    [
        ({"quorum": "two"}, ocf.ERR_CONFIGURED, ["quorum", "two", "expected"]),
        ({"down_after": "soon"}, ocf.ERR_ARGS, ["down_after", "soon", "expected"]),
        ({"master_name": "my master"}, ocf.ERR_CONFIGURED, ["master_name", "my master", "expected"]),
        ({"address": "n1.example"}, ocf.ERR_CONFIGURED, ["address", "n1.example", "expected"]),
        ({"binary": "/nowhere/redis-sentinel"}, ocf.ERR_INSTALLED, ["binary", "/nowhere/redis-sentinel", "expected"]),
        ({"user": "nobody-at-all"}, ocf.ERR_INSTALLED, ["user", "nobody-at-all", "expected"]),
        ({"config": "/nowhere/sentinel.conf"}, ocf.ERR_INSTALLED, ["config", "/nowhere/sentinel.conf", "expected"]),
        ({"config": "/usr"}, ocf.ERR_ARGS, ["config", "/usr", "expected"]),
        ({"auth_file": "/etc/passwd"}, ocf.ERR_ARGS, ["auth_file", "/etc/passwd"]),
    ],
)
def test_bad_parameter(sentinel, params, code, fragments):
    for action in ("validate-all", "start"):
        result = sentinel.agent.must(action, code, **params)
        assert all(fragment in result.reason for fragment in fragments), result.reason
    assert sentinel.agent.recorded_pid() is None and not sentinel.file.exists()


@pytest.mark.parametrize(
    "params",
    [{"port": "x"}, {"quorum": "two", "config": "/usr", "auth_file": "/nowhere/auth", "binary": "/nowhere/sentinel"}],
)
def test_stop_succeeds_with_invalid_parameters(sentinel, params):
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    sentinel.agent.must("stop", **params)
    assert not ocf.is_alive(pid)
    sentinel.agent.must("stop", **params)


@pytest.mark.parametrize(
    "text, fragments",
    [
        ("port 1\nsentinel monitor mymaster 127.0.0.1 7 2\n", ["port", "has port 1", "expected"]),
    ],
)
def test_unusable_config_is_rejected(sentinel, directory, text, fragments):
    config = directory / "sentinel.conf"
    config.write_text(text.format(port=sentinel.port))
    reason = sentinel.agent.must("start", ocf.ERR_ARGS, config=config).reason
    assert str(config) in reason and all(fragment in reason for fragment in fragments), reason
    assert not sentinel.file.exists()


def test_config_with_only_named_users_is_valid(sentinel, directory):
    config = directory / "sentinel.conf"
    config.write_text(f"port {sentinel.port}\nuser default off\nuser app on >pw ~* &* +@all\n")
    sentinel.agent.must("validate-all", config=config)


def test_config_rejected_by_sentinel(sentinel, directory):
    """The exit reason gives the line number but not the line, which may contain a password."""
    config = directory / "sentinel.conf"
    config.write_text(f"port {sentinel.port}\nsentinel monitor mymaster 127.0.0.1 7 2\nprotected-mode hush-hush\n")
    result = sentinel.agent.must("start", ocf.ERR_ARGS, config=config)
    assert "line 3" in result.reason and "hush-hush" not in result.log
    assert sentinel.agent.recorded_pid() is None


def test_rejected_line_of_an_included_file_is_reported_with_that_file(sentinel, directory):
    config, more = directory / "sentinel.conf", directory / "more.conf"
    config.write_text(f"# Ours\n\nport {sentinel.port}\ninclude {more}\nloglevel notice\n")
    more.write_text("# Theirs\nprotected-mode hush-hush\n")
    result = sentinel.agent.must("start", ocf.ERR_ARGS, config=config)
    assert f"{more} line 2" in result.reason and "hush-hush" not in result.log


def test_port_of_another_program(sentinel, spawn, directory, until):
    """A Redis server on Sentinel's port is reported, and is not stopped."""
    spawn("redis-server", "--port", sentinel.port, "--dir", directory, "--save", "")
    until(lambda: responds(sentinel.port), "Redis responds")
    sentinel.agent.must("monitor", ocf.NOT_RUNNING, interval=0)
    assert f"port {sentinel.port} is in use" in sentinel.agent.must("start", ocf.ERR_GENERIC).reason
    sentinel.agent.must("stop")
    assert responds(sentinel.port)

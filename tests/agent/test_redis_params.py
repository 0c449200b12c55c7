# SPDX-License-Identifier: GPL-2.0-or-later
"""An invalid parameter results in one line with its name, its value and what was expected, and in the exit code
that the OCF specification requires. Nothing is changed. Passwords are used but never shown."""

import os
import subprocess

import pytest

import ocf
from redis_kit import command_lines, promoted
from valkey import named

REASON_MAX = 128  # Pacemaker shows this many bytes of an exit reason.


def refused(one, code, *texts, **params):
    """Asserts that start and validate-all fail with that code and mention all `texts`, and that stop still
    succeeds."""
    for action in ("validate-all", "start"):
        result = one.must(action, code, **params)
        for text in texts:
            assert str(text) in result.reason[:REASON_MAX], result.reason
        assert "\n" not in result.reason
    assert not one.is_open()
    one.probe(ocf.NOT_RUNNING, **params)
    one.must("stop", **params)


@pytest.mark.gate
@pytest.mark.parametrize(
    "name, value, code",
    [
        ("port", "sixthousand", ocf.ERR_CONFIGURED),
        ("down_after", "soon", ocf.ERR_ARGS),  # ERR_CONFIGURED on one node would make Pacemaker stop all servers.
        ("binary", "/nowhere/redis", ocf.ERR_INSTALLED),
        ("binary", "/etc/passwd", ocf.ERR_INSTALLED),
        ("config", "/nowhere/redis.conf", ocf.ERR_INSTALLED),
        ("config", "/etc", ocf.ERR_ARGS),
        ("user", "nobody-at-all", ocf.ERR_INSTALLED),
        ("auth_file", "/nowhere/auth", ocf.ERR_INSTALLED),
        ("auth_file", "/etc/passwd", ocf.ERR_ARGS),
    ],
)
def test_bad_parameter(redis, name, value, code):
    refused(redis(), code, f"{name}:", value, **{name: value})


def test_gate_port_must_differ_from_the_servers_port(redis):
    one = redis()
    refused(one, ocf.ERR_ARGS, "gate_port:", one.port, "expected", synchronous="true", gate_port=one.port)


def test_fifo_as_configuration_does_not_block(redis, directory):
    os.mkfifo(directory / "pipe")
    refused(redis(), ocf.ERR_ARGS, "config:", directory / "pipe", "expected", config=directory / "pipe")


def test_configuration_that_the_servers_user_cannot_read(redis):
    one = redis()
    one.config.chmod(0o600)
    refused(one, ocf.ERR_ARGS, "config:", "redis", one.config, "expected")


def test_no_tcp_port_and_no_socket(redis):
    refused(redis("port 0"), ocf.ERR_ARGS, "port:", "0", "unixsocket", "expected")


# ---- An invalid value while the server is running ----


@pytest.mark.gate
def test_bad_reloadable_value_does_no_harm(redis):
    one, bad = redis(), {"max_lag": "much"}
    one.must("start")
    pid = one.pid
    result = one.must("reload-agent", **bad)
    assert all(text in result.reason for text in ("not reloaded", "max_lag:", "much", "expected"))
    for code in (ocf.DEGRADED, ocf.DEGRADED_PROMOTED):
        result = one.monitor(code, **bad)
        assert all(text in result.reason[:REASON_MAX] for text in ("max_lag:", "much", "expected"))
        one.must("promote", **bad)
    assert one.pid == pid and one.role == "master"
    one.must("demote", **bad)
    one.must("reload-agent")
    one.monitor()


def test_running_server_is_adopted_with_a_bad_reloadable_value(redis, spawn, until):
    """Otherwise Pacemaker would try to start it, which would fail."""
    one = redis()
    server = one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    one.probe(ocf.NOT_RUNNING, tls="perhaps")
    one.probe(ocf.RUNNING_PROMOTED, max_lag="much")
    assert one.pid == server.pid


def test_reload_does_not_validate_files(redis):
    """The files are only needed at the next start, and Pacemaker stops a server whose reload fails."""
    one = redis()
    one.must("start")
    one.config.chmod(0o600)
    one.must("reload-agent", max_lag="1m")


# ---- Requirements of replicas on other nodes ----


def test_clone_without_a_tcp_port(node, directory):
    refused(node("port 0", f"unixsocket {directory}/socket"), ocf.ERR_ARGS, "port:", "expected a TCP port")


@pytest.mark.gate
def test_clone_that_binds_loopback_only(node):
    refused(node(address="192.0.2.7"), ocf.ERR_ARGS, "config:", "bind 127.0.0.1", "expected it to include 192.0.2.7")


def test_address_may_be_a_host_name(node):
    """The name is resolved at the start, because the helper daemons cannot wait for DNS."""
    one = node(address="localhost")
    one.conf.append("bind localhost")
    one.write()
    one.must("start")
    assert one.call("CONFIG", "GET", "replica-announce-ip")[1] in ("127.0.0.1", "::1")


def test_node_attribute_overrides_the_address(node):
    one = node(address="127.0.0.9")
    one.conf.append("bind 127.0.0.1 127.0.0.7")
    one.write()
    one.write_cib(address="127.0.0.7")
    one.must("start")
    assert one.call("CONFIG", "GET", "replica-announce-ip")[1] == "127.0.0.7"


def test_start_fails_if_the_address_attribute_cannot_be_queried(node):
    one = node()
    one.remove_cib()
    result = one.must("start", ocf.ERR_GENERIC, timeout_ms=4000)
    assert f"{one.agent.instance}-address" in result.reason[:REASON_MAX] and "n1" in result.reason[:REASON_MAX]
    assert not one.is_open()
    one.must("stop")


def test_attribute_query_is_retried(node, until):
    one = node()
    one.remove_cib()
    start = one.agent.begin("start")
    until((one.agent.run_dir).is_dir, "the action has started")
    one.write_cib()
    assert one.agent.finish(start).code == ocf.SUCCESS


def test_clone_without_corosync_needs_an_explicit_address(node):
    """The server would otherwise announce 127.0.0.1 to the other nodes."""
    one = node(address=None)
    result = one.must("start", ocf.ERR_GENERIC, timeout_ms=4000)
    assert "address" in result.reason[:REASON_MAX] and f"{one.agent.instance}-address" in result.reason[:REASON_MAX]
    assert not one.is_open()
    plain = node(address=None, clone=False)
    plain.must("start")


def test_clone_in_protected_mode_without_a_password_is_rejected(node):
    refused(node("protected-mode yes"), ocf.ERR_ARGS, "config:", "no password", "protected-mode no")


def test_protected_mode_with_a_password_is_accepted(node, directory):
    auth(directory, "password secret\n")
    node("protected-mode yes", "requirepass secret", auth_file=directory / "auth").must("validate-all")


# ---- auth_file ----


def auth(directory, text):
    path = directory / "auth"
    path.touch(0o600)
    path.write_text(text)
    return path


def test_acl_user_of_auth_file(redis, directory):
    one = redis("user default off", "user agent on >secret ~* &* +@all")
    path = auth(directory, "username agent\npassword secret\n")
    one.must("start", auth_file=path)
    one.must("promote", auth_file=path)
    one.monitor(ocf.RUNNING_PROMOTED, auth_file=path, level=10)
    one.must("stop", auth_file=path)


def test_password_of_the_default_user(redis):
    one = promoted(redis, "user default on >secret ~* &* +@all")
    one.monitor(ocf.RUNNING_PROMOTED)


# ---- Secrets ----


def test_invalid_line_is_not_quoted(redis, directory):
    one, path = redis('requirepass "hunter2'), auth(directory, "hunter2\n")
    refused(one, ocf.ERR_ARGS, "config:", one.config, "quotes")
    refused(redis(), ocf.ERR_ARGS, "auth_file:", f"{path} line 1", "expected", auth_file=path)
    assert "hunter2" not in one.agent("start").log + redis().agent("start", auth_file=path).log


@pytest.mark.gate
@pytest.mark.parametrize("in_file", [True, False])
def test_no_password_is_shown(node, directory, until, in_file):
    secrets = {"requirepass": "hunter2-client", "masterauth": "hunter2-replica", "masteruser": "hunter2-user"}
    conf = [f"{key} {value}" for key, value in secrets.items()]
    params = {}
    if in_file:
        auth(
            directory,
            "password hunter2-client\nreplication_username hunter2-user\n" "replication_password hunter2-replica\n",
        )
        params = {"auth_file": directory / "auth"}
        conf = conf[:1]
    conf.append(f"user {secrets['masteruser']} on >{secrets['masterauth']} +replconf +psync")
    one, two = node(*conf, **params), node(*conf, **params)
    seen, logs = [], []
    for each, action, options in (
        (one, "start", {}),
        (one, "promote", {}),
        (two, "start", {}),
        (two, "monitor", {"interval": 10000}),
        (two, "promote", {}),
        (one, "monitor", {"level": 10}),
        (one, "monitor", {"down_after": 100}),
        (one, "demote", {}),
        (two, "notify", {}),
        (one, "stop", {}),
        (two, "stop", {}),
    ):
        process = each.agent.begin(action, extra={"HA_debug": "1"}, **options)
        while process.poll() is None:
            seen.extend(command_lines())
        result = each.agent.finish(process, action)
        seen.extend(command_lines())
        logs.append(result.output + result.log)
        for path in each.agent.run_dir.rglob("*"):
            logs.append(path.read_text(errors="replace"))
    one.must("start")
    auth(directory, "password hunter2-wrong\n")
    logs.append(one.monitor(ocf.DEGRADED, auth_file=directory / "auth").log)
    logs.append(one.attributes_file.read_text())
    assert any(named("redis-server") in line for line in seen)
    assert not any("hunter2" in line for line in [*seen, *logs])


# ---- Transient errors, which must not be reported as configuration errors ----


NO_NETWORK = ("unshare", "--net")


@pytest.mark.gate
def test_dns_failure_is_a_soft_error(node):
    """DNS can fail on all nodes at once, and a hard error would outlast the outage."""
    one = node(address="n3.dc1.example")
    one.agent.inside = NO_NETWORK
    refused(one, ocf.ERR_GENERIC, "address:", "n3.dc1.example", "cannot resolve")


def test_dns_failure_in_bind_is_a_soft_error(node):
    one = node("bind n3.dc1.example", address="192.0.2.7")
    one.agent.inside = NO_NETWORK
    refused(one, ocf.ERR_GENERIC, "config:", "bind n3.dc1.example", "cannot resolve")


@pytest.mark.parametrize("name", ["config", "auth_file"])
def test_io_error_is_a_soft_error(redis, name):
    """Reading /proc/self/mem fails with an I/O error. Only root can open it."""
    refused(redis(user="root"), ocf.ERR_GENERIC, "/proc/self/mem", "Input/output error", **{name: "/proc/self/mem"})


def test_full_log_disk_is_a_soft_error(redis, directory):
    one, disk = redis(f"logfile {directory}/full/log"), directory / "full"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=1,mode=777", "test", disk], check=True)
    try:
        assert "No space left on device" in one.must("start", ocf.ERR_GENERIC).reason
    finally:
        subprocess.run(["umount", disk], check=True)
    one.conf.append(f"logfile {directory}/nowhere/log")
    one.write()
    assert "No such file" in one.must("start", ocf.ERR_ARGS).reason

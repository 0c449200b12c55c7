# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the parameters extra_config and environment, which replace the settings in /etc/default/haproxy."""

import socket

import pytest

import ocf
from haproxy_kit import LISTEN


def is_bound_to_all_addresses(port):
    """A listener on 127.0.0.1 refuses connections to other addresses."""
    try:
        socket.create_connection(("127.0.0.2", port), timeout=30).close()
    except ConnectionRefusedError:
        return False
    return True


@pytest.fixture
def more(proxy, directory):
    """Moves the bind address into a variable, and adds a directory with a second listener."""
    proxy.file.write_text(proxy.file.read_text().replace(f"127.0.0.1:{proxy.port}", f'"${{REDIS_IP}}:{proxy.port}"'))
    proxy.second = proxy.pick_port()
    (directory / "conf.d").mkdir()
    (directory / "conf.d/more.cfg").write_text(LISTEN.format(name="more", port=proxy.second, server=1, check=""))
    proxy.agent.params.update(extra_config=directory / "conf.d", environment='REDIS_IP=127.0.0.1 OTHER="a b"')
    return directory / "conf.d/more.cfg"


def both_listen(proxy):
    return not proxy.refuses() and not proxy.refuses(proxy.second) and not is_bound_to_all_addresses(proxy.port)


@pytest.mark.gate
def test_reload_keeps_extra_config_and_environment(proxy, more, until):
    proxy.agent.must("start", reload_token="1")
    assert both_listen(proxy)
    worker = proxy.worker
    more.write_text(more.read_text() + "    bogus keyword\n")
    assert "on disk" in proxy.agent.must("monitor", ocf.DEGRADED, level=10, interval=5000, reload_token="1").reason
    reason = proxy.agent.must("reload-agent", reload_token="2").reason
    assert "more.cfg" in reason and proxy.worker == worker and both_listen(proxy)
    more.write_text(more.read_text().replace("    bogus keyword\n", ""))
    proxy.agent.must("reload-agent", reload_token="3")
    until(lambda: proxy.worker != worker, "a new worker is running")
    assert both_listen(proxy)
    proxy.agent.must("monitor", level=10, interval=5000, reload_token="3")


def test_unset_bind_variable_is_rejected(proxy, more):
    reason = proxy.agent.must("start", ocf.ERR_ARGS, environment=None).reason
    assert f"haproxy.cfg:{proxy.line_of('bind')}" in reason and "REDIS_IP" in reason and len(reason.encode()) < 128
    assert proxy.refuses()
    proxy.file.write_text(proxy.file.read_text().replace("global\n", "global\n    setenv REDIS_IP 127.0.0.1\n"))
    proxy.agent.must("start", environment=None)
    assert both_listen(proxy)


def test_malformed_environment_is_rejected(proxy):
    reason = proxy.agent.must("start", ocf.ERR_ARGS, environment="REDIS_IP=127.0.0.1 and more").reason
    assert reason.startswith('environment: "and" is not NAME=VALUE')


@pytest.mark.gate
def test_pacemaker_environment_is_not_inherited(proxy, more):
    """HAProxy must get the same environment whether the agent or haproxy-watch starts it."""
    assert (
        "REDIS_IP" in proxy.agent.must("start", ocf.ERR_ARGS, environment=None, extra={"REDIS_IP": "127.0.0.1"}).reason
    )


CONDITIONAL_BINDS = {
    ".if defined(VIP)\n{bind}\n.endif": False,
    ".if !defined(VIP) # A comment\n{bind}\n.endif": True,
    '.if streq("$SITE",east)\n.elif defined(SITE)\n{bind}\n.endif': False,
    '.if streq("$SITE",west)\n.elif defined(SITE)\n{bind}\n.endif': True,
    ".if defined(SITE)\n.else\n.if 1\n{bind}\n.endif\n.endif": False,
    ".if defined(VIP)\n.if 1\n.endif\n.else\n{bind}\n.endif": True,
    ".if defined(VIP)\n.endif\n{bind}": True,
    ".if defined(OWN)\n{bind}\n.endif": True,
}


@pytest.mark.parametrize("lines, is_active", CONDITIONAL_BINDS.items())
def test_unset_bind_variable_matters_only_in_an_active_block(proxy, lines, is_active):
    bind = f'bind "${{VIP}}:{proxy.pick_port()}"'
    proxy.write(f"global\nsetenv OWN 1\nlisten more\nbind 127.0.0.1:{proxy.pick_port()}\n{lines.format(bind=bind)}\n")
    result = proxy.agent.must("validate-all", ocf.ERR_ARGS if is_active else ocf.SUCCESS, environment="SITE=east")
    assert not is_active or "VIP is not set" in result.reason


def test_file_beyond_the_limit_is_refused(proxy, more):
    proxy.agent.must("start", reload_token="1")
    worker = proxy.worker
    more.write_text(more.read_text() + ("#" * 1023 + "\n") * 16 * 1024)
    reason = proxy.agent.must("validate-all", ocf.ERR_ARGS).reason
    assert str(more) in reason and "16 MiB" in reason
    assert "on disk" in proxy.agent.must("monitor", ocf.DEGRADED, level=10, interval=5000, reload_token="1").reason
    assert "16 MiB" in proxy.agent.must("reload-agent", reload_token="2").reason and proxy.worker == worker


@pytest.mark.parametrize(
    "line, shown",
    [
        ("balanse roundrobin", "unknown keyword 'balanse' in 'listen' section"),
        ("timeout client 5x", "unexpected character 'x' in 'timeout client'"),
        ("bind 127.0.0.1:1 ssl crt /nowhere/a.pem", "'/nowhere/a.pem'"),
        ("default_backend nobody", "unable to find required default_backend: 'nobody'"),
        ("tcp-chek send AUTH hunter", "unknown keyword 'tcp-chek'"),
        ("tcp-check send AUTH hunter", "'tcp-check send' : expects"),
        ("server s 127.0.0.1:1 agent-send AUTH hunter", "haproxy.cfg:"),
        ("hunter2", "unknown keyword"),
        ("hunter", "unknown keyword"),
        ("hunter and more", "unknown keyword"),
        ("server s redis://:hunter@127.0.0.1:x", "haproxy.cfg:"),
        ("bind app:hunter@127.0.0.1:x", "haproxy.cfg:"),
    ],
)
def test_error_of_haproxy_is_shown_without_passwords(proxy, line, shown):
    proxy.write(f"listen broken\n    bind 127.0.0.1:{proxy.pick_port()}\n    {line}\n")
    result = proxy.agent.must("validate-all", ocf.ERR_ARGS)
    assert shown in result.reason and "hunter" not in result.log, result.reason

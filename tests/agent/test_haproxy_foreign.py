# SPDX-License-Identifier: GPL-2.0-or-later
"""The agent never stops an HAProxy that it did not start. Its own start fails with instructions."""

import sys

import pytest

import ocf
from redis_kit import freeze


def start_manually(proxy, spawn, until):
    process = spawn("haproxy", "-db", "-f", proxy.file)
    until(lambda: proxy.socket.exists() and not proxy.refuses() and proxy.worker, "HAProxy is listening")
    return process


@pytest.mark.gate
def test_start_fails_while_another_instance_runs(proxy, spawn, until):
    process = start_manually(proxy, spawn, until)
    proxy.agent.must("monitor", ocf.NOT_RUNNING, interval=0)
    reason = proxy.agent.must("start", ocf.ERR_GENERIC).reason
    assert reason.endswith(f"kill {process.pid}") and len(reason.encode()) < 128
    proxy.agent.must("stop")
    assert process.poll() is None and proxy.worker == process.pid
    process.terminate()
    process.wait(60)
    proxy.agent.must("start")


@pytest.mark.parametrize(
    "unit, shown", [("haproxy.service", "haproxy.service"), (r"a\x2db.service", r"'a\x2db.service'")]
)
def test_exit_reason_names_the_systemd_unit(proxy, spawn, until, directory, unit, shown):
    """systemd would restart a process that is merely killed. The test uses a fake systemctl."""
    process = start_manually(proxy, spawn, until)
    systemctl = directory / "systemctl"
    systemctl.write_text(
        f"#!/bin/sh\ncat <<'END'\nId=other.service\nMainPID=0\n\nId={unit}\nMainPID={process.pid}\nEND\n"
    )
    systemctl.chmod(0o755)
    reason = proxy.agent.must(
        "start", ocf.ERR_GENERIC, extra={"PATH": f"{directory}:/usr/sbin:/usr/bin:/sbin:/bin"}
    ).reason
    assert reason.endswith(f"systemctl disable --now {shown}") and len(reason.encode()) < 128


def test_listener_of_another_user_is_not_a_conflict(proxy, spawn, until):
    """The other process listens only on IPv4, and HAProxy only on IPv6."""
    port = proxy.pick_port()
    program = f"import socket\nlistener = socket.create_server(('0.0.0.0', {port}))\nwhile True: listener.accept()"
    spawn(sys.executable, "-c", program, user="nobody", cwd="/")
    until(lambda: not proxy.refuses(port), "it listens")
    proxy.write(f"listen six\n    bind [::]:{port} v6only\n    server one 127.0.0.1:1\n")
    proxy.agent.must("start")


def test_configuration_check_is_not_a_conflict(proxy, spawn, until):
    long = proxy.file.with_name("long.cfg")
    long.write_text("".join(f"backend b{number}\n    server one 127.0.0.1:1\n" for number in range(40000)))
    check = spawn("haproxy", "-c", "-f", proxy.file, "-f", long)
    freeze(until, check.pid)
    proxy.agent.must("start")
    assert check.poll() is None, "the check finished before the agent could see it"


def test_instance_in_a_container_is_not_a_conflict(proxy, spawn, until):
    process = spawn("unshare", "--net", "haproxy", "-db", "-f", proxy.file)
    until(lambda: proxy.socket.exists() and proxy.worker, "it responds")
    proxy.agent.must("start")
    proxy.agent.must("stop")
    assert process.poll() is None

# SPDX-License-Identifier: GPL-2.0-or-later
"""The generated `global` sections get along with the user's, and are validated together with it."""

import re
import socket
import subprocess

import pytest

import ocf
from haproxy_kit import Watch, echoes
from waits import until

OWN_BACKEND = """
backend own
.if defined(REDIS_HA_HOLD)
    tcp-request inspect-delay 20s
    tcp-request content lua.redis-ha-hold
.endif
    server one 127.0.0.1:1
"""
LUA_SETTINGS = {
    "": (2, 6),
    "tune.lua.bool-sample-conversion normal": (3, 2),
    "tune.lua.bool-sample-conversion pre-3.1-bug": (3, 2),
    "tune.lua.openlibs none": (3, 5),
    "tune.lua.openlibs string,math,table,utf8": (3, 5),
}


def require_version(version):
    output = subprocess.run(["haproxy", "-v"], capture_output=True, text=True, check=True).stdout
    if tuple(map(int, re.search(r" version (\d+)\.(\d+)", output).groups())) < version:
        pytest.skip(f"this needs HAProxy {version[0]}.{version[1]}")


def write_example(proxy, *settings, more=""):
    proxy.write_example()
    lines = "".join(f"    {setting}\n" for setting in settings)
    proxy.file.write_text(proxy.file.read_text().replace("\nglobal\n", f"\nglobal\n{lines}") + more)


@pytest.mark.parametrize("more", ["", OWN_BACKEND], ids=["generated", "own"])
@pytest.mark.parametrize("setting", LUA_SETTINGS)
def test_connections_are_held_without_a_warning(proxy, spawn, echo, setting, more):
    require_version(LUA_SETTINGS[setting])
    write_example(proxy, "zero-warning", setting, more=more)
    watch = Watch(proxy, spawn, until, "false")
    watch.route({"n1": echo})
    until(lambda: " proto=? " in proxy.send_command("show sess"), "hold.lua is connected")
    watch.route({"n1": echo}, state="draining")
    with proxy.connect() as client:
        until(lambda: " be=writes srv=<none> " in proxy.send_command("show sess"), "the connection is held")
        watch.route({"n1": echo})
        assert echoes(client)
    assert not re.search("hlua|Lua ", (proxy.agent.run_dir / "haproxy.log").read_text())


def test_a_conflict_with_the_generated_section_fails_the_validation(proxy):
    """The warning stands for any line that is only wrong after that section."""
    proxy.write(extra="user daemon\n    zero-warning\n.if defined(REDIS_HA_HOLD)\n.warning conflict\n.endif")
    proxy.overlay("/usr/share", ocf.INSTALLED / "usr/share")
    proxy.agent.must("validate-all")
    proxy.file.write_text(proxy.file.read_text() + OWN_BACKEND)
    reason = proxy.agent.must("validate-all", ocf.ERR_ARGS).reason
    assert reason.startswith("zero-warning: ") and f"haproxy.cfg:{proxy.line_of('.warning')}" in reason


@pytest.mark.parametrize("has_chroot", [False, True])
def test_the_log_socket_is_reached(proxy, directory, echo, has_chroot):
    path = directory / "log"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
        log.bind(str(path))
        log.settimeout(30)
        jail = f"chroot {directory}\n    log /log local0" if has_chroot else f"log {path} local0"
        proxy.write("    log global\n", extra=f"zero-warning\n    {jail}", server=echo)
        proxy.agent.must("start")
        with proxy.connect() as client:
            assert echoes(client)
        while b"Connect from" not in log.recv(4096):
            continue

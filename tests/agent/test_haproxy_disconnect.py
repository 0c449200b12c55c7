# SPDX-License-Identifier: GPL-2.0-or-later
"""The clients of a previous primary are disconnected whatever `show sess` prints, or the monitor says that they are not."""

import re
import socket
import socketserver
import threading
from contextlib import suppress

import pytest

import ocf
from haproxy_kit import Watch, echoes
from waits import until


@pytest.fixture
def silent():
    """Returns the port of a server that accepts connections, and never closes them."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@pytest.fixture
def other_release(proxy):
    """Returns a function that puts a relay before the agent's stats socket. That replaces a pattern in each request
    or reply, until the test clears the dictionary that it gets."""
    ours, changes, servers = proxy.agent.run_dir / "stats.sock", {}, []

    def change(text):
        for pattern, replacement in list(changes.items()):
            text = re.sub(pattern, replacement, text)
        return text

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(OSError):
                self.wfile.write(change(proxy.send_command(change(self.rfile.readline().decode().strip()))).encode())

    def start(pattern, replacement):
        changes[pattern] = replacement
        servers.append(socketserver.ThreadingUnixStreamServer(f"{ours}.new", Handler))
        threading.Thread(target=servers[-1].serve_forever).start()
        ours.with_suffix(".sock.new").rename(ours)
        return changes

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.fixture
def start(proxy, spawn, echo):
    """Returns a function that routes clients to the given port, and returns a function that fails over."""

    def with_primary(port, bind=""):
        proxy.write_example()
        proxy.file.write_text(proxy.file.read_text().replace(f":{proxy.port}\n", f":{proxy.port}{bind}\n"))
        watch = Watch(proxy, spawn, until, "false")
        watch.route({"n1": port, "n2": echo})
        return lambda **options: watch.route({"n2": echo, "n1": port}, **options)

    return with_primary


def wait_sessions(proxy, count):
    until(lambda: proxy.servers("writes")["n1"]["scur"] == str(count), f"n1 has {count} sessions")


def is_closed(client):
    with suppress(ConnectionResetError):
        return client.recv(1) == b""
    return True


def monitor(proxy):
    return proxy.agent("monitor", interval=5000, reload_token="1")


@pytest.mark.parametrize(
    "pattern, replacement",
    [(r"h,fd=(?=\d+[,\]])", "h,fd=1/"), (r"h,fd=", "h,fd=0:"), (r" srv=", " server=")],
    ids=["thread group", "wrong number", "unknown field"],
)
def test_another_format_of_the_sessions(proxy, start, silent, other_release, pattern, replacement):
    fail_over = start(silent)
    other_release(pattern, replacement)
    with proxy.connect() as client:
        client.sendall(b"BLPOP jobs 0\r\n")
        wait_sessions(proxy, 1)
        fail_over()
        assert is_closed(client)


def test_a_client_of_a_unix_socket(proxy, directory, start, silent):
    fail_over = start(silent, f",{directory}/writes")
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(30)
        client.connect(str(directory / "writes"))
        client.sendall(b"BLPOP jobs 0\r\n")
        wait_sessions(proxy, 1)
        fail_over()
        assert is_closed(client)


def test_a_client_that_has_finished_sending(proxy, start, silent):
    fail_over = start(silent)
    with proxy.connect() as client:
        client.sendall(b"BLPOP jobs 0\r\n")
        wait_sessions(proxy, 1)
        client.shutdown(socket.SHUT_WR)
        fail_over()
        assert is_closed(client)
        wait_sessions(proxy, 0)


def test_clients_that_stay_are_reported(proxy, start, silent, other_release):
    fail_over = start(silent)
    changes = other_release(r"show sess|shutdown sessions", "unknown")
    with proxy.connect() as client:
        client.sendall(b"BLPOP jobs 0\r\n")
        wait_sessions(proxy, 1)
        fail_over()
        until(lambda: monitor(proxy).code == ocf.DEGRADED, "the monitor is degraded")
        assert monitor(proxy).reason == "HAProxy has not closed the sessions of writes/n1"
        changes.clear()
        assert is_closed(client)
    until(lambda: monitor(proxy).code == ocf.SUCCESS, "the monitor succeeds")


def test_a_command_without_effect_is_reported(proxy, start, silent, other_release):
    fail_over = start(silent)
    changes = other_release(r"state maint", "state unknown")
    fail_over(waits=False)
    until(lambda: monitor(proxy).code == ocf.DEGRADED, "the monitor is degraded")
    assert monitor(proxy).reason == "HAProxy has not carried out `set server writes/n1 state maint`"
    changes.clear()
    until(lambda: monitor(proxy).code == ocf.SUCCESS, "the monitor succeeds")
    with proxy.connect() as client:
        assert echoes(client)


def test_unknown_statistics_are_named(proxy, other_release):
    proxy.agent.must("start")
    other_release(r",scur,", ",current,")
    assert "`show stat` is not understood" in proxy.agent.must("monitor", ocf.ERR_GENERIC, timeout_ms=3000).reason

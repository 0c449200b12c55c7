# SPDX-License-Identifier: GPL-2.0-or-later
"""The action lua.redis-ha-hold, in a bare HAProxy. The tests mark servers up and down in place of haproxy-watch."""

import csv
import re
import signal
import socket
import time
from contextlib import suppress

import pytest

import ocf
from waits import until

MAXCONN = 40
CONFIG = """
global
    stats socket {directory}/stats level admin
    maxconn {maxconn}
    nbthread 1
    setenv REDIS_HA_HOLD writes
    lua-load-per-thread {script}
defaults
    mode tcp
    timeout connect 30s
    timeout client 60s
    timeout server 60s
    retries 0
listen writes
    bind 127.0.0.1:{writes}
    tcp-request inspect-delay 60s
    tcp-request content lua.redis-ha-hold
    server old 127.0.0.1:{old}
    server new 127.0.0.1:{new} disabled
frontend reads
    bind 127.0.0.1:{reads}
    default_backend writes
"""
PONG = b"+PONG\r\n"


class Site:
    """An HAProxy in front of the primary `old` and its successor `new`."""

    def __init__(self, spawn, directory, port):
        self.directory, self.sockets = directory, []
        self.ports = {name: port() for name in ("writes", "reads", "old", "new")}
        self.servers = {
            name: spawn(
                "/usr/bin/redis-server",
                "--port",
                self.ports[name],
                "--bind",
                "127.0.0.1",
                "--save",
                "",
                "--dir",
                directory,
            )
            for name in ("old", "new")
        }
        script = ocf.INSTALLED / "usr/share/redis-ha-agents/hold.lua"
        (directory / "haproxy.cfg").write_text(
            CONFIG.format(directory=directory, maxconn=MAXCONN, script=script, **self.ports)
        )
        self.haproxy = spawn("haproxy", "-db", "-f", directory / "haproxy.cfg")
        for name in ("old", "new", "writes"):
            until(lambda name=name: self.ask(b"PING", name) == PONG, f"{name} responds")
        self.wait_for_idle_connection()

    def send(self, command, to="writes"):
        self.sockets.append(socket.create_connection(("127.0.0.1", self.ports[to]), timeout=60))
        self.sockets[-1].sendall(command + b"\r\n")
        return self.sockets[-1]

    def ask(self, command, to="writes"):
        with suppress(ConnectionRefusedError), self.send(command, to) as client:
            return reply(client)

    def admin(self, command):
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.directory / "stats"))
            client.sendall(command.encode() + b"\n")
            return client.makefile().read()

    def wait_for_idle_connection(self):
        until(lambda: b"cmd=NULL" in self.ask(b"CLIENT LIST", "old"), "HAProxy has its idle connection")

    def wait_for_suspicion(self):
        """Waits until the script's idle connection has no session any more. State 3 is that of the next attempt."""
        until(lambda: not re.search(r" proto=\? .* scb=\[(?!3,)", self.admin("show sess")), "the script has noticed")

    def wait_held(self, count, frontend="writes"):
        def sessions():
            rows = csv.DictReader(self.admin("show stat").splitlines())
            return next(int(row["scur"]) for row in rows if (row["# pxname"], row["svname"]) == (frontend, "FRONTEND"))

        until(lambda: sessions() == count, f"{count} connections are held")

    def demote(self, change="state maint"):
        self.admin(f"set server writes/old {change}")

    def promote(self):
        self.admin("set server writes/old state maint; set server writes/new state ready")


def reply(client):
    """Returns the next reply, which is empty if the connection was closed."""
    with suppress(ConnectionResetError):
        return client.recv(65536)
    return b""


@pytest.fixture
def site(spawn, directory, port):
    made = Site(spawn, directory, port)
    yield made
    for client in made.sockets:
        client.close()


@pytest.mark.parametrize(
    "frontend, change",
    [("writes", "health down"), ("writes", "health stopping"), ("writes", "state drain"), ("reads", "health down")],
)
def test_a_held_connection_reaches_the_next_primary(site, frontend, change):
    """This also applies during a handover, and to a frontend that falls back to the write backend."""
    site.demote(change)
    client = site.send(b"SET held 1", frontend)
    site.wait_held(1, frontend)
    site.promote()
    assert reply(client) == b"+OK\r\n"
    assert site.ask(b"EXISTS held", "new") == b":1\r\n"


def test_a_connection_is_held_before_a_crashed_primary_is_marked_down(site):
    site.servers["old"].kill()
    site.servers["old"].wait()
    site.wait_for_suspicion()
    client = site.send(b"PING")
    site.wait_held(1)
    site.promote()
    assert reply(client) == PONG


@pytest.mark.parametrize("padding", [0, 5000])
def test_nothing_from_a_client_that_closed_is_forwarded(site, padding):
    """With the padding, the end of the connection is behind more data than HAProxy's buffer can take."""
    site.demote()
    client = site.send(b"SET abandoned 1" + b"\r\nPING" * padding)
    with suppress(OSError):
        client.shutdown(socket.SHUT_WR)
    assert reply(client) == b""
    site.promote()
    assert site.ask(b"EXISTS abandoned") == b":0\r\n"


def test_a_half_closing_client_is_served_by_a_healthy_primary(site):
    client = site.send(b"PING")
    client.shutdown(socket.SHUT_WR)
    assert reply(client) == PONG


def test_a_healthy_primary_that_closes_the_idle_connection_is_not_blocked(site):
    site.ask(b"CLIENT KILL TYPE normal", "old")
    assert site.ask(b"PING") == PONG
    site.wait_for_idle_connection()


def test_the_idle_connection_moves_to_the_next_primary(site):
    site.demote()
    site.promote()
    until(lambda: b"cmd=NULL" in site.ask(b"CLIENT LIST", "new"), "the new primary has the idle connection")
    until(lambda: b"cmd=NULL" not in site.ask(b"CLIENT LIST", "old"), "the previous one does not")


def test_the_number_of_held_connections_is_limited(site):
    site.demote()
    held = [site.send(b"PING") for _ in range(MAXCONN // 2)]
    site.wait_held(len(held))
    assert site.ask(b"PING") == b""
    site.promote()
    assert {reply(client) for client in held} == {PONG}


@pytest.mark.parametrize("frontend", ["writes", "reads"], ids=["listen", "frontend"])
def test_a_new_limit_of_the_server_applies_to_a_burst(site, frontend):
    """At that limit, HAProxy itself would make the clients wait."""
    site.wait_held(0)
    site.admin("set maxconn server writes/old 5")
    time.sleep(0.2)  # The script may use statistics that are 0.1 s old.
    replies = [reply(site.send(b"PING", frontend)) for _ in range(MAXCONN // 2)]
    assert replies == [PONG] * 5 + [b""] * (MAXCONN // 2 - 5)


def test_the_wait_is_limited(site):
    site.demote()
    client = site.send(b"PING")
    client.settimeout(45)  # This is less than inspect-delay.
    assert reply(client) == b""


def test_neither_held_nor_idle_connections_keep_a_worker_running(site):
    site.demote("state drain")
    client = site.send(b"PING")
    site.wait_held(1)
    site.haproxy.send_signal(signal.SIGUSR1)
    assert reply(client) == b""
    site.haproxy.wait(30)

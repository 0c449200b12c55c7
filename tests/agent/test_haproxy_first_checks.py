# SPDX-License-Identifier: GPL-2.0-or-later
"""With its own Redis servers in haproxy.cfg, a start or reload leaves no client on one that fails its first check."""

import csv
import os
import re
import signal
import socket
import threading
from contextlib import ExitStack, contextmanager, suppress

import pytest

from haproxy_kit import CLASSIC, GLOBAL, Watch


def ask(client, command):
    """Returns the first line of the reply, which is empty if the connection has been closed."""
    with suppress(ConnectionError):
        client.sendall(command.encode() + b"\r\n")
        return client.recv(4096).decode().split("\r\n")[0]
    return ""


def ask_server(port, command):
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client:
        return ask(client, command)


@pytest.fixture
def servers(spawn, port, directory, until):
    """Starts a primary and two servers that are replicas, and returns their ports."""
    ports, nowhere = [port() for _ in range(3)], port()
    for each in ports:
        role = [] if each == ports[0] else ["--replicaof", "127.0.0.1", nowhere]
        spawn("/usr/bin/redis-server", "--bind", "127.0.0.1", "--port", each, "--save", "", "--dir", directory, *role)

        def responds(each=each):
            with suppress(ConnectionError):
                return ask_server(each, "PING") == "+PONG"

        until(responds, "Redis responds")
    return ports


def write_classic(proxy, ports, options="inter 1s", extra="", more=""):
    lines = "".join(f"    server s{n} 127.0.0.1:{port} check {options}\n" for n, port in enumerate(ports))
    proxy.file.write_text(
        GLOBAL.format(socket=proxy.socket, extra=extra) + CLASSIC.format(port=proxy.port, servers=lines) + more
    )


def states(proxy, backend="redis"):
    """Returns the status and the check result of each server."""
    rows = csv.DictReader(proxy.send_command("show stat").removeprefix("# ").splitlines())
    return [(row["status"], row["check_status"]) for row in rows if row["pxname"] == backend and row["type"] == "2"]


def wait_for_checks(proxy, until):
    until(lambda: not any("INI" in check for _, check in states(proxy)), "every server has been checked")


@contextmanager
def growing_pool(proxy, port=None):
    """Yields a list to which connections are added until the end of the context. The caller closes them."""
    pool, done = [], threading.Event()

    def grow():
        while not done.wait(0.005) and len(pool) < 800:
            with suppress(ConnectionError):
                pool.append(proxy.connect(port))

    thread = threading.Thread(target=grow)
    thread.start()
    try:
        yield pool
    finally:
        done.set()
        thread.join()


def replies_to_writes(pool):
    with ExitStack() as stack:
        return [ask(stack.enter_context(client), "SET key value").split(" ")[0] for client in pool]


@pytest.mark.gate
@pytest.mark.parametrize("action", ["start", "reload"])
def test_no_pooled_connection_stays_on_a_replica(proxy, servers, until, action):
    write_classic(proxy, servers)
    if action == "reload":
        proxy.agent.must("start")
        wait_for_checks(proxy, until)
    with growing_pool(proxy) as pool:
        proxy.reload() if action == "reload" else proxy.agent.must("start")
        wait_for_checks(proxy, until)
    replies = replies_to_writes(pool)
    print(f"{replies.count('')} of {len(replies)} connections were closed")
    assert set(replies) - {""} == {"+OK"}


@pytest.mark.parametrize("pattern", ["role:(primary|master)", "role.master", "role:master[^a-z]+connected_slaves"])
def test_the_role_may_be_in_a_regular_expression(proxy, servers, until, pattern):
    write_classic(proxy, servers)
    proxy.file.write_text(proxy.file.read_text().replace("string role:master", f"rstring {pattern}"))
    with growing_pool(proxy) as pool:
        proxy.agent.must("start")
        wait_for_checks(proxy, until)
    assert set(replies_to_writes(pool)) - {""} == {"+OK"}


def test_the_daemon_covers_a_reload_without_the_agent(proxy, servers, spawn, until):
    write_classic(proxy, servers)
    proxy.agent.must("start")
    lines = (
        f"{'replica' if n else 'primary'} node=n{n} host=127.0.0.1 port={port} stale=0"
        for n, port in enumerate(servers)
    )
    (proxy.agent.run_dir / "backends.cfg").write_text(
        "\t".join(["# route: redis-ha-route 1 resource=redis epoch=1 serial=1 state=open", *lines, "\n"])
    )
    watch, worker = Watch(proxy, spawn, until, "false"), proxy.worker
    until(lambda: watch.has_logged("route applied"), "the daemon has the route")
    with growing_pool(proxy) as pool:
        os.kill(proxy.agent.recorded_pid(), signal.SIGUSR2)
        until(lambda: proxy.worker != worker, "a new worker is running")
        wait_for_checks(proxy, until)
    until(lambda: watch.has_logged("servers that are down"), "the daemon has closed connections")
    until(lambda: not re.search(r"be=redis srv=s[12] ", proxy.send_command("show sess")), "no replica has a client")
    assert set(replies_to_writes(pool)) == {"", "+OK"}


def test_connections_are_closed_if_the_primary_fails_its_first_check_too(proxy, servers, until):
    """No server has a verdict or passes, so the clients reach all of them."""
    write_classic(proxy, servers[1:])
    with growing_pool(proxy) as pool:
        proxy.agent.must("start")
        wait_for_checks(proxy, until)
    assert set(replies_to_writes(pool)) == {""}


def test_verdicts_do_not_wait_for_the_checks(proxy, servers, until):
    """After the reload, the replicas' first checks are a long time away."""
    write_classic(proxy, servers)
    proxy.agent.must("start")
    wait_for_checks(proxy, until)
    write_classic(proxy, servers, "inter 1h", extra="max-spread-checks 1h")
    proxy.agent.must("reload-agent", reload_token="1", timeout_ms=6000)
    assert states(proxy)[1:] == [("DOWN", "INI")] * 2


def test_a_first_check_that_passes_overrules_the_verdict(proxy, servers, until):
    """The promoted server is slow to respond, and would not get the second check that `rise` asks for."""
    write_classic(proxy, servers)
    proxy.agent.must("start")
    wait_for_checks(proxy, until)
    write_classic(proxy, servers[:2], "inter 1h")
    proxy.send_command("disable health redis/s1")
    assert ask_server(servers[1], "REPLICAOF NO ONE") == "+OK"
    assert ask_server(servers[1], "CLIENT PAUSE 2000") == "+OK"
    proxy.reload()
    # HAProxy 3.5 shows "UP 0/3" until the second check of a server that nobody has marked.
    until(lambda: [(status[:2], check) for status, check in states(proxy)] == [("UP", "L7OK")] * 2, "both are up")


def test_servers_of_other_programs_keep_their_connections(proxy, servers, echo, until):
    port = proxy.pick_port()
    other = f"""
listen other
    bind 127.0.0.1:{port}
    option tcp-check
    tcp-check expect string never
    server one 127.0.0.1:{echo} check inter 1s
"""
    write_classic(proxy, servers, more=other)
    with growing_pool(proxy, port) as pool:
        proxy.agent.must("start")
        until(lambda: states(proxy, "other")[0][0] == "DOWN", "the other server is down")
    assert replies_to_writes(pool)[0] == "SET"

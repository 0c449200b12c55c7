# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy holds new connections while there is no primary, and lets clients wait for a long script."""

import ast
import re
import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.example import WRITES, own_backends_config
from cluster.helpers.setup_cluster import cluster_from_setup
from lua import busy_loop
from valkey import PROGRAM

# For each line of input, the script sends that command on a new connection and prints "sent", and then the reply.
# With the prefix "close", it closes the connection instead of waiting for the reply.
CLIENT = f"""
import socket, sys
password = sys.stdin.readline().strip()
for line in sys.stdin:
    with socket.create_connection((sys.argv[1], {WRITES}), timeout=60) as connection:
        connection.sendall(f"AUTH {{password}}\\r\\n{{line.removeprefix('close ').strip()}}\\r\\nQUIT\\r\\n".encode())
        print("sent", flush=True)
        if not line.startswith("close "):
            print(*connection.makefile().read().split(), flush=True)
"""

# The script opens a new connection for each command until its input ends, and prints the distinct outcomes.
VISITOR = f"""
import collections, select, socket, sys
password, command, outcomes = sys.stdin.readline().strip(), sys.argv[2], collections.Counter()
while not select.select([sys.stdin], [], [], 0.005)[0]:
    try:
        with socket.create_connection((sys.argv[1], {WRITES}), timeout=60) as connection:
            connection.sendall(f"AUTH {{password}}\\r\\n{{command}}\\r\\nQUIT\\r\\n".encode())
            outcomes[" ".join(connection.makefile().read().split()) or "closed"] += 1
    except OSError as error:
        outcomes[repr(error)] += 1
    if outcomes.total() == 1:
        print("started", flush=True)
print(dict(outcomes))
"""
SERVED = "+OK +OK +OK"

THREE_SECOND_SCRIPT = f"{busy_loop(3)} return 'done'"

# The script keeps sending writes while THREE_SECOND_SCRIPT runs, and prints the distinct replies.
WRITER_DURING_SCRIPT = f"""
import json, select, socket, sys
with socket.create_connection((sys.argv[1], {WRITES}), timeout=60) as connection:
    replies = connection.makefile()
    connection.sendall(f"AUTH {{sys.stdin.readline()}}".encode())
    replies.readline()
    connection.sendall(f"EVAL {{json.dumps(sys.argv[2])}} 0\\r\\n".encode())
    while not select.select([connection], [], [], 0.1)[0]:
        connection.sendall(b"SET visit 1\\r\\n")
    connection.sendall(b"QUIT\\r\\n")
    print(set(replies.read().splitlines()))
"""
NOREPLICAS = "-NOREPLICAS Not enough good replicas to write."

# A single failed check would disconnect all clients.
EAGER_CHECKS = "inter 100ms rise 1 fall 1 on-marked-down shutdown-sessions"


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    """A new HAProxy is reloaded until it has all servers, and a reload closes the connections that it holds."""

    def has_all_servers(name):
        return set(deployed.server_states(name, "writes")) == set(deployed.names)

    with cluster_from_setup(pytestconfig, "holding") as deployed:
        deployed.wait(lambda: all(map(has_all_servers, deployed.names)), 30, "every HAProxy has all servers")
        yield deployed


@pytest.fixture
def holding(shared_cluster):
    shared_cluster.wait_healthy()
    return shared_cluster


@contextmanager
def running(cluster, script, *args):
    process = cluster.lab.client.popen(
        [sys.executable, "-c", script, *args], text=True, bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    try:
        print(cluster.example.password, file=process.stdin)
        yield process
    finally:
        process.kill()
        process.wait(30)


def send(client, line):
    print(line, file=client.stdin)
    assert client.stdout.readline() == "sent\n"


@contextmanager
def every_visitor_is_served(cluster, report_figure, command="SET visit 1"):
    with running(cluster, VISITOR, cluster.example.vip, command) as visitor:
        assert visitor.stdout.readline() == "started\n"
        yield
        outcomes = visitor.communicate(timeout=90)[0].strip()
    report_figure(f"new connections: {outcomes}")
    assert set(ast.literal_eval(outcomes)) == {SERVED}


def test_a_new_connection_waits_for_the_next_primary(holding):
    """The replicas' daemons are suspended, so that no failover can complete while the clients connect."""
    old, replicas = holding.promoted(), holding.replicas()
    with running(holding, CLIENT, holding.node(replicas[0]).address) as client:
        for name in replicas:
            holding.signal(name, "redis-watch", "STOP")
        try:
            holding.kill_redis(old)
            send(client, "close SET abandoned 1")
            send(client, "SET held 1")
        finally:
            for name in replicas:
                holding.signal(name, "redis-watch", "CONT")
        assert client.stdout.readline().strip() == SERVED
    new = holding.wait_healthy()
    assert (holding.redis(new, "EXISTS", "held"), holding.redis(new, "EXISTS", "abandoned")) == ("1", "0")


def test_a_script_of_three_seconds_causes_no_busy_reply_and_closes_no_connection(holding, report_figure):
    """Other clients wait, as they do with plain Redis. These clients do not write, because NOREPLICAS has its own test."""
    primary = holding.promoted()
    assert holding.redis(primary, "CONFIG", "GET", "lua-time-limit").split() == ["lua-time-limit", "5000"]
    with every_visitor_is_served(holding, report_figure, "WATCH visit"):
        assert holding.via_vip("EVAL", THREE_SECOND_SCRIPT, 0) == "done"
    assert holding.wait_healthy() == primary
    assert [failure for failure in holding.failures() if "down_after" in failure[3]] == []


@pytest.mark.release
@pytest.mark.xfail(
    " v=7.0." in subprocess.check_output([PROGRAM, "--version"], text=True, timeout=60),
    strict=True,
    raises=AssertionError,
    reason="NOREPLICAS after a long script",
)
def test_writes_that_wait_for_a_script_of_three_seconds_succeed(holding):
    """Redis runs its timer before it reads the acknowledgments that arrived during the script.

    One tick in `hz` counts the replicas within min-replicas-max-lag, which redis-watch sets to 2 s. With `hz 1`, every
    tick does. The script runs twice, because an acknowledgment that is read together with it hides the defect.
    """
    primary, replies = holding.promoted(), set()
    before = holding.redis(primary, "CONFIG", "GET", "hz").split()
    holding.redis(primary, "CONFIG", "SET", "hz", 1)
    try:
        for _ in range(2):
            with running(holding, WRITER_DURING_SCRIPT, holding.example.vip, THREE_SECOND_SCRIPT) as writer:
                replies |= ast.literal_eval(writer.communicate(timeout=90)[0])
            holding.wait_healthy()
    finally:
        holding.redis(primary, "CONFIG", "SET", *before)
    if replies - {NOREPLICAS} != {"$4", "done", "+OK"}:
        pytest.fail(f"unexpected replies: {replies}")
    assert NOREPLICAS not in replies


@pytest.mark.parametrize("backends", ["generated", "own"])
def test_reloads_close_no_connection(holding, report_figure, backends):
    """A new worker must not send clients to a replica, whose first check would disconnect them."""
    text = (
        holding.example.text("haproxy.cfg")
        if backends == "generated"
        else own_backends_config(holding.lab, holding.address)
    )
    config, count = re.subn("inter 1s fastinter 200ms.*", EAGER_CHECKS, text)
    assert count == 1
    with holding.haproxy_config(config, "eager"), every_visitor_is_served(holding, report_figure):
        for token in range(10):
            holding.reload_haproxy(str(token))

# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy holds new connections while there is no primary, and lets clients wait for a long script."""

import ast
import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.setup_cluster import cluster_from_setup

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

# The script opens a new connection for each write until its input ends, and prints the distinct outcomes.
VISITOR = f"""
import collections, select, socket, sys
password, outcomes = sys.stdin.readline().strip(), collections.Counter()
while not select.select([sys.stdin], [], [], 0.005)[0]:
    try:
        with socket.create_connection((sys.argv[1], {WRITES}), timeout=60) as connection:
            connection.sendall(f"AUTH {{password}}\\r\\nSET visit 1\\r\\nQUIT\\r\\n".encode())
            outcomes[" ".join(connection.makefile().read().split()) or "closed"] += 1
    except OSError as error:
        outcomes[repr(error)] += 1
    if outcomes.total() == 1:
        print("started", flush=True)
print(dict(outcomes))
"""
SERVED = "+OK +OK +OK"
NOREPLICAS = "+OK -NOREPLICAS Not enough good replicas to write. +OK"

THREE_SECOND_SCRIPT = """
local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
local last = now() + 3
repeat for i = 1, 1e5 do end until now() > last
return 'done'
"""

# A single failed check disconnects all clients, and no rule delays new connections.
EAGER_CONFIG = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
    user haproxy
defaults
    mode tcp
    timeout connect 5s
    timeout check 20s
    timeout client 1h
    timeout server 1h
listen writes
    bind :6380
    option tcp-check
    tcp-check send AUTH\\ {password}\\r\\n
    tcp-check send INFO\\ replication\\r\\n
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:master
    default-server inter 100ms rise 1 fall 1 on-marked-down shutdown-sessions
{servers}
backend primary-in-sight
    server anything {vip}:6379
"""


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    with cluster_from_setup(pytestconfig, "holding") as deployed:
        yield deployed


@pytest.fixture
def holding(shared_cluster):
    shared_cluster.wait_healthy()
    return shared_cluster


@contextmanager
def running(cluster, script, host):
    process = cluster.lab.client.popen([sys.executable, "-c", script, host], text=True, bufsize=1,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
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
def every_visitor_is_served(cluster, report_figure, tolerated=()):
    with running(cluster, VISITOR, cluster.example.vip) as visitor:
        assert visitor.stdout.readline() == "started\n"
        yield
        outcomes = visitor.communicate(timeout=90)[0].strip()
    report_figure(f"new connections: {outcomes}")
    assert set(ast.literal_eval(outcomes)) - set(tolerated) == {SERVED}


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
    """Other clients wait, as they do with plain Redis.

    The exception is a known limit (docs/dev/protocol.md, "Availability"): one such script in ten is followed by NOREPLICAS.
    """
    primary = holding.promoted()
    assert holding.redis(primary, "CONFIG", "GET", "lua-time-limit").split() == ["lua-time-limit", "5000"]
    with every_visitor_is_served(holding, report_figure, tolerated=[NOREPLICAS]):
        assert holding.via_vip("EVAL", THREE_SECOND_SCRIPT, 0) == "done"
    assert holding.wait_healthy() == primary
    assert [failure for failure in holding.failures() if "down_after" in failure[3]] == []


def test_reloads_close_no_connection_with_a_users_own_configuration(holding, report_figure):
    """A new worker must not send clients to a replica, whose first check would disconnect them."""
    servers = "\n".join(f"    server {node.name} {node.address}:6379 check" for node in holding.lab.nodes)
    config = EAGER_CONFIG.format(vip=holding.example.vip, password=holding.example.password, servers=servers)
    for node in holding.lab.nodes:
        node.write(HAPROXY_CFG, config, 0o600)
    holding.reload_haproxy("own")
    assert "lua.redis-ha-hold" in holding.node("n1").run(["redis-ha", "check"], check=False, timeout=120).stdout
    with every_visitor_is_served(holding, report_figure):
        for token in range(10):
            holding.reload_haproxy(str(token))

# SPDX-License-Identifier: GPL-2.0-or-later
"""In synchronous mode, HAProxy sends writes only through the gate, and redis-watch keeps the gate running."""

import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.routing_kit import reload_and_restart_haproxy, rogue_server, standby, writing
from cluster.helpers.setup_cluster import cluster_from_setup
from cluster.helpers.synchronous_kit import gates, last_promotion, replace_gate, turn_off, turn_on
from cluster.helpers.users import ADMIN
from lua import busy_loop

GATE = REDIS + 10000
HAPROXY_WATCH = "/usr/libexec/redis-ha/haproxy-watch"
GATE_PROGRAM = "/usr/libexec/redis-ha/redis-gate"

# The script keeps one connection, and prints the reply to each command on its standard input.
SESSION = """
import socket, sys
connection = socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=30)
for command in sys.stdin:
    try:
        connection.sendall(command.encode())
        print(connection.recv(1000).decode().strip() or "closed", flush=True)
    except ConnectionError:
        print("closed", flush=True)
"""

# The script tries to listen on a port, with both options for sharing it, until its standard input ends.
SQUATTER = """
import select, socket, sys
while not select.select([sys.stdin], [], [], 0.001)[0]:
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        try:
            listener.bind((sys.argv[1], int(sys.argv[2])))
            listener.listen()
        except OSError:
            continue
        sys.exit("obtained the port")
"""


@contextmanager
def session(cluster, port=WRITES):
    """Yields a function that sends a command on one connection to the virtual IP, and returns the reply."""
    with cluster.lab.client.popen(
        [sys.executable, "-c", SESSION, cluster.example.vip, str(port)],
        text=True,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as process:

        def send(command):
            print(command, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        assert send(f"AUTH {cluster.example.password}") == "+OK"
        yield send


@contextmanager
def counting_bypasses(cluster):
    """Yields a function that counts the writes that reach the primary from another node, rather than from its gate."""
    node = cluster.node(cluster.promoted())
    monitor = node.popen(
        ["sh", "-c", f"timeout 900 redis-cli --user {ADMIN} MONITOR >/tmp/monitor & read end; kill $!"],
        env={"REDISCLI_AUTH": cluster.admin_password},
        stdin=subprocess.PIPE,
    )

    def count():
        writes = [line for line in node.read("/tmp/monitor").splitlines() if '"INCR"' in line]
        assert writes and "cmd=monitor" in cluster.redis(node.name, "CLIENT", "LIST")
        return sum(f" {node.address}:" not in line for line in writes)

    with monitor:
        yield count


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    with cluster_from_setup(pytestconfig, "gaterouting") as deployed:
        deployed.pcs("resource", "update", "haproxy", "drain_timeout=1")
        yield deployed


@pytest.fixture
def asynchronous(shared_cluster):
    turn_off(shared_cluster)
    shared_cluster.wait_healthy()
    shared_cluster.cleanup()
    return shared_cluster


@pytest.fixture
def synchronous(asynchronous):
    turn_on(asynchronous)
    asynchronous.wait(lambda: all(gates(asynchronous).values()), 60, "all gates run")
    return asynchronous


def test_the_mode_is_switched_under_writers_and_closes_every_bypass(asynchronous):
    cluster = asynchronous
    run_ids, config = [cluster.run_id(name) for name in cluster.names], cluster.node("n1").read(HAPROXY_CFG)
    with writing(cluster) as writer, session(cluster) as through_old_worker:
        cluster.reload_haproxy("asynchronous")
        with session(cluster) as through_new_worker:
            assert through_old_worker("PING") == "+PONG"
            turn_on(cluster)
            assert (through_old_worker("PING"), through_new_worker("PING")) == ("closed", "closed")
        with counting_bypasses(cluster) as bypasses:
            writer.wait_for_writes()
            assert bypasses() == 0
            turn_off(cluster)
            writer.wait_for_writes()
            assert bypasses() > 0
    assert [cluster.run_id(name) for name in cluster.names] == run_ids
    assert cluster.node("n1").read(HAPROXY_CFG) == config


def test_no_write_bypasses_the_gate_when_haproxy_reloads_or_restarts(synchronous):
    with counting_bypasses(synchronous) as bypasses, writing(synchronous) as writer:
        reload_and_restart_haproxy(synchronous, synchronous.names, writer.wait_for_writes, bypasses)


def test_an_haproxy_that_was_stopped_when_the_mode_began_sends_no_write_around_the_gate(asynchronous):
    name = asynchronous.replicas()[0]
    asynchronous.pcs("resource", "ban", "haproxy-clone", name, "--wait")
    asynchronous.pcs("resource", "update", "redis", "synchronous=true")
    asynchronous.wait(
        lambda: [*asynchronous.attributes("haproxy-synchronous").values()].count("redis") == 2,
        90,
        "the other two use the gate",
    )
    with counting_bypasses(asynchronous) as bypasses, writing(asynchronous) as writer:
        asynchronous.pcs("resource", "clear", "haproxy-clone", "--wait")
        writer.wait_for_writes()
        assert bypasses() == 0


def test_the_first_start_of_haproxy_on_a_node_sends_no_write_around_the_gate(synchronous):
    """The node has no state from an earlier run, and its haproxy-watch is late."""
    name = synchronous.replicas()[0]
    node = synchronous.node(name)
    synchronous.pcs("resource", "ban", "haproxy-clone", name, "--wait")
    assert name not in synchronous.attributes("haproxy-synchronous"), "the attribute could outlast the mode"
    node.run(f"rm -rf /var/lib/redis-ha/haproxy /run/redis-ha/haproxy && mount --bind /bin/false {HAPROXY_WATCH}")
    with counting_bypasses(synchronous) as bypasses, writing(synchronous) as writer:
        try:
            synchronous.pcs("resource", "clear", "haproxy-clone")
            synchronous.wait(lambda: synchronous.processes(name, "haproxy"), 60, "HAProxy runs")
            writer.wait_for_attempts()
        finally:
            node.run(f"umount {HAPROXY_WATCH}")
        synchronous.wait_attributes("haproxy-synchronous", dict.fromkeys(synchronous.names, "redis"))
        writer.wait_for_writes()
        assert bypasses() == 0


def test_connections_survive_a_reload_and_the_restart_of_the_helper_daemons(synchronous):
    before = gates(synchronous)
    with session(synchronous) as send, writing(synchronous) as writer:
        synchronous.reload_haproxy("session")
        for program in ("haproxy-watch", "redis-watch"):
            for name in synchronous.names:
                synchronous.signal(name, program)
                assert send("SET key value") == "+OK"
                synchronous.wait(lambda: synchronous.processes(name, program), 60, f"{program} runs again")
                writer.wait_for_writes()
        assert send("SET key value") == "+OK"
    assert gates(synchronous) == before


def test_a_script_that_makes_the_server_busy_disconnects_no_client(synchronous):
    script = f"{busy_loop(12)} return 1"
    with session(synchronous) as send:
        assert send(f'EVAL "{script}" 0') == ":1"


def test_a_killed_or_frozen_gate_is_replaced_and_no_other_user_gets_its_port(synchronous):
    primary = synchronous.promoted()
    as_nobody = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
    with (
        synchronous.node(primary).popen(
            [*as_nobody, sys.executable, "-c", SQUATTER, synchronous.host_of(primary), str(GATE)], stdin=subprocess.PIPE
        ) as squatter,
        writing(synchronous) as writer,
    ):
        for signal in ("KILL", "STOP", "KILL"):
            writer.wait_for_writes()
            replace_gate(synchronous, primary, signal)
        writer.wait_for_writes()
    assert squatter.returncode == 0
    assert synchronous.promoted() == primary


def test_the_role_moves_if_the_gate_cannot_be_restarted(synchronous):
    primary = synchronous.promoted()
    synchronous.node(primary).run(f"mount --bind /bin/false {GATE_PROGRAM}")
    try:
        synchronous.signal(primary, "redis-gate")
        synchronous.wait_promoted_elsewhere(primary, 60)
        assert synchronous.via_vip_retrying("SET", "key", "value") == "OK"
        assert last_promotion(synchronous)["why"] == "gate"
    finally:
        synchronous.node(primary).run(f"umount --lazy {GATE_PROGRAM}")
    synchronous.wait(lambda: all(gates(synchronous).values()), 60, "the gate runs again")


def test_a_rogue_server_on_the_gate_port_of_a_standby_node_gets_no_writes(synchronous):
    name = synchronous.replicas()[-1]
    with standby(synchronous, name) as active, rogue_server(synchronous, name, GATE) as rogue_keys:
        with writing(synchronous) as writer:
            reload_and_restart_haproxy(synchronous, active, writer.wait_for_writes, rogue_keys)


def test_a_rogue_server_on_the_gate_port_of_the_primary_gets_no_writes(asynchronous):
    primary = asynchronous.promoted()
    with rogue_server(asynchronous, primary, GATE) as rogue_keys, writing(asynchronous) as writer:
        turn_on(asynchronous)
        asynchronous.wait_promoted_elsewhere(primary, 60)
        writer.wait_for_writes()
        assert rogue_keys() == 0

# SPDX-License-Identifier: GPL-2.0-or-later
"""redis-gate relays every kind of traffic, releases no reply before a replica has the write, and bounds its memory."""

import errno
import hmac
import random
import resource
import socket
import struct
import subprocess
from contextlib import ExitStack, suppress

import pytest

from gate_kit import HOST, NOBODY, Deployment, read_until_closed, suspended
from ocf import INSTALLED, resident_path

MEGABYTE = 1 << 20
PLAIN_BUILD = INSTALLED / "usr/libexec/redis-ha/redis-gate"  # Sanitizers keep freed memory.


@pytest.fixture
def deploy(spawn, port, directory):
    deployed = []

    def start(program=resident_path("redis/redis-gate"), **options):
        deployed.append(Deployment(spawn, port, directory, program, **options))
        return deployed[-1]

    yield start
    for one in deployed:
        one.gate.terminate()
        assert one.gate.wait(60) == 0


@pytest.fixture
def gated(deploy):
    return deploy()


def without_replicas(gated):
    return suspended(*(replica.process for replica in gated.replicas))


@pytest.mark.gate
@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
def test_transactions_scripts_subscriptions_and_blocking_commands_pass(deploy, until, tls):
    gated = deploy(tls=tls)
    client, value = gated.client(), random.Random(1).randbytes(3 * MEGABYTE)
    assert client.pipeline().set("large", value).incr("counter").get("large").execute() == [True, 1, value]
    assert client.eval("return redis.call('INCR', 'counter')", 0) == 2

    subscriber = client.pubsub()
    subscriber.subscribe("channel")
    assert subscriber.get_message(timeout=60)["type"] == "subscribe"
    assert client.publish("channel", "news") == 1
    assert subscriber.get_message(timeout=60)["data"] == b"news"

    worker = client.connection_pool.make_connection()
    worker.send_command("BRPOP", "queue", 0)
    until(lambda: client.info()["blocked_clients"] == 1, "the worker is blocked")
    client.lpush("queue", "job")
    assert worker.read_response() == [b"queue", b"job"]
    worker.send_command("BRPOP", "queue", 0)
    until(lambda: client.info()["blocked_clients"] == 1, "the worker is blocked again")
    worker.disconnect()
    until(lambda: client.info()["blocked_clients"] == 0, "the server has noticed that the worker is gone")


@pytest.mark.gate
@pytest.mark.parametrize("required", [1, 2])
def test_a_reply_is_held_until_enough_replicas_have_the_write(gated, required):
    gated.settings["required"] = required
    gated.wait_status(required=required)
    with gated.connect() as connection:
        with suspended(*(replica.process for replica in gated.replicas[required - 1 :])):
            connection.sendall(b"SET key value\r\n")
            connection.shutdown(socket.SHUT_WR)
            gated.wait_holding()
        assert read_until_closed(connection) == b"+OK\r\n"


@pytest.mark.gate
@pytest.mark.parametrize(
    "command", ["CLIENT KILL TYPE normal", f"REPLICAOF {HOST} 1", pytest.param(None, id="end of epoch")]
)
def test_a_held_reply_is_discarded_when_the_session_ends(gated, command):
    with gated.connect() as connection, without_replicas(gated):
        connection.sendall(b"SET key value\r\n")
        gated.wait_holding()
        if command:
            gated.primary.client.execute_command(*command.split())
        else:
            gated.settings["ended"] = gated.settings["epoch"]
            gated.wait_status(state="standby")
        assert read_until_closed(connection) == b""
        assert gated.status()["state"] != "stalled"
    assert gated.status()["unanswered"] == 1


@pytest.mark.gate
def test_the_released_offset_is_final_once_the_epoch_has_ended(gated):
    with gated.connect() as connection:
        with without_replicas(gated):
            connection.sendall(b"SET key value\r\n")
            gated.wait_holding()
            gated.settings["ended"] = gated.settings["epoch"]
            final = gated.status()
        assert gated.primary.client.pipeline(transaction=False).set("later", 1).wait(2, 0).execute() == [True, 2]
        assert read_until_closed(connection) == b""
    assert final["ended"] == final["released_epoch"] == gated.settings["epoch"]
    assert gated.status()["released_offset"] == final["released_offset"]


@pytest.mark.gate
def test_a_read_waits_for_a_replica_although_nothing_was_written(gated):
    with gated.connect() as connection:
        with without_replicas(gated):
            connection.sendall(b"EXISTS key\r\n")
            gated.wait_holding()
        assert connection.recv(100) == b":0\r\n"


def test_without_its_own_replicas_the_gate_closes_clients_until_they_return(gated):
    foreign = gated.start_replica()
    with gated.connect() as connection, without_replicas(gated):
        connection.sendall(b"SET key value\r\n")
        assert read_until_closed(connection) == b""
        assert foreign.client.get("key") == b"value"
        gated.wait_status(state="stalled", linked=0)
        with socket.create_connection((HOST, gated.port), timeout=60) as refused:
            assert read_until_closed(refused) == b""
    gated.wait_status(state="open", linked=2)
    assert gated.client().set("key", "again")


def test_a_client_that_arrives_just_before_the_promotion_is_served(gated):
    gated.primary.client.execute_command("REPLICAOF", HOST, 1)
    gated.wait_status(state="standby")
    with socket.create_connection((HOST, gated.port), timeout=60) as connection:
        connection.sendall(b"PING\r\n")
        gated.wait_status(clients=1)
        gated.primary.client.execute_command("REPLICAOF", "NO", "ONE")
        gated.begin_epoch()
        gated.status()
        assert connection.recv(100).startswith(b"-NOAUTH")


def test_a_client_that_resets_its_connection_leaves_no_port_in_use(gated):
    """HAProxy closes its connections like this. Ports in TIME_WAIT would run out at 470 connections per second."""
    for _ in range(100):
        with gated.connect() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    gated.wait_status(clients=0)
    assert not subprocess.check_output(
        ["ss", "-Htn", "state", "time-wait", "dport", str(gated.primary.port)], timeout=60
    )


def test_connections_are_refused_while_the_server_is_down(gated, until):
    def is_refused():
        with socket.socket() as probe:
            return probe.connect_ex((HOST, gated.port)) == errno.ECONNREFUSED

    gated.primary.process.kill()
    until(is_refused, "the gate refuses connections")
    gated.primary = gated.start_server()
    gated.settings["server"] = f"{HOST} {gated.primary.port}"
    gated.begin_epoch()
    gated.wait_status(state="open")
    assert not is_refused()


@pytest.mark.parametrize("password", ["changed", " it's\r\nlong".ljust(16384)], ids=["plain", "odd"])
def test_a_wrong_password_is_reported_and_can_be_replaced(gated, password):
    gated.primary.client.config_set("requirepass", password)
    gated.primary.client.client_kill_filter(_type="normal")
    gated.wait_status(state="failed")
    assert "WRONGPASS" in gated.status()["problem"]
    gated.settings["password"] = password
    gated.wait_status(state="open")


def test_an_idle_monitor_does_not_make_the_gate_spin(gated):
    """Each line has the server's time. A slow machine only spreads them further."""
    with gated.connect() as connection, connection.makefile() as lines:
        connection.sendall(b"MONITOR\r\n")
        assert next(lines) == "+OK\n"
        times = [float(next(lines).split()[0]) for _ in range(200)]
    assert times[-1] - times[100] > 0.5


@pytest.mark.gate
def test_the_gate_has_no_privileges(gated):
    assert gated.process_status("Uid").split() == [str(NOBODY)] * 4
    assert int(gated.process_status("CapPrm"), 16) == 0
    assert gated.process_status("NoNewPrivs") == "1"


def test_a_reply_of_512_megabytes_and_a_client_that_never_reads_need_little_memory(deploy):
    gated, size = deploy(PLAIN_BUILD), 512 * MEGABYTE
    gated.primary.client.setrange("large", size - 1, "x")
    assert gated.primary.client.wait(2, 50_000) == 2
    gated.wait_status(state="open")
    with gated.connect() as deaf, gated.connect() as reader:
        deaf.sendall(b"GET large\r\n")
        reader.sendall(b"GET large\r\nQUIT\r\n")
        assert sum(map(len, iter(lambda: reader.recv(MEGABYTE), b""))) == size + len(f"${size}\r\n\r\n+OK\r\n")
    print(f"peak memory: {gated.peak_memory_mb():.0f} MB")
    assert gated.peak_memory_mb() < 16


def test_ten_thousand_connections_need_bounded_memory(deploy):
    """A tenth of them never read their large replies. The gate needs two descriptors for each."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    gated, count = deploy(PLAIN_BUILD), min(10_000, (limit - 38) // 2)
    gated.primary.client.setrange("large", MEGABYTE // 2, "x")
    with ExitStack() as stack:
        connections = [stack.enter_context(gated.connect()) for _ in range(count)]
        deaf, active = connections[: count // 10], connections[count // 10 :]
        with suspended(gated.gate):
            for connection in deaf:
                connection.sendall(b"GET large\r\n")
            for connection in active:
                connection.sendall(b"INCR counter\r\n")
        assert sorted(int(connection.recv(100)[1:]) for connection in active) == list(range(1, len(active) + 1))
        assert gated.status()["clients"] == count
    print(f"{count} connections, peak memory: {gated.peak_memory_mb():.0f} MB")
    assert gated.peak_memory_mb() < 128
    gated.wait_status(clients=0)


def test_random_bytes_and_abrupt_closes_disturb_no_other_client(gated):
    client, chance = gated.client(), random.Random(2)
    for number in range(1, 500):
        with gated.connect() as connection, suppress(ConnectionError):
            connection.sendall(b"INFO\r\n" * chance.randrange(20) + chance.randbytes(chance.randrange(100_000)))
        assert client.incr("counter") == number
    gated.wait_status(clients=1)


def test_strangers_do_not_displace_a_gate_in_its_handshake(gated):
    """Without an epoch, this gate is in the position of a replica's."""
    key = bytes(range(32))
    gated.settings.update(ended=gated.settings["epoch"], key=key.hex())
    gated.wait_status(state="standby")

    def greet():
        connection = stack.enter_context(socket.create_connection((HOST, gated.port), timeout=60))
        connection.sendall(b"redis-ha-gate nonce=00\n")
        return connection, connection.recv(512).split()[1]

    with ExitStack() as stack:
        primary, greeting = greet()
        strangers = [greet()[0] for _ in range(500)]
        for line in (b"0 nonce=00", b"1 " + greeting):
            key = hmac.digest(key, line, "sha256")
        request = b"epoch=1 offset=0"
        primary.sendall(b"%s %s\n" % (hmac.digest(key, b"2 " + request, "sha256").hex().upper().encode(), request))
        assert b" epoch=1 " in primary.recv(512)
        assert [connection.recv(512) for connection in strangers] == [b""] * len(strangers)

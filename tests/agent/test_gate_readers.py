# SPDX-License-Identifier: GPL-2.0-or-later
"""The gate of a replica relays readers and never acknowledges a write. One that passes through holds nothing."""

import socket

import pytest

from gate_kit import HOST, Deployment, read_until_closed, suspended
from ocf import resident_path
from waits import PATIENCE

pytestmark = pytest.mark.gate
PROGRAM = resident_path("redis/redis-gate")


@pytest.fixture
def gated(spawn, port, directory):
    """The gate is in front of the first replica."""
    deployment = Deployment(spawn, port, directory, PROGRAM)
    deployment.replica = deployment.replicas[0]
    deployment.settings.update(server=f"{HOST} {deployment.replica.port}", ended=deployment.settings["epoch"])
    deployment.wait_status(state="standby")
    yield deployment
    deployment.gate.terminate()
    assert deployment.gate.wait(60) == 0


def is_turned_away(gated):
    with socket.create_connection((HOST, gated.port), timeout=PATIENCE) as connection:
        connection.sendall(b"PING\r\n")
        return read_until_closed(connection) == b""


def test_a_reader_stays_connected_when_another_replica_is_promoted(gated, until):
    successor = gated.replicas[1]
    with gated.connect() as connection:
        successor.client.execute_command("REPLICAOF", "NO", "ONE")
        gated.replica.client.execute_command("REPLICAOF", HOST, successor.port)
        successor.client.set("key", 1)
        until(lambda: gated.replica.client.exists("key"), "the replica follows the successor")
        connection.sendall(b"EXISTS key\r\n")
        assert connection.recv(100) == b":1\r\n"
        connection.sendall(b"DEL key\r\n")
        assert connection.recv(100).startswith(b"-READONLY")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("REPLICAOF NO ONE", "PING"),
        ("REPLICAOF NO ONE", f"REPLICAOF {HOST} 1"),
        ("CONFIG SET replica-read-only no", "PING"),
    ],
)
def test_a_write_that_the_server_has_executed_gets_no_reply(gated, before, after):
    with gated.connect() as connection:
        connection.sendall(f"{before}\r\nSET key 1\r\n{after}\r\n".encode())
        assert read_until_closed(connection) == b""
    assert gated.replica.client.exists("key")


def test_a_writable_replica_gets_no_clients(gated):
    gated.replica.client.config_set("replica-read-only", "no")
    assert is_turned_away(gated)


def test_a_stale_replica_loses_its_readers(gated):
    with gated.connect() as connection:
        gated.settings["closes-readers"] = 1
        gated.status()
        assert read_until_closed(connection) == b""
    assert is_turned_away(gated)
    del gated.settings["closes-readers"]
    gated.status()
    assert gated.client().ping()


def test_a_writer_that_follows_a_promotion_waits_for_the_epoch(gated):
    """The gate may have last seen a replica, but must not take this client for a reader."""
    with suspended(gated.gate):
        gated.replica.client.execute_command("REPLICAOF", "NO", "ONE")
        gated.replicas[1].client.execute_command("REPLICAOF", HOST, gated.replica.port)
        connection = socket.create_connection((HOST, gated.port), timeout=PATIENCE)
        connection.sendall(b"PING\r\n")
    with connection:
        gated.primary = gated.replica
        gated.begin_epoch()
        gated.wait_status(state="open")
        assert connection.recv(100).startswith(b"-NOAUTH")


def test_a_running_gate_never_begins_to_pass_through(gated):
    gated.settings["passes-through"] = 1
    assert "passes_through" not in gated.status()


def test_a_gate_that_passes_through_needs_no_replica(spawn, port, directory):
    gated = Deployment(spawn, port, directory, PROGRAM, passes_through=True)
    with suspended(*(replica.process for replica in gated.replicas)):
        assert gated.client().set("key", "v" * (5 << 20))

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests of the observer itself, which must detect lost writes, split-brain and outages.

writers ----> a (primary)        pollers ----> a, b
"""

import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from observer import Observer, ObserverError  # noqa: E402 - sys.path must be set first
from observer.handle import RESUMPTION_S  # noqa: E402
from observer.resp import Connection  # noqa: E402
from ports import unused_port  # noqa: E402
from waits import PATIENCE, until  # noqa: E402

HOST = "127.0.0.1"


class LocalMachine:
    """Stands in for the client machine of a lab."""

    popen = staticmethod(subprocess.Popen)


@contextmanager
def redis(directory, *options):
    """Runs a Redis server, and yields its address."""
    address = (HOST, unused_port())
    server = subprocess.Popen(
        [
            "redis-server",
            "--port",
            str(address[1]),
            "--bind",
            HOST,
            "--dir",
            str(directory),
            "--save",
            "",
            "--repl-diskless-sync-delay",
            "0",
            *options,
        ],
        stdout=subprocess.DEVNULL,
    )
    try:
        until(lambda: call(address, "PING") == "PONG", f"Redis responds at {address}")
        yield address
    finally:
        server.kill()
        server.wait(10)


def call(address, *args):
    """Returns the reply to a command, or None if the connection fails."""
    try:
        connection = Connection(address, None, PATIENCE, PATIENCE)
    except OSError:
        return None
    try:
        return connection.call(*args)
    finally:
        connection.close()


@pytest.fixture
def pair(tmp_path):
    """The addresses of a primary and its replica."""
    with redis(tmp_path) as a, redis(tmp_path, "--replicaof", HOST, str(a[1])) as b:
        until(lambda: "state=online" in call(a, "INFO", "replication"), "the replica is connected")
        yield a, b


def observer_of(a, b):
    return Observer(LocalMachine, a, {"a": a, "b": b}, patience=PATIENCE)


def test_healthy_servers_get_a_clean_verdict(pair):
    with observer_of(*pair) as observer:
        observer.wait_event(10, lambda e: e["event"] == "server" and e["state"] == "replica")
        for _ in range(3):
            observer.wait_writes_after(time.monotonic(), 10)
        verdict = observer.finish()
    assert verdict.confirmed > 0 and verdict.acknowledged > verdict.confirmed
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert len(verdict.times["confirmed"]) == verdict.confirmed
    assert 0 < verdict.longest_gap("plain") < verdict.times["plain"][-1] - verdict.times["plain"][0]
    assert verdict.times["plain"] == sorted(verdict.times["plain"]) and verdict.times["plain"]


def test_lost_write_is_detected(pair):
    a, b = pair
    with observer_of(a, b) as observer:
        observer.wait_writes_after(0, 10)
        call(a, "FLUSHALL")
        verdict = observer.finish()
    assert verdict.lost_confirmed
    assert len(verdict.lost_acknowledged) > len(verdict.lost_confirmed)


def test_split_brain_is_detected(pair):
    a, b = pair
    with observer_of(a, b) as observer:
        observer.wait_writes_after(0, 10)
        call(b, "REPLICAOF", "NO", "ONE")
        observer.wait_event(10, lambda e: e["event"] == "two-at-once")
        assert observer.finish().two_at_once[0]["servers"] == ["a", "b"]


def split(observer, b):
    """Makes b a second primary, and returns the time at which the observer has noticed."""
    began = time.monotonic()
    call(b, "REPLICAOF", "NO", "ONE")
    return observer.wait_event(10, lambda e: e["event"] == "two-at-once" and e["t"] > began)["t"]


def test_only_a_brief_overlap_during_a_resumption_is_excused(pair):
    a, b = pair
    with observer_of(a, b) as observer:
        observer.wait_writes_after(0, 10)
        with observer.resuming("b"):
            noticed = split(observer, b)
            call(b, "REPLICAOF", *a)
            observer.wait_event(10, lambda e: e.get("server") == "b" and e["state"] != "primary" and e["t"] > noticed)
        resumed = time.monotonic()
        with observer.resuming("b"):
            split(observer, b)
        time.sleep(4 * RESUMPTION_S)  # This overlap outlasts the excuse.
        assert [overlap["from"] > resumed for overlap in observer.finish().two_at_once] == [True]


def test_write_without_a_replica_is_not_counted_as_confirmed(tmp_path):
    with redis(tmp_path) as address, Observer(LocalMachine, address, {}, patience=PATIENCE) as observer:
        observer.wait_event(10, lambda e: e["event"] == "writes" and not e["up"] and "WAIT" in e["why"])
        verdict = observer.finish()
    assert verdict.confirmed == 0 and verdict.acknowledged > 0


def test_failure_to_read_back_is_an_error(tmp_path):
    with redis(tmp_path) as address:
        observer = Observer(LocalMachine, address, {}, read_back_within=0.5, patience=PATIENCE).start()
        observer.wait_event(10, lambda e: e["event"] == "writes" and e["up"])
        call(address, "CONFIG", "SET", "requirepass", "unknown")
        with pytest.raises(ObserverError, match="could not be read back"):
            observer.finish()
        observer.end()

# SPDX-License-Identifier: GPL-2.0-or-later
"""A few hundred connections without a password make no port fail for others."""

import json
import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.example import READS, REDIS, SENTINEL, WRITES
from cluster.helpers.findings import report

REPLICATION = 6383

# This keeps 400 connections to each target open, and replaces those that are closed. A quarter each is idle, sends a
# command very slowly, sends half the greeting of a gate, or sends all of it.
FLOOD = r"""
import json, resource, selectors, socket, sys, time
resource.setrlimit(resource.RLIMIT_NOFILE, (16384, 16384))
FIRST = (b"", b"PING ", b"redis-ha-gate", b"redis-ha-gate nonce=00\n")
selector, missing = selectors.DefaultSelector(), [(tuple(to), i % 4) for to in json.loads(sys.argv[1]) for i in range(400)]
while True:
    for to, kind in missing[:]:
        try:
            connection = socket.create_connection(to, 5)
            connection.sendall(FIRST[kind])
        except OSError:
            continue
        selector.register(connection, selectors.EVENT_READ, (to, kind))
        missing.remove((to, kind))
    print(flush=True)
    time.sleep(1)
    for key, _ in selector.select(0):
        try:
            is_open = key.fileobj.recv(4096)
        except OSError:
            is_open = False
        if not is_open:
            selector.unregister(key.fileobj)
            key.fileobj.close()
            missing.append(key.data)
    for key in selector.get_map().values():
        if key.data[1] == 1:
            try:
                key.fileobj.send(b"x")
            except OSError:
                pass
"""


@contextmanager
def flood(cluster, targets):
    process = cluster.lab.client.popen([sys.executable, "-c", FLOOD, json.dumps(targets)], stdout=subprocess.PIPE)
    try:
        assert process.stdout.readline(), "the connections are open"
        yield
        assert process.poll() is None
    finally:
        process.kill()
        process.wait()


@pytest.mark.profiles("durable", "fast")
def test_every_port_serves_others_during_a_flood(cluster):
    targets = [(cluster.example.vip, port) for port in (WRITES, READS, REPLICATION)]
    targets += [(node.address, port) for node in cluster.lab.nodes for port in (REDIS, SENTINEL)]
    with flood(cluster, targets):
        for _ in range(2):
            assert cluster.via_vip("SET", "key", "value") == "OK"
            assert cluster.via_vip("PING", port=READS) == cluster.via_vip("PING", port=REPLICATION) == "PONG"
            cluster.node("n1").run("redis-ha switchover", timeout=120)
            primary = cluster.wait_healthy()
            cluster.wait_sentinels_report(primary)
            cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 60, "the state is OK")
            cluster.settle()

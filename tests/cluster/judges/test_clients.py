# SPDX-License-Identifier: GPL-2.0-or-later
"""Common client libraries find the primary through Sentinel across failovers and switchovers.

     client: redis-py, Perl's Redis, go-redis, ioredis, node-redis -- GET-MASTER-ADDR-BY-NAME --> any Sentinel
        |
        +--> primary: killed, moved with pcs, or moved with redis-ha

Each program uses one client object throughout, with the library's default settings wherever possible.
"""

import json
import os
import random
import statistics
import subprocess
import time
from pathlib import Path

import pytest

from cluster.helpers.clients import PROGRAMS, SentinelClient
from cluster.helpers.example import REDIS

MOVES, SEED = 9, 21  # This seed draws each kind of change three times.
RECONNECT_TIMEOUT_S = 60
PACKAGES = {"redis-py": "python3-redis", "perl-redis": "libredis-perl", "go-redis": "golang-gopkg-redis.v5-dev"}


def crash(cluster, old):
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)


def moved_by_pcs(cluster, old):
    cluster.move_primary_to(random.choice(cluster.replicas()))


def moved_by_redis_ha(cluster, old):
    cluster.lab.nodes[0].run(["redis-ha", "switchover"])


def go_redis(directory):
    """Builds the Go client with Debian's go-redis, and returns its path."""
    program = directory / "go_redis"
    env = dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode", GOCACHE=str(directory / "cache"))
    subprocess.run(["go", "build", "-o", program, PROGRAMS / "go_redis.go"], check=True, env=env)
    return program


def version(name):
    if name in PACKAGES:
        return subprocess.check_output(["dpkg-query", "-W", "-f=${Version}", PACKAGES[name]], text=True)
    module = Path(os.environ["NODE_PATH"]) / name.removeprefix("node-") / "package.json"
    return json.loads(module.read_text())["version"] if module.exists() else "(--client)"


@pytest.fixture
def clients(cluster, tmp_path, pytestconfig):
    commands = {
        "redis-py": [PROGRAMS / "redis_py"],
        "perl-redis": [PROGRAMS / "redis_perl"],
        "go-redis": [go_redis(tmp_path)],
        "ioredis": [PROGRAMS / "node_js", "ioredis"],
        "node-redis": [PROGRAMS / "node_js", "redis"],
        **{Path(program).name: [program] for program in pytestconfig.getoption("--client")},
    }
    cluster.wait_healthy()
    started = [SentinelClient(cluster, name, command, tmp_path) for name, command in commands.items()]
    yield started
    for client in started:
        client.end()


def test_clients_reconnect_after_every_change_of_primary(cluster, clients, report_figure):
    random.seed(SEED)
    for _ in range(MOVES):
        event = random.choice([crash, moved_by_pcs, moved_by_redis_ha])
        old, start = cluster.wait_healthy(), time.time()
        event(cluster, old)
        new = cluster.wait_healthy()
        print(f"{start:.3f} {event.__name__}: {old} -> {new}", flush=True)
        assert new != old
        server = f"{cluster.host_of(new)}:{REDIS}"
        for client in clients:
            cluster.wait(
                lambda client=client: client.has_written(server, start),
                RECONNECT_TIMEOUT_S,
                f"{client.name} writes to {new}",
            )
        if event is crash:
            cluster.cleanup()

    for client in clients:
        client.end()
        client.poll()
        report_figure(
            f"{client.name} {version(client.name)}: {len(client.confirmed)} confirmed writes,"
            f" {MOVES} changes of primary; write downtime: median {statistics.median(client.pauses()):.1f} s,"
            f" max {max(client.pauses()):.1f} s"
        )
    assert {client.name: client.lost() for client in clients} == {client.name: [] for client in clients}

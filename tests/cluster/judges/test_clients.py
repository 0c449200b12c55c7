# SPDX-License-Identifier: GPL-2.0-or-later
"""Common client libraries find the primary through Sentinel across failovers and switchovers.

     client: Python, Perl, Go, Node.js, Ruby and PHP -- GET-MASTER-ADDR-BY-NAME --> any Sentinel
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
from cluster.helpers.faults import crash, hang, power_loss
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.synchronous_kit import wait_counted

MOVES, SEED = 9, 21  # This seed draws each kind of change three times.
RECONNECT_TIMEOUT_S = 60
PACKAGES = {
    "redis-py": "python3-redis",
    "perl-redis": "libredis-perl",
    "go-redis": "golang-gopkg-redis.v5-dev",
    "redis-rb": "ruby-redis",
    "phpredis": "php-redis",
}


def frozen_node(cluster, old):
    """The node resumes as a primary, because it is not fenced."""
    cluster.node(old).freeze()
    cluster.wait_promoted_elsewhere(old)
    cluster.node(old).thaw()
    cluster.lab.wait_online()


def unfenced_partition(cluster, old):
    """Clients can reach both sides. The sleep is the duration of the fault, in which they keep writing."""
    cluster.node(old).cut()
    cluster.wait_promoted_elsewhere(old)
    time.sleep(5)
    cluster.lab.heal()
    cluster.lab.wait_online()


def site_outage(cluster, _):
    power_cycle_all(cluster)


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
        "redis-rb": [PROGRAMS / "redis_rb"],
        "phpredis": [PROGRAMS / "phpredis"],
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


@pytest.mark.profiles("durable")
@pytest.mark.parametrize(
    "fault", [crash, hang, moved_by_redis_ha, unfenced_partition, power_loss, frozen_node, site_outage]
)
def test_the_default_loses_no_acknowledged_write(cluster, clients, observed, fault, report_figure):
    """A write counts as soon as it has a reply, whatever WAIT has returned. The observer uses the virtual IP."""

    def wait_for_writes(since):
        for client in clients:
            cluster.wait(
                lambda client=client: any(client.has_written(server, since) for server in servers),
                RECONNECT_TIMEOUT_S,
                f"{client.name} writes",
            )

    servers = [f"{node.address}:{cluster.redis_port}" for node in cluster.lab.nodes]
    old = wait_counted(cluster)
    wait_for_writes(0)
    cluster.set_property("stonith-enabled", "true" if fault is power_loss else "false")
    start = time.time()
    fault(cluster, old)
    wait_counted(cluster)
    wait_for_writes(time.time())
    cluster.set_property("stonith-enabled", "true")
    cluster.cleanup()

    for client in clients:
        client.end()
    pauses = ", ".join(f"{client.name} {client.poll().longest_pause(start):.1f} s" for client in clients)
    report_figure(f"longest pause of Sentinel's clients after {fault.__name__}: {pauses}")
    lost = {client.name: client.lost(client.acknowledged) for client in clients}
    assert lost == {client.name: [] for client in clients}

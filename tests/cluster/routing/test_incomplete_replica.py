# SPDX-License-Identifier: GPL-2.0-or-later
"""A replica that has rejected writes gets no readers, by whichever way they come, until it is repaired."""

from contextlib import closing

import pytest

from cluster.helpers.example import READS, REDIS, own_backends_config
from cluster.helpers.findings import remedy_commands, wait_finding
from cluster.helpers.passive_clients import PassiveClients
from cluster.helpers.setup_cluster import CONF

pytestmark = pytest.mark.profiles("standard")

REPLICATION = 6383


@pytest.fixture
def lacking(cluster):
    """Yields a replica that lacks the command APPEND, and has rejected nothing yet."""
    cluster.wait_healthy()
    name = cluster.replicas()[0]
    conf = cluster.node(name).read(CONF)
    cluster.node(name).write(CONF, f'{conf}\nrename-command APPEND ""\n', 0o640, "root:redis")
    cluster.node("n1").run(f"redis-ha restart {name}", timeout=180)
    cluster.wait_healthy()
    cluster.node(name).write(CONF, conf, 0o640, "root:redis")
    yield name
    cluster.via_vip("DEL", "appended")


def wait_readers_go_to(cluster, names):
    addresses = {cluster.node(name).address for name in names}

    def announced(node):
        lines = cluster.sentinel(node, "REPLICAS", cluster.master_name).splitlines()
        return {value for key, value in zip(lines[::2], lines[1::2]) if key == "ip"}

    def replicas_by_attribute():
        """The rules of the read-only virtual IP select these nodes."""
        return {name for name, status in cluster.attributes("redis-status").items() if status == "replica"}

    for node in cluster.names:
        cluster.wait(lambda: cluster.usable_servers(node, "reads") == names, 30, f"HAProxy on {node} uses {names}")
    cluster.wait(lambda: replicas_by_attribute() == names, 30, f"redis-status is replica on {names}")
    cluster.wait(lambda: all(announced(node) == addresses for node in cluster.names), 60, f"Sentinel lists {names}")


class Readers:
    """Clients that stay connected until something closes them."""

    def __init__(self, cluster):
        self.cluster, self.groups = cluster, []

    def subscribers(self, name):
        """The server's own daemon closes no subscriber, so one that leaves was closed by HAProxy."""
        return int(self.cluster.redis(name, "PUBSUB", "NUMSUB", "news").split()[-1])

    def connect(self, address, port):
        self.groups.append(PassiveClients(self.cluster.lab, address, self.cluster.password, port))
        return self.groups[-1]

    def connect_through_haproxy(self, name, port):
        before = self.subscribers(name)
        self.cluster.wait(
            lambda: self.subscribers(name) > before or not self.connect(self.cluster.address, port),
            60,
            f"port {port} has sent a subscriber to {name}",
        )

    def close(self):
        for process in (process for group in self.groups for process in group.processes.values()):
            process.kill()
            process.wait()


def verify_readers_leave_and_return(cluster, lacking, ports):
    replicas = set(cluster.replicas())
    (healthy,) = replicas - {lacking}
    wait_readers_go_to(cluster, replicas)
    with closing(Readers(cluster)) as readers:
        readers.connect_through_haproxy(lacking, READS)
        readers.connect_through_haproxy(healthy, READS)
        cluster.reload_haproxy("readers")  # Those two are now in a worker that takes no commands.
        wait_readers_go_to(cluster, replicas)
        for port in ports:
            readers.connect_through_haproxy(lacking, port)
        direct = readers.connect(cluster.node(lacking).address, REDIS)

        cluster.via_vip("APPEND", "appended", "x")
        wait_readers_go_to(cluster, {healthy})
        cluster.wait(lambda: readers.subscribers(lacking) == 1, 30, "only the direct subscriber remains")
        cluster.wait(lambda: "idle" not in direct.still_connected(), 30, "the direct reader is closed")
        assert readers.subscribers(healthy) > 0
    for port in ports:
        assert [cluster.via_vip("GET", "appended", port=port) for _ in range(6)] == ["x"] * 6
    cluster.reload_haproxy("still-lacking")
    wait_readers_go_to(cluster, {healthy})

    for command in remedy_commands(wait_finding(cluster, "n1", "replica-rejected-writes", on=lacking)):
        cluster.node("n1").run(command, timeout=180)
    wait_readers_go_to(cluster, replicas)
    assert cluster.redis(lacking, "GET", "appended") == "x"


def test_generated_backends(cluster, lacking):
    verify_readers_leave_and_return(cluster, lacking, (READS, REPLICATION))
    cluster.reload_haproxy("")


def test_own_backends(cluster, lacking):
    with cluster.haproxy_config(own_backends_config(cluster.lab, cluster.address), "own"):
        verify_readers_leave_and_return(cluster, lacking, (READS,))

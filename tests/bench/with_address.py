# SPDX-License-Identifier: GPL-2.0-or-later
"""The clusters of the setup guides, in which clients connect to port 6379 of a virtual IP.

In the README's cluster, HAProxy listens there. With `ocf:heartbeat:redis`, Pacemaker moves the
virtual IP together with the primary.
"""

from cluster.helpers.example import REDIS
from cluster.helpers.findings import report
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import ProfileCluster
from cluster.helpers.synchronous_kit import turn_on

from .with_pacemaker import Clustered, HeartbeatCluster

HEARTBEAT = """set -e
pcs stonith create fence-lab fence_lab pcmk_host_list="n1 n2 n3"
pcs resource create redis ocf:heartbeat:redis config=/etc/redis/redis.conf promotable notify=true interleave=true \
    migration-threshold=1
pcs resource create floating-ip ocf:heartbeat:IPaddr2 ip={address} cidr_netmask=24
pcs constraint colocation add floating-ip with Promoted redis-clone
pcs constraint order promote redis-clone then start floating-ip
"""


class Readme(Clustered):
    name, title = "readme", "redis-ha-agents, fast"
    agent = "redis-ha:redis"
    profile = "fast"
    restarts_servers = True

    def deploy(self):
        self.cluster = ProfileCluster(self.lab, self.profile)
        self.example.change_password(self.cluster.password)  # An HAProxy on the client host uses the example.
        self.healthy()

    def healthy(self):
        self.cluster.wait_healthy()
        self.cluster.settle()
        self.cluster.record_baseline()

    def switchover(self, target=None):
        self.lab.node("n1").run(["redis-ha", "switchover", target or self.cluster.replicas()[0]])


class Readme700(Readme):
    name, title = "readme-700", "redis-ha-agents, node_down_after=700"

    def healthy(self):
        self.cluster.wait_healthy()
        self.cluster.pcs("resource", "update", "redis", "node_down_after=700")
        self.cluster.settle()
        super().healthy()


class ReadmeSynchronous(Readme):
    name, title = "readme-synchronous", "redis-ha-agents, synchronous mode"

    def healthy(self):
        self.cluster.wait_healthy()
        turn_on(self.cluster)
        super().healthy()


class Standard(Readme):
    name, title = "standard", "redis-ha-agents, standard"
    profile = "standard"


class Durable(Readme):
    name, title = "durable", "redis-ha-agents, durable"
    profile = "durable"

    def is_redundant(self):
        """A replica confirms nothing until it has also written its AOF."""
        return super().is_redundant() and report(self.cluster, self.primary()).get("replicas_confirming") == 2


def durable_with(server):
    """Returns a system with the profile `durable` and the server at that path."""

    class WithServer(Durable):
        profile = f"durable --binary {PREFIX}/bin/{server.name}"

        def deploy(self):
            for node in self.lab.nodes:
                copy_server(node, server)
            super().deploy()

    return WithServer


class AddressCluster(HeartbeatCluster):
    writes_port = REDIS
    reads_port = None
    clones = ()  # A failed server stays stopped.


class HeartbeatAddress(Readme):
    name, title = "heartbeat-address", "ocf:heartbeat:redis and IPaddr2"
    agent = "heartbeat:redis"
    cluster_class = AddressCluster
    restarts_servers = False

    def deploy(self):
        for node in self.lab.nodes:
            node.run(
                f"sed -i 's/^bind .*/bind * -::*/' /etc/redis/redis.conf; "
                f"printf 'requirepass %s\\nmasterauth %s\\n' {self.example.password} {self.example.password}"
                " >>/etc/redis/redis.conf"
            )
        self.lab.node("n1").run(HEARTBEAT.format(address=self.example.vip))
        self.healthy()

    def prepare(self):
        """Does nothing, because the virtual IP is colocated with the primary."""

    def switchover(self, target=None):
        self.cluster.pcs(
            "resource", "move-with-constraint", "redis-clone", target or self.cluster.replicas()[0], "--promoted"
        )

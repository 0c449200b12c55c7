# SPDX-License-Identifier: GPL-2.0-or-later
"""The clusters that guides have people build: clients connect to port 6379 of one address.

README's has HAProxy behind it; that of `ocf:heartbeat:redis` has Pacemaker move it with the promoted server.
"""

from cluster.example import REDIS
from cluster.setup_steps import run_setup
from cluster.harness import Cluster
from documents import commands

from .with_pacemaker import Clustered, HeartbeatCluster

HEARTBEAT = """set -e
pcs stonith create fence-lab fence_lab pcmk_reboot_action=off pcmk_host_list="n1 n2 n3"
pcs resource create redis ocf:heartbeat:redis config=/etc/redis/redis.conf promotable notify=true interleave=true \
    migration-threshold=1
pcs resource create floating-ip ocf:heartbeat:IPaddr2 ip={address} cidr_netmask=24
pcs constraint colocation add floating-ip with Promoted redis-clone
pcs constraint order promote redis-clone then start floating-ip
"""


class ReadmeCluster(Cluster):
    writes_port = REDIS
    clones = ("redis-clone", "haproxy-clone")


class Readme(Clustered):
    name, title = "readme", "README's cluster"
    agent = "redis-ha:redis"
    seed_class = ReadmeCluster

    def deploy(self):
        (command,) = commands("docs/tutorial.md", "4. Configure Redis")
        made = run_setup(self.lab, command)
        self.example.password = made.password
        self.example.password_file.write_text(f"{made.password}\n")
        self.healthy()

    def healthy(self):
        self.seed.wait_healthy()
        self.seed.settle()
        self.seed.record_baseline()

    def switchover(self):
        self.lab.node("n1").run(["redis-ha", "switchover", self.seed.replicas()[0]])


class AddressSeed(HeartbeatCluster):
    writes_port = REDIS
    reads_port = None
    clones = ()  # a server that failed stays stopped


class HeartbeatAddress(Readme):
    name, title = "heartbeat-address", "heartbeat:redis and IPaddr2"
    agent = "heartbeat:redis"
    seed_class = AddressSeed

    def deploy(self):
        for node in self.lab.nodes:
            node.run(f"sed -i 's/^bind .*/bind * -::*/' /etc/redis/redis.conf; "
                     f"printf 'requirepass %s\\nmasterauth %s\\n' {self.example.password} {self.example.password}"
                     " >>/etc/redis/redis.conf")
        self.lab.node("n1").run(HEARTBEAT.format(address=self.example.vip))
        self.healthy()

    def prepare(self):
        """The address is where the primary is."""

    def switchover(self):
        self.seed.pcs("resource", "move-with-constraint", "redis-clone", self.seed.replicas()[0], "--promoted")

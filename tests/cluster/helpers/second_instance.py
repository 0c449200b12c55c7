# SPDX-License-Identifier: GPL-2.0-or-later
"""A cache beside the first instance of a cluster, behind the same HAProxy."""

from cluster.helpers.example import REDIS
from cluster.helpers.setup_cluster import GUIDE
from cluster.helpers.setup_steps import extend_setup
from cluster.helpers.users import ADMIN_CLI
from documents import commands
from observer import Observer
from observer.resp import fields

CACHE_PORT = 6390


class Instance:
    """One Redis resource of a cluster."""

    def __init__(self, cluster, name, port, writes_port):
        self.cluster, self.name, self.port = cluster, name, port
        self.writes = cluster.address, writes_port

    def call(self, host, port, *args):
        return self.cluster.lab.client.output(
            ["timeout", "10", "redis-cli", "-e", "-h", host, "-p", port, *args],
            env={"REDISCLI_AUTH": self.cluster.password},
        )

    def info(self, node, section="replication"):
        return fields(self.call(self.cluster.node(node).address, self.port, "INFO", section))

    def promoted(self):
        names = [name for name, role in self.cluster.roles(f"{self.name}-clone").items() if role == "Promoted"]
        return names[0] if len(names) == 1 else None

    def wait_healthy(self):
        """Returns the primary once it accepts writes, and the other servers have all of them."""

        def healthy():
            primary = self.promoted()
            if not primary or self.call(*self.writes, "SET", "probe:healthy", "1") != "OK":
                return None
            info = self.info(primary)
            replicas = [self.info(node.name) for node in self.cluster.servers_on() if node.name != primary]
            return (
                info["role"] == "master" and primary if all(_has_caught_up(each, info) for each in replicas) else None
            )

        return self.cluster.wait(healthy, 180, f"{self.name} has a primary with all replicas", every=0.3)

    def make_primary(self, node):
        if self.wait_healthy() != node:
            self.cluster.settle()
            self.cluster.node(node).run(["redis-ha", "switchover", "--resource", self.name, node], timeout=90)
        assert self.wait_healthy() == node

    def crash(self, node):
        self.cluster.node(node).run(["kill", "-KILL", self.info(node, "server")["process_id"]])

    def observer(self):
        lab = self.cluster.lab
        return Observer(
            lab.client,
            self.writes,
            {node.name: (node.address, self.port) for node in lab.servers},
            self.cluster.example.password_file,
            patience=lab.patience,
        )


def _has_caught_up(replica, primary):
    return (
        replica.get("master_link_status") == "up"
        and replica["master_replid"] == primary["master_replid"]
        and int(replica["master_repl_offset"]) >= int(primary["master_repl_offset"])
    )


def add_cache(cluster):
    """Adds a `fast` cache. Afterwards, the cluster has the Instances `queue` and `cache`."""
    extend_setup(cluster.lab, *commands(GUIDE, "Add a second instance behind HAProxy"))
    cluster.queue = Instance(cluster, "redis", REDIS, cluster.writes_port)
    cluster.cache = Instance(cluster, "cache", CACHE_PORT, CACHE_PORT + 1)
    cluster.cache.wait_healthy()
    for node in cluster.lab.servers:  # The guide leaves this figure to the operator.
        node.run("redis-ha append-config 'maxmemory 2gb' --file /etc/redis/cache.conf")
        node.run(f"{ADMIN_CLI} -p {CACHE_PORT} CONFIG SET maxmemory 2gb")

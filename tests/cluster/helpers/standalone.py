# SPDX-License-Identifier: GPL-2.0-or-later
"""A typical Redis installation without Pacemaker, as the starting point for migration tests.

Redis uses `slaveof` and an AOF, Sentinel has its own port and master name, and HAProxy checks for
role:master. Debian's units start all of them, and the virtual IP is assigned manually.

     virtual IP, assigned manually
            |
     HAProxy   HAProxy   HAProxy      two files, one by /etc/default/haproxy
     Sentinel  Sentinel  Sentinel     16379, name `cache`, quorum 2, down-after 10 s
     Redis     Redis     Redis        bind IP; slave-priority 100, 150, 200
     primary   slaveof n1 slaveof n1
"""

from cluster.helpers.example import PRIORITIES, REDIS, WRITES
from cluster.helpers.harness import Cluster
from observer.resp import fields

SENTINEL, MASTER = 16379, "cache"
SERVICES = ("redis-server", "redis-sentinel", "haproxy")

REDIS_CONF = """bind {address}
port 6379
protected-mode yes
requirepass {password}
masterauth {password}
slave-priority {priority}
dir /var/lib/redis
appendonly yes
pidfile /run/redis/redis-server.pid
logfile /var/log/redis/redis-server.log
daemonize yes
"""

SENTINEL_CONF = """bind {address}
port 16379
daemonize yes
pidfile /run/sentinel/redis-sentinel.pid
logfile /var/log/redis/redis-sentinel.log
dir /var/lib/redis
sentinel announce-ip {address}
sentinel monitor cache {primary} 6379 2
sentinel auth-pass cache {password}
sentinel down-after-milliseconds cache 10000
sentinel failover-timeout cache 20000
sentinel parallel-syncs cache 1
"""

HAPROXY_CFG = """global
    stats socket /run/haproxy/admin.sock mode 660 level admin
    user haproxy
    group haproxy
defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h
"""

# haproxy.service gets a second configuration file and a variable from /etc/default/haproxy.
HAPROXY_DEFAULTS = """EXTRAOPTS="-f /etc/haproxy/conf.d"
CLIENTS_PORT={writes}
"""

HAPROXY_REDIS = """listen redis
    bind ":${{CLIENTS_PORT}}"
    option tcp-check
    tcp-check connect
    tcp-check send "AUTH {password}\\r\\n"
    tcp-check send PING\\r\\n
    tcp-check expect string +PONG
    tcp-check send INFO\\ replication\\r\\n
    tcp-check expect string role:master
    tcp-check send QUIT\\r\\n
    tcp-check expect string +OK
{servers}
"""


class Standalone(Cluster):
    """The standalone installation on the nodes of a lab."""

    master_name = MASTER

    def deploy_standalone(self, primary="n1"):
        for node in self.lab.nodes:
            self._write(node, primary)
            node.run(["mkdir", "-p", "/run/haproxy"])  # On a real machine, tmpfiles.d does this.
            node.run(["systemctl", "enable", "--now", *SERVICES])
        self.add_vip("n1")
        self.wait(lambda: self.is_healthy(primary), 60, "the standalone installation is healthy")

    def _write(self, node, primary):
        values = {
            "address": node.address,
            "primary": self.node(primary).address,
            "writes": WRITES,
            "password": self.example.password,
            "priority": PRIORITIES[node.name],
            "servers": "\n".join(
                f"    server {n.name} {n.address}:{REDIS} check inter 200ms fall 2 rise 1" for n in self.lab.nodes
            ),
        }
        replicaof = "" if node.name == primary else f"slaveof {values['primary']} {REDIS}\n"
        node.write("/etc/redis/redis.conf", REDIS_CONF.format(**values) + replicaof, 0o640, "redis:redis")
        node.write("/etc/redis/sentinel.conf", SENTINEL_CONF.format(**values), 0o640, "redis:redis")
        node.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG.format(**values), 0o600)
        node.write("/etc/haproxy/conf.d/redis.cfg", HAPROXY_REDIS.format(**values), 0o600)
        node.write("/etc/default/haproxy", HAPROXY_DEFAULTS.format(**values))

    def sentinel(self, node, *args):
        return self.sentinel_command(node, "SENTINEL", *args)

    def add_vip(self, name):
        self.node(name).run(["ip", "address", "add", f"{self.example.vip}/24", "dev", "eth0"])

    def accepts_write_via(self, name):
        """Returns true if a write through the HAProxy on a node succeeds."""
        return self._cli(self.node(name).address, WRITES, ("SET", "probe:through", name)) == "OK"

    def sentinel_command(self, name, *args):
        return self._cli(self.node(name).address, SENTINEL, args, password=False)

    def is_healthy(self, primary):
        """Returns true if the primary accepts writes and has two replicas, and all Sentinels know
        that.
        """
        others = [node.name for node in self.lab.nodes if node.name != primary]
        masters = [self.sentinel_master(node.name) for node in self.lab.nodes]
        return (
            self.info(primary)["role"] == "master"
            and all(self.is_linked(name, primary) for name in others)
            and all(
                (t["ip"], t["flags"], t["num-slaves"], t["num-other-sentinels"])
                == (self.node(primary).address, "master", "2", "2")
                for t in masters
            )
            and self.via_vip("SET", "probe:whole", "1") == "OK"
        )

    def identities(self):
        """Returns the PIDs and IDs of all servers, which must not change during a migration."""
        found = {}
        for node in self.lab.nodes:
            sentinel = fields(self.sentinel_command(node.name, "INFO", "server"))
            found[node.name] = {
                "redis": (self.pid(node.name), self.run_id(node.name)),
                "sentinel": (
                    int(sentinel["process_id"]),
                    sentinel["run_id"],
                    self.sentinel_command(node.name, "SENTINEL", "MYID"),
                ),
            }
        return found

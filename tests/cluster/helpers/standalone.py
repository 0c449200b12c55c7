# SPDX-License-Identifier: GPL-2.0-or-later
"""A typical Redis installation without Pacemaker, as the starting point for migration tests.

Redis uses `slaveof` and an AOF, Sentinel has its own port and master name, and HAProxy checks for
role:master. Debian's units start all of them, and nothing has a password.

          virtual IP, assigned manually
               |
          HAProxy   HAProxy           on hosts of their own; two files, one by /etc/default/haproxy
     Sentinel  Sentinel  Sentinel     16379, name `cache`, quorum 2, down-after 10 s
     Redis     Redis     Redis        bind IP; slave-priority 100, 150, 200
     primary   slaveof   slaveof
"""

from cluster.helpers.example import PRIORITIES, REDIS, WRITES, ConfigFiles
from cluster.helpers.harness import Cluster
from observer.resp import fields

SENTINEL, MASTER = 16379, "cache"
SERVER_UNITS = ("redis-server", "redis-sentinel")

REDIS_CONF = """bind {address}
port 6379
protected-mode no
slave-priority {priority}
dir /var/lib/redis
appendonly yes
pidfile /run/redis/redis-server.pid
logfile /var/log/redis/redis-server.log
daemonize yes
"""

SENTINEL_CONF = """bind {address}
port 16379
protected-mode no
daemonize yes
pidfile /run/sentinel/redis-sentinel.pid
logfile /var/log/redis/redis-sentinel.log
dir /var/lib/redis
sentinel announce-ip {address}
sentinel monitor cache {primary} 6379 2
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

HAPROXY_REDIS_FILE = "/etc/haproxy/conf.d/redis.cfg"
HAPROXY_REDIS = """listen redis
    bind ":${{CLIENTS_PORT}}"
    option tcp-check
    tcp-check connect
{login}
    tcp-check send PING\\r\\n
    tcp-check expect string +PONG
    tcp-check send INFO\\ replication\\r\\n
    tcp-check expect string role:master
    tcp-check send QUIT\\r\\n
    tcp-check expect string +OK
{servers}
"""


class Standalone(Cluster):
    """The standalone installation on some nodes of a lab."""

    master_name = MASTER

    def __init__(self, lab, directory, servers, proxies):
        super().__init__(lab, ConfigFiles(directory, lab.node("n1").address.removesuffix("1") + "50", ""))
        self.servers, self.proxies = servers, proxies

    def deploy_standalone(self):
        """The first server is the primary, and the first proxy has the virtual IP."""
        primary = self.servers[0]
        for node, priority in zip(self.servers, PRIORITIES.values()):
            values = {"address": node.address, "primary": primary.address, "priority": priority}
            replicaof = "" if node is primary else f"slaveof {primary.address} {REDIS}\n"
            node.write("/etc/redis/redis.conf", REDIS_CONF.format(**values) + replicaof, 0o640, "redis:redis")
            node.write("/etc/redis/sentinel.conf", SENTINEL_CONF.format(**values), 0o640, "redis:redis")
            node.run(f"systemctl unmask {' '.join(SERVER_UNITS)} && systemctl enable --now {' '.join(SERVER_UNITS)}")
        lines = "\n".join(
            f"    server {node.name} {node.address}:{REDIS} check inter 200ms fall 2 rise 1" for node in self.servers
        )
        for node in self.proxies:
            node.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG, 0o600)
            node.write(HAPROXY_REDIS_FILE, HAPROXY_REDIS.format(login="", servers=lines), 0o600)
            node.write("/etc/default/haproxy", HAPROXY_DEFAULTS.format(writes=WRITES))
            node.run(["mkdir", "-p", "/run/haproxy"])  # On a real machine, tmpfiles.d does this.
            node.run("systemctl unmask haproxy && systemctl enable --now haproxy")
        self.proxies[0].run(["ip", "address", "add", f"{self.example.vip}/24", "dev", "eth0"])
        self.wait(lambda: self.is_healthy(primary.name), 60, "the standalone installation is healthy")

    def sentinel(self, node, *args):
        return self.sentinel_command(node, "SENTINEL", *args)

    def accepts_write_via(self, name):
        """Returns true if a write through the HAProxy on a node succeeds."""
        return self._cli(self.node(name).address, WRITES, ("SET", "probe:through", name)) == "OK"

    def sentinel_command(self, name, *args):
        return self._cli(self.node(name).address, SENTINEL, args, password=False)

    def is_healthy(self, primary):
        """Returns true if the primary accepts writes and has two replicas, and all Sentinels know
        that.
        """
        others = [node.name for node in self.servers if node.name != primary]
        masters = [self.sentinel_master(node.name) for node in self.servers]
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
        for node in self.servers:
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

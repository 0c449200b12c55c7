# SPDX-License-Identifier: GPL-2.0-or-later
"""The standalone design: Redis, Sentinel and HAProxy on each of three nodes, without Pacemaker.

         virtual IP, moved by the benchmark itself
                |
     HAProxy  HAProxy  HAProxy      tcp-check role:master
     Sentinel Sentinel Sentinel     quorum 2
     Redis    Redis    Redis        Sentinel rewrites redis.conf

A server that dies is not restarted until writes resume. With Debian's Restart=always, a killed
primary would be back within 0.1 s with its last RDB file, before Sentinel noticed. Its replicas
would resynchronize from it, and all writes since that save would be lost.
"""

import time

from cluster.helpers.example import REDIS, WRITES

from .system import DOWN_AFTER, HAPROXY_DEFAULTS, System

HEALTHY_WITHIN = 90.0
AS_REDIS = ["setpriv", "--reuid=redis", "--regid=redis", "--init-groups"]
PROGRAMS = ("redis-server", "redis-sentinel", "haproxy")
MASTER = "mymaster"

# Sentinel retries a failed election after twice the failover-timeout. That is 20 s here, and 6
# minutes by default.
SENTINEL_CONF = f"""port 26379
dir /var/lib/redis
logfile /var/log/redis/redis-sentinel.log
protected-mode no
sentinel monitor {MASTER} {{address}} {REDIS} 2
sentinel auth-pass {MASTER} {{password}}
sentinel down-after-milliseconds {MASTER} {DOWN_AFTER}
sentinel failover-timeout {MASTER} 10000
sentinel parallel-syncs {MASTER} 1
"""


class Standalone(System):
    """Sentinel performs the failover."""

    name, title = "standalone", "Sentinel + HAProxy"
    bare = restarts_servers = True
    _vip_node = None
    extra_conf = ""  # Additional lines for redis.conf

    def deploy(self):
        first = self.lab.nodes[0]
        for node in self.lab.nodes:
            self.example.install(node)
            conf = self.example.redis_conf(node.name).replace(
                "replicaof 127.0.0.1 1\n", ""
            )  # The first node starts as primary.
            node.write("/etc/redis/redis.conf", conf + self.extra_conf, 0o640, "redis:redis")
            node.write(
                "/etc/redis/sentinel.conf",
                SENTINEL_CONF.format(address=first.address, password=self.example.password),
                0o640,
                "redis:redis",
            )
            self._start(node, None if node is first else first.name)
        self.move_vip(first.name)
        self._wait_healthy()

    def _start(self, node, primary):
        """Starts the programs that are not running on a node. Redis replicates from `primary`, if
        given.
        """
        replicaof = ["--replicaof", self.lab.node(primary).address, REDIS] if primary else []
        commands = {
            "redis-server": [*AS_REDIS, "redis-server", "/etc/redis/redis.conf", "--daemonize", "yes", *replicaof],
            "redis-sentinel": [*AS_REDIS, "redis-sentinel", "/etc/redis/sentinel.conf", "--daemonize", "yes"],
            "haproxy": "mkdir -p /run/haproxy && haproxy -D -f /etc/haproxy/haproxy.cfg",
        }
        for program in PROGRAMS:
            if not self.cluster.processes(node.name, program):
                node.start_daemon(commands[program])

    def primary(self):
        """Returns the node that all Sentinels report as the primary, or None."""
        addresses = {
            self.cluster.sentinel(node.name, "GET-MASTER-ADDR-BY-NAME", MASTER).split("\n")[0]
            for node in self.lab.nodes_on()
        }
        names = [node.name for node in self.lab.nodes if node.address in addresses]
        return names[0] if len(addresses) == len(names) == 1 else None

    def health_problem(self):
        primary = self.primary()
        if primary is None:
            return "the Sentinels disagree about the primary"
        if self.cluster.info(primary)["role"] != "master":
            return f"Redis on {primary} is not a primary, although the Sentinels report it as one"
        for node in self.lab.nodes_on():
            if (
                node.name != primary
                and self.cluster.processes(node.name, "redis-server")
                and not self.cluster.is_linked(node.name, primary)
            ):
                return f"Redis on {node.name} is not replicating from {primary}"
        self.cluster.via_vip("SET", "probe:healthy", "1")
        return None

    def _all_are_known(self):
        """Returns true if each Sentinel knows the other Sentinels, and sees both replicas as
        replicas.

        A Sentinel that last saw a replica as a primary demotes it (+convert-to-slave), even if
        another Sentinel has just promoted it.
        """
        for node in self.lab.nodes:
            values = _values(self.cluster.sentinel(node.name, "MASTER", MASTER))
            if [values[key] for key in ("flags", "num-slaves", "num-other-sentinels")] != [["master"], ["2"], ["2"]]:
                return False
            values = _values(self.cluster.sentinel(node.name, "REPLICAS", MASTER))
            if any(values[key] != ["slave", "slave"] for key in ("flags", "role-reported")):
                return False
        return True

    def _wait_healthy(self):
        self.lab.wait(
            lambda: self.health_problem() is None and self._all_are_known(),
            HEALTHY_WITHIN,
            "one primary, two connected replicas, known to every Sentinel",
            every=0.3,
        )

    def switchover(self):
        old = self.primary()
        sentinel_node = next(n.name for n in self.lab.nodes if n.name != old)
        self.cluster.sentinel(sentinel_node, "FAILOVER", MASTER)

    def move_vip(self, name):
        self._vip_node = name
        vip_cidr = f"{self.example.vip}/24"
        for node in self.lab.nodes_on():
            verb = "replace" if node.name == name else "del"
            node.run(["ip", "address", verb, vip_cidr, "dev", "eth0"], check=node.name == name)
        self.lab.client.run(["ip", "neigh", "flush", "to", self.example.vip], check=False)

    def vip_node(self):
        return self._vip_node

    def replace_lost_vip(self):
        """Moves the virtual IP at once, which is faster than VRRP could."""
        if not self.lab.node(self._vip_node).is_on:
            self.move_vip(self.lab.nodes_on()[0].name)

    def restart_servers(self):
        primary = self.lab.wait(self.confirmed_primary, 30, "a primary that responds")
        for node in self.lab.nodes:
            self._start(node, primary)

    def restart_all_servers(self):
        """Also starts a primary that Sentinel could not replace."""
        primary = self.lab.wait(self.primary, 60, "the Sentinels agree")
        for node in self.lab.nodes:
            self._start(node, None if node.name == primary else primary)

    def restore(self):
        self.wake()
        self.lab.heal()
        self.lab.clear()
        primary = self.lab.wait(self.confirmed_primary, 30, "a primary that responds")
        for node in self.lab.nodes:
            if not node.is_on:
                node.power_on()
            self._start(node, primary)
        self.move_vip(primary)
        self._wait_healthy()

    def confirmed_primary(self):
        """Returns primary() if that server also reports the primary role, and None otherwise."""
        name = self.primary()
        return name if name and self.cluster.info(name)["role"] == "master" else None


def _values(reply):
    """Parses redis-cli's output for one or more servers into {field: [values]}."""
    lines = reply.split("\n")
    found = {}
    for key, value in zip(lines[::2], lines[1::2]):
        found.setdefault(key, []).append(value)
    return found


CHECK_ROLE = f"""
listen writes
    bind :{WRITES}
    option tcp-check
    tcp-check send "AUTH {{password}}\\r\\nPING\\r\\nINFO replication\\r\\nQUIT\\r\\n"
    tcp-check expect string role:master
"""


class StandalonePlain(Standalone):
    """HAProxy has one backend, and asks each server for its role once a second."""

    def deploy(self):
        servers = "".join(f"    server {node.name} {node.address}:{REDIS} check inter 1s\n" for node in self.lab.nodes)
        checks = CHECK_ROLE.format(password=self.example.password)
        (self.directory / "haproxy.cfg").write_text(HAPROXY_DEFAULTS + checks + servers)
        super().deploy()


# HAProxy asks the local Sentinel for the primary, as a Sentinel client would. Unlike a check of
# role:master, that neither waits for a hung server nor accepts a deposed one.
ASK_SENTINEL = f"""
backend {{name}}
    option tcp-check
    tcp-check connect addr 127.0.0.1 port 26379
    tcp-check send "SENTINEL GET-MASTER-ADDR-BY-NAME {MASTER}\\r\\n"
    tcp-check expect min-recv 20 string "{{address}}\\r"
    server {{name}} {{address}}:{REDIS} check inter 50ms fall 1 rise 1 on-marked-down shutdown-sessions
"""
VRRP_TAKEOVER = 0.5  # Seconds, as with our own keepalived


class StandaloneTuned(Standalone):
    """Every setting is the best that we know for these faults. docs/dev/bench.md gives the reasons.

    With min-replicas-to-write, a new primary accepts writes only once Sentinel has confirmed the promotion, which
    takes about a second, and has reconfigured a replica. With the default failover-timeout of three minutes, an
    election without a winner would cost six. The virtual IP moves at once from a lost node, and a firewall reload
    on an idle node cannot harm it. Established connections keep working during the fault `firewall`.
    """

    name, title = "standalone-tuned", "Sentinel and HAProxy"
    extra_conf = "\nmin-replicas-to-write 1\nmin-replicas-max-lag 1\n"

    def deploy(self):
        self.cluster.reads_port = None
        routes = "".join(f"    use_backend {node.name} if {{ nbsrv({node.name}) gt 0 }}\n" for node in self.lab.nodes)
        backends = "".join(ASK_SENTINEL.format(name=node.name, address=node.address) for node in self.lab.nodes)
        (self.directory / "haproxy.cfg").write_text(
            f"{HAPROXY_DEFAULTS}\nfrontend writes\n    bind :{WRITES}\n{routes}{backends}"
        )
        super().deploy()

    def switchover(self):
        """Pauses writes first, as the documentation of CLIENT PAUSE advises for a planned change."""
        self.cluster.redis(self.primary(), "CLIENT", "PAUSE", "5000", "WRITE")
        super().switchover()

    def replace_isolated_vip(self, name):
        if self._vip_node == name:
            time.sleep(VRRP_TAKEOVER)
            self.move_vip(next(node.name for node in self.lab.nodes if node.name != name))

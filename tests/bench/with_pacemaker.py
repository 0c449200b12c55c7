# SPDX-License-Identifier: GPL-2.0-or-later
"""The systems that use Pacemaker. Each replaces parts of the files of cluster.helpers.example.

Cluster properties, fencing, HAProxy and the virtual IP stay as in the example, so clients connect
in the same way to all of them.
"""

import re

from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.harness import Cluster
from cluster.helpers.load import recorded_downtime_s

from . import monitor
from .system import DOWN_AFTER, HAPROXY_DEFAULTS, System

SCRIPT = "cluster.pcs.sh"


class Clustered(System):
    """Pacemaker performs the failover. A subclass names the agent and edits the pcs script."""

    agent = None  # PROVIDER:redis
    parameters = {"config": "/etc/redis/redis.conf"}
    move = "move"  # The pcs subcommand that moves the promoted role

    def edit(self, script):
        """Returns the example's script with this system's Redis resource."""
        raise NotImplementedError

    def deploy(self):
        (self.directory / SCRIPT).write_text(self.edit(self.example.text(SCRIPT)))
        self.example.deploy("pcs")
        self.cluster.wait_healthy()
        self.cluster.settle()
        self.cluster.record_baseline()

    def keep_fenced_nodes_off(self):
        self.cluster.pcs("stonith", "update", "fence-lab", "pcmk_reboot_action=off")
        self.cluster.settle()
        self.cluster.record_baseline()

    def primary(self):
        return self.cluster.promoted()

    def health_problem(self):
        return self.cluster.health_problem()

    def switchover(self, target=None):
        self.cluster.pcs("resource", self.move, "redis-clone", target or self.cluster.replicas()[0], "--promoted")

    def recorded_downtime_s(self):
        return recorded_downtime_s(self.cluster) if self.agent == "redis-ha:redis" else None

    def move_vip(self, name):
        self.cluster.move_vip_to(name)

    def vip_node(self):
        return self.cluster.vip_node()

    def move_primary_to_dc(self):
        dc = self.lab.dc()
        if self.primary() != dc:
            self.switchover(dc)
            self.lab.wait(lambda: self.primary() == dc, 60, f"{dc} is the primary")
            self.cluster.wait_healthy()
            self.prepare()
            self.cluster.settle()

    def restore(self):
        self.lab.set_fencing()
        self.wake()
        self.lab.heal()
        for node in self.lab.nodes:
            if not node.is_on:
                node.power_on()
        self.lab.wait_online()
        for section, text in self.cluster.baseline.items():  # A move may have left a constraint.
            self.lab.node("n1").run(["cibadmin", "--replace", "--scope", section, "--xml-pipe"], input=text)
        self.cluster.cleanup()
        self.cluster.wait_healthy()
        self.cluster.settle()

    def monitor_cost(self, runs):
        """Measures `monitor` on the primary. Maintenance mode keeps other actions from running."""
        name = self.primary()
        self.cluster.pcs("property", "set", "maintenance-mode=true")
        try:
            self.lab.wait(lambda: not self.cluster.managed(), 30, "nothing is managed")
            return monitor.cost(self.lab.node(name), self.agent, self.parameters, runs)
        finally:
            self.cluster.pcs("property", "set", "maintenance-mode=false")


def replace_section(script, agent, text):
    """Replaces the paragraph of the example's script that creates the resource of one of our agents."""
    creates = re.compile(rf"^pcs .* resource create \S+ ocf:redis-ha:{agent}\b", re.M)
    sections = [section for section in script.split("\n\n") if creates.search(section)]
    if len(sections) != 1:
        raise ValueError(f"{SCRIPT}: expected one resource of ocf:redis-ha:{agent}")
    return replace(script, f"{sections[0]}\n", text)


def replace(script, old, new):
    if script.count(old) != 1:
        raise ValueError(f"{SCRIPT}: expected one `{old}`")
    return script.replace(old, new)


# ---- this suite ----


class Suite(Clustered):
    name, title = "suite", "this suite"
    generates_backends = restarts_servers = True
    agent = "redis-ha:redis"
    parameters = {**Clustered.parameters, "down_after": str(DOWN_AFTER)}

    def edit(self, script):
        created = "resource create redis ocf:redis-ha:redis "
        script = re.sub(r"\bdown_after=\d+ ?", "", script)
        return replace(script, created, f"{created}down_after={DOWN_AFTER} ")

    def switchover(self, target=None):
        self.lab.node("n1").run(["redis-ha", "switchover", target or self.cluster.replicas()[0]])


# ---- ocf:heartbeat:redis, without Sentinel ----

# The agent's meta-data suggests a monitor interval of 20 s and timeouts of 60 s and 120 s. Here it
# is monitored as often as ours. The timeouts are much shorter because it has no down_after, and can
# only detect a hang by a timeout.
HEARTBEAT_REDIS = """pcs -f "$cib" resource create redis ocf:heartbeat:redis \\
	config=/etc/redis/redis.conf \\
	op start timeout=60s \\
	op stop timeout=10s \\
	op promote timeout=30s on-fail=demote \\
	op demote timeout=10s \\
	op notify timeout=10s \\
	op monitor interval=1s role=Promoted timeout=5s \\
	op monitor interval=3s role=Unpromoted timeout=5s
pcs -f "$cib" resource promotable redis redis-clone meta notify=true interleave=true migration-threshold={threshold}
"""


class HeartbeatCluster(Cluster):
    """Replicas connect to the primary by node name, not by address."""

    clones = ("redis-clone", "haproxy-clone")

    def host_of(self, node):
        return node


class Heartbeat(Clustered):
    name, title = "heartbeat", "heartbeat:redis"
    agent = "heartbeat:redis"
    threshold = 5  # migration-threshold, as in the example
    cluster_class = HeartbeatCluster
    # pcs refuses `move`, because the agent's fixed scores would move the role back without the
    # constraint.
    move = "move-with-constraint"

    def edit(self, script):
        script = replace_section(script, "redis", HEARTBEAT_REDIS.format(threshold=self.threshold))
        return replace_section(script, "sentinel", "")

    def deploy(self):
        """The agent takes the quotes in redis.conf for a part of the password."""
        password = self.example.password
        (self.directory / "redis.conf").write_text(self.example.text("redis.conf").replace(f'"{password}"', password))
        super().deploy()


class MovingCluster(HeartbeatCluster):
    """A failed server stays stopped, so Redis need not run on every node."""

    clones = ("haproxy-clone",)


class HeartbeatMoving(Heartbeat):
    """The first failure moves the role, so a crashed primary is not promoted again with older data."""

    name, title = "heartbeat-moving", "heartbeat:redis, migration-threshold 1"
    cluster_class = MovingCluster
    threshold = 1

    def restore(self):
        super().restore()
        self.lab.wait(lambda: len(self.cluster.roles()) == len(self.lab.nodes), 60, "Redis runs on every node again")
        self.cluster.wait_healthy()


FAST_CHECKS = f"""
listen primary-in-sight
    bind :{WRITES}
    option tcp-check
    tcp-check send "AUTH {{password}}\\r\\nINFO replication\\r\\nQUIT\\r\\n"
    tcp-check expect string role:master
    default-server inter 50ms fall 1 rise 1 on-marked-down shutdown-sessions
"""


class HeartbeatTuned(HeartbeatMoving):
    """It detects a hang and a lost node as soon as the `fast` profile. docs/dev/bench.md gives the reasons.

    A lab node boots in a second, unlike a real machine, and this agent could then promote it with only its last
    RDB file. A fenced node therefore stays off under every system. For the same reason, migration-threshold=1
    keeps a crashed primary from restarting in place.
    """

    name, title = "heartbeat-tuned", "ocf:heartbeat:redis and HAProxy"
    token = 0.45  # Corosync declares a node lost after 2.2 times this.

    def edit(self, script):
        script = replace(super().edit(script), "role=Promoted timeout=5s", "role=Promoted timeout=2s")
        for action, seconds in (("notify", 2), ("stop", 3), ("demote", 4)):  # A demotion pauses clients for 2 s.
            script = replace(script, f"op {action} timeout=10s", f"op {action} timeout={seconds}s")
        return script

    def deploy(self):
        self.cluster.reads_port = None
        servers = "".join(f"    server {node.name} {node.address}:{REDIS} check\n" for node in self.lab.nodes)
        (self.directory / "haproxy.cfg").write_text(
            HAPROXY_DEFAULTS + FAST_CHECKS.format(password=self.example.password) + servers
        )
        super().deploy()


# ---- HAProxy under systemd ----

# Pacemaker controls systemd through D-Bus, which lab nodes lack. This agent is a substitute that
# uses systemctl to start, stop and query the distribution's unit. Like Pacemaker, the benchmark
# overrides Restart=, so that only Pacemaker restarts HAProxy.
UNIT_AGENT = "/usr/lib/ocf/resource.d/bench/haproxy-unit"
UNIT_SCRIPT = """#!/bin/sh
case $1 in
start) exec systemctl start haproxy ;;
stop) exec systemctl stop haproxy ;;
monitor) systemctl is-active haproxy >/dev/null || exit 7 ;;
meta-data)
    cat <<END
<?xml version="1.0"?>
<resource-agent name="haproxy-unit" version="1.0">
<version>1.0</version>
<longdesc lang="en">Does what systemd:haproxy does</longdesc>
<shortdesc lang="en">haproxy.service</shortdesc>
<parameters/>
<actions>
<action name="start" timeout="30s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="20s" interval="5s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
END
    ;;
*) exit 3 ;;
esac
"""
OUR_HAPROXY = "ocf:redis-ha:haproxy backend=primary-in-sight"


class SystemdHaproxy(Suite):
    """HAProxy as a systemd resource, with the same monitor interval as our agent."""

    name, title = "systemd-haproxy", "systemd:haproxy (stand-in)"
    generates_backends = False

    def edit(self, script):
        return replace(super().edit(script), OUR_HAPROXY, "ocf:bench:haproxy-unit")

    def deploy(self):
        for node in self.lab.nodes:
            node.write(UNIT_AGENT, UNIT_SCRIPT, 0o755)
            self._prepare_unit(node)
        super().deploy()

    @staticmethod
    def _prepare_unit(node):
        node.run(["mkdir", "-p", "/run/haproxy"])  # On a real machine, tmpfiles.d does this.
        node.write("/run/systemd/system/haproxy.service.d/50-pacemaker.conf", "[Service]\nRestart=no\n")
        node.run(["systemctl", "daemon-reload"])

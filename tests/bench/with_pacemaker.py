# SPDX-License-Identifier: GPL-2.0-or-later
"""The systems with Pacemaker: the cluster of crm-examples/three-nodes, fencing on, of which each replaces parts of the
text. Cluster properties, fencing, HAProxy and the floating address stay the example's own, so the client's way is the same.
"""

import re

from cluster.harness import Cluster

from . import monitor
from .system import DOWN_AFTER, System

SCRIPT = "cluster.pcs.sh"


class Clustered(System):
    """Pacemaker decides.  A subclass gives the agent, and edits the script."""

    agent = None             # PROVIDER:redis
    parameters = {"config": "/etc/redis/redis.conf"}
    move = "move"            # pcs's word for moving the promoted role

    def edit(self, script):
        """The example's script, with this system's Redis in it."""
        raise NotImplementedError

    def deploy(self):
        # A fenced node stays off until the run is over: the lab's boots at once, as no real machine does.
        script = replace(self.example.text(SCRIPT), " fence_lab ", " fence_lab pcmk_reboot_action=off ")
        (self.folder / SCRIPT).write_text(self.edit(script))
        self.example.deploy("pcs")
        self.seed.wait_healthy()
        self.seed.settle()
        self.seed.record_baseline()

    def primary(self):
        return self.seed.promoted()

    def health_problem(self):
        return self.seed.health_problem()

    def switchover(self):
        self.seed.pcs("resource", self.move, "redis-clone", self.seed.replicas()[0], "--promoted")

    def move_address(self, name):
        self.seed.move_vip_to(name)

    def restore(self):
        self.wake()
        self.lab.heal()
        for node in self.lab.nodes:
            if not node.is_on:
                node.power_on()
        self.lab.wait_online()
        for section, text in self.seed.baseline.items():  # a move may have left a constraint
            self.lab.node("n1").run(["cibadmin", "--replace", "--scope", section, "--xml-pipe"], input=text)
        self.seed.cleanup()
        self.seed.wait_healthy()
        self.seed.settle()

    def monitor_cost(self, runs):
        """The cost of `monitor` on the primary, in maintenance mode, so that no other action runs."""
        name = self.primary()
        self.seed.pcs("property", "set", "maintenance-mode=true")
        try:
            self.lab.wait(lambda: not self.seed.managed(), 30, "nothing is managed")
            return monitor.cost(self.lab.node(name), self.agent, self.parameters, runs)
        finally:
            self.seed.pcs("property", "set", "maintenance-mode=false")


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
    agent = "redis-ha:redis"
    parameters = {**Clustered.parameters, "down_after": str(DOWN_AFTER)}

    def edit(self, script):
        created = "resource create redis ocf:redis-ha:redis \\\n"
        script = re.sub(r"\bdown_after=\d+ ?", "", script)
        return replace(script, created, f"{created}\tdown_after={DOWN_AFTER} \\\n")

    def switchover(self):
        self.lab.node("n1").run(["redis-ha", "switchover", self.seed.replicas()[0]])


# ---- ocf:heartbeat:redis, without Sentinel ----

# Its meta-data asks for monitors of 20 s and time-outs of 60 and 120 s.  Here its monitors run as often as ours, and its
# time-outs are far shorter: it has no down_after, and notices a hang by nothing else.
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
    """Replicas follow a node's name, not its address."""

    clones = ("redis-clone", "haproxy-clone")

    def host_of(self, node):
        return node


class Heartbeat(Clustered):
    name, title = "heartbeat", "heartbeat:redis"
    agent = "heartbeat:redis"
    threshold = 5  # failures until Redis leaves a node, as in the example
    seed_class = HeartbeatCluster
    # Its fixed scores would take the role back as soon as the constraint is gone, so pcs refuses `move`.
    move = "move-with-constraint"

    def edit(self, script):
        script = replace_section(script, "redis", HEARTBEAT_REDIS.format(threshold=self.threshold))
        return replace_section(script, "sentinel", "")


class MovingSeed(HeartbeatCluster):
    """A server that failed stays stopped; Redis need not run on every node."""

    clones = ("haproxy-clone",)


class HeartbeatMoving(Heartbeat):
    """A first failure moves the role: a crashed primary is not promoted again where it is, on older data."""

    name, title = "heartbeat-moving", "heartbeat:redis, migration-threshold 1"
    seed_class = MovingSeed
    threshold = 1

    def restore(self):
        super().restore()
        self.lab.wait(lambda: len(self.seed.roles()) == len(self.lab.nodes), 60, "Redis runs on every node again")
        self.seed.wait_healthy()


# ---- HAProxy under systemd ----

# The lab's nodes have no D-Bus, by which Pacemaker speaks to systemd. A stand-in does the same by systemctl: it starts and
# stops the unit that the distribution ships, and its monitor asks whether the unit is active. As Pacemaker does, it takes
# Restart= from the unit: who starts HAProxy again is Pacemaker.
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
    """With the same monitor interval as ours."""

    name, title = "systemd-haproxy", "systemd:haproxy (stand-in)"

    def edit(self, script):
        return replace(super().edit(script), OUR_HAPROXY, "ocf:bench:haproxy-unit")

    def deploy(self):
        for node in self.lab.nodes:
            node.write(UNIT_AGENT, UNIT_SCRIPT, 0o755)
            self._prepare_unit(node)
        super().deploy()

    @staticmethod
    def _prepare_unit(node):
        node.run(["mkdir", "-p", "/run/haproxy"])  # which tmpfiles.d does on a real machine
        node.write("/run/systemd/system/haproxy.service.d/50-pacemaker.conf", "[Service]\nRestart=no\n")
        node.run(["systemctl", "daemon-reload"])

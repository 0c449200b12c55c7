# SPDX-License-Identifier: GPL-2.0-or-later
"""The systems under comparison.

Each event method returns once the system has a primary again. recover() then makes it healthy.
"""

import time
from contextlib import contextmanager

from bench.infrastructure import Infrastructure
from bench.standalone import Standalone
from bench.with_address import Readme
from cluster.helpers.harness import CRASH_HISTORY
from cluster.helpers.vrrp import wait_moved

from .applications import SENTINEL, VIRTUAL_IP, Endpoint


class VirtualIp(Readme):
    name, title = "vip", "Virtual IP"
    heading = VIRTUAL_IP

    def planned_switchover(self):
        self.lab.node("n1").run(["redis-ha", "switchover"])

    def crash(self):
        old = self.primary()
        self.cluster.kill_redis(old)
        self.cluster.wait_promoted_elsewhere(old)
        self.cluster.node(old).run(["rm", "-f", CRASH_HISTORY])

    def rolling_restart(self):
        self.lab.node("n1").run(["redis-ha", "restart"], timeout=300)

    def lose_node(self):
        old = self.primary()
        self._power_off(old)
        self.cluster.wait_promoted_elsewhere(old, 90)

    def is_primary_on_holder(self):
        return self.primary() == self.cluster.vip_node()

    def move_address(self):
        """Puts the holder into standby, as before a reboot."""
        old = self.cluster.vip_node()
        self.cluster.node(old).run(["crm_standby", "--node", old, "--update", "on"])
        wait_moved(self.cluster, old)
        self.cluster.settle()
        self.cluster.node(old).run(["crm_standby", "--node", old, "--delete"])

    def lose_holder(self):
        """Returns the time at which the holder was off."""
        old = self.cluster.vip_node()
        self._power_off(old)
        lost_at = time.time()
        wait_moved(self.cluster, old)
        self.lab.wait(lambda: self._is_fenced(old), 90, f"{old} has been fenced")
        return lost_at

    def _is_fenced(self, name):
        state = self.cluster.crm_mon().find(f"nodes/node[@name='{name}']")
        return state.get("online") == state.get("unclean") == "false"

    def _power_off(self, name):
        """The node stays off, because a rebooted node resets connections."""
        self.lab.node(name).run(["crm_attribute", "--name", "stonith-action", "--update", "off"])
        self.cluster.settle()
        self.lab.node(name).power_off()

    def recover(self):
        """Prepares for the next event. Without a cleanup, crashes would reach `migration-threshold`."""
        for node in self.lab.nodes:
            if not node.is_on:
                node.power_on()
                self.lab.wait_online()
        if self.cluster.failures():
            self.cluster.settle()
            self.lab.node("n1").run(["crm_resource", "--cleanup"])
        self.cluster.settle()
        self.cluster.wait_healthy()


class Durable(VirtualIp):
    name, title = "synchronous", "Virtual IP in synchronous mode"
    profile = "durable"


class Standard(VirtualIp):
    name, title = "ipaddr2", "Virtual IP with IPaddr2"
    profile = "standard"


class OurSentinel(VirtualIp):
    name, title = "sentinel", "Sentinel resource"
    heading = SENTINEL
    profile = "standard"

    def deploy(self):
        super().deploy()
        self.cluster.wait_sentinels_report(self.primary())


class PlainSentinel(Standalone):
    name, title = "plain-sentinel", "Plain Sentinel"
    heading = SENTINEL

    def deploy(self):
        """Makes the Sentinels poll every second instead of every ten, which halves the duration of a
        switchover. It also shortens the time with two primaries, so fewer jobs are lost.
        """
        super().deploy()
        for node in self.lab.nodes:
            self.cluster.sentinel(node.name, "DEBUG", "INFO-PERIOD", "1000")

    def planned_switchover(self):
        self._replace_primary(lambda _: self.switchover())
        self._wait_healthy()

    def crash(self):
        self._replace_primary(self.cluster.kill_redis)

    def rolling_restart(self):
        """Follows the order of `redis-ha restart`: the replicas, a switchover, the previous primary."""
        old = self.primary()
        for node in self.lab.nodes:
            if node.name != old:
                self._restart(node)
        self.planned_switchover()
        self._restart(self.lab.node(old))

    def lose_node(self):
        self._replace_primary(lambda old: self.lab.node(old).power_off())

    def recover(self):
        self.restore()

    def _replace_primary(self, action):
        old = self.primary()
        action(old)
        self.lab.wait(lambda: self._confirmed_primary() not in (None, old), 90, "Sentinel has promoted a replica")

    def _restart(self, node):
        self.cluster.kill_redis(node.name, "TERM")
        self.lab.wait(lambda: not self.cluster.processes(node.name, "redis-server"), 30, "Redis has exited")
        self._start(node, self.primary())
        self._wait_healthy()


SYSTEMS = {kind.name: kind for kind in (VirtualIp, Durable, Standard, OurSentinel, PlainSentinel)}


@contextmanager
def deployed(kind, install_dir, evidence, infrastructure=Infrastructure()):
    """Yields a healthy system in a new lab."""
    with kind.new_lab(install_dir, evidence, infrastructure) as lab:
        system = kind(lab, lab.state_dir.path / "apps")
        system.deploy()
        yield system


def endpoint_of(system, is_documented=False, heading=None):
    return Endpoint(
        heading or system.heading,
        system.example.vip,
        tuple(node.address for node in system.lab.nodes),
        system.example.password,
        is_documented,
    )

# SPDX-License-Identifier: GPL-2.0-or-later
"""The interface that the faults use for each system under comparison.

All systems start from the redis.conf and haproxy.cfg of cluster.helpers.example. Those that cannot
generate backends get an haproxy.cfg that lists the servers, or one that is tuned for them.
"""

import os

from cluster.helpers.example import Example, own_backends_config
from cluster.helpers.harness import Cluster
from lab import Lab
from lab.corosync import seconds_to_notice_loss

from .infrastructure import Infrastructure

DOWN_AFTER = 1000  # Milliseconds, for every system that has such a setting
# The beginning of a tuned haproxy.cfg.
HAPROXY_DEFAULTS = """global
    user haproxy
    group haproxy

defaults
    mode tcp
    timeout connect 1s
    timeout check 2s
    timeout client 24h
    timeout server 24h
    retries 0
"""


class System:
    """One system on three lab nodes.

    A subclass sets `name` and `title`, and implements the methods that raise NotImplementedError.
    """

    name = title = None
    bare = False  # Whether to run without corosync and Pacemaker
    generates_backends = False
    restarts_servers = False  # Whether a failed server returns during a run
    token = None  # Seconds, if the system does not use the token of the infrastructure
    cluster_class = Cluster

    def __init__(self, lab, directory):
        directory.mkdir()
        self.lab, self.directory = lab, directory
        self.example = Example(lab, directory)
        if not self.generates_backends:
            (directory / "haproxy.cfg").write_text(own_backends_config(lab))
        self.cluster = self.cluster_class(lab, self.example)
        self.ring_change_s = seconds_to_notice_loss(lab.state_dir.config())
        self._hung = []

    @classmethod
    def new_lab(cls, install_dir, evidence, infrastructure=Infrastructure()):
        return Lab(
            nodes=3,
            name=f"bench-{os.getpid()}",
            install_dir=install_dir,
            bare=cls.bare,
            dump_dir=evidence,
            token=cls.token or infrastructure.token,
            transport=infrastructure.transport,
        )

    def deploy(self):
        """Deploys the system on running nodes, and waits until it is healthy."""
        raise NotImplementedError

    def primary(self):
        """Returns the name of the primary's node, or None if that is not certain."""
        raise NotImplementedError

    def health_problem(self):
        """Returns a description of a problem with the running servers, or None if they are healthy."""
        raise NotImplementedError

    def switchover(self):
        """Performs a planned switchover with the command that the system's manual recommends."""
        raise NotImplementedError

    def move_vip(self, name):
        """Moves the virtual IP to a node."""
        raise NotImplementedError

    def vip_node(self):
        """Returns the name of the node that has the virtual IP."""
        raise NotImplementedError

    def keep_fenced_nodes_off(self):
        """Leaves it to restore() to boot a fenced node, because a lab node boots unrealistically fast."""

    def move_primary_to_dc(self):
        """Makes the node of Pacemaker's DC the primary. Without Pacemaker, this does nothing."""

    def replace_lost_vip(self):
        """Moves the virtual IP away from a lost node, if the system cannot do that itself."""

    def replace_isolated_vip(self, name):
        """Does the same for a node that has just been partitioned from the others."""

    def restart_servers(self):
        """Starts the servers that have died, if the system does not do that itself."""

    def recorded_downtime_s(self):
        """Returns the total write downtime that the system itself reports, or None."""

    def is_redundant(self):
        """Returns true if both replicas have a complete copy and follow the primary."""
        primary = self.primary()
        return primary and all(
            self.cluster.is_linked(node.name, primary) for node in self.lab.nodes if node.name != primary
        )

    def restore(self):
        """Undoes any fault, and waits until all three servers are healthy."""
        raise NotImplementedError

    # Common methods

    def prepare(self):
        """Moves the virtual IP away from the primary's node, so that moving it is not part of the
        result.
        """
        primary = self.primary()
        self.move_vip(next(n.name for n in self.lab.nodes if n.name != primary))

    def hang(self, name):
        pid = self.cluster.pid(name)
        self.lab.node(name).run(["kill", "-STOP", pid])
        self._hung.append((name, pid))

    def wake(self):
        """Continues the stopped processes that still exist."""
        for name, pid in self._hung:
            node = self.lab.node(name)
            if node.is_on and pid in self.cluster.processes(name, "redis-server"):
                node.run(["kill", "-CONT", pid], check=False)
        self._hung = []

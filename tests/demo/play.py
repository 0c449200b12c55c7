# SPDX-License-Identifier: GPL-2.0-or-later
"""The demo: a cluster as users get it, two clients that write, and the death of its primary.

The gate plays it first, and goes on with the cluster that it deployed.
"""

from cluster.example import WRITES, Example
from cluster.harness import Cluster

from .timeline import Timeline

WARM_UP = 1000           # confirmed writes before the kill: some seconds, as the cluster has just started
RECOVERS_WITHIN = 90.0
QUIET = 3.0              # seconds without news after which it says that it waits


def deploy(screen, lab):
    """Starts the lab and puts the example on it, healthy when it returns."""
    with screen.step("nodes", "three of them start corosync and Pacemaker"):
        lab.up()
    folder = lab.folder.path / "example"
    folder.mkdir()
    cluster = Cluster(lab, Example(lab, folder))
    with screen.step("deploy", "crm-examples/three-nodes, by its pcs script"):
        cluster.example.deploy("pcs")
    with screen.step("start", "one primary, two replicas that follow it"):
        cluster.wait_healthy()
        cluster.settle()
    return cluster


class Demo:
    """One run on a healthy cluster, to the verdict."""

    def __init__(self, screen, cluster):
        self.screen, self.cluster, self.lab = screen, cluster, cluster.lab
        self.timeline = None

    def play(self):
        """Whether all went as it should."""
        self._show()
        with self.cluster.observer() as observer:
            self._break(observer, self.cluster.wait_healthy())
            with self.screen.step("check", "every acknowledged write is looked for"):
                verdict = observer.finish()
        return self._judge(verdict)

    def _show(self):
        status = self.cluster.node("n1").output(["crm_mon", "-1", "--include=none,nodes,resources"])
        self.screen.line()
        self.screen.block(status[status.index("Node List"):])
        self.screen.line()

    def _break(self, observer, old):
        """Kills the primary and tells what happens until all is well again."""
        with self.screen.step("write", f"two clients at {self.cluster.example.vip}:{WRITES}"):
            self.cluster.wait(lambda: observer.report()["writers"]["confirmed"]["confirmed"] >= WARM_UP, 30,
                           f"{WARM_UP} writes are confirmed by a replica")
        self.screen.line()
        self.timeline = Timeline(observer, old)
        self.cluster.kill_redis(old)
        self.cluster.wait(lambda: self._tell() and self._is_over(observer), RECOVERS_WITHIN,
                       "writes come back and the killed server is a replica", every=0.02)
        self.screen.line()

    def _tell(self):
        """Prints what is new; whether another server is the primary by now."""
        for ms, node, text in self.timeline.news(QUIET):
            self.screen.line(f"  {ms:6.0f} ms  {node:<3} {text}")
        return self.timeline.promoted

    def _is_over(self, observer):
        new, when = self.timeline.promoted
        return (all(observer.state.get(node.name) == "replica" for node in self.lab.nodes
                    if node.name != new)
                and observer.has_written_after(when) and self.cluster.health_problem() is None)

    def _judge(self, verdict):
        confirmed = len(verdict.lost_confirmed)
        others = len(verdict.lost_acknowledged) - confirmed
        self.screen.line()
        for label, text in (
                ("outage", f"{verdict.longest_gap('plain'):.2f} s from the last write before to the first one"
                           " after"),
                ("writes", f"{verdict.acknowledged} acknowledged; {verdict.confirmed} of them confirmed"
                           " by a replica (WAIT 1)"),
                ("lost", f"{confirmed} of the confirmed ones, {others} of the others"),
                ("at once", "two servers took writes!" if verdict.two_at_once
                            else "never did two servers take writes")):
            self.screen.line(f"  {label:<9} {text}")
        self.screen.line()
        return not (verdict.lost_confirmed or verdict.two_at_once)

    def how_to_look_around(self):
        lab, name = "tests/lab/lab", self.lab.name
        password = f"REDISCLI_AUTH=$(sudo cat {self.cluster.example.password_file})"
        floating = self.cluster.example.vip
        for text in (
                "The cluster is left up. As root:", "",
                f"  {lab} on --name {name} n1 crm_mon -1rA         what Pacemaker says",
                f"  {lab} shell --name {name} n2                   a shell in a node",
                f"  {lab} power --name {name} off n1               pull its plug",
                f"  {lab} client --name {name} tests/observer/observe --help",
                f"  {password} \\",
                f"    {lab} client --name {name} redis-cli -h {floating} -p {WRITES} INFO replication",
                f"  {lab} down --name {name}                       end it", ""):
            self.screen.line(f"  {text}" if text else "")

# SPDX-License-Identifier: GPL-2.0-or-later
"""The demo, which kills the primary of README's cluster while two clients write.

The cluster tests use deploy() for their shared clusters, and the CI gate runs the demo on one.
"""

from cluster.helpers.setup_cluster import DEFAULT_PROFILE, DefaultCluster, ProfileCluster

from .timeline import Timeline

WARM_UP = 1000  # Confirmed writes before the kill, so that the new cluster can settle
RECOVERY_TIMEOUT = 90.0
QUIET = 3.0  # Seconds without an event after which a progress line is printed


def deploy(screen, lab, profile=DEFAULT_PROFILE):
    """Starts the lab and deploys a profile. Returns the healthy cluster."""
    with screen.step("nodes", "start corosync and Pacemaker on three nodes"):
        lab.up()
    with screen.step("deploy", f"apply redis-ha setup, with the profile {profile}"):
        cluster = DefaultCluster(lab) if profile == DEFAULT_PROFILE else ProfileCluster(lab, profile)
    with screen.step("start", "wait for one primary and two replicas"):
        cluster.wait_healthy()
        cluster.settle()
    return cluster


class Demo:
    """One run of the demo on a healthy cluster."""

    def __init__(self, screen, cluster):
        self.screen, self.cluster, self.lab = screen, cluster, cluster.lab
        self.timeline = None

    def play(self):
        """Runs the demo, and returns true if it passed."""
        self._print_status()
        with self.cluster.observer() as observer:
            self._fail_over(observer, self.cluster.wait_healthy())
            with self.screen.step("check", "read back every acknowledged write"):
                verdict = observer.finish()
        return self._print_verdict(verdict)

    def _print_status(self):
        status = self.cluster.node("n1").output(["crm_mon", "-1", "--include=none,nodes,resources"])
        self.screen.line()
        self.screen.block(status[status.index("Node List") :])
        self.screen.line()

    def _fail_over(self, observer, old):
        """Kills the primary, and prints the events until the cluster has recovered."""
        with self.screen.step("write", f"start two clients on {self.cluster.example.vip}:{self.cluster.writes_port}"):
            self.cluster.wait(
                lambda: observer.report()["writers"]["confirmed"]["confirmed"] >= WARM_UP,
                30,
                f"{WARM_UP} writes are confirmed by a replica",
            )
        self.screen.line()
        self.timeline = Timeline(observer, old)
        self.cluster.kill_redis(old)
        self.cluster.wait(
            lambda: self._print_events() and self._has_recovered(observer),
            RECOVERY_TIMEOUT,
            "writes resume and the killed server is a replica",
            every=0.02,
        )
        self.screen.line()

    def _print_events(self):
        """Prints new events. Returns a true value once a new primary has been promoted."""
        for ms, node, text in self.timeline.new_entries(QUIET):
            self.screen.line(f"  {ms:6.0f} ms  {node:<3} {text}")
        return self.timeline.promoted

    def _has_recovered(self, observer):
        new, when = self.timeline.promoted
        return (
            all(observer.state.get(node.name) == "replica" for node in self.lab.nodes if node.name != new)
            and observer.has_written_after(when)
            and self.cluster.health_problem() is None
        )

    def _print_verdict(self, verdict):
        confirmed = len(verdict.lost_confirmed)
        others = len(verdict.lost_acknowledged) - confirmed
        self.screen.line()
        for label, text in (
            ("outage", f"{verdict.longest_gap('plain'):.2f} s of write downtime"),
            (
                "writes",
                f"{verdict.acknowledged} acknowledged; {verdict.confirmed} of them confirmed" " by a replica (WAIT 1)",
            ),
            ("lost", f"{confirmed} confirmed writes, {others} unconfirmed writes"),
            (
                "safety",
                (
                    "SPLIT-BRAIN: two servers accepted writes"
                    if verdict.two_at_once
                    else "no split-brain: only one server accepted writes at a time"
                ),
            ),
        ):
            self.screen.line(f"  {label:<9} {text}")
        self.screen.line()
        return not (verdict.lost_confirmed or verdict.two_at_once)

    def print_next_steps(self):
        lab, name = "tests/lab/lab", self.lab.name
        password = f"REDISCLI_AUTH=$(sudo cat {self.cluster.example.password_file})"
        vip = self.cluster.example.vip
        for text in (
            "The cluster is still running. Try these commands as root:",
            "",
            f"  {lab} on --name {name} n1 crm_mon -1rA         show the cluster status",
            f"  {lab} shell --name {name} n2                   open a shell on a node",
            f"  {lab} power --name {name} off n1               power a node off",
            f"  {lab} client --name {name} tests/observer/observe --help",
            f"  {password} \\",
            f"    {lab} client --name {name} redis-cli -h {vip} INFO replication",
            f"  {lab} down --name {name}                       remove the lab",
            "",
        ):
            self.screen.line(f"  {text}" if text else "")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs `redis-ha` as an operator would, and compares its output with the samples in the documentation.

The last tests perform switchovers and inject faults while clients write. tests/unit/test_cli_findings.c covers every
finding without a cluster.
"""

import json
import random
import re
import threading
import time
from bisect import bisect_left
from collections import namedtuple

import pytest

from cluster.helpers.faults import KINDS
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.operator_session import TROUBLESHOOTING, Operator, contains_all
from cluster.helpers.sentinels import wait_attributes_match_sentinels
from documents import commands, inline_command
from lab import LabError

pytestmark = pytest.mark.profiles("standard")

NODES = ["n1", "n2", "n3"]


@pytest.fixture
def operator(cluster, report_figure):
    instance = Operator(cluster)
    yield instance
    report_figure(f"the slowest redis-ha status took {instance.slowest_s:.1f} s, including the lab's overhead")


def completions(node, line):
    """Returns what bash completion offers for the last word of a command line."""
    script = (
        f'source /usr/share/bash-completion/completions/redis-ha; COMP_WORDS=({line} ""); COMP_CWORD=2; '
        '_redis_ha; echo "${COMPREPLY[*]}"'
    )
    return node.output(["bash", "-c", script])


def verify_metrics_export(node, primary):
    """Follows the monitoring guide. The lab has no systemd timers, so the unit's commands are run directly."""
    enable_timer, plugin = commands("docs/runbooks/alerts.md", "Export the status")
    timer = enable_timer.removeprefix("systemctl enable --now ")
    assert node.run(["systemd-analyze", "verify", timer]).stderr == ""
    unit = node.read(f"/usr/lib/systemd/system/{timer.replace('.timer', '.service')}")
    for command in re.findall("^ExecStart(?:Pre)?=(.*)", unit, re.M):
        node.run(command, env=dict(re.findall(r"^Environment=(\w+)=(.*)", unit, re.M)))
    metrics = node.output("cat /var/lib/prometheus/node-exporter/*.prom")
    assert 'redis_ha_state{resource="redis"} 0' in metrics
    assert f'redis_ha_primary{{resource="redis",node="{primary}"}} 1' in metrics

    unprivileged_plugin = ["runuser", "-u", "nobody", "--", "sh", "-c", plugin]
    assert node.output(unprivileged_plugin) == "redis-ha: 0"
    node.run("touch -d '1 hour ago' /var/lib/prometheus/node-exporter/*.prom")
    assert node.run(unprivileged_plugin, check=False).returncode == 3


def reboot_primary(cluster, primary):
    assert commands("docs/runbooks/operations.md", "Reboot a node") == ["systemctl reboot"]
    cluster.node(primary).run("systemctl stop pacemaker corosync", timeout=120)  # systemd does this in a reboot.
    cluster.node(primary).power_off()
    assert cluster.wait_promoted_elsewhere(primary)
    cluster.node(primary).power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()


def shut_down_and_boot_all(cluster):
    """Stops one node after the other. pcs requires --force once that loses quorum."""
    disable, stop, enable = commands("docs/runbooks/operations.md", "Shut down the whole cluster")
    cluster.via_vip("SET", "kept", "across the shutdown")
    cluster.node("n1").run(disable, timeout=180)
    assert not any(cluster.processes(name, "redis-server") for name in cluster.names)
    for name, force in (("n1", ""), ("n2", " --force"), ("n3", " --force")):
        cluster.node(name).run(stop + force, timeout=120)
        cluster.node(name).power_off()
    for node in cluster.lab.nodes:
        node.power_on()
    cluster.lab.wait_online()
    cluster.node("n1").run(enable, timeout=120)
    cluster.wait_healthy()
    assert cluster.via_vip("GET", "kept") == "across the shutdown"


def test_routine_commands(cluster, operator):
    n1 = cluster.node("n1")
    cluster.move_primary_to("n2")
    n1.run("\n".join(commands("docs/runbooks/operations.md", "Switch to another node")))
    cluster.wait_promoted_elsewhere("n2")
    output = operator.wait_for_sample(
        "n1", "Show the current status", "Primary: n3.", "3 Sentinels agree on n3", document=TROUBLESHOOTING
    )
    assert n1.output(commands(TROUBLESHOOTING, "Show the current status")[0]).startswith("OK ")

    # A member of the group haclient may read the status, but not change anything.
    assert operator.query("n3", user="hacluster").splitlines()[0] == output.splitlines()[0]
    assert operator.run("n3", "switchover", user="hacluster").returncode == 1
    assert cluster.promoted() == "n3"

    assert completions(n1, "redis-ha switchover") == "n1 n2 n3"
    assert completions(n1, "redis-ha setup --r") == "--readers"
    verify_metrics_export(cluster.node("n2"), "n3")
    reboot_primary(cluster, "n3")
    shut_down_and_boot_all(cluster)


@pytest.mark.release
def test_crash_and_hang_of_the_primary(cluster, operator):
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    primary = cluster.wait_promoted_elsewhere(old)
    operator.wait_for_sample(old, "A failover occurred", f"Primary: {primary}.", f"{old} -> {primary}: write downtime")
    history = cluster.node("n1").output(commands(TROUBLESHOOTING, "A failover occurred")[0])
    assert f"{old} -> {primary}" in history.splitlines()[1], history
    last = json.loads(operator.run(old, "history", "--json").stdout)["promotions"][0]
    assert (last["from"], last["to"], last["why"]) == (old, primary, "crashed")
    assert 0 < last["writes_off_ms"] < 60000
    assert cluster.via_vip_retrying("SET", "probe:operator", "1") == "OK"

    cluster.pcs("resource", "update", "redis", "down_after=10s")  # This leaves time to query the status.
    cluster.settle()
    watch_pids = cluster.processes(primary, "redis-watch")
    cluster.kill_redis(primary, "STOP")
    operator.wait_for_sample(primary, "The primary does not respond")
    cluster.wait_promoted_elsewhere(primary)
    # The timeout of the monitor is also 10 s, which must not make it restart redis-watch.
    assert cluster.processes(primary, "redis-watch") == watch_pids
    assert cluster.failures_except_crashes(expected="no traffic from the primary") == []
    cluster.pcs("resource", "update", "redis", "down_after=")
    cluster.settle()


def test_invalid_haproxy_config_and_constraints_that_prevent_a_failover(cluster, operator):
    primary = cluster.wait_healthy()
    replicas = cluster.replicas()
    node = cluster.node(replicas[0])
    config = node.read(HAPROXY_CFG)
    node.write(HAPROXY_CFG, config.replace("maxconn 4096", "maxcon 4096"), 0o600)
    cluster.pcs("resource", "update", "haproxy", "reload_token=mistaken")
    operator.wait_for_sample(node.name, "A component needs attention")
    node.write(HAPROXY_CFG, config, 0o600)
    cluster.pcs("resource", "update", "haproxy", "reload_token=")
    operator.wait_for(node.name, "OK Clients can write.")

    for name in replicas:
        cluster.pcs(*f"constraint location redis-clone rule role=Promoted score=-INFINITY #uname eq {name}".split())
    assert "[failover-constrained]" in operator.run("n1", "check").stdout
    cluster.pcs("resource", "ban", "redis-clone", primary)
    output = operator.wait_for(node.name, "DOWN", "Finding promotion-constrained", "pcs constraint delete")
    node.run(re.search(r"pcs constraint delete .*", output.partition("promotion-constrained")[2])[0])
    cluster.pcs("resource", "clear", "redis-clone")


def test_pending_and_failed_fencing(cluster, operator):
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_delay_base=8s")
    old, other = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.node(old).power_off()
    operator.wait_for_sample(other, "No primary: a node is being fenced")
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(NODES)

    old, other = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_delay_base=", "pcmk_host_list=n9")
    cluster.node(old).power_off()
    confirm = f"pcs stonith confirm {old}"
    operator.wait_until(
        other,
        lambda output: contains_all(output, (f"{old} cannot be fenced.", confirm)),
        "that fencing has failed",
        timeout=60,
    )
    cluster.node(other).run(f"{confirm} --force")
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_host_list=n1 n2 n3")
    cluster.node(old).power_on()
    cluster.lab.wait_online(NODES)


def test_disconnected_replica_and_outdated_sentinel(cluster, operator):
    primary = cluster.wait_healthy()
    blocked, connected = cluster.replicas()
    cluster.node(blocked).drop(cluster.redis_port)
    texts = f"write to {primary},", f"> {blocked} ", "replica-link-down"
    operator.wait_for_sample(connected, "A replica is not replicating", *texts)
    details = f"no replication link to {primary} at {cluster.host_of(primary)}", f"only {connected} can take over"
    assert contains_all(operator.run(connected, "--all").stdout, details)
    operator.wait_for_sample(blocked, "A replica is not replicating", f"write to {primary},")
    refused = operator.run(connected, "switchover", blocked)
    assert refused.returncode == 1 and f"redis-ha switchover {connected}" in refused.stderr, refused
    status = operator.json(connected)
    assert (status["state"], status["primary"]) == ("degraded", primary)
    assert (status["replicas_linked"], status["writes_off_since"]) == (1, None)
    assert {node["name"]: (node["role"], node["link"]) for node in status["nodes"]} == {
        primary: ("primary", None),
        connected: ("replica", "up"),
        blocked: ("replica", "down"),
    }
    assert ("replica-link-down", blocked) in [(finding["id"], finding["node"]) for finding in status["findings"]]
    cluster.lab.clear()
    cluster.wait_healthy()

    cluster.pcs("resource", "unmanage", "sentinel-clone", "--monitor")  # Pacemaker would restart the Sentinel.
    cluster.signal(blocked, "redis-sentinel", "STOP")
    assert operator.run(blocked, "switchover", connected).returncode == 0
    operator.wait_for_sample(connected, "A Sentinel reports the wrong primary")
    cluster.signal(blocked, "redis-sentinel", "CONT")
    cluster.pcs("resource", "manage", "sentinel-clone", "--monitor")


def test_status_on_partitioned_and_stopped_nodes(unfenced, operator):
    cluster = unfenced
    start_cluster = inline_command(TROUBLESHOOTING, "systemctl start corosync pacemaker")
    old = cluster.wait_healthy()
    cluster.node(old).cut()
    new = cluster.wait_promoted_elsewhere(old)
    operator.wait_for_sample(old, "A node is offline or partitioned", f"{old} has no quorum since", block=1)
    operator.wait_for_sample(new, "A node is offline or partitioned", f"Primary: {new}.", f"> {old} OFFLINE")
    cluster.lab.heal()
    cluster.wait_healthy()

    cluster.signal(old, "corosync")
    operator.wait_for(old, f"Corosync is not running on {old}", start_cluster)
    cluster.node(old).run(start_cluster)
    cluster.wait_healthy()
    cluster.node(old).cluster_stop()
    operator.wait_for(old, f"UNKNOWN Corosync is not running on {old}.", start_cluster)
    cluster.node(old).cluster_start()

    cluster.wait_healthy()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    operator.wait_for_sample("n1", "Redis is disabled")
    cluster.pcs("resource", "enable", "redis-clone")


def test_node_is_missing_after_a_full_outage(unfenced, operator):
    cluster = unfenced
    cluster.move_primary_to("n1")
    cluster.via_vip_retrying("MSET", "saved", "1", "also saved", "1")
    cluster.wait_replicated()
    for name in ("n2", "n3"):
        cluster.redis(name, "SAVE")
    for name in ("n2", "n3", "n1"):
        cluster.node(name).power_off()
    for name in ("n2", "n3"):
        cluster.node(name).power_on()
    operator.wait_for_sample("n3", "No primary: waiting for a node", "waiting for n1,", "> n1 OFFLINE", "Start n1.")
    assert operator.json("n2")["writes_off_since"]
    cluster.node("n1").power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    operator.wait_for("n2", "OK Clients can write.", "start after a full outage")


def test_switchovers_lose_no_write_and_leave_no_constraint(
    cluster, observed, random_delay, pytestconfig, report_figure
):
    """Every second switchover is interrupted at a random point."""
    operator, configuration = Operator(cluster), cluster.configuration()
    for number in range(2 * pytestconfig.getoption("--events")):
        primary, target = cluster.wait_healthy(), cluster.replicas()[number % 2]
        assert f"{primary} is the primary." in operator.run("n1", "switchover", "--dry-run").stdout
        if number % 2:
            cluster.node("n2").run(f"timeout {random_delay(0.02, 0.5):.3f} redis-ha switchover {target}", check=False)
            cluster.wait_healthy()
        else:
            result = operator.run("n3", "switchover", target)
            assert result.returncode == 0 and "nothing was lost" in result.stdout, result
            report_figure(result.stdout.splitlines()[-1])
            assert cluster.wait_healthy() == target
    assert cluster.configuration() == configuration
    verdict = observed.finish()
    assert verdict.lost_acknowledged == []
    report_figure(f"writes that failed during the switchovers: {verdict.errors}")


Sample = namedtuple("Sample", "start end node first_line")


class StatusPoller(threading.Thread):
    """Queries one node after the other, without a pause, until stop() is called."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.operator, self.nodes = Operator(cluster), cluster.lab.nodes
        self.samples = []
        self._stopping = threading.Event()

    def run(self):
        while not self._stopping.is_set():
            for node in self.nodes:
                start = time.monotonic()
                try:
                    first_line = self.operator.query(node.name).splitlines()[0]
                except (LabError, IndexError):  # The node is powered off, or lost power during the query.
                    self._stopping.wait(0.1)
                    continue
                self.samples.append(Sample(start, time.monotonic(), node.name, first_line))

    def stop(self):
        self._stopping.set()
        self.join(100)


def is_misleading(sample, write_times):
    """Returns true if the times of the acknowledged writes contradict the first line.

    DOWN is wrong if writes never paused. OK and DEGRADED are wrong if no write succeeded between 1 s before the query,
    which is the time needed to detect a partition, and 0.5 s after it.
    """
    if sample.first_line.startswith("UNKNOWN"):
        return False
    first = bisect_left(write_times, sample.start - 1)
    if sample.first_line.startswith("DOWN"):
        nearby = write_times[max(0, first - 1) : bisect_left(write_times, sample.end) + 1]
        return all(later - earlier < 0.05 for earlier, later in zip(nearby, nearby[1:]))
    return first == len(write_times) or write_times[first] > sample.end + 0.5


def test_first_line_is_never_misleading_during_faults(cluster, observed, pytestconfig, report_figure):
    events = [KINDS[number % len(KINDS)] for number in range(pytestconfig.getoption("--events"))]
    random.shuffle(events)
    poller = StatusPoller(cluster)
    poller.start()
    try:
        for event in events:
            primary = cluster.wait_healthy()
            wait_attributes_match_sentinels(cluster)
            print(f"{time.monotonic():.3f} {event.__name__}", flush=True)
            event(cluster, primary)
        cluster.wait_healthy()
    finally:
        poller.stop()
    write_times = observed.finish().times["plain"]
    misleading = [sample for sample in poller.samples if is_misleading(sample, write_times)]
    for sample in poller.samples:
        if sample in misleading or not sample.first_line.startswith("OK"):
            mark = "MISLEADING " if sample in misleading else ""
            print(f"{mark}{sample.start:.3f} to {sample.end:.3f}, on {sample.node}: {sample.first_line}")
    report_figure(f"redis-ha was run {len(poller.samples)} times")
    assert misleading == []

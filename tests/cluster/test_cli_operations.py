# SPDX-License-Identifier: GPL-2.0-or-later
"""redis-ha, as an operator uses it: what it says in one situation after the other, beside the truth, and switchovers
while clients write. tests/unit/test_cli_judge.c has the first line of every state.

        n1 --- n2 --- n3      fencing off
"""

import json
import random
import re
import threading
import time
from bisect import bisect_left
from collections import Counter

import pytest

from documents import commands, sample_output, inline_command
from lab import LabError

from .test_sentinel_attributes import wait_attributes_match_sentinels
from .test_soak import KINDS

CODES = {"OK": 0, "DEGRADED": 1, "DOWN": 2, "UNKNOWN": 3}
COMPLETE = 'source /usr/share/bash-completion/completions/redis-ha; COMP_WORDS=({words} ""); COMP_CWORD={count}; ' \
           '_redis_ha; echo "${{COMPREPLY[*]}}"'
STATUS, TROUBLESHOOTING = "docs/how-to/status.md", "docs/troubleshooting.md"
# What differs from one time to the next.
FIGURES = ((r"([A-Z][a-z]{2} +\d+ )?\b(?<!\.)\d\d:\d\d(:\d\d)?\b", "TIME"), (r"\bn\d\b", "NODE"), (r"\d([\d.:]|,\d)*( ([kMG]?B|s|min|h)\b)?", "#"),
           (r"# key\b", "# keys"))


def normalized_tokens(text):
    """Without figures and names."""
    for figure, name in FIGURES:
        text = re.sub(figure, name, text)
    return text.split()


def matches_sample(said, wanted):
    """The first line, and all words of the rest in any order: which node leads decides the order of the rows, and a
    longer figure wraps a line. There may be more: an earlier failover."""
    return (normalized_tokens(said.splitlines()[0]) == normalized_tokens(wanted.splitlines()[0])
            and Counter(normalized_tokens(wanted)) <= Counter(normalized_tokens(said)))


class Operator:
    """Asks on any node, and keeps what was answered: the longest time is told at the end."""

    def __init__(self, cluster):
        self.cluster, self.longest = cluster, 0.0

    def run(self, name, *words, user="root", timeout=90):
        return self.cluster.node(name).run(["runuser", "-u", user, "--", "redis-ha", *words], check=False, timeout=timeout)

    def query(self, name, **how):
        """The whole answer. Its first word and the exit code always agree."""
        begun = time.monotonic()
        done = self.run(name, **how)
        self.longest = max(self.longest, time.monotonic() - begun)
        assert done.returncode == CODES[done.stdout.split()[0]], done
        return done.stdout

    def wait(self, name, heading, *more, document=TROUBLESHOOTING, block=0):
        """Until it says all that the page shows below that heading, and these texts to the letter; returns it."""
        wanted, said = sample_output(document, heading)[block], []

        def says():
            said[:] = [self.query(name)]
            return matches_sample(said[0], wanted) and all(text in " ".join(said[0].split()) for text in more)
        try:
            self.cluster.wait(says, 60, f"redis-ha on {name} says what {document} shows below '{heading}', and {more}")
        finally:
            print(f"root@{name}:~# redis-ha\n{said[0]}")
        return said[0]

    def json(self, name):
        return json.loads(self.run(name, "--json").stdout)


@pytest.fixture
def operator(cluster, report_figure):
    asked = Operator(cluster)
    yield asked
    report_figure(f"the longest answer of redis-ha took {asked.longest:.1f} s, with the lab's way into the node")


def is_written(cluster):
    return cluster.via_vip_retrying("SET", "probe:operator", "1") == "OK"


def switch_off_all(cluster):
    """One after the other; the last ones need to be told that the quorum may go."""
    [stop] = commands("docs/how-to/reboot.md", "Shut down the whole cluster")
    cluster.via_vip("SET", "kept", "while all are off")
    for name, force in (("n1", ""), ("n2", " --force"), ("n3", " --force")):
        cluster.node(name).run(stop + force, timeout=120)
        cluster.node(name).power_off()
    for node in cluster.lab.nodes:
        node.power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    assert cluster.via_vip("GET", "kept") == "while all are off"


def test_the_commands_of_every_day(cluster, operator):
    cluster.move_primary_to("n2")
    cluster.node("n1").run("\n".join(commands("docs/how-to/switchover.md", "Switch to another node")))
    cluster.wait_promoted_elsewhere("n2")
    said = operator.wait("n1", "Show the current status", "Primary: n3.", "3 Sentinels agree on n3", document=STATUS)
    assert cluster.node("n1").output(commands(STATUS, "Show the current status")[0]).startswith("OK ")
    assert operator.query("n3", user="hacluster").splitlines()[0] == said.splitlines()[0]
    assert operator.run("n3", "switchover", user="hacluster").returncode == 1
    assert cluster.promoted() == "n3"
    assert cluster.node("n1").output(["bash", "-c", COMPLETE.format(words="redis-ha switchover", count=2)]) == "n1 n2 n3"
    assert cluster.node("n1").output(["bash", "-c", COMPLETE.format(words="redis-ha setup --r", count=2)]) == "--readers"

    copy, enable, plugin = commands("docs/how-to/monitoring.md", "Export the status")
    cluster.node("n2").run(copy)
    timer = enable.removeprefix("systemctl enable --now ")  # the lab's nodes have no timers
    assert cluster.node("n2").run(["systemd-analyze", "verify", timer]).stderr == ""
    unit = cluster.node("n2").read(f"/etc/systemd/system/{timer.replace('.timer', '.service')}")
    for command in re.findall("^ExecStart(?:Pre)?=(.*)", unit, re.M):
        cluster.node("n2").run(command)
    samples = cluster.node("n2").output("cat /var/lib/prometheus/node-exporter/*.prom")
    assert 'redis_ha_state{resource="redis"} 0' in samples and 'redis_ha_primary{resource="redis",node="n3"} 1' in samples
    as_nobody = ["runuser", "-u", "nobody", "--", "sh", "-c", plugin]
    assert cluster.node("n2").output(as_nobody) == "redis-ha: 0"
    cluster.node("n2").run("touch -d '1 hour ago' /var/lib/prometheus/node-exporter/*.prom")
    assert cluster.node("n2").run(as_nobody, check=False).returncode == 3

    assert commands("docs/how-to/reboot.md", "Reboot a node") == ["systemctl reboot"]
    cluster.node("n3").run("systemctl stop pacemaker corosync", timeout=120)  # which systemd does then
    cluster.node("n3").power_off()
    assert cluster.wait_promoted_elsewhere("n3")
    cluster.node("n3").power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    switch_off_all(cluster)


def test_a_failover_and_a_hang(cluster, operator):
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    primary = cluster.wait_promoted_elsewhere(old)
    operator.wait(old, "A failover occurred", f"Primary: {primary}.", f"{old} -> {primary}: writes were off")
    listed = cluster.node("n1").output(commands(TROUBLESHOOTING, "A failover occurred")[0])
    assert f"{old} -> {primary}" in listed.splitlines()[1], listed
    last = json.loads(operator.run(old, "history", "--json").stdout)["promotions"][0]
    assert (last["from"], last["to"], last["why"]) == (old, primary, "crashed")
    assert 0 < last["writes_off_ms"] < 60000 and is_written(cluster)

    cluster.pcs("resource", "update", "redis", "down_after=10s")  # so that there is time to look
    cluster.settle()
    watch = cluster.processes(primary, "redis-watch")
    cluster.kill_redis(primary, "STOP")
    operator.wait(primary, "The primary does not respond")
    cluster.wait_promoted_elsewhere(primary)
    assert cluster.processes(primary, "redis-watch") == watch, "the monitor, which has 10 s as well, took it for dead"
    assert cluster.failures_except_crashes() == []
    cluster.pcs("resource", "update", "redis", "down_after=")
    cluster.settle()


def test_nobody_is_promoted_in_maintenance(cluster, operator):
    old = cluster.wait_healthy()
    with cluster.maintenance():
        cluster.kill_redis(old)
        operator.wait(old, "No primary: Pacemaker does not promote")


def test_a_colleague_has_left_something(cluster, operator):
    """A mistake in haproxy.cfg, and rules by which only the primary may lead."""
    primary = cluster.wait_healthy()
    one, other = cluster.replicas()
    good = cluster.node(one).read("/etc/haproxy/haproxy.cfg")
    cluster.node(one).write("/etc/haproxy/haproxy.cfg", good.replace("maxconn 4096", "maxcon 4096"), 0o600)
    cluster.pcs("resource", "update", "haproxy", "reload_token=mistaken")
    operator.wait(one, "A component needs attention")
    cluster.node(one).write("/etc/haproxy/haproxy.cfg", good, 0o600)
    cluster.pcs("resource", "update", "haproxy", "reload_token=")
    cluster.wait(lambda: operator.query(one).startswith("OK"), 60, "all is well again")

    for name in (one, other):
        cluster.pcs("constraint", "location", "redis-clone", "rule", "role=Promoted", "score=-INFINITY", "#uname", "eq", name)
    assert "constraints would let nobody take over" in " ".join(operator.run("n1", "check").stdout.split())
    cluster.pcs("resource", "ban", "redis-clone", primary)
    remedy = cluster.wait(lambda: re.search(r"(?s)No server may be promoted\..*?(pcs constraint delete [^\n]*)", operator.query(one)),
                          60, "it tells that, and what to do")[1]
    cluster.node(one).run(remedy)
    cluster.pcs("resource", "clear", "redis-clone")


def test_a_lost_primary_is_fenced_before_another_leads(cluster, operator):
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_delay_base=8s")
    old = cluster.wait_healthy()
    other = cluster.replicas()[0]
    cluster.node(old).power_off()
    operator.wait(other, "No primary: a node is being fenced")
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(["n1", "n2", "n3"])
    old = cluster.wait_healthy()
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_delay_base=", "pcmk_host_list=n9")
    cluster.node(old).power_off()
    other = cluster.replicas()[0]
    cluster.wait(lambda: f"{old} cannot be fenced." in operator.query(other), 60, "it tells that")
    cluster.node(other).run(["pcs", "stonith", "confirm", old, "--force"])
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.pcs("stonith", "update", "fence-lab", "pcmk_host_list=n1 n2 n3")
    cluster.node(old).power_on()
    cluster.lab.wait_online(["n1", "n2", "n3"])


def test_a_replica_or_a_sentinel_is_astray(cluster, operator):
    primary = cluster.wait_healthy()
    lost, linked = cluster.replicas()
    cluster.node(lost).drop(cluster.redis_port)
    operator.wait(linked, "A replica is not replicating", f"Primary: {primary}.", f"> {lost} ",
                  f"no link to {primary} at {cluster.host_of(primary)}", f"Nobody but {linked} can take over")
    operator.wait(lost, "A replica is not replicating", f"Primary: {primary}.")
    refused = operator.run(linked, "switchover", lost)
    assert refused.returncode == 1 and f"redis-ha switchover {linked}" in refused.stderr, refused
    state = operator.json(linked)
    assert (state["state"], state["primary"], state["replicas_linked"], state["writes_off_since"]) == ("degraded", primary, 1, None)
    assert {node["name"]: (node["role"], node["link"]) for node in state["nodes"]} == {
        primary: ("primary", None), linked: ("replica", "up"), lost: ("replica", "down")}
    cluster.lab.clear()
    cluster.wait_healthy()

    cluster.signal(lost, "redis-sentinel", "STOP")
    assert operator.run(lost, "switchover", linked).returncode == 0
    operator.wait(linked, "A Sentinel reports the wrong primary")


def test_nodes_that_are_no_use_to_ask(unfenced, operator):
    cluster = unfenced
    old = cluster.wait_healthy()
    cluster.node(old).cut()
    other = cluster.wait_promoted_elsewhere(old)
    operator.wait(old, "A node is offline or partitioned", f"{old} is cut off since", block=1)
    operator.wait(other, "A node is offline or partitioned", f"Primary: {other}.", f"> {old} OFFLINE")
    cluster.lab.heal()
    cluster.wait_healthy()

    cluster.signal(old, "corosync")
    cluster.wait(lambda: f"corosync does not run on {old}" in operator.query(old), 30, "it tells that")
    cluster.node(old).run(inline_command(TROUBLESHOOTING, "systemctl start corosync pacemaker"))
    cluster.wait_healthy()
    cluster.node(old).cluster_stop()
    alone = f"UNKNOWN +corosync does not run on {old}[.].*systemctl start corosync pacemaker"
    cluster.wait(lambda: re.match(alone, operator.query(old), re.S), 60, "it tells that, and how to start it")
    cluster.node(old).cluster_start()

    cluster.wait_healthy()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    operator.wait("n1", "Redis is disabled")
    cluster.pcs("resource", "enable", "redis-clone")


def test_all_were_off_and_one_is_missing(unfenced, operator):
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
    operator.wait("n3", "No primary: waiting for a node", "All wait for n1.", "> n1 OFFLINE", "Start n1.")
    assert operator.json("n2")["writes_off_since"]
    cluster.node("n1").power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    cluster.wait(lambda: re.match("OK .*start after all had been off", operator.query("n2"), re.S), 30, "it tells that")


def test_switchovers_lose_nothing_and_leave_nothing(cluster, observed, random_delay, pytestconfig, report_figure):
    """Every second one is interrupted, somewhere on its way."""
    operator, before = Operator(cluster), cluster.configuration()
    for number in range(2 * pytestconfig.getoption("--events")):
        primary, target = cluster.wait_healthy(), cluster.replicas()[number % 2]
        assert f"{primary} is the primary." in operator.run("n1", "switchover", "--dry-run").stdout
        if number % 2:
            cluster.node("n2").run(["timeout", f"{random_delay(0.02, 0.5):.3f}", "redis-ha", "switchover", target], check=False)
            cluster.wait_healthy()
        else:
            done = operator.run("n3", "switchover", target)
            assert done.returncode == 0 and "nothing was lost" in done.stdout, done
            report_figure(done.stdout.splitlines()[-1])
            assert cluster.wait_healthy() == target
    assert cluster.configuration() == before
    verdict = observed.finish()
    assert verdict.lost_acknowledged == []
    report_figure(f"writes that failed meanwhile: {verdict.errors}")


class Questions(threading.Thread):
    """Asks one node after the other, without a pause, until end()."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.operator, self.nodes = Operator(cluster), cluster.lab.nodes
        self.answers = []  # (asked, answered, node, first line)
        self._ending = threading.Event()

    def run(self):
        while not self._ending.is_set():
            for node in self.nodes:
                asked = time.monotonic()
                try:
                    said = self.operator.query(node.name).splitlines()[0]
                except (LabError, IndexError):  # the node is off, or loses its power
                    self._ending.wait(0.1)
                    continue
                self.answers.append((asked, time.monotonic(), node.name, said))

    def end(self):
        self._ending.set()
        self.join(100)


def is_misled(asked, answered, said, writes):
    """Whoever reads that clients can write, though no write passed from a second before the question, in which a cut is
    noticed, until half a second after the answer; or that nobody takes writes, though they passed all the time.
    `writes`: when each was acknowledged."""
    if said.startswith("UNKNOWN"):
        return False
    if said.startswith("DOWN"):
        near = writes[max(0, bisect_left(writes, asked - 1) - 1):bisect_left(writes, answered) + 1]
        return all(late - early < 0.05 for early, late in zip(near, near[1:]))
    after = bisect_left(writes, asked - 1)
    return after == len(writes) or writes[after] > answered + 0.5


def test_the_first_line_misleads_nobody(cluster, observed, pytestconfig, report_figure):
    events = [KINDS[number % len(KINDS)] for number in range(pytestconfig.getoption("--events"))]
    random.shuffle(events)
    questions = Questions(cluster)
    questions.start()
    try:
        for event in events:
            old = cluster.wait_healthy()
            wait_attributes_match_sentinels(cluster)
            print(f"{time.monotonic():.3f} {event.__name__}", flush=True)
            event(cluster, old)
        cluster.wait_healthy()
    finally:
        questions.end()
    writes = observed.finish().times["plain"]
    misled = [answer for answer in questions.answers if is_misled(answer[0], answer[1], answer[3], writes)]
    for answer in questions.answers:
        asked, answered, name, said = answer
        if answer in misled or not said.startswith("OK"):
            print(f"{'MISLED ' if answer in misled else ''}{asked:.3f} to {answered:.3f}, on {name}: {said}")
    report_figure(f"redis-ha was asked {len(questions.answers)} times")
    assert misled == []

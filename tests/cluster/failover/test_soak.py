# SPDX-License-Identifier: GPL-2.0-or-later
"""Injects random faults while two Sentinel clients, redis-py and Perl's Redis, keep writing.

     client: redis_py, redis_perl -- GET-MASTER-ADDR-BY-NAME --> any Sentinel
        |
        |    n1                        n2                        n3
        +--> Redis, redis-watch        Redis, redis-watch        Redis, redis-watch
             Sentinel, sentinel-feed   Sentinel, sentinel-feed   Sentinel, sentinel-feed

The test verifies that no Sentinel promotes or reconfigures a server, that each reports the new primary, that the node
attributes match the Sentinels, and that only Pacemaker's primary acknowledges writes. Times are Unix timestamps.
"""

import random
import re
import statistics
import time
from collections import Counter, namedtuple

import pytest

from cluster.helpers.clients import PROGRAMS, SentinelClient
from cluster.helpers.example import REDIS, SENTINEL_LOG, WATCH_LOG
from cluster.helpers.faults import KINDS, logged_at, parse_time
from cluster.helpers.sentinels import wait_attributes_match_sentinels

pytestmark = pytest.mark.profiles("standard")

LOG_DELAY_S = 1.0  # On a busy machine, an event may be logged this long after it happened.
RECONNECT_TIMEOUT_S = 60  # The actual times are reported as figures.
CLIENTS = ("redis_py", "redis_perl")
# The events that Sentinel logs when it promotes or reconfigures a server.
INTERFERENCE_EVENTS = (
    "+convert-to-slave",
    "+fix-slave-config",
    "+selected-slave",
    "+failover-state-send-slaveof-noone",
    "+promoted-slave",
)

Term = namedtuple("Term", "server start end")  # The period during which a server was the primary.


def summarize(durations):
    """Formats the count, median and maximum of durations given in seconds."""
    if not durations:
        return "none"
    return f"{len(durations)}, median {statistics.median(durations) * 1000:.0f} ms, max {max(durations) * 1000:.0f} ms"


class LogHistory:
    """Promotions and Sentinel events, collected from the logs before a reboot discards them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.start = time.time()
        self.promotions = {}  # epoch -> (time, server), from the first redis-watch that logged it
        self.switches = set()  # (time, node, server) of each +switch-master
        self.interference = set()  # (time, node, log line)

    def collect(self):
        for lines in self.cluster.log_lines_by_node(WATCH_LOG, " is primary in epoch ").values():
            for line in lines:
                name, epoch = re.search(r"(\S+) is primary in epoch (\d+)", line).groups()
                promotion = (logged_at(line), f"{self.cluster.host_of(name)}:{REDIS}")
                self.promotions[epoch] = min(promotion, self.promotions.get(epoch, promotion))
        for name, lines in self.cluster.log_lines_by_node(SENTINEL_LOG, "+switch-master", *INTERFERENCE_EVENTS).items():
            for line in lines:
                self._add_sentinel_event(name, line)

    def _add_sentinel_event(self, name, line):
        fields = line.split()
        when = parse_time(" ".join(fields[1:5]), "%d %b %Y %H:%M:%S")
        if when < self.start:
            return
        if fields[6] == "+switch-master":
            self.switches.add((when, name, f"{fields[-2]}:{fields[-1]}"))
        else:
            self.interference.add((when, name, line))

    def terms(self):
        """Returns the terms that began during the test, in order."""
        promotions = sorted((when, server) for when, server in self.promotions.values() if when >= self.start)
        ends = [when for when, _ in promotions[1:]] + [float("inf")]
        return [Term(server, when, end) for (when, server), end in zip(promotions, ends)]

    def stale_writes(self, client, initial_primary):
        """Returns the writes of a client that were acknowledged by a server outside its term."""
        terms = self.terms()
        terms.insert(0, Term(initial_primary, 0.0, terms[0].start if terms else float("inf")))
        stale, index = [], 0
        for sent, replied, server in client.writes:
            while terms[index].end < sent:
                index += 1
            nearby = terms[max(0, index - 1) : index + 3]
            if not any(
                term.server == server and term.start - LOG_DELAY_S <= replied and sent <= term.end for term in nearby
            ):
                stale.append((sent, replied, server))
        if stale:
            print(f"{client.name}: {len(stale)} stale writes from {stale[0]} to {stale[-1]}; terms: {terms}")
        return stale

    def switch_delays(self):
        """Returns the seconds from each promotion to +switch-master, for each Sentinel that logged one."""
        delays = []
        for term in self.terms():
            for node in self.cluster.lab.nodes:
                times = [
                    when
                    for when, name, server in self.switches
                    if (name, server) == (node.name, term.server) and term.start - LOG_DELAY_S <= when < term.end
                ]
                if times:
                    delays.append(max(0.0, min(times) - term.start))
        return delays


class Soak:
    """Runs the clients, and waits for the cluster to recover after each event."""

    def __init__(self, cluster, directory):
        self.cluster, self.history = cluster, LogHistory(cluster)
        self.initial_primary = self.server(cluster.wait_healthy())
        self.clients = [SentinelClient(cluster, program, [PROGRAMS / program], directory) for program in CLIENTS]
        self.event_counts = Counter()
        self.reconnect_times = {name: [] for name in CLIENTS}
        self.wait_clients(self.initial_primary, self.history.start)
        wait_attributes_match_sentinels(cluster)

    def stop(self):
        for client in self.clients:
            client.end()

    def server(self, name):
        return f"{self.cluster.host_of(name)}:{REDIS}"

    def wait_clients(self, server, since):
        for client in self.clients:
            self.cluster.wait(
                lambda client=client: client.has_written(server, since),
                RECONNECT_TIMEOUT_S,
                f"{client.name} writes to {server}",
            )

    def inject(self, event):
        old, start = self.cluster.wait_healthy(), time.time()
        print(f"{start:.3f} {event.__name__}, primary {old}", flush=True)
        event(self.cluster, old)
        new = self.cluster.wait_healthy()
        self.cluster.wait_sentinels_report(new)
        self.wait_clients(self.server(new), time.time())
        wait_attributes_match_sentinels(self.cluster)
        self.history.collect()
        self.cluster.cleanup()

        self.event_counts[event.__name__] += 1
        if new != old:
            for client in self.clients:
                self.reconnect_times[client.name].append(client.first_after(self.server(new), start) - start)

    def stale_writes(self):
        return {client.name: self.history.stale_writes(client.poll(), self.initial_primary) for client in self.clients}

    def summary(self):
        yield ", ".join(f"{count} {name}" for name, count in sorted(self.event_counts.items()))
        for client in self.clients:
            yield (
                f"{client.name}: {len(client.writes)} writes, {len(client.failures)} errors; from an event to the "
                f"first write to the new primary: {summarize(self.reconnect_times[client.name])}"
            )
        yield f"from a promotion to +switch-master on a reachable Sentinel: {summarize(self.history.switch_delays())}"


@pytest.fixture
def soak(cluster, tmp_path):
    run = Soak(cluster, tmp_path)
    yield run
    run.stop()


def test_sentinel_clients_write_only_to_the_promoted_server(soak, pytestconfig, report_figure):
    events = [KINDS[number % len(KINDS)] for number in range(pytestconfig.getoption("--events"))]
    random.shuffle(events)
    try:
        for event in events:
            soak.inject(event)
    finally:
        for line in soak.summary():
            report_figure(line)
    assert soak.history.interference == set()
    assert soak.stale_writes() == {name: [] for name in CLIENTS}

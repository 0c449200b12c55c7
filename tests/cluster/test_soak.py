# SPDX-License-Identifier: GPL-2.0-or-later
"""Random events, one after the other, while applications that ask Sentinel write: redis-py and Perl's Redis.

     client: redis_py, redis_perl -- "who is primary?" --> any Sentinel
        |                                                     ^ told by
        |    n1                   n2                   n3     | the promotion
        +--> Redis, watch         Redis, watch         Redis, watch
             Sentinel, feed       Sentinel, feed       Sentinel, feed

Pacemaker decides. No Sentinel promotes a server or turns one around, each names the new primary, the attributes
are what it says, and no application is told of a write by any other server than Pacemaker's primary. All times are seconds since 1970.
"""

import random
import statistics
import time

import pytest

from .clients import PROGRAMS, SentinelClient
from .example import REDIS, SENTINEL_LOG, WATCH_LOG
from .test_sentinel_attributes import wait_attributes_match_sentinels, sentinel_killed, sentinel_stopped

AHEAD = 1.0  # s; a line of a log is written after what it tells, and its writer may have to wait for a processor
# What a Sentinel logs that promotes a server, or turns one around.
FOUGHT = ("+convert-to-slave", "+fix-slave-config", "+selected-slave", "+failover-state-send-slaveof-noone",
          "+promoted-slave")
CLIENTS = ("redis_py", "redis_perl")
AGAIN_WITHIN = 60  # s; what it takes is printed


def crash(cluster, old):
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)


def hang(cluster, old):
    cluster.kill_redis(old, "STOP")
    cluster.wait_promoted_elsewhere(old)


def cut(cluster, old):
    node, before = cluster.node(old), cluster.node(old).pid
    node.cut()
    cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: node.pid not in (None, before), 60, f"{old} was fenced and boots")
    cluster.lab.heal()
    cluster.lab.wait_online()


def power(cluster, old):
    cluster.node(old).power_off()
    cluster.wait_promoted_elsewhere(old, deadline=60)
    cluster.lab.wait_online(["n1", "n2", "n3"])  # the fence device has switched it on again


def switchover(cluster, old):
    cluster.move_primary_to(random.choice([node.name for node in cluster.lab.nodes if node.name != old]))


def at_random(event):
    """The same on any node, whoever leads."""
    def anywhere(cluster, _):
        event(cluster, random.choice(cluster.lab.nodes).name)
    anywhere.__name__ = event.__name__
    return anywhere


KINDS = (crash, hang, switchover, cut, power, at_random(sentinel_killed), at_random(sentinel_stopped))


def in_words(seconds):
    """A figure of a summary: how many, median and worst in ms."""
    if not seconds:
        return "none"
    return (f"{len(seconds)}, median {statistics.median(seconds) * 1000:.0f} ms, "
            f"worst {max(seconds) * 1000:.0f} ms")


class Book:
    """What the logs say of promotions and of Sentinels, gathered while their nodes are on."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.begun = time.time()
        self.promoted = {}  # epoch -> (when, server), by the first watch that told
        self.named, self.fought = set(), set()

    def gather(self):
        for told in self.cluster.log_lines_by_node(WATCH_LOG, " leads epoch ").values():
            for line in told:
                leader, epoch = line.split()[-4], int(line.split()[-1])
                known = (logged_at(line), f"{self.cluster.host_of(leader)}:{REDIS}")
                self.promoted[epoch] = min(known, self.promoted.get(epoch, known))
        for name, told in self.cluster.log_lines_by_node(SENTINEL_LOG, "+switch-master", *FOUGHT).items():
            for line in told:
                words = line.split()
                moment = _moment(" ".join(words[1:5]), "%d %b %Y %H:%M:%S")
                if words[6] == "+switch-master":
                    self._note(self.named, moment, name, f"{words[-2]}:{words[-1]}")
                else:
                    self._note(self.fought, moment, name, line)

    def _note(self, book, moment, *what):
        if moment >= self.begun:
            book.add((moment, *what))

    def reigns(self):
        """(server, from, to) of each promotion within the soak, in order."""
        ordered = sorted(known for known in self.promoted.values() if known[0] >= self.begun)
        ends = [moment for moment, _ in ordered[1:]] + [float("inf")]
        return [(server, moment, end) for (moment, server), end in zip(ordered, ends)]

    def stale(self, client, first):
        """Writes that a server acknowledged which Pacemaker had not promoted; `first` led when it all began."""
        reigns, found, at = [(first, 0.0, self.reigns()[0][1] if self.reigns() else float("inf")), *self.reigns()], [], 0
        for sent, answered, server in client.writes:
            while reigns[at][2] < sent:
                at += 1
            if not any(server == who and start - AHEAD <= answered and end >= sent for who, start, end in reigns[max(0, at - 1):at + 3]):
                found.append((sent, answered, server))
        if found:
            print(f"{client.name}: {len(found)} stale writes from {found[0]} to {found[-1]}; promotions: {self.reigns()}")
        return found

    def namings(self):
        """How long after each promotion each Sentinel that heard of it named that server: seconds."""
        told = ([moment - start for moment, name, what in self.named
                 if (name, what) == (node.name, server) and start - AHEAD <= moment < end]
                for server, start, end in self.reigns() for node in self.cluster.lab.nodes)
        return [max(0.0, min(took)) for took in told if took]


def logged_at(line):
    """When a companion wrote that; its log names no year."""
    return _moment(f"{time.strftime('%Y')} {line[:19]}", "%Y %b %d %H:%M:%S")


def _moment(text, form):
    seconds, _, milliseconds = text.partition(".")
    return time.mktime(time.strptime(seconds, form)) + int(milliseconds) / 1000


class Soak:
    """A walk from event to event."""

    def __init__(self, cluster, folder):
        self.cluster, self.book = cluster, Book(cluster)
        self.first = self.server(cluster.wait_healthy())
        self.clients = [SentinelClient(cluster, program, [PROGRAMS / program], folder) for program in CLIENTS]
        self.count, self.again = {}, {name: [] for name in CLIENTS}
        self.wait_clients(self.first, self.book.begun)
        wait_attributes_match_sentinels(cluster)

    def end(self):
        for client in self.clients:
            client.end()

    def server(self, name):
        return f"{self.cluster.host_of(name)}:{REDIS}"

    def wait_clients(self, server, since):
        for client in self.clients:
            self.cluster.wait(lambda client=client: client.has_written(server, since), AGAIN_WITHIN,
                              f"{client.name} writes to {server}")

    def play(self, event):
        old, began = self.cluster.wait_healthy(), time.time()
        print(f"{began:.3f} {event.__name__}, {old} leads", flush=True)
        event(self.cluster, old)
        new = self.cluster.wait_healthy()
        self.cluster.wait_sentinels_report(new)
        self.wait_clients(self.server(new), time.time())
        wait_attributes_match_sentinels(self.cluster)
        self.book.gather()
        self.cluster.cleanup()
        self._note(event, self.server(old), self.server(new), began)

    def _note(self, event, old, new, began):
        self.count[event.__name__] = self.count.get(event.__name__, 0) + 1
        if new != old:
            for client in self.clients:
                self.again[client.name].append(client.first_after(new, began) - began)

    def stale(self):
        return {client.name: self.book.stale(client.poll(), self.first) for client in self.clients}

    def summary(self):
        yield ", ".join(f"{count} {name}" for name, count in sorted(self.count.items()))
        for client in self.clients:
            yield (f"{client.name}: {len(client.writes)} writes, {len(client.failures)} refused or failed; from an event "
                   f"to its first write to the new primary: {in_words(self.again[client.name])}")
        yield f"from a promotion to +switch-master of each Sentinel that could be reached: {in_words(self.book.namings())}"


@pytest.fixture
def soak(cluster, tmp_path):
    made = Soak(cluster, tmp_path)
    yield made
    made.end()


def test_clients_that_ask_sentinel_follow_pacemaker(soak, pytestconfig, report_figure):
    events = [KINDS[number % len(KINDS)] for number in range(pytestconfig.getoption("--events"))]
    random.shuffle(events)
    try:
        for event in events:
            soak.play(event)
    finally:
        for line in soak.summary():
            report_figure(line)
    assert soak.book.fought == set()
    assert soak.stale() == {name: [] for name in CLIENTS}

# SPDX-License-Identifier: GPL-2.0-or-later
"""The first line of `redis-ha`, asked on all nodes without a pause, beside what clients see in the same second, while one
thing after the other goes wrong.

     client: a writer for each way      n1, n2, n3: redis-ha, redis-ha, redis-ha ...
        +--> the address, through HAProxy
        +--> the same with a new connection for each write: a reload of HAProxy leaves old connections as they are
        +--> the primary that Sentinel names
"""

import bisect
import random
import sys
import threading
import time
from contextlib import contextmanager

import pytest

from documents import TOP

from .example import REDIS, SENTINEL, WRITES

NOTICED = 3.0  # s; so long it may take redis-ha to see that clients cannot write any more
SETTLED = 10.0  # and so long all ways have to work until it must say so
SOON = 2.0  # an operator's command is known before it ends writes
WRITER = f"""
import sys, time
sys.path.insert(0, {str(TOP / "tests")!r})
from observer.resp import Connection, Refused
password, way, *hosts = sys.argv[1:]
password, made = open(password).read().strip(), None
while True:
    try:
        if made is None and way == "sentinel":
            for host in hosts:
                try:
                    where = Connection((host, {SENTINEL}), None, 0.2, 0.2).call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
                    break
                except (OSError, Refused):
                    continue
            made = Connection((where[0], int(where[1])), password, 0.3, 0.5)
        elif made is None:
            made = Connection((hosts[0], {WRITES}), password, 0.3, 0.5)
        if made.call("SET", "truth:" + way, "1") == "OK":
            print(time.monotonic(), flush=True)
        if way == "newcomer":
            made.close()
            made = None
    except (OSError, Refused, TypeError, NameError):
        made = None
    time.sleep(0.05)
"""


class Clients:
    """When writes came through, by each way."""

    def __init__(self, cluster, folder):
        hosts = {"address": [cluster.example.vip], "newcomer": [cluster.example.vip],
                 "sentinel": [node.address for node in cluster.lab.nodes]}
        self.paths = {way: folder / way for way in hosts}
        self.processes = []
        for way, path in self.paths.items():
            with path.open("w") as out:
                self.processes.append(cluster.lab.client.popen(
                    [sys.executable, "-c", WRITER, str(cluster.example.password_file), way, *hosts[way]], stdout=out))

    def end(self):
        for process in self.processes:
            process.kill()
            process.wait()
        return {way: [float(line) for line in path.read_text().splitlines()] for way, path in self.paths.items()}


class Askers:
    """(node, begun, ended, first line) of each answer."""

    def __init__(self, cluster):
        self.answers, self.over = [], threading.Event()
        self.threads = [threading.Thread(target=self._ask, args=(node,)) for node in cluster.lab.nodes]
        for thread in self.threads:
            thread.start()

    def _ask(self, node):
        while not self.over.wait(0.3):
            begun = time.monotonic()
            try:
                said = node.run(["redis-ha"], check=False, timeout=60).stdout
            except Exception:  # the node is off
                continue
            if said:
                self.answers.append((node.name, begun, time.monotonic(), said.splitlines()[0]))

    def end(self):
        self.over.set()
        for thread in self.threads:
            thread.join()
        return self.answers


# Each takes the cluster and the primary, does its harm, and undoes it behind the `yield`.

@contextmanager
def crash(cluster, old):
    cluster.kill_redis(old)
    yield


@contextmanager
def hang(cluster, old):
    cluster.kill_redis(old, "STOP")
    yield


@contextmanager
def power(cluster, old):
    cluster.node(old).power_off()
    yield
    cluster.node(old).power_on()
    cluster.lab.wait_online()


@contextmanager
def address_disabled(cluster, old):
    cluster.pcs("resource", "disable", "floating-ip")
    yield
    cluster.pcs("resource", "enable", "floating-ip")


@contextmanager
def haproxy_killed(cluster, old):
    cluster.signal(cluster.vip_node(), "haproxy")
    yield


@contextmanager
def firewall(cluster, old):
    cluster.node(old).drop(REDIS)
    yield
    cluster.lab.clear()


@contextmanager
def maintenance(cluster, old):
    cluster.pcs("property", "set", "maintenance-mode=true")
    cluster.kill_redis(old)
    yield
    cluster.pcs("property", "set", "maintenance-mode=false")


@contextmanager
def switched_off(cluster, old):
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    yield
    cluster.pcs("resource", "enable", "redis-clone")


@contextmanager
def moved(cluster, old):
    cluster.node(old).run(["redis-ha", "switchover"], check=False, timeout=90)
    yield


@contextmanager
def banned(cluster, resource, holder, *options):
    """From all nodes. Its holder is the last one, so that nothing moves."""
    for name in sorted((node.name for node in cluster.lab.nodes), key=lambda name: name == holder):
        cluster.pcs("resource", "ban", resource, name, *options)
    yield
    cluster.pcs("resource", "clear", resource)


def role_banned(cluster, old):
    return banned(cluster, "redis-clone", old, "--promoted")


def address_banned(cluster, old):
    return banned(cluster, "floating-ip", cluster.vip_node())


def checks_fail(cluster, old):
    return cluster.haproxy_config(cluster.example.text("haproxy.cfg").replace("string role:master", "string role:primary"), "blind")


FAULTS = (crash, address_disabled, hang, firewall, switched_off, power, haproxy_killed, maintenance, moved, role_banned,
          address_banned, checks_fail)


def worked(moments, since, until):
    """Whether a write came through in that time."""
    at = bisect.bisect_left(moments, since)
    return at < len(moments) and moments[at] <= until


def worked_on(moments, since, until):
    """Whether writes came through all that time, each second."""
    return all(worked(moments, second, second + 1) for second in (since + step for step in range(int(until - since))))


def untrue(answers, writes, off, faults):
    """Answers that clients prove wrong. A node that was off may know nothing. What is about to end writes may be known, and
    what has ended them for less than a second."""
    for name, begun, ended, line in answers:
        has_begun = any(since <= ended and begun <= since + 1 for since in faults)
        was_off = any(node == name and since <= begun <= until for node, since, until in off)
        # The first line is about the address. Sentinel's clients may go on while that is closed.
        some_worked = any(worked(moments, begun - NOTICED, ended) for way, moments in writes.items() if way != "sentinel")
        all_worked = all(worked_on(moments, begun - SETTLED, ended + SOON) for moments in writes.values())
        can_write = "Clients can write" in line
        if (can_write and not some_worked) or (not can_write and all_worked and not was_off and not has_begun):
            yield name, round(begun, 1), line


@pytest.fixture
def drawn(pytestconfig):
    """Which faults, in which order."""
    made = [FAULTS[number % len(FAULTS)] for number in range(max(pytestconfig.getoption("--events"), 3))]
    random.shuffle(made)
    return made


def test_no_answer_is_untrue(unfenced, tmp_path, drawn, report_figure):
    cluster, off, faults = unfenced, [], []
    clients, askers = Clients(cluster, tmp_path), Askers(cluster)
    try:
        for fault in drawn:
            old, since = cluster.wait_healthy(), time.monotonic()
            print(f"{since:.1f} {fault.__name__}, {old} leads", flush=True)
            faults.append(since)
            with fault(cluster, old):
                time.sleep(random.uniform(8, 16))
            cluster.wait_healthy(180)
            if fault is power:
                off.append((old, since, time.monotonic()))
            cluster.cleanup()
    finally:
        answers, writes = askers.end(), clients.end()
    wrong = list(untrue(answers, writes, off, faults))
    report_figure(f"{len(answers)} answers of redis-ha during {len(drawn)} faults, {len(wrong)} of them untrue")
    print(*wrong, sep="\n")
    assert wrong == []

# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the first line of `redis-ha` with what clients experience during a series of faults.

`redis-ha` is polled continuously on all nodes, while the client machine runs one writer for each route:

  persistent  One connection to the virtual IP, through HAProxy.
  reconnect   A new connection to the virtual IP for each write. A reload of HAProxy affects only new connections.
  sentinel    One connection to the primary that Sentinel reports.
"""

import bisect
import random
import sys
import threading
import time
from collections import namedtuple
from contextlib import contextmanager

import pytest

from documents import TOP

from cluster.helpers.example import REDIS, SENTINEL, WRITES, login_checks_config

pytestmark = pytest.mark.profiles("standard")

DETECTION_S = 3.0  # redis-ha may take this long to notice that writes fail.
RECOVERY_S = 10.0  # Once all routes have worked for this long, redis-ha must report that clients can write.
LOOKAHEAD_S = 2.0  # redis-ha may know of an operator's command this long before it interrupts writes.

# Prints the time of each successful write.
WRITER = f"""
import sys, time
sys.path.insert(0, {str(TOP / "tests")!r})
from observer.resp import Connection, Refused
password_file, route, *hosts = sys.argv[1:]
password, connection = open(password_file).read().strip(), None
while True:
    try:
        if connection is None and route == "sentinel":
            for host in hosts:
                try:
                    sentinel = Connection((host, {SENTINEL}), None, 0.2, 0.2)
                    primary = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
                    sentinel.close()
                    break
                except (OSError, Refused):
                    continue
            connection = Connection((primary[0], int(primary[1])), password, 0.3, 0.5)
        elif connection is None:
            connection = Connection((hosts[0], {WRITES}), password, 0.3, 0.5)
        if connection.call("SET", "accuracy:" + route, "1") == "OK":
            print(time.monotonic(), flush=True)
        if route == "reconnect":
            connection.close()
            connection = None
    except (OSError, Refused, TypeError, NameError):
        connection = None
    time.sleep(0.05)
"""

Sample = namedtuple("Sample", "node start end first_line")


class Writers:
    """Runs one writer for each route."""

    def __init__(self, cluster, directory):
        hosts = {
            "persistent": [cluster.example.vip],
            "reconnect": [cluster.example.vip],
            "sentinel": [node.address for node in cluster.lab.nodes],
        }
        self.paths = {route: directory / route for route in hosts}
        self.processes = []
        for route, path in self.paths.items():
            argv = [sys.executable, "-c", WRITER, str(cluster.example.password_file), route, *hosts[route]]
            with path.open("w") as out:
                self.processes.append(cluster.lab.client.popen(argv, stdout=out))

    def stop(self):
        """Returns the times of the successful writes, by route."""
        for process in self.processes:
            process.kill()
            process.wait()
        return {route: [float(line) for line in path.read_text().splitlines()] for route, path in self.paths.items()}


class StatusPollers:
    """Runs `redis-ha` repeatedly on every node."""

    def __init__(self, cluster):
        self.samples, self.stopping = [], threading.Event()
        self.threads = [threading.Thread(target=self._poll, args=(node,)) for node in cluster.lab.nodes]
        for thread in self.threads:
            thread.start()

    def _poll(self, node):
        while not self.stopping.wait(0.3):
            start = time.monotonic()
            try:
                output = node.run(["redis-ha"], check=False, timeout=60).stdout
            except Exception:  # The node is powered off.
                continue
            if output:
                self.samples.append(Sample(node.name, start, time.monotonic(), output.splitlines()[0]))

    def stop(self):
        """Returns all samples."""
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        return self.samples


# Each fault is a context manager that takes the cluster and its primary, and undoes the fault on exit.


@contextmanager
def crash(cluster, primary):
    cluster.kill_redis(primary)
    yield


@contextmanager
def hang(cluster, primary):
    cluster.kill_redis(primary, "STOP")
    yield


@contextmanager
def power_loss(cluster, primary):
    cluster.node(primary).power_off()
    yield
    cluster.node(primary).power_on()
    cluster.lab.wait_online()


@contextmanager
def vip_disabled(cluster, primary):
    cluster.pcs("resource", "disable", "floating-ip")
    yield
    cluster.pcs("resource", "enable", "floating-ip")


@contextmanager
def haproxy_killed(cluster, primary):
    cluster.signal(cluster.vip_node(), "haproxy")
    yield


@contextmanager
def firewall(cluster, primary):
    cluster.node(primary).drop(REDIS)
    yield
    cluster.lab.clear()


@contextmanager
def crash_in_maintenance(cluster, primary):
    cluster.pcs("property", "set", "maintenance-mode=true")
    cluster.kill_redis(primary)
    yield
    cluster.pcs("property", "set", "maintenance-mode=false")


@contextmanager
def redis_disabled(cluster, primary):
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    yield
    cluster.pcs("resource", "enable", "redis-clone")


@contextmanager
def switchover(cluster, primary):
    cluster.node(primary).run(["redis-ha", "switchover"], timeout=90)
    yield


@contextmanager
def banned_everywhere(cluster, resource, current_node, *options):
    """Bans the resource from its current node last, so that it stops without moving."""
    for name in sorted((node.name for node in cluster.lab.nodes), key=lambda name: name == current_node):
        cluster.pcs("resource", "ban", resource, name, *options)
    yield
    cluster.pcs("resource", "clear", resource)


def role_banned(cluster, primary):
    return banned_everywhere(cluster, "redis-clone", primary, "--promoted")


def vip_banned(cluster, primary):
    return banned_everywhere(cluster, "floating-ip", cluster.vip_node())


def health_checks_fail(cluster, primary):
    config = login_checks_config(cluster.address).replace("string role:master", "string role:primary")
    return cluster.haproxy_config(config, "wrong-check")


FAULTS = (
    crash,
    vip_disabled,
    hang,
    firewall,
    redis_disabled,
    power_loss,
    haproxy_killed,
    crash_in_maintenance,
    switchover,
    role_banned,
    vip_banned,
    health_checks_fail,
)


def has_write_between(times, start, end):
    index = bisect.bisect_left(times, start)
    return index < len(times) and times[index] <= end


def has_write_every_second(times, start, end):
    return all(has_write_between(times, start + step, start + step + 1) for step in range(int(end - start)))


def is_inaccurate(sample, writes, outages, fault_times):
    """Returns true if the writers contradict a sample.

    `outages` lists (node, start, end) for each power loss, and `fault_times` has the start of each fault.
    """
    if "Clients can write" in sample.first_line:
        # The first line describes the virtual IP. Sentinel's clients may keep writing while that is down.
        return not any(
            has_write_between(times, sample.start - DETECTION_S, sample.end)
            for route, times in writes.items()
            if route != "sentinel"
        )

    # A rebooting node may not know the state.
    if any(node == sample.node and start <= sample.start <= end for node, start, end in outages):
        return False
    # redis-ha may correctly report an interruption that is too short for the writers to show.
    if any(start <= sample.end and sample.start <= start + 1 for start in fault_times):
        return False
    return all(
        has_write_every_second(times, sample.start - RECOVERY_S, sample.end + LOOKAHEAD_S) for times in writes.values()
    )


@pytest.fixture
def faults(pytestconfig):
    """The faults to inject, in random order."""
    chosen = [FAULTS[number % len(FAULTS)] for number in range(max(pytestconfig.getoption("--events"), 3))]
    random.shuffle(chosen)
    return chosen


def test_first_line_agrees_with_clients(unfenced, tmp_path, faults, report_figure):
    cluster, outages, fault_times = unfenced, [], []
    writers, pollers = Writers(cluster, tmp_path), StatusPollers(cluster)
    try:
        for fault in faults:
            primary, start = cluster.wait_healthy(), time.monotonic()
            print(f"{start:.1f} {fault.__name__}, primary {primary}", flush=True)
            fault_times.append(start)
            with fault(cluster, primary):
                time.sleep(random.uniform(8, 16))
            cluster.wait_healthy(180)
            if fault is power_loss:
                outages.append((primary, start, time.monotonic()))
            cluster.cleanup()
    finally:
        samples, writes = pollers.stop(), writers.stop()
    inaccurate = [sample for sample in samples if is_inaccurate(sample, writes, outages, fault_times)]
    report_figure(f"{len(samples)} runs of redis-ha during {len(faults)} faults, {len(inaccurate)} of them inaccurate")
    print(*inaccurate, sep="\n")
    assert inaccurate == []

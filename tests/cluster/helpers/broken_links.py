# SPDX-License-Identifier: GPL-2.0-or-later
"""One broken link, and a network that loses large packets, for the tests and for tests/bench/links."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from threading import Event

from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.partial_faults import wait_ok
from cluster.helpers.setup_cluster import TOKEN
from lab import LabError
from observer import ObserverError

PRIMARY = "n1"
LOOP_S = 4 * TOKEN  # Corosync has tried to form two memberships by then.
FAILOVER_S = 30
LOSSES = ("all", "sent", "tcp", "requests")  # Which large packets of a node vanish; the last includes those of clients


@contextmanager
def dropping(node, verdict="drop", **matches):
    """Drops the packets that match at each of the given netfilter hooks, or applies another verdict."""
    chains = " ".join(
        f"chain {hook} {{ type filter hook {hook} priority 0; {match} {verdict}; }};" for hook, match in matches.items()
    )
    node.run(["nft", f"table inet links {{ {chains} }}"])
    try:
        yield
    finally:
        with suppress(LabError):  # The node may have been fenced.
            node.run("nft delete table inet links")


@contextmanager
def link_broken(cluster, one, other):
    """Both ends drop the packets, so that the fault outlasts the fencing of either."""
    with (
        dropping(cluster.node(one), input=f"ip saddr {cluster.host_of(other)}"),
        dropping(cluster.node(other), input=f"ip saddr {cluster.host_of(one)}"),
    ):
        yield


@contextmanager
def large_packets_lost(cluster, name, kind):
    """Drops them between that node and the others. `kind` is one of LOSSES."""
    large = f"{'meta l4proto tcp ' if kind == 'tcp' else ''}meta length > 1400"
    with ExitStack() as faults:
        for node in set(cluster.names) - ({name} if kind == "sent" else set()):
            senders = ", ".join(
                cluster.host_of(peer) for peer in cluster.names if peer != node and name in (peer, node)
            )
            source = "iif != lo" if (kind, node) == ("requests", name) else f"ip saddr {{ {senders} }}"
            faults.enter_context(dropping(cluster.node(node), input=f"{source} {large}"))
        yield


@contextmanager
def watching_holders(cluster):
    """Yields a list that receives the holders whenever two polls in a row find the same two."""
    duplicates, done = [], Event()

    def poll():
        while not done.wait(0.2):
            with suppress(LabError):
                if len(holders := cluster.vip_holders()) > 1 and holders == cluster.vip_holders():
                    duplicates.append(holders)

    with ThreadPoolExecutor() as pool:
        poller = pool.submit(poll)
        try:
            yield duplicates
        finally:
            done.set()
        poller.result()


@dataclass
class Outcome:
    gaps: dict  # {phase: the longest time in it without an acknowledged write, in seconds}
    duplicates: list  # Nodes that have held the virtual IP together
    verdict: object
    fenced: list  # Nodes that were fenced during the fault


def fenced_nodes(cluster):
    """Reads the lab's own record, because Pacemaker may be stalled."""
    log = (cluster.lab.state_dir.path / "lab.log").read_text()
    return [name for name in cluster.names if f"fence reboot {name}," in log]


def arrange(cluster, holder):
    wait_ok(cluster)
    if cluster.wait_healthy() != PRIMARY:
        cluster.node(PRIMARY).run(["redis-ha", "switchover", PRIMARY], timeout=90)
    cluster.move_vip_to(holder)
    cluster.settle()
    wait_ok(cluster)


def observe(cluster, fault, /, **phases):
    """Calls each phase with the observer inside the context `fault`, waits for the recovery, and returns an Outcome."""
    starts = {}
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        with watching_holders(cluster) as duplicates, fault:
            for name, phase in phases.items():
                starts[name] = time.monotonic()
                phase(observer)
            starts["repair"], fenced = time.monotonic(), fenced_nodes(cluster)
        for node in cluster.lab.nodes:
            if not node.is_on:
                node.power_on()
        cluster.lab.wait_online(cluster.names)
        cluster.wait_healthy()
        observer.wait_writes_after(time.monotonic(), 120)
        verdict = observer.finish()
    times, gaps = verdict.times["plain"], {}
    for (name, start), end in zip(starts.items(), [*list(starts.values())[1:], times[-1]]):
        points = [start, *(moment for moment in times if start < moment < end), end]
        gaps[name] = max(late - early for early, late in zip(points, points[1:]))
    return Outcome(gaps, duplicates, verdict, fenced)


def keeps_writing(observer, seconds=LOOP_S):
    observer.wait_writes_after(time.monotonic() + seconds, seconds + FAILOVER_S)


def assert_link_is_named(cluster, ends):
    (third,) = set(cluster.names) - set(ends)
    text = wait_finding(cluster, third, "link-broken", deadline=30)["text"]
    assert [name for name in cluster.names if name in text] == sorted(ends)


def assert_limit(cluster, ends, observer):
    """Asserts that a failover which waits for Corosync is reported, and that the finding's remedy ends it."""
    assert_link_is_named(cluster, ends)
    states = {name: report(cluster, name)["state"] for name in cluster.names}
    assert set(states.values()) <= {"down", "unknown"}, states
    alone = [name for name in ends if "no-quorum" in finding_ids(cluster, name)]
    cluster.node((fenced_nodes(cluster) or alone or ends)[0]).power_off()
    observer.wait_writes_after(time.monotonic(), 120)


def observe_broken_link(cluster, ends, holder, crash_after=None, checks_status=False):
    """Breaks a link. With `crash_after`, the Redis of PRIMARY is killed that many seconds later."""

    def link(observer):
        began = time.monotonic()
        if checks_status:
            assert_link_is_named(cluster, ends)
        keeps_writing(observer, max(0, began + (crash_after or LOOP_S) - time.monotonic()))

    def crash(observer):
        with suppress(LabError):  # Pacemaker may have stopped or fenced it already.
            cluster.kill_redis(PRIMARY)
        try:
            keeps_writing(observer)
        except ObserverError:
            if PRIMARY in ends and not fenced_nodes(cluster):
                raise
            assert_limit(cluster, ends, observer)

    arrange(cluster, holder)
    return observe(cluster, link_broken(cluster, *ends), link=link, **({"crash": crash} if crash_after else {}))


def observe_large_packets(cluster, kind, holder=None, hold_s=2 * LOOP_S):
    """The node of PRIMARY loses large packets while a client writes 2 kB."""
    waits = {}

    def writes_large_value():
        """Gives up after a second, because a connection to the affected node just hangs."""
        command = [
            "timeout",
            "1",
            "redis-cli",
            "-h",
            cluster.example.vip,
            "-p",
            cluster.writes_port,
            "SET",
            "large",
            "x" * 2048,
        ]
        return cluster.lab.client.output(command, env={"REDISCLI_AUTH": cluster.example.password}) == "OK"

    def wait_large_value(name):
        began = time.monotonic()
        cluster.wait(writes_large_value, FAILOVER_S, "a large value is written")
        waits[name] = max(waits.get(name, 0), time.monotonic() - began)

    def fault(observer):
        wait_large_value("large value")
        keeps_writing(observer, 0)

    def afterwards(observer):
        end = time.monotonic() + hold_s
        while time.monotonic() < end:
            keeps_writing(observer, 0.5)
            wait_large_value("later large values")

    arrange(cluster, holder or ("n2" if kind in ("sent", "requests") else PRIMARY))
    outcome = observe(cluster, large_packets_lost(cluster, PRIMARY, kind), fault=fault, afterwards=afterwards)
    outcome.gaps |= waits
    return outcome

# SPDX-License-Identifier: GPL-2.0-or-later
"""With node_down_after, only a silent node causes a failover, and no fault loses a confirmed write."""

import os
import random
import time

import pytest

from cluster.helpers.findings import report
from cluster.helpers.heartbeats import (
    frozen,
    keep_writing,
    others,
    partitioned,
    port_closed,
    powered_off,
    promotions,
    stays_primary,
    wait_ready,
)
from cluster.helpers.vrrp import address_stays

NODE_DOWN_AFTER = 1.0  # Seconds, as `setup` writes it
SHORT_PAUSE = NODE_DOWN_AFTER - 0.3
PAUSES = 2  # The second shows that silences do not add up.


@pytest.fixture
def fast(cluster):
    """The shared cluster. Its fence device has no delay afterwards."""
    yield cluster
    cluster.lab.set_fencing()


@pytest.mark.parametrize("role, signal", [("primary", "KILL"), ("replica", "STOP")])
def test_a_failed_daemon_causes_no_failover(fast, report_figure, role, signal):
    with stays_primary(fast, report_figure, f"SIG{signal} for the daemon of a {role}") as (primary, observer):
        name = primary if role == "primary" else others(fast, primary)[0]
        old = fast.processes(name, "redis-watch")
        fast.signal(name, "redis-watch", signal)
        fast.wait(lambda: set(fast.processes(name, "redis-watch")) - set(old), 60, "the daemon is replaced")
        keep_writing(observer, 2 * NODE_DOWN_AFTER)


@pytest.mark.release
def test_a_daemon_that_stays_frozen_causes_no_failover(fast, report_figure):
    """Pacemaker's executor is frozen too, so that no monitor replaces the daemon."""
    with stays_primary(fast, report_figure, "the primary's daemon frozen for 3 s") as (primary, observer):
        pids = [*fast.processes(primary, "pacemaker-execd"), *fast.processes(primary, "redis-watch")]
        fast.node(primary).run(["kill", "-STOP", *pids])
        try:
            keep_writing(observer, 3 * NODE_DOWN_AFTER)
        finally:
            fast.node(primary).run(["kill", "-CONT", *pids], check=False)
        keep_writing(observer, NODE_DOWN_AFTER)


@pytest.mark.parametrize("everywhere", [False, True], ids=["primary", "all"])
def test_a_closed_port_causes_no_failover(fast, report_figure, everywhere):
    with stays_primary(fast, report_figure, "a closed port with node_down_after") as (primary, observer):
        with port_closed(fast, fast.names if everywhere else [primary]):
            keep_writing(observer, 3 * NODE_DOWN_AFTER)


@pytest.mark.parametrize("fault", [frozen, partitioned])
def test_a_short_pause_causes_no_failover(fast, report_figure, fault):
    """An attempt does not count if the lab was too slow to end the pause in time."""
    durations = []

    def pause():
        primary = wait_ready(fast)
        before, began = promotions(fast, primary), time.monotonic()
        with fault(fast, primary):
            time.sleep(max(0, began + SHORT_PAUSE - 0.1 - time.monotonic()))
        duration = time.monotonic() - began
        wait_ready(fast)
        if duration < SHORT_PAUSE:
            assert promotions(fast, primary) == before
            durations.append(duration)
        return len(durations) == PAUSES

    fast.wait(pause, 300, f"{PAUSES} pauses were short enough")
    report_figure(f"no failover for a primary that was {fault.__name__} for up to {max(durations):.2f} s")


def test_a_busy_machine_causes_no_failover(fast, report_figure, pytestconfig):
    minutes, primary = pytestconfig.getoption("--minutes"), wait_ready(fast)
    before, loads = promotions(fast, primary), []
    loops = [fast.lab.client.popen("while :; do :; done") for _ in range(os.cpu_count())]
    try:
        with address_stays(fast):
            for _ in range(round(minutes * 6)):
                time.sleep(10)  # Nothing may move during this time.
                loads.append(os.getloadavg()[0])
                assert fast.via_vip("SET", "busy", "1") == "OK"
                assert promotions(fast, primary) == before
    finally:
        for loop in loops:
            loop.kill()
            loop.wait(10)
    silences = [finding["text"] for finding in report(fast, primary, "check")["findings"] if "silence" in finding["id"]]
    report_figure(f"no failover in {minutes:g} min at a load of {min(loads):.1f} to {max(loads):.1f}; {silences}")


def test_random_faults_lose_no_confirmed_write(fast, report_figure, pytestconfig):
    """Faults end before node_down_after, in the interim ring, while corosync forms a ring, or during the fencing."""
    draw = random.Random(57)
    for number in range(pytestconfig.getoption("--events")):
        primary = wait_ready(fast)
        fault = (partitioned, frozen, powered_off)[number % 3]
        name = primary if draw.random() < 0.8 else draw.choice(others(fast, primary))
        seconds = draw.choice([draw.uniform(0.8, 1.3), draw.uniform(1.3, 3), draw.uniform(3, 10)])
        fast.lab.set_fencing(delay=draw.choice([0, 5]))
        with fast.observer() as observer:
            keep_writing(observer, 0.5)
            with fault(fast, name):
                time.sleep(seconds)
            keep_writing(observer, 2)
            wait_ready(fast)
            verdict = observer.finish()
        report_figure(
            f"{'primary' if name == primary else 'replica'} {fault.__name__} for {seconds:.1f} s:"
            f" longest gap {verdict.longest_gap('plain'):.2f} s, {verdict.confirmed} writes confirmed,"
            f" {len(verdict.lost_acknowledged)} unconfirmed ones lost"
        )
        assert verdict.lost_confirmed == []
        assert fault is frozen or verdict.two_at_once == []  # A node that resumes may acknowledge a few writes.
        fast.cleanup()

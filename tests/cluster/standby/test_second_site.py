# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows the runbook for a second site, with two clusters that are 20 ms apart."""

import re
import statistics
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress

import pytest

from cluster.helpers.findings import wait_finding
from cluster.helpers.load import connect, fail_counts, full_syncs
from cluster.helpers.site_outage import boot, kept, power_failure
from cluster.helpers.standby import (
    AUTH_FILE,
    READ_PORT,
    STANDBY_PASSWORD,
    STANDBY_USER,
    Wan,
    Writers,
    add_standby_user,
    follow,
    kill_after,
    kill_at_cib,
    new_site,
    run,
    share_password,
    wait_state,
    wait_value,
)
from documents import commands
from observer.resp import Refused

RUNBOOK = "docs/runbooks/recovery.md"
SWAPS = 4


def run_line(site, line, answer="follow\nfollow"):
    return run(site, re.sub(r"[\d.]+:6383", site.wan.address, line), answer)


@pytest.fixture(scope="module", params=["fast", "durable"])
def _sites(request, pytestconfig):
    with new_site(pytestconfig, "a", request.param) as a, new_site(pytestconfig, "b", request.param) as b:
        with closing(Wan(a, b)) as a.wan, closing(Wan(b, a)) as b.wan:
            for site in (a, b):
                add_standby_user(site)
                share_password(site, STANDBY_PASSWORD, STANDBY_USER)
            with Writers(a) as writers:
                writers.wait_writes(a)
                run_line(b, *commands(RUNBOOK, "Set up the standby"))
                writers.wait_writes(a)
            assert_replicates(a, b, "after the first full sync")
            writers.assert_all_are_on(b, READ_PORT)
            yield a, b


@pytest.fixture
def sites(_sites):
    """The active site and the standby."""
    active, standby = sorted(_sites, key=lambda site: not site.promoted())
    wait_state(active, "ok")
    wait_state(standby, "standby")
    active.via_vip("DEL", "written")
    return active, standby


def swap(active, standby):
    first, second = commands(RUNBOOK, "Swap the sites")
    run_line(active, first)
    run_line(standby, second)
    wait_state(active, "standby")
    return standby, active


def test_swaps_lose_nothing_and_need_no_full_sync(sites, report_figure):
    active, standby = sites
    before = [(full_syncs(site), kept(site, "before-*"), fail_counts(site)) for site in sites]
    assert "has not handed over" in run(standby, "redis-ha take-over --yes", code=1)
    with Writers(*sites) as writers:
        for _ in range(SWAPS):
            writers.wait_writes(active)
            active, standby = swap(active, standby)
        writers.wait_writes(active)
    writers.assert_all_are_on(active)
    gaps = writers.gaps()
    report_figure(
        f"{active.profile}, {SWAPS} swaps: median {statistics.median(gaps):.2f} s, at most {max(gaps):.2f} s without writes"
    )
    assert len(gaps) == SWAPS
    assert [(full_syncs(site), kept(site, "before-*"), fail_counts(site)) for site in sites] == before


def test_a_killed_swap_is_completed(sites):
    active, standby = sites
    command = f"redis-ha follow {active.wan.address} --auth-file {AUTH_FILE} --yes"
    with Writers(*sites) as writers:
        writers.wait_writes(active)
        kill_after(active, command, "Pausing writes")
        kill_at_cib(active, command, "upstream", "before")
        writers.wait_writes(active)
        kill_at_cib(active, command, "upstream", "after")
        wait_finding(active, "n1", "swap-pending")
        wait_finding(standby, "n1", "takeover-pending")
        run(active, "redis-ha take-over --yes", code=1)
        kill_at_cib(standby, "redis-ha take-over", "upstream", "before")
        swap(active, standby)
        writers.wait_writes(standby)
    writers.assert_all_are_on(standby)
    assert len(writers.gaps()) == 1


def test_writes_continue_if_the_standby_cannot_catch_up(sites):
    active, standby = sites
    with Writers(*sites) as writers:
        standby.wan.delay = 2
        try:
            assert "catch up" in follow(active, active.wan.address, code=1)
        finally:
            standby.wan.delay = 0.01
        writers.wait_writes(active)
    assert not writers.gaps()


@contextmanager
def watching_primaries(site):
    """Yields the addresses of all replicas that any primary of the site has meanwhile, and so could count for WAIT."""

    def watch(node):
        while not stop.wait(0.01):
            with (
                suppress(OSError, Refused),
                connect(site, (node.address, site.node_port), answer_within=2) as connection,
            ):
                while not stop.wait(0.003):
                    if "role:master" in (info := connection.call("INFO", "replication")):
                        seen.update(re.findall(r"ip=([\d.]+)", info))

    seen, stop = set(), threading.Event()
    with ThreadPoolExecutor() as pool:
        threads = [pool.submit(watch, node) for node in site.lab.nodes]
        try:
            yield seen
        finally:
            stop.set()
    for thread in threads:
        thread.result()


def assert_replicates(active, standby, value):
    active.via_vip_retrying("SET", "key", value)
    wait_value(standby, "key", value)


def test_the_standby_follows_failovers_and_never_counts_for_wait(sites):
    active, standby = sites
    with closing(Wan(standby, active, READ_PORT)) as read_port:
        assert f"Standby of {standby.wan.address}" in follow(standby, read_port.address)
    with watching_primaries(active) as replicas:
        run(active, "redis-ha switchover")
        assert_replicates(active, standby, "after a switchover")
        for fail in (active.kill_redis, lambda name: active.node(name).power_off()):
            wait_state(active, "ok")
            fail(failed := active.promoted())
            active.wait_promoted_elsewhere(failed)
            assert_replicates(active, standby, f"after the failure of {failed}")
            primary = active.wait_healthy()
        active.lab.wait_online()  # Pacemaker discards what pcs changes on a node that has not joined yet.
        active.pcs("node", "standby", *active.replicas(), "--wait")
        wait_finding(standby, "n1", "upstream-link-down")
        assert active.redis(primary, "WAIT", 1, 5000) == "0"
        active.pcs("node", "unstandby", "--all")
        active.wait_healthy()
    assert replicas == {node.address for node in active.lab.nodes}


def test_the_standby_survives_the_loss_of_a_node(sites):
    active, standby = sites
    standby.node(standby.vip_node()).power_off()
    active.via_vip("SET", "key", "with two servers")
    standby.wait(lambda: standby.via_vip("GET", "key", port=READ_PORT) == "with two servers", 60, "the read port works")
    standby.lab.wait_online()
    wait_state(standby, "standby")
    assert_replicates(active, standby, "with three servers")


def test_a_lost_site_is_replaced_and_returns(sites):
    lost, survivor = sites
    assert_replicates(lost, survivor, "before the disaster")
    power_failure(lost.lab)
    assert "Writes to the upstream since" in run_line(
        survivor, *commands(RUNBOOK, "Take over after a disaster"), answer="take-over"
    )
    assert survivor.via_vip("GETSET", "key", "after the disaster") == "before the disaster"
    boot(lost.lab)
    lost.wait_healthy()
    assert lost.via_vip("SET", "diverged", "only here") == "OK"  # The runbook states that nothing prevents this.
    path = re.search(r"saved to (\S+) on n1", run_line(lost, *commands(RUNBOOK, "Return to the first site")))[1]
    assert b"only here" in lost.node("n1").on_disk(path).read_bytes()
    swap(survivor, lost)
    assert lost.via_vip("MGET", "key", "diverged") == "after the disaster"

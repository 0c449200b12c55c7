# SPDX-License-Identifier: GPL-2.0-or-later
"""With `redis-ha setup --fast-failover`, a lost primary is replaced although fencing is slow or fails."""

import time

import pytest

from cluster.helpers.faults import is_being_fenced, is_unclean, node_lost
from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.heartbeats import count_in_logs, others
from cluster.helpers.setup_cluster import cluster_from_setup, output_of
from cluster.helpers.setup_steps import extend_setup
from documents import commands

HEADING = "With fast failover"
(SETUP,) = commands("docs/setup.md", HEADING)
TURN_OFF = commands("docs/guarantees.md", HEADING)
WATCH_LOG = "/run/redis-ha/redis/redis/watch.log"
EARLY = "promoting it early"
UNSAFE = "fast-failover-unsafe"


@pytest.fixture(scope="module")
def _fast(pytestconfig):
    with cluster_from_setup(pytestconfig, "fast", HEADING) as cluster:
        yield cluster


@pytest.fixture
def fast(_fast):
    """The documented cluster, healthy, with a fence device that works."""
    _fast.wait_healthy()
    _fast.settle()
    return _fast


def requires(cluster):
    """Returns the IDs of the elements of the CIB that have requires=quorum."""
    xpath = "//resources//*[meta_attributes/nvpair[@name='requires' and @value='quorum']]"
    paths = cluster.node("n1").run(["cibadmin", "--query", "--node-path", "--xpath", xpath], check=False).stdout
    return {path.split("'")[-2] for path in paths.split()}


@pytest.mark.parametrize("holds_vip", [False, True], ids=["dc", "virtual-ip"])
def test_writes_resume_although_fencing_fails(fast, report_figure, holds_vip):
    """The primary's node, which is also the DC or has the virtual IP, loses power and cannot be fenced."""
    dc = fast.lab.dc()
    old = others(fast, dc)[0] if holds_vip else dc
    survivors = others(fast, old)
    if fast.promoted() != old:
        fast.node(old).run(["redis-ha", "switchover", old], timeout=90)
    fast.move_vip_to(old if holds_vip else survivors[0])
    assert fast.wait_healthy() == old
    if not holds_vip:  # As under load, the fencing then keeps Pacemaker from doing anything else.
        fast.pcs("property", "set", "batch-limit=1")
    fast.settle()
    early_before = count_in_logs(fast, survivors, EARLY)

    with fast.observer() as observer:
        observer.wait_writes_after(0, 30)
        with node_lost(fast, old, delay=3, fails=True):
            observer.wait_writes_after(time.monotonic() + 0.5, 90)
            fast.wait(lambda: count_in_logs(fast, survivors, EARLY) > early_before, 30, "the scheduler has approved")
            finding = wait_finding(fast, survivors[0], "fencing-failed", on=old, state="degraded")
            assert "fails over without fencing" in finding["text"]
            assert "Clients can write" in report(fast, survivors[0])["says"]
            assert "failover is not possible" not in output_of(fast, survivors[0], "redis-ha")
            assert is_unclean(fast, old)
            verdict = observer.finish()
    fast.pcs("property", "set", "batch-limit=0")
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    gap = min(verdict.longest_gap(writer) for writer in verdict.times)
    report_figure(
        f"power-off of the primary and {'the virtual IP' if holds_vip else 'the DC'}, token 1 s,"
        f" fencing fails after 3 s: {gap:.1f} s without writes"
    )


def test_a_node_that_returns_gets_no_score_while_its_fencing_is_pending(fast):
    old = next(name for name in fast.replicas() if name != fast.lab.dc())
    survivor = fast.node(others(fast, old)[0])
    fast.lab.set_fencing(delay=30)
    try:
        fast.node(old).cut()
        wait_finding(fast, survivor.name, "fencing-pending", on=old)
        fast.lab.heal()
        fast.wait(lambda: fast.log_lines(old, WATCH_LOG, "about to be fenced"), 30, f"{old} knows of its fencing")
        fast.wait(lambda: fast.is_linked(old, fast.promoted()), 30, f"{old} replicates")
        fast.wait(
            lambda: "-INFINITY" in fast.node(old).output("attrd_updater --query --name master-redis"),
            30,
            f"{old} has no score",
        )
    finally:
        fast.lab.heal()
        fast.lab.set_fencing()
    # The history may also have a fencing of that node from an earlier test.
    fast.wait(lambda: fast.was_fenced(old) and not is_being_fenced(fast), 90, f"{old} has been fenced")
    fast.lab.wait_online(fast.names)


@pytest.mark.parametrize(
    "change, undo, reason",
    [
        (
            "resource update redis early_promotion=false",
            "resource update redis early_promotion=",
            "early_promotion is false",
        ),
        ("resource unmanage redis-clone", "resource manage redis-clone", "would not promote"),
    ],
    ids=["early_promotion", "unmanaged"],
)
def test_pacemaker_keeps_the_last_word(fast, change, undo, reason):
    fast.pcs(*change.split())
    fast.settle()
    old = fast.wait_healthy()
    survivors = others(fast, old)
    early_before, refused_before = count_in_logs(fast, survivors, EARLY), count_in_logs(fast, survivors, reason)
    with node_lost(fast, old, fails=True):
        fast.wait(lambda: count_in_logs(fast, survivors, reason) > refused_before, 60, "early promotion is refused")
        assert count_in_logs(fast, survivors, EARLY) == early_before
    fast.pcs(*undo.split())


@pytest.mark.parametrize("uses_crmsh", [False, True], ids=["pcs", "crmsh"])
def test_it_is_turned_off_and_added_to_a_running_cluster(fast, uses_crmsh):
    primitives = {"redis", "haproxy", "floating-ip"}
    assert requires(fast) == primitives
    run_ids = {name: fast.run_id(name) for name in fast.names}
    for command in TURN_OFF:
        fast.node("n1").run(command)
    assert requires(fast) == set()
    fast.node("n1").run(["cibadmin", "--delete-all", "--force", "--xpath", "//nvpair[@name='requires']"])
    fast.pcs("resource", "update", "redis", "node_down_after=0")
    fast.settle()
    extend_setup(fast.lab, SETUP.replace(">redis.sh", "--crmsh >redis.crm") if uses_crmsh else SETUP)
    assert requires(fast) == primitives
    assert fast.node("n1").output("crm_resource -r redis -g node_down_after") == "1000"
    assert "nothing to add" in output_of(fast, "n1", "redis-ha setup --fast-failover 2>&1")
    fast.settle()
    assert {name: fast.run_id(name) for name in fast.names} == run_ids


def test_ignoring_quorum_is_refused_and_reported(fast):
    """requires=quorum is unsafe with no-quorum-policy=ignore."""
    assert UNSAFE not in finding_ids(fast, "n1", "check")
    fast.pcs("property", "set", "no-quorum-policy=ignore")
    try:
        assert "no-quorum-policy=ignore" in wait_finding(fast, "n1", UNSAFE, "check")["text"]
        assert "cannot be combined" in output_of(fast, "n1", "redis-ha setup --fast-failover 2>&1")
    finally:
        fast.pcs("property", "set", "no-quorum-policy=demote")

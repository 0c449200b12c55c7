# SPDX-License-Identifier: GPL-2.0-or-later
"""redis-watch restores attributes that the CIB has lost, without overwriting newer values."""

import time

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.faults import logged_at
from cluster.helpers.harness import CRASH_HISTORY
from cluster.helpers.promotions import Promotions

pytestmark = pytest.mark.release

PACEMAKER_LOG = "/var/log/pacemaker/pacemaker.log"
LATEST_CRASH_S = 9


def rejoin(cluster, name, primary):
    """Restarts the cluster stack of a node, and returns as soon as the primary's node has seen it join."""

    def full_rings():
        return cluster.log_lines(primary, WATCH_LOG, " of 3 nodes")

    cluster.node(name).cluster_stop()
    before = full_rings()
    cluster.node(name).cluster_start()
    cluster.wait(lambda: full_rings() != before, 60, f"{name} has joined")


def refreshes(cluster):
    return cluster.log_lines_by_node(PACEMAKER_LOG, "attrd_client_refresh")


def attributes_of(name):
    return f"//node_state[@uname='{name}']/transient_attributes"


def test_only_the_elected_writer_writes_scores_after_a_node_has_joined(cluster):
    """A refresh makes a second attrd write, whose older value can arrive last."""
    primary = cluster.wait_healthy()
    before = refreshes(cluster)
    rejoin(cluster, cluster.replicas()[0], primary)
    assert cluster.wait_healthy() == primary
    assert refreshes(cluster) == before

    cluster.node(primary).run(["attrd_updater", "--refresh"])
    cluster.wait(lambda: refreshes(cluster) != before, 30, "Pacemaker still logs a refresh in this way")


def test_an_outdated_score_is_corrected_without_a_refresh(cluster):
    primary = cluster.wait_healthy()
    score, before = cluster.attributes("master-redis")[primary], refreshes(cluster)
    node_id = cluster.node(primary).output(["crm_node", "--cluster-id"])
    cluster.node(primary).run(
        [
            "cibadmin",
            "--modify",
            "--scope",
            "status",
            "--xml-text",
            f'<nvpair id="status-{node_id}-master-redis" value="{int(score) + 1}"/>',
        ]
    )
    cluster.wait(lambda: cluster.attributes("master-redis")[primary] == score, 30, "the score is correct")
    assert refreshes(cluster) == before


def test_lost_attributes_of_all_programs_are_restored(cluster):
    """The attributes are deleted behind attrd's back, as the controller of Pacemaker 2.1 does."""
    replica = cluster.node(cluster.replicas()[0])
    expected = {"redis-status": "replica", "haproxy-status": "up", "foreign": "1"}

    def is_complete():
        return {name: cluster.attributes(name).get(replica.name) for name in expected} == expected

    replica.run(["attrd_updater", "--name", "foreign", "--update", "1"])
    cluster.wait(is_complete, 30, "the CIB has the attributes")
    replica.run(["cibadmin", "--delete", "--xpath", attributes_of(replica.name)])
    cluster.wait(is_complete, 30, "the CIB has the attributes again")
    replica.run(["attrd_updater", "--name", "foreign", "--delete"])


def test_a_crash_shortly_after_a_node_has_joined_causes_one_promotion(
    cluster, pytestconfig, random_delay, report_figure
):
    delays = []
    for _ in range(pytestconfig.getoption("--join-crashes")):
        old = cluster.wait_healthy()
        bystander, joining = cluster.replicas()
        promotions = Promotions(cluster, bystander)
        rejoin(cluster, joining, old)
        joined = logged_at(cluster.log_lines(old, WATCH_LOG, " of 3 nodes")[-1])
        time.sleep(max(0, joined + random_delay(0, LATEST_CRASH_S) - time.time()))
        cluster.kill_redis(old)
        delays.append(time.time() - joined)

        new = cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        cluster.settle()
        assert promotions.since() == [new]

        # Repeated crashes would otherwise keep this server stopped.
        cluster.node(old).run(["rm", "-f", CRASH_HISTORY])
        cluster.cleanup()
    report_figure(f"{len(delays)} crashes, {min(delays):.1f} to {max(delays):.1f} s after a join: one promotion each")


def test_a_node_whose_cib_is_ahead_gets_the_history_that_it_lacks(cluster):
    """A change of only one copy has the effect of the updates that overtake the DC's copy when a node joins."""
    cluster.settle()
    dc, roles = cluster.lab.dc(), cluster.roles()
    node = next(node for node in cluster.lab.nodes if node.name != dc)
    node.run(["cibadmin", "--node", node.name, "--delete", "--xpath", f"//node_state[@uname='{dc}']/lrm"])
    assert dc not in cluster.roles(view=node.crm_mon())
    assert cluster.roles(view=cluster.node(dc).crm_mon()) == roles
    cluster.wait(lambda: cluster.roles(view=node.crm_mon()) == roles, 60, f"{node.name} has the DC's status")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Pacemaker does not restart a server again for a failure from which it has recovered."""

import pytest

from cluster.helpers.promotions import Promotions

pytestmark = pytest.mark.release


def has_unpromoted_monitor(cluster, name):
    path = f"//node_state[@uname='{name}']//lrm_rsc_op[@id='redis_monitor_3000']"
    return "redis_monitor_3000" in cluster.node(name).run(["cibadmin", "--query", "--xpath", path], check=False).stdout


@pytest.fixture
def recovered(cluster):
    """Returns the name and run ID of a replica that has crashed, and has since been promoted and demoted."""
    primary = cluster.wait_healthy()
    successor = min(cluster.replicas())  # Among equal replicas, the first one is promoted.
    cluster.kill_redis(successor)
    cluster.wait(lambda: cluster.exit_reason(successor, "monitor"), 30, "Pacemaker has recorded the crash")
    cluster.wait_healthy()
    run_id = cluster.run_id(successor)
    for target in (successor, primary):
        cluster.settle()
        cluster.node(primary).run(["redis-ha", "switchover", target], timeout=60)
        assert cluster.wait_healthy() == target
    cluster.wait(
        lambda: "-INFINITY" not in cluster.attributes("master-redis").values(), 30, "all servers are promotable"
    )
    cluster.settle()
    return successor, run_id


def test_standby_of_the_primary_causes_one_move(cluster, recovered):
    """The scheduler runs again between the cancellation of the successor's monitor and its promotion.

    That normally depends on timing. A small preference puts the promotion into the first transition, which the
    successor's new score then interrupts.
    """
    (successor, run_id), primary = recovered, cluster.promoted()
    (bystander,) = set(cluster.replicas()) - {successor}
    promotions = Promotions(cluster, bystander)
    cluster.pcs(
        "constraint",
        "location",
        "redis-clone",
        "rule",
        "id=prefers",
        "role=Promoted",
        "score=10",
        "#uname",
        "eq",
        successor,
    )

    cluster.pcs("node", "standby", primary)
    cluster.wait_promoted_elsewhere(primary)
    cluster.settle()

    assert (promotions.since(), cluster.run_id(successor)) == ([successor], run_id)
    cluster.pcs("node", "unstandby", primary)
    cluster.pcs("constraint", "delete", "prefers")


def test_a_canceled_monitor_does_not_bring_the_failure_back(cluster, recovered):
    """Maintenance makes the scheduler run without that monitor, whatever the timing or the version."""
    name, run_id = recovered
    node = cluster.node(name)
    maintenance = ["crm_attribute", "--node", name, "--name", "maintenance"]

    node.run([*maintenance, "--update", "true"])
    cluster.wait(lambda: not has_unpromoted_monitor(cluster, name), 30, "the monitor is canceled")
    node.run([*maintenance, "--delete"])
    cluster.wait(lambda: has_unpromoted_monitor(cluster, name), 30, "the monitor runs again")

    assert cluster.run_id(name) == run_id
    assert node.output(["crm_failcount", "--query", "--quiet", "--resource", "redis", "--node", name]) == "1"
    assert cluster.exit_reason(name, "monitor").startswith("recovered from: the server")

# SPDX-License-Identifier: GPL-2.0-or-later
"""A replica whose requests the primary rejects is shown as disconnected, although Valkey 9 reports a sync."""

from cluster.helpers.findings import report
from cluster.helpers.users import ADMIN
from valkey import SERVER


def test_a_replica_that_may_not_synchronize_is_disconnected(cluster):
    primary, replica = cluster.wait_healthy(), cluster.replicas()[0]

    def is_still_disconnected():
        down_s = int(cluster.info(replica).get("master_link_down_since_seconds", -1))
        status = cluster.attributes("redis-status")[replica]
        # Redis repeats its request without a pause. That can count as failing full syncs, which are then postponed.
        if SERVER == "redis" and status == "waiting":
            causes = {(each["id"], each["node"]): str(each) for each in report(cluster, primary)["findings"]}
            return "NOPERM" in causes.get(("full-sync-failed", replica), "")
        return down_s >= 5 and status == "disconnected"

    cluster.redis(primary, "ACL", "SETUSER", ADMIN, "-psync", "-sync")
    try:
        cluster.redis(replica, "CLIENT", "KILL", "TYPE", "master")
        cluster.wait(is_still_disconnected, 60, "the replica is shown as disconnected")
    finally:
        cluster.redis(primary, "ACL", "SETUSER", ADMIN, "+@all")
    cluster.wait_healthy()
    cluster.cleanup()

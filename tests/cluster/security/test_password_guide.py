# SPDX-License-Identifier: GPL-2.0-or-later
"""Restarts servers in the middle of docs/security.md."""

from cluster.helpers.findings import wait_finding
from cluster.helpers.passwords import NEW_PASSWORD, NODES, accepting, add_new_password, remove_old_password
from cluster.helpers.setup_cluster import tutorial_cluster


def test_servers_restart_between_the_steps(pytestconfig):
    with tutorial_cluster(pytestconfig, "password") as cluster:
        old = cluster.password

        def crash(name):
            before = cluster.pid(name)
            cluster.kill_redis(name)
            cluster.wait(
                lambda: cluster.pid(name) != before
                and name in accepting(cluster, old) + accepting(cluster, NEW_PASSWORD),
                60,
                f"Redis on {name} has restarted",
            )

        def crash_replica_and_primary(_):
            for is_primary in (False, True):
                primary = cluster.wait_healthy()
                crash(next(name for name in NODES if (name == primary) == is_primary))
                assert accepting(cluster, old) == accepting(cluster, NEW_PASSWORD) == list(NODES)
                cluster.wait_ok()
            cluster.shell("n1", "redis-ha sync")

        add_new_password(cluster, after_step=crash_replica_and_primary)
        remove_old_password(cluster)
        assert cluster.status("n3")["state"] == "ok"
        cluster.password = NEW_PASSWORD
        crash(cluster.wait_healthy())
        cluster.wait_ok()
        assert (accepting(cluster, old), accepting(cluster, NEW_PASSWORD)) == ([], list(NODES))

        # A password that has come back on the primary is reported, and not spread.
        primary = cluster.wait_healthy()
        replica = next(name for name in NODES if name != primary)
        cluster.redis(primary, "ACL", "SETUSER", "default", f">{old}")
        wait_finding(cluster, "n1", "replica-users-differ", on=replica, state="degraded")
        assert cluster.shell("n1", "redis-ha sync", check=False).returncode == 1
        assert accepting(cluster, old) == [primary]
        cluster.shell("n1", f"redis-ha sync --from {replica} --yes")
        assert accepting(cluster, old) == []
        assert cluster.status()["state"] == "ok"

# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys the crmsh example on nodes where Redis is already in use.

n1                n2                          n3
                  Redis, started manually,    Redis, started manually,
                  primary, with data <------- replicates from n2 by host name
   +-- crm configure load update cluster.crm --+
"""

import time

from cluster.helpers.example import WATCH_LOG

REDIS_SERVER = ["redis-server", "/etc/redis/redis.conf", "--daemonize", "yes"]
TIMESTAMP_LENGTH = len("Dec 21 05:28:20.319")


def start_manually(cluster, name, *options):
    node = cluster.node(name)
    cluster.example.install(node)
    node.run(["setpriv", "--reuid=redis", "--regid=redis", "--init-groups", *REDIS_SERVER, *options])


def test_crmsh_example_adopts_the_running_primary_and_fails_over(bare_cluster):
    cluster = bare_cluster
    start_manually(cluster, "n2", "--replicaof", "no", "one")
    cluster.wait(lambda: cluster.redis("n2", "SET", "old", "data") == "OK", 10, "Redis accepts writes")
    start_manually(cluster, "n3", "--replicaof", "n2", "6379")
    cluster.wait(lambda: cluster.info("n3")["master_link_status"] == "up", 30, "the replica is connected")
    pids = cluster.pid("n2"), cluster.pid("n3")

    cluster.example.deploy("crmsh")

    assert cluster.wait_healthy() == "n2"
    assert (cluster.pid("n2"), cluster.pid("n3")) == pids, "a server was restarted instead of adopted"
    adopted_at = cluster.node("n2").read(WATCH_LOG)[:TIMESTAMP_LENGTH]
    assert cluster.failures() == []
    assert cluster.redis("n2", "CONFIG", "GET", "replica-priority").split()[1] == "0", "Sentinel could promote it"

    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        cluster.kill_redis("n2")
        new = cluster.wait_promoted_elsewhere("n2")
        observer.wait_writes_after(time.monotonic(), 30)
        assert cluster.wait_healthy() == new
        assert cluster.via_vip("GET", "old") == "data"
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])

    # The failover detached the replica, so its log has at least one such line.
    detached_at = cluster.log_lines("n3", WATCH_LOG, "sealing")[0][:TIMESTAMP_LENGTH]
    assert detached_at > adopted_at, "the replica was detached before the primary was adopted"

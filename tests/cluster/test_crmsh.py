# SPDX-License-Identifier: GPL-2.0-or-later
"""The crmsh example, deployed where a Redis is in use already.

     n1                n2                          n3
                       Redis, started by hand,     the same, a replica
                       primary, with data <------- that knows n2 by name
        +-- crm configure load update cluster.crm --+
"""

import time

from cluster.example import WATCH_LOG

RUN_BY_HAND = ["redis-server", "/etc/redis/redis.conf", "--daemonize", "yes"]
STAMP = len("Dec 21 05:28:20.319")


def run_by_hand(cluster, name, *words):
    node = cluster.node(name)
    cluster.example.install(node)
    node.run(["setpriv", "--reuid=redis", "--regid=redis", "--init-groups", *RUN_BY_HAND, *words])


def test_the_crmsh_example_adopts_the_running_primary_and_fails_over(bare_cluster):
    run_by_hand(bare_cluster, "n2", "--replicaof", "no", "one")
    bare_cluster.wait(lambda: bare_cluster.redis("n2", "SET", "old", "data") == "OK", 10, "Redis takes writes")
    run_by_hand(bare_cluster, "n3", "--replicaof", "n2", "6379")
    bare_cluster.wait(lambda: bare_cluster.info("n3")["master_link_status"] == "up", 30, "the replica is linked")
    pids = bare_cluster.pid("n2"), bare_cluster.pid("n3")

    bare_cluster.example.deploy("crmsh")

    assert bare_cluster.wait_healthy() == "n2"
    assert (bare_cluster.pid("n2"), bare_cluster.pid("n3")) == pids, "the servers were adopted, not started again"
    adopted = bare_cluster.node("n2").read(WATCH_LOG)[:STAMP]
    assert bare_cluster.persistent_failures() == []
    assert bare_cluster.redis("n2", "CONFIG", "GET", "replica-priority").split()[1] == "0", "Sentinel is not to promote it"

    with bare_cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        bare_cluster.kill_redis("n2")
        new = bare_cluster.wait_promoted_elsewhere("n2")
        observer.wait_writes_after(time.monotonic(), 30)
        assert bare_cluster.wait_healthy() == new
        assert bare_cluster.via_vip("GET", "old") == "data"
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    # For the crash it was detached in any case.
    detached = bare_cluster.log_lines("n3", WATCH_LOG, "sealing")[0][:STAMP]
    assert detached > adopted, "the primary kept its replica until it was adopted"

# SPDX-License-Identifier: GPL-2.0-or-later
"""The servers and the mode change under writers, with a crash half-way, and no acknowledged write is lost."""

import re
import time
from contextlib import contextmanager

import pytest

from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.synchronous_kit import turn_off, wait_counted

COROSYNC_CONF = "/etc/corosync/corosync.conf"


@contextmanager
def writers(cluster):
    """Yields a function that crashes the primary, and waits until clients write again."""

    def crash():
        cluster.kill_redis(cluster.wait(lambda: report(cluster, "n1")["primary"], 60, "there is a primary"))
        observer.wait_writes_after(time.monotonic(), 90)

    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        yield crash
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert "promotion-unproven" not in finding_ids(cluster, "n1")


def list_nodes(cluster, conf):
    for node in cluster.lab.nodes_on():
        node.write(COROSYNC_CONF, conf)
    cluster.node("n1").run(["corosync-cfgtool", "-R"])


def remove(cluster, name):
    """Removes a node and erases its disk. Returns the node list that had it."""
    node = cluster.node(name)
    node.cluster_stop()
    node.run("rm -rf /var/lib/redis/* /var/lib/redis-ha/* /var/lib/pacemaker/cib/*")
    node.power_off()
    return unlist(cluster, name)


def unlist(cluster, name):
    before = cluster.node("n1").read(COROSYNC_CONF)
    list_nodes(cluster, re.sub(rf"    node \{{\n        name: {name}\n.*?\}}\n", "", before, flags=re.S))
    cluster.node("n1").run(["crm_node", "--force", "--remove", name])
    return before


def add(cluster, name, conf):
    list_nodes(cluster, conf)
    cluster.node(name).power_on()


def wait_required(cluster, replicas):
    cluster.wait(lambda: report(cluster, "n1")["replicas_required"] == replicas, 120, f"{replicas} must confirm")
    wait_counted(cluster)


def test_five_servers_shrink_to_three_and_grow_again(pytestconfig):
    with new_lab(pytestconfig, "servers", nodes=5, token=TOKEN) as lab:
        cluster = ProfileCluster(lab, "durable")
        wait_required(cluster, 2)
        with writers(cluster) as crash:
            five = remove(cluster, "n5")
            crash()
            four = remove(cluster, "n4")
            wait_required(cluster, 1)
            add(cluster, "n4", four)
            cluster.wait(lambda: "n4" in cluster.roles(), 90, "Redis runs on n4")
            crash()
            add(cluster, "n5", five)
            wait_required(cluster, 2)


@pytest.mark.profiles("durable")
def test_a_node_is_replaced_by_an_empty_one(cluster):
    wait_counted(cluster)
    cluster.discard_after_test()
    with writers(cluster) as crash:
        cluster.node("n3").cluster_stop()
        cluster.node("n3").run("rm -rf /var/lib/redis/* /var/lib/redis-ha/*")
        crash()
        cluster.node("n3").cluster_start()
        wait_counted(cluster)
        crash()
        wait_counted(cluster)


@pytest.mark.profiles("durable")
def test_removing_a_dead_server_lets_an_empty_one_join(cluster):
    """This is the advice of replica-not-counted."""
    if wait_counted(cluster) != "n1":
        cluster.node("n1").run("redis-ha switchover n1", timeout=90)
    cluster.discard_after_test()
    cluster.via_vip_retrying("SET", "before", "acknowledged")
    cluster.pcs("resource", "ban", "redis-clone", "n2", "--wait")
    cluster.node("n2").run("rm -rf /var/lib/redis/* /var/lib/redis-ha/redis")
    cluster.node("n3").cluster_stop()
    cluster.node("n3").power_off()
    cluster.pcs("resource", "clear", "redis-clone")
    wait_finding(cluster, "n1", "replica-not-counted", on="n2", state="down")
    unlist(cluster, "n3")
    wait_counted(cluster)
    assert cluster.via_vip("GET", "before") == "acknowledged"


@pytest.mark.profiles("durable")
def test_the_primary_crashes_while_the_mode_is_turned_on(cluster):
    wait_counted(cluster)
    turn_off(cluster)
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        primary = cluster.wait_healthy()
        cluster.pcs("resource", "update", "redis", "synchronous=true")
        cluster.kill_redis(primary)
        wait_counted(cluster)
        assert observer.finish().lost_confirmed == []
    with writers(cluster) as crash:
        crash()
        wait_counted(cluster)

# SPDX-License-Identifier: GPL-2.0-or-later
"""A new cluster is set up while servers that it cannot use are still running. The printed actions repair that."""

import re

from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import ProfileCluster

BY_HAND = "runuser -u redis -- redis-server --daemonize yes --dir /var/lib/redis {}"


def start_units(node, *units):
    node.run(["rm", "-f", *(f"/etc/systemd/system/{unit}.service" for unit in units)])
    node.run(f"systemctl daemon-reload && systemctl enable --now {' '.join(units)}")


def overlooking_units(lab, profile):
    """Deploys a cluster whose install.sh does not see any unit."""
    stub = "/usr/local/sbin/systemctl"
    for node in lab.nodes:
        node.write(stub, '#!/bin/sh\ngrep -q install.sh /proc/$PPID/cmdline || exec /usr/bin/systemctl "$@"\n', 0o755)
    cluster = ProfileCluster(lab, profile)
    for node in lab.nodes:
        node.run(["rm", stub])
    return cluster


def follow(cluster, finding):
    node = cluster.node(finding["node"])
    print(node.run("redis-ha", check=False).stdout)
    node.run("\n".join(["set -e", *remedy_commands(finding)]), timeout=120)


def first_finding(cluster, name):
    return report(cluster, name)["findings"][0]


def wait_ok(cluster):
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the state is OK", every=1)


def test_cluster_starts_without_the_node_whose_units_are_running(pytestconfig):
    with new_lab(pytestconfig, "units", systemd=True) as lab:
        n1 = lab.node("n1")
        start_units(n1, "redis-server", "redis-sentinel", "haproxy")
        cluster = overlooking_units(lab, "fast")
        for name in cluster.names:
            wait_finding(cluster, name, "port-in-use", on="n1", state="degraded")
            assert "redis-server" in first_finding(cluster, name)["remedy_pcs"]
        cluster.via_vip_retrying("SET", "key", "value")
        assert n1.output("redis-cli DBSIZE") == "0"

        follow(cluster, first_finding(cluster, "n2"))
        stop = cluster.wait(
            lambda: re.search(r"stop it with: (.*)\.$", first_finding(cluster, "n2")["text"]), 60, "HAProxy is next"
        )
        n1.run(stop[1])
        follow(cluster, wait_finding(cluster, "n2", "haproxy-down", on="n1"))
        sentinel = wait_finding(cluster, "n1", "systemd-unit-enabled", "check", on="n1")
        assert remedy_commands(sentinel) == [
            "systemctl mask --now redis-sentinel || systemctl disable --now redis-sentinel"
        ]
        follow(cluster, sentinel)
        wait_ok(cluster)

        # With the cluster's redis.conf, the unit's server is adopted, and no advice may stop it.
        n1.run("pcs resource unmanage redis-clone && kill $(pgrep -of '^/usr/bin/redis-server .*:6379')")
        cluster.wait(lambda: not n1.output("ss -Hltn src 127.0.0.1:6379"), 30, "Redis has exited")
        start_units(n1, "redis-server")
        n1.run("crm_resource --refresh --resource redis --node n1 && pcs resource manage redis-clone")
        cluster.wait_healthy()
        adopted = wait_finding(cluster, "n1", "systemd-unit-enabled", "check", on="n1")
        assert remedy_commands(adopted) == ["systemctl mask redis-server || systemctl disable redis-server"]
        follow(cluster, adopted)
        wait_ok(cluster)
        assert n1.output("systemctl is-active redis-server") == "active"


def test_unit_that_cannot_be_masked_is_stopped(pytestconfig):
    with new_lab(pytestconfig, "own-unit", systemd=True) as lab:
        n1 = lab.node("n1")
        unit = "[Service]\nUser=redis\nExecStart=/usr/bin/redis-server --bind 127.0.0.1 --save ''\n"
        n1.write("/etc/systemd/system/cache.service", unit)
        n1.run("systemctl daemon-reload && systemctl start cache")
        cluster = ProfileCluster(lab, "standard")
        follow(cluster, wait_finding(cluster, "n2", "port-in-use", on="n1"))
        wait_ok(cluster)


def test_unreachable_servers_on_all_nodes_are_named_and_their_keys_kept(pytestconfig):
    with new_lab(pytestconfig, "strays") as lab:
        n1, n2, n3 = lab.nodes
        n1.run("mv /var/lib/redis /var/lib/volume && ln -s volume /var/lib/redis")
        start_units(n1, "redis-server")
        lab.wait(lambda: n1.output("redis-cli SET earlier 1 && redis-cli SAVE && redis-cli DEL earlier"), 30, "a save")
        n2.run(BY_HAND.format("--bind '*' --protected-mode yes"))
        n3.run(BY_HAND.format("--bind '*' --requirepass another"))
        cluster = overlooking_units(lab, "durable")  # It would refuse a server with keys on its own node.
        lab.wait(lambda: n1.output("redis-cli SET precious 1") == "OK", 30, "the unit's server has a key")

        for name in ("n3", "n2", "n1"):
            finding = wait_finding(cluster, "n3", "port-in-use", on=name)
            if name == "n2":  # The only server of the cluster cannot confirm a write.
                wait_finding(cluster, "n3", "synchronous-replicas-missing")
            cluster.wait(lambda: first_finding(cluster, "n3")["id"] == "port-in-use", 60, "it is the first finding")
            assert "cp -av" in finding["remedy_pcs"]
            if name == "n1":
                cluster.via_vip_retrying("SET", "key", "value")
                assert n1.output("redis-cli GET precious") == "1"
            follow(cluster, finding)
        wait_ok(cluster)
        n1.run("test ! -L /var/lib/redis-copy.*/redis && grep -q precious /var/lib/redis-copy.*/redis/dump.rdb")
        n1.run("grep -q earlier /var/lib/redis-before-stop.*/redis/dump.rdb")

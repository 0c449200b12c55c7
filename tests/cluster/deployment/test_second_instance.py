# SPDX-License-Identifier: GPL-2.0-or-later
"""Adds a `fast` cache to the cluster of a `durable` queue, behind the same HAProxy."""

import re

import documents
import pytest
from cluster.helpers.harness import HAPROXY_CFG, HEALTHY_WITHIN
from cluster.helpers.labs import new_lab
from cluster.helpers.proxies import ProxyCluster
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.setup_steps import SETUP_DIR, extend_setup, run_setup, setup_refusal

GUIDE = "docs/setup.md"
EDIT = "# The operator's own line\n"
BLOCKED_REPLY = "/tmp/blocked"


def cache(cluster, port, *args):
    return cluster.lab.client.output(
        ["timeout", "5", "redis-cli", "-e", "-h", cluster.address, "-p", str(port), *args],
        env={"REDISCLI_AUTH": cluster.password},
    )


@pytest.mark.parametrize("proxies, option", [(0, ""), (2, "--crmsh")], ids=["three-nodes-pcs", "proxies-crmsh"])
def test_a_cache_is_added_without_closing_a_client_of_the_queue(pytestconfig, proxies, option):
    with new_lab(pytestconfig, "second", proxies=proxies, token=TOKEN) as lab:
        cluster = (ProxyCluster if proxies else ProfileCluster)(lab, "durable")
        first, primary = cluster.node("n1"), cluster.wait_healthy()
        assert "port 6379, which is reserved for redis" in setup_refusal(first, "--second cache:6377 --profile fast")
        assert "port 6382" in setup_refusal(first, "--second cache:6382 --profile fast")
        assert "has one" in setup_refusal(first, "--second cache:6390 --profile fast --load-balancer")
        for node in cluster.fronts():
            node.write(HAPROXY_CFG, node.read(HAPROXY_CFG) + EDIT, 0o644)
        if proxies:  # A server may have an HAProxy that is not the cluster's.
            cluster.node("n1").run(f"install -D -m 644 /dev/stdin {HAPROXY_CFG}", input="global\n")
        cluster.node("n1").run(
            f"timeout 600 redis-cli -h {cluster.address} BLPOP jobs 0 >{BLOCKED_REPLY} 2>&1 &",
            env={"REDISCLI_AUTH": cluster.password},
        )
        cluster.wait(lambda: "cmd=blpop" in cluster.redis(primary, "CLIENT", "LIST"), 30, "a worker is blocked")

        (command,) = documents.commands(GUIDE, "Add a second instance behind HAProxy")
        extend_setup(lab, f"{command} {option}")

        cluster.wait(
            lambda: cache(cluster, 6390, "SET", "page", "1") == "OK", HEALTHY_WITHIN, "the cache accepts writes"
        )
        assert cache(cluster, 6391, "GET", "page") == "1"
        cluster.wait(lambda: cache(cluster, 6392, "ROLE").startswith("slave"), 60, "a replica serves the reads")
        assert cluster.via_vip("EXISTS", "page") == "0"
        cluster.via_vip("RPUSH", "jobs", "first")
        cluster.wait(lambda: cluster.node("n1").read(BLOCKED_REPLY), 30, "the worker has a reply")
        assert cluster.node("n1").read(BLOCKED_REPLY).split() == ["jobs", "first"]

        assert not proxies or cluster.node("n1").read(HAPROXY_CFG) == "global\n"
        front = cluster.fronts()[-1]
        extended = front.read(HAPROXY_CFG)
        assert EDIT in extended and re.findall(r"^ +maxconn (\d+)", extended, re.M) == 2 * ["4096", "1024"]
        front.run(f"sh {SETUP_DIR}/files/install.sh")
        assert front.read(HAPROXY_CFG) == extended, "a second run has changed the file"
        front.write(
            HAPROXY_CFG, front.read(f"{HAPROXY_CFG}~").replace("\nglobal\n", "\nglobal\n    maxconn 1000\n"), 0o644
        )
        assert "share the global maxconn" in front.run(f"sh {SETUP_DIR}/files/install.sh").stderr
        front.write(HAPROXY_CFG, extended, 0o644)
        assert "reserved for cache" in setup_refusal(first, "--second third:6392 --profile fast")
        for resource in ("redis", "cache"):
            cluster.wait(
                lambda: cluster.node("n1").output(f"redis-ha --resource {resource}"),
                HEALTHY_WITHIN,
                f"{resource} is OK",
                every=2,
            )


def test_each_instance_keeps_its_own_address(pytestconfig):
    with new_lab(pytestconfig, "second-address", token=TOKEN) as lab:
        cluster = ProfileCluster(lab, "standard")
        first, own = cluster.node("n1"), cluster.address.removesuffix("100") + "98"
        second = "--second cache:6390 --profile standard --no-haproxy --address"

        extend_setup(lab, f"redis-ha setup {second} {own}/24 >cache.sh")
        assert "nothing to add" in setup_refusal(first, f"{second} {own}/24")
        assert f"already has the virtual IP {own}." in setup_refusal(first, f"{second} {cluster.address}/24")

        first.run("pcs resource delete floating-ip", timeout=90)
        assert f"another resource uses {own};" in setup_refusal(first, f"--address {own}/24 --haproxy")
        script = first.output(f"cd $(mktemp -d) && redis-ha setup --address {cluster.address} --fast-failover --vrrp")
        assert f"ip={cluster.address}" in script and "cache-ip" not in script


def test_proxies_behind_a_load_balancer_serve_both_instances(pytestconfig):
    with new_lab(pytestconfig, "second-balanced", proxies=2, token=TOKEN) as lab:
        password = run_setup(
            lab, "redis-ha setup --profile durable --load-balancer --proxy n4 --proxy n5 >redis.sh"
        ).password

        def wait_writable(port):
            for proxy in lab.proxies:
                command = ["timeout", "5", "redis-cli", "-e", "-h", proxy.address, "-p", str(port), "SET", "key", "1"]
                lab.wait(
                    lambda: lab.client.output(command, env={"REDISCLI_AUTH": password}) == "OK",
                    HEALTHY_WITHIN,
                    f"{proxy.name} accepts writes on port {port}",
                )

        wait_writable(6380)
        extend_setup(lab, "redis-ha setup --second cache:6390 --profile fast >cache.sh")
        wait_writable(6391)
        wait_writable(6380)
        for resource in ("redis", "cache"):
            lab.wait(
                lambda: lab.node("n1").output(f"redis-ha --resource {resource}"),
                HEALTHY_WITHIN,
                f"{resource} is OK",
                every=2,
            )

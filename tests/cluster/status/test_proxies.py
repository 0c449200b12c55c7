# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests `redis-ha` in a cluster with the servers n1 to n3 and the proxy nodes n4 and n5, on both kinds of node."""

import json

import pytest

from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.proxies import PROXIES, SERVERS, proxy_cluster
from cluster.helpers.second_instance import CACHE_PORT, add_cache
from cluster.helpers.setup_cluster import TOKEN
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.tls import GUIDE as TLS_GUIDE
from cluster.helpers.updates import outdated_processes, replace
from documents import commands

FIRST, CACHE = ("--resource", "redis"), ("--resource", "cache")


@pytest.fixture(scope="module")
def deployed(pytestconfig):
    with proxy_cluster(pytestconfig, "proxy-status") as cluster:
        yield cluster


@pytest.fixture
def five(deployed):
    wait_ok(deployed)
    return deployed


def states(cluster, name):
    """Returns the state of each Redis resource."""
    status = report(cluster, name)
    return [each["state"] for each in status.get("resources", [status])]


def wait_ok(cluster):
    cluster.wait(
        lambda: all(set(states(cluster, name)) == {"ok"} for name in ("n1", *PROXIES)), 90, "the state is OK", every=1
    )


def shell(cluster, name, command, **options):
    result = cluster.node(name).run(command, check=False, timeout=200, **options)
    print(f"root@{name}:~# {command}\n{result.stdout}{result.stderr}exit code {result.returncode}")
    return result


@pytest.mark.parametrize("name", ["n1", "n5"])
def test_each_node_is_shown_with_its_job(five, name):
    assert shell(five, name, "redis-ha").returncode == 0
    shell(five, name, "redis-ha check --all")
    status, holder = report(five, name), five.vip_node()
    assert [node["name"] for node in status["nodes"]] == list(SERVERS)
    assert status["proxies"] == [
        {"name": each, "state": "up", "virtual_ips": [five.address] * (each == holder)} for each in PROXIES
    ]
    assert status["findings"] == []
    # The other findings are about the kernel that the nodes share.
    assert set(finding_ids(five, name, "check")) <= {"longest-silence", "overcommit-disabled", "port-reuse-disabled"}
    metrics = shell(five, name, "redis-ha metrics").stdout
    assert 'redis_ha_state{resource="redis"} 0' in metrics and 'node="n4",program="haproxy"' in metrics


def test_a_proxy_refuses_what_needs_a_server(five):
    for verb in ("history", "switchover", "sync", "force-promote n2", "backup /tmp", "restore /tmp/none", "restart"):
        result = shell(five, "n4", f"redis-ha {verb}")
        assert (result.returncode, result.stdout, len(result.stderr.splitlines())) == (1, "", 1)
        assert five.promoted() in result.stderr
    assert json.loads(five.node("n4").output("redis-ha node-info"))["config"] is None


@pytest.mark.parametrize("name, operand", [("n1", "n5"), ("n5", "")])
def test_an_updated_proxy_is_restarted(five, name, operand):
    replace(five.node("n5"), "/usr/sbin/haproxy")
    assert shell(five, name, "redis-ha restart --updated --dry-run").stdout == "n5 haproxy\n"
    assert shell(five, name, f"redis-ha restart --updated {operand}").returncode == 0
    assert outdated_processes(five.node("n5")) == set()


def test_a_virtual_ip_in_the_subnet_of_one_proxy_is_an_error(five):
    five.node("n4").run("ip address add 198.51.100.4/24 dev eth0")
    five.pcs("resource", "create", "other-ip", "IPaddr2", "ip=198.51.100.10", "cidr_netmask=24", "--disabled")
    five.pcs("constraint", "colocation", "add", "other-ip", "with", "haproxy-clone")
    five.pcs("constraint", "location", "other-ip", "prefers", "n4")
    five.pcs("resource", "enable", "other-ip")
    try:
        finding = wait_finding(five, "n1", "virtual-ip-unservable", "check")
        assert "n5" in finding["text"] and not any(name in finding["text"] for name in ("n4", *SERVERS))
        wait_finding(five, "n1", "virtual-ip-unservable", state="degraded")
        five.pcs("constraint", "location", "other-ip", "avoids", "n5")
        assert "virtual-ip-unservable" not in finding_ids(five, "n1", "check")
    finally:
        five.pcs("resource", "delete", "other-ip")
        five.node("n4").run("ip address delete 198.51.100.4/24 dev eth0")


def test_no_constraint_is_blamed_while_both_proxies_are_in_standby(five):
    five.pcs("node", "standby", *PROXIES)
    try:
        five.settle()
        for name in ("n1", "n4"):
            assert shell(five, name, "redis-ha").returncode == 2
            assert "proxy-standby" in (ids := finding_ids(five, name)) and "placement-constrained" not in ids
    finally:
        five.pcs("node", "unstandby", *PROXIES)


def change_password(cluster, password):
    for step in ("add", "use", "finish"):
        for name in (*PROXIES, *SERVERS):
            result = shell(cluster, name, f"redis-ha password {step}", input=password)
            assert (result.returncode, result.stderr) == (0, "")
    assert all(password in cluster.node(name).read("/etc/redis-ha/auth") for name in PROXIES)
    wait_ok(cluster)


def test_the_password_is_changed_on_the_proxies_too(five):
    change_password(five, "another password")
    change_password(five, five.password)


def test_a_second_instance_is_ok_while_the_first_has_no_primary(five):
    add_cache(five)
    five.wait(lambda: report(five, "n1", "status", *CACHE)["state"] == "ok", 90, "the cache is OK", every=1)
    five.pcs("resource", "disable", "redis-clone")
    try:
        five.wait(
            lambda: [five.attributes("haproxy-status").get(name) for name in PROXIES] == ["degraded"] * 2,
            90,
            "both HAProxies are degraded",
        )
        for name in ("n1", "n5"):
            shell(five, name, "redis-ha")
            shell(five, name, "redis-ha --resource cache")
            assert [report(five, name, "status", *options)["state"] for options in (FIRST, CACHE)] == ["down", "ok"]
        assert five.cache.call(*five.cache.writes, "SET", "key", "value") == "OK"
    finally:
        five.pcs("resource", "enable", "redis-clone")


def test_the_first_instance_is_not_down_while_the_last_proxy_cannot_reach_the_second(five):
    five.node("n5").run(
        [
            "nft",
            f"table inet cache {{ chain output {{ type filter hook output priority 0; tcp dport {CACHE_PORT} drop; }}; }}",
        ]
    )
    try:
        wait_finding(five, "n1", "node-unreachable", "status", *CACHE, on="n5")
        five.pcs("node", "standby", "n4")
        five.settle()
        five.wait(lambda: five.vip_holders() == ["n5"], 60, "n5 has the virtual IP")
        wait_finding(five, "n1", "node-unreachable", "status", *CACHE, on="n5", state="down")
        assert five.via_vip("SET", "key", "value") == "OK"
        for name in ("n1", "n5"):
            wait_finding(five, name, "proxy-standby", "status", *FIRST, on="n4", state="degraded")
    finally:
        five.node("n5").run("nft delete table inet cache")
        five.pcs("node", "unstandby", "n4")


def test_one_lost_proxy_degrades_and_two_are_an_outage(five):
    five.pcs("property", "set", "stonith-action=off")
    five.node("n5").power_off()
    wait_finding(five, "n1", "proxy-offline", "status", *FIRST, on="n5", state="degraded")
    assert shell(five, "n4", "redis-ha").returncode == 1
    assert finding_ids(five, "n1", "status", *FIRST)[0] == "proxy-offline"
    five.node("n4").power_off()
    wait_finding(five, "n1", "haproxy-unavailable", "status", *FIRST, state="down")
    assert set(states(five, "n1")) == {"down"}
    wait_finding(five, "n1", "proxy-offline", "status", *FIRST, on="n4", state="down")
    assert set(states(five, "n1")) == {"down"}
    five.node("n5").power_on()
    five.wait(lambda: set(states(five, "n1")) == {"degraded"}, 90, "clients can write through n5", every=1)


def test_proxies_with_tls_in_synchronous_mode(pytestconfig):
    with new_lab(pytestconfig, "proxy-tls", proxies=len(PROXIES), token=TOKEN) as lab:
        lab.node("n1").run("\n".join(["set -e", *commands(TLS_GUIDE, "Create the certificates")]))
        (command,) = commands(TLS_GUIDE, "Set up a new cluster")
        command = command.replace(" setup", " setup --proxy n4 --proxy n5")
        run_setup(lab, command)
        wait_ok(lab)
        shell(lab, "n4", "redis-ha; redis-ha check")
        assert report(lab, "n4")["synchronous"] is True
        change_password(lab, "another password")

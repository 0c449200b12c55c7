# SPDX-License-Identifier: GPL-2.0-or-later
"""Redis is bound to a virtual IP only if that address is configured for Redis."""

import itertools
import re
from contextlib import contextmanager

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.setup_cluster import WITHOUT_HAPROXY, cluster_from_setup, output_of

CONF = "/etc/redis/redis.conf"
WEB_HOSTS = itertools.count(130)  # redis-watch needs a few seconds to notice that an address has been deleted.


def running_bind(cluster, name):
    return cluster.redis(name, "CONFIG", "GET", "bind").split()[1:]


def accepts_writes(cluster, address):
    return cluster._cli(address, REDIS, ("SET", "written", "1")) == "OK"


@contextmanager
def web_service(cluster):
    """A group of an address and a service is colocated with the primary. Yields the address, which is new each time."""
    address = cluster.example.vip.removesuffix("100") + str(next(WEB_HOSTS))
    cluster.pcs(
        "resource", "create", "web-ip", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24", "--group", "web"
    )
    cluster.pcs("resource", "create", "web-server", "ocf:pacemaker:Dummy", "--group", "web")
    cluster.pcs("constraint", "colocation", "add", "web", "with", "Promoted", "redis-clone")
    cluster.settle()
    try:
        yield address
    finally:
        cluster.pcs("resource", "delete", "web", "--force")


def assert_not_bound(cluster, address):
    """Waits until every redis-watch has found the address, and asserts that none has bound it."""
    names = [node.name for node in cluster.lab.nodes]

    def bound():
        return [name for name in names if f"-{address}" in running_bind(cluster, name)]

    def is_reported(name):
        status = output_of(cluster, name, "redis-ha")
        return "Finding foreign-address" in status and f"{address} (web-ip)" in status

    cluster.wait(lambda: bound() or all(map(is_reported, names)), 60, "the address was classified")
    assert bound() == []


def wait_for_status(cluster, start):
    cluster.wait(lambda: output_of(cluster, "n1", "redis-ha").startswith(start), 60, f"the status is {start}")


@pytest.fixture(scope="module")
def deployment(pytestconfig):
    with cluster_from_setup(pytestconfig, "bind") as deployed:
        yield deployed


def test_another_services_address_is_never_bound_and_is_no_client_endpoint(deployment):
    with web_service(deployment) as address:
        assert_not_bound(deployment, address)
        deployment.node("n1").run("redis-ha switchover", timeout=120)
        deployment.settle()
        assert_not_bound(deployment, address)
        wait_for_status(deployment, "OK Clients can write")
        deployment.pcs("resource", "disable", "web", "--wait")
        wait_for_status(deployment, "OK Clients can write")

        # An address that was once configured for Redis stays in the running server.
        own = " ".join(running_bind(deployment, "n2"))
        deployment.redis("n2", "CONFIG", "SET", "bind", f"{own} -{address}")
        report = deployment.node("n1").run("redis-ha check", check=False, timeout=60).stdout
        (remedy,) = re.findall(r"^ +(.*redis-cli.* CONFIG SET bind .*)$", report, re.M)
        deployment.node("n2").run(remedy, env={"REDISCLI_AUTH": deployment.example.password})
        assert " ".join(running_bind(deployment, "n2")) == own

        deployment.pcs("resource", "meta", "web", "redis-ha-endpoint=false")
        assert "foreign-address" not in output_of(deployment, "n1", "redis-ha check")


@pytest.mark.parametrize("how", ["the remedy of check", "redis.conf"])
def test_an_address_is_bound_once_it_is_configured_for_redis(deployment, how):
    before = {node.name: (node.read(CONF), running_bind(deployment, node.name)) for node in deployment.lab.nodes}
    with web_service(deployment) as address:
        assert_not_bound(deployment, address)
        if how == "redis.conf":
            for node in deployment.lab.nodes:
                node.run(["sed", "-i", f"s/^bind .*/& -{address}/", CONF])
        else:
            report = deployment.node("n1").run("redis-ha check", check=False, timeout=60).stdout
            dismissal, remedy = re.findall(r"^ +(pcs resource meta .*)$", report, re.M)
            assert dismissal == "pcs resource meta web-ip redis-ha-endpoint=false"
            assert remedy == "pcs resource meta web-ip redis-ha-endpoint=true"
            deployment.node("n1").run(remedy)
        deployment.wait(lambda: accepts_writes(deployment, address), 60, "Redis accepts writes there")
        deployment.wait(
            lambda: f"Clients connect to {address}" in output_of(deployment, "n1", "redis-ha"),
            60,
            "the address is monitored",
        )
    for node in deployment.lab.nodes:
        text, bind = before[node.name]
        node.write(CONF, text, 0o640, "root:redis")
        deployment.redis(node.name, "CONFIG", "SET", "bind", " ".join(bind))


def test_the_address_of_setup_without_haproxy_is_bound_and_no_other(pytestconfig):
    with cluster_from_setup(pytestconfig, "bind-direct", WITHOUT_HAPROXY) as cluster:
        for node in cluster.lab.nodes:
            node.run(["sed", "-i", f"s/^bind .*/bind 127.0.0.1 {node.address}/", CONF])
            cluster.redis(node.name, "CONFIG", "SET", "bind", f"127.0.0.1 {node.address}")
        with web_service(cluster) as address:
            cluster.node("n1").run("redis-ha switchover", timeout=120)
            cluster.wait(lambda: accepts_writes(cluster, cluster.example.vip), 60, "the virtual IP works")
            assert_not_bound(cluster, address)
            wait_for_status(cluster, "OK Clients can write")

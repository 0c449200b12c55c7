# SPDX-License-Identifier: GPL-2.0-or-later
"""A haproxy.cfg with its own backends is notified of each promotion, and otherwise depends on its health checks.

In one configuration the checks would find a new primary only after an hour. In the other, they accept any Redis
server as the primary.
"""

import time

import pytest

from cluster.helpers.endpoint_probes import wait_status_contains
from cluster.helpers.example import READS, REDIS, WRITES
from cluster.helpers.findings import finding_ids, wait_finding

pytestmark = pytest.mark.profiles("standard")

NODES = ("n1", "n2", "n3")

SLOW_CHECKS = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
    user haproxy
    group haproxy
    set-var proc.password str(password),map(/etc/redis-ha/auth)
    # Without this, the first checks would be spread over an hour too.
    max-spread-checks 1
defaults
    mode tcp
    timeout connect 5s
    timeout client 1h
    timeout server 1h
    option tcp-check
    tcp-check connect
    tcp-check send-lf "*2\\r\\n\\$4\\r\\nAUTH\\r\\n\\$%[var(proc.password),length]\\r\\n%[var(proc.password)]\\r\\n"
    tcp-check send INFO\\ replication\\r\\n
    # Without this, HAProxy would wait for more data until `inter` has passed.
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:master
listen writes
    bind :{writes}
    bind {vip}:6379 transparent
{servers}
listen reads
    bind :{reads}
    tcp-check connect
    tcp-check send-lf "*2\\r\\n\\$4\\r\\nAUTH\\r\\n\\$%[var(proc.password),length]\\r\\n%[var(proc.password)]\\r\\n"
    tcp-check send INFO\\ replication\\r\\n
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:slave
{servers}
backend primary-in-sight
{servers}
"""


@pytest.fixture
def slow_checks(cluster):
    """Loads SLOW_CHECKS, and waits for the only checks that will run. n3 is listed by its host name."""
    hosts = {name: cluster.node(name).address for name in NODES} | {"n3": "n3"}
    servers = "\n".join(f"    server {name} {host}:{REDIS} check inter 1h" for name, host in hosts.items())
    primary = cluster.wait_healthy()
    config = SLOW_CHECKS.format(vip=cluster.address, writes=WRITES, reads=READS, servers=servers)
    with cluster.haproxy_config(config, "slow-checks"):
        wait_usable(cluster, "writes", {primary})
        wait_usable(cluster, "reads", {*NODES} - {primary})
        yield


def wait_usable(cluster, backend, names):
    cluster.wait(
        lambda: all(cluster.usable_servers(node, backend) == names for node in NODES),
        30,
        f"the backend {backend} of every HAProxy uses {names}",
    )


def test_writes_move_to_the_new_primary_before_the_next_health_check(cluster, slow_checks, observed):
    """A failover and a switchover each promote a server that HAProxy last saw as a replica. Reads do not move."""
    old = cluster.wait_healthy()
    readers = {*NODES} - {old}
    wait_finding(cluster, old, "haproxy-not-holding", "check")
    cluster.kill_redis(old)
    new = cluster.wait_promoted_elsewhere(old)
    wait_usable(cluster, "writes", {new})
    rerouted = time.monotonic()
    observed.wait_writes_after(rerouted, 60)
    assert [event for event in observed.events if event["t"] > rerouted and "READONLY" in event.get("why", "")] == []

    cluster.move_primary_to(old)
    wait_usable(cluster, "writes", {old})
    wait_usable(cluster, "reads", readers)


# These checks only connect. `option redis-check`, which expects a PONG, has the same flaw.
TCP_CHECKS = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h
listen writes
    bind :{writes}
    bind {vip}:6379 transparent
{servers}
backend primary-in-sight
{servers}
"""


@pytest.mark.release
def test_health_check_that_accepts_replicas_is_reported(cluster):
    servers = "\n".join(f"    server {name} {cluster.node(name).address}:{REDIS} check" for name in NODES)
    primary = cluster.wait_healthy()

    def count_findings():
        return finding_ids(cluster, "n1", "check").count("haproxy-routes-to-replicas")

    with cluster.haproxy_config(TCP_CHECKS.format(vip=cluster.address, writes=WRITES, servers=servers), "tcp-checks"):
        cluster.wait(lambda: count_findings() == 3, 60, "the check reports it for each node")
        wait_status_contains(
            cluster,
            "n1",
            f"DEGRADED {primary} accepts writes, but HAProxy may send them to a replica.",
            "Finding haproxy-routes-to-replicas",
        )
    wait_usable(cluster, "writes", {primary})
    assert count_findings() == 0

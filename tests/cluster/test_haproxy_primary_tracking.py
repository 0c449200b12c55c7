# SPDX-License-Identifier: GPL-2.0-or-later
"""Ordinary files haproxy.cfg. The checks of the first find a new primary too late: here in an hour. Those of the second take
any Redis for the primary. The cluster tells HAProxy.

     client: writers, a reader
        |
     floating address -> HAProxy  <-  haproxy-watch  <-  "n2 leads", on the bus
"""

import time

import pytest

from cluster.example import READS, REDIS, WRITES
from cluster.test_endpoint_probe import wait_status_contains

NODES = ("n1", "n2", "n3")

# n3 is given by name.
CONFIG = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
    user haproxy
    group haproxy
    set-var proc.password str(password),map(/etc/redis-ha/auth)
    # Without it the first checks would be spread over an hour, too.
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
    # Without it HAProxy would wait for another answer for as long as `inter` says.
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:master
listen writes
    bind :{writes}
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
def ordinary(cluster):
    """Returns when the only checks that there will be have found the primary and its replicas."""
    hosts = {name: cluster.node(name).address for name in NODES} | {"n3": "n3"}
    servers = "\n".join(f"    server {name} {host}:{REDIS} check inter 1h" for name, host in hosts.items())
    primary = cluster.wait_healthy()
    with cluster.haproxy_config(CONFIG.format(writes=WRITES, reads=READS, servers=servers), "ordinary"):
        wait_usable(cluster, "writes", {primary})
        wait_usable(cluster, "reads", {*NODES} - {primary})
        yield cluster


def wait_usable(cluster, backend, names):
    cluster.wait(lambda: all(cluster.usable_servers(node, backend) == names for node in NODES), 30,
                 f"{backend} of every HAProxy goes to {names}")


def test_writes_follow_the_primary_and_reads_stay(ordinary, observed):
    """It crashes, then it is moved; both times to a server that HAProxy had found to be a replica."""
    old = ordinary.wait_healthy()
    readers = {*NODES} - {old}
    ordinary.kill_redis(old)
    new = ordinary.wait_promoted_elsewhere(old)
    wait_usable(ordinary, "writes", {new})
    told = time.monotonic()
    observed.wait_writes_after(told, 60)
    assert [event for event in observed.events if event["t"] > told and "READONLY" in event.get("why", "")] == []

    ordinary.move_primary_to(old)
    wait_usable(ordinary, "writes", {old})
    wait_usable(ordinary, "reads", readers)


# `option redis-check` is content with a PONG, and this with less.
CONTENT = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h
listen writes
    bind :{writes}
{servers}
backend primary-in-sight
{servers}
"""


def test_checks_that_take_a_replica_for_the_primary(cluster):
    """`redis-ha` and its `check` name the backend, and the command that has the cluster keep it at the primary."""
    servers = "\n".join(f"    server {name} {cluster.node(name).address}:{REDIS} check" for name in NODES)
    remedy = "pcs resource update haproxy backend=writes"
    old = cluster.wait_healthy()
    with cluster.haproxy_config(CONTENT.format(writes=WRITES, servers=servers), "content"):
        check = cluster.node("n1")
        cluster.wait(lambda: check.run("redis-ha check", check=False).stdout.count(remedy) == 3, 60, "each node names it")
        wait_status_contains(cluster, "n1", f"DEGRADED {old} takes writes, but HAProxy may send them to a replica.", f"Do now {remedy}")
        check.run(remedy)
        wait_usable(cluster, "writes", {old})
        check.run("redis-ha switchover")
        new = cluster.wait(lambda: next((name for name in NODES if cluster.usable_servers("n1", "writes") == {name} != {old}), None), 60,
                           "it leads to another one")
        wait_usable(cluster, "writes", {new})
        assert cluster.via_vip("SET", "written", "here") == "OK"
        assert remedy not in check.run("redis-ha check", check=False).stdout
        check.run("pcs resource update haproxy backend=primary-in-sight")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Compatibility with the user's settings: `setup` adapts to the existing redis.conf, `check` finds conflicts, and a
connection per request does not exhaust HAProxy's ports.
"""

import pytest

from cluster.helpers.findings import remedy_commands, report
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import CONF, TutorialCluster

PORTS = 500


@pytest.fixture(scope="module")
def cluster(pytestconfig):
    with new_lab(pytestconfig, "settings") as lab:
        for node in lab.nodes:
            node.run(f"printf 'maxmemory 64MB\\nmaxmemory-policy allkeys-lru\\n' >>{CONF}")
        yield TutorialCluster(lab)


def find(cluster, finding_id=None):
    """Returns what `check` finds on n2, apart from the host's overcommit setting."""
    findings = report(cluster, "n1", "check")["findings"]
    return [
        finding
        for finding in findings
        if finding["node"] == "n2" and finding["id"] != "overcommit-disabled" and finding_id in (None, finding["id"])
    ]


def apply_remedy(cluster, finding_id):
    (finding,) = cluster.wait(lambda: find(cluster, finding_id), 30, f"check reports {finding_id}")
    for command in remedy_commands(finding):
        cluster.shell("n2", command)
    assert not find(cluster, finding_id)


def test_setup_sizes_the_backlog_for_the_users_maxmemory(cluster):
    """With `maxmemory 64mb`, more than 64 MB of writes leave room for keys."""
    assert cluster.redis("n2", "CONFIG", "GET", "maxmemory").split() == ["maxmemory", str(64 << 20)]
    cluster.write("small:", 100)
    cluster.shell("n1", f"redis-benchmark -h {cluster.address} -a $REDISCLI_AUTH -q -t set -c 1 -d 100000 -n 800")
    assert cluster.count(None, "small:") == 100
    assert not find(cluster)


@pytest.mark.parametrize(
    "setting, value, finding_id",
    [
        ("repl-backlog-size", "64mb", "backlog-too-large"),
        ("client-output-buffer-limit", "replica 1mb 0 0", "replica-buffer-too-small"),
        ("repl-ping-replica-period", "10", "repl-timeout-too-short"),
        ("replica-read-only", "no", "replica-writable"),
        ("replica-ignore-maxmemory", "no", "replica-evicts"),
        ("maxclients", "1000", "maxclients-too-low"),
    ],
)
def test_a_clash_is_found_and_remedied(cluster, setting, value, finding_id):
    """`check` finds a running value that clashes with ours, and its remedy works."""
    _, original = cluster.redis("n2", "CONFIG", "GET", setting).splitlines()
    cluster.redis("n2", "CONFIG", "SET", setting, value)
    apply_remedy(cluster, finding_id)
    cluster.redis("n2", "CONFIG", "SET", setting, original)  # A lower limit than the primary's prevents a switchover.


def test_disabled_port_reuse_is_found_and_remedied(cluster):
    cluster.shell("n2", "sysctl net.ipv4.tcp_tw_reuse=2")
    apply_remedy(cluster, "port-reuse-disabled")


def test_a_connection_per_request_does_not_exhaust_ports(cluster):
    """HAProxy serves several times as many connections as it has ports, within the TIME_WAIT period."""
    holder = cluster.vip_node()
    cluster.make_primary(next(name for name in cluster.names if name != holder))
    ports = cluster.node(holder).output("sysctl --values net.ipv4.ip_local_port_range")
    cluster.shell(holder, f"sysctl net.ipv4.ip_local_port_range='40000 {40000 + PORTS - 1}'")
    script = f"""
import socket, time
for _ in range({4 * PORTS}):
    with socket.create_connection(("{cluster.address}", 6379), 10) as connection:
        connection.sendall(b"PING\\r\\n")
        assert connection.recv(100).startswith(b"-NOAUTH")
    time.sleep(2.5 / {PORTS})  # This limits the rate, because even a reused port rests for a second.
"""
    cluster.lab.client.run(["python3", "-c", script], timeout=120)
    cluster.shell(holder, f"sysctl net.ipv4.ip_local_port_range='{ports}'")

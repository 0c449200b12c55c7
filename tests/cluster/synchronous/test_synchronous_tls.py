# SPDX-License-Identifier: GPL-2.0-or-later
"""Synchronous mode works with TLS."""

import time

import pytest

from cluster.helpers.setup_cluster import cluster_from_setup
from cluster.helpers.synchronous_kit import crash_with_lagging_replicas, gates, turn_on
from cluster.helpers.tls import CREATE, NODES, RENEW, TLS_DIR, convert_to_tls, workers


def renew_certificates(cluster):
    before, client = workers(cluster), cluster.lab.client
    cluster.run_section(["n1"], CREATE, which=RENEW)
    cluster.share_certificates()
    serial = cluster.node("n1").output(f"openssl x509 -noout -serial -in {TLS_DIR}/redis.crt")
    query = f"openssl s_client -connect {cluster.example.vip}:{cluster.writes_port} 2>&1 | openssl x509 -noout -serial"
    cluster.wait(lambda: client.output(query) == serial, 90, "clients get the new certificate")
    cluster.wait(
        lambda: all(pids - before[name] for name, pids in workers(cluster).items()), 90, "HAProxy has reloaded"
    )


@pytest.fixture(scope="module")
def encrypted(pytestconfig):
    with cluster_from_setup(pytestconfig, "gateclients", "With fast failover") as plain:
        turn_on(plain)
        plain.wait(lambda: all(gates(plain).values()), 60, "all gates run")
        yield convert_to_tls(plain)


def test_probes_of_the_gate_cause_no_tls_errors(encrypted):
    def errors():
        return encrypted.log_lines_by_node("/var/log/redis/redis-server.log", "Error accepting")

    encrypted.wait_healthy()
    encrypted.wait(
        lambda: all(len(pids) == 2 for pids in workers(encrypted).values()),
        60,
        "HAProxy's previous workers, whose checks have no TLS, have exited",
    )
    before = errors()
    for name in NODES:
        facts = encrypted.node(name).output(f"/usr/libexec/redis-ha/redis-selfcheck redis {name} --background")
        assert "gate-unreachable=" in facts.splitlines()
    time.sleep(10)  # Every node probes the gate several times meanwhile.
    assert errors() == before


def test_tls_clients_lose_no_write_in_a_renewal_a_switchover_and_a_failover(encrypted):
    cluster = encrypted
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        renew_certificates(cluster)
        cluster.node("n1").run("redis-ha switchover", timeout=120)
        observer.wait_writes_after(time.monotonic(), 60)
        assert observer.finish().lost_acknowledged == []
    assert crash_with_lagging_replicas(cluster).lost_acknowledged == []

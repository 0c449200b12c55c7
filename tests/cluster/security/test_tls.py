# SPDX-License-Identifier: GPL-2.0-or-later
"""Converts a running cluster to TLS with the commands of docs/security.md, and then operates it.

Redis and Sentinel accept only TLS, and every client presents a certificate. HAProxy forwards the
encrypted connections unchanged.
"""

import time

import pytest

from cluster.helpers.backup_kit import assert_round_trip
from cluster.helpers.endpoint_probes import DROP_ADDRESS, wait_all_probes_succeeded, wait_status_contains
from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.privileges import CLIENT_HELLO, assert_unprivileged, held, senders
from cluster.helpers.setup_cluster import output_of
from cluster.helpers.tls import (
    CONVERT,
    CREATE,
    EDIT,
    NODES,
    RENEW,
    START,
    STOP,
    TLS_DIR,
    TlsCluster,
    install_login_checks,
)


@pytest.fixture(scope="module")
def encrypted(pytestconfig):
    with undeployed_cluster(pytestconfig, "tls") as plain:
        plain.example.deploy("pcs")
        plain.wait_healthy()
        plain.via_vip_retrying("SET", "kept", "from before")
        install_login_checks(plain)
        cluster = TlsCluster(plain.lab, plain.example)
        cluster.run_section(["n1"], CREATE)
        cluster.share_certificates()
        cluster.run_section(["n1"], CONVERT, which=STOP)
        cluster.run_section(NODES, CONVERT, which=EDIT)
        cluster.run_section(["n1"], CONVERT, which=START)
        cluster.wait_healthy()
        yield cluster


def wait_converged(cluster, primary):
    """Waits until all services are healthy, and no Sentinel still lists a peer with its non-TLS port."""
    cluster.wait_sentinels_report(primary)
    cluster.wait(
        lambda: set(cluster.sentinel_master_field("num-other-sentinels").values()) == {"2"},
        60,
        "every Sentinel has two peers",
    )
    cluster.wait_attributes("redis-status", {**dict.fromkeys(NODES, "replica"), primary: "primary"})
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"), 60)


def test_endpoint_probes_use_tls(encrypted):
    primary, address = encrypted.wait_healthy(), encrypted.example.vip
    vip_node = encrypted.vip_node()
    wait_all_probes_succeeded(encrypted)
    # TCP's handshake passes and that of TLS does not, so the address stays here.
    encrypted.node(vip_node).run("nft -f -", input=DROP_ADDRESS.format(f"{address} tcp flags psh"))
    try:
        wait_status_contains(
            encrypted, primary, "DOWN Clients cannot write", f"{address} is unreachable", "Finding endpoint-unreachable"
        )
    finally:
        encrypted.node(vip_node).run("nft delete table ip shut")


def test_endpoint_probes_speak_tls_without_privileges(encrypted):
    node, address = encrypted.node(next(name for name in NODES if name != encrypted.vip_node())), encrypted.example.vip
    with held(node, address, CLIENT_HELLO):
        found = encrypted.wait(
            lambda: node.run("timeout 0.5 redis-ha", check=False) and senders(node, address),
            30,
            "a probe starts its handshake",
        )
    for process in found:
        assert_unprivileged(process)


def test_servers_are_compared_over_tls(encrypted):
    encrypted.wait(
        lambda: output_of(encrypted, "n1", "redis-ha --json").count('"differences": 0') == 2,
        30,
        "both replicas match the primary",
    )
    assert "Done." in encrypted.node("n1").run("redis-ha sync", timeout=60).stdout


def test_failover_switchover_and_certificate_renewal(encrypted):
    first = encrypted.wait_healthy()
    assert encrypted.via_vip_retrying("GET", "kept") == "from before"
    wait_converged(encrypted, first)
    with encrypted.observer() as observer:
        observer.wait_writes_after(0, 30)
        encrypted.kill_redis(first)
        second = encrypted.wait_promoted_elsewhere(first)
        encrypted.wait_healthy()
        wait_converged(encrypted, second)

        third = next(name for name in NODES if name not in (first, second))
        encrypted.move_primary_to(third)
        wait_converged(encrypted, third)

        before = encrypted.server_processes()
        old_serials = encrypted.served_serials("n2")
        encrypted.run_section(["n1"], CREATE, which=RENEW)
        encrypted.node("n2").write(f"{TLS_DIR}/redis.crt", encrypted.node("n1").read(f"{TLS_DIR}/redis.crt"))
        encrypted.wait(
            lambda: "redis.crt.key: key values mismatch" in output_of(encrypted, "n3", "redis-ha check"),
            60,
            "the certificate without its key is reported",
        )
        assert encrypted.served_serials("n2") == old_serials
        encrypted.share_certificates()
        serial = encrypted.node("n1").run(f"openssl x509 -noout -serial -in {TLS_DIR}/redis.crt").stdout
        encrypted.wait(lambda: encrypted.all_serve_serial(serial), 60, "all servers present the new certificate")
        encrypted.wait(
            lambda: all(
                set(encrypted.processes(*key)) - set(pids) for key, pids in before.items() if key[1] == "haproxy"
            ),
            60,
            "every HAProxy has a new worker",
        )
        encrypted.cleanup()
        assert encrypted.wait_healthy() == third
        wait_converged(encrypted, third)
        after = encrypted.server_processes()
        assert all(after[key] == pids for key, pids in before.items() if key[1] == "redis-server")
        observer.wait_writes_after(time.monotonic(), 60)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def test_backup_and_restore_work_over_tls(encrypted):
    assert_round_trip(encrypted)

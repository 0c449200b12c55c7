# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary is healthy, but clients cannot reach it. `redis-ha` names the cause and prints a remedy that works.

The tests use the profile `standard`, in which an IPaddr2 address leads to HAProxy.
"""

import re
from contextlib import contextmanager

import pytest

from cluster.helpers.endpoint_probes import wait_all_probes_succeeded
from cluster.helpers.example import REDIS, WRITES, login_checks_config, own_backends_config
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.operator_session import wait_for_status
from cluster.helpers.setup_cluster import output_of

pytestmark = pytest.mark.profiles("standard")

OUTAGE = "DOWN Clients cannot write to"
HEALTHY = "OK Clients can write"

OPEN_CONNECTIONS = """import signal, socket, sys
connections = [socket.create_connection(sys.argv[1:3]) for _ in range(int(sys.argv[3]))]
signal.pause()"""


@contextmanager
def open_connections(cluster, host, port, count):
    client = cluster.lab.client.popen(["python3", "-c", OPEN_CONNECTIONS, host, str(port), str(count)])
    try:
        yield
    finally:
        client.kill()


def edited_haproxy_config(cluster, old, new):
    text = cluster.example.text("haproxy.cfg")
    assert old in text
    return text.replace(old, new)


def run_remedy(cluster, name, status, prefix):
    """Runs the first command in the status output that starts with `prefix`, and returns its output."""
    return cluster.node(name).output(re.search(rf"^ +({prefix}.*)", status, re.M)[1], timeout=90)


def test_health_check_fails_on_every_haproxy(cluster):
    config = login_checks_config(cluster.address).replace("string role:master", "string role:primary")
    with cluster.haproxy_config(config, "wrong-role"):
        for name in ("n1", "n3"):
            wait_for_status(
                cluster,
                name,
                OUTAGE,
                "Finding haproxy-check-failed",
                f"HAProxy on {name} has marked the primary DOWN.",
                "'role:primary'",
                "Correct the health check",
                "-p reload_token",
            )
        assert "[haproxy-check-failed]" in output_of(cluster, "n1", "redis-ha check")


def test_health_check_sends_the_wrong_password(cluster):
    config = login_checks_config(cluster.address).replace("str(password),map(/etc/redis-ha/auth)", "str(yesterday)")
    with cluster.haproxy_config(config, "wrong-password"):
        status = wait_for_status(
            cluster,
            "n1",
            OUTAGE,
            "Finding haproxy-check-failed",
            "is the password right?",
            f"its password in {HAPROXY_CFG}",
        )
        assert "yesterday" not in status


def test_haproxy_has_the_wrong_redis_port(cluster):
    config = own_backends_config(cluster.lab, cluster.address).replace(":6379 check", ":6399 check")
    with cluster.haproxy_config(config, "wrong-port"):
        wait_for_status(cluster, "n1", OUTAGE, "Finding haproxy-no-server", f"{HAPROXY_CFG} lists the primary")


def test_bans_that_would_prevent_a_failover_are_reported_in_advance(cluster):
    first, second = cluster.replicas()
    cluster.pcs("resource", "ban", "redis-clone", first, "--promoted")
    wait_for_status(cluster, "n1", HEALTHY)
    cluster.pcs("resource", "ban", "redis-clone", second, "--promoted")
    status = wait_for_status(cluster, "n1", "DEGRADED", "Finding failover-constrained")
    run_remedy(cluster, "n1", status, "pcs constraint delete")
    wait_for_status(cluster, "n1", HEALTHY)
    cluster.pcs("resource", "clear", "redis-clone")


def test_haproxy_has_reached_maxconn(cluster):
    """The virtual IP must not move, because that would disconnect the clients that are being served."""
    with cluster.haproxy_config(
        edited_haproxy_config(cluster, "frontend write-port", "frontend write-port\n    maxconn 20"), "low-maxconn"
    ):
        vip_node = cluster.vip_node()
        wait_all_probes_succeeded(cluster)
        with open_connections(cluster, cluster.example.vip, WRITES, 25):
            status = wait_for_status(
                cluster,
                "n1",
                OUTAGE,
                "Finding haproxy-maxconn-reached",
                f"HAProxy on {vip_node} turns new clients away",
                "`maxconn 20`",
            )
            assert "firewall" not in status
            assert cluster.vip_node() == vip_node
        wait_for_status(cluster, "n1", HEALTHY)


def test_haproxy_binds_the_virtual_ip_without_transparent(cluster):
    config = edited_haproxy_config(cluster, ":::6380 v4v6 transparent", f"{cluster.example.vip}:6380")
    cluster.pcs("resource", "disable", "haproxy-clone", "--wait=80")
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, config, 0o644)
    cluster.pcs("resource", "enable", "haproxy-clone")
    cluster.settle()
    status = wait_for_status(cluster, "n1", OUTAGE, "Finding haproxy-down", f"{HAPROXY_CFG}:", "add `transparent`")
    for node in cluster.lab.nodes:
        cluster.example.install(node)
    run_remedy(cluster, "n1", status, "pcs resource cleanup")


def test_primary_has_reached_maxclients(cluster):
    primary = cluster.wait_healthy()
    cluster.redis(primary, "CONFIG", "SET", "maxclients", "40")
    with open_connections(cluster, cluster.node(primary).address, REDIS, 60):
        wait_for_status(
            cluster,
            "n1",
            OUTAGE,
            "Finding maxclients-reached",
            f"Redis on {primary} has reached `maxclients`",
            "Disconnect some clients.",
        )
    cluster.wait(
        lambda: cluster.redis(primary, "CONFIG", "SET", "maxclients", "10000") == "OK", 30, "the limit is raised"
    )


def test_virtual_ip_names_an_interface_that_does_not_exist(cluster):
    cluster.pcs("resource", "update", "floating-ip", "nic=eth9")
    status = wait_for_status(
        cluster,
        "n1",
        "Finding endpoint-failed",
        "floating-ip is stopped",
        "No interface there matches its `nic`",
        "pcs resource cleanup",
    )
    assert "eth9" in run_remedy(cluster, "n1", status, "pcs resource config")
    cluster.pcs("resource", "update", "floating-ip", "nic=")
    run_remedy(cluster, "n1", status, "pcs resource cleanup")


def test_virtual_ip_is_banned_from_all_nodes(cluster):
    for node in cluster.lab.nodes:
        cluster.pcs("resource", "ban", "floating-ip", node.name)
    status = wait_for_status(
        cluster,
        "n1",
        OUTAGE,
        "Finding placement-constrained",
        "Constraints keep floating-ip off",
        "delete cli-ban-floating-ip",
    )
    run_remedy(cluster, "n1", status, "pcs constraint delete")
    cluster.wait_healthy()
    cluster.pcs("resource", "clear", "floating-ip")


def test_virtual_ip_depends_on_a_disabled_resource(cluster):
    cluster.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy", "--disabled")
    cluster.pcs(*"constraint order start shop then start floating-ip".split())
    status = wait_for_status(
        cluster, "n1", "Finding dependency-stopped", "floating-ip depend on shop, which is disabled"
    )
    run_remedy(cluster, "n1", status, "pcs constraint delete")
    cluster.wait_healthy()
    cluster.pcs("resource", "delete", "shop")


def test_colocation_that_applies_only_to_a_promoted_virtual_ip(cluster):
    """A public guide has this constraint. It has no effect, because a virtual IP is never promoted."""
    address, replica = cluster.example.vip.removesuffix("100") + "121", cluster.replicas()[0]
    cluster.pcs(
        "resource",
        "create",
        "vip",
        "ocf:heartbeat:IPaddr2",
        f"ip={address}",
        "cidr_netmask=24",
        "meta",
        "resource-stickiness=100",
        "redis-ha-endpoint=true",
    )
    cluster.settle()
    if cluster.crm_mon().find(f".//resource[@id='vip']/node[@name='{replica}']") is None:
        cluster.pcs("resource", "move", "vip", replica)
    cluster.node("n1").run(
        [
            "cibadmin",
            "--create",
            "--scope",
            "constraints",
            "--xml-text",
            '<rsc_colocation id="guide" rsc="vip" rsc-role="Promoted" with-rsc="redis-clone" '
            'with-rsc-role="Promoted" score="INFINITY"/>',
        ]
    )
    status = wait_for_status(
        cluster,
        "n1",
        f"{address} is on {replica}.",
        "Finding endpoint-not-colocated",
        "No constraint moves vip to the primary.",
    )
    run_remedy(cluster, "n1", status, "pcs constraint colocation add")
    wait_for_status(cluster, "n1", f"Clients connect to {address}, now on {cluster.promoted()}.")
    cluster.pcs("resource", "delete", "vip", "--force")


def test_node_health_is_red(cluster):
    replica = cluster.replicas()[0]
    cluster.pcs("property", "set", "node-health-strategy=migrate-on-red")
    cluster.node(replica).run("attrd_updater --name '#health-disk' --update red")
    status = wait_for_status(cluster, "n1", "Finding node-unhealthy", f"The health of {replica} is red")
    assert "#health-disk" in run_remedy(cluster, "n1", status, "cibadmin")
    cluster.node(replica).run("attrd_updater --name '#health-disk' --delete")
    cluster.wait_healthy()
    cluster.pcs("property", "set", "node-health-strategy=")


def test_shutdown_lock_reserves_the_virtual_ip_for_a_stopped_node(cluster):
    primary, vip_node = cluster.wait_healthy(), cluster.replicas()[-1]
    cluster.move_vip_to(vip_node)
    cluster.pcs("property", "set", "shutdown-lock=true")
    cluster.node(vip_node).cluster_stop()
    status = wait_for_status(
        cluster,
        primary,
        OUTAGE,
        "Finding endpoint-shutdown-locked",
        f"shutdown-lock reserves floating-ip for {vip_node}",
    )
    run_remedy(cluster, primary, status, "crm_resource --refresh")
    wait_for_status(cluster, primary, "Clients can write")
    cluster.node(primary).run("pcs property set shutdown-lock=")
    cluster.node(vip_node).cluster_start()

# SPDX-License-Identifier: GPL-2.0-or-later
"""The profiles behind a real firewalld that admits only the documented services."""

import time

import pytest

from cluster.helpers.faults import crash, power_loss
from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.rhel import start_firewalld
from cluster.helpers.second_instance import CACHE_PORT, Instance
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster, status
from cluster.helpers.setup_steps import extend_setup
from cluster.helpers.tutorial import on_all_nodes
from documents import commands

DEFAULT_SERVICES = {"dhcpv6-client", "ssh"}
DOCUMENTED_NODES = "192.0.2.11 192.0.2.12 192.0.2.13"


def open_corosync(node):
    """Corosync starts only afterwards, so that the firewall does not know its traffic as established."""
    node.wait_booted()
    node.run("systemctl stop pacemaker corosync", timeout=120)
    start_firewalld(node)
    node.run("firewall-cmd --permanent --add-service=high-availability && firewall-cmd --reload")


def assert_check_passes(cluster, *options):
    result = report(cluster, "n1", "check", *options)
    assert result["state"] == "ok" and [each for each in result["findings"] if each["severity"] == "error"] == []


def assert_closed_to_clients(cluster, *ports):
    for node in cluster.lab.nodes:
        for port in ports:
            result = cluster.lab.client.run(f"redis-cli -h {node.address} -p {port} PING", check=False)
            assert "No route to host" in result.stderr


@pytest.mark.parametrize("name", ["durable"])  # test_tutorial_with_dnf runs `fast` behind firewalld.
def test_profile_is_ok_and_fails_over(pytestconfig, name, report_figure):
    with new_lab(pytestconfig, "firewalld", token=TOKEN, systemd=True) as lab:
        on_all_nodes(lab, open_corosync)
        on_all_nodes(lab, lambda node: node.run("systemctl start corosync pacemaker", timeout=120))
        lab.wait_online()
        assert "No route to host" in lab.client.run("redis-cli -h n1 PING", check=False).stderr
        cluster = ProfileCluster(lab, name)  # This runs the step that `setup` prints.
        for node in lab.nodes:
            assert set(node.output("firewall-cmd --list-services").split()) == {
                *DEFAULT_SERVICES,
                "high-availability",
                "redis-ha-clients",
            }
            *additions, reload = commands("docs/clients.md", "Firewall rules")
            for command in additions:
                command = command.replace(DOCUMENTED_NODES, " ".join(each.address for each in lab.nodes))
                assert "ALREADY_ENABLED" in node.run(command).stderr
            node.run(reload)
        assert_closed_to_clients(cluster, 6383, 16379)
        for fault in (crash, power_loss):
            primary = cluster.wait_healthy()
            lab.wait(lambda: status(lab), 120, "the state is OK")
            assert_check_passes(cluster)
            with cluster.observer() as observer:
                observer.wait_writes_after(0, 30)
                fault(cluster, primary)
                observer.wait_writes_after(time.monotonic(), 60)
                cluster.wait_healthy()
                verdict = observer.finish()
            report_figure(f"{name}, {fault.__name__}: {verdict.longest_gap('plain'):.2f} s without writes")
            assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
            assert name != "durable" or verdict.lost_acknowledged == []

        extend_setup(lab, f"redis-ha setup --second cache:{CACHE_PORT} --profile {name} >cache.sh")
        Instance(cluster, "cache", CACHE_PORT, CACHE_PORT + 1).wait_healthy()
        lab.wait(lambda: lab.node("n1").output("redis-ha"), 120, "both instances are OK")
        assert_check_passes(cluster, "--resource", "cache")
        assert_closed_to_clients(cluster, CACHE_PORT + 4, CACHE_PORT + 10000)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Synchronous mode neither begins nor is lost with an haproxy.cfg that lists the servers itself."""

import time

import pytest

from cluster.helpers.example import own_backends_config
from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.setup_steps import STEP_COMMAND
from cluster.helpers.synchronous_kit import gates, wait_counted

pytestmark = pytest.mark.profiles("durable")

DIRECTORY = "/tmp/replacement"
BYPASS_PORT = 6390
BYPASSES = "haproxy-bypasses-gate"


def add_bypass(cluster, node):
    """Adds a valid section to the node's file. Returns the previous text."""
    text = node.read(HAPROXY_CFG)
    server = f"{cluster.host_of('n1')}:{cluster.redis_port}"
    node.write(HAPROXY_CFG, f"{text}listen direct\n    bind :{BYPASS_PORT}\n    server n1 {server}\n")
    return text


def has_bypass(node):
    return bool(node.output(f"ss -Hltn sport = :{BYPASS_PORT}"))


def use_own_backends(cluster):
    """Writes such a file on every node, with the ports of the current one."""
    text = own_backends_config(cluster.lab, cluster.address).replace(":6379 check", f":{cluster.redis_port} check")
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, text)


def replace_file_as_advised(node, finding, restart=True):
    """Runs the remedy of a finding, and then the steps that it prints."""
    (remedy,) = remedy_commands(finding)
    node.run(["mkdir", "-p", DIRECTORY])
    install_step, restart_step = STEP_COMMAND.findall(node.run(f"cd {DIRECTORY} && {remedy}").stderr)
    node.run(f"cd {DIRECTORY} && {install_step}")
    assert ":primary-of:redis" in node.read(HAPROXY_CFG)
    if restart:
        node.run(restart_step, timeout=180)


def run_remedy(node, finding, label):
    (command,) = remedy_commands(finding, label)
    node.run(command, timeout=90)


def assert_mode_is_refused(cluster):
    findings = {
        name: wait_finding(cluster, "n1", "synchronous-own-backends", on=name, state="degraded")
        for name in cluster.names
    }
    cluster.wait_healthy()
    assert not any(gates(cluster).values()) and not report(cluster, "n1")["synchronous"]
    return findings


@pytest.mark.profiles("fast")
def test_the_mode_does_not_take_effect_until_the_file_is_replaced(cluster):
    """The cluster has no gate_only, which would keep the gates running."""
    cluster.discard_after_test()
    use_own_backends(cluster)
    cluster.reload_haproxy("own")
    cluster.wait_attributes("haproxy-own-backends", dict.fromkeys(cluster.names, "redis:writes"), 60)
    refusal = cluster.node("n1").run("cd /tmp && redis-ha setup --synchronous", check=False)
    assert refusal.returncode == 1 and "--haproxy" in refusal.stderr
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        cluster.pcs("resource", "update", "redis", "synchronous=true")
        assert_mode_is_refused(cluster)
        observer.wait_writes_after(time.monotonic(), 30)
        assert observer.finish().lost_acknowledged == []

    # The attributes are gone then, and the gates must not start before they are back.
    cluster.node("n1").run("pcs resource disable haproxy-clone --wait=120", timeout=150)
    power_cycle_all(cluster)
    cluster.wait(cluster.promoted, 120, "there is a primary")
    cluster.pcs("resource", "enable", "haproxy-clone")
    findings = assert_mode_is_refused(cluster)

    for node in cluster.lab.nodes:
        replace_file_as_advised(node, findings[node.name])
    wait_counted(cluster)


def test_a_configuration_that_would_bypass_the_gate_is_not_loaded(cluster):
    wait_counted(cluster)
    cluster.discard_after_test()
    node = cluster.node("n3")
    processes = cluster.processes("n3", "haproxy")
    good = add_bypass(cluster, node)
    cluster.reload_haproxy("bypass")
    finding = wait_finding(cluster, "n1", BYPASSES, on="n3", state="degraded")
    assert cluster.processes("n3", "haproxy") == processes and not has_bypass(node)
    assert report(cluster, "n1")["synchronous"]
    node.write(HAPROXY_CFG, good)
    run_remedy(node, finding, "Alternative")
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the state is OK")

    # A signal reloads HAProxy without the agent. It is then terminated, and its restart is refused.
    add_bypass(cluster, node)
    node.run("kill -USR2 $(pgrep --oldest --full '^/usr/sbin/haproxy -W -db')")
    cluster.wait(
        lambda: "n3" not in cluster.roles("haproxy-clone") and not cluster.processes("n3", "haproxy"),
        90,
        "HAProxy on n3 has stopped",
    )
    wait_finding(cluster, "n1", BYPASSES, on="n3", state="degraded")
    assert not has_bypass(node)

    # After a reboot, no HAProxy has a route from which it could know the mode.
    use_own_backends(cluster)
    power_cycle_all(cluster)
    findings = {
        name: wait_finding(cluster, "n1", BYPASSES, on=name, state="down", deadline=180) for name in cluster.names
    }
    cluster.wait(lambda: not any(cluster.processes(name, "haproxy") for name in cluster.names), 60, "no HAProxy runs")
    for node in cluster.lab.nodes:
        replace_file_as_advised(node, findings[node.name], restart=False)
    run_remedy(node, findings["n3"], "Follow-up")
    wait_counted(cluster)

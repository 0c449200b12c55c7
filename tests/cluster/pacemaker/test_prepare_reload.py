# SPDX-License-Identifier: GPL-2.0-or-later
"""After a refresh, the documented steps change a parameter without a restart, a switchover or a DC election."""

import re

from cluster.helpers.findings import report
from cluster.helpers.harness import PACEMAKER_LOG, RELOADED
from documents import commands

PROBES = "//lrm_rsc_op[contains(@id, '_last_failure_0')][@interval=0]"
MONITORS = "//lrm_rsc_op[starts-with(@id, 'redis_monitor_')][@op-status!=-1]"
CHANGES = (("redis", "synchronous -v true"), ("sentinel", "down_after -v 1500"), ("haproxy", "reload_token -v 2"))


def count(node, entries):
    return node.run(["cibadmin", "--query", "--xpath", entries], check=False).stdout.count("<lrm_rsc_op ")


def lasting_state(cluster):
    """Of HAProxy, only the master survives a reload."""
    processes = {key: pids[:1] for key, pids in cluster.server_processes().items()}
    return processes, cluster.log_lines_by_node(PACEMAKER_LOG, "Result of demote operation"), cluster.dc_elections()


def refresh(cluster, resources):
    node = cluster.node("n1")
    cluster.settle()
    for resource in resources:
        node.run(["crm_resource", "--refresh", "--resource", f"{resource}-clone"])
    cluster.wait(lambda: count(node, PROBES) >= 3 * len(resources), 60, "the probes have found the resources running")
    cluster.settle()


def values_in_effect(cluster):
    """Returns what each node's Sentinel and HAProxy have been given."""
    tokens = {re.search(r"token=(\S*)", node.read(RELOADED))[1] for node in cluster.lab.nodes}
    return set(cluster.sentinel_master_field("down-after-milliseconds").values()), tokens


def test_changed_parameters_are_only_reloaded(cluster):
    node, primary = cluster.node("n1"), cluster.wait_healthy()
    [reload] = commands("docs/haproxy.md", "Reload the configuration")
    assert cluster.dc_elections(), "Pacemaker still logs an election in this way"
    refresh(cluster, [resource for resource, _ in CHANGES])
    before = lasting_state(cluster)

    for resource, assignment in CHANGES:
        node.run(reload.replace("haproxy", resource).replace("reload_token -v 2", assignment), timeout=120)
        cluster.settle()

    cluster.wait(lambda: values_in_effect(cluster) == ({"1500"}, {"2"}), 60, "the new values are in effect")
    cluster.wait(lambda: report(cluster, "n1")["synchronous"], 60, "synchronous mode is on")
    assert cluster.wait_healthy() == primary
    assert lasting_state(cluster) == before
    assert cluster.failures(deep_monitors=True) == []
    assert count(node, "//lrm_resource[@provider='redis-ha'][@type!='vrrp']/*[@op-restart-digest]") == 9
    assert "prepare-reload" not in node.output("cibadmin --query --scope nodes")


def test_the_result_of_a_request_is_no_fault_and_costs_no_monitor(cluster):
    node = cluster.node("n1")
    refresh(cluster, ["redis"])
    node.run("redis-ha prepare-reload redis-clone", timeout=90)
    assert [reason.split()[0] for *_, reason in cluster.failures()] == ["[no-fault]"] * 3
    assert not [each for each in report(cluster, "n1")["findings"] if "degraded" in each["id"]]

    cluster.set_property("maintenance-mode", "true")
    cluster.wait(lambda: not count(node, MONITORS), 60, "the monitors are canceled")
    cluster.set_property("maintenance-mode", "false")
    cluster.wait(lambda: count(node, MONITORS) == 6, 60, "all monitors run again")
    assert cluster.failures(expected="[no-fault]") == []


def test_a_resource_that_cannot_be_prepared_is_named(cluster):
    node = cluster.node("n1")
    refresh(cluster, ["haproxy"])
    assert "name the resource" in node.run("redis-ha prepare-reload", check=False).stderr
    assert "'proxy' does not name" in node.run("redis-ha prepare-reload proxy", check=False).stderr
    with cluster.maintenance():
        refusal = node.run("redis-ha prepare-reload haproxy-clone", check=False)
    assert refusal.returncode == 1 and "haproxy is in maintenance" in refusal.stderr
    assert "prepare-reload" not in node.output("cibadmin --query --scope nodes")


def test_a_patch_is_reloaded_too(cluster):
    """This is how the script of setup and the other tests change a parameter."""
    refresh(cluster, ["sentinel"])
    before = lasting_state(cluster)
    cluster.pcs("resource", "update", "sentinel", "down_after=1700", "--wait")
    cluster.wait(lambda: values_in_effect(cluster)[0] == {"1700"}, 60, "the new value is in effect")
    assert (lasting_state(cluster), cluster.failures()) == (before, [])
    cluster.pcs("resource", "update", "sentinel", "down_after=")

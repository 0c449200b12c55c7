# SPDX-License-Identifier: GPL-2.0-or-later
"""After a refresh, the documented steps change a parameter without a restart, a switchover or a DC election."""

from cluster.helpers.findings import report
from documents import commands

PROBES = "//lrm_rsc_op[contains(@id, '_last_failure_0')][@interval=0]"
CHANGES = (("redis", "startup_wait", "77"), ("sentinel", "down_after", "1500"), ("haproxy", "drain_timeout", "7"))


def count_probes(node):
    return node.run(["cibadmin", "--query", "--xpath", PROBES], check=False).stdout.count("<lrm_rsc_op ")


def refresh(cluster, resources):
    node = cluster.node("n1")
    cluster.settle()
    for resource in resources:
        node.run(["crm_resource", "--refresh", "--resource", f"{resource}-clone"])
    cluster.wait(lambda: count_probes(node) >= 3 * len(resources), 60, "the probes have found the resources running")
    cluster.settle()


def test_changed_parameters_are_only_reloaded(cluster):
    node, primary = cluster.node("n1"), cluster.wait_healthy()
    [prepare] = commands("docs/how-to/haproxy.md", "Reload the configuration")
    assert cluster.dc_elections(), "Pacemaker still logs an election in this way"
    refresh(cluster, [resource for resource, _, _ in CHANGES])
    before = cluster.server_processes(), cluster.attributes("redis-epoch"), cluster.dc_elections()

    for resource, name, value in CHANGES:
        node.run(prepare.replace("haproxy", resource), timeout=90)
        assert not [each for each in report(cluster, "n1")["findings"] if "degraded" in each["id"]]
        node.run(["crm_resource", "--resource", resource, "--set-parameter", name, "--parameter-value", value])
        cluster.settle()

    assert cluster.wait_healthy() == primary
    assert (cluster.server_processes(), cluster.attributes("redis-epoch"), cluster.dc_elections()) == before
    assert cluster.crm_mon().findall("failures/failure") == []
    assert "prepare-reload" not in node.output("cibadmin --query --scope nodes")


def test_a_resource_that_cannot_be_prepared_is_named(cluster):
    node = cluster.node("n1")
    refresh(cluster, ["haproxy"])
    assert "resource 'proxy'" in node.run("redis-ha prepare-reload proxy", check=False).stderr
    with cluster.maintenance():
        refusal = node.run("redis-ha prepare-reload haproxy-clone", check=False)
    assert refusal.returncode == 1 and "haproxy is in maintenance" in refusal.stderr
    node.run("redis-ha prepare-reload", timeout=90)

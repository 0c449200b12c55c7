# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the warning about programs that need a restart after an update, and its remedies."""

import re

from cluster.helpers.findings import remedy_commands, report
from cluster.helpers.updates import DAEMONS, LIBCRYPTO, outdated_processes, replace
from documents import commands

GUIDE = "docs/runbooks/operations.md"


def warnings(cluster):
    return [each for each in report(cluster, "n2", "check")["findings"] if each["id"] == "update-needs-restart"]


def samples(cluster, value):
    """Returns the nodes and programs whose metric has this value."""
    pattern = rf'^redis_ha_update_needs_restart.*node="(\w+)",program="([\w-]+)".* {value}$'
    return set(re.findall(pattern, cluster.node("n2").output("redis-ha metrics"), re.M))


def test_replaced_executables_are_reported_until_the_remedies_have_run(cluster, observed):
    cluster.move_primary_to("n1")
    assert warnings(cluster) == []
    replace(cluster.node("n1"), "/usr/bin/redis-server /usr/sbin/haproxy")
    replace(cluster.node("n3"), "/usr/sbin/keepalived")
    # Debian's Sentinel is the same executable as its server.
    expected = {("n1", "redis"), ("n1", "sentinel"), ("n1", "haproxy"), ("n3", "keepalived")}
    found = warnings(cluster)
    assert {(each["node"], each["text"].split()[0]) for each in found} == expected
    assert {each["severity"] for each in found} == {"warning"}
    cluster.wait(lambda: samples(cluster, 1) == expected, 300, "the metric names the same programs")
    assert {("n2", "redis"), ("n1", "redis-watch"), ("n1", "keepalived")} <= samples(cluster, 0)
    assert report(cluster, "n2")["state"] == "ok"

    untouched = [cluster.run_id(name) for name in ("n2", "n3")]
    for finding in found:
        cluster.node(finding["node"]).run("\n".join(remedy_commands(finding)), timeout=300)
        cluster.wait_healthy()
    assert warnings(cluster) == []
    assert [cluster.run_id(name) for name in ("n2", "n3")] == untouched
    assert not any(map(outdated_processes, cluster.lab.nodes))
    cluster.wait(lambda: samples(cluster, 0) >= expected, 300, "the metric is 0 again")
    assert observed.finish().lost_acknowledged == []


def test_replaced_library_and_daemons_are_restarted_as_the_guide_says(cluster, observed):
    node = cluster.node("n1")
    replace(node, LIBCRYPTO)
    assert len([each for each in warnings(cluster) if "libcrypto" in each["text"]]) == 4
    replace(node, DAEMONS)
    assert {"redis-watch", "sentinel-feed", "haproxy-watch", "vrrp-watch"} <= outdated_processes(node)
    for command in commands(GUIDE, "Restart updated programs"):
        node.run(command, timeout=300)
    cluster.wait_healthy()
    assert (warnings(cluster), outdated_processes(node)) == ([], set())
    assert observed.finish().lost_acknowledged == []


def test_a_rolling_restart_includes_only_the_services_that_were_updated(cluster, observed):
    name = cluster.replicas()[0]
    node, sentinel = cluster.node(name), cluster.processes(name, "redis-sentinel")
    replace(node, "/usr/sbin/haproxy")
    assert node.run("redis-ha restart --updated --dry-run").stdout == f"{name} haproxy\n"
    node.run(["redis-ha", "restart", name], timeout=300)
    assert (outdated_processes(node), cluster.processes(name, "redis-sentinel")) == (set(), sentinel)
    assert node.run("redis-ha restart --updated --dry-run").stdout == ""


def test_repeating_a_killed_restart_starts_the_program_that_it_had_stopped(cluster):
    node = cluster.node(cluster.replicas()[0])
    replace(node, "/usr/sbin/haproxy")
    banned = "cibadmin -Q --xpath \"//rsc_location[@id='redis-restart'][@rsc='haproxy-clone']\""
    node.run(
        f"redis-ha restart --updated & until {banned}; do kill -0 $! || exit; done; kill -KILL $!; crm_resource --wait",
        timeout=300,
    )
    node.run("redis-ha restart --updated", timeout=300)
    assert "redis-restart" not in node.output("cibadmin -Q -o constraints")
    cluster.wait_healthy()

# SPDX-License-Identifier: GPL-2.0-or-later
"""Stopping Corosync: one node at a time while clients write, and in maintenance mode, where it stops writes.

The nodes have only one version of Corosync and Pacemaker, so no package is replaced here. test_upgrade.py does that.
"""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.helpers.findings import report, wait_finding
from cluster.helpers.operator_session import matches_sample
from cluster.helpers.setup_cluster import cluster_from_setup
from cluster.helpers.status_screen import wait_for_screen
from documents import commands, sample_output

GUIDE = "docs/runbooks/operations.md"
STOP_AND_START = {"pcs": ("Stop with pcs", "Start with pcs"), "crmsh": ("Stop with crmsh", "Start with crmsh")}
WARNING = "Stopping Corosync stops writes, even in maintenance mode"

# crmsh uses ssh even for the local node, and lab nodes have no SSH server.
LOCAL_SSH = """#!/bin/sh
for command; do :; done
exec sh -c "$command"
"""


@pytest.fixture(scope="module")
def stack(pytestconfig):
    with cluster_from_setup(pytestconfig, "stack") as cluster:
        for node in cluster.lab.nodes:
            node.run("mkdir -p /tmp/bin")
            node.write("/tmp/bin/ssh", LOCAL_SSH, 0o755)
        yield cluster


def run_section(node, heading):
    node.run("\n".join(["set -e", "PATH=/tmp/bin:$PATH", *commands(GUIDE, heading)]), timeout=180)


def run_together(cluster, names, command):
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: cluster.node(name).run(command, timeout=180), names))


def wait_until_ok(cluster, name):
    cluster.wait(lambda: report(cluster, name)["state"] == "ok", 120, f"redis-ha on {name} reports OK", every=0.5)


def accepts_writes(cluster, name):
    """Returns true if the server acknowledges a write. A paused primary does not reply at all."""
    command = ["timeout", "2", "redis-cli", "-h", cluster.node(name).address, "SET", "probe", "1"]
    return cluster.lab.client.run(command, env={"REDISCLI_AUTH": cluster.password}, check=False).stdout == "OK\n"


@pytest.mark.parametrize("tool", STOP_AND_START)
def test_node_by_node_upgrade_loses_no_write(stack, tool, report_figure):
    """The steps of the guide restart Corosync and Pacemaker on every node while clients write."""
    stop, start = STOP_AND_START[tool]
    primary = stack.wait_healthy()
    wait_until_ok(stack, primary)
    with stack.observer() as observer:
        observer.wait_writes_after(0, 30)
        for name in [*stack.replicas(), primary]:
            node = stack.node(name)
            run_section(node, "1. Check the cluster")
            if name == primary:
                run_section(node, "2. Move the primary away")
            run_section(node, stop)
            assert not stack.processes(name, "corosync") and not stack.processes(name, "redis-server")
            observer.wait_writes_after(time.monotonic(), 30)
            run_section(node, start)
            wait_until_ok(stack, name)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.lost_confirmed, verdict.two_at_once) == ([], [], [])
    report_figure(
        f"longest write gap with {tool}: {verdict.longest_gap('plain'):.2f} s, "
        f"{verdict.acknowledged} writes acknowledged"
    )


@pytest.mark.parametrize("everywhere", [False, True], ids=["primary", "all"])
def test_stopping_corosync_in_maintenance_mode_stops_writes_until_it_is_started(stack, everywhere):
    """Pacemaker's "detach and reattach" leaves Redis running without writes, and `redis-ha` says why."""
    primary = stack.wait_healthy()
    stopped = [*stack.replicas(), primary] if everywhere else [primary]
    servers = [stack.run_id(name) for name in stack.names]
    with stack.maintenance():
        for verb in ("status", "check"):
            finding = wait_finding(stack, primary, "cluster-maintenance", verb)
            assert WARNING in finding["remedy_pcs"] and WARNING in finding["remedy_crmsh"]
        assert accepts_writes(stack, primary)

        run_together(stack, stopped, "pcs cluster stop --force")
        screen = wait_for_screen(stack, primary, "corosync-stopped", "accepts no writes")
        [sample] = sample_output("docs/troubleshooting.md", "Corosync is stopped and Redis refuses writes")
        assert matches_sample(screen, sample)
        assert not any(accepts_writes(stack, name) for name in stack.names)

        run_together(stack, stopped, "pcs cluster start")
        stack.wait(
            lambda: any(accepts_writes(stack, name) for name in stack.names), 90, "writes resume in maintenance mode"
        )
        stack.lab.wait_online()
    stack.wait_healthy()
    assert [stack.run_id(name) for name in stack.names] == servers, "a server was restarted"


def test_maintenance_of_the_primitive_is_reported(stack):
    """test_remedies.py covers the other forms of maintenance."""
    stack.pcs("resource", "meta", "redis", "maintenance=true")
    try:
        wait_for_screen(stack, "n1", "resource-maintenance", "Clients can write")
    finally:
        stack.pcs("resource", "meta", "redis", "maintenance=")

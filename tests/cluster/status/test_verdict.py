# SPDX-License-Identifier: GPL-2.0-or-later
"""The status is not OK while `redis-ha check` would report an error, and the verbs consult the same findings."""

import re

import pytest

from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import CONF, GUIDE, SetupCluster, tutorial_cluster
from observer.handle import Visits

COROSYNC_CONF = "/etc/corosync/corosync.conf"
HOST_LIST = "pcs stonith update fence-lab pcmk_host_list='{}'"
PROMISED_S = 300  # An error on a node shows within this time.


@pytest.fixture(scope="module")
def tutorial(pytestconfig):
    with tutorial_cluster(pytestconfig, "verdict") as cluster:
        yield cluster


def assert_degraded_now(cluster, finding_id, on=None):
    """Every node must report the error at the first attempt, in its status and in its metrics."""
    for node in cluster.lab.nodes:
        status = report(cluster, node.name)
        errors = [(one["id"], one["node"]) for one in status["findings"] if one["severity"] == "error"]
        assert status["state"] == "degraded" and (finding_id, on) in errors, status
        assert re.search(r"^redis_ha_latent_errors.* [1-9]", node.output("redis-ha metrics"), re.M)


def replicas_of(cluster):
    primary = cluster.wait_healthy()
    return [name for name in cluster.names if name != primary]


def test_user_without_privileges_is_not_told_that_a_tool_is_broken(tutorial):
    assert "permission-denied" in tutorial.shell("n1", "runuser -u nobody -- redis-ha", check=False).stdout


def test_node_without_a_fence_device_degrades_at_once(tutorial):
    tutorial.wait_ok()
    tutorial.shell("n1", HOST_LIST.format("n1 n2") + " --wait")
    try:
        assert_degraded_now(tutorial, "node-not-fenceable", "n3")
        assert "node-not-fenceable" in finding_ids(tutorial, "n1", "check")
        result = tutorial.shell("n1", "redis-ha switchover")
        assert "[node-not-fenceable]" in result.stderr
    finally:
        tutorial.shell("n1", HOST_LIST.format("n1 n2 n3") + " --wait")
    tutorial.wait_ok()


def test_fencing_level_with_the_wrong_device_degrades_at_once(tutorial):
    tutorial.wait_ok()
    tutorial.shell("n1", "pcs stonith create other fence_lab pcmk_host_list=n1 && pcs stonith level add 1 n2 other")
    try:
        assert_degraded_now(tutorial, "node-not-fenceable", "n2")
    finally:
        tutorial.shell("n1", "pcs stonith level delete 1 && pcs stonith delete other")
    tutorial.wait_ok()


def test_errors_on_the_nodes_show_without_a_check_and_go_with_their_cause(tutorial):
    """Only the fencers know that the device of n1 may run nowhere but on n1 itself."""
    tutorial.wait_ok()
    tutorial.shell("n2", f"echo 'no-such-directive yes' >>{CONF}")
    tutorial.shell(
        "n3",
        "rm -f /etc/systemd/system/redis-server.service && systemctl daemon-reload && systemctl enable redis-server",
    )
    tutorial.shell(
        "n1",
        "pcs stonith create own fence_lab pcmk_host_list=n1 && pcs constraint location own avoids n2 n3 && "
        + HOST_LIST.format("n2 n3")
        + " --wait",
    )
    expected = {("start-would-fail", "n2"), ("systemd-unit-enabled", "n3"), ("node-not-fenceable", "n1")}
    try:
        tutorial.wait(
            lambda: expected <= {(one["id"], one["node"]) for one in report(tutorial, "n1")["findings"]},
            PROMISED_S,
            "the status has all three errors",
            every=5,
        )
        assert_degraded_now(tutorial, "start-would-fail", "n2")
    finally:
        tutorial.configure()
        tutorial.shell("n3", "systemctl disable redis-server && systemctl mask redis-server")
        tutorial.shell("n1", HOST_LIST.format("n1 n2 n3") + " && pcs stonith delete own")
    tutorial.wait(lambda: tutorial.status()["state"] == "ok", 30, "the state is OK long before the next periodic check")


def test_periodic_checks_disturb_no_client(tutorial):
    """Runs an hour's checks on every node, while clients keep connections and open new ones."""
    tutorial.wait_ok()
    rounds = 18
    with Visits(
        tutorial.lab.client,
        (tutorial.address, 6380),
        (tutorial.address, 6381),
        tutorial.example.password_file,
        visitors=1,
        guests=1,
    ) as visits:
        visits.wait_served()
        for name in tutorial.names:
            command = f"/usr/libexec/redis-ha/redis-selfcheck redis {name} --background"
            assert (
                tutorial.node(name).output(f"for i in $(seq {rounds}); do {command}; done", timeout=300).count("\nend=")
                == rounds
            )
        visits.wait_served()
        report = visits.finish()
    assert [list(report[kind]) for kind in ("visitors", "guests", "reader")] == [
        ["served"],
        ["answered"],
        ["read"],
    ], report


def test_switchover_names_the_setting_that_the_target_lacks(tutorial):
    tutorial.wait_ok()
    primary = tutorial.wait_healthy()
    tutorial.redis(primary, "CONFIG", "SET", "notify-keyspace-events", "Ex")
    try:
        assert "notify-keyspace-events" in tutorial.shell("n1", "redis-ha switchover --dry-run").stdout
        output = tutorial.shell("n1", "redis-ha switchover").stdout
        assert "nothing was lost" not in output and "notify-keyspace-events" in output.partition("Done.")[2]
        tutorial.shell("n1", output.splitlines()[-1])
        assert tutorial.redis(tutorial.wait_healthy(), "CONFIG", "GET", "notify-keyspace-events").split()[1] == "xE"

        tutorial.redis(tutorial.wait_healthy(), "CONFIG", "SET", "timeout", "3600")
        result = tutorial.shell("n1", f"redis-ha restart {replicas_of(tutorial)[0]}")
        assert "timeout" in result.stderr and "[running-config-differs]" in result.stderr
    finally:
        tutorial.wait_healthy()
        tutorial.set_everywhere("notify-keyspace-events", "")
        tutorial.set_everywhere("timeout", "0")


def test_restart_is_refused_only_for_the_server_that_would_not_start(tutorial):
    tutorial.wait_ok()
    broken, other = replicas_of(tutorial)
    tutorial.shell(broken, f"echo 'no-such-directive yes' >>{CONF}")
    try:
        servers = tutorial.run_ids()
        for command in (f"redis-ha restart {broken}", "redis-ha restart"):
            result = tutorial.shell("n1", command, check=False)
            assert result.returncode == 1 and "[start-would-fail]" in result.stderr
        assert tutorial.run_ids() == servers
        assert "[start-would-fail]" in tutorial.shell("n1", f"redis-ha restart {other}").stderr
    finally:
        tutorial.configure()


def test_switchover_names_the_known_reason_why_pacemaker_does_not_act(tutorial):
    tutorial.wait_ok()
    tutorial.shell("n1", "pcs resource unmanage redis-clone")
    try:
        result = tutorial.shell("n1", "redis-ha switchover", check=False)
        assert result.returncode == 1 and "[resource-unmanaged]" in result.stderr.partition("Not done")[2]
        assert "constraint" not in result.stderr
    finally:
        tutorial.shell("n1", "pcs resource manage redis-clone")


def test_two_remaining_nodes_with_fast_failover_are_not_ok(tutorial):
    """These are the steps of `pcs cluster node remove`, which itself needs pcsd. This test ends the cluster of three."""
    tutorial.make_primary("n1")
    tutorial.node("n3").run("systemctl stop pacemaker corosync", timeout=120)
    tutorial.node("n3").power_off()
    text = re.sub(r"    node \{\n        name: n3\n.*?\}\n", "", tutorial.node("n1").read(COROSYNC_CONF), flags=re.S)
    for name in ("n1", "n2"):
        tutorial.node(name).write(
            COROSYNC_CONF, text.replace("corosync_votequorum", "corosync_votequorum\n    two_node: 1")
        )
    tutorial.shell("n1", "corosync-cfgtool -R && crm_node --force --remove n3")
    assert "fast-failover-unsafe" in finding_ids(tutorial, "n1")
    finding = wait_finding(tutorial, "n2", "fast-failover-unsafe", state="degraded")
    tutorial.shell("n2", "\n".join(remedy_commands(finding)))
    assert "fast-failover-unsafe" not in finding_ids(tutorial, "n1")


def test_node_that_only_votes_reports_the_errors_of_the_servers(pytestconfig):
    with new_lab(pytestconfig, "voter") as lab:
        SetupCluster(lab, GUIDE, "Two Redis servers")
        lab.wait(lambda: report(lab, "n3")["state"] == "ok", 120, "the state is OK")
        lab.node("n2").run(f"echo 'no-such-directive yes' >>{CONF}")
        assert "start-would-fail" in finding_ids(lab, "n1", "check")
        status = report(lab, "n3")
        assert status["state"] == "degraded" and status["findings"][0]["id"] == "start-would-fail"

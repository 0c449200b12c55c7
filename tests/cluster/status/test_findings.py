# SPDX-License-Identifier: GPL-2.0-or-later
"""`status` and `check` report accurately on the tutorial's cluster: writes that fail, fencing that fails, services that are
down, a redis.conf that would not start, and resources whose names begin like that of Redis.
"""

import pytest

from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.setup_cluster import CONF, DATA, tutorial_cluster
from cluster.helpers.users import ADMIN_CLI


@pytest.fixture(scope="module")
def _tutorial(pytestconfig):
    with tutorial_cluster(pytestconfig, "findings", fast=False) as cluster:
        yield cluster


@pytest.fixture
def tutorial(_tutorial):
    """n1 is the primary, and the state is OK."""
    _tutorial.make_primary("n1")
    _tutorial.wait_ok()
    return _tutorial


def run_remedy(cluster, finding, name="n1", tool="pcs"):
    commands = remedy_commands(finding, tool=tool)
    assert commands, finding
    for command in commands:
        cluster.shell(name, command)


def assert_down_at_once(cluster, finding_id):
    """The very first status after the fault must report it."""
    status = report(cluster, "n2")
    assert (status["state"], status["findings"][0]["id"]) == ("down", finding_id), status
    assert "Clients can write" not in status["says"]


# The primary rejects writes.


def test_a_primary_at_maxmemory_is_down(tutorial):
    tutorial.set_everywhere("maxmemory", "1")
    try:
        assert_down_at_once(tutorial, "writes-rejected-oom")
    finally:
        tutorial.set_everywhere("maxmemory", tutorial.maxmemory)


def test_a_primary_that_cannot_save_is_down(tutorial):
    """The setting is the default of Redis."""
    tutorial.set_everywhere("stop-writes-on-bgsave-error", "yes")
    for name in reversed(tutorial.names):
        tutorial.shell(name, f"chmod 500 {DATA}")
        tutorial.redis(name, "BGSAVE")
        tutorial.wait(
            lambda name=name: tutorial.info(name)["rdb_last_bgsave_status"] == "err", 30, "the save has failed"
        )
    try:
        status = report(tutorial, "n2")
        assert status["state"] == "down" and status["findings"][0]["id"] in ("save-failed", "save-denied"), status
    finally:
        for name in tutorial.names:
            tutorial.shell(name, f"chmod 750 {DATA}; {ADMIN_CLI} SAVE")
        tutorial.set_everywhere("stop-writes-on-bgsave-error", "no")


def test_a_pause_that_the_cluster_does_not_know_of_is_down(tutorial):
    tutorial.redis("n1", "CLIENT", "PAUSE", "60000", "WRITE")
    try:
        assert_down_at_once(tutorial, "primary-paused")
    finally:
        tutorial.redis("n1", "CLIENT", "UNPAUSE")


# `check` validates redis.conf with redis-server.


@pytest.mark.parametrize(
    "line, text",
    [
        ("maxmemroy 1gb", "Bad directive"),
        ('rename-command CONFIG ""', "CONFIG"),
        ("loadmodule /nonexistent.so", "module"),
    ],
)
def test_check_finds_a_config_that_would_not_start(tutorial, line, text):
    assert not {"start-would-fail", "start-not-verified"} & set(finding_ids(tutorial, "n1", "check"))
    tutorial.shell("n3", f"echo '{line}' >>{CONF}")
    try:
        finding = wait_finding(tutorial, "n1", "start-would-fail", "check", on="n3", deadline=30)
        assert text.lower() in finding["text"].lower()
        assert tutorial.shell("n3", "ls -d /tmp/redis-ha-check.*", check=False).returncode != 0
    finally:
        tutorial.configure()


def test_no_remedy_undoes_a_planned_change(tutorial):
    tutorial.configure("appendonly yes")
    tutorial.set_everywhere("appendonly", "yes")
    tutorial.configure("appendonly no")
    try:
        finding = wait_finding(tutorial, "n1", "restart-pending", "check", on="n3")
        assert remedy_commands(finding) == ["redis-ha restart"]
        assert not any("appendonly" in one["remedy"] for one in report(tutorial, "n1", "check")["findings"])
    finally:
        tutorial.set_everywhere("appendonly", "no")


# `check` includes what `status` finds.


def test_check_finds_haproxies_that_are_down(tutorial):
    tutorial.shell("n1", "pcs resource ban haproxy-clone n2 && pcs resource ban haproxy-clone n3")
    try:
        for name in ("n2", "n3"):
            wait_finding(tutorial, "n1", "haproxy-down", "check", on=name)
    finally:
        tutorial.shell("n1", "pcs resource clear haproxy-clone")


@pytest.mark.parametrize("tool", ["pcs", "crmsh"])
def test_check_finds_a_disabled_virtual_ip(tutorial, tool):
    tutorial.shell("n1", "pcs resource disable floating-ip --wait=60")
    run_remedy(tutorial, wait_finding(tutorial, "n1", "endpoint-disabled", "check", state="down"), tool=tool)
    tutorial.wait_ok()


def test_a_stopped_read_only_virtual_ip_is_a_finding(tutorial):
    """The second rule keeps the address from ever starting."""
    tutorial.shell(
        "n1",
        "pcs resource create readers ocf:heartbeat:IPaddr2 ip=192.0.2.20 --disabled"
        " && pcs constraint location readers rule score=-INFINITY redis-status ne replica"
        " && pcs constraint location readers rule score=-INFINITY redis-status eq replica",
    )
    try:
        run_remedy(tutorial, wait_finding(tutorial, "n1", "endpoint-disabled", state="degraded"))
        run_remedy(tutorial, wait_finding(tutorial, "n1", "read-only-ip-stopped", state="degraded"))
    finally:
        tutorial.shell("n1", "pcs resource delete readers --force")


# IDs are matched as a whole.


@pytest.mark.parametrize("resource", ["redis_vip", "haproxy_monitor"])
def test_the_failure_of_a_similarly_named_resource_is_not_ours(tutorial, resource):
    tutorial.shell(
        "n1",
        f"pcs resource create {resource} ocf:pacemaker:Dummy state=/run/{resource} op monitor interval=1s" " --wait=60",
    )
    try:
        for name in tutorial.names:
            tutorial.shell(name, f"rm -f /run/{resource}")
        tutorial.wait(
            lambda: f"{resource}_monitor_1000" in tutorial.node("n1").output("crm_mon --output-as=xml"),
            60,
            "the failure is on record",
        )
        assert not {"past-failure", "haproxy-down", "haproxy-degraded"} & set(finding_ids(tutorial, "n1", "check"))
    finally:
        tutorial.shell("n1", f"pcs resource delete {resource} --force")


def test_the_socket_of_a_deleted_resource_is_ignored(tutorial):
    bind = "import socket; socket.socket(socket.AF_UNIX).bind('/run/redis-ha/status/deleted.sock')"
    tutorial.node("n1").run(["python3", "-c", bind])
    assert report(tutorial, "n1")["state"] == "ok"
    tutorial.shell("n1", "redis-ha history")


# Fencing fails for a node that is not the primary.


@pytest.mark.parametrize("holder, state", [("n2", "degraded"), ("n3", "down")], ids=["holds nothing", "holds the VIP"])
def test_failed_fencing_of_a_replica(tutorial, holder, state):
    tutorial.shell(
        "n1",
        f"crm_resource --move --resource floating-ip --node {holder}; crm_resource --wait;"
        " crm_resource --clear --resource floating-ip",
    )
    tutorial.shell(
        "n1",
        "pcs stonith create broken fence_lab pcmk_host_list=n3 pcmk_reboot_action=nonsense --force;"
        " pcs stonith level add 1 n3 broken; pcs property set stonith-enabled=true; crm_resource --wait",
    )
    tutorial.node("n3").power_off()
    finding = wait_finding(tutorial, "n1", "fencing-failed", on="n3", state=state)
    assert remedy_commands(finding) == ["pcs stonith confirm n3"]
    assert "can take over" not in tutorial.shell("n1", "redis-ha", check=False).stdout
    assert "fencing-failed" in finding_ids(tutorial, "n1", "check")

    tutorial.shell("n1", "yes | pcs stonith confirm n3 --force")
    wait_finding(tutorial, "n1", "node-offline", on="n3", state="degraded")
    tutorial.shell("n1", "pcs stonith level clear; pcs stonith delete broken")
    tutorial.node("n3").power_on()

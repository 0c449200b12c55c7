# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha` reports the state of synchronous mode, and the commands of its guide work."""

from contextlib import contextmanager

import pytest

from cluster.helpers.backup_kit import assert_round_trip
from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.heartbeats import others, powered_off
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import SetupCluster, output_of
from cluster.helpers.setup_steps import extend_setup
from documents import commands, sample_output

GUIDE = "docs/setup.md"
(TURN_ON,) = commands(GUIDE, "Turn it on in a running cluster")
[TURN_OFF] = commands(GUIDE, "Turn it off")
TOOLS = ("pcs", "crmsh")
GATE_PORT, SERVER_PORT = 6379, 16379


@pytest.fixture(scope="module")
def _gated(pytestconfig):
    with new_lab(pytestconfig, "syncstatus") as lab:
        cluster = SetupCluster(lab, GUIDE, "Set up a new cluster")
        cluster.wait_healthy()
        yield cluster


@pytest.fixture
def gated(_gated):
    """The cluster of the guide, healthy and with the mode on."""
    _gated.pcs("resource", "update", "redis", "synchronous=true", "gate_only=true")
    _gated.wait_healthy()
    wait_mode(_gated, "on")
    return _gated


def wait_mode(cluster, mode):
    def has_mode(name):
        status = report(cluster, name)
        return (status["state"], status.get("synchronous_state")) == ("ok", mode)

    cluster.wait(lambda: all(map(has_mode, cluster.names)), 90, f"all nodes report OK, and the mode as {mode}")


@contextmanager
def in_background(node, command):
    pid = node.output(f"{command} </dev/null >/dev/null 2>&1 & echo $!")
    try:
        yield
    finally:
        node.run(f"kill {pid}", check=False)


def blocked_client(cluster, node, host, port=SERVER_PORT):
    return in_background(node, f"REDISCLI_AUTH={cluster.password} redis-cli -h {host} -p {port} BLPOP nothing 300")


@contextmanager
def in_standby(cluster, name):
    cluster.pcs("node", "standby", name)
    try:
        yield
    finally:
        cluster.pcs("node", "unstandby", name)


def test_status_check_and_metrics_show_the_mode(gated):
    replica = gated.replicas()[0]
    status, check = (output_of(gated, replica, command) for command in commands(GUIDE, "Verify the mode"))
    assert "".join(sample_output(GUIDE, "Verify the mode")).strip() in status
    assert "-gate]" not in check and "[gate-" not in check
    assert report(gated, replica)["synchronous"] is True

    lines = gated.node(replica).output("redis-ha metrics").splitlines()
    metrics = {line.partition("{")[0]: float(line.split()[-1]) for line in lines if line.startswith("redis_ha")}
    assert metrics["redis_ha_synchronous"] == metrics["redis_ha_gate_required_replicas"] == 1
    assert metrics["redis_ha_gate_holds_total"] > 0 and metrics["redis_ha_gate_held_seconds_total"] > 0


def test_check_names_only_the_clients_that_bypass_the_gate(gated):
    primary, replica = gated.node(gated.promoted()), gated.node(gated.replicas()[0])

    def wait_blocked(count):
        gated.wait(
            lambda: gated.info(primary.name, "clients")["blocked_clients"] == str(count),
            30,
            f"{count} clients are connected",
        )

    with blocked_client(gated, replica, gated.address, GATE_PORT):
        wait_blocked(1)
        for name in gated.names:
            assert not {"gate-bypassed", "gate-bypass-unknown"} & set(finding_ids(gated, name, "check"))
        with blocked_client(gated, primary, primary.address), blocked_client(gated, replica, primary.address):
            wait_blocked(3)
            text = wait_finding(gated, "n1", "gate-bypassed", "check")["text"]
            assert ": 2, from" in text and primary.address in text and replica.address in text


@pytest.mark.parametrize("tool", TOOLS)
def test_it_is_turned_off_and_on_without_a_restart(gated, tool):
    run_ids = [gated.run_id(name) for name in gated.names]
    gated.node("n1").run(TURN_OFF, timeout=90)
    wait_mode(gated, "off")
    extend_setup(gated.lab, TURN_ON if tool == "pcs" else TURN_ON.replace(">redis.sh", "--crmsh >redis.crm"))
    wait_mode(gated, "on")
    assert [gated.run_id(name) for name in gated.names] == run_ids


def test_a_firewall_on_the_gate_port_is_named(gated):
    if gated.vip_node() == gated.promoted():
        gated.move_vip_to(gated.replicas()[0])
    wait_mode(gated, "on")
    primary = gated.node(gated.promoted())
    rule = f"chain input {{ type filter hook input priority 0; iif != lo tcp dport {GATE_PORT} drop; }}"
    for node in gated.lab.nodes:  # A firewall on the primary alone would get it replaced.
        node.run(["nft", "-f", "-"], input=f"table inet gate {{\n{rule}\n}}\n")
    try:
        gated.wait(
            lambda: f"TCP port {GATE_PORT}" in output_of(gated, primary.name, "redis-ha"),
            30,
            "the status names the port",
        )
        wait_finding(gated, primary.name, "gate-port-blocked", state="down")
        assert str(GATE_PORT) in wait_finding(gated, primary.name, "gate-unreachable", "check")["remedy"]
    finally:
        for node in gated.lab.nodes:
            node.run("nft delete table inet gate")


def test_without_replicas_the_status_is_down_and_its_command_resumes_writes(gated):
    primary = gated.promoted()
    first, second = others(gated, primary)
    with in_standby(gated, first), in_standby(gated, second):
        finding = wait_finding(gated, primary, "synchronous-replicas-missing", state="down")
        wait_finding(gated, primary, "sentinel-degraded")
        gated.settle()
        assert [(one["id"], one["caused_by"]) for one in report(gated, primary)["findings"]] == [
            ("node-standby", None),
            ("node-standby", None),
            (finding["id"], "node-standby"),
            ("sentinel-degraded", "node-standby"),
        ]
        assert [remedy_commands(finding, "Alternative", tool) for tool in TOOLS] == [[TURN_OFF]] * 2
        gated.node(primary).run(TURN_OFF, timeout=90)
        assert gated.via_vip_retrying("SET", "resumed", "1") == "OK"


def test_an_occupied_gate_port_is_refused_and_reported(gated):
    primary = gated.node(gated.promoted())
    gated.pcs("resource", "update", "redis", "synchronous=false", "gate_only=false")
    gated.wait(lambda: not gated.processes(primary.name, "redis-gate"), 60, "the gate has stopped")
    with in_background(primary, f"redis-server --bind {primary.address} --port {GATE_PORT} --save '' --dir /tmp"):
        gated.wait(
            lambda: "is in use" in output_of(gated, primary.name, "redis-ha setup --synchronous 2>&1"),
            30,
            "setup refuses the port",
        )
        gated.pcs("resource", "update", "redis", "synchronous=true")
        gated.wait_promoted_elsewhere(primary.name, 90)
        finding = wait_finding(gated, "n1", "gate-failed", on=primary.name, state="degraded")
        assert str(GATE_PORT) in finding["text"]
        assert "redis-gate" in output_of(gated, "n1", "redis-ha history")
        assert "redis-gate" in output_of(gated, "n1", f"redis-ha switchover {primary.name} 2>&1")


def test_replicas_that_lag_are_the_leading_cause(gated):
    primary, replicas = gated.promoted(), gated.replicas()
    rule = f"ip saddr {gated.host_of(primary)} tcp sport {SERVER_PORT} meta length gt 1000 drop;"
    table = f"table inet lag {{\nchain input {{ type filter hook input priority 0; {rule} }}\n}}\n"
    for name in replicas:
        gated.node(name).run(["nft", "-f", "-"], input=table)
    try:
        gated.redis(primary, "SET", "large", "x" * 5000)
        gated.wait(
            lambda: {"synchronous-stalled", "synchronous-replicas-missing"} & set(finding_ids(gated, primary)[:1]),
            30,
            "the status names the replicas first",
        )
    finally:
        for name in replicas:
            gated.node(name).run("nft delete table inet lag")


def test_a_rolling_restart_keeps_the_mode(gated):
    gated.node("n1").run("redis-ha restart", timeout=300)
    wait_mode(gated, "on")


def test_a_restore_keeps_the_mode(gated):
    assert_round_trip(gated)
    wait_mode(gated, "on")


def test_restart_keeps_the_last_confirming_replica(gated):
    primary = gated.promoted()
    absent, last = others(gated, primary)
    run_id = gated.run_id(last)
    gated.pcs("property", "set", "stonith-action=off")
    with powered_off(gated, absent):
        wait_finding(gated, primary, "node-offline", on=absent)
        for name in (last, primary):
            refusal = gated.node(primary).run(["redis-ha", "restart", name], check=False, timeout=120)
            assert refusal.returncode == 1 and TURN_OFF in refusal.stderr
    assert (gated.run_id(last), gated.promoted()) == (run_id, primary)
    gated.node(primary).run("pcs property set stonith-action=")
    gated.lab.wait_online()

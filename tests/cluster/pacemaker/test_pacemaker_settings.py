# SPDX-License-Identifier: GPL-2.0-or-later
"""Pacemaker's configuration is respected when the primary fails: order constraints, on-fail, the fail count
and alerts. All tests share one cluster, which is built as README describes.
"""

import json
import time

import pytest

from bench.with_address import Readme
from cluster.helpers.early_promotion import scheduler_frozen, wait_early_promotion, wait_successor_scheduled
from cluster.helpers.example import WATCH_LOG
from cluster.helpers.labs import new_lab
from cluster.helpers.status_screen import ACTION, finding_ids, remedy
from cluster.helpers.terminal import run_as_printed

OPEN, WAITING, ALERTS = "/run/gate-is-open", "/run/gate-is-waiting", "/tmp/alerts"

# The start and stop of this resource agent block until the test opens the gate on that node.
GATE_AGENT = f"""#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE.state
pass() {{
    [ "$OCF_RESKEY_blocks" = "$1" ] || return 0
    until [ -e {OPEN} ]; do touch {WAITING}; sleep 0.1; done
}}
case $1 in
start) pass start; touch "$state" ;;
stop) pass stop; rm -f "$state" ;;
monitor) [ -e "$state" ] || exit 7 ;;
meta-data) echo '<resource-agent name="gate"><version>1.0</version>
    <parameters><parameter name="blocks"><content type="string"/></parameter></parameters>
    <actions><action name="start" timeout="120s"/><action name="stop" timeout="120s"/></actions>
    </resource-agent>' ;;
esac
"""
ALERT_AGENT = f"""#!/bin/sh
[ "$CRM_alert_rsc $CRM_alert_task $CRM_alert_status" = "redis monitor 0" ] || exit 0
[ "$CRM_alert_interval" != 0 ] && [ "$CRM_alert_rc" != "$CRM_alert_target_rc" ] || exit 0
echo "$CRM_alert_rc" >>{ALERTS}
"""
NO_OP_DEFAULTS = "cibadmin --replace --xml-text '<op_defaults/>'"
FAST_MONITOR = "//primitive[@id='redis']//op[@name='monitor' and @interval='1s']"
DEEP_MONITOR = "//primitive[@id='redis']//op[@name='monitor' and @interval='15s']"


@pytest.fixture(scope="module")
def _readme(pytestconfig, tmp_path_factory):
    with new_lab(pytestconfig, "settings") as lab:
        system = Readme(lab, tmp_path_factory.mktemp("settings") / "example")
        for node in lab.nodes:
            node.write("/usr/lib/ocf/resource.d/test/gate", GATE_AGENT, 0o755)
            node.write("/usr/local/bin/record-alert", ALERT_AGENT, 0o755)
        system.deploy()
        lab.nodes[0].run("pcs alert create path=/usr/local/bin/record-alert")
        lab.nodes[0].run("cibadmin --modify --allow-create --scope configuration --xml-text '<op_defaults/>'")
        yield system


@pytest.fixture
def readme(_readme):
    """Provides the healthy cluster, and restores its configuration after the test."""
    cluster = _readme.cluster
    on_all(cluster, f"rm -f {ALERTS} {WAITING} /run/redis-ha/redis/redis/crashes; touch {OPEN}")
    yield cluster
    on_all(cluster, f"touch {OPEN}")
    first = cluster.lab.nodes_on()[0]
    first.run(NO_OP_DEFAULTS)
    first.run("cibadmin --replace --scope constraints --xml-pipe", input=cluster.baseline["constraints"])
    _readme.restore()


def on_all(cluster, command):
    for node in cluster.lab.nodes_on():
        node.run(command)


def run(cluster, *commands):
    for command in commands:
        cluster.lab.nodes_on()[0].run(command, timeout=90)


def exists(cluster, node, path):
    return cluster.node(node).run(["test", "-e", path], check=False).returncode == 0


def primaries(cluster, excluding):
    return [
        node.name
        for node in cluster.lab.nodes_on()
        if node.name != excluding and cluster.info(node.name)["role"] == "master"
    ]


def fail_count(cluster, node):
    output = cluster.node(node).output(["crm_failcount", "--query", "--resource", "redis", "--node", node])
    return int(output.rpartition("value=")[2])


def alerts(cluster, node):
    """Returns the exit codes of the failed monitors for which the alert agent has run on a node."""
    return cluster.node(node).run(["cat", ALERTS], check=False).stdout.split()


def status(cluster):
    return json.loads(cluster.lab.nodes_on()[0].run("redis-ha --json", check=False).stdout)


def crash(cluster, node):
    cluster.kill_redis(node)


def hang(cluster, node):
    cluster.kill_redis(node, "STOP")


def switch_over(cluster, node):
    cluster.node(node).popen(["sh", "-c", "redis-ha switchover >/dev/null 2>&1"])


# ---- order constraints ----


def gate(name, blocks):
    return [
        f"pcs resource create {name} ocf:test:gate blocks={blocks} --force op start timeout=120s stop timeout=120s",
        f"pcs constraint colocation add {name} with Promoted redis-clone",
    ]


ORDERS = {
    "direct": [*gate("gate", "start"), "pcs constraint order start gate then promote redis-clone"],
    "before-demote": [*gate("gate", "stop"), "pcs constraint order promote redis-clone then start gate"],
    "optional-set": [
        *gate("gate", "start"),
        "pcs constraint order set gate action=start set redis-clone action=promote"
        " setoptions kind=Optional symmetrical=false",
    ],
}


@pytest.mark.parametrize(
    "order, fault",
    [("direct", crash), ("direct", switch_over), ("before-demote", crash), ("optional-set", crash)],
)
def test_no_successor_accepts_writes_before_an_action_that_is_ordered_first(readme, order, fault):
    run(readme, *ORDERS[order])
    readme.settle()
    old = wait_successor_scheduled(readme)
    on_all(readme, f"rm {OPEN}")
    fault(readme, old)

    def is_blocked():
        return any(exists(readme, node.name, WAITING) for node in readme.lab.nodes)

    readme.wait(lambda: is_blocked() or primaries(readme, excluding=old), 60, "Pacemaker has reached the gate")
    wait_until_quiet(readme)
    assert primaries(readme, excluding=old) == []
    on_all(readme, f"touch {OPEN}")
    readme.wait_promoted_elsewhere(old, 60)


def wait_until_quiet(cluster):
    """Waits until the CIB stops changing, so that Pacemaker and redis-watch have done what they can."""
    last = {"version": None, "since": 0.0}

    def is_quiet():
        version = cluster.lab.nodes_on()[0].output(["cibadmin", "--query", "--no-children"])
        if version != last["version"]:
            last.update(version=version, since=time.monotonic())
        return time.monotonic() > last["since"] + 3

    cluster.wait(is_quiet, 90, "the CIB does not change", every=0.5)


def assert_promoted_early(cluster, fault=crash):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        fault(cluster, old)
        new = wait_early_promotion(cluster, old)
    assert cluster.wait_promoted_elsewhere(old) == new
    return old


def test_an_action_that_is_ordered_after_the_promotion_allows_early_promotion(readme):
    """These are the constraints of the smallest example. There the role moves before the monitor can
    report the crash, so the crash is counted afterwards."""
    run(readme, *gate("gate", "nothing"), "pcs constraint order promote redis-clone then start gate symmetrical=false")
    readme.settle()
    old = assert_promoted_early(readme)
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the crash is counted and alerted")
    pids = readme.server_processes()
    readme.wait(lambda: status(readme)["state"] == "ok", 30, "the status is OK")
    wait_until_quiet(readme)
    assert (fail_count(readme, old), readme.server_processes()) == (1, pids)


def test_the_score_is_not_delayed_if_no_replica_can_be_promoted_early(readme):
    """The constraints name a tag, so only the transition graph shows that they concern Redis."""
    run(readme, gate("gate", "nothing")[0], "pcs tag create database redis-clone")
    create = "cibadmin --create --scope constraints --xml-text"
    run(
        readme,
        f"""{create} '<rsc_colocation id="place" rsc="gate" with-rsc="database" with-rsc-role="Promoted"
                                              score="INFINITY"/>'""",
    )
    readme.settle()  # If the gate moved after the order exists, Pacemaker would repeat the promotion.
    run(readme, f"""{create} '<rsc_order id="first" first="gate" then="database" then-action="promote"/>'""")
    readme.settle()
    old = wait_successor_scheduled(readme)
    timeout = "no monitor has reported the failure in time"
    before = readme.log_lines_by_node(WATCH_LOG, timeout)
    crash(readme, old)
    readme.wait_promoted_elsewhere(old)
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the crash is counted and alerted")
    after = readme.log_lines_by_node(WATCH_LOG, timeout)
    run(readme, "pcs constraint delete place first", "pcs tag delete database")
    assert after == before


# ---- early_promotion ----


def test_early_promotion_is_switched_off_and_on_in_a_running_cluster(readme):
    def configure(value):
        pids = readme.server_processes()
        before = readme.log_lines_by_node(WATCH_LOG, f"early_promotion {value}")
        readme.pcs("resource", "update", "redis", f"early_promotion={value}", "--force")
        readme.wait(
            lambda: all(
                len(lines) > len(before[node])
                for node, lines in readme.log_lines_by_node(WATCH_LOG, f"early_promotion {value}").items()
            ),
            30,
            "every watch has reloaded the parameter",
        )
        readme.settle()
        assert readme.server_processes() == pids

    configure("false")
    old = wait_successor_scheduled(readme)
    with scheduler_frozen(readme):
        crash(readme, old)
        readme.wait(
            lambda: any(readme.log_lines_by_node(WATCH_LOG, "early_promotion is false").values()),
            30,
            "the successor has decided to wait",
        )
        assert primaries(readme, excluding=old) == []
    readme.wait_promoted_elsewhere(old)
    readme.wait_healthy()
    configure("true")
    assert_promoted_early(readme)


# ---- on-fail ----


def edit_monitor(cluster, path, attribute="", children=""):
    """Replaces on-fail=demote of a monitor with that attribute, and adds child elements."""
    first = cluster.lab.nodes_on()[0]
    xml = first.output(["cibadmin", "--query", "--xpath", path]).replace('on-fail="demote"', attribute)
    xml = xml.removesuffix("/>") + ">" if xml.endswith("/>") else xml.removesuffix("</op>")
    first.run(["cibadmin", "--replace", "--xml-text", f"{xml}{children}</op>"])


def set_in_op(cluster, value):
    edit_monitor(cluster, FAST_MONITOR, f'on-fail="{value}"')


def set_in_meta_attributes(cluster, value):
    edit_monitor(
        cluster,
        FAST_MONITOR,
        children=f'<meta_attributes id="meta"><nvpair id="meta-on-fail" name="on-fail"'
        f' value="{value}"/></meta_attributes>',
    )


def set_in_op_defaults(cluster, value):
    edit_monitor(cluster, FAST_MONITOR)
    rule = "resource ocf:redis-ha:redis and op monitor"
    run(cluster, f"pcs resource op defaults set create meta on-fail={value} rule {rule}")


@pytest.mark.parametrize(
    "configure, value, fault",
    [(set_in_op_defaults, "block", hang), (set_in_meta_attributes, "block", crash)],
)
def test_nothing_is_recovered_until_the_operator_acts(readme, configure, value, fault):
    readme.via_vip_retrying("SET", "kept", value)
    readme.wait_replicated()
    old = readme.wait_healthy()
    configure(readme, value)
    fault(readme, old)
    readme.wait(
        lambda: fail_count(readme, old) or primaries(readme, excluding=old), 60, "Pacemaker has seen the failure"
    )
    wait_until_quiet(readme)
    assert (primaries(readme, excluding=old), readme.promoted()) == ([], old)
    assert "9" in alerts(readme, old)
    screen = readme.node(old).run("redis-ha", check=False).stdout
    assert finding_ids(screen)[0] == "recovery-blocked" and "SIGSTOP" in screen
    commands = remedy(screen, ACTION, "recovery-blocked")
    assert commands == ["pcs resource cleanup redis"]
    if fault is hang:
        readme.signal(old, "redis-server")  # Otherwise the probe fails too, and op_defaults blocks again.
    run_as_printed(readme, commands, old)
    readme.wait_healthy()
    assert readme.via_vip_retrying("GET", "kept") == value


@pytest.mark.parametrize("fault", [crash, hang])
def test_on_fail_ignore_lets_pacemaker_move_the_role(readme, fault):
    set_in_op(readme, "ignore")
    readme.settle()
    old = readme.wait_healthy()
    refusal = "neither demote nor restart"
    before = readme.log_lines_by_node(WATCH_LOG, refusal)
    fault(readme, old)
    new = readme.wait_promoted_elsewhere(old, 60)
    assert len(readme.log_lines_by_node(WATCH_LOG, refusal)[new]) > len(before[new])
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the failure is counted and alerted")
    assert readme.wait_healthy() == new


def test_on_fail_stop_stops_redis(readme):
    old = readme.wait_healthy()
    set_in_op(readme, "stop")
    crash(readme, old)
    readme.wait(lambda: not readme.roles(), 60, "Redis is stopped on all nodes")


def test_on_fail_fence_fences_the_node_before_the_promotion(readme):
    """Fast failover is turned off, because Pacemaker does not wait for any fencing with requires=quorum."""
    run(readme, "pcs resource meta redis requires=")
    old = readme.wait_healthy()
    set_in_op(readme, "fence")
    crash(readme, old)
    readme.wait(lambda: primaries(readme, excluding=old), 90, "another server is the primary")
    assert readme.was_fenced(old)
    readme.lab.wait_online()


def test_on_fail_restart_allows_early_promotion(readme):
    edit_monitor(readme, FAST_MONITOR)
    edit_monitor(readme, DEEP_MONITOR, 'on-fail="restart"')
    old = assert_promoted_early(readme)
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the crash is counted and alerted")


# ---- the fail count and alerts ----


@pytest.mark.parametrize("fault", [crash, hang])
def test_a_failure_is_counted_once_and_disturbs_nothing(readme, fault):
    old = wait_successor_scheduled(readme)
    fault(readme, old)
    new = wait_early_promotion(readme, old)
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the failure is counted and alerted")
    assert readme.wait_healthy() == new
    pids = readme.server_processes()
    wait_until_quiet(readme)
    assert (fail_count(readme, old), status(readme)["state"]) == (1, "ok")
    assert "9" in alerts(readme, old)
    assert "[past-failure]" not in readme.node(old).run("redis-ha check", check=False).stdout
    for target in (old, new, old):
        readme.node(old).run(["redis-ha", "switchover", target])
        assert readme.wait_healthy() == target
    assert readme.server_processes() == pids


def test_the_commands_need_no_cleanup_after_a_crash(readme):
    def crash_primary():
        old = wait_successor_scheduled(readme)
        count = fail_count(readme, old)
        crash(readme, old)
        readme.wait(lambda: fail_count(readme, old) > count, 30, "the crash is counted")
        readme.wait(lambda: status(readme)["state"] == "ok", 30, "the status is OK")
        return readme.node(old)

    def findings():
        result = readme.lab.nodes[0].run("redis-ha check", check=False)
        return result.returncode, sorted(line for line in result.stdout.splitlines() if "cleanup" in line)

    readme.via_vip_retrying("SET", "state", "saved")
    readme.wait_replicated()
    before = findings()
    node = crash_primary()
    assert findings() == before
    node.run("mkdir -p /tmp/backups && redis-ha backup /tmp/backups", timeout=90)
    node.run(["redis-ha", "switchover", node.name], timeout=90)
    readme.via_vip_retrying("SET", "state", "changed")
    node.run("redis-ha restore /tmp/backups/*.rdb", input="restore\n", timeout=180)
    assert readme.via_vip_retrying("GET", "state") == "saved"
    crash_primary().run("redis-ha restart", input="restart\n", timeout=240)
    readme.wait(lambda: status(readme)["state"] == "ok", 30, "the status is OK")


def test_a_recovered_crash_is_not_given_as_the_cause_of_a_later_stop(readme):
    old = wait_successor_scheduled(readme)
    crash(readme, old)
    readme.wait(lambda: "9" in alerts(readme, old), 30, "the monitor has reported the crash")
    new = readme.wait_healthy()
    run(readme, f"pcs resource ban redis-clone {old}")
    readme.wait(lambda: old not in readme.roles(), 60, f"Redis has stopped on {old}")
    readme.settle()
    for command in ("redis-ha", "redis-ha check"):
        output = readme.node(new).run(command, check=False).stdout
        assert "placement-constrained" in output and "redis-failed" not in output


def test_an_earlier_degraded_result_does_not_swallow_the_alert(readme):
    edit_monitor(readme, FAST_MONITOR)
    readme.settle()
    old = wait_successor_scheduled(readme)
    # A replica that is promoted while it is degraded leaves such an entry for its Unpromoted monitor.
    readme.node(old).run("for s in $(seq 20); do echo reason=${s}000:earlier; done >>/run/redis-ha/redis/redis/actions")
    crash(readme, old)
    readme.wait(lambda: fail_count(readme, old) and alerts(readme, old), 30, "the crash is counted and alerted")
    history = "//lrm_rsc_op[contains(@exit-reason, 'crashed or hung')]"
    readme.wait(
        lambda: readme.node(old).run(["cibadmin", "--query", "--xpath", history], check=False).returncode == 0,
        30,
        "Pacemaker has recorded the reason",
    )
    assert fail_count(readme, old) == 1


def test_the_failure_expires_without_a_restart(readme):
    readme.pcs("resource", "meta", "redis-clone", "failure-timeout=10s")
    old = wait_successor_scheduled(readme)
    crash(readme, old)
    readme.wait(lambda: fail_count(readme, old), 30, "the crash is counted")
    new, pids = readme.wait_healthy(), readme.server_processes()
    readme.wait(lambda: not fail_count(readme, old), 60, "the failure has expired")
    readme.settle()
    assert (readme.promoted(), readme.server_processes()) == (new, pids)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Every remedy that redis-ha prints while there is no primary is run exactly as printed. Afterwards clients must be
able to write, and every server must have all data, except for a loss that the remedy announced.
test_force_promote.py covers the remedy for lost files.

        n1 --- n2 --- n3      n1 is the primary, with 200 keys, when the fault is injected
"""

import re

import pytest

from cluster.helpers import findings
from cluster.helpers.data_files import DAMAGE, hide_data_dir, restore_data_dir
from cluster.helpers.faults import block_replication
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import PORT, Layout, write_confirmed
from cluster.helpers.operator_session import Operator
from cluster.helpers.outages import (
    assert_serves,
    grow_to,
    power_cycle_all,
    save,
    start_empty,
    start_with_different_origins,
    wait_offset_persisted,
    wait_reason,
)
from cluster.helpers.setup_steps import run_with_fake_ssh
from cluster.helpers.status_screen import ACTION, ALTERNATIVE, finding_ids, remedy, wait_for_screen
from cluster.helpers.terminal import run_as_printed
from cluster.helpers.users import ADMIN

pytestmark = pytest.mark.profiles("standard")

KEYS = 200
BOTH = pytest.mark.parametrize("label", [ACTION, ALTERNATIVE])
AWAITED = "newest-data-unavailable"


def follow_advice(cluster, label, finding, *texts):
    """Waits until redis-ha on n2 reports an outage with this finding and these texts, and runs its remedy."""
    screen = wait_for_screen(cluster, "n2", finding, "DOWN", *texts)
    return run_as_printed(cluster, remedy(screen, label, finding))


def force_as_advised(cluster, label, target, keys, finding, *texts):
    output = follow_advice(cluster, label, finding, f"{target} has the most data ({keys} key", *texts)
    assert f"promotes {target} with {keys} key" in output
    cluster.wait(lambda: cluster.promoted() == target, 30, f"{target} is promoted")
    assert int(cluster.via_vip_retrying("DBSIZE")) == keys
    return output


def fill(cluster):
    cluster.move_primary_to("n1")
    start_empty(cluster)
    grow_to(cluster, KEYS)
    return cluster


@pytest.fixture
def filled(unfenced):
    return fill(unfenced)


def power_on(cluster, *names):
    for name in names:
        cluster.node(name).power_on()
    cluster.lab.wait_online([node.name for node in cluster.lab.nodes_on()])


def lose_power_with_newer_data_on_n1(cluster, keys_on_n1):
    """All nodes are off afterwards. The files of n2 and n3 have KEYS keys."""
    for name in ("n3", "n2"):  # The Sentinels' messages advance the offset, and n3 must not be ahead.
        cluster.redis(name, "SAVE")
    grow_to(cluster, keys_on_n1)
    save(cluster, "n1")
    for name in ("n2", "n3", "n1"):
        cluster.node(name).power_off()


def wait_for_n1(cluster):
    """n2 and n3 have restarted, and wait for n1, which is off and has 100 keys more."""
    lose_power_with_newer_data_on_n1(cluster, KEYS + 100)
    power_on(cluster, "n2", "n3")
    wait_for_screen(cluster, "n2", AWAITED, "waiting for n1,", "s left.")


# Pacemaker does not promote a server.


@pytest.mark.release
def test_redis_is_disabled(filled):
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    assert [name for name in filled.names if filled.processes(name, "redis-server")] == []
    follow_advice(filled, ACTION, "redis-disabled")
    assert_serves(filled, KEYS)


UNMANAGED = {
    "cluster-maintenance": "property set maintenance-mode=true",
    "node-maintenance": "node maintenance n1",
    "resource-maintenance": "resource meta redis-clone maintenance=true",
    "resource-unmanaged": "resource unmanage redis-clone",
}


def crash_unmanaged_primary(cluster, finding):
    cluster.cleanup()  # See Cluster.maintenance().
    cluster.settle()
    cluster.pcs(*UNMANAGED[finding].split())
    cluster.settle()
    cluster.kill_redis("n1")


@pytest.mark.parametrize("finding", UNMANAGED)
def test_the_primary_crashes_while_it_is_not_managed(filled, finding):
    crash_unmanaged_primary(filled, finding)
    if finding == "cluster-maintenance":
        Operator(filled).wait_for_sample("n1", "No primary: Pacemaker does not promote")
    follow_advice(filled, ACTION, finding, "No primary")
    assert_serves(filled, KEYS)


def test_the_fence_device_is_disabled(cluster):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    wait_for_screen(cluster, "n2", "fence-device-disabled", "DEGRADED", "fence-lab is disabled")
    cluster.node("n1").power_off()
    cluster.wait(lambda: cluster.crm_mon().findall(".//fence_event[@status='failed']"), 60, "fencing has failed")
    follow_advice(cluster, ACTION, "fencing-failed", "n1 cannot be fenced.", "fence device fence-lab is disabled.")
    cluster.wait_promoted_elsewhere("n1", 120)
    wait_for_screen(cluster, "n2", None, "Clients can write")
    cluster.lab.wait_online(["n1", "n2", "n3"])
    assert_serves(cluster, KEYS)


@BOTH
def test_redis_depends_on_a_disabled_resource(filled, label):
    filled.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy")
    filled.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "shop")
    filled.wait_healthy()
    filled.pcs("resource", "disable", "shop")
    follow_advice(filled, label, "dependency-stopped", "redis-clone depend on shop")
    assert_serves(filled, KEYS)
    filled.pcs("resource", "delete", "shop", "--force")


def crash_primary_colocated_with_anchor(cluster):
    cluster.pcs("resource", "create", "anchor", "ocf:pacemaker:Dummy")
    cluster.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "anchor")
    cluster.settle()
    cluster.kill_redis(cluster.wait_healthy())


def test_the_primary_is_colocated_with_a_resource_that_does_not_move(filled):
    crash_primary_colocated_with_anchor(filled)
    follow_advice(filled, ACTION, "promotion-constrained", "pcs constraint colocation add")
    assert_serves(filled, KEYS)
    filled.pcs("resource", "delete", "anchor", "--force")


@BOTH
def test_a_rule_requires_a_host_that_is_gone(filled, label):
    gone = filled.node("n1").address.removesuffix("1") + "77"
    filled.pcs(
        "resource", "create", "ping", "ocf:pacemaker:ping", f"host_list={gone}", "dampen=1s", "attempts=1", "clone"
    )
    filled.pcs(*"constraint location redis-clone rule id=guard role=Promoted score=-INFINITY pingd lt 1".split())
    screen = wait_for_screen(filled, "n2", "ping-target-unreachable", "DOWN", gone, "host_list=HOST")
    commands = remedy(screen, label, "ping-target-unreachable")
    run_as_printed(filled, [command.replace("HOST", filled.lab.client.address) for command in commands])
    assert_serves(filled, KEYS)
    filled.node("n1").run("pcs constraint delete guard; pcs resource delete ping --force")


def test_all_nodes_are_in_standby(filled):
    filled.pcs("node", "standby", "--all", "--wait=80")
    follow_advice(filled, ACTION, "all-nodes-standby")
    assert_serves(filled, KEYS)


def test_the_cluster_is_stopped(filled):
    for name in ("n3", "n2", "n1"):
        filled.node(name).cluster_stop(120)
    for name in ("n1", "n2", "n3"):
        status = wait_for_screen(filled, name, "cluster-stopped", "systemctl start corosync pacemaker")
        run_as_printed(filled, remedy(status, ACTION, "cluster-stopped"), name)
    assert_serves(filled, KEYS)

    def is_ok():
        state = findings.report(filled, "n1", "status")["state"]
        assert state != "down", "clients can write"
        return state == "ok"

    # The alternative is the status on n1, which follows HAProxy's start only once the nodes agree on it.
    filled.wait(is_ok, 30, "the state is OK")
    run_with_fake_ssh(filled.lab, "n3", *remedy(status, ALTERNATIVE))


def test_the_primary_fails_with_on_fail_block(filled):
    monitor = "//primitive[@id='redis']//op[@name='monitor' and @role='Promoted']"
    before = filled.node("n1").output(["cibadmin", "--query", "--xpath", f"({monitor})[1]"])
    blocking = re.sub(r' on-fail="\w+"', "", before).replace("<op ", '<op on-fail="block" ')
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", blocking])
    filled.settle()
    filled.kill_redis("n1")
    follow_advice(filled, ACTION, "recovery-blocked", "primary on n1", "on-fail is block")
    assert_serves(filled, KEYS)
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", before])


def end_standby_as_advised(cluster, *options):
    status = wait_for_screen(cluster, "n2", "node-standby", "n1 is in standby", options=options)
    cluster.settle()
    run_as_printed(cluster, remedy(status, ACTION, "node-standby"))
    assert cluster.crm_mon().find("nodes/node[@name='n1']").get("standby") == "false"
    assert_serves(cluster, KEYS)


@pytest.mark.parametrize("tool", ["--pcs", "--crmsh"])
def test_the_primary_fails_with_on_fail_standby(filled, tool):
    monitor = "//primitive[@id='redis']//op[@name='monitor' and @role='Promoted']"
    before = filled.node("n1").output(["cibadmin", "--query", "--xpath", f"({monitor})[1]"])
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", before.replace('"demote"', '"standby"')])
    filled.settle()
    filled.kill_redis("n1")
    filled.wait_promoted_elsewhere("n1", 60)
    filled.wait(lambda: "n1" not in filled.roles("haproxy-clone"), 30, "HAProxy has left n1 too")
    assert filled.crm_mon().find("nodes/node[@name='n1']").get("standby_onfail") == "true"
    end_standby_as_advised(filled, tool)
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", before])


def test_another_service_has_put_a_node_in_standby(filled):
    """An operator has done so too."""
    filled.pcs(
        *"resource create shop ocf:pacemaker:Dummy state=/run/shop op monitor interval=1s on-fail=standby".split()
    )
    filled.pcs("constraint", "location", "shop", "prefers", "n1")
    filled.settle()
    filled.node("n1").run("rm /run/shop")
    wait_for_screen(filled, "n2", "node-standby")
    filled.pcs("node", "standby", "n1")
    end_standby_as_advised(filled)
    filled.pcs("resource", "delete", "shop", "--force")


def test_a_node_is_in_standby_until_its_next_reboot(filled):
    filled.node("n2").run("crm_standby --node n1 --lifetime reboot --update on")
    end_standby_as_advised(filled)


def test_pacemaker_does_not_respond(filled):
    """The command only helps with the diagnosis, and must not change the data."""
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    filled.signal("n2", "pacemaker-based", "STOP")
    try:
        status = wait_for_screen(filled, "n2", "pacemaker-unresponsive", "systemctl status pacemaker")
        assert "active" in run_as_printed(filled, remedy(status, ACTION, "pacemaker-unresponsive"))
    finally:
        filled.signal("n2", "pacemaker-based", "CONT")
    follow_advice(filled, ACTION, "redis-disabled")
    assert_serves(filled, KEYS)


@pytest.mark.parametrize(
    "cause, finding",
    [
        ("pcs node standby --all --wait=80", "all-nodes-standby"),
        (
            "pcs resource ban redis-clone n2 --promoted; pcs resource ban redis-clone n3 --promoted;"
            " pcs resource ban redis-clone n1 --promoted",
            "leftover-constraint",
        ),
        ("pcs property set maintenance-mode=true", "cluster-maintenance"),
    ],
    ids=["standby", "banned", "maintenance"],
)
def test_the_remedies_of_check(filled, cause, finding):
    def remedies():
        output = filled.node("n2").run("redis-ha check", check=False).stdout
        print(output)
        commands = re.findall(r"^ +(pcs (?:node unstandby|resource clear|property set maint).*)", output, re.M)
        return f"[{finding}]" in output and commands

    filled.settle()
    filled.node("n1").run(cause, timeout=120)
    if "maintenance" in cause:
        filled.settle()
        filled.kill_redis("n1")
    wait_for_screen(filled, "n2", None, "DOWN")
    run_as_printed(filled, filled.wait(remedies, 60, "check names the cause"))
    assert_serves(filled, KEYS)


# The same remedies, for operators who use crmsh.


def follow_crmsh_advice(cluster, finding, label=ACTION):
    screen = wait_for_screen(cluster, "n2", finding, "DOWN", options=["--crmsh"])
    commands = remedy(screen, label, finding)
    assert "pcs" not in screen.split() and all(command.startswith("crm ") for command in commands)
    run_as_printed(cluster, commands)


@pytest.mark.parametrize("finding", UNMANAGED)
def test_crmsh_ends_maintenance(filled, finding):
    crash_unmanaged_primary(filled, finding)
    follow_crmsh_advice(filled, finding)
    assert_serves(filled, KEYS)


def test_crmsh_ends_the_standby_of_all_nodes(filled):
    filled.pcs("node", "standby", "--all", "--wait=80")
    follow_crmsh_advice(filled, "all-nodes-standby")
    assert_serves(filled, KEYS)


def test_crmsh_replaces_a_constraint_that_prevents_the_promotion(filled):
    crash_primary_colocated_with_anchor(filled)
    follow_crmsh_advice(filled, "promotion-constrained")
    assert_serves(filled, KEYS)
    locate = "crm_resource --locate --quiet --resource anchor"
    filled.wait(lambda: filled.node("n1").output(locate) == filled.promoted(), 60, "the resource runs with the primary")
    filled.pcs("resource", "delete", "anchor", "--force")


@BOTH
def test_crmsh_resolves_a_failed_fencing(cluster, label):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    cluster.node("n1").power_off()
    follow_crmsh_advice(cluster, "fencing-failed", label)
    cluster.wait_promoted_elsewhere("n1", 120)
    cluster.pcs("stonith", "enable", "fence-lab")
    if label == ALTERNATIVE:
        cluster.node("n1").power_on()
    cluster.lab.wait_online(["n1", "n2", "n3"])
    assert_serves(cluster, KEYS)


@pytest.mark.parametrize(
    "cause, finding",
    [
        ("pcs resource ban redis-clone n3 --promoted", "leftover-constraint"),
        ("pcs resource update redis op promote on-fail=restart timeout=30s", "promote-failure-restarts"),
    ],
    ids=["constraint", "operation"],
)
def test_crmsh_resolves_a_finding_of_check(filled, cause, finding):
    filled.node("n1").run(cause)
    run_as_printed(
        filled, findings.remedy_commands(findings.wait_finding(filled, "n2", finding, "check"), tool="crmsh")
    )
    assert finding not in findings.finding_ids(filled, "n2", "check")
    assert_serves(filled, KEYS)


def test_a_refusal_names_crmsh_where_pcs_is_not_installed(cluster):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    cluster.node("n1").power_off()
    wait_for_screen(cluster, "n2", "fencing-failed")
    refusal = cluster.node("n2").run("mv /usr/sbin/pcs /tmp; redis-ha force-promote n2; mv /tmp/pcs /usr/sbin")
    command = refusal.stderr.splitlines()[-1].strip()
    assert command.startswith("crm ")
    run_as_printed(cluster, [command])
    cluster.wait_promoted_elsewhere("n1", 120)
    cluster.pcs("stonith", "enable", "fence-lab")
    power_on(cluster, "n1")
    assert_serves(cluster, KEYS)


# The newest data is on a node that does not run Redis.


@pytest.mark.parametrize(
    "cause, finding, text",
    [
        ("resource ban redis-clone n1", "placement-constrained", "Constraints keep redis-clone off n1."),
        ("node standby n1", "node-standby", "n1 is in standby."),
    ],
    ids=["banned", "standby"],
)
def test_the_awaited_node_may_not_run_redis(filled, cause, finding, text):
    wait_for_n1(filled)
    wait_reason(filled, "n2", "start n1,")
    filled.pcs(*cause.split())
    power_on(filled, "n1")
    wait_reason(filled, "n2", "start Redis on n1,")
    follow_advice(filled, ACTION, finding, text)
    assert_serves(filled, KEYS + 100)


def test_pacemaker_does_not_run_on_the_awaited_node(filled):
    filled.node("n1").run("systemctl disable pacemaker")
    wait_for_n1(filled)
    filled.node("n1").power_on()
    status = wait_for_screen(filled, "n2", "node-without-pacemaker", "Pacemaker is not running on n1")
    run_as_printed(filled, remedy(status, ACTION, "node-without-pacemaker"), "n1")
    filled.node("n1").run("systemctl enable pacemaker")
    assert_serves(filled, KEYS + 100)


def test_the_awaited_node_is_shutting_down(filled):
    """A slow resource keeps n1 in that state. Redis has stopped there with data that the others lack."""
    filled.pcs(
        *"resource create slow ocf:heartbeat:Delay startdelay=0 mondelay=0 stopdelay=25".split(),
        "op",
        "stop",
        "timeout=60s",
    )
    filled.pcs("constraint", "location", "slow", "prefers", "n1")
    wait_for_n1(filled)
    filled.pcs("resource", "ban", "redis-clone", "n1")
    power_on(filled, "n1")
    filled.settle()
    with filled.node("n1").popen(["systemctl", "stop", "pacemaker"]):
        status = wait_for_screen(filled, "n2", "node-without-pacemaker", "shutting down on n1")
    filled.node("n2").run("pcs resource clear redis-clone")
    run_as_printed(filled, remedy(status, ACTION, "node-without-pacemaker"), "n1")
    assert_serves(filled, KEYS + 100)
    filled.pcs("resource", "delete", "slow", "--force")


def test_the_awaited_node_is_unhealthy(filled):
    health = "crm_attribute --node n1 --name '#health-disk' --lifetime forever"
    wait_for_n1(filled)
    filled.node("n2").run(f"pcs property set node-health-strategy=migrate-on-red && {health} --update red")
    power_on(filled, "n1")
    assert "#health-disk" in follow_advice(filled, ACTION, "node-unhealthy", "The health of n1 is red")
    filled.node("n2").run(f"{health} --delete && pcs property set node-health-strategy=")
    assert_serves(filled, KEYS + 100)


def test_redis_fails_to_start_on_the_awaited_node(filled):
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    filled.node("n1").run("chmod 0 /var/lib/redis/dump.rdb")
    filled.pcs("resource", "enable", "redis-clone")
    cause = "Redis is not running on n1:", "cannot read", "/var/lib/redis/dump.rdb"
    status = wait_for_screen(filled, "n2", "redis-failed", "DOWN", *cause)
    filled.node("n1").run("chmod 660 /var/lib/redis/dump.rdb")
    run_as_printed(filled, remedy(status, ACTION, "redis-failed"))
    assert_serves(filled, KEYS)


def move_aside_as_advised(cluster, path, *options):
    """Runs the remedy for damaged files on n1, and checks that it has kept them."""

    def checksums(name):
        return cluster.node("n1").output(f"find /var/lib/redis/{name} -type f -exec cat {{}} + | cksum")

    status = wait_for_screen(cluster, "n2", "data-files-damaged", "DOWN", f"/var/lib/redis/{path}", options=options)
    assert "--fix" not in status
    damaged = checksums(path)
    run_as_printed(cluster, remedy(status, ACTION, "data-files-damaged"), "n1")
    assert checksums(f"{path}.damaged") == damaged


def test_the_rdb_file_of_the_last_primary_is_damaged_after_an_outage(filled):
    """The file is so large that Redis responds, and its start succeeds, before it gets to the wrong checksum."""
    filled.via_vip_retrying("EVAL", "for i = 1, 300000 do redis.call('SET', 'other' .. i, redis.sha1hex(i)) end", 0)
    save(filled, "n1")
    filled.wait_replicated()
    for name in ("n2", "n3"):
        save(filled, name)
    filled.node("n1").run("truncate -s -8 /var/lib/redis/dump.rdb && printf checksum >>/var/lib/redis/dump.rdb")
    power_cycle_all(filled, ("n2", "n3", "n1"))
    move_aside_as_advised(filled, "dump.rdb")
    assert_serves(filled, KEYS)
    assert filled.via_vip_retrying("EXISTS", "other300000") == "1"
    start_empty(filled)


def test_the_aof_of_the_last_primary_is_damaged(unfenced, persistence):
    persistence("AOF")
    fill(unfenced).pcs("resource", "disable", "redis-clone", "--wait=60")
    unfenced.node("n1").run("echo damaged >/var/lib/redis/appendonlydir/appendonly.aof.manifest")
    unfenced.pcs("resource", "enable", "redis-clone")
    move_aside_as_advised(unfenced, "appendonlydir", "--crmsh")
    assert_serves(unfenced, KEYS)


def test_a_damaged_file_with_the_newest_data_is_not_given_up_unasked(filled):
    lose_power_with_newer_data_on_n1(filled, KEYS + 100)
    filled.node("n1").power_on()
    filled.node("n1").run(DAMAGE["RDB"])  # Redis does not start there before the others are back.
    power_on(filled, "n2", "n3")
    cause = "Redis is not running on n1, because it cannot load its data from /var/lib/redis/"
    wait_for_screen(filled, "n2", None, "the data on n1 is damaged", "startup_wait ends", cause)
    move_aside_as_advised(filled, "dump.rdb")
    force_as_advised(
        filled, ALTERNATIVE, "n2", KEYS, "data-files-missing", "manual intervention required.", "files on n1"
    )
    assert_serves(filled, KEYS)


def test_the_awaited_node_is_permanently_lost(filled):
    """The commands that are only meant for diagnosis run first. They must change nothing."""
    wait_for_n1(filled)
    for command in ("crm_mon -1rf", "crm_mon -1A", "redis-ha check", "redis-ha status"):
        assert filled.node("n2").run(command, check=False).stdout
    assert filled.promoted() is None
    force_as_advised(filled, ALTERNATIVE, "n2", KEYS, AWAITED, "If n1 is permanently lost")
    power_on(filled, "n1")
    assert_serves(filled, KEYS)


def test_the_cluster_has_a_second_redis(filled):
    for node in filled.lab.nodes:
        node.run("install -d -o redis -g redis /var/lib/second")
        node.write("/etc/redis/second.conf", "bind *\nprotected-mode no\nport 6400\ndir /var/lib/second\n")
    filled.pcs(*"resource create second ocf:redis-ha:redis config=/etc/redis/second.conf promotable".split())
    filled.settle()
    lose_power_with_newer_data_on_n1(filled, KEYS + 100)
    power_on(filled, "n2", "n3")
    status = wait_for_screen(
        filled, "n2", AWAITED, "force-promote n2 --resource redis", options=["--resource", "redis"]
    )
    assert f"promotes n2 with {KEYS} keys" in run_as_printed(filled, remedy(status, ALTERNATIVE))
    power_on(filled, "n1")
    assert_serves(filled, KEYS)


def test_a_volume_is_mounted_again(filled):
    lose_power_with_newer_data_on_n1(filled, KEYS + 100)
    filled.node("n1").power_on()
    hide_data_dir(filled, ["n1"])  # Redis does not start there before the others are back.
    power_on(filled, "n2", "n3")
    status = wait_for_screen(filled, "n2", "data-files-missing", "The data files on n1 held newer data")
    stop, start = remedy(status, ACTION, "data-files-missing")
    run_as_printed(filled, [stop])
    restore_data_dir(filled, ["n1"])
    run_as_printed(filled, [start])
    assert_serves(filled, KEYS + 100)


# The election cannot decide.


def test_the_newest_data_are_on_a_server_that_rejects_commands(filled):
    """Only n3 has the last 100 keys, but cannot be promoted."""
    filled.redis("n3", "ACL", "SETUSER", ADMIN, "-client|pause")
    filled.node("n2").drop(filled.redis_port)
    filled.redis("n1", "EVAL", "for i = 1, 100 do redis.call('SET', 'late' .. i, i) end", 0)
    filled.wait(lambda: filled.redis("n3", "DBSIZE") == str(KEYS + 100), 30, "n3 has the keys")
    filled.kill_redis("n1")
    wait_for_screen(filled, "n2", "newest-server-unusable", "waiting for n3.")
    filled.lab.clear()
    output = force_as_advised(filled, ALTERNATIVE, "n2", KEYS, "newest-server-unusable")
    assert f"n3 has {KEYS + 100} keys" in output
    filled.redis("n3", "ACL", "SETUSER", ADMIN, "+@all")
    assert_serves(filled, KEYS)


def test_the_datasets_have_different_origins(unfenced):
    start_with_different_origins(unfenced)
    force_as_advised(unfenced, ACTION, "n1", 1, "datasets-unrelated")
    unfenced.wait_healthy()
    assert [unfenced.redis(node.name, "GET", "origin") for node in unfenced.lab.nodes] == ["n1"] * 3


def test_append_only_files_have_no_position(unfenced, persistence):
    """The last primary comes back as an empty machine."""
    persistence("AOF")
    fill(unfenced).node("n2").power_off()
    grow_to(unfenced, KEYS + 100)
    wait_offset_persisted(unfenced, "n3", unfenced.offset("n3"))
    unfenced.node("n3").power_off()
    unfenced.node("n1").power_off()
    unfenced.node("n1").power_on()  # No resource starts there before the others are back.
    unfenced.node("n1").run("rm -rf /var/lib/redis-ha /var/lib/redis/*")
    power_on(unfenced, "n2", "n3")
    force_as_advised(unfenced, ACTION, "n3", KEYS + 100, "position-unknown")
    assert_serves(unfenced, KEYS + 100)


def test_the_replicas_lag_and_the_primary_cannot_be_fenced(cluster):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    block_replication(cluster)
    cluster.redis("n1", "SET", "unreplicated", "x" * 100000)
    wait_for_screen(cluster, "n2", None, " kB ")
    cluster.node("n1").power_off()
    wait_for_screen(cluster, "n2", AWAITED, "waiting for n1.", "If it is certainly powered off")
    cluster.lab.clear()
    force_as_advised(cluster, ALTERNATIVE, "n2", KEYS, AWAITED)
    power_on(cluster, "n1")
    cluster.pcs("stonith", "enable", "fence-lab")
    assert_serves(cluster, KEYS)


def test_every_replica_lags_by_more_than_max_lag(filled):
    """The replicas stay connected, but their links are too slow for the last 20 MB.

    Data must keep arriving until n1 has left the cluster. Otherwise they would wait for n1 regardless of max_lag.
    """
    filled.pcs("resource", "update", "redis", "max_lag=100000")
    filled.settle()
    filled.via_vip_retrying("SET", "key-large", "x")
    filled.wait_replicated()
    n1 = filled.node("n1")
    n1.run("tc qdisc add dev eth0 root handle 1: htb && tc class add dev eth0 parent 1: classid 1:1 htb rate 8mbit")
    n1.run(
        ["nft", "-f", "-"],
        input=f"""table inet slow {{ chain out {{ type filter hook output priority 0;
        oifname != lo tcp sport {filled.redis_port} meta length > 500 meta priority set "1:1"; }}; }}""",
    )
    filled.redis("n1", "-r", 2000, "SET", "key-large", "x" * 10000)
    wait_for_screen(filled, "n2", None, " MB ")
    filled.signal("n1", "corosync", "STOP")
    wait_for_screen(filled, "n2", "max-lag-exceeded")
    n1.power_off()
    status = wait_for_screen(filled, "n2", "max-lag-exceeded", "DOWN", "max_lag")
    assert f"with {KEYS + 1} keys" in run_as_printed(filled, remedy(status, ACTION, "max-lag-exceeded"))
    power_on(filled, "n1")
    n1.run("nft delete table inet slow; tc qdisc delete dev eth0 root", check=False)
    filled.pcs("resource", "update", "redis", "max_lag=")
    assert_serves(filled, KEYS + 1)


# The primary has the newest data but replica-priority 0, so it is read-only until a replica has them.


@pytest.fixture
def interim(pytestconfig):
    """n1 is the primary, and n3 has priority 0."""
    with new_lab(pytestconfig, "interim") as lab:
        layout = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        if write_confirmed(lab, layout, "first") != "n1":
            wait_for_screen(lab, "n1", None, "2 of 2 replicas connected")
            lab.node("n1").run("redis-ha switchover n1", timeout=90)
            write_confirmed(lab, layout, "second")
        yield layout


def await_interim_primary(layout, *texts):
    """Returns the status on n3 once that node is the interim primary and shows all of the texts."""
    screen = wait_for_screen(layout.lab, "n3", "interim-primary", "Clients cannot write to n3", *texts)
    assert finding_ids(screen)[0] == "interim-primary"
    return screen


def write_without_n2(layout):
    layout.lab.node("n2").drop(PORT)
    assert layout.query("n1", "SET", "last write", "kept") == "OK"
    layout.lab.wait(lambda: layout.query("n3", "GET", "last write") == "kept", 30, "n3 has the write")


def assert_last_write_is_served(layout):
    primary = layout.lab.wait(layout.writable, 90, "a primary accepts writes")
    assert primary != "n3" and layout.query(primary, "GET", "last write") == "kept"


def test_the_interim_primary_waits_for_a_node_without_cluster_services(interim):
    n1 = interim.lab.node("n1")
    n1.run("systemctl disable corosync pacemaker")
    write_without_n2(interim)
    n1.power_off()
    n1.power_on()
    screen = await_interim_primary(interim, "pcs cluster start")
    run_as_printed(interim.lab, remedy(screen, ACTION, "node-offline"), "n1")
    assert_last_write_is_served(interim)


def test_the_interim_primary_waits_for_a_node_in_standby(interim):
    n1 = interim.lab.node("n1")
    write_without_n2(interim)
    n1.power_off()
    await_interim_primary(interim)
    interim.lab.node("n3").run("pcs node standby n1")
    n1.power_on()
    screen = await_interim_primary(interim, "n1 is in standby")
    run_as_printed(interim.lab, remedy(screen, ACTION, "node-standby"), "n3")
    assert_last_write_is_served(interim)


def test_the_interim_primary_waits_for_a_replica_with_a_wrong_setting(interim):
    """n1 is permanently lost. n2 replicates once it has been restarted."""
    lab = interim.lab
    assert interim.query("n2", "CONFIG", "SET", "masterauth", "wrong") == "OK"
    write_without_n2(interim)
    lab.node("n1").power_off()
    lab.clear()
    screen = await_interim_primary(interim, "The password of n2 differs", "redis-ha restart n2")
    run_as_printed(lab, remedy(screen, ACTION, "replica-auth-failed"), "n3")
    assert_last_write_is_served(interim)

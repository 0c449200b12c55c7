# SPDX-License-Identifier: GPL-2.0-or-later
"""Every remedy that redis-ha prints while there is no primary is run exactly as printed. Afterwards clients must be
able to write, and every server must have the data that were announced: all of them, unless the remedy named a loss.
test_force_promote.py follows the remedy for lost files.

        n1 --- n2 --- n3      n1 is the primary, with 200 keys, when the trouble begins
"""

import re

import pytest

from .conftest import new_lab
from .setup_steps import run_with_fake_ssh
from .terminal import Terminal
from .test_diagnosis import DAMAGE, MOVE_AWAY, wait_for_status
from .test_missing_data_files import restore_data_dir, hide_data_dir
from .test_force_promote import assert_serves, grow_to, save, start_empty
from .test_layouts import PORT, Layout, write_confirmed
from .test_full_outage import start_with_different_origins, wait_offset_persisted

KEYS = 200
ACTION, ALTERNATIVE = "Do now", "Or else"
LABEL_WIDTH = 12
COMMAND = re.compile(r"(?:^|: )((?:pcs|systemctl|redis-ha|crm_mon|cibadmin|ssh) .*)$")
QUESTION = re.compile(r"Type (\S+) to give up its data: $|\[y/N\] *$|anything else to cancel: *$")
BOTH = pytest.mark.parametrize("label", [ACTION, ALTERNATIVE])


def remedy(status, label):
    """Returns the commands that the status lists under this label, in order."""
    commands, current = [], None
    for line in status.splitlines()[1:]:
        current = line[:LABEL_WIDTH].strip() or current
        if current == label and (command := COMMAND.search(line[LABEL_WIDTH:])):
            commands.append(command[1])
    assert commands, f"no command under '{label}'"
    return commands


def run_as_printed(cluster, commands, name="n2"):
    """Runs the commands on a terminal, and agrees to whatever they ask. Returns their output."""
    output = ""
    for command in commands:
        print(f"root@{name}:~# {command}")
        with Terminal(cluster.node(name), command) as terminal:
            while question := terminal.expect(QUESTION):
                terminal.type(question[1] or "y")
            assert terminal.wait() == 0, terminal.text
        output += terminal.text
    return output


def follow_advice(cluster, label, *texts):
    """Waits until redis-ha on n2 says all of the texts, and runs the remedy under the label."""
    return run_as_printed(cluster, remedy(wait_for_status(cluster, "n2", "DOWN", *texts), label))


def force_as_advised(cluster, label, target, keys, *texts):
    output = follow_advice(cluster, label, f"{target} has the most data ({keys} key", *texts)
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
    for name in ("n2", "n3"):
        cluster.redis(name, "SAVE")
    grow_to(cluster, keys_on_n1)
    save(cluster, "n1")
    for name in ("n2", "n3", "n1"):
        cluster.node(name).power_off()


def wait_for_n1(cluster):
    """n2 and n3 have restarted, and wait for n1, which is off and has 100 keys more."""
    lose_power_with_newer_data_on_n1(cluster, KEYS + 100)
    power_on(cluster, "n2", "n3")
    wait_for_status(cluster, "n2", "All wait for n1.")


# Pacemaker does not promote a server.

def test_redis_is_disabled(filled):
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    follow_advice(filled, ACTION, "switched off")
    assert_serves(filled, KEYS)


@pytest.mark.parametrize("cause", ["property set maintenance-mode=true", "node maintenance n1",
                                   "resource meta redis-clone maintenance=true", "resource unmanage redis-clone"])
def test_the_primary_crashes_while_it_is_not_managed(filled, cause):
    filled.settle()
    filled.pcs(*cause.split())
    filled.settle()
    filled.kill_redis("n1")
    follow_advice(filled, ACTION, "Pacemaker promotes nobody.")
    assert_serves(filled, KEYS)


@BOTH
def test_the_fence_device_is_disabled(cluster, label):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    cluster.node("n1").power_off()
    follow_advice(cluster, label, "n1 cannot be fenced.")
    cluster.wait_promoted_elsewhere("n1", 120)
    if label == ALTERNATIVE:
        cluster.pcs("stonith", "enable", "fence-lab")
        cluster.node("n1").power_on()
    cluster.lab.wait_online(["n1", "n2", "n3"])
    assert_serves(cluster, KEYS)


@BOTH
def test_redis_depends_on_a_disabled_resource(filled, label):
    filled.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy")
    filled.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "shop")
    filled.wait_healthy()
    filled.pcs("resource", "disable", "shop")
    follow_advice(filled, label, "Redis needs shop")
    assert_serves(filled, KEYS)
    filled.pcs("resource", "delete", "shop", "--force")


def test_the_primary_is_colocated_with_a_resource_that_does_not_move(filled):
    filled.pcs("resource", "create", "anchor", "ocf:pacemaker:Dummy")
    filled.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "anchor")
    filled.settle()
    filled.kill_redis(filled.wait_healthy())
    follow_advice(filled, ACTION, "No server may be promoted.", "pcs constraint colocation add")
    assert_serves(filled, KEYS)
    filled.pcs("resource", "delete", "anchor", "--force")


@BOTH
def test_a_rule_requires_a_host_that_is_gone(filled, label):
    gone = filled.node("n1").address.removesuffix("1") + "77"
    filled.pcs("resource", "create", "ping", "ocf:pacemaker:ping", f"host_list={gone}", "dampen=1s", "attempts=1", "clone")
    filled.pcs(*"constraint location redis-clone rule id=guard role=Promoted score=-INFINITY pingd lt 1".split())
    commands = remedy(wait_for_status(filled, "n2", "DOWN", "host_list=HOST"), label)
    run_as_printed(filled, [command.replace("HOST", filled.lab.client.address) for command in commands])
    assert_serves(filled, KEYS)
    filled.node("n1").run("pcs constraint delete guard; pcs resource delete ping --force")


def test_all_nodes_are_in_standby(filled):
    filled.pcs("node", "standby", "--all", "--wait=80")
    follow_advice(filled, ACTION, "All nodes are in standby.")
    assert_serves(filled, KEYS)


def test_the_cluster_is_stopped(filled):
    for name in ("n3", "n2", "n1"):
        filled.node(name).cluster_stop(120)
    for name in ("n1", "n2", "n3"):
        status = wait_for_status(filled, name, "systemctl start corosync pacemaker")
        run_as_printed(filled, remedy(status, ACTION), name)
    assert_serves(filled, KEYS)
    run_with_fake_ssh(filled.lab, "n3", *remedy(status, "Ask there"))


def test_the_primary_fails_with_on_fail_block(filled):
    """Pacemaker obeys on-fail of the Promoted monitor."""
    monitor = "//primitive[@id='redis']//op[@name='monitor' and @role='Promoted']"
    before = filled.node("n1").output(["cibadmin", "--query", "--xpath", f"({monitor})[1]"])
    blocking = re.sub(r' on-fail="\w+"', "", before).replace("<op ", '<op on-fail="block" ')
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", blocking])
    filled.settle()
    filled.kill_redis("n1")
    follow_advice(filled, ACTION, "on-fail is block")
    assert_serves(filled, KEYS)
    filled.node("n1").run(["cibadmin", "--replace", "--xml-text", before])


def test_pacemaker_does_not_respond(filled):
    """The command only helps with the diagnosis, so the data must be as they were."""
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    filled.signal("n2", "pacemaker-based", "STOP")
    try:
        status = wait_for_status(filled, "n2", "systemctl status pacemaker")
        assert "active" in run_as_printed(filled, remedy(status, ACTION))
    finally:
        filled.signal("n2", "pacemaker-based", "CONT")
    follow_advice(filled, ACTION, "switched off")
    assert_serves(filled, KEYS)


@pytest.mark.parametrize("cause, text", [
    ("pcs node standby --all --wait=80", "is in standby"),
    ("pcs resource ban redis-clone n2 --promoted; pcs resource ban redis-clone n3 --promoted;"
     " pcs resource ban redis-clone n1 --promoted", "A move by hand"),
    ("pcs property set maintenance-mode=true", "does not manage"),
], ids=["standby", "banned", "maintenance"])
def test_the_remedies_of_check(filled, cause, text):
    def remedies():
        lines = filled.node("n2").run("redis-ha check", check=False).stdout.splitlines()
        print(*lines, sep="\n")
        return text in " ".join(" ".join(lines).split()) and [
            line.strip() for line in lines if re.match(r" +pcs (node unstandby|resource clear|property set maint)", line)]

    filled.settle()
    filled.node("n1").run(cause, timeout=120)
    if "maintenance" in cause:
        filled.settle()
        filled.kill_redis("n1")
    wait_for_status(filled, "n2", "DOWN")
    run_as_printed(filled, filled.wait(remedies, 60, "check names the cause"))
    assert_serves(filled, KEYS)


# The newest data are on a node that does not run Redis.

@pytest.mark.parametrize("cause, text", [("resource ban redis-clone n1", "Constraints keep Redis off n1."),
                                         ("node standby n1", "n1 is in standby.")], ids=["banned", "standby"])
def test_the_awaited_node_may_not_run_redis(filled, cause, text):
    wait_for_n1(filled)
    filled.pcs(*cause.split())
    power_on(filled, "n1")
    follow_advice(filled, ACTION, text)
    assert_serves(filled, KEYS + 100)


def test_pacemaker_does_not_run_on_the_awaited_node(filled):
    filled.node("n1").run("systemctl disable pacemaker")
    wait_for_n1(filled)
    filled.node("n1").power_on()
    status = wait_for_status(filled, "n2", "Pacemaker does not run on n1")
    run_as_printed(filled, remedy(status, ACTION), "n1")
    filled.node("n1").run("systemctl enable pacemaker")
    assert_serves(filled, KEYS + 100)


def test_the_awaited_node_is_shutting_down(filled):
    """A slow resource keeps n1 in that state. Redis has stopped there with data that the others lack."""
    filled.pcs(*"resource create slow ocf:heartbeat:Delay startdelay=0 mondelay=0 stopdelay=25 op stop timeout=60s".split())
    filled.pcs("constraint", "location", "slow", "prefers", "n1")
    wait_for_n1(filled)
    filled.pcs("resource", "ban", "redis-clone", "n1")
    power_on(filled, "n1")
    filled.settle()
    with filled.node("n1").popen(["systemctl", "stop", "pacemaker"]):
        status = wait_for_status(filled, "n2", "n1 is stopping")
    filled.node("n2").run("pcs resource clear redis-clone")
    run_as_printed(filled, remedy(status, ACTION), "n1")
    assert_serves(filled, KEYS + 100)
    filled.pcs("resource", "delete", "slow", "--force")


def test_the_awaited_node_is_unhealthy(filled):
    health = "crm_attribute --node n1 --name '#health-disk' --lifetime forever"
    wait_for_n1(filled)
    filled.node("n2").run(f"pcs property set node-health-strategy=migrate-on-red && {health} --update red")
    power_on(filled, "n1")
    assert "#health-disk" in follow_advice(filled, ACTION, "The health of n1 is red")
    filled.node("n2").run(f"{health} --delete && pcs property set node-health-strategy=")
    assert_serves(filled, KEYS + 100)


def test_redis_fails_to_start_on_the_awaited_node(filled):
    filled.pcs("resource", "disable", "redis-clone", "--wait=60")
    filled.node("n1").run(DAMAGE["RDB"])
    filled.pcs("resource", "enable", "redis-clone")
    status = wait_for_status(filled, "n2", "DOWN", "Redis does not run on n1: move the files")
    filled.node("n1").run(MOVE_AWAY)
    run_as_printed(filled, remedy(status, ACTION))
    assert_serves(filled, KEYS)


def test_the_awaited_node_is_lost_for_good(filled):
    """The commands that are only meant for diagnosis run first. They must change nothing."""
    wait_for_n1(filled)
    for command in ("crm_mon -1rf", "crm_mon -1A", "redis-ha check", "redis-ha status"):
        assert filled.node("n2").run(command, check=False).stdout
    assert filled.promoted() is None
    force_as_advised(filled, ALTERNATIVE, "n2", KEYS, "If n1 is lost for good")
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
    status = filled.wait(lambda: [text for text in [filled.node("n2").run("redis-ha --resource redis", check=False).stdout]
                                  if "force-promote n2 --resource redis" in text], 90, "the remedy names the resource")[0]
    assert f"promotes n2 with {KEYS} keys" in run_as_printed(filled, remedy(status, ALTERNATIVE))
    power_on(filled, "n1")
    assert_serves(filled, KEYS)


def test_a_volume_is_mounted_again(filled):
    lose_power_with_newer_data_on_n1(filled, KEYS + 100)
    filled.node("n1").power_on()
    hide_data_dir(filled, ["n1"])  # Redis does not start there before the others are back.
    power_on(filled, "n2", "n3")
    stop, start = remedy(wait_for_status(filled, "n2", "The files of n1 held more"), ACTION)
    run_as_printed(filled, [stop])
    restore_data_dir(filled, ["n1"])
    run_as_printed(filled, [start])
    assert_serves(filled, KEYS + 100)


# The election cannot decide.

def test_the_newest_data_are_on_a_server_that_rejects_commands(filled):
    """n3 alone has the last 100 keys, but cannot be promoted."""
    filled.redis("n3", "ACL", "SETUSER", "default", "-client|pause")
    filled.node("n2").drop(filled.redis_port)
    filled.redis("n1", "EVAL", "for i = 1, 100 do redis.call('SET', 'late' .. i, i) end", 0)
    filled.wait(lambda: filled.redis("n3", "DBSIZE") == str(KEYS + 100), 30, "n3 has them")
    filled.kill_redis("n1")
    wait_for_status(filled, "n2", "All wait for n3.")
    filled.lab.clear()
    output = force_as_advised(filled, ALTERNATIVE, "n2", KEYS)
    assert f"n3 has {KEYS + 100} keys" in output
    filled.redis("n3", "ACL", "SETUSER", "default", "+@all")
    assert_serves(filled, KEYS)


def test_the_datasets_have_different_origins(unfenced):
    start_with_different_origins(unfenced)
    force_as_advised(unfenced, ACTION, "n1", 1, "different origins")
    unfenced.wait_healthy()
    assert [unfenced.redis(node.name, "GET", "origin") for node in unfenced.lab.nodes] == ["n1"] * 3


def test_append_only_files_have_no_position(unfenced, persistence):
    """The last primary comes back as an empty machine."""
    persistence("AOF")
    fill(unfenced).node("n2").power_off()
    grow_to(unfenced, KEYS + 100)
    wait_offset_persisted(unfenced, "n3", unfenced.offset("n3"))
    unfenced.node("n3").power_off()
    unfenced.node("n1").run("rm -rf /var/lib/redis-ha /var/lib/redis/*")
    unfenced.node("n1").power_off()
    power_on(unfenced, "n1", "n2", "n3")
    force_as_advised(unfenced, ACTION, "n3", KEYS + 100, "Append only files")
    assert_serves(unfenced, KEYS + 100)


def test_the_replicas_lag_and_the_primary_cannot_be_fenced(cluster):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    cluster.node("n1").drop(cluster.redis_port)
    cluster.redis("n1", "SET", "unreplicated", "x" * 100000)
    wait_for_status(cluster, "n2", " kB ")
    cluster.node("n1").power_off()
    wait_for_status(cluster, "n2", "All wait for n1.", "If n1 is surely off")
    force_as_advised(cluster, ALTERNATIVE, "n2", KEYS)
    cluster.lab.clear()
    power_on(cluster, "n1")
    cluster.pcs("stonith", "enable", "fence-lab")
    assert_serves(cluster, KEYS)


def test_force_promote_is_refused_until_fencing_is_confirmed(cluster):
    fill(cluster).pcs("stonith", "disable", "fence-lab")
    cluster.node("n1").power_off()
    wait_for_status(cluster, "n2", "n1 cannot be fenced.")
    refusal = cluster.node("n2").run("redis-ha force-promote n2", check=False)
    assert refusal.returncode == 1
    run_as_printed(cluster, [refusal.stderr.splitlines()[-1].strip()])
    cluster.wait_promoted_elsewhere("n1", 120)
    cluster.pcs("stonith", "enable", "fence-lab")
    power_on(cluster, "n1")
    assert_serves(cluster, KEYS)


def test_every_replica_lags_by_more_than_max_lag(filled):
    """The replicas stay connected, but their links are too slow for the last 20 MB."""
    filled.pcs("resource", "update", "redis", "max_lag=100000")
    filled.settle()
    filled.via_vip_retrying("SET", "key-large", "x")
    filled.wait_replicated()
    n1 = filled.node("n1")
    n1.run(["nft", "-f", "-"], input=f"""table inet slow {{ chain out {{ type filter hook output priority 0;
        oifname != lo tcp sport {filled.redis_port} meta length > 500 limit rate over 500 kbytes/second burst 200 kbytes drop; }}; }}""")
    filled.redis("n1", "-r", 2000, "SET", "key-large", "x" * 10000)
    wait_for_status(filled, "n2", " MB ")
    n1.power_off()
    status = wait_for_status(filled, "n2", "DOWN", "max_lag")
    assert f"with {KEYS + 1} keys" in run_as_printed(filled, remedy(status, ACTION))
    power_on(filled, "n1")
    n1.run("nft delete table inet slow", check=False)
    filled.pcs("resource", "update", "redis", "max_lag=")
    assert_serves(filled, KEYS + 1)


# The primary has the newest data but replica-priority 0, so it is read-only until a replica has them.

@pytest.fixture
def interim(pytestconfig):
    """n1 is the primary, and n3 has priority 0."""
    with new_lab(pytestconfig, "interim") as lab:
        shape = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        if write_confirmed(lab, shape, "first") != "n1":
            lab.wait(lambda: lab.node("n1").run("redis-ha switchover n1", check=False).returncode == 0, 60, "n1 is primary")
            write_confirmed(lab, shape, "second")
        yield shape


def await_interim_primary(shape, *texts):
    """Returns the status of n3 once it is the primary and says all of the texts."""
    def status():
        printed = shape.lab.node("n3").run("redis-ha", check=False).stdout
        print(printed)
        return all(text in " ".join(printed.split()) for text in ("n3 is the primary", *texts)) and printed

    return shape.lab.wait(status, 90, f"redis-ha says {texts}")


def write_without_n2(shape):
    shape.lab.node("n2").drop(PORT)
    assert shape.query("n1", "SET", "last write", "kept") == "OK"
    shape.lab.wait(lambda: shape.query("n3", "GET", "last write") == "kept", 30, "n3 has the write")


def assert_last_write_is_served(shape):
    primary = shape.lab.wait(shape.writable, 90, "a primary accepts writes")
    assert primary != "n3" and shape.query(primary, "GET", "last write") == "kept"


def test_the_interim_primary_waits_for_a_node_without_cluster_services(interim):
    n1 = interim.lab.node("n1")
    n1.run("systemctl disable corosync pacemaker")
    write_without_n2(interim)
    n1.power_off()
    n1.power_on()
    run_as_printed(interim.lab, remedy(await_interim_primary(interim, "pcs cluster start"), ACTION), "n1")
    assert_last_write_is_served(interim)


def test_the_interim_primary_waits_for_a_node_in_standby(interim):
    n1 = interim.lab.node("n1")
    write_without_n2(interim)
    n1.power_off()
    await_interim_primary(interim)
    interim.lab.node("n3").run("pcs node standby n1")
    n1.power_on()
    run_as_printed(interim.lab, remedy(await_interim_primary(interim, "n1 is in standby"), ACTION), "n3")
    assert_last_write_is_served(interim)


def test_the_interim_primary_waits_for_a_replica_with_a_wrong_setting(interim):
    """n1 is lost for good and is removed. n2 then replicates once it has been restarted."""
    lab = interim.lab
    for node in lab.nodes:
        node.run("echo PCSD_WORKER_COUNT=2 >>/etc/default/pcsd; echo hacluster:secret | chpasswd; systemctl start pcsd")
    lab.wait(lambda: lab.node("n3").run("pcs host auth -u hacluster -p secret n1 n2 n3", check=False).returncode == 0,
             90, "pcs is authenticated")
    assert interim.query("n2", "CONFIG", "SET", "masterauth", "wrong") == "OK"
    write_without_n2(interim)
    lab.node("n1").power_off()
    lab.clear()
    run_as_printed(lab, remedy(await_interim_primary(interim, "lost for good"), ALTERNATIVE), "n3")
    check, restart = remedy(await_interim_primary(interim, "redis-ha restart n2"), ACTION)
    assert "n2" in lab.node("n3").run(check, check=False).stdout
    run_as_printed(lab, [restart], "n3")
    assert_last_write_is_served(interim)

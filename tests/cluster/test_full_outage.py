# SPDX-License-Identifier: GPL-2.0-or-later
"""Everything was off. The nodes fall one after another, with writes in between, and come back in another
order: only the newest data is promoted. With an RDB file, with an AOF, and with neither (then nothing is left,
but service is). What happens while the newest data is missing is a story of the gate. Where it never comes back, or
nobody can tell whose data are the newest, the operator has a way out: redis-ha force-promote.

        n1 --- n2 --- n3      off one by one, on one by one, fencing off
"""

import random
import re
import time

import pytest

from .example import EPOCHS, WATCH_LOG
from .terminal import GIVE_UP, Terminal


def wait_offset_persisted(cluster, name, offset):
    """Until either copy in the node's epoch file says that the disk has the data up to that offset."""
    def noted():
        return cluster.node(name).output(["grep", "-a", "^stored ", EPOCHS]).splitlines()
    cluster.wait(lambda: any(int(line.split()[2]) >= offset for line in noted()), 30,
                 f"redis-watch notes what is on the disk of {name}")


def power_off_in_turn(cluster, nodes, save=True):
    """Off they go, each with what it held on its disk; returns what the last two have."""
    for number, name in enumerate(nodes):
        if number < 2:  # after that there is no quorum
            cluster.wait(lambda: cluster.via_vip("SET", "newest", f"write {number}") == "OK", 60,
                         "a write passes")
            cluster.wait_replicated()
        for node in cluster.lab.nodes_on() if save else ():
            cluster.wait(lambda name=node.name: cluster.redis(name, "SAVE") == "OK", 30, "it is on the disk")
        if not save and cluster.info(name, "persistence")["aof_enabled"] == "1":
            wait_offset_persisted(cluster, name, cluster.offset(name))
        cluster.node(name).power_off()
    return "write 1"


@pytest.fixture
def order():
    """In which the nodes come back, another one each time."""
    drawn = random.sample(("n1", "n2", "n3"), 3)
    print(f"back in the order {drawn}")
    return drawn


def come_back(cluster, order):
    for name in order:
        cluster.node(name).power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    return cluster.via_vip("GET", "newest")


def test_a_server_that_systemd_starts_at_boot_takes_no_writes(cluster, observed):
    """Configuration management has turned its unit on again. The observer's clients write all along."""
    old = cluster.wait_healthy()
    cluster.node(old).run(["systemctl", "enable", "redis-server"])
    try:
        cluster.node(old).power_off()
        cluster.wait_promoted_elsewhere(old)
        booted = time.monotonic()
        cluster.node(old).power_on()
        cluster.wait_healthy()
    finally:
        cluster.node(old).run(["systemctl", "disable", "redis-server"])
    verdict = observed.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert "replica" in observed.states(old, booted) and "primary" not in observed.states(old, booted)


def test_the_newest_data_is_promoted_in_whatever_order_the_nodes_come_back(unfenced, order):
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    assert come_back(unfenced, order) == newest


@pytest.mark.parametrize("kind, kept", [("AOF", True), ("neither", False)])
def test_other_ways_to_keep_data(unfenced, persistence, order, kind, kept):
    persistence(kind)
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"), save=False)
    assert come_back(unfenced, order) == (newest if kept else "")


def force_promote(cluster, node, *give_up, ask="n2"):
    """Runs redis-ha force-promote without a terminal, and confirms the loss of these nodes' data."""
    options = [f"--give-up={name}" for name in give_up]
    return cluster.node(ask).run(["redis-ha", "force-promote", node, *options], check=False, timeout=90)


def wait_reason(cluster, name, text):
    """Until crm_mon says that of the Redis of a node, within the 128 bytes that Pacemaker keeps."""
    cluster.wait(lambda: text in (cluster.exit_reason(name, "monitor") or ""), 90, f"{name}: crm_mon says '{text}'")


@pytest.mark.parametrize("kind, give_up", [("RDB", ["n1"]), ("AOF", ["n1", "n2"])])
def test_a_node_that_never_comes_back_is_given_up(unfenced, persistence, kind, give_up):
    """n1, the last primary. An AOF keeps no position, so the operator also decides between the others."""
    persistence(kind)
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"), save=kind == "RDB")
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    wait_reason(unfenced, "n3", "start n1; lost for good? redis-ha force-promote n3.")
    other = force_promote(unfenced, "n3", "n3")
    assert other.returncode == 1 and "Nothing was changed" in other.stderr, other
    assert unfenced.promoted() is None

    done = force_promote(unfenced, "n3", *give_up)
    assert done.returncode == 0 and "Clients can write." in done.stdout, done
    assert unfenced.promoted() == "n3"
    assert unfenced.via_vip_retrying("GET", "newest") == newest
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_an_empty_machine_in_the_place_of_the_last_primary(unfenced, persistence, kind):
    persistence(kind)
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3"), save=kind == "RDB")
    unfenced.node("n1").run("rm -rf /var/lib/redis-ha /var/lib/redis/*")
    unfenced.node("n1").power_off()
    for node in unfenced.lab.nodes:
        node.power_on()
    if kind == "AOF":
        wait_reason(unfenced, "n1", "choose whose data stay: redis-ha force-promote NODE.")
        done = force_promote(unfenced, "n3", "n2", ask="n1")
        assert done.returncode == 0, done
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def start_with_different_origins(unfenced):
    """Each node has a data set of its own, from before the cluster."""
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    for node in unfenced.lab.nodes:
        node.run("rm -rf /var/lib/redis-ha/redis /var/lib/redis/*; cd /var/lib/redis\n"
                 "redis-server --port 0 --unixsocket /tmp/own --daemonize yes\n"
                 f"until redis-cli -s /tmp/own SET origin {node.name}; do :; done\n"
                 "redis-cli -s /tmp/own SHUTDOWN SAVE; chown redis: *")
    unfenced.pcs("resource", "enable", "redis-clone")
    wait_reason(unfenced, "n1", "redis-ha force-promote NODE. Nobody leads: data are of different origins")


def test_data_of_different_origins(unfenced):
    start_with_different_origins(unfenced)
    done = force_promote(unfenced, "n3", "n1", "n2")
    assert done.returncode == 0, done
    unfenced.wait_healthy()
    assert [unfenced.redis(node.name, "GET", "origin") for node in unfenced.lab.nodes] == ["n3"] * 3


def test_a_server_that_loses_its_data_while_the_operator_thinks_is_not_forced(unfenced):
    start_with_different_origins(unfenced)
    with Terminal(unfenced.node("n1"), "redis-ha force-promote n2", timeout=240) as terminal:
        assert terminal.expect(GIVE_UP)
        unfenced.node("n2").run("rm /var/lib/redis/*.rdb")
        unfenced.kill_redis("n2")
        unfenced.wait(lambda: unfenced.redis("n2", "DBSIZE") == "0", 90, "n2 is back, and empty")
        unfenced.wait(lambda: re.search(r"^ +n2 +waits", unfenced.node("n1").run("redis-ha", check=False).stdout, re.M),
                      60, "its redis-watch is heard")
        terminal.type("n1\nn3")
        assert terminal.wait() == 1 and "has less data than shown" in terminal.text
    assert force_promote(unfenced, "n3", "n1", "n2").returncode == 0
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "origin") == "n3"


def test_a_node_that_was_taken_out_of_the_cluster_is_waited_for_no_more(unfenced):
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    left = [unfenced.node("n2"), unfenced.node("n3")]
    for node in left:
        node.power_on()
    wait_reason(unfenced, "n2", "start n1;")
    whole = left[0].read("/etc/corosync/corosync.conf")
    for node in left:
        node.write("/etc/corosync/corosync.conf", re.sub(r"    node \{\n        name: n1\n.*?\}\n", "", whole, flags=re.S))
    left[0].run("corosync-cfgtool -R && crm_node --force --remove n1")
    assert unfenced.wait_promoted_elsewhere("n1", 60) == "n3"
    assert unfenced.via_vip_retrying("GET", "newest") == newest

    for node in left:
        node.write("/etc/corosync/corosync.conf", whole)
    left[0].run("corosync-cfgtool -R")
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()
    unfenced.wait_healthy()


def test_the_reason_follows_what_is_waited_for(unfenced):
    """n1 is on again, but Redis may not run there."""
    unfenced.move_primary_to("n1")
    power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    wait_reason(unfenced, "n2", "start n1;")
    unfenced.pcs("resource", "ban", "redis-clone", "n1")
    unfenced.node("n1").power_on()
    wait_reason(unfenced, "n2", "start Redis on n1;")
    unfenced.pcs("resource", "clear", "redis-clone")
    unfenced.wait_healthy()


def test_a_failed_promotion_restarts_no_server(unfenced):
    """Somebody raises a score by hand. Pacemaker promotes n3 while n1, which has newer data, is off."""
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    wait_reason(unfenced, "n3", "start n1;")
    process = unfenced.info("n3", "server")["process_id"]
    node = unfenced.node("n3")

    def seen(score, said):
        """The watch may write its own score in the same moment."""
        node.run(["crm_attribute", "--promotion=redis", "--lifetime=reboot", f"--update={score}"])
        return said in node.read("/var/log/pacemaker/pacemaker.log")
    for score, said in (("5000", "Result of promote operation for redis on n3: error"),
                        ("-INFINITY", "Result of demote operation for redis on n3: ok")):
        unfenced.wait(lambda what=(score, said): seen(*what), 90, said)
    assert unfenced.info("n3", "server")["process_id"] == process
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()
    unfenced.pcs("resource", "cleanup")
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def test_nobody_is_given_up_who_may_be_taking_writes(cluster):
    """Pacemaker cannot fence n1, and starts nothing before somebody has made sure that it is off."""
    cluster.move_primary_to("n1")
    cluster.pcs("stonith", "disable", "fence-lab")
    for name in ("n2", "n3", "n1"):
        cluster.node(name).power_off()
    for name in ("n2", "n3"):
        cluster.node(name).power_on()
    cluster.lab.wait_online(["n2", "n3"])
    cluster.wait(lambda: "pcs stonith confirm n1" in force_promote(cluster, "n2", "n1").stderr, 60, "the command says what to do")
    cluster.pcs("stonith", "confirm", "n1", "--force")
    wait_reason(cluster, "n2", "start n1;")
    done = force_promote(cluster, "n2", "n1", "n3")  # Either of the two may have saved last.
    assert done.returncode == 0, done
    cluster.node("n1").power_on()
    cluster.lab.wait_online()
    cluster.pcs("stonith", "enable", "fence-lab")


def epochs(cluster):
    """Of all promotions that the watches have told of."""
    told = cluster.log_lines_by_node(WATCH_LOG, " leads epoch ")
    return {line.split()[-1] for lines in told.values() for line in lines}


def test_what_crm_resource_forces_does_not_go_past_the_watch(cluster):
    def forced(name, action):
        done = cluster.node(name).run(["crm_resource", "--resource", "redis", f"--force-{action}"], check=False, timeout=60)
        return done.returncode, done.stdout + done.stderr
    primary = cluster.wait_healthy()
    replica = cluster.replicas()[0]
    cluster.via_vip_retrying("SET", "forced", "kept")
    code, said = forced(replica, "promote")
    assert code and f"{primary} leads" in said
    assert cluster.wait_healthy() == primary
    before = epochs(cluster)
    assert forced(primary, "demote")[0] == 0
    cluster.wait(lambda: epochs(cluster) - before, 60, "Pacemaker promotes anew, this server or another")
    assert forced(cluster.wait_healthy(), "stop")[0] == 0
    cluster.wait_healthy()
    assert cluster.via_vip_retrying("GET", "forced") == "kept"

    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    assert forced(replica, "start")[0] == 0
    assert cluster.info(replica)["role"] == "slave"
    assert forced(replica, "stop")[0] == 0
    cluster.pcs("resource", "enable", "redis-clone")

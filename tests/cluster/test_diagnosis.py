# SPDX-License-Identifier: GPL-2.0-or-later
"""redis-ha names the cause on its first screen, and what it says to type ends it: damaged files, constraints that
others wrote, full copies that never end.

        n1 --- n2 --- n3      fencing off
"""

import re
import time

import pytest

from .example import REDIS
from .test_disk import MOUNT_SMALL_DISK
from .test_cli_operations import Operator
from .test_full_outage import power_off_in_turn, force_promote, wait_offset_persisted

DAMAGE = {
    "RDB": "printf XXXXXXXXXXXX | dd of=/var/lib/redis/dump.rdb conv=notrunc bs=1 seek=150",
    "AOF": "echo damaged >>$(ls /var/lib/redis/appendonlydir/*.incr.aof)"}
MOVE_AWAY = "mv /var/lib/redis/* $(mktemp -d /root/damaged.XXXXXX)"
WRITE = """awk 'BEGIN { value = sprintf("%10000s", "x")
do for (i = 0; i < 6000; i++) printf "SET big%d \\"%s\\"\\r\\n", i, value; while (ENVIRON["EVER"]) }' | redis-cli --pipe >/dev/null"""


def wait_for_status(cluster, name, *texts):
    """Until redis-ha on that node says all of it; returns the answer."""
    operator, said = Operator(cluster), []

    def says():
        said[:] = [operator.query(name)]
        return all(text in " ".join(said[0].split()) for text in texts)
    try:
        cluster.wait(says, 90, f"redis-ha on {name} says {texts}")
    finally:
        print(f"root@{name}:~# redis-ha\n{said[0]}")
    return said[0]


def type_it(cluster, said, begin):
    """What that answer has to be typed."""
    for command in re.findall(rf"^ +(?:Then: )?({begin}.*)", said, re.M):
        cluster.node("n2").run(command, timeout=90)


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_the_files_of_the_last_primary_are_damaged(unfenced, persistence, kind):
    """After a planned restart of all. The others have the same data."""
    persistence(kind)
    unfenced.move_primary_to("n1")
    unfenced.via_vip_retrying("SET", "kept", kind)
    unfenced.wait_replicated()
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    unfenced.node("n1").run(DAMAGE[kind])
    unfenced.pcs("resource", "enable", "redis-clone")
    for name in ("n1", "n2"):
        said = wait_for_status(unfenced, name, "Redis does not run on n1: move the files in /var/lib/redis away, and keep them")
        assert "--fix" not in said
    unfenced.node("n1").run(MOVE_AWAY)
    type_it(unfenced, said, "pcs resource cleanup")
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "kept") == kind


def test_the_damaged_files_had_the_newest_data(unfenced, persistence):
    """After a power cut. What is lost then is named, and nobody leads before the operator has agreed."""
    persistence("RDB")
    unfenced.move_primary_to("n1")
    power_off_in_turn(unfenced, ("n2",))
    unfenced.node("n3").drop(REDIS)
    assert unfenced.redis("n1", "SET", "newest", "n1 alone has it") == "OK"
    written = unfenced.offset("n1")
    time.sleep(1)  # Redis tells one save from the next by the second
    assert unfenced.redis("n1", "SAVE") == "OK"
    wait_offset_persisted(unfenced, "n1", written)
    unfenced.node("n3").power_off()
    unfenced.node("n1").run(DAMAGE["RDB"])
    unfenced.node("n1").power_off()
    unfenced.lab.clear()
    for node in unfenced.lab.nodes:
        node.power_on()
    wait_for_status(unfenced, "n2", "All wait for n1.", "move the files in /var/lib/redis away, and keep them")
    unfenced.node("n1").run(MOVE_AWAY)
    unfenced.pcs("resource", "cleanup", "redis-clone")
    wait_for_status(unfenced, "n2", "All wait for you.", "The files of n1 held more than any server has now.")
    assert force_promote(unfenced, "n3", "n1").returncode == 0
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == "write 0"


def test_a_line_that_redis_refuses(unfenced):
    """It was written into redis.conf of the last primary before a restart of all."""
    unfenced.move_primary_to("n1")
    good = unfenced.node("n1").read("/etc/redis/redis.conf")
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    unfenced.node("n1").write("/etc/redis/redis.conf", f"{good}\nmaxmemry 1gb\n", 0o640, "root:redis")
    unfenced.pcs("resource", "enable", "redis-clone")
    said = wait_for_status(unfenced, "n3", "All wait for n1.", "redis.conf line")
    unfenced.node("n1").write("/etc/redis/redis.conf", good, 0o640, "root:redis")
    type_it(unfenced, said, "pcs resource cleanup")
    unfenced.wait_healthy()


def test_the_role_is_tied_to_an_address(unfenced):
    """As guides for DRBD have it: the address first. After a crash the address stays, and the role may not."""
    cluster = unfenced
    address = re.sub(r"\d+$", "102", cluster.example.vip)
    cluster.pcs("resource", "create", "vip", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24")
    cluster.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "vip")
    old = cluster.wait_healthy()
    cluster.settle()
    assert "constraints would let nobody take over" in " ".join(Operator(cluster).run("n1", "check").stdout.split())
    cluster.kill_redis(old)
    said = wait_for_status(cluster, "n1", "No server may be promoted.", "pcs constraint colocation add vip with Promoted redis-clone")
    type_it(cluster, said, "pcs constraint [dc]")
    assert cluster.wait_promoted_elsewhere(old) == cluster.wait_healthy()
    cluster.wait(lambda: cluster.crm_mon().find(f".//resource[@id='vip']/node[@name='{cluster.promoted()}']") is not None, 30,
                 "the address has followed")
    cluster.pcs("resource", "delete", "vip", "--force")


@pytest.mark.parametrize("words", [("colocation", "add", "Promoted", "redis-clone", "with", "shop"),
                                   ("order", "start", "shop", "then", "start", "redis-clone")], ids=["place", "order"])
def test_redis_needs_what_a_colleague_has_switched_off(unfenced, words):
    cluster = unfenced
    cluster.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy")
    cluster.pcs("constraint", *words)
    cluster.wait_healthy()
    cluster.pcs("resource", "disable", "shop")
    type_it(cluster, wait_for_status(cluster, "n1", "DOWN", "By a constraint Redis needs shop, and that is switched off."),
            "pcs resource enable")
    cluster.wait_healthy()
    cluster.pcs("resource", "delete", "shop", "--force")


def test_a_ban_that_was_left_and_a_rule_that_asks_for_a_ping(unfenced):
    cluster = unfenced
    cluster.wait_healthy()
    banned = cluster.replicas()[0]
    cluster.pcs("resource", "ban", "redis-clone", banned)
    type_it(cluster, wait_for_status(cluster, "n1", f"Constraints keep Redis off {banned}."), "pcs constraint delete")
    cluster.wait_healthy()

    cluster.pcs("constraint", "location", "redis-clone", "rule", "score=-INFINITY", "pingd", "lt", "1", "or", "not_defined",
                "pingd")
    type_it(cluster, wait_for_status(cluster, "n1", "They ask for the node attribute pingd"), "pcs constraint delete")
    cluster.wait_healthy()


def test_the_host_that_a_rule_pings_is_gone(unfenced):
    cluster = unfenced
    gone = re.sub(r"\d+$", "251", cluster.example.vip)
    cluster.pcs("resource", "create", "ping", "ocf:pacemaker:ping", f"host_list={gone}", "dampen=1s", "attempts=1", "clone")
    cluster.pcs(*"constraint location redis-clone rule id=guard role=Promoted score=-INFINITY pingd lt 1".split())
    said = wait_for_status(cluster, "n1", "DOWN", f"They ask for pingd, which is 0. ping sets it by the answers of {gone}.")
    type_it(cluster, said.replace("HOST", cluster.lab.client.address), "pcs resource update")
    cluster.wait_healthy()
    cluster.pcs("constraint", "delete", "guard")
    cluster.pcs("resource", "delete", "ping", "--force")


@pytest.mark.parametrize("held", ["node maintenance {}", "resource meta redis-clone maintenance=true"], ids=["node", "resource"])
def test_the_primary_crashes_in_a_maintenance_that_is_not_the_clusters(unfenced, held):
    cluster = unfenced
    old = cluster.wait_healthy()
    cluster.pcs(*held.format(old).split())
    cluster.settle()
    cluster.kill_redis(old)
    type_it(cluster, wait_for_status(cluster, "n1", "DOWN", "is in maintenance."), "pcs ")
    cluster.wait_healthy()


def test_redis_conf_demands_a_replica_that_was_stopped(unfenced):
    cluster, conf = unfenced, "/etc/redis/redis.conf"
    for node in cluster.lab.nodes:
        node.run(f"echo 'min-replicas-to-write 2' >>{conf}")
    cluster.node("n1").run("redis-ha restart", timeout=120)
    primary, stopped = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.node(stopped).run("pcs cluster stop", timeout=120)
    said = wait_for_status(cluster, primary, "DOWN", "`min-replicas-to-write` of redis.conf demands more.", "pcs cluster start")
    cluster.redis(primary, *re.search(r"CONFIG SET .*", said)[0].split())
    wait_for_status(cluster, primary, "Clients can write.")
    assert cluster.redis(primary, "SET", "key", "value") == "OK"
    for node in cluster.lab.nodes:
        node.run(f"sed -i '$d' {conf}")
    cluster.node(stopped).run("pcs cluster start", timeout=120)
    cluster.lab.wait_online()
    cluster.wait_healthy()
    cluster.node("n1").run("redis-ha restart", timeout=120)


def test_a_primary_hangs_that_is_not_managed(unfenced):
    cluster = unfenced
    old, asked = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.pcs("resource", "unmanage", "redis-clone")
    cluster.settle()
    cluster.kill_redis(old, "STOP")
    said = wait_for_status(cluster, asked, "Pacemaker promotes nobody.", "pcs resource manage redis-clone")
    assert "Somebody else" not in said
    type_it(cluster, said, "pcs resource manage")
    cluster.wait_promoted_elsewhere(old)


def test_no_server_may_write_to_its_folder(unfenced):
    """Redis would not try to save again for a quarter of an hour."""
    cluster = unfenced
    replicas, primary = cluster.replicas(), cluster.wait_healthy()
    for name in (*replicas, primary):
        cluster.node(name).run("chown root:root /var/lib/redis; chmod o+rx /var/lib/redis")
        cluster.redis(name, "BGSAVE", "SCHEDULE")
        cluster.wait(lambda name=name: cluster.info(name, "persistence")["rdb_last_bgsave_status"] == "err", 30, "it has failed")
    said = wait_for_status(cluster, "n1", "DOWN", "let user redis write to /var/lib/redis", "then send that Redis BGSAVE",
                      *(f"On {name}: let user" for name in replicas))
    assert "free space" not in said
    for node in cluster.lab.nodes:
        node.run("chown redis:redis /var/lib/redis; chmod o-rx /var/lib/redis")
        cluster.redis(node.name, "BGSAVE", "SCHEDULE")
    wait_for_status(cluster, "n1", "OK Clients can write.")


def test_all_servers_have_reached_their_maxmemory(unfenced):
    cluster = unfenced
    primary = cluster.wait_healthy()
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "maxmemory", "1")
    wait_for_status(cluster, "n1", f"{primary} is the primary, and takes no writes", "maxmemory")
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "maxmemory", "0")


def test_each_answer_says_what_to_do_while_all_nodes_boot(unfenced):
    cluster, operator, answers = unfenced, Operator(unfenced), {}
    for node in cluster.lab.nodes:
        node.power_off()
    for node in cluster.lab.nodes:
        node.power_on()

    def are_well():
        said = {node.name: operator.query(node.name) for node in cluster.lab.nodes}
        answers.update({text.splitlines()[0]: f"root@{name}:~# redis-ha\n{text}" for name, text in said.items()})
        return all("Clients can write" in text for text in said.values())
    try:
        cluster.wait(are_well, 120, "clients can write", every=0)
    finally:
        print(*answers.values(), sep="\n")
    assert [text for first, text in answers.items() if "Do now" not in text and not first.startswith("OK")] == []


def test_a_primary_that_lost_its_quorum_did_not_end(unfenced):
    """All nodes lose each other, and Redis runs on."""
    cluster, operator = unfenced, Operator(unfenced)
    primary = cluster.wait_healthy()
    process = cluster.pid(primary)
    for node in cluster.lab.nodes:
        node.cut()
    for node in cluster.lab.nodes:
        cluster.wait(lambda name=node.name: f"{name} is cut off since" in operator.query(name), 30, f"{node.name} is cut off")
    cluster.lab.heal()
    cluster.wait_healthy()
    assert cluster.pid(primary) == process
    last = operator.run("n1", "history").stdout.splitlines()[1]
    assert f"{primary} was cut off, or demoted" in last, last


def test_full_copies_are_cut_off(unfenced):
    """More is written during a copy than the primary may keep for a replica."""
    cluster = unfenced
    primary = cluster.wait_healthy()
    replica = cluster.replicas()[0]
    password = {"REDISCLI_AUTH": cluster.example.password}
    limits = cluster.redis(primary, "CONFIG", "GET", "client-output-buffer-limit").splitlines()[1]
    cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", "replica 1mb 1mb 1")
    cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", "1mb")  # it may keep as much in any case
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "no")
    cluster.node(primary).run(WRITE, env=password)
    writer = cluster.node(primary).popen(["sh", "-c", WRITE], env={"EVER": "1", **password})
    try:
        cluster.node(replica).run("pkill -KILL redis-server; rm -rf /var/lib/redis/*")
        said = wait_for_status(cluster, replica, f"{replica} needs a copy of all data, and {primary} cuts it off.")
        value = re.search("`client-output-buffer-limit (replica [^`]*)`", " ".join(said.split()))[1]
        cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", value)
        cluster.wait(lambda: cluster.is_linked(replica, primary), 90, "the copy gets through")
    finally:
        writer.kill()
        cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", limits)
        cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", "64mb")
        cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "yes")
        cluster.redis(primary, "FLUSHALL")


def test_a_replica_has_no_room_for_a_copy(unfenced):
    """Its own log knows why."""
    cluster = unfenced
    primary = cluster.wait_healthy()
    replica = cluster.replicas()[0]
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "no")
    cluster.node(primary).run(WRITE, env={"REDISCLI_AUTH": cluster.example.password})
    cluster.node(replica).run(f"{MOUNT_SMALL_DISK}; pkill -KILL redis-server")
    wait_for_status(cluster, primary, f"{replica} gets no copy of the data.", "no room on its disk", f"Put that right on {replica}.")
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "yes")
    cluster.redis(primary, "FLUSHALL")
    cluster.wait_healthy()
    cluster.node(replica).power_off()
    cluster.node(replica).power_on()
    cluster.lab.wait_online()

# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha status` names the cause of an outage, and the commands that it prints resolve it.

The causes include an invalid redis.conf, constraints written for other purposes, and full syncs that never finish.
All tests run with fencing disabled.
"""

import re

import pytest

from cluster.helpers.data_files import MOUNT_SMALL_DISK
from cluster.helpers.operator_session import Operator, wait_for_status

pytestmark = pytest.mark.profiles("standard")

CONF = "/etc/redis/redis.conf"
# Writes 60 MB, and repeats that forever if FOREVER is set.
WRITE_LARGE_KEYS = """awk 'BEGIN { value = sprintf("%10000s", "x")
do for (i = 0; i < 6000; i++) printf "SET big%d \\"%s\\"\\r\\n", i, value; while (ENVIRON["FOREVER"]) }' |
redis-cli --pipe >/dev/null"""


def run_suggested(cluster, output, pattern):
    """Runs the commands in a status output that begin with a regular expression."""
    suggested = re.findall(rf"^ +({pattern}.*)", output, re.M)
    assert suggested, output
    for command in suggested:
        cluster.node("n2").run(command, timeout=90)


def lab_address(cluster, host_number):
    return re.sub(r"\d+$", str(host_number), cluster.example.vip)


def test_invalid_redis_conf_on_the_last_primary(unfenced):
    cluster = unfenced
    cluster.move_primary_to("n1")
    config = cluster.node("n1").read(CONF)
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    cluster.node("n1").write(CONF, f"{config}\nmaxmemry 1gb\n", 0o640, "root:redis")
    cluster.pcs("resource", "enable", "redis-clone")
    output = wait_for_status(cluster, "n3", "Redis has failed on n1.", "redis.conf line", "startup_wait ends")
    cluster.node("n1").write(CONF, config, 0o640, "root:redis")
    run_suggested(cluster, output, "pcs resource cleanup")
    cluster.wait_healthy()


def test_primary_role_is_colocated_with_an_address(unfenced):
    """Guides for DRBD use this direction. After a crash the address stays, so no other node can be promoted."""
    cluster = unfenced

    def address_is_on_primary():
        return cluster.crm_mon().find(f".//resource[@id='vip']/node[@name='{cluster.promoted()}']") is not None

    address = lab_address(cluster, 102)
    cluster.pcs("resource", "create", "vip", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24")
    cluster.pcs("constraint", "colocation", "add", "Promoted", "redis-clone", "with", "vip")
    old = cluster.wait_healthy()
    cluster.settle()
    assert "[failover-constrained]" in Operator(cluster).run("n1", "check").stdout
    cluster.kill_redis(old)
    output = wait_for_status(
        cluster, "n1", "Finding promotion-constrained", "pcs constraint colocation add vip with Promoted redis-clone"
    )
    run_suggested(cluster, output, "pcs constraint (?:delete|colocation)")
    assert cluster.wait_promoted_elsewhere(old) == cluster.wait_healthy()
    cluster.wait(address_is_on_primary, 30, "the address has moved to the new primary")
    cluster.pcs("resource", "delete", "vip", "--force")


def test_redis_is_ordered_after_a_disabled_resource(unfenced):
    cluster = unfenced
    cluster.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy")
    cluster.pcs(*"constraint order start shop then start redis-clone".split())
    cluster.wait_healthy()
    cluster.pcs("resource", "disable", "shop")
    output = wait_for_status(cluster, "n1", "DOWN", "Finding dependency-stopped", "depend on shop, which is disabled")
    run_suggested(cluster, output, "pcs resource enable")
    cluster.wait_healthy()
    cluster.pcs("resource", "delete", "shop", "--force")


def test_leftover_ban_and_rule_on_an_undefined_attribute(unfenced):
    cluster = unfenced
    cluster.wait_healthy()
    banned = cluster.replicas()[0]
    cluster.pcs("resource", "ban", "redis-clone", banned)
    output = wait_for_status(cluster, "n1", "Finding placement-constrained", f"keep redis-clone off {banned}.")
    run_suggested(cluster, output, "pcs constraint delete")
    cluster.wait_healthy()

    cluster.pcs(*"constraint location redis-clone rule score=-INFINITY pingd lt 1 or not_defined pingd".split())
    run_suggested(cluster, wait_for_status(cluster, "n1", "test the node attribute pingd"), "pcs constraint delete")
    cluster.wait_healthy()


def test_min_replicas_to_write_requires_a_stopped_replica(unfenced):
    cluster = unfenced
    for node in cluster.lab.nodes:
        node.run(f"echo 'min-replicas-to-write 2' >>{CONF}")
    cluster.node("n1").run("redis-ha restart", timeout=120)
    primary, stopped = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.node(stopped).run("pcs cluster stop", timeout=120)
    output = wait_for_status(
        cluster,
        primary,
        "DOWN",
        "Finding writes-rejected-noreplicas",
        "`min-replicas-to-write` requires more.",
        "pcs cluster start",
    )
    cluster.redis(primary, *re.search(r"CONFIG SET min-replicas-to-write \d+", " ".join(output.split()))[0].split())
    wait_for_status(cluster, primary, "Clients can write.")
    assert cluster.redis(primary, "SET", "key", "value") == "OK"

    for node in cluster.lab.nodes:
        node.run(f"sed -i '$d' {CONF}")
    cluster.node(stopped).run("pcs cluster start", timeout=120)
    cluster.lab.wait_online()
    cluster.wait_healthy()
    cluster.node("n1").run("redis-ha restart", timeout=120)


def test_unmanaged_primary_hangs(unfenced):
    cluster = unfenced
    old, replica = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.pcs("resource", "unmanage", "redis-clone")
    cluster.settle()
    cluster.kill_redis(old, "STOP")
    output = wait_for_status(
        cluster, replica, "DOWN No primary", "redis-clone is unmanaged.", "pcs resource manage redis-clone"
    )
    assert "unexpected-primary" not in output
    run_suggested(cluster, output, "pcs resource manage")
    cluster.wait_promoted_elsewhere(old)


@pytest.mark.parametrize(("stops_writes", "state"), [("yes", "DOWN"), ("no", "DEGRADED")])
def test_data_directory_is_not_writable_on_any_node(unfenced, stops_writes, state):
    """The advice must include BGSAVE, because Redis might not try to save again for 15 minutes."""
    cluster = unfenced
    replicas, primary = cluster.replicas(), cluster.wait_healthy()
    for name in (*replicas, primary):
        cluster.redis(name, "CONFIG", "SET", "stop-writes-on-bgsave-error", stops_writes)
        cluster.node(name).run("chown root:root /var/lib/redis; chmod o+rx /var/lib/redis")
        cluster.redis(name, "BGSAVE", "SCHEDULE")
        cluster.wait(
            lambda name=name: cluster.info(name, "persistence")["rdb_last_bgsave_status"] == "err",
            30,
            f"the save on {name} has failed",
        )
    output = wait_for_status(
        cluster,
        "n1",
        state,
        "Finding save-denied",
        "No save has succeeded since",
        "user redis cannot write to /var/lib/redis",
        "send BGSAVE to Redis on n1, n2 and n3",
        "The data directory on n1, n2 and n3 is not writable",
    )
    assert "free space" not in " ".join(output.split())
    for node in cluster.lab.nodes:
        node.run("chown redis:redis /var/lib/redis; chmod o-rx /var/lib/redis")
        cluster.redis(node.name, "BGSAVE", "SCHEDULE")
    wait_for_status(cluster, "n1", "OK Clients can write.")


def test_every_status_has_an_action_while_all_nodes_boot(unfenced):
    cluster, operator = unfenced, Operator(unfenced)
    by_first_line = {}

    def clients_can_write():
        outputs = {node.name: operator.query(node.name) for node in cluster.lab.nodes}
        for name, output in outputs.items():
            by_first_line[output.splitlines()[0]] = f"root@{name}:~# redis-ha\n{output}"
        return all("Clients can write" in output for output in outputs.values())

    for node in cluster.lab.nodes:
        node.power_off()
    for node in cluster.lab.nodes:
        node.power_on()
    try:
        cluster.wait(clients_can_write, 120, "clients can write", every=0)
    finally:
        print(*by_first_line.values(), sep="\n")
    problems = [output for first_line, output in by_first_line.items() if not first_line.startswith("OK")]
    assert [output for output in problems if "\n  Action " not in output] == []


def test_history_does_not_report_loss_of_quorum_as_a_crash(unfenced):
    """Every node is partitioned from all others, and Redis keeps running."""
    cluster = unfenced
    primary = cluster.wait_healthy()
    pid = cluster.pid(primary)
    for node in cluster.lab.nodes:
        node.cut()
    for node in cluster.lab.nodes:
        wait_for_status(cluster, node.name, f"{node.name} has no quorum since")
    # The status knows that from the heartbeats. A partition that ends before Corosync has noticed it demotes no server.
    cluster.wait(lambda: cluster.info(primary)["role"] == "slave", 60, f"{primary} is demoted")
    cluster.lab.heal()
    cluster.wait_healthy()
    assert cluster.pid(primary) == pid
    last_change = Operator(cluster).run("n1", "history").stdout.splitlines()[1]
    assert f"{primary} was partitioned or demoted" in last_change, last_change


def test_output_buffer_limit_aborts_every_full_sync(unfenced):
    """Clients write more during a full sync than the primary may buffer for a replica."""
    cluster = unfenced
    primary, replica = cluster.wait_healthy(), cluster.replicas()[0]
    env = {"REDISCLI_AUTH": cluster.example.password}
    limits = cluster.redis(primary, "CONFIG", "GET", "client-output-buffer-limit").splitlines()[1]
    cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", "replica 1mb 1mb 1")
    cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", "1mb")  # The limit is never less than the backlog.
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "no")
    cluster.node(primary).run(WRITE_LARGE_KEYS, env=env)
    writer = cluster.node(primary).popen(["sh", "-c", WRITE_LARGE_KEYS], env={"FOREVER": "1", **env})
    try:
        cluster.node(replica).run("pkill -KILL redis-server; rm -rf /var/lib/redis/*")
        output = wait_for_status(cluster, replica, "Finding full-sync-aborted", f"{primary} disconnects replicas")
        value = re.search("`client-output-buffer-limit (replica [^`]*)`", " ".join(output.split()))[1]
        cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", value)
        cluster.wait(lambda: cluster.is_linked(replica, primary), 90, "the full sync succeeds")
    finally:
        # The pipeline would outlive its shell. IPaddr2 runs awk too.
        cluster.node(primary).run(["pkill", "--full", "^awk BEGIN . value = sprintf"], check=False)
        writer.wait(60)
        cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", limits)
        cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", "64mb")
        cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "yes")
        cluster.redis(primary, "FLUSHALL")


def test_replica_has_no_disk_space_for_a_full_sync(unfenced):
    """Only the log of the replica has the cause."""
    cluster = unfenced
    primary, replica = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "no")
    cluster.node(primary).run(WRITE_LARGE_KEYS, env={"REDISCLI_AUTH": cluster.example.password})
    cluster.node(replica).run(f"{MOUNT_SMALL_DISK}; pkill -KILL redis-server")
    wait_for_status(
        cluster, primary, f"The full sync of {replica} fails.", "no space left on its disk", f"Fix that on {replica}."
    )
    cluster.redis(primary, "CONFIG", "SET", "rdbcompression", "yes")
    cluster.redis(primary, "FLUSHALL")
    cluster.wait_healthy()
    cluster.node(replica).power_off()
    cluster.node(replica).power_on()
    cluster.lab.wait_online()

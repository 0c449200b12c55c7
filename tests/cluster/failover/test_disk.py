# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary's disk is full or hangs, or the primary reaches `maxmemory`.

Clients write throughout. The fixture `observed` verifies the guarantees at the end of each test.
"""

import time

import pytest

from cluster.helpers.data_files import DATA, MOUNT_SMALL_DISK
from cluster.helpers.findings import wait_finding
from cluster.helpers.setup_cluster import STOP_TIMEOUT
from lab.frost import frozen

pytestmark = pytest.mark.profiles("standard")

STOP_S = 10
MOUNT_LOOP_DEVICE = f"""set -e
for number in 0 1 2 3 4 5 6 7; do mknod /dev/loop$number b 7 $number; done
mknod /dev/loop-control c 10 237
truncate -s 64M /var/disk
mkfs.ext4 -q -F /var/disk
mount -o loop /var/disk {DATA}
chown redis:redis {DATA}"""


@pytest.fixture
def primary_on(cluster):
    """Yields a function that runs a mount command on a replica's node, promotes that node and returns its name.

    The node is rebooted afterwards to remove the mount.
    """
    mounted = []

    def mount_and_promote(command):
        cluster.wait_healthy()
        name = cluster.replicas()[0]
        mounted.append(name)
        cluster.node(name).run(command)
        cluster.kill_redis(name)  # The agent restarts the server on the new file system.
        cluster.wait_healthy()
        cluster.cleanup()
        return cluster.move_primary_to(name)

    yield mount_and_promote
    for name in mounted:
        cluster.node(name).power_off()
        cluster.node(name).power_on()
    cluster.lab.wait_online()
    cluster.cleanup()


@pytest.fixture
def break_replica_saves(cluster):
    """Yields a function that makes saves fail on all nodes except the given one, and returns their names."""
    broken = []

    def break_saves(primary):
        broken[:] = [node.name for node in cluster.lab.nodes if node.name != primary]
        for name in broken:
            set_process_limit(cluster, name, 0)
            wait_save_status(cluster, name, "err")
        return broken

    yield break_saves
    for name in broken:
        set_process_limit(cluster, name, 1000)
        wait_save_status(cluster, name, "ok")  # The monitor is degraded until a save succeeds.
        cluster.redis(name, "CONFIG", "SET", "save", "900 1 300 10 60 10000")


def wait_save_status(cluster, name, status):
    """Makes a server save often, and waits until its last save has that status. Redis retries after 5 s."""
    cluster.redis(name, "CONFIG", "SET", "save", "1 1")
    cluster.wait(
        lambda: cluster.info(name, "persistence")["rdb_last_bgsave_status"] == status,
        60,
        f"the status of the last save on {name} is {status}",
    )


def set_process_limit(cluster, name, count):
    """Sets the server's RLIMIT_NPROC. With 0, the fork for a save fails as it does when memory is short."""
    pid = str(cluster.pid(name))
    user = cluster.node(name).output(["ps", "-o", "user:32=", "-p", pid]).strip()
    cluster.node(name).run(
        [
            "setpriv",
            f"--reuid={user}",
            f"--regid={user}",
            "--clear-groups",
            "prlimit",
            f"--nproc={count}:",
            "--pid",
            pid,
        ]
    )


def fill_disk(cluster, is_full):
    """Writes random data until `is_full` is true of the reply."""
    script = 'head -c 500000 /dev/urandom | redis-cli -h "$1" -p 6380 -x SET "$(date +%N)"'

    def write():
        return cluster.lab.client.run(
            ["sh", "-c", script, "sh", cluster.example.vip],
            check=False,
            env={"REDISCLI_AUTH": cluster.example.password},
        ).stdout

    cluster.wait(lambda: is_full(write()), 60, "the disk is full")


def test_full_disk_causes_a_switchover_although_the_primary_accepts_writes(cluster, primary_on, observed):
    def has_moved(reply):
        assert "MISCONF" not in reply
        return cluster.promoted() not in (old, None)

    cluster.discard_after_test()
    old = primary_on(MOUNT_SMALL_DISK)
    wait_save_status(cluster, old, "ok")
    fill_disk(cluster, has_moved)
    new = cluster.wait_healthy()
    finding = wait_finding(cluster, new, "save-disk-full", on=old, state="degraded")
    assert "No save has succeeded since" in finding["text"]
    assert f"{old} could not save its data" in cluster.node(new).output("redis-ha history")
    assert (cluster.promoted(), observed.finish().lost_acknowledged) == (new, [])


def test_killed_save_moves_nothing_although_the_dataset_exceeds_the_disk(cluster, primary_on):
    """The values compress well, so that they do fit."""
    cluster.discard_after_test()
    old = primary_on(MOUNT_SMALL_DISK)
    wait_save_status(cluster, old, "ok")
    cluster.redis(old, "CONFIG", "SET", "rdb-key-save-delay", "5000000", "save", "1 1")
    cluster.redis(old, "EVAL", "for i = 1, 20 do redis.call('SETRANGE', i, 1e6, 'x') end", "0")
    for _ in range(4):
        kill = ["pkill", "-KILL", "--runstates", "S", "--parent", str(cluster.pid(old))]  # Not a finished one
        cluster.wait(lambda: cluster.node(old).run(kill, check=False).returncode == 0, 30, "a save is killed")
        wait_finding(cluster, old, "save-failed", on=old)
    assert cluster.promoted() == old


def test_full_disk_causes_a_switchover_to_a_replica_that_can_save(cluster, primary_on, break_replica_saves, observed):
    """With the default of Redis, the primary rejects writes. While no replica can save, it keeps its role."""
    cluster.discard_after_test()
    old = primary_on(MOUNT_SMALL_DISK)
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "stop-writes-on-bgsave-error", "yes")
    pid, (other, successor) = cluster.pid(old), break_replica_saves(old)
    wait_save_status(cluster, old, "ok")
    fill_disk(cluster, lambda reply: "MISCONF" in reply)
    cluster.wait(
        lambda: (cluster.exit_reason(old, "monitor") or "").startswith("[save-disk-full]"),
        60,
        "the monitor reports the full disk",
    )
    assert f"free space in {DATA}" in cluster.exit_reason(old, "monitor")
    cluster.wait_attributes("redis-status", {other: "replica", successor: "replica", old: "paused"})
    cluster.wait_attributes("haproxy-status", dict.fromkeys((old, other, successor), "up"))
    assert cluster.promoted() == old
    assert cluster.via_vip("EXISTS", "none") == "0"

    set_process_limit(cluster, successor, 1000)
    wait_save_status(cluster, successor, "ok")
    assert cluster.wait_promoted_elsewhere(old) == successor
    observed.wait_writes_after(0, 30)
    assert cluster.wait_healthy() == successor
    assert cluster.pid(old) == pid, "the previous primary becomes a replica without exiting"


def test_node_with_a_hung_disk_is_fenced_without_blocking_the_failover(cluster, primary_on, observed):
    cluster.node("n1").run(STOP_TIMEOUT.format(f"{STOP_S}s"))
    old = primary_on(MOUNT_LOOP_DEVICE)
    cluster.redis(old, "CONFIG", "SET", "appendonly", "yes")
    cluster.wait(
        lambda: cluster.info(old, "persistence")["aof_rewrite_in_progress"] == "0",
        60,
        "the append-only file is written",
    )

    def fencing_requests():
        return sum(event.get("target") == old for event in cluster.crm_mon().iterfind("fence_history/fence_event"))

    before = fencing_requests()
    with frozen(f"/proc/{cluster.node(old).pid}/root{DATA}"):
        observed.wait_writes_after(time.monotonic(), 30)
        cluster.wait(
            lambda: fencing_requests() > before,
            60 + STOP_S + 30,
            f"{old} has had a minute and its stop timeout",
            every=2,
        )
        assert "hangs in the kernel" in cluster.exit_reason(old, "stop")
    cluster.lab.wait_online()
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} was fenced")
    cluster.node(cluster.wait_healthy()).run(STOP_TIMEOUT.format("120s"))


def test_maxmemory_causes_a_switchover_only_to_a_replica_with_a_higher_limit(cluster, observed):
    old, names = cluster.wait_healthy(), [node.name for node in cluster.lab.nodes]
    configured = cluster.info(old, "memory")["maxmemory"]
    for name in names:
        cluster.redis(name, "CONFIG", "SET", "maxmemory", "1mb")
    cluster.wait(lambda: cluster.attributes("redis-status")[old] == "paused", 60, "the primary rejects writes")
    assert cluster.promoted() == old

    successor = cluster.replicas()[0]
    cluster.redis(successor, "CONFIG", "SET", "maxmemory", "0")
    assert cluster.wait_promoted_elsewhere(old) == successor
    for name in names:
        cluster.redis(name, "CONFIG", "SET", "maxmemory", configured)

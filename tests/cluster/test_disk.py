# SPDX-License-Identifier: GPL-2.0-or-later
"""The disk of the primary is full, or hangs. `observed` asserts the promises at the end of each.

     client: writers and pollers
        |
     floating address -> HAProxy -> the primary, its data on a disk of its own
        |                 |                 |
        n1 Redis, watch   n2 Redis, watch   n3 Redis, watch
"""

import time

import pytest

from lab.frost import frozen

DATA = "/var/lib/redis"
FULL = f"free space in {DATA}"
MOUNT_SMALL_DISK = f"mount -t tmpfs -o size=4m,uid=$(id -u redis),gid=$(id -g redis) tmpfs {DATA}"
LOOP = f"""set -e
for number in 0 1 2 3 4 5 6 7; do mknod /dev/loop$number b 7 $number; done
mknod /dev/loop-control c 10 237
truncate -s 64M /var/disk
mkfs.ext4 -q -F /var/disk
mount -o loop /var/disk {DATA}
chown redis:redis {DATA}"""


@pytest.fixture
def primary_on(cluster):
    """primary_on(COMMAND): the primary on a node whose data are on what that mounted, until its next boot."""
    moved = []

    def move(command):
        cluster.wait_healthy()
        name = cluster.replicas()[0]
        moved.append(name)
        cluster.node(name).run(command)
        cluster.kill_redis(name)  # its agent starts it again, there
        cluster.wait_healthy()
        cluster.cleanup()
        return cluster.move_primary_to(name)
    yield move
    for name in moved:
        cluster.node(name).power_off()
        cluster.node(name).power_on()
    cluster.lab.wait_online()
    cluster.cleanup()


@pytest.fixture
def others(cluster):
    """others(OLD): the other nodes, whose Redis cannot save: it may not fork, as where memory is short."""
    touched = []

    def pick(old):
        touched[:] = [node.name for node in cluster.lab.nodes if node.name != old]
        for name in touched:
            may_fork(cluster, name, 0)
            wait_saved(cluster, name, "err")
        return touched
    yield pick
    for name in touched:
        may_fork(cluster, name, 1000)
        wait_saved(cluster, name, "ok")  # until then its monitor is degraded
        cluster.redis(name, "CONFIG", "SET", "save", "900 1 300 10 60 10000")


def wait_saved(cluster, name, status):
    """Until the last save there has that status. A server tries again after 5 s."""
    cluster.redis(name, "CONFIG", "SET", "save", "1 1")
    cluster.wait(lambda: cluster.info(name, "persistence")["rdb_last_bgsave_status"] == status, 60,
                 f"the last save on {name} is {status}")


def may_fork(cluster, name, count):
    """How many processes of its user there may be. With none Redis cannot save, as without memory for a fork."""
    pid = str(cluster.pid(name))
    user = cluster.node(name).output(["ps", "-o", "user:32=", "-p", pid]).strip()
    cluster.node(name).run(["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups",
                            "prlimit", f"--nproc={count}:", "--pid", pid])


def fill(cluster):
    """Random data, until the primary refuses writes."""
    cluster.wait(lambda: "MISCONF" in cluster.lab.client.run(
        ["sh", "-c", 'head -c 500000 /dev/urandom | redis-cli -h "$1" -p 6380 -x SET "$(date +%N)"', "sh",
         cluster.example.vip], env={"REDISCLI_AUTH": cluster.example.password}, check=False).stdout, 60,
        "the primary refuses writes")


def test_a_primary_whose_disk_is_full_gives_the_role_to_one_that_can_save(cluster, primary_on, others, observed):
    """As long as there is none it stays, and clients read from it."""
    old = primary_on(MOUNT_SMALL_DISK)
    pid, (other, heir) = cluster.pid(old), others(old)
    wait_saved(cluster, old, "ok")
    fill(cluster)
    cluster.wait(lambda: (cluster.exit_reason(old, "monitor") or "").startswith(FULL), 60, "crm_mon tells")
    cluster.wait_attributes("redis-status", {other: "replica", heir: "replica", old: "paused"})
    cluster.wait_attributes("haproxy-status", dict.fromkeys((old, other, heir), "up"))
    assert cluster.promoted() == old and cluster.via_vip("EXISTS", "none") == "0"

    may_fork(cluster, heir, 1000)
    wait_saved(cluster, heir, "ok")
    assert cluster.wait_promoted_elsewhere(old) == heir
    observed.wait_writes_after(0, 30)
    assert cluster.wait_healthy() == heir
    assert cluster.pid(old) == pid, "it follows, and did not end itself"


def test_a_node_whose_disk_hangs_is_fenced_and_holds_up_nobody(cluster, primary_on, observed):
    old = primary_on(LOOP)
    cluster.redis(old, "CONFIG", "SET", "appendonly", "yes")
    cluster.wait(lambda: cluster.info(old, "persistence")["aof_rewrite_in_progress"] == "0", 60, "it has an AOF")

    def asked():
        return sum(event.get("target") == old for event in cluster.crm_mon().iterfind("fence_history/fence_event"))
    before = asked()
    with frozen(f"/proc/{cluster.node(old).pid}/root{DATA}"):
        observed.wait_writes_after(time.monotonic(), 30)
        cluster.wait(lambda: asked() > before, 30, f"{old} is to be fenced")
        assert "hangs in the kernel" in cluster.exit_reason(old, "stop")
    cluster.lab.wait_online()
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} was fenced")


def test_a_primary_that_is_out_of_memory_gives_the_role_only_to_one_that_may_have_more(cluster, observed):
    old, names = cluster.wait_healthy(), [node.name for node in cluster.lab.nodes]
    for name in names:
        cluster.redis(name, "CONFIG", "SET", "maxmemory", "1mb")
    cluster.wait(lambda: cluster.attributes("redis-status")[old] == "paused", 60, "it takes no writes")
    assert cluster.promoted() == old

    heir = cluster.replicas()[0]
    cluster.redis(heir, "CONFIG", "SET", "maxmemory", "0")
    assert cluster.wait_promoted_elsewhere(old) == heir
    for name in names:
        cluster.redis(name, "CONFIG", "SET", "maxmemory", "0")

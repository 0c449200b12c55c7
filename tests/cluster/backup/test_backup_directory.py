# SPDX-License-Identifier: GPL-2.0-or-later
"""The files of `redis-ha backup`: names, retention, progress, and directories of other users."""

import calendar
import re
import time

from cluster.helpers.backup_kit import BACKUPS
from valkey import SERVER


def back_up(backup_cluster, *options, directory=BACKUPS):
    result = backup_cluster.command("n1", "backup", directory, *options)
    assert result.returncode == 0
    return result


def key_counts(backup_cluster):
    return sorted(
        int(backup_cluster.query_file("n1", f"{BACKUPS}/{name}", "DBSIZE")) for name in backup_cluster.files("n1")
    )


def test_empty_backups_do_not_replace_good_ones(backup_cluster):
    for _ in range(3):
        back_up(backup_cluster, "--keep", "2")
    good = key_counts(backup_cluster)
    assert len(good) == 2
    backup_cluster.via_vip_retrying("FLUSHALL")
    backup_cluster.wait_replicated()
    for _ in range(3):
        result = back_up(backup_cluster, "--keep", "2")
    assert key_counts(backup_cluster) == [0, 0, *good] and "much smaller" in result.stderr
    backup_cluster.fill(200)
    for _ in range(2):
        back_up(backup_cluster, "--keep", "2")
    assert key_counts(backup_cluster) == [200, 200]


def test_backups_with_far_fewer_keys_or_bytes_do_not_replace_good_ones(backup_cluster):
    back_up(backup_cluster)
    (good,) = backup_cluster.files("n1")
    for script in (
        "for i = 1, 200 do redis.call('SET', 'key:' .. i, '') end return 1",
        "redis.call('FLUSHALL') for i = 1, 9000 do" " redis.call('APPEND', 'large', redis.sha1hex(i)) end return 1",
    ):
        backup_cluster.via_vip_retrying("EVAL", script, 0)
        backup_cluster.wait_replicated()
        back_up(backup_cluster, "--keep", "1")
        assert good in backup_cluster.files("n1")


def test_names_have_the_cluster_and_utc(backup_cluster):
    node = backup_cluster.node("n1")
    began = time.time()
    node.run(["redis-ha", "backup", BACKUPS], env={"TZ": "AET-11"}, timeout=120)
    (name,) = backup_cluster.files("n1")
    assert name.startswith(node.output("corosync-cmapctl -g totem.cluster_name").split()[-1] + "-redis-")
    stamp = calendar.timegm(time.strptime(re.search(r"-(\d{4}-[\d-]+T[\d-]+)Z", name)[1], "%Y-%m-%dT%H-%M-%S"))
    assert began - 1 <= stamp <= time.time()


def test_backups_of_other_clusters_are_not_deleted(backup_cluster):
    """With another UUID, the lab simulates a second cluster of the same name."""
    node = backup_cluster.node("n1")
    node.run("corosync-cmapctl -s totem.cluster_uuid str 0123")
    try:
        back_up(backup_cluster)
    finally:
        node.run("corosync-cmapctl -d totem.cluster_uuid")
    node.run(f"cd {BACKUPS}; for name in *; do cp $name other-$name; done")
    others = set(backup_cluster.files("n1"))
    back_up(backup_cluster, "--keep", "1")
    assert len(others) == 2 and others < set(backup_cluster.files("n1"))


def test_a_slow_transfer_shows_progress(backup_cluster):
    for name in backup_cluster.replicas():
        backup_cluster.redis(name, "CONFIG", "SET", "repl-diskless-sync", "no", "rdb-key-save-delay", "25000")
    try:
        assert re.search(r"^  \d+ k?B after \d", back_up(backup_cluster).stdout, re.M)
    finally:
        for name in backup_cluster.replicas():
            backup_cluster.redis(name, "CONFIG", "SET", "repl-diskless-sync", "yes", "rdb-key-save-delay", "0")


def test_the_owner_of_the_directory_does_not_get_the_backup(backup_cluster):
    node = backup_cluster.node("n1")
    node.run(f"install -d -o backup {BACKUPS}; runuser -u backup -- touch {BACKUPS}/.redis.n1.part")
    back_up(backup_cluster)
    assert node.output(f"find {BACKUPS} -type f -size +0 -printf '%u %m\n'") == "root 600"


def test_the_owner_of_the_directory_cannot_redirect_root(backup_cluster):
    """The owner keeps replacing every new entry by a link to a file, or to a directory, of root's."""
    node = backup_cluster.node("n1")
    node.run(f"install -d -o backup {BACKUPS}; rm -rf /tmp/root; mkdir /tmp/root; echo intact >/tmp/root/file")
    for target in ("/tmp/root/file", "/tmp/root"):
        attack = (
            f"cd {BACKUPS}; while :; do for f in .*part*; do"
            f' [ -L "$f" ] || ! [ -e "$f" ] || {{ mv "$f" "moved$f"; ln -s {target} "$f"; }};'
            " done; sleep 0.01; done"
        )
        with node.popen(["setpriv", "--reuid=backup", "sh", "-c", attack]) as attacker:
            try:
                backup_cluster.command("n1", "backup", BACKUPS)
            finally:
                attacker.terminate()
        assert backup_cluster.files("n1", "/tmp/root") == ["file"] and node.read("/tmp/root/file") == "intact\n"
    node.run(f"runuser -u backup -- ln -s /tmp/root {BACKUPS}/daily")
    result = backup_cluster.command("n1", "backup", f"{BACKUPS}/daily/redis")
    assert result.returncode == 1 and backup_cluster.files("n1", "/tmp/root") == ["file"]
    node.run(f"ln -s /tmp/root {BACKUPS}/by-root")
    back_up(backup_cluster, directory=f"{BACKUPS}/by-root/redis")


def test_a_directory_whose_files_redis_cannot_read_gets_a_verified_backup(backup_cluster):
    """A default ACL has the same effect as a CIFS or FUSE mount that only root may use."""
    backup_cluster.node("n1").run(
        [
            "/usr/bin/python3",
            "-c",
            f"""import os, pwd, struct
entries = [(1, 7, -1), (2, 0, pwd.getpwnam("{SERVER}").pw_uid), (4, 5, -1), (16, 5, -1), (32, 5, -1)]
acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
os.makedirs("{BACKUPS}")
os.system("mount -t tmpfs tmpfs {BACKUPS}")
os.setxattr("{BACKUPS}", "system.posix_acl_default", acl)""",
        ]
    )
    result = backup_cluster.command("n1", "backup", BACKUPS)
    assert result.returncode == 0 and "to the local disk" in result.stdout
    (name,) = backup_cluster.files("n1")
    assert backup_cluster.query_file("n1", f"{BACKUPS}/{name}", "DBSIZE") == backup_cluster.via_vip_retrying("DBSIZE")

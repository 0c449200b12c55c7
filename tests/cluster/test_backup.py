# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha backup`, while clients write.

     n1 primary     n2, n3 replicas --- SYNC ---> the node where it was typed
"""

import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.conftest import undeployed_cluster
from documents import commands, sample_output

from .test_cli_operations import normalized_tokens

GUIDE, BACKUP = "docs/how-to/backup.md", "Create a backup"
FOLDER = "/var/backups/redis"
CONF = "/etc/redis/redis.conf"
LONG = 1800  # s: with much data, on a busy machine


@pytest.fixture
def back_up(cluster):
    """back_up(NODE, ...): what it answered."""
    def run(name, *more):
        done = cluster.node(name).run(["redis-ha", "backup", FOLDER, *more], check=False, timeout=LONG)
        print(f"root@{name}:~# redis-ha backup {' '.join(more)}\n{done.stdout}{done.stderr}exit code {done.returncode}")
        return done
    return run


def without_paths(text):
    return re.sub(r"/var/\S+", "", text)


def files(cluster, name):
    return cluster.node(name).output(["ls", "-A", FOLDER]).split()


def test_a_backup_is_made_while_clients_write(cluster, observed, back_up):
    [command] = commands(GUIDE, BACKUP)
    cluster.wait_healthy()
    servers = cluster.server_processes()
    cluster.via_vip_retrying("SET", "kept", "in the backup")
    cluster.wait_replicated()
    for name in ("n1", "n2"):
        said = cluster.node(name).output(command, timeout=120)
        assert set(normalized_tokens(without_paths(sample_output(GUIDE, BACKUP)[0]))) <= set(normalized_tokens(said)), said
    [made] = files(cluster, "n2")
    assert made in said and re.fullmatch(r".+-redis-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-\d+keys-\w{8}[.]rdb", made)
    assert cluster.node("n2").output(["stat", "-c", "%a %U", f"{FOLDER}/{made}"]) == "600 root"
    assert "in the backup" in cluster.node("n2").output(["grep", "-ao", "in the backup", f"{FOLDER}/{made}"])

    older = re.sub(r"\d{4}(?=-\d\d-\d\dT)", "2020", made)
    cluster.node("n2").run(["touch", f"{FOLDER}/redis-old.rdb", f"{FOLDER}/{older}"])
    assert back_up("n2", "--keep", "1").returncode == 0
    left = files(cluster, "n2")
    assert len(left) == 2 and made not in left and "redis-old.rdb" in left
    assert cluster.server_processes() == servers, "nobody stopped"


def test_a_backup_says_when_the_primary_has_to_give_the_data(cluster, back_up):
    primary = cluster.wait_healthy()
    try:
        for name in cluster.replicas():
            cluster.pcs("resource", "ban", "redis-clone", name, "--wait=60")
        done = back_up(primary)
    finally:
        cluster.pcs("resource", "clear", "redis-clone")
    assert done.returncode == 0 and done.stdout.startswith(f"Source: primary {primary}, because no replica"), done
    cluster.node(primary).run(["rm", "-r", FOLDER])
    cluster.wait_healthy()


def test_a_backup_that_fails_deletes_nothing(cluster, back_up):
    cluster.wait_healthy()
    node = cluster.node("n1")
    node.run(f"mkdir -p {FOLDER}; mount -t tmpfs -o size=8k none {FOLDER}")
    node.run(["touch", f"{FOLDER}/redis-2020-01-01T00-00-00.rdb", f"{FOLDER}/redis-2020-01-02T00-00-00.rdb"])
    before = files(cluster, "n1")
    cluster.via_vip_retrying("EVAL", "for i = 1, 2000 do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()
    done = back_up("n1", "--keep", "1")
    assert done.returncode == 1 and "No space left" in done.stderr and files(cluster, "n1") == before, done
    node.run(["umount", FOLDER])

    node.run(["touch", f"{FOLDER}/redis-2020-01-01T00-00-00.rdb"])
    node.write("/usr/bin/redis-check-rdb.new", "#!/bin/sh\nexit 1\n", 0o755)
    node.run("mount --bind /usr/bin/redis-check-rdb.new /usr/bin/redis-check-rdb")
    before = files(cluster, "n1")
    try:
        done = back_up("n1", "--keep", "1")
    finally:
        node.run("umount /usr/bin/redis-check-rdb")
    assert done.returncode == 1 and "refuses" in done.stderr and files(cluster, "n1") == before, done


def restore(cluster, name, path, timeout=LONG, **how):
    [command] = commands(GUIDE, "Restore a backup")
    command = re.sub(r"/var/backups/\S+", path, command)
    return cluster.node(name).run(command, input="restore\n", timeout=timeout, check=False, **how)


def states(cluster):
    return [cluster.redis(node.name, "GET", "state") for node in cluster.lab.nodes]


@pytest.fixture
def backup(cluster, back_up):
    """backup(NODE): the path of one that has `state` as "good"; now it is "spoilt"."""
    def make(name):
        cluster.wait_healthy()
        cluster.via_vip_retrying("SET", "state", "good")
        cluster.wait_replicated()
        cluster.node(name).run(["rm", "-rf", FOLDER])
        assert back_up(name).returncode == 0
        cluster.via_vip_retrying("SET", "state", "spoilt")
        cluster.wait_replicated()
        return f"{FOLDER}/{files(cluster, name)[0]}"
    return make


@pytest.fixture
def large(unfenced, persistence, pytestconfig):
    """large(KIND): each server has so many MB, and keeps them so, as large in a file."""
    size = pytestconfig.getoption("--megabytes")

    def fill(kind):
        persistence(kind)
        for node in unfenced.lab.nodes:
            unfenced.redis(node.name, "CONFIG", "SET", "rdbcompression", "no")
            node.write(CONF, f"{node.read(CONF)}\nrdbcompression no\n", 0o640, "root:redis")
        for first in range(0, size, 100):
            unfenced.via_vip_retrying("EVAL", "for i = ARGV[1], ARGV[2] do redis.call('SETRANGE', 'large:' .. i, 999999, 'x') end return 1", 0,
                            first + 1, min(first + 100, size))
        unfenced.wait_replicated()
        return size
    yield fill
    unfenced.via_vip_retrying("FLUSHALL")
    unfenced.wait_replicated()
    for node in unfenced.lab.nodes:
        node.run(f"rm -rf /var/lib/redis/before-restore* {FOLDER}")


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_all_go_back_to_a_backup_while_clients_write(unfenced, large, backup, report_figure, kind):
    """Typed on a replica's node, then on the primary's."""
    size = large(kind)
    for primary in ("n2", "n1"):
        unfenced.move_primary_to(primary)
        with unfenced.observer() as observer:
            observer.wait_writes_after(0, 30)
            path, before = backup("n1"), unfenced.configuration()
            verdict = observer.finish()
        assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
        gap = verdict.longest_gap("plain")

        with unfenced.observer() as observer:
            observer.wait_writes_after(0, 30)
            done = restore(unfenced, "n1", path)
            print(done.stdout, done.stderr)
            assert done.returncode == 0 and "n1 serves the backup" in done.stdout, done
            assert re.search(r"replicated to n2 and n3[.]\nThe previous dataset .*\nOK ", done.stdout), done
            assert unfenced.wait_healthy(LONG) == "n1"
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        times, lost = verdict.times["confirmed"], len(verdict.lost_confirmed)
        assert times[lost] - times[lost - 1] == verdict.longest_gap("confirmed"), "all from before is gone, and nothing since"
        assert verdict.two_at_once == []
        assert states(unfenced) == ["good"] * 3
        assert int(unfenced.via_vip_retrying("DBSIZE")) >= size
        assert unfenced.configuration() == before
        report_figure(f"{size} MB, {kind}: longest gap of a writer during the backup {gap:.2f} s, and the restore: "
             f"{verdict.longest_gap('plain'):.1f} s")
    kept = unfenced.node("n1").output("ls /var/lib/redis/before-restore*").split()
    assert "/var/lib/redis/before-restore-2:" in kept


def test_a_restore_is_named_while_it_lasts(cluster, backup):
    path = backup("n1")
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(restore, cluster, "n1", path)
        cluster.wait(lambda: "redis-ha is at work on n1." in cluster.node("n2").run(["redis-ha"], check=False).stdout, 60,
                     "n2 says who restores", every=0)
        assert done.result().returncode == 0
    documented = without_paths(sample_output(GUIDE, "Restore a backup")[0])
    assert set(normalized_tokens(documented)) - set(normalized_tokens(done.result().stdout)) == {"restore"}, "only the typed answer is missing"
    told = cluster.node("n2").output("redis-ha history").splitlines()[1]
    assert "an operator chose the data" in told
    cluster.wait_healthy()


def test_a_backup_of_one_cluster_starts_another(cluster, backup, pytestconfig, tmp_path):
    """The other one has another password, and nothing yet."""
    path = backup("n1")
    keys = int(cluster.via_vip_retrying("DBSIZE"))
    shutil.copy(f"/proc/{cluster.node('n1').pid}/root{path}", tmp_path / "backup.rdb")
    with undeployed_cluster(pytestconfig, "other") as other:
        other.example.deploy("pcs")
        other.wait_healthy()
        shutil.copy(tmp_path / "backup.rdb", f"/proc/{other.node('n1').pid}/root/tmp")
        assert restore(other, "n1", "/tmp/backup.rdb").returncode == 0
        assert other.wait_healthy() == "n1"
        assert states(other) == ["good"] * 3
        assert int(other.via_vip_retrying("DBSIZE")) >= keys - 1  # of one that looks for health


def test_a_restore_that_is_killed_leaves_the_old_data_or_the_new(cluster, backup, random_delay, pytestconfig):
    path, began = backup("n1"), time.monotonic()
    assert restore(cluster, "n1", path).returncode == 0
    lasts = time.monotonic() - began
    for _ in range(pytestconfig.getoption("--events")):
        path = backup("n1")
        cluster.node("n1").run(["timeout", "-s", "KILL", f"{random_delay(0, lasts):.3f}", "redis-ha", "restore", path],
                               input="restore\n", check=False, timeout=60)
        cluster.wait_healthy(240)
        cluster.wait_replicated()
        left = states(cluster)
        print(left)
        assert left in (["good"] * 3, ["spoilt"] * 3)

# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha backup` and `redis-ha restore` as docs/runbooks/recovery.md describes them, while clients write."""

import json
import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.helpers.findings import finding_ids
from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.operator_session import normalized_tokens
from cluster.helpers.setup_cluster import output_of
from documents import commands, sample_output
from valkey import SERVER, named

GUIDE, BACKUP = "docs/runbooks/recovery.md", "Create a backup"
BACKUPS = "/var/backups/redis"
CONF = "/etc/redis/redis.conf"
TIMEOUT = 1800  # This many seconds suffice for a large dataset on a busy machine.


@pytest.fixture
def back_up(cluster):
    """Returns a function that runs `redis-ha backup` on a node and returns the result. There are no backups yet."""
    for node in cluster.lab.nodes:
        node.run(["rm", "-rf", BACKUPS])

    def run(name, *options):
        result = cluster.node(name).run(["redis-ha", "backup", BACKUPS, *options], check=False, timeout=TIMEOUT)
        print(f"root@{name}:~# redis-ha backup {' '.join(options)}")
        print(f"{result.stdout}{result.stderr}exit code {result.returncode}")
        return result

    return run


def documented_tokens(heading):
    """Returns the tokens of the guide's sample output, without paths."""
    return set(normalized_tokens(re.sub(r"/var/\S+", "", sample_output(GUIDE, heading)[0])))


def files(cluster, name):
    return cluster.node(name).output(["ls", "-A", BACKUPS]).split()


@pytest.mark.release
def test_backup_while_clients_write(cluster, observed, back_up):
    [command] = commands(GUIDE, BACKUP)
    cluster.wait_healthy()
    servers = cluster.server_processes()
    cluster.via_vip_retrying("SET", "kept", "in the backup")
    cluster.wait_replicated()
    for name in ("n1", "n2"):
        output = cluster.node(name).output(command, timeout=120)
        assert documented_tokens(BACKUP) <= set(normalized_tokens(output)), output
    [filename] = files(cluster, "n2")
    assert filename in output
    assert re.fullmatch(r".+-redis-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-\d+keys-\w{8}[.]rdb", filename)
    assert cluster.node("n2").output(["stat", "-c", "%a %U", f"{BACKUPS}/{filename}"]) == "600 root"
    assert "in the backup" in cluster.node("n2").output(["grep", "-ao", "in the backup", f"{BACKUPS}/{filename}"])

    older = re.sub(r"\d{4}(?=-\d\d-\d\dT)", "2020", filename)
    cluster.node("n2").run(["touch", f"{BACKUPS}/redis-old.rdb", f"{BACKUPS}/{older}"])
    assert back_up("n2", "--keep", "1").returncode == 0
    remaining = files(cluster, "n2")
    assert len(remaining) == 2 and filename not in remaining and "redis-old.rdb" in remaining
    assert cluster.server_processes() == servers, "no server was restarted"


def test_backup_reports_when_its_source_is_the_primary(cluster, back_up):
    primary = cluster.wait_healthy()
    try:
        for name in cluster.replicas():
            cluster.pcs("resource", "ban", "redis-clone", name, "--wait=60")
        result = back_up(primary)
    finally:
        cluster.pcs("resource", "clear", "redis-clone")
    assert result.returncode == 0 and result.stdout.startswith(f"Source: primary {primary}, because no replica"), result
    cluster.node(primary).run(["rm", "-r", BACKUPS])
    cluster.wait_healthy()


def test_failed_backup_deletes_nothing(cluster, back_up):
    cluster.wait_healthy()
    node = cluster.node("n1")
    node.run(f"mkdir -p {BACKUPS}; mount -t tmpfs -o size=8k none {BACKUPS}")
    node.run(["touch", f"{BACKUPS}/redis-2020-01-01T00-00-00.rdb", f"{BACKUPS}/redis-2020-01-02T00-00-00.rdb"])
    before = files(cluster, "n1")
    cluster.via_vip_retrying("EVAL", "for i = 1, 2000 do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()
    result = back_up("n1", "--keep", "1")
    assert result.returncode == 1 and "No space left" in result.stderr and files(cluster, "n1") == before, result
    node.run(["umount", BACKUPS])

    node.run(["touch", f"{BACKUPS}/redis-2020-01-01T00-00-00.rdb"])
    checker = f"/usr/bin/{SERVER}-check-rdb"
    node.write(f"{checker}.new", "#!/bin/sh\nexit 1\n", 0o755)
    node.run(["mount", "--bind", f"{checker}.new", checker])
    before = files(cluster, "n1")
    try:
        result = back_up("n1", "--keep", "1")
    finally:
        node.run(["umount", checker])
    assert result.returncode == 1 and "refuses" in result.stderr and files(cluster, "n1") == before, result


def restore(cluster, name, path, timeout=TIMEOUT, **options):
    [command] = commands(GUIDE, "Restore a backup")
    command = re.sub(r"/var/backups/\S+", path, command)
    return cluster.node(name).run(command, input="restore\n", timeout=timeout, check=False, **options)


def count_changes(cluster):
    metrics = cluster.node("n2").output("redis-ha metrics")
    return re.findall(r"^redis_ha_(?:failovers|switchovers)_total\S* (\d+)", metrics, re.M)


def state_values(cluster):
    return [cluster.redis(node.name, "GET", "state") for node in cluster.lab.nodes]


@pytest.fixture
def make_backup(cluster, back_up):
    """Returns a function that takes a backup on a node and returns its path.

    The key `state` is "good" in the backup, and "modified" afterwards.
    """

    def make(name):
        cluster.wait_healthy()
        cluster.via_vip_retrying("SET", "state", "good")
        cluster.wait_replicated()
        cluster.node(name).run(["rm", "-rf", BACKUPS])
        assert back_up(name).returncode == 0
        cluster.via_vip_retrying("SET", "state", "modified")
        cluster.wait_replicated()
        return f"{BACKUPS}/{files(cluster, name)[0]}"

    return make


@pytest.fixture
def large_dataset(unfenced, persistence, pytestconfig):
    """Yields a function that sets a persistence mode, and writes --megabytes of data that are saved uncompressed."""
    size = pytestconfig.getoption("--megabytes")

    def fill(kind):
        persistence(kind)
        for node in unfenced.lab.nodes:
            unfenced.redis(node.name, "CONFIG", "SET", "rdbcompression", "no")
            node.write(CONF, f"{node.read(CONF)}\nrdbcompression no\n", 0o640, "root:redis")
        script = "for i = ARGV[1], ARGV[2] do redis.call('SETRANGE', 'large:' .. i, 999999, 'x') end return 1"
        for first in range(0, size, 100):
            unfenced.via_vip_retrying("EVAL", script, 0, first + 1, min(first + 100, size))
        unfenced.wait_replicated()
        return size

    yield fill
    unfenced.via_vip_retrying("FLUSHALL")
    unfenced.wait_replicated()
    for node in unfenced.lab.nodes:
        node.run(f"rm -rf /var/lib/redis/before-restore* {BACKUPS}")


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_restore_while_clients_write(unfenced, large_dataset, make_backup, report_figure, kind):
    """The command runs on a replica's node first, and then on the primary's."""
    size = large_dataset(kind)
    for primary in ("n2", "n1"):
        unfenced.move_primary_to(primary)
        with unfenced.observer() as observer:
            observer.wait_writes_after(0, 30)
            path, before = make_backup("n1"), unfenced.configuration()
            verdict = observer.finish()
        assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
        gap = verdict.longest_gap("plain")

        changes = count_changes(unfenced)
        with unfenced.observer() as observer:
            observer.wait_writes_after(0, 30)
            result = restore(unfenced, "n1", path)
            print(result.stdout, result.stderr)
            assert result.returncode == 0 and "n1 serves the backup" in result.stdout, result
            assert re.search(r"replicated to n2 and n3[.]\nThe previous dataset .*\nOK ", result.stdout), result
            assert unfenced.wait_healthy(TIMEOUT) == "n1"
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        times, lost = verdict.times["confirmed"], len(verdict.lost_confirmed)
        # Exactly the writes from before the restore are lost.
        assert times[lost] - times[lost - 1] == verdict.longest_gap("confirmed")
        assert verdict.two_at_once == []
        assert state_values(unfenced) == ["good"] * 3
        assert int(unfenced.via_vip_retrying("DBSIZE")) >= size
        assert unfenced.configuration() == before
        assert count_changes(unfenced) == changes
        for name in ("n1", "n3"):
            last = json.loads(unfenced.node(name).output("redis-ha history --json"))["promotions"][0]
            assert last["why"] == "restore" and finding_ids(unfenced, name) == []
        assert "up to" not in unfenced.node("n3").output("redis-ha history").splitlines()[1]
        report_figure(
            f"{size} MB, {kind}: write downtime {gap:.2f} s during the backup,"
            f" and {verdict.longest_gap('plain'):.1f} s during the restore ({last['writes_off_ms']} ms in the history)"
        )
    kept = unfenced.node("n1").output("ls /var/lib/redis/before-restore*").split()
    assert named("/var/lib/redis/before-restore-2:") in kept


def test_status_reports_a_restore_in_progress(cluster, make_backup):
    path = make_backup("n1")

    def is_reported():
        status = output_of(cluster, "n2", "redis-ha")
        return "Finding maintenance-lock-held" in status and "is in progress on n1." in status

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(restore, cluster, "n1", path)
        cluster.wait(is_reported, 60, "n2 reports the restore on n1", every=0)
        result = running.result()
    assert result.returncode == 0
    # The sample also shows the confirmation that the operator has typed.
    assert documented_tokens("Restore a backup") - set(normalized_tokens(result.stdout)) == {"restore"}
    assert "restore from a backup" in cluster.node("n2").output("redis-ha history").splitlines()[1]
    cluster.wait_healthy()


def test_backup_is_restored_into_another_cluster(cluster, make_backup, pytestconfig, tmp_path):
    """The other cluster is empty and has a different password."""
    path = make_backup("n1")
    keys = int(cluster.via_vip_retrying("DBSIZE"))
    shutil.copy(f"/proc/{cluster.node('n1').pid}/root{named(path)}", tmp_path / "backup.rdb")
    with undeployed_cluster(pytestconfig, "other") as other:
        other.example.deploy("pcs")
        other.wait_healthy()
        shutil.copy(tmp_path / "backup.rdb", f"/proc/{other.node('n1').pid}/root/tmp")
        assert restore(other, "n1", "/tmp/backup.rdb").returncode == 0
        assert other.wait_healthy() == "n1"
        assert state_values(other) == ["good"] * 3
        assert int(other.via_vip_retrying("DBSIZE")) >= keys - 1  # The health check writes one key.

# SPDX-License-Identifier: GPL-2.0-or-later
"""`backup` and `restore` without a password, with the installed server and with each `--server`."""

import re

from cluster.helpers.backup_kit import BACKUPS, DATA, NODES, BackupCluster
from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.other_servers import PREFIX, copy_server
from valkey import SERVER, named


class PasswordlessCluster(BackupCluster):
    clones = ("redis-clone",)

    def _cli(self, host, port, args, password=False):
        return super()._cli(host, port, args, password=False)

    def via_vip(self, *args, port=None):
        return self.redis(self.promoted() or "n1", *args)

    def _vip_problem(self):
        self.via_vip("SET", "probe:healthy", "1")


def pytest_generate_tests(metafunc):
    metafunc.parametrize(
        "server",
        [None, *metafunc.config.getoption("--server")],
        ids=lambda path: path.parents[1].name if path else "installed",
    )


def deploy(undeployed, server):
    conf = re.sub(r"^(requirepass|masterauth) .*\n", "", undeployed.example.text("redis.conf"), flags=re.M)
    for node in undeployed.lab.nodes:
        node.write("/etc/redis/redis.conf", f"{conf}protected-mode no\n", 0o640, "root:redis")
        if server:
            copy_server(node, server)
    binary = [f"binary={PREFIX}/bin/{server.name}"] if server else []
    undeployed.pcs("property", "set", "stonith-enabled=false")
    undeployed.pcs(
        "resource",
        "create",
        "redis",
        "ocf:redis-ha:redis",
        *binary,
        f"user={SERVER}",
        named("config=/etc/redis/redis.conf"),
        "promotable",
    )
    return PasswordlessCluster(undeployed.lab, undeployed.example)


def test_backup_and_restore_without_a_password(pytestconfig, server):
    with undeployed_cluster(pytestconfig, "open") as undeployed:
        cluster = deploy(undeployed, server)
        primary = cluster.wait_healthy()
        has_field_ttls = "hexpire" in cluster.redis(primary, "COMMAND", "INFO", "hexpire")
        cluster.via_vip_retrying("SET", "volatile", "value", "EX", 3600)
        cluster.via_vip_retrying("HSET", "hash", "field", "value")
        if has_field_ttls:
            cluster.via_vip_retrying("HEXPIRE", "hash", 3600, "FIELDS", 1, "field")
        cluster.wait(lambda: cluster.node("n1").output("redis-ha"), 90, "the cluster is OK")
        path = cluster.make_backup()
        assert cluster.files("n1") == [path.removeprefix(f"{BACKUPS}/")]
        result = cluster.command("n1", "restore", path)
        assert result.returncode == 0 and "not verified" not in result.stdout
        assert cluster.states() == ["good"] * 3
        for name in NODES if has_field_ttls else ():
            assert int(cluster.redis(name, "HTTL", "hash", "FIELDS", 1, "field")) > 0
        if has_lz4(cluster):
            restore_compressed_file(cluster)


def has_lz4(cluster):
    version = re.search(r"valkey_version:(\d+)\.(\d+)", cluster.redis("n1", "INFO", "server"))
    return version and tuple(map(int, version.groups())) >= (9, 2)


def restore_compressed_file(cluster):
    for name in NODES:
        cluster.redis(name, "CONFIG", "SET", "rdbcompression", "lz4")
    cluster.make_backup()
    cluster.redis("n1", "SAVE")
    assert cluster.node("n1").output(f"cp {DATA}/dump.rdb {BACKUPS}/lz4.rdb; head -c 3 {BACKUPS}/lz4.rdb") == "VCS"
    cluster.via_vip_retrying("DEL", "hash")
    result = cluster.command("n1", "restore", f"{BACKUPS}/lz4.rdb")
    assert result.returncode == 0 and "not verified" not in result.stdout
    assert cluster.via_vip_retrying("HGET", "hash", "field") == "value"

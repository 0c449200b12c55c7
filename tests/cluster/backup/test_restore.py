# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha restore` verifies each step, keeps the previous data, and works while Redis is down."""

import base64
import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

import compiler
from cluster.helpers.backup_kit import BACKUPS, DATA, NODES
from cluster.helpers.example import REDIS
from cluster.helpers.users import ADMIN_CLI
from valkey import SERVER, named

GOOD, MODIFIED = ["good"] * 3, ["modified"] * 3


def make_file(backup_cluster, options, *command):
    """Returns the path on n1 of an RDB file from a server with other settings."""
    backup_cluster.node("n1").run(
        f"""set -e; mkdir -p {BACKUPS}; cd {BACKUPS}
        redis-server --port 0 --unixsocket s --save '' {options} >/dev/null &
        until redis-cli -s s PING; do sleep 0.05; done
        redis-cli -s s {' '.join(command)}; redis-cli -s s SHUTDOWN SAVE; wait"""
    )
    return f"{BACKUPS}/dump.rdb"


def make_unloadable_file(backup_cluster):
    """Returns the path on n1 of a valid RDB file, whose only key has the type of a missing module."""
    value = b"\x07\x01a\x81" + b"a-module" + b"\x00"
    contents = b"REDIS0009\xfe\x00" + value + b"\xff" + bytes(8)
    backup_cluster.node("n1").run(
        f"mkdir -p {BACKUPS}; base64 -d >{BACKUPS}/dump.rdb", input=base64.b64encode(contents).decode()
    )
    return f"{BACKUPS}/dump.rdb"


@pytest.fixture
def little_memory(backup_cluster):
    node = backup_cluster.node("n1")
    node.write("/tmp/meminfo", "MemTotal: 100000 kB\nMemFree: 1000 kB\nMemAvailable: 1000 kB\n")
    node.run("mount --bind /tmp/meminfo /proc/meminfo")
    yield
    node.run("umount /proc/meminfo")


# The previous dataset


def test_every_acknowledged_write_is_in_the_saved_dataset(backup_cluster):
    """The writer never reconnects, so all its writes are from before the restore."""
    path = backup_cluster.make_backup("n2")
    settings, configured = backup_cluster.settings(), backup_cluster.configuration()
    script = (
        "import redis, sys\nc = redis.Connection(sys.argv[1], password=sys.argv[2]); n = 0\n"
        "try:\n while True:\n  c.send_command('INCR', 'counter'); n = c.read_response()\n"
        "except redis.RedisError: print(n)"
    )
    command = ["/usr/bin/python3", "-c", script, backup_cluster.host_of("n1"), backup_cluster.example.password]
    with backup_cluster.lab.client.popen(command, stdout=subprocess.PIPE, text=True) as writer:
        backup_cluster.wait(lambda: backup_cluster.redis("n1", "GET", "counter"), 30, "the client writes")
        result = backup_cluster.command("n2", "restore", path)
        last = writer.communicate(timeout=60)[0].strip()
    assert result.returncode == 0 and backup_cluster.states() == GOOD and "Warning" not in result.stdout
    (saved,) = (file for file in backup_cluster.preserved_files("n2") if file in result.stdout)
    assert backup_cluster.query_file("n2", saved, "GET", "counter") == last
    assert (backup_cluster.settings(), backup_cluster.configuration()) == (settings, configured)
    assert sorted(backup_cluster.files("n2", DATA)) == ["before-restore", "dump.rdb"]


def test_an_overwrite_during_the_pause_is_noticed(backup_cluster):
    """The number of keys stays the same."""
    path = backup_cluster.make_backup("n2")
    overwrite = f"printf 'CLIENT UNPAUSE\\nSET state latest\\n' | {ADMIN_CLI} -h {backup_cluster.host_of('n1')}"
    result = backup_cluster.command_with_fault(
        "n2", ["restore", path], "Copying the dataset", lambda pid: backup_cluster.node("n1").run(overwrite)
    )
    assert result.returncode == 1 and "did not stay paused" in result.stdout
    assert backup_cluster.via_vip_retrying("GET", "state") == "latest"


def test_writes_after_a_lost_pause_are_kept_in_the_files_of_the_primary(backup_cluster):
    """The link fails after the backup, and returns when the primary has stopped."""
    path = backup_cluster.make_backup("n2")
    node = backup_cluster.node("n2")
    node.write(
        "/usr/local/sbin/cibadmin",
        """#!/bin/sh
case "$*" in *'operation="ne"'*) touch /tmp/stopping; until [ -e /tmp/go ]; do sleep 0.05; done;; esac
exec /usr/sbin/cibadmin "$@"
""",
        0o755,
    )
    try:
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(backup_cluster.command, "n2", "restore", path)
            backup_cluster.wait(lambda: node.run("ls /tmp/stopping"), 60, "the backup is complete")
            node.drop(REDIS)
            backup_cluster.wait(
                lambda: backup_cluster.redis("n1", "SET", "state", "latest") == "OK", 30, "the pause expires"
            )
            node.run("touch /tmp/go")
            backup_cluster.wait(
                lambda: not backup_cluster.processes("n1", "redis-server"), 60, "the primary has stopped"
            )
            backup_cluster.lab.clear()
            result = running.result()
    finally:
        node.run("rm -f /usr/local/sbin/cibadmin /tmp/stopping /tmp/go")
    assert result.returncode == 0 and "may lack the last writes" in result.stdout
    assert backup_cluster.states() == GOOD and backup_cluster.preserved_values("n1") == ["latest"]


def test_a_disk_without_space_for_the_previous_dataset_is_refused(backup_cluster):
    backup_cluster.fill(5000)
    path = backup_cluster.make_backup()
    backup_cluster.set_state("saved")
    backup_cluster.redis("n1", "SAVE")
    backup_cluster.set_state("modified")
    size = int(backup_cluster.node("n1").output(["stat", "-c", "%s", path]))
    backup_cluster.node("n1").run(f"mount -o remount,size={size * 5 // 2} {DATA}")
    servers = backup_cluster.server_processes()
    result = backup_cluster.command("n1", "restore", path)
    assert result.returncode == 1 and "space" in result.stderr
    assert backup_cluster.states() == MODIFIED and backup_cluster.server_processes() == servers
    assert backup_cluster.files("n1", DATA) == ["dump.rdb"]
    assert backup_cluster.via_vip_retrying("SET", "writes", "resume") == "OK"


def test_the_previous_dataset_comes_from_the_primary_and_not_from_a_stale_replica(backup_cluster):
    path = backup_cluster.make_backup("n2")
    backup_cluster.redis("n2", "CONFIG", "SET", "masterauth", "wrong")
    backup_cluster.redis("n2", "CLIENT", "KILL", "TYPE", "master")
    backup_cluster.via_vip_retrying("SET", "state", "latest")
    assert backup_cluster.command("n2", "restore", path).returncode == 0
    assert backup_cluster.states() == GOOD and "latest" in backup_cluster.preserved_values("n2")


def test_another_replica_without_a_link_is_refused_with_a_remedy(backup_cluster):
    path = backup_cluster.make_backup("n2")
    backup_cluster.redis("n3", "CONFIG", "SET", "masterauth", "wrong")
    backup_cluster.redis("n3", "CLIENT", "KILL", "TYPE", "master")
    result = backup_cluster.command("n2", "restore", path)
    try:
        assert result.returncode == 1 and "to continue" not in result.stdout
        backup_cluster.node("n2").run(result.stderr.splitlines()[-1], timeout=60)
        backup_cluster.wait(lambda: not backup_cluster.processes("n3", "redis-server"), 60, "n3 has stopped")
        assert backup_cluster.command("n2", "restore", path).returncode == 0
    finally:
        backup_cluster.pcs("node", "unstandby", "n3")
    backup_cluster.wait_healthy()
    assert backup_cluster.states() == GOOD


def test_a_node_that_cannot_reach_the_primary_refuses(backup_cluster):
    path, settings = backup_cluster.make_backup("n2"), backup_cluster.settings()
    backup_cluster.node("n2").drop(REDIS)
    result = backup_cluster.command("n2", "restore", path)
    assert result.returncode == 1 and backup_cluster.states() == MODIFIED and backup_cluster.settings() == settings


# Success and rollback


def test_a_crash_before_the_replicas_have_synced_is_not_reported_as_success(backup_cluster):
    path = backup_cluster.make_backup()
    with backup_cluster.configured_with("repl-diskless-sync-delay 5", ["n1"]), ThreadPoolExecutor(1) as pool:
        running = pool.submit(backup_cluster.command, "n1", "restore", path)
        backup_cluster.wait(
            lambda: backup_cluster.redis("n1", "GET", "state") == "good"
            and backup_cluster.info("n1")["role"] == "master",
            120,
            "n1 is primary with the backup",
        )
        backup_cluster.kill_redis("n1")
        result = running.result()
    assert result.returncode == 2 and "the cluster serves the previous dataset" in result.stderr
    assert backup_cluster.states() == MODIFIED


def assert_refused(backup_cluster, path, cause, *options):
    servers = backup_cluster.server_processes()
    result = backup_cluster.command("n1", "restore", path, *options)
    assert result.returncode == 1 and cause in result.stderr
    assert backup_cluster.states() == MODIFIED and backup_cluster.server_processes() == servers
    assert not [name for name in backup_cluster.files("n1", DATA) if name != "dump.rdb"]


def test_a_file_that_does_not_load_is_refused_before_anything_stops(backup_cluster):
    backup_cluster.set_state("modified")
    assert_refused(backup_cluster, make_unloadable_file(backup_cluster), "module")


def test_keys_beyond_the_databases_of_any_node_are_refused(backup_cluster, little_memory):
    backup_cluster.set_state("modified")
    path = make_file(backup_cluster, "--databases 32", "-n 16 SET a b")
    assert_refused(backup_cluster, path, "database 16, but redis.conf on n1 has `databases 16`")
    with backup_cluster.configured_with("databases 17", ["n1", "n2"]):
        assert_refused(backup_cluster, path, "on n3 has `databases 16`", "--force")


BASE, INCREMENT = "appendonlydir/appendonly.aof.2.base.rdb", "appendonlydir/appendonly.aof.2.incr.aof"
PARTS = {
    "torn AOF": (f"cat {BASE} {INCREMENT} | head -c -3 >file", "are not complete commands"),
    "increment alone": (f"cp {INCREMENT} .; ln -s *.incr.aof file", "without its manifest"),
    "compressed": ("gzip <dump.rdb >file", "packed with gzip"),
    "base under another name": (f"cp {BASE} file", "without its manifest"),
    "base without its increment": (f"ln -s {BASE} file; rm {INCREMENT}", f"{INCREMENT}: No such file"),
    "two files": ("cat dump.rdb dump.rdb >file", "several RDB files"),
    "trailing byte": ("cp dump.rdb file; echo >>file", "the rest would be ignored"),
    "truncated": ("head -c -1 dump.rdb >file", "truncated"),
}


def make_aof(backup_cluster):
    """Leaves an RDB file on n1, and an AOF whose base lacks the last write."""
    backup_cluster.set_state("modified")
    backup_cluster.node("n1").run(
        f"""set -e; mkdir -p {BACKUPS}; cd {BACKUPS}
        redis-server --port 0 --unixsocket s --save '' --appendonly yes >/dev/null &
        until redis-cli -e -s s SET state early; do sleep 0.05; done
        redis-cli -s s BGREWRITEAOF
        until redis-cli -s s INFO | grep -q aof_rewrite_in_progress:0; do sleep 0.05; done
        redis-cli -s s SET state good; redis-cli -s s SHUTDOWN SAVE; wait"""
    )


@pytest.mark.parametrize("part", PARTS)
def test_a_part_of_a_dataset_is_refused(backup_cluster, part):
    make_aof(backup_cluster)
    command, cause = PARTS[part]
    backup_cluster.node("n1").run(f"cd {BACKUPS}; {command}")
    assert_refused(backup_cluster, f"{BACKUPS}/file", cause)


WHOLE = {
    "directory": "ln -s appendonlydir file",
    "base in place": f"ln -s {BASE} file",
    "AOF of Redis 6": f"cat {BASE} {INCREMENT} >file",
}


@pytest.mark.parametrize("form", WHOLE)
def test_an_aof_is_restored_whole(backup_cluster, form):
    make_aof(backup_cluster)
    backup_cluster.node("n1").run(f"cd {BACKUPS}; {WHOLE[form]}")
    assert backup_cluster.command("n1", "restore", f"{BACKUPS}/file").returncode == 0
    assert backup_cluster.states() == ["good"] * 3


def test_the_servers_checker_judges_a_file_that_valkey_has_compressed(backup_cluster):
    """This is the header of `rdbcompression lz4`. test_backup_servers.py restores a whole file."""
    backup_cluster.set_state("modified")
    backup_cluster.node("n1").run(rf"mkdir -p {BACKUPS}; printf 'VCS\001\001\000\001and no more' >{BACKUPS}/file")
    assert_refused(backup_cluster, f"{BACKUPS}/file", "check-rdb refuses the file")


def test_unusual_files_with_a_whole_dataset_are_accepted(backup_cluster):
    """redis-cli leaves the end mark of the transfer in what it writes to its standard output."""
    make_aof(backup_cluster)
    backup_cluster.node("n1").run(f"cd {BACKUPS}; truncate -s 0 {INCREMENT}; {ADMIN_CLI} --rdb - >piped")
    for name in (BASE, "piped"):
        assert "to continue" in backup_cluster.command("n1", "restore", f"{BACKUPS}/{name}", answer="").stdout


@pytest.mark.parametrize("line", ["loadmodule /nonexistent.so", "no-such-directive yes"])
def test_a_configuration_that_does_not_start_is_refused(backup_cluster, line):
    path, servers = backup_cluster.make_backup(), backup_cluster.server_processes()
    with backup_cluster.configured_with(line, ["n1"]):
        assert backup_cluster.command("n1", "restore", path).returncode == 1
    assert backup_cluster.states() == MODIFIED and backup_cluster.server_processes() == servers


def test_a_module_with_a_relative_path_is_loaded_by_the_scratch_server(backup_cluster):
    node, path = backup_cluster.node("n1"), backup_cluster.make_backup()
    node.run(
        f"mkdir {DATA}/modules && {shlex.join(compiler.command())} -shared -fPIC -x c -o {DATA}/modules/empty.so -",
        input="""
        int RedisModule_OnLoad(void **context) {
            void (*set_name)(void *, const char *, int, int);
            ((int (*)(const char *, void *))*context)("RedisModule_SetModuleAttribs", &set_name);
            set_name(context, "empty", 1, 1);
            return 0;
        }""",
        timeout=60,
    )
    try:
        for module, is_verified in (("./modules/empty.so", True), ("../redis/modules/empty.so", False)):
            with backup_cluster.configured_with(f"loadmodule {module}", ["n1"]):
                output = backup_cluster.command("n1", "restore", path, answer="").stdout
            assert "to continue" in output and ("not verified" not in output) == is_verified
        assert backup_cluster.files("n1", f"{DATA}/modules") == ["empty.so"]
    finally:
        node.run(f"rm -r {DATA}/modules")


def test_without_memory_the_file_is_not_verified_and_a_failure_is_rolled_back(backup_cluster, little_memory):
    backup_cluster.set_state("modified")
    path = make_unloadable_file(backup_cluster)
    declined = backup_cluster.command("n1", "restore", path, answer="no\n")
    assert declined.returncode == 1 and "not verified" in declined.stdout
    assert "Loading the file" not in declined.stdout
    result = backup_cluster.command("n1", "restore", path)
    assert result.returncode == 2 and "the cluster serves the previous dataset" in result.stderr
    assert backup_cluster.states() == MODIFIED and backup_cluster.via_vip_retrying("SET", "writes", "resume") == "OK"


@pytest.mark.parametrize(
    "name, line, cause",
    [
        ("n1", "bind 127.0.0.1 {host} 203.0.113.99", "203.0.113.99"),
        ("n2", "bind 127.0.0.1", "bind 127.0.0.1"),
        ("n2", "logfile /var/log/missing/redis.log", "logfile"),
        ("n1", "unixsocket /root/redis.sock", "unixsocket"),
        ("n2", "cluster-enabled yes", "cluster-enabled"),
    ],
    ids=["foreign address", "loopback only", "log file", "socket", "cluster mode"],
)
def test_a_node_where_redis_would_not_start_is_refused_before_anything_stops(backup_cluster, name, line, cause):
    """The scratch server has no port, socket or log file, so it notices none of these."""
    path, servers = backup_cluster.make_backup(name), backup_cluster.server_processes()
    with backup_cluster.configured_with(line.format(host=backup_cluster.host_of(name)), [name]):
        result = backup_cluster.command(name, "restore", path)
    assert result.returncode == 1 and "would not start" in result.stderr and cause in result.stderr
    assert backup_cluster.server_processes() == servers and backup_cluster.states() == MODIFIED


@pytest.mark.parametrize("name", ["n2", "n1"], ids=["replica", "primary"])
def test_the_printed_remedy_works_if_redis_conf_breaks_during_the_restore(backup_cluster, name):
    path = backup_cluster.make_backup(name)
    bind = f"bind 127.0.0.1 {backup_cluster.host_of(name)} 203.0.113.99"
    with ExitStack() as broken:

        def break_config(_):
            broken.enter_context(backup_cluster.configured_with(bind, [name]))

        result = backup_cluster.command_with_fault(name, ["restore", path], "Pausing writes", break_config)
        assert result.returncode == 2 and "The rollback failed" in result.stdout
        (printed,) = [line for line in result.stdout.splitlines() if line.startswith("redis-ha force-promote")]
        _, *remedy = printed.split()
        target = remedy[1]
        backup_cluster.wait_attributes("redis-status", {**dict.fromkeys(NODES, "waiting"), name: "down"}, 60)
        assert backup_cluster.command(target, *remedy, "--give-up", name).returncode == 0
        assert [backup_cluster.redis(other, "GET", "state") for other in NODES if other != name] == ["modified"] * 2
    backup_cluster.pcs("resource", "cleanup")
    backup_cluster.wait_healthy()
    assert backup_cluster.states() == MODIFIED


def test_a_rule_that_forbids_the_promotion_is_found_before_anything_stops(backup_cluster):
    path, servers = backup_cluster.make_backup("n2"), backup_cluster.server_processes()
    backup_cluster.node("n1").run(
        [
            "cibadmin",
            "--create",
            "--scope",
            "constraints",
            "--xml-text",
            """
        <rsc_location id="not-n2" rsc="redis-clone"><rule id="not-n2-rule" role="Promoted" score="-INFINITY">
        <expression id="not-n2-name" attribute="#uname" operation="eq" value="n2"/></rule></rsc_location>""",
        ]
    )
    try:
        result = backup_cluster.command("n2", "restore", path)
        allowed = backup_cluster.command("n3", "restore", backup_cluster.make_backup("n3"), answer="")
        assert "to continue" in allowed.stdout
    finally:
        backup_cluster.pcs("constraint", "delete", "not-n2")
    assert result.returncode == 1 and "not-n2" in result.stderr and backup_cluster.server_processes() == servers


@pytest.mark.parametrize(
    "hangup, step, code, states",
    [
        ("ignore", "Stopping Redis", 0, GOOD),
        ("default", "Stopping Redis", 2, MODIFIED),
        ("default", "is primary and accepts", 0, GOOD),
    ],
    ids=["nohup", "early", "late"],
)
def test_a_hangup_interrupts_only_before_the_promotion_and_without_nohup(backup_cluster, hangup, step, code, states):
    result = backup_cluster.command_with_fault(
        "n1",
        ["restore", backup_cluster.make_backup()],
        step,
        lambda pid: backup_cluster.node("n1").run(["kill", "-HUP", pid]),
        hangup,
    )
    assert (result.returncode, backup_cluster.states()) == (code, states)


def make_large_backup(backup_cluster):
    """Returns a backup that needs about 10 MB of memory. The servers are almost empty afterwards."""
    backup_cluster.fill(8000)
    path = backup_cluster.make_backup()
    backup_cluster.via_vip_retrying("FLUSHALL")
    backup_cluster.set_state("modified")
    return path


@pytest.mark.parametrize(
    "names, policy, consequence",
    [
        (NODES, "noeviction", "reject writes"),
        (["n1"], "allkeys-lru", "evict restored keys"),
        (["n3"], "noeviction", "reject writes"),
    ],
    ids=["everywhere", "evicting", "another node"],
)
def test_a_dataset_above_maxmemory_is_refused_before_anything_stops(backup_cluster, names, policy, consequence):
    path, servers = make_large_backup(backup_cluster), backup_cluster.server_processes()
    with backup_cluster.configured_with(f"maxmemory 6mb\nmaxmemory-policy {policy}", names):
        result = backup_cluster.command("n1", "restore", path)
    assert result.returncode == 1 and "maxmemory" in result.stderr and "--force" in result.stderr
    assert [name for name in NODES if f"exceeds maxmemory on {name}" in result.stdout] == list(names)
    assert consequence in result.stdout and "to continue" not in result.stdout
    assert backup_cluster.states() == MODIFIED and backup_cluster.server_processes() == servers


def test_an_unverified_file_is_compared_with_maxmemory_by_the_size_that_it_records(backup_cluster, little_memory):
    path = make_large_backup(backup_cluster)
    with backup_cluster.configured_with("maxmemory 6mb", ["n2"]):
        result = backup_cluster.command("n1", "restore", path)
    assert result.returncode == 1 and "not verified" in result.stdout and "exceeds maxmemory on n2" in result.stdout


@pytest.mark.parametrize("policy, warning", [("noeviction", "n1 rejects writes"), ("allkeys-lru", "has evicted")])
def test_a_dataset_above_maxmemory_is_restored_with_force(backup_cluster, policy, warning):
    path = make_large_backup(backup_cluster)
    try:
        with backup_cluster.configured_with(f"maxmemory 6mb\nmaxmemory-policy {policy}"):
            result = backup_cluster.command("n1", "restore", "--force", path)
        assert result.returncode == 0 and warning in result.stdout and "not promoted" not in result.stderr
        assert policy != "noeviction" or backup_cluster.states() == GOOD
    finally:
        for name in NODES:
            backup_cluster.redis(name, "CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction")
    assert backup_cluster.via_vip_retrying("SET", "writes", "resume") == "OK"


def test_a_cluster_without_persistence_is_restored(backup_cluster):
    path = backup_cluster.make_backup()
    with backup_cluster.configured_with('save ""'):
        for name in NODES:
            backup_cluster.redis(name, "CONFIG", "SET", "save", "")
        assert backup_cluster.command("n1", "restore", path).returncode == 0
        assert backup_cluster.states() == GOOD and "modified" in backup_cluster.preserved_values("n1")
        assert [backup_cluster.redis(name, "CONFIG", "GET", "save") for name in NODES] == ["save"] * 3
    assert backup_cluster.command("n1", "restart").returncode == 0


# Redis is down


def corrupt_data_files(backup_cluster, names):
    """Leaves Redis down on these nodes, with files that it cannot load and an empty /run."""
    backup_cluster.pcs("resource", "disable", "redis-clone", "--wait=90", timeout=120)
    for name in names:
        backup_cluster.node(name).run(
            f"echo damaged on {name} >{DATA}/dump.rdb;" " rm -r /run/redis-ha/redis /run/redis-ha/status"
        )
    backup_cluster.pcs("resource", "enable", "redis-clone")
    backup_cluster.wait(
        lambda: all(backup_cluster.exit_reason(name, "start") for name in names), 90, "the starts have failed"
    )
    backup_cluster.settle()


def test_a_restore_works_when_no_server_can_start_and_keeps_all_files(backup_cluster):
    path = backup_cluster.make_backup("n2")
    corrupt_data_files(backup_cluster, NODES)
    result = backup_cluster.command("n2", "restore", path)
    assert result.returncode == 0 and backup_cluster.states() == GOOD
    for name in NODES:
        assert named(f"files of {name} are in {DATA}/before-restore.") in result.stdout
        assert backup_cluster.node(name).read(f"{DATA}/before-restore/dump.rdb") == f"damaged on {name}\n"


def test_backup_and_restore_work_when_redis_is_down_on_this_node_only(backup_cluster):
    backup_cluster.set_state("good")
    backup_cluster.pcs("resource", "ban", "redis-clone", "n3", "--wait=90", timeout=120)
    backup_cluster.node("n3").run(f"echo damaged >{DATA}/dump.rdb; rm -r /run/redis-ha/redis /run/redis-ha/status")
    try:
        assert backup_cluster.command("n3", "backup", BACKUPS).returncode == 0
        path = f"{BACKUPS}/{backup_cluster.files('n3')[0]}"
        backup_cluster.via_vip_retrying("SET", "state", "modified")
        banned = backup_cluster.command("n3", "restore", path)
    finally:
        backup_cluster.pcs("resource", "clear", "redis-clone")
    assert banned.returncode == 1 and "cli-ban-redis-clone-on-n3" in banned.stderr
    backup_cluster.wait(lambda: backup_cluster.exit_reason("n3", "start"), 90, "the start has failed")
    backup_cluster.settle()
    result = backup_cluster.command("n3", "restore", path)
    assert result.returncode == 0 and backup_cluster.states() == GOOD
    (saved,) = (file for file in backup_cluster.preserved_files("n3") if file in result.stdout)
    assert backup_cluster.query_file("n3", saved, "GET", "state") == "modified"


def test_a_disabled_resource_is_enabled_after_confirmation(backup_cluster):
    path = backup_cluster.make_backup()
    backup_cluster.pcs("resource", "disable", "redis-clone", "--wait=90", timeout=120)
    result = backup_cluster.command("n1", "restore", path)
    if result.returncode:
        backup_cluster.pcs("resource", "enable", "redis-clone")
    assert result.returncode == 0 and "will enable it" in result.stdout and backup_cluster.states() == GOOD
    assert [backup_cluster.preserved_values(name) for name in NODES] == [["modified"]] * 3


def test_an_interrupted_restore_waits_until_the_other_nodes_have_kept_their_files(backup_cluster):
    path = backup_cluster.make_backup()
    backup_cluster.pcs("resource", "disable", "redis-clone", "--wait=90", timeout=120)
    result = backup_cluster.command_with_fault(
        "n1",
        ["restore", path],
        "is primary and accepts",
        lambda pid: backup_cluster.node("n1").run(["kill", "-TERM", pid]),
    )
    assert result.returncode == 2 and "did not confirm" not in result.stdout
    assert [backup_cluster.preserved_values(name) for name in NODES] == [["modified"]] * 3


def test_an_expired_request_moves_no_files(backup_cluster):
    backup_cluster.node("n1").run(
        [
            "cibadmin",
            "--create",
            "--scope",
            "constraints",
            "--xml-text",
            """
        <rsc_location id="redis-restart" rsc="redis-clone">
        <rule id="redis-restart-rule" score="-INFINITY" boolean-op="and" role="Promoted">
        <expression id="redis-restart-set-aside-1" attribute="#uname" operation="ne" value="n1"/>
        <date_expression id="redis-restart-by-n1" operation="lt" end="2020-01-01T00:00:00Z"/>
        </rule></rsc_location>""",
        ]
    )
    try:
        backup_cluster.pcs("resource", "ban", "redis-clone", "n3", "--wait=90", timeout=120)
        backup_cluster.pcs("resource", "clear", "redis-clone")
        backup_cluster.wait_healthy()
    finally:
        backup_cluster.expire_constraint()
    assert not backup_cluster.preserved_files("n3")


def test_a_failure_while_redis_is_down_puts_the_files_back(backup_cluster, little_memory):
    backup_cluster.set_state("modified")
    path = make_unloadable_file(backup_cluster)
    backup_cluster.pcs("resource", "disable", "redis-clone", "--wait=90", timeout=120)
    checksum = backup_cluster.node("n1").output(f"cksum {DATA}/dump.rdb")
    try:
        result = backup_cluster.command("n1", "restore", path)
        assert result.returncode == 2 and "in place again" in result.stderr
        assert backup_cluster.node("n1").output(f"cksum {DATA}/dump.rdb") == checksum
        assert "Stopped" in backup_cluster.configuration()["resources"] and not backup_cluster.roles()
    finally:
        backup_cluster.pcs("resource", "cleanup")
        backup_cluster.pcs("resource", "enable", "redis-clone")
    backup_cluster.wait_healthy()
    assert backup_cluster.states() == MODIFIED


def test_a_killed_restore_can_be_repeated_at_once(backup_cluster):
    path = backup_cluster.make_backup()

    def kill_after_stop(pid):
        backup_cluster.node("n1").run(
            f"kill -CONT {pid}; while pidof redis-server; do sleep 0.01; done;" f" kill -KILL {pid}"
        )

    backup_cluster.command_with_fault("n1", ["restore", path], "Stopping Redis", kill_after_stop)
    backup_cluster.wait(lambda: not backup_cluster.roles(), 60, "Pacemaker has stopped all servers")
    assert backup_cluster.command("n1", "restore", path).returncode == 0
    assert backup_cluster.states() == GOOD and "modified" in backup_cluster.preserved_values("n1")


# Settings and privileges


def test_an_interrupted_restore_changes_no_setting(backup_cluster):
    """The command is killed as soon as its constraint bans all nodes."""
    path, settings = backup_cluster.make_backup(), backup_cluster.settings()
    backup_cluster.node("n1").write(
        "/usr/local/sbin/cibadmin",
        """#!/bin/sh
case "$*" in *'operation="ne"'*) kill -KILL $PPID; exit 1;; esac
exec /usr/sbin/cibadmin "$@"
""",
        0o755,
    )
    try:
        assert backup_cluster.command("n1", "restore", path).returncode not in (0, 1, 2)
    finally:
        backup_cluster.node("n1").run("rm /usr/local/sbin/cibadmin")
        backup_cluster.expire_constraint()
    assert backup_cluster.settings() == settings and backup_cluster.via_vip_retrying("SET", "writes", "resume") == "OK"


def test_root_opens_the_file_once_and_does_not_run_redis_programs(backup_cluster):
    path = backup_cluster.make_backup()
    node = backup_cluster.node("n1")
    node.run(
        [
            "strace",
            "-f",
            "-y",
            "-s",
            "200",
            "-o",
            "/tmp/trace",
            "-e",
            "trace=execve,setresuid,openat,bind",
            "redis-ha",
            "restore",
            path,
        ],
        input="no\n",
        check=False,
        timeout=120,
    )
    lines = node.read("/tmp/trace").splitlines()
    uid = node.output(["id", "-u", SERVER])
    unprivileged = {line.split()[0] for line in lines if f"setresuid({uid}, {uid}, {uid}" in line}
    started = [line for line in lines if f'execve("/usr/bin/{SERVER}-' in line]
    assert started and {line.split()[0] for line in started} <= unprivileged
    assert len(started) == 2, "the checker and the scratch server"
    assert len([line for line in lines if "openat(" in line and "O_PATH" not in line and path in line]) == 1
    own = [line for line in lines if line.split()[0] in {start.split()[0] for start in started}]
    assert not [line for line in own if "AF_INET" in line or ".pid" in line]


@pytest.mark.parametrize("link", ["ln -s /root-only/x.rdb x.rdb", "ln -s /root-only d", "hard"])
def test_a_link_of_another_user_does_not_reveal_a_file_of_root(backup_cluster, link):
    node, own = backup_cluster.node("n1"), f"{BACKUPS}/theirs"
    secret = f"{BACKUPS}/root-only"
    node.run(
        f"p={backup_cluster.make_backup()}; chmod 755 {BACKUPS}; mkdir -m 700 {secret}; mv $p {secret}/x.rdb;"
        f" install -d -o redis {own}"
    )
    if link == "hard":
        node.run(f"ln {secret}/x.rdb {own}/x.rdb")
    else:
        node.run(f"cd {own} && runuser -u {SERVER} -- {link.replace('/root-only', secret)}")
    result = backup_cluster.command("n1", "restore", f"{own}/d/x.rdb" if link.endswith(" d") else f"{own}/x.rdb")
    assert result.returncode == 1 and "Permission denied" in result.stderr and backup_cluster.states() == MODIFIED


def test_files_in_another_users_directory_can_be_restored(backup_cluster):
    node, path = backup_cluster.node("n1"), backup_cluster.make_backup()
    node.run(
        f"cd {BACKUPS}; chown backup .; install -o backup -m 600 {path} own.rdb;"
        " runuser -u backup -- ln -s own.rdb latest.rdb; mkfifo fifo.rdb"
    )
    for name in (path, f"{BACKUPS}/latest.rdb"):
        assert "to continue" in backup_cluster.command("n1", "restore", name, answer="no\n").stdout
    assert "not a regular file" in backup_cluster.command("n1", "restore", f"{BACKUPS}/fifo.rdb").stderr

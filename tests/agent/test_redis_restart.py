# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests restarts after redis.conf was changed under a running server. Either all keys are served afterwards, or
`start` names the setting, and they are served once it has been reverted."""

import os
import shutil
import subprocess

import pytest

import ocf
from redis_kit import freeze, kill, promoted
from valkey import SERVER
from waits import until

KEYS = 2000
RDB, AOF, BOTH = ("save 3600 1",), ("appendonly yes",), ("save 3600 1", "appendonly yes")
EACH_PERSISTENCE = pytest.mark.parametrize("persistence", [RDB, AOF, BOTH], ids=["rdb", "aof", "both"])


def fill(one, keys=KEYS):
    one.call("EVAL", f"for i = 1, {keys} do redis.call('SET', 'key' .. i, i) end", 0)


def change(one, *lines):
    """Appends lines, which override earlier ones, and returns the previous contents."""
    before = one.config.read_text()
    one.config.write_text(before + "\n".join(lines).format(directory=one.directory) + "\n")
    return before


def restart(one):
    one.must("stop", timeout_ms=60000)
    return one.agent("start", timeout_ms=60000)


def keys(one, password=None):
    until(lambda: one.info(password)["loading"] == "0", "the dataset is loaded")
    return one.call("DBSIZE", password=password)


def primary_with_aof(node, *lines, **options):
    one = node("appendonly yes", *lines, **options)
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    return one


def setting(one, name):
    return one.call("CONFIG", "GET", name)[1]


def settle(one, value):
    """Runs monitors until the configured `appendonly` is in effect and the AOF has been written."""

    def settled():
        one.agent("monitor", interval=10000)
        info = one.info()
        return info["aof_enabled"] == value and info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    until(settled, f"aof_enabled is {value}")


# ---- Persistence mode ----


@pytest.mark.parametrize(
    "lines", [(), ("save 900 1", "save 60 5 30 7", "auto-aof-rewrite-percentage 70"), ("save 9 9", 'save ""')]
)
def test_saves_and_rewrites_resume_after_an_aof_has_loaded(node, lines):
    one = primary_with_aof(node, *lines)
    names = ("save", "auto-aof-rewrite-percentage")
    configured = [setting(one, name) for name in names]
    fill(one)
    assert (restart(one).code, keys(one)) == (ocf.SUCCESS, KEYS)
    one.agent("monitor", interval=10000)
    assert [setting(one, name) for name in names] == configured


def test_rewrites_stay_off_after_load_errors_even_if_the_statistics_are_reset(node):
    one = primary_with_aof(node)
    one.call("APPEND", "key", "text")
    change(one, 'rename-command APPEND ""', "rename-command DECRBY APPEND")
    assert (restart(one).code, keys(one)) == (ocf.SUCCESS, 0)
    one.agent("monitor", interval=10000)
    one.call("CONFIG", "RESETSTAT")
    one.agent("monitor", interval=10000)
    assert setting(one, "auto-aof-rewrite-percentage") == "0"


def test_plain_resource_without_config_keeps_rewriting(node):
    one = primary_with_aof(node, "rename-command CONFIG HIDDEN", clone=False)
    fill(one)
    assert (restart(one).code, keys(one)) == (ocf.SUCCESS, KEYS)
    one.monitor()
    assert one.call("HIDDEN", "GET", "auto-aof-rewrite-percentage")[1] == "100"


@pytest.mark.gate
@pytest.mark.parametrize("before, after", [("no", "yes"), ("yes", "no")])
@pytest.mark.parametrize("save", ["save 3600 1", 'save ""'], ids=["save", "nosave"])
def test_appendonly_can_be_toggled(redis, before, after, save):
    one = promoted(redis, save, f"appendonly {before}")
    fill(one)
    if before == "no":
        one.call("SAVE")
    for turn, (old, new) in enumerate([(before, after), (after, before), (before, after)], 1):
        one.conf[-1] = f"appendonly {new}"
        one.write()
        assert restart(one).code == ocf.SUCCESS
        assert keys(one) == KEYS + turn - 1, f"from {old} to {new}"
        settle(one, "1" if new == "yes" else "0")
        one.call("REPLICAOF", "NO", "ONE")
        one.call("SET", f"later{turn}", "x")
        one.call("SAVE")


def test_stale_aof_is_not_loaded(redis):
    """The AOF was disabled long ago, but its directory still exists."""
    one = promoted(redis, *BOTH)
    fill(one, 10)
    one.conf[-1] = "appendonly no"
    one.write()
    assert restart(one).code == ocf.SUCCESS
    settle(one, "0")
    one.call("REPLICAOF", "NO", "ONE")
    fill(one)
    assert restart(one).code == ocf.SUCCESS and keys(one) == KEYS
    one.conf[-1] = "appendonly yes"
    one.write()
    assert restart(one).code == ocf.SUCCESS and keys(one) == KEYS


def test_aof_enabled_at_run_time_is_loaded_after_a_crash(redis):
    """The AOF is enabled with CONFIG SET and in redis.conf, as the Redis documentation describes."""
    one = promoted(redis, *RDB)
    fill(one, 10)
    one.call("SAVE")
    one.call("CONFIG", "SET", "appendonly", "yes")
    change(one, "appendonly yes")
    until(lambda: one.info()["aof_rewrite_in_progress"] == "0", "the first file is written")
    fill(one)
    kill(until, one.pid)
    one.must("stop")
    one.must("start")
    assert keys(one) == KEYS


@pytest.mark.gate
@pytest.mark.parametrize(
    "before, config_set, after",
    [
        ('save ""', None, "save 3600 1"),
        ('save ""', None, "appendonly yes"),
        ("save 3600 1", ("save", ""), None),
        ("appendonly yes", ("appendonly", "no"), None),
    ],
)
def test_stop_saves_if_redis_conf_expects_persistence(redis, before, config_set, after):
    """The running server has persistence disabled, either since its start or by CONFIG SET."""
    one = promoted(redis, before)
    fill(one, 10)
    if config_set:
        one.call("CONFIG", "SET", *config_set)
    fill(one)
    if after:
        change(one, after)
    assert restart(one).code == ocf.SUCCESS
    assert keys(one) == KEYS


@pytest.mark.gate
@pytest.mark.parametrize("what", ["directory", "files"])
def test_older_file_is_not_loaded_if_the_newer_is_unreadable(redis, what):
    """This happens when root restores a backup without changing its owner."""
    one = promoted(redis, *BOTH)
    fill(one, 10)
    one.call("SAVE")
    one.call("CONFIG", "SET", "save", "")
    fill(one)
    one.must("stop")
    directory = one.directory / "appendonlydir"
    closed = [directory] if what == "directory" else list(directory.iterdir())
    for path in closed:
        shutil.chown(path, "root")
        path.chmod(0o600)
    assert "Permission denied" in one.must("start", ocf.ERR_GENERIC).reason
    for path in closed:
        shutil.chown(path, SERVER)
        path.chmod(0o700)
    one.must("start")
    assert keys(one) == KEYS


def test_exit_reason_explains_an_unreadable_data_file(redis):
    one = promoted(redis, *RDB)
    one.must("stop")
    shutil.chown(one.directory / "dump.rdb", "root")
    (one.directory / "dump.rdb").chmod(0o600)
    assert "Permission denied" in one.must("start", ocf.ERR_GENERIC).reason[:128]


@pytest.mark.parametrize(
    "persistence, name, position",
    [
        (AOF, "appendonlydir/appendonly.aof.1.incr.aof", 0.5),
        (AOF, "appendonlydir/appendonly.aof.manifest", 0),
        (RDB, "dump.rdb", 0),
        (RDB, "dump.rdb", 0.5),
        (RDB, "dump.rdb", 1),
    ],
    ids=["aof", "manifest", "rdb header", "rdb", "rdb checksum"],
)
def test_corrupt_files_are_to_be_moved_aside(node, persistence, name, position):
    """Other nodes have the data. Redis's own advice would discard everything after the corruption."""
    one = node(*persistence)
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    fill(one)
    one.must("stop")
    data = bytearray((one.directory / name).read_bytes())
    start, length = int((len(data) - 8) * position), 20 if position < 1 else 8
    data[start : start + length] = b"?" * length
    (one.directory / name).write_bytes(data)
    result = one.agent("start")
    if not result.code:  # The server is still loading.
        until(lambda: not ocf.is_alive(one.pid), "the server exits")
        result = one.monitor(ocf.NOT_RUNNING)
    assert result.reason.startswith("[data-files-damaged ") and "--fix" not in result.reason
    assert f" path={one.directory}/{name.split('/')[0]}] " in result.reason
    assert one.agent("demote").reason in (None, result.reason)  # Pacemaker shows only the last failure.


@pytest.mark.parametrize("lines", [(), ('logfile ""',)], ids=["log file", "no log file"])
def test_corruption_that_resembles_module_data_is_reported_as_damage(node, lines):
    """Without a log file, the output of Redis's checker follows the error."""
    one = node(*RDB, *lines)
    one.must("start")
    one.must("stop")
    (one.directory / "dump.rdb").write_bytes(b"REDIS0009\x07\x01k" + b"?" * 20 + b"\xff" + bytes(8))
    result = one.agent("start")
    if not result.code:  # The server is still loading.
        until(lambda: not ocf.is_alive(one.pid), "the server exits")
        result = one.monitor(ocf.NOT_RUNNING)
    assert result.reason.startswith("[data-files-damaged ")


def test_monitor_enables_the_aof_if_start_could_not(redis):
    """The server is still loading when `start` returns."""
    one = promoted(redis, *RDB, "key-load-delay 5000", "loading-process-events-interval-bytes 1024")
    fill(one)
    change(one, "appendonly yes")
    assert restart(one).code == ocf.SUCCESS
    assert one.info()["loading"] == "1" and one.info()["aof_enabled"] == "0"
    settle(one, "1")
    assert keys(one) == KEYS


@EACH_PERSISTENCE
def test_number_of_databases_is_not_reduced(redis, persistence):
    """Redis would replay the AOF entries of the missing databases into the wrong one."""
    one = promoted(redis, *persistence)
    fill(one)
    one.call("EVAL", "redis.call('SELECT', 9) return redis.call('SET', 'key1', 'of 9')", 0)
    change(one, "databases 4")
    for _ in range(2):
        assert restart(one).code == ocf.SUCCESS
        assert keys(one) == KEYS and one.call("GET", "key1") == "1"
        assert one.call("EVAL", "redis.call('SELECT', 9) return redis.call('GET', 'key1')", 0) == "of 9"


# ---- Data location ----


PLACES = [
    ("dir {directory}/other", "dir {directory}"),
    ("dbfilename other.rdb", "dbfilename dump.rdb"),
    ("appendfilename other.aof", "appendfilename appendonly.aof"),
    ("appenddirname other", "appenddirname appendonlydir"),
]


@EACH_PERSISTENCE
@pytest.mark.parametrize("line, original", PLACES, ids=["dir", "dbfilename", "appendfilename", "appenddirname"])
def test_changed_location_does_not_abandon_the_data(redis, persistence, line, original):
    one = promoted(redis, *persistence)
    (one.directory / "other").mkdir()
    shutil.chown(one.directory / "other", one.directory.owner())
    fill(one)
    before = change(one, line)
    result = restart(one)
    if result.code:
        assert result.code == ocf.ERR_ARGS and one.pid is None
        assert (
            f"`{original.format(directory=one.directory)}`" in result.reason[:128] and str(one.config) in result.reason
        )
        one.config.write_text(before)
        one.must("start")
    assert keys(one) == KEYS


def test_moved_or_copied_data_is_loaded(redis):
    one = promoted(redis, *RDB)
    fill(one)
    one.must("stop")
    for number, take in enumerate((shutil.move, shutil.copy)):
        directory = one.directory / f"place{number}"
        directory.mkdir()
        shutil.chown(directory, one.directory.owner())
        source = one.directory / "dump.rdb" if number == 0 else one.directory / "place0/dump.rdb"
        take(source, directory / "dump.rdb")
        shutil.chown(directory / "dump.rdb", one.directory.owner())
        change(one, f"dir {directory}")
        one.must("start")
        assert keys(one) == KEYS
        one.must("stop")


def test_data_of_the_previous_user_is_not_abandoned(redis):
    """This happens in a migration from Redis to Valkey, which has a different data directory."""
    one = redis(*RDB, "dir {0}/old", 'logfile ""')
    for name, user in (("old", SERVER), ("new", "games")):
        (one.directory / name).mkdir(0o700)
        shutil.chown(one.directory / name, user)
    one.conf = [line.format(one.directory) for line in one.conf]
    one.write()
    one.must("start")
    one.must("stop")
    one.config.write_text(one.config.read_text().replace("/old", "/new"))
    assert f"`dir {one.directory}/old`" in one.must("start", ocf.ERR_ARGS, user="games").reason
    shutil.copy(one.directory / "old/dump.rdb", one.directory / "new")
    shutil.chown(one.directory / "new/dump.rdb", "games")
    one.must("start", user="games")


@pytest.mark.gate
def test_start_fails_if_the_data_volume_is_not_mounted(redis):
    """Without redis-watch, the server would become an empty primary and save that."""
    one = promoted(redis, *RDB)
    fill(one)
    one.must("stop")
    data = (one.directory / "dump.rdb").rename(one.directory / "elsewhere")
    reason = one.must("start", ocf.ERR_GENERIC).reason
    assert str(one.directory) in reason and str(one.agent.state_dir / "data") in reason
    data.rename(one.directory / "dump.rdb")
    one.must("start")
    assert keys(one) == KEYS
    one.must("stop")
    (one.directory / "dump.rdb").unlink()
    (one.agent.state_dir / "data").unlink()
    one.must("start")


def test_persistence_requires_a_data_directory(redis):
    """Without `dir`, Redis uses its working directory, where it cannot write."""
    one = redis()
    text = one.config.read_text().replace(f"dir {one.directory}\n", "")
    one.config.write_text(text.replace('save ""\n', ""))
    assert "dir" in one.must("start", ocf.ERR_ARGS).reason
    one.config.write_text(text)
    one.must("start")


def test_relative_dir_in_an_included_file(redis):
    """A relative `dir` is resolved against the previous one."""
    one = redis(*RDB)
    for name in ("sub", "sub/sub"):
        (one.directory / name).mkdir()
        shutil.chown(one.directory / name, SERVER)
    (one.directory / "local.conf").write_text("DIR ./sub\n")
    change(one, "include {directory}/loc*.conf")
    one.must("start")
    one.must("promote")
    fill(one)
    assert restart(one).code == ocf.SUCCESS and keys(one) == KEYS


@pytest.mark.gate
def test_dir_changed_with_config_set_is_detected(redis):
    one = promoted(redis, *RDB, "enable-protected-configs yes")
    other = one.directory / "other"
    other.mkdir()
    shutil.chown(other, one.directory.owner())
    one.call("CONFIG", "SET", "dir", other)
    fill(one)
    result = restart(one)
    assert result.code == ocf.ERR_ARGS and f"`dir {other}`" in result.reason
    change(one, f"dir {other}")
    one.must("start")
    assert keys(one) == KEYS


# ---- Address, port and credentials ----


LISTENS = [
    pytest.param("port {port}", marks=pytest.mark.gate),
    "bind 127.0.0.2",
    "requirepass new\nmasterauth new",
    "user default on >new ~* &* +@all",
    "aclfile {directory}/users",
]


@EACH_PERSISTENCE
@pytest.mark.parametrize("line", LISTENS)
def test_running_server_is_found_after_redis_conf_changed(redis, port, persistence, line):
    """The server must be shut down cleanly, with enough time to save."""
    one = promoted(redis, *persistence, "rdb-key-save-delay 1500", "bind 127.0.0.1 127.0.0.2")
    fill(one)
    (one.directory / "users").write_text("user default on >new ~* &* +@all\n")
    one.conf.remove("bind 127.0.0.1 127.0.0.2")
    one.write()
    new = port()
    change(one, line.format(port=new, directory=one.directory))
    password = None if line.startswith(("port", "bind")) else "new"
    if not password:
        one.monitor(ocf.RUNNING_PROMOTED)
    assert restart(one).code == ocf.SUCCESS
    if line.startswith("bind"):
        assert not one.is_open()
        change(one, "bind 127.0.0.1")
        assert restart(one).code == ocf.SUCCESS
    one.port = new if line.startswith("port") else one.port
    assert keys(one, password) == KEYS


@pytest.mark.gate
@pytest.mark.parametrize("line", ["unixsocket other", "port {port}"])
def test_server_without_a_port_is_found_at_its_socket(redis, port, line):
    one = redis("port 0", "unixsocket socket")
    one.must("start")
    change(one, line.format(port=port()))
    assert one.monitor().reason is None
    assert restart(one).code == ocf.SUCCESS
    assert one.monitor().reason is None


@pytest.mark.gate
@pytest.mark.parametrize("name, value", [("port", "{port}"), ("bind", "127.0.0.2")])
@pytest.mark.parametrize("param", [False, True], ids=["conf", "parameter"])
def test_running_server_is_found_after_config_set(redis, port, name, value, param):
    """Its clients stay connected, and it is shut down cleanly."""
    one = redis("save 3600 1")
    one.agent.params["port"] = one.port if param else None
    one.must("start")
    one.must("promote")
    fill(one)
    pid, new = one.pid, port()
    one.call("CONFIG", "SET", name, value.format(port=new))
    one.monitor(ocf.RUNNING_PROMOTED)
    one.must("demote")
    assert one.pid == pid
    assert restart(one).code == ocf.SUCCESS
    assert keys(one) == KEYS


def test_exit_reason_names_a_missing_redis_conf(redis):
    one = redis("requirepass x", "masterauth x")
    one.must("start")
    one.config.unlink()
    assert str(one.config) in one.monitor(ocf.DEGRADED).reason[:128]


@pytest.mark.gate
def test_rejected_shutdown_is_retried(redis):
    """Redis does not exit until its first AOF has been written."""
    one = promoted(redis, 'save ""', "rdb-key-save-delay 1500")
    fill(one)
    one.call("CONFIG", "SET", "appendonly", "yes")
    change(one, "appendonly yes")
    assert one.info()["aof_rewrite_in_progress"] == "1"
    assert restart(one).code == ocf.SUCCESS
    assert keys(one) == KEYS


@pytest.mark.parametrize("lines", [["port {port}"], ["appendonly yes"], ["dir {directory}/other"]])
def test_deep_monitor_reports_what_a_restart_would_change(redis, port, lines):
    one = promoted(redis, *RDB)
    os.mkdir(one.directory / "other")
    change(one, *(line.format(port=port(), directory=one.directory) for line in lines))
    reason = one.monitor(ocf.DEGRADED_PROMOTED, level=10, interval=15000).reason
    assert lines[0].split()[0] in reason and str(one.config) in reason


# ---- File conflicts between servers ----


SHARED = [("dbfilename", "dir"), ("appenddirname", "dir"), ("aclfile", "aclfile"), ("unixsocket", "unixsocket")]


def copied(redis, one, port, *lines):
    """Returns another resource whose redis.conf is a copy with a different port and these extra lines."""
    other = redis()
    other.port = port()
    other.config.write_text("\n".join([one.config.read_text(), f"port {other.port}", *lines]) + "\n")
    return other


@pytest.mark.gate
@pytest.mark.parametrize("what, key", SHARED)
def test_file_of_another_resource_is_rejected(redis, port, what, key):
    one = redis(*BOTH, "aclfile {0}/users", "unixsocket {0}/socket")
    one.conf = [line.format(one.directory) for line in one.conf]
    one.write()
    (one.directory / "users").write_text("user default on nopass ~* &* +@all\n")
    one.must("start")
    own = {
        "dbfilename": "dbfilename other.rdb",
        "appenddirname": "appenddirname other",
        "aclfile": 'aclfile ""',
        "unixsocket": 'unixsocket ""',
    }
    other = copied(redis, one, port, *(line for name, line in own.items() if name != what))
    result = other.must("start", ocf.ERR_ARGS)
    assert f"resource {one.agent.instance} " in result.reason and f"`{key} " in result.reason
    assert str(other.config) in result.reason and other.pid is None
    other.config.write_text(other.config.read_text() + own[what] + "\n")
    other.must("start")
    assert one.monitor().reason is None


@pytest.mark.gate
@pytest.mark.parametrize("alias", ["link", "mount"])
def test_file_of_another_resource_is_recognized_under_another_path(redis, port, directory, alias):
    one = redis(*RDB)
    one.must("start")
    other = directory / "other"
    if alias == "link":
        other.symlink_to(one.directory)
    else:
        other.mkdir()
        subprocess.run(["mount", "--bind", one.directory, other], check=True)
    try:
        result = copied(redis, one, port, f"dir {other}").agent("start")
    finally:
        if alias == "mount":
            subprocess.run(["umount", "--lazy", other], check=True)
    assert result.code == ocf.ERR_ARGS and f"resource {one.agent.instance} " in result.reason


@pytest.mark.gate
@pytest.mark.parametrize("role", ["replica", "primary"])
def test_unmanaged_server_with_stale_data_is_not_adopted(redis, port, spawn, role):
    """Configuration management has changed the port in redis.conf and restarted the distribution's unit."""
    one = promoted(redis, *RDB)
    fill(one, 10)
    one.call("SAVE")
    fill(one)
    one.port = port()
    change(one, f"port {one.port}")
    unit = one.start_unmanaged(spawn, *(["--replicaof", "127.0.0.1", "1"] if role == "replica" else []), user=SERVER)
    until(one.is_open, "the unit's server responds")
    result = restart(one)
    if role == "primary":  # Clients may have written to it.
        assert result.code == ocf.ERR_GENERIC and f"`kill -9 {unit.pid}`" in result.reason[:128]
        one.must("stop")
        assert unit.poll() is None
        unit.kill()
        unit.wait()
        result = one.must("start")
    assert result.code == ocf.SUCCESS and one.pid != unit.pid
    assert keys(one) == KEYS


@pytest.mark.parametrize("owner", ["unrelated", "shares-files", "retired"])
def test_older_replica_that_may_have_other_data_is_not_killed(redis, port, spawn, owner):
    """The replica is either unrelated, and the resource was given its port by mistake, or it shares our files but
    has its own primary, whose last copy it may hold, or it accepted writes itself until a takeover."""
    one = promoted(redis, *RDB)
    fill(one)
    theirs = redis() if owner == "unrelated" else copied(redis, one, port)
    primary = {"unrelated": 1, "retired": 2, "shares-files": 3}[owner]
    other = theirs.start_unmanaged(spawn, "--replicaof", "127.0.0.1", primary, user=SERVER)
    until(theirs.is_open, "their server responds")
    change(one, f"port {theirs.port}")
    result = restart(one)
    assert result.code == ocf.ERR_GENERIC and str(other.pid) in result.reason[:128]
    assert other.poll() is None


def test_server_of_another_resource_is_not_killed(redis, node):
    """That server is detached because it has no primary yet, and our resource was given a copy of its
    redis.conf."""
    one, other = promoted(redis, *RDB), node(*RDB)
    other.must("start")
    fill(one)
    one.must("stop")
    one.config.write_text(other.config.read_text())
    result = one.must("start", ocf.ERR_GENERIC)
    assert f"set a different port: process {other.pid} " in result.reason[:128] and ocf.is_alive(other.pid)


@pytest.mark.gate
def test_unmanaged_server_with_the_same_files_is_reported(redis, port, spawn):
    """It was started with a copy of our redis.conf, before or after our server."""
    one = redis(*RDB, "pidfile {0}/pid")
    one.conf[-1] = one.conf[-1].format(one.directory)
    one.write()
    copy = copied(redis, one, port)

    def start_unit():
        unit = copy.start_unmanaged(spawn, user=SERVER)
        until(
            lambda: (one.directory / "pid").exists() and (one.directory / "pid").read_text() == f"{unit.pid}\n",
            "it runs",
        )
        return unit

    unit = start_unit()
    assert f"`kill {unit.pid}`, or set a different dir" in one.must("start", ocf.ERR_ARGS).reason
    unit.kill()
    unit.wait()
    one.must("start")
    assert one.monitor(level=10, interval=15000).reason is None
    unit = start_unit()
    assert f"`kill {unit.pid}`, or set a different dir" in one.monitor(ocf.DEGRADED, level=10, interval=15000).reason


def test_shared_log_is_a_warning(redis, port):
    one = redis(*RDB)
    one.must("start")
    other = copied(redis, one, port, "dbfilename other.rdb")
    result = other.must("start")
    assert f"resource {one.agent.instance} also uses `logfile" in result.log


def test_files_count_as_saved_until_the_next_server_has_loaded_them(redis):
    """redis-watch relies on this state file. Otherwise stale files that remain after a crash would be considered
    complete."""
    one = promoted(redis, *RDB, "key-load-delay 1000", "loading-process-events-interval-bytes 1024")
    fill(one)
    stored = one.agent.run_dir / "startup"
    assert restart(one).code == ocf.SUCCESS
    saved = stored.read_text()
    assert one.info()["loading"] == "1"
    kill(until, one.pid)
    one.must("start")
    assert stored.read_text() == saved
    assert keys(one) == KEYS
    freeze(until, one.pid)
    one.must("stop")
    one.must("start")
    assert stored.read_text() != saved

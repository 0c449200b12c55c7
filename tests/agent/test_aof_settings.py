# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks the table of the settings that bear on the AOF against real servers, and what the agent does with it.

RHA_OTHER_SERVERS may name further executables, separated by colons.
"""

import functools
import json
import os
import re
import resource
import signal
import socket
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest

import ocf
from documents import TOP
from observer.resp import Connection, fields
from ports import unused_port
from redis_kit import SERVERS, each_server, kill
from valkey import SERVER
from waits import until

SOURCE = (TOP / "lib/ha/redis_resource/settings/aof_settings.c").read_text()
TABLE = dict(re.findall(r'\{"([a-z-]+)", \.treatment = AOF_(\w+)', SOURCE))
# A setting with such a name needs a row. Redis Cluster and TLS have their own.
RELEVANT = re.compile(
    r"(?!cluster-|tls-|min-io|replicaof|slaveof)"
    r"(.*(aof|append|rdb|load|sync|persist|backup|shutdown|save|fork|disk|propagat|dual|io-threads).*|repl-.*)"
)
ALIASES = {"aof_rewrite_cpulist", "bgsave_cpulist", "repl-ping-slave-period"}


def has_mptcp():
    with suppress(OSError), socket.socket(proto=socket.IPPROTO_MPTCP):
        return True
    return False


# The values with which each harmless setting is tried. A value may bring further lines.
TRIALS = {
    "aof-disable-auto-gc": ["yes"],
    "aof-offload-write-timeout": ["0 0"],
    "aof-rewrite-cpulist": ["0"],
    "aof-rewrite-incremental-fsync": ["no"],
    "aof-timestamp-enabled": ["yes"],
    "aof-use-rdb-preamble": ["no"],
    "auto-aof-rewrite-min-size": ["1"],
    "auto-aof-rewrite-percentage": ["0", "1\nauto-aof-rewrite-min-size 1"],
    "backup-sealed-ttl": ["1"],
    "backupdirname": ["other"],
    "bgsave-cpulist": ["0"],
    "forkless-infrastructure-enabled": ["yes"],
    "forkless-policy": [
        "require-fork",
        "require-fork\nforkless-infrastructure-enabled yes\nforkless-policy prefer-forkless",
    ],
    "hash-rdb-load-max-template-entries": ["100\nhash-rdb-load-min-template-entries 1"],
    "hash-rdb-load-min-template-entries": ["1"],
    "hash-rdb-load-template-disassembly-threshold": ["1000\nhash-rdb-load-min-template-entries 1"],
    "io-threads": ["2"],
    "io-threads-always-active": ["yes\nio-threads 2"],
    "io-threads-client-types": ["normal\nio-threads 2"],
    "io-threads-do-reads": ["yes\nio-threads 2"],
    "key-load-delay": ["500"],
    "loading-process-events-interval-bytes": ["1024\nkey-load-delay 500"],
    "lookahead": ["1", "64"],
    "propagation-error-behavior": ["panic", "panic-on-replicas"],
    "rdb-del-sync-files": ["yes", "yes\nrepl-diskless-sync no"],
    "rdb-key-save-delay": ["2000"],
    "rdb-save-incremental-fsync": ["no"],
    "rdb-version-check": ["relaxed"],
    "rdbchecksum": ["no"],
    "rdbcompression": ["no", "lz4"],
    "repl-backlog-size": ["16kb"],
    "repl-backlog-ttl": ["1"],
    "repl-compression": ["0", "1\nio-threads 2", "no", "lz4"],
    "repl-compression-max-latency": ["0"],
    "repl-disable-tcp-nodelay": ["yes"],
    "repl-diskless-load": ["on-empty-db", "swapdb", "flushdb", "flush-before-load"],
    "repl-diskless-sync": ["no"],
    "repl-diskless-sync-delay": ["1"],
    "repl-diskless-sync-max-replicas": ["1\nrepl-diskless-sync-delay 5"],
    "repl-mptcp": ["no", "yes"] if has_mptcp() else ["no"],
    "repl-ping-replica-period": ["1"],
    "repl-rdb-channel": ["yes", "no"],
    "repl-throttling-enabled": ["yes"],
    "repl-timeout": ["20"],
    "replica-full-sync-buffer-limit": ["1"],
    "replica-ignore-disk-write-errors": ["yes"],
    "replica-lazy-flush": ["yes", "no"],
    "sanitize-dump-payload": ["yes"],
    "save": ["1 1"],
    "shutdown-on-sigint": ["nosave now force"],
    "shutdown-on-sigterm": ["nosave now force", "save"],
    "shutdown-timeout": ["0"],
    "stop-writes-on-bgsave-error": ["no"],
}
HARMFUL = {
    "aof-integrity-check": "yes",
    "aof-load-corrupt-tail-max-size": "1000000",
    "aof-load-truncated": "yes",
    "aof-replication-offset": "yes",
    "bio-aof-offload-enabled": "yes",
    "dual-channel-replication-enabled": "yes",
}
# The damage that each setting hides. It affects the first write, and keeps the size of the file.
DAMAGE = {
    "aof-load-corrupt-tail-max-size": lambda data: data.replace(b"*3\r\n", b"\0\0\r\n", 1),
    "aof-load-truncated": lambda data: data.replace(b"$100\r\nvvvv", b"$9999999\r\n", 1),
}
SIGNALS = {"shutdown-on-sigint": signal.SIGINT, "shutdown-on-sigterm": signal.SIGTERM}
DURABLE = ("appendonly yes", "appendfsync always")
# The full sync takes long enough for writes to arrive during it.
SYNC_UNDER_LOAD = ('save ""', "repl-diskless-sync-delay 0", "rdb-key-save-delay 1000", "enable-debug-command yes")
DETACHED = "replicaof 127.0.0.1 1"


class Server:
    """A server without the agent. It may also exit instead of loading its files."""

    def __init__(self, binary, directory, *conf):
        self.directory, self.port, self.client, self.has_loaded = directory, unused_port(), None, False
        directory.mkdir(exist_ok=True)
        lines = ["bind 127.0.0.1", f"port {self.port}", f"dir {directory}", *conf]
        (directory / "redis.conf").write_text("\n".join(lines) + "\n")
        # SIGXFSZ stays ignored, so that a limit on the size of files acts like a full disk.
        with open(directory / "log", "w") as log:
            self.process = subprocess.Popen(
                [binary, directory / "redis.conf"],
                stdout=log,
                stderr=log,
                start_new_session=True,
                restore_signals=False,
            )

    def __enter__(self):
        try:
            until(lambda: self.process.poll() is not None or self._connect(), "the server has started or exited")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self.client:
            self.client.close()
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def _connect(self):
        with suppress(OSError):
            self.client = self.client or Connection(("127.0.0.1", self.port), None, 30, 30)
            self.has_loaded = self.info()["loading"] == "0"
            return self.has_loaded
        self.client = None

    def info(self):
        return fields(self.client.call("INFO"))

    def log(self):
        return (self.directory / "log").read_text(errors="replace")

    def is_trusted(self):
        """Applies the conditions under which redis-gate writes a watermark for a replica."""
        info = self.info()
        is_rewriting = "1" in (info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"])
        return info["master_link_status"] == "up" and info["aof_enabled"] == "1" and not is_rewriting


@functools.cache
def settings_of(binary):
    """CONFIG GET finds a hidden setting only by its exact name, so this tries each such word in the program."""
    words = {word.decode() for word in re.findall(rb"[a-z]+(?:-[a-z0-9]+)+(?=\0)", Path(binary).read_bytes())}
    with tempfile.TemporaryDirectory() as directory, Server(binary, Path(directory)) as server:
        return set(server.client.call("CONFIG", "GET", "*", *words, *TABLE)[::2])


def aof_files(directory):
    manifest = (directory / "appendonlydir/appendonly.aof.manifest").read_text()
    return [directory / "appendonlydir" / name for name in re.findall(r"^file (\S+) .*type [bi]", manifest, re.M)]


def sync_under_load(primary, replica):
    """Returns once the replica is trusted with all writes, of which some have arrived during its full sync."""
    numbers = iter(range(10**6))

    def write():
        primary.client.call("SET", f"new{next(numbers)}", "v" * 100)

    for number in range(100):
        primary.client.call("HSET", f"old{number}", "a", "v" * 100, "b", number)
    replica.client.call("REPLICAOF", "127.0.0.1", primary.port)
    until(lambda: write() or replica.is_trusted(), "the replica has an AOF")
    replica.client.call("CONFIG", "SET", "auto-aof-rewrite-percentage", "0")
    until(replica.is_trusted, "the last rewrite is complete")
    write()
    offset = int(primary.info()["master_repl_offset"])
    until(lambda: int(replica.info()["slave_repl_offset"]) >= offset, "the replica has caught up")


def try_setting(binary, directory, line, ending=signal.SIGKILL):
    """Returns False if the server rejects the line, and otherwise asserts what a watermark relies on."""
    conf = (*DURABLE, *SYNC_UNDER_LOAD, "aof-load-truncated no", line)
    with Server(binary, directory / "primary", *conf) as primary:
        if not primary.has_loaded:
            assert "FATAL CONFIG FILE ERROR" in primary.log()
            return False
        with Server(binary, directory / "replica", *conf, DETACHED) as replica:
            sync_under_load(primary, replica)
            digest = primary.client.call("DEBUG", "DIGEST")
            sizes = [path.stat().st_size for path in aof_files(replica.directory)]
            assert sum(sizes) == int(replica.info()["aof_current_size"]), "INFO has the wrong extent"
            replica.process.send_signal(ending)
            replica.process.wait(30)
    conf = (*conf, DETACHED, "auto-aof-rewrite-percentage 0")  # The agent loads an AOF in this way.
    with Server(binary, directory / "replica", *conf) as restarted:
        assert restarted.client.call("DEBUG", "DIGEST") == digest, "the AOF lacks writes"
    last = aof_files(directory / "replica")[-1]
    intact = last.read_bytes()
    for damage in DAMAGE.values():
        last.write_bytes(damage(intact))
        with Server(binary, directory / "replica", *conf) as damaged:
            assert not damaged.has_loaded, "the server has ignored damage"
    return True


def label(binary):
    return binary.split("/")[-3]


def each_setting(names):
    """Runs a test for each server with each of these settings that it has."""
    cases = [(binary, name) for binary in SERVERS for name in names if name in settings_of(binary)]
    return pytest.mark.parametrize("binary, setting", cases, ids=[f"{label(path)}-{name}" for path, name in cases])


def rows(*treatments):
    return [name for name, treatment in TABLE.items() if treatment in treatments]


# ---- The table ----


@each_server
def test_table_has_each_relevant_setting(binary):
    assert "loading-process-events-interval-bytes" in settings_of(binary)  # This one is hidden.
    assert set(filter(RELEVANT.fullmatch, settings_of(binary))) - ALIASES - TABLE.keys() == set()


def test_each_harmless_setting_has_a_trial():
    assert set(rows("HARMLESS")) == TRIALS.keys()


@each_setting(TRIALS)
def test_harmless_setting_leaves_a_complete_aof(binary, setting, directory):
    accepted = []
    for number, value in enumerate(TRIALS[setting]):
        (directory / str(number)).mkdir()
        ending = SIGNALS.get(setting, signal.SIGKILL)
        accepted.append(try_setting(binary, directory / str(number), f"{setting} {value}", ending))
    assert any(accepted)


@each_setting(rows("STRICT_LOAD"))
def test_trial_notices_a_setting_that_hides_damage(binary, setting, directory):
    with pytest.raises(AssertionError, match="ignored damage"):
        try_setting(binary, directory, f"{setting} {HARMFUL[setting]}")


@each_server
def test_server_that_ignores_disk_errors_exits_if_it_cannot_write_its_aof(binary, directory):
    conf = (*DURABLE, *SYNC_UNDER_LOAD, "replica-ignore-disk-write-errors yes", "stop-writes-on-bgsave-error no")
    with Server(binary, directory / "primary", *conf) as primary:
        with Server(binary, directory / "replica", *conf, DETACHED) as replica:
            sync_under_load(primary, replica)
            resource.prlimit(replica.process.pid, resource.RLIMIT_FSIZE, (10**6, 10**6))
            primary.client.call("SET", "large", "v" * 10**6)
            assert replica.process.wait(30) == 1 and "Can't recover from AOF write error" in replica.log()


# ---- The agent ----


def stopped_with_watermark(node, binary, *conf):
    """Returns a clone instance that has crashed after 200 writes, with a watermark for all of them."""
    one = node(*DURABLE, *conf, binary=binary, user=SERVER, gate_port=unused_port(), synchronous="true")
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    with one.client() as client:
        for number in range(200):
            client.call("SET", f"key{number}", "v" * 100)
    size = sum(path.stat().st_size for path in one.directory.glob("*/*.1.*"))
    record = f"sequence=2 epoch=1 offset=1000 aof-base=1 aof-size={size}"
    checksum = 0xCBF29CE484222325
    for byte in record.encode() + b"\xff":
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    (one.agent.state_dir / "watermark").write_bytes(
        bytes(4096) + f"{checksum:016x} {record}\n".encode().ljust(8192, b"\0")
    )
    kill(until, one.pid)
    one.must("stop")
    return one


def start_and_load(one):
    """Returns True if the agent vouches for the data of the watermark."""

    def has_loaded():
        try:
            return one.info()["loading"] == "0"
        except OSError:  # The server has responded while loading, and has then exited. Pacemaker would recover it.
            until(lambda: not ocf.is_alive(one.pid), "the server has exited")
            one.agent("monitor", interval=10000)
            one.must("stop")
            one.must("start")

    one.must("start")
    until(has_loaded, "the server has loaded its files")
    one.monitor()
    return "watermark-loaded=1" in (one.agent.run_dir / "startup").read_text()


@each_server
def test_a_sealed_server_that_serves_no_stale_data_saves_its_position(node, binary):
    one = stopped_with_watermark(node, binary, "replica-serve-stale-data no")
    assert start_and_load(one)
    primary = node(binary=binary)
    primary.must("start")
    primary.call("REPLICAOF", "NO", "ONE")
    primary.call("SET", "key", "value")
    one.call("REPLICAOF", "127.0.0.1", primary.port)
    idle = {"master_link_status": "up", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0"}
    until(lambda: idle.items() <= one.info().items(), "it has a position")
    one.call("REPLICAOF", "127.0.0.1", "1")
    (one.directory / "dump.rdb").unlink(missing_ok=True)
    assert "BGSAVE has failed" not in one.must("stop").log
    assert (one.directory / "dump.rdb").exists()


def running_value(one, setting):
    return one.call("CONFIG", "GET", setting)[1]


@each_setting(rows("STRICT_LOAD"))
def test_damage_below_the_watermark_is_not_dropped_as_a_tail(node, binary, setting):
    one = stopped_with_watermark(node, binary, f"{setting} {HARMFUL[setting]}")
    assert start_and_load(one) and one.call("DBSIZE") == 200
    assert running_value(one, setting) == HARMFUL[setting]
    kill(until, one.pid)
    one.must("stop")

    last = aof_files(one.directory)[-1]
    damaged = DAMAGE[setting](last.read_bytes())
    last.write_bytes(damaged)
    assert not start_and_load(one)
    assert [path.read_bytes() for path in one.directory.glob("damaged-*/appendonlydir/*.incr.aof")] == [damaged]


@each_server
@pytest.mark.parametrize("name", ["données.aof", "my data.aof", 'a"b', "it's mine", "tab\t.aof", "%s*.aof"])
def test_aof_with_an_unusual_name_is_intact(node, binary, name):
    quoted = json.dumps(name, ensure_ascii=False)
    one = stopped_with_watermark(node, binary, f"appendfilename {quoted}", f"appenddirname {quoted}")
    assert start_and_load(one) and one.call("DBSIZE") == 200
    assert not list(one.directory.glob("damaged-*"))


@each_server
def test_settings_are_overridden_only_where_they_do_harm(node, binary):
    gaps, others = (
        [name for name in rows(kind) if name in settings_of(binary)] for kind in ("PREVENTS_GAP", "SYNCHRONOUS")
    )
    for appendonly, synchronous, overridden in (
        ("no", "true", []),
        ("yes", "false", gaps),
        ("yes", "true", gaps + others),
    ):
        one = node(
            f"appendonly {appendonly}", binary=binary, user=SERVER, gate_port=unused_port(), synchronous=synchronous
        )
        included = one.directory / "included.conf"
        included.write_text("".join(f"{name.upper()} {HARMFUL[name]}\n" for name in gaps + others))
        one.conf.append(f"include {included}")
        one.write()
        one.must("start")
        assert [name for name in gaps + others if running_value(one, name) != HARMFUL[name]] == overridden


@each_server
@pytest.mark.parametrize(("record", "is_trusted"), [("none\n", True), ("possible\n", False), ("", False)])
def test_aof_that_may_have_a_gap_proves_nothing(node, binary, record, is_trusted):
    one = stopped_with_watermark(node, binary)
    (one.agent.state_dir / "aof-gap").write_text(record)
    assert start_and_load(one) == is_trusted
    assert one.call("DBSIZE") == 200


@each_server
def test_aof_from_before_the_overrides_is_judged_by_the_configuration(node, binary):
    harmful = [f"{name} {HARMFUL[name]}" for name in rows("PREVENTS_GAP") if name in settings_of(binary)]
    one = stopped_with_watermark(node, binary, *harmful)
    (one.agent.state_dir / "aof-gap").unlink(missing_ok=True)
    assert start_and_load(one) == (not harmful)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("preload-file rdb:/tmp/old.rdb", "preload-file replaces the data at each start"),
        ('appendfilename "it\'s.aof"', 'appendfilename "it\'s.aof": expected no apostrophe'),
        ('appenddirname "a\\nb"', "appenddirname has a line break"),
    ],
)
def test_setting_is_refused_by_its_name(node, line, message):
    one = node(*DURABLE, line)
    for action in ("validate-all", "start"):
        assert message in one.must(action, ocf.ERR_ARGS).reason
    assert not one.is_open()
    node(line).must("validate-all")  # This one keeps no data.
    node(*DURABLE, line, clone=False).must("validate-all")


@each_server
def test_server_cannot_load_an_aof_with_a_bare_apostrophe(binary, directory):
    """Redis 8.12.2 is the only server that is known to quote it."""
    conf = (*DURABLE, 'appendfilename "it\'s.aof"')
    with Server(binary, directory, *conf) as first:
        first.client.call("SET", "key", 1)
    with Server(binary, directory, *conf) as second:
        is_quoted = '"' in (directory / "appendonlydir/it's.aof.manifest").read_text()
        assert (second.has_loaded, "Invalid AOF manifest" in second.log()) == (is_quoted, not is_quoted)

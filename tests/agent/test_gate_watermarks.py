# SPDX-License-Identifier: GPL-2.0-or-later
"""A watermark vouches only for what is in the AOF's files and has been synced, whatever INFO says.

RHA_OTHER_SERVERS may name further executables, separated by colons.
"""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

import pytest

from compiler import shared_library
from gate_kit import HOST, NOBODY
from observer.resp import Connection, fields
from ocf import resident_path
from redis_kit import REDIS, SERVERS
from waits import until

OTHER_SERVERS = SERVERS[1:]
WATERMARKS = 50
WRITERS = 4


class Node:
    """A primary and its gate in a durable epoch. No replica is needed for its own watermarks."""

    def __init__(self, spawn, port, directory, program, *options):
        self.directory, self.port, self.gate_port = directory, port(), port()
        self.aof, self.watermark, self.log = directory / "appendonlydir", directory / "watermark", directory / "synced"
        self.watermark.write_bytes(bytes(3 * 4096))
        self.log.write_text("0\n")
        self.log.chmod(0o666)
        library = directory / "recorded_fsync.so"
        shared_library(library, Path(__file__).with_name("recorded_fsync.c"))
        environment = {
            "LD_PRELOAD": str(library),
            "SYNCED_LOG": str(self.log),
            "SYNC_FAILURE": str(directory / "failure"),
            "ASAN_OPTIONS": "detect_leaks=0:verify_asan_link_order=0",
        }
        os.chown(directory, NOBODY, NOBODY)
        settings = ["--port", self.port, "--bind", HOST, "--dir", directory, "--save", "", "--appendonly", "yes"]
        # A server in a directory that only root may enter is started through a descriptor.
        with open(program, "rb") as file:
            self.server = spawn(
                Path(program).name,
                *settings,
                *options,
                executable=f"/proc/self/fd/{file.fileno()}",
                pass_fds=[file.fileno()],
                env=environment,
                restore_signals=False,  # A limit on the size of files then acts like a full disk.
                user=NOBODY,
                group=NOBODY,
            )
        self._create_backlog()
        self.gate_log = directory / "gate.log"
        self.gate, self.spawn, self.environment = None, spawn, environment
        self.restart_gate()
        until(self.mark, "there is a watermark")

    def restart_gate(self):
        if self.gate:
            self.gate.kill()
            self.gate.wait()
        with open(self.watermark, "r+b") as file, open(self.gate_log, "w") as log:
            arguments = resident_path("redis/redis-gate"), self.directory / "gate.sock", NOBODY, NOBODY, self.gate_port
            self.gate = self.spawn(*arguments, HOST, stdin=file, stderr=log, env=self.environment)
        until(self._configure, "the gate has its settings")

    def connect(self):
        return closing(Connection((HOST, self.port), None, 30, 30))

    def call(self, *command):
        with self.connect() as connection:
            return connection.call(*command)

    def offset(self):
        return int(fields(self.call("INFO"))["master_repl_offset"])

    def _create_backlog(self):
        """Without one, the offset does not move."""

        def request_sync():
            with suppress(OSError), socket.create_connection((HOST, self.port), timeout=30) as replica:
                replica.sendall(b"PSYNC ? -1\r\n")
                return replica.recv(100).strip().startswith(b"+FULLRESYNC")

        until(request_sync, "the server has a backlog")
        until(lambda: fields(self.call("INFO"))["rdb_bgsave_in_progress"] == "0", "its save has ended")

    def _configure(self):
        settings = {
            "owner": NOBODY,
            "server": f"{HOST} {self.port}",
            "server-pid": self.server.pid,
            "epoch": 1,
            "replid": fields(self.call("INFO"))["master_replid"],
            "durable": 1,
            "required": 1,
            "needs-sync": 1,
            "manifest": self.aof / "appendonly.aof.manifest",
        }
        body = "\n".join(shlex.quote(f"{name}={value}") for name, value in settings.items())
        with suppress(OSError), socket.socket(socket.AF_UNIX) as control:
            control.settimeout(30)
            control.connect(str(self.directory / "gate.sock"))
            control.sendall(f"{len(body)}\n{body}".encode())
            return control.recv(2048)

    def marks(self):
        """Returns the sequence number, offset, extent and tentativeness of each watermark, the last one first."""
        pattern = rb"sequence=(\d+) epoch=1 offset=(\d+) aof-base=\d+ aof-size=(\d+) aof-files=\d+(?: tentative=(1))?\n"
        found = re.findall(pattern, self.watermark.read_bytes())
        return sorted((tuple(int(value or 0) for value in values) for values in found), reverse=True)

    def mark(self):
        return next(iter(self.marks()), None)

    def request_watermarks(self, stop):
        """Each reply that the gate holds makes it ask for one. It closes the client after some seconds."""
        with suppress(OSError), socket.create_connection((HOST, self.gate_port), timeout=30) as client:
            while not stop.wait(0.001):
                client.sendall(b"PING\r\n")

    def synced_extent(self):
        (base,) = self.aof.glob("*.base.*")
        return base.stat().st_size + max(map(int, self.log.read_text().split()))


@pytest.fixture
def start(spawn, port, directory):
    return lambda *arguments: Node(spawn, port, directory, *arguments)


def write_until(node, stop, number):
    with node.connect() as connection:
        while not stop.wait(0.001 * number):
            connection.call("INCR", f"key{number}")


@pytest.mark.parametrize(
    "program, options",
    [
        pytest.param(REDIS, "--appendfsync no", marks=pytest.mark.gate, id="no-fsync"),
        pytest.param(REDIS, "--appendfsync everysec", id="everysec"),
        *(pytest.param(path, "--appendfsync always --io-threads 4", id=Path(path).name) for path in OTHER_SERVERS),
    ],
)
def test_only_the_last_watermark_is_ahead_of_the_disk_and_says_so(start, program, options):
    """With I/O threads, Redis 8.2 and later reply to INFO before they have written the AOF."""
    node, stop, ahead, tentative = start(program, *options.split()), threading.Event(), [], []

    def has_enough_watermarks():
        (sequence, _, _, is_tentative), *_ = marks = node.marks()
        tentative.append(is_tentative)
        ahead.extend(mark for mark in marks[is_tentative:] if mark[2] > node.synced_extent())
        return sequence > WATERMARKS or ahead

    with ThreadPoolExecutor(WRITERS + 1) as pool:
        clients = [pool.submit(write_until, node, stop, number) for number in range(WRITERS)]
        clients.append(pool.submit(node.request_watermarks, stop))
        try:
            until(has_enough_watermarks, "the gate keeps writing watermarks")
        finally:
            stop.set()
    assert ([client.result() for client in clients], ahead) == ([None] * len(clients), [])
    assert any(tentative)
    until(lambda: not node.mark()[3], "the watermark is firm after the last write")


def test_a_failed_sync_ends_the_server_and_gets_no_firm_watermark(start):
    """Another gate would find the pages clean, and take them for synced."""
    node = start(REDIS, "--appendfsync", "no")
    node.call("SET", "before", 1)
    before = node.offset()
    until(lambda: node.mark()[1] == before, "the watermark has the write")
    (node.directory / "failure").touch()
    with suppress(OSError):
        node.call("SET", "later", 1)
    until(lambda: node.server.poll(), "the server has ended")
    assert node.server.poll() == -signal.SIGKILL
    assert all(is_tentative or offset <= before for _, offset, _, is_tentative in node.marks())


def test_a_failed_write_ends_the_server(start):
    """It would keep the command in its buffer, and append it to a rewritten AOF that has its effect."""
    node = start(REDIS, "--appendfsync", "everysec")
    node.call("SET", "large", "x" * 10000)
    (last,) = node.aof.glob("*.incr.*")
    limit = ["prlimit", f"--pid={node.server.pid}", f"--fsize={last.stat().st_size}"]
    subprocess.run(limit, user=last.stat().st_uid, group=last.stat().st_gid, check=True)
    with suppress(OSError):
        node.call("INCR", "count")
    assert until(node.server.poll, "the server has ended") == -signal.SIGKILL


def test_an_unreadable_aof_gets_no_watermark_unless_the_server_syncs_it(start):
    node = start(REDIS, "--appendfsync", "everysec")
    before = node.mark()[1]
    node.aof.chmod(0)
    node.restart_gate()
    node.call("SET", "later", 1)
    until(lambda: "lacks writes" in node.gate_log.read_text() or node.mark()[1] > before, "the gate has decided")
    assert node.mark()[1] == before


@pytest.mark.parametrize("first", ["PING", "BGSAVE"])
def test_a_write_while_the_aof_was_off_gets_no_watermark(start, first):
    """The gate never sees the AOF off, and the files have the size that INFO reports."""
    node = start(REDIS, "--appendfsync", "always", "--rdb-key-save-delay", "600000000")
    node.call("SET", "before", 1)
    before = node.offset()
    until(lambda: node.mark()[1] == before, "the watermark has the write")
    commands = [
        (first,),
        ("CONFIG", "SET", "appendonly", "no"),
        ("SET", "off", 1),
        ("CONFIG", "SET", "appendonly", "yes"),
    ]
    with node.connect() as connection:
        connection.send_pipeline(commands)
        assert [connection.read() for _ in commands][1:] == ["OK"] * 3
    until(lambda: "lacks writes" in node.gate_log.read_text() or node.mark()[1] > before, "the gate has decided")
    assert node.mark()[1] == before
    node.call("CONFIG", "SET", "rdb-key-save-delay", 0)
    for child in Path(f"/proc/{node.server.pid}/task/{node.server.pid}/children").read_text().split():
        os.kill(int(child), signal.SIGKILL)
    until(lambda: node.mark()[1] == node.offset(), "the new AOF has a watermark")


def test_an_older_and_larger_copy_of_the_aof_gets_no_watermark(start):
    node = start(REDIS, "--appendfsync", "always")
    copy = node.directory / "copy"
    for value in (os.urandom(10000).hex(), "small"):
        node.call("SET", "key", value)
        node.call("BGREWRITEAOF")
        until(lambda: fields(node.call("INFO"))["aof_rewrite_in_progress"] == "0", "the AOF is rewritten")
        if not copy.exists():
            shutil.copytree(node.aof, copy)
    before = node.offset()
    until(lambda: node.mark()[1] == before, "the watermark has the write")
    shutil.rmtree(node.aof)
    copy.rename(node.aof)
    node.call("SET", "later", 1)
    until(lambda: "lacks writes" in node.gate_log.read_text() or node.mark()[1] > before, "the gate has decided")
    assert node.mark()[1] == before

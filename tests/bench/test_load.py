# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the instruments of tests/bench/durable with servers on the loopback interface. No lab is needed."""

import os
import shutil
import socket
import subprocess
import sys
import time
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench import rate_tables, turn  # noqa: E402 - the path must be known first
from bench.load import LOADS, DelayMissing, Group, Load, Programs, check_delay, parse_figures  # noqa: E402
from observer.resp import Connection, Refused, fields  # noqa: E402
from ports import unused_port  # noqa: E402
from valkey import PREFIX, PROGRAM  # noqa: E402

HOST, PASSWORD = "127.0.0.1", "secret"
NEWEST_REDIS = PREFIX.with_name("redis-8") / "bin/redis-server"
DELAY_MS, TIMEOUT_S = 20, 120
FILL_BATCHES, FILL_BATCH = 5, 20  # The generator writes its keys before each run.
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can delay syncs")


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    return Programs(tmp_path_factory.mktemp("programs")).build()


@contextmanager
def running(command, is_ready):
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while True:
                with suppress(OSError, Refused):
                    if is_ready():
                        break
                assert process.poll() is None and time.monotonic() < deadline, f"{command} has not started"
                time.sleep(0.05)
            yield
        finally:
            process.kill()


def call(port, *command):
    with closing(Connection((HOST, port), PASSWORD, TIMEOUT_S, TIMEOUT_S)) as connection:
        return connection.call(*command)


@contextmanager
def redis(directory, *options, prefix=(), program=PROGRAM):
    port = unused_port()
    (directory := directory / str(port)).mkdir()
    command = [*prefix, program, "--bind", HOST, "--port", port, "--dir", directory, "--save", ""]
    command += ["--requirepass", PASSWORD, "--masterauth", PASSWORD, "--repl-diskless-sync-delay", 0, *options]
    with running(command, lambda: "master_link_status:down" not in call(port, "INFO", "replication")):
        yield port


def http_get(port, path):
    with build_opener(ProxyHandler({})).open(f"http://{HOST}:{port}{path}", timeout=TIMEOUT_S) as response:
        return response.read().decode()


@contextmanager
def etcd(directory, prefix=()):
    if not shutil.which("etcd"):
        pytest.skip("etcd is not installed")
    port = unused_port()
    clients, peers = f"http://{HOST}:{port}", f"http://{HOST}:{unused_port()}"
    command = [*prefix, "etcd", "--data-dir", directory / "etcd", "--initial-cluster", f"default={peers}"]
    command += ["--listen-client-urls", clients, "--advertise-client-urls", clients]
    command += ["--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers]
    with running(command, lambda: "true" in http_get(port, "/health")):
        yield port


@pytest.fixture(scope="module", params=["resp", "grpc"])
def server(request, tmp_path_factory):
    with {"resp": redis, "grpc": etcd}[request.param](tmp_path_factory.mktemp("data")) as port:
        yield request.param, port


def generate(programs, protocol, port, load, size=100):
    return subprocess.run(
        programs.load_command(protocol, (HOST, port), load, size, 0.1),
        env={"REDISCLI_AUTH": PASSWORD},
        capture_output=True,
        text=True,
        errors="replace",
        timeout=TIMEOUT_S,
    )


def figures_of(*arguments):
    result = generate(*arguments)
    assert (result.returncode, result.stderr) == (0, "")
    return parse_figures(result.stdout)


def error_of(*arguments):
    result = generate(*arguments)
    assert (result.returncode, result.stdout) == (1, "")
    return result.stderr


@pytest.mark.parametrize("name", LOADS)
def test_each_group_has_figures(programs, server, name):
    for group, figures in zip(LOADS[name].groups, figures_of(programs, *server, LOADS[name]), strict=True):
        assert figures["rate"] > 0 and 0 < figures["p50_ms"] <= figures["p99_ms"]
        if group.write_percent in (0, 100):
            assert bool(figures["writes"]) == bool(figures["fastest_write_ms"]) == bool(group.write_percent)


@pytest.mark.parametrize("size", [1, 128, 200_000])
def test_values_may_exceed_frames_and_windows(programs, server, size):
    assert figures_of(programs, *server, Load("", [Group(4, 16, 50)]), size)[0]["writes"]


def test_each_pipeline_has_one_wait(programs, tmp_path):
    with redis(tmp_path) as port, redis(tmp_path, "--replicaof", HOST, port):
        (figures,) = figures_of(programs, "wait", port, Load("", [Group(1, 4, 100)]))
        statistics = fields(call(port, "INFO", "commandstats"))
        assert statistics["cmdstat_wait"].startswith(f"calls={figures['writes'] // 4},")
        assert statistics["cmdstat_set"].startswith(f"calls={figures['writes'] + FILL_BATCHES * FILL_BATCH},")


@pytest.mark.skipif(not NEWEST_REDIS.exists(), reason="run: tests/prepare conda redis-8")
def test_waitaof_follows_only_writes(programs, tmp_path):
    options = ("--appendonly", "yes", "--appendfsync", "always")
    with ExitStack() as servers:
        port = servers.enter_context(redis(tmp_path, *options, program=NEWEST_REDIS))
        servers.enter_context(redis(tmp_path, *options, "--replicaof", HOST, port, program=NEWEST_REDIS))
        figures_of(programs, "waitaof", port, LOADS["readers"])
        assert "waitaof" not in call(port, "INFO", "commandstats")
        assert figures_of(programs, "waitaof", port, LOADS["mix"])[0]["writes"]
        assert "waitaof" in call(port, "INFO", "commandstats")


def test_rejected_write_of_redis_fails(programs, tmp_path):
    with redis(tmp_path, "--min-replicas-to-write", 1) as port:
        assert "unexpected reply: -NOREPLICAS" in error_of(programs, "resp", port, LOADS["writers"])


def test_rejected_write_of_etcd_fails(programs, tmp_path):
    with etcd(tmp_path) as port:
        assert "etcd rejected a write" in error_of(programs, "grpc", port, LOADS["writer"], 1_800_000)


def play_redis(listener, reply):
    """Accepts the login and the writes that fill the keys, sends `reply`, and closes its side."""
    with listener.accept()[0] as connection, suppress(ConnectionError):
        connection.settimeout(TIMEOUT_S)
        for batch in (b"+OK\r\n", *[b"+OK\r\n" * FILL_BATCH] * FILL_BATCHES, reply):
            connection.recv(65536)
            connection.sendall(batch)
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):
            pass


@pytest.mark.parametrize(
    "protocol, load, reply, message",
    [
        ("resp", "reader", b"$-1\r\n", "unexpected reply: $-1"),
        ("resp", "reader", b"$4\r\nxxxx\r\n", "wrong value"),
        ("resp", "reader", b"$3\r\nxxx\r\n", "wrong value"),
        ("resp", "writer", b"+OK\r\n+OK\r\n", "unexpected reply: +OK"),
        ("resp", "writer", b"+O", "closed a connection"),
        ("wait", "writer", b"+OK\r\n:0\r\n", "unexpected reply: :0"),
        ("waitaof", "writer", b"+OK\r\n*2\r\n:0\r\n:1\r\n", "unexpected reply: *2"),
        ("waitaof", "writer", b"+OK\r\n*2\r\n:1\r\n:0\r\n", "unexpected reply: :0"),
    ],
)
def test_wrong_reply_fails(programs, protocol, load, reply, message):
    with socket.create_server((HOST, 0)) as listener, ThreadPoolExecutor() as pool:
        listener.settimeout(TIMEOUT_S)
        pool.submit(play_redis, listener, reply)
        assert message in error_of(programs, protocol, listener.getsockname()[1], LOADS[load], 4)


def synced_redis(directory, prefix):
    return redis(directory, "--appendonly", "yes", "--appendfsync", "always", prefix=prefix)


@needs_root
@pytest.mark.parametrize("protocol, start", [("resp", synced_redis), ("grpc", etcd)])
def test_delay_reaches_each_write(programs, tmp_path, protocol, start):
    if subprocess.check_output(["stat", "-f", "-c", "%T", tmp_path], text=True) == "tmpfs\n":
        pytest.skip("syncs on a tmpfs are not delayed")
    with start(tmp_path, prefix=programs.delay_command(DELAY_MS)) as port:
        figures = figures_of(programs, protocol, port, LOADS["beside"])
        syncs, delayed_ms = programs.delayed_syncs()
    assert syncs >= figures[1]["writes"] > 0 and delayed_ms >= syncs * DELAY_MS
    assert figures[1]["rate"] <= 1000 / DELAY_MS
    check_delay(LOADS["beside"], figures, DELAY_MS, syncs)


@needs_root
def test_delay_keeps_the_results_of_a_sync_and_of_the_command(programs):
    script = "import os; os.fsync(os.memfd_create('tmpfs')); print('synced', flush=True); os.fdatasync(1)"
    command = [*programs.delay_command(DELAY_MS), sys.executable, "-c", script]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert (result.returncode, result.stdout) == (1, "synced\n") and "Invalid argument" in result.stderr
    assert programs.delayed_syncs()[0] == 1


@pytest.mark.parametrize("fastest_ms, syncs", [(1.9, 1000), (5, 9)], ids=["a fast write", "few delayed syncs"])
def test_missing_delay_fails(fastest_ms, syncs):
    check_delay(LOADS["writers"], [{"writes": 500, "fastest_write_ms": 2}], 2, 10)
    with pytest.raises(DelayMissing):
        check_delay(LOADS["writers"], [{"writes": 500, "fastest_write_ms": fastest_ms}], 2, syncs)


def test_seed_changes_only_the_order():
    def runs(seed):
        options = Namespace(seed=seed, rounds=2, runs=2, delays=[0, 2], loads=LOADS, sizes=[1, 2], seconds=1)
        turns = turn.plan({name: ("etcd", None) for name in "abc"}, options)
        return [(each.name, each.delay_ms, cell) for each in turns for cell in each.cells]

    assert runs(1) == runs(1) != runs(2) and sorted(runs(1)) == sorted(runs(2))
    assert len(runs(1)) == 4 * len(set(runs(1))) == 4 * 3 * 2 * 2 * len(LOADS)


def test_tables_have_medians_and_ratios_but_no_figure_for_a_failure():
    common = dict(
        delay_ms=2, size=100, p50_ms=1, p99_ms=2, cpu=0.1, syncs=10, delayed_ms=21, lacks_waitaof=False, version="1"
    )
    rates = {"new": (3000, 4000, 9000), "etcd": (2000,)}
    records = [
        dict(common, name=name, load=load, rate=rate)
        for name in rates
        for rate in rates[name]
        for load in ("writers", "mix")
    ]
    records.append(dict(name="new", load="mix", delay_ms=2, size=100, error="closed"))
    assert set(rate_tables.lines(records, list(rates), [("new", "etcd")])) >= {
        "| 50 writers | 4,000 (3,000 to 9,000) | 2,000 (2,000 to 2,000) | 2.00 |",
        "| 50 clients, 10 % writes | Failed | 2,000 (2,000 to 2,000) |  |",
        "| Mean delay in ms at +2 | 2.10 in 60 syncs | 2.10 in 20 syncs |",
    }

# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the test suite of the installed Redis version against the cluster, through HAProxy and through redis-gate.

client: runtest --host VIRTUAL_IP --port 6380 -> HAProxy -> primary
client: runtest --host PRIMARY --port 16379   -> redis-gate -> primary
"""

import os
import re
import subprocess

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.harness import CLONES
from cluster.helpers.synchronous_kit import turn_on, wait_counted
from valkey import SERVER

pytestmark = pytest.mark.skipif(SERVER != "redis", reason="SKIPPED applies to Redis's suite, not to Valkey's")

SUITE_TIMEOUT_S = 1500
TAGS = "-slow -needs:debug -needs:repl -needs:pfdebug -needs:latency"
GATE_PORT = 16379
# A name that begins with a slash is a regular expression. These tests cannot run against any cluster.
SKIPPED = (
    "/RESTORE.*invalid payload",  # Crashes Redis 7.0.15.
    # These count the error replies to all clients, including the health checks.
    "Consistent eval error reporting",
    "LUA redis.error_reply API with empty string",
    "/.*not enough good replicas.*",  # Sets min-replicas-to-write, which the cluster manages.
    "/CONFIG SET rollback.*",  # Needs a second port that is in use.
    "/.*(fuzz|stress|FUZZING|STRESS).*",  # Each takes minutes.
)
SKIPPED_BEHIND_HAPROXY = (
    # A command on another connection may overtake the one that should block.
    "/(Blocking |.*blocked client|.*should unblock).*",
    "/.*key type changed with.*",  # Counts all commands that the server has run.
    "/UNSUBSCRIBE.*without arguments.*",
    "/(MONITOR|SLOWLOG).*",  # Also sees the commands of the health checks.
    "/CLIENT KILL SKIPME.*",  # Disconnects the replicas and redis-watch.
    "/NUMPATs returns.*",  # Counts clients whose disconnection HAProxy has not forwarded yet.
)
# These are the gate's differences by design, as docs/setup.md lists them. Any other is a defect.
# The tests are skipped, because they would hang, or leave the server in a state that fails later ones.
GATE_DIFFERENCES = {
    # These wait for a reply before they kill their script.
    "held BUSY": (
        "Timedout read-only scripts can be killed by SCRIPT KILL",
        "Timedout read-only scripts can be killed by SCRIPT KILL even when use pcall",
        "Timedout script does not cause a false dead client",
        "FUNCTION - test function kill",
        "FUNCTION - test script kill not working on function",
        "FUNCTION - test function kill not working on eval",
        "MULTI and script timeout",
        "EXEC and script timeout",
        "MULTI-EXEC body and script timeout",
        "just EXEC and script timeout",
    ),
    # These see the gate's INFO between their own commands. With a threshold of 0, so does the slow log.
    "MONITOR": (
        "MONITOR can log executed commands",
        "MONITOR can log commands issued by the scripting engine",
        "MONITOR can log commands issued by functions",
        "MONITOR correctly handles multi-exec cases",
        "RESET clears MONITOR state",
        "SLOWLOG - Rewritten commands are logged as their original command",
        "SLOWLOG - commands with too many arguments are trimmed",
        "SLOWLOG - too long arguments are trimmed",
    ),
    # This kills the gate's own connection, so the gate closes the caller's too.
    "CLIENT KILL": ("CLIENT KILL SKIPME YES/NO will kill all clients",),
    # These use a second connection without waiting until the server has seen what they did on the first.
    "order between connections": (
        "Blocking XREAD: key deleted",
        "Blocking XREAD: key type changed with SET",
        "Blocking XREADGROUP: key deleted",
        "Blocking XREADGROUP: key type changed with SET",
        "Blocking XREADGROUP: key type changed with transaction",
        "Blocking XREADGROUP: flushed DB",
        "BRPOPLPUSH with multiple blocked clients",
        "BRPOPLPUSH does not affect WATCH while still blocked",
        "Regression for bug 593 - chaining BRPOPLPUSH with other blocking cmds",
        "NUMPATs returns the number of unique patterns",
    ),
}
# The clients that are blocked, other than the write check of redis-watch. The tests of pauses send no SETRANGE.
OTHER_BLOCKED_CLIENTS = r"[regexp -all -line {flags=\w*b\w* (?!.*cmd=setrange)} [r client list]]"


def count_only_own_paused_clients(source):
    """The tests of pauses count the blocked clients, but a pause also holds the next write check of redis-watch."""
    path = source / "tests/unit/pause.tcl"
    path.write_text(
        re.sub(
            r"wait_for_blocked_clients_count (\d+) (\d+ \d+)",
            r'wait_for_condition \2 {[s 0 blocked_clients] == \1} else {fail "Expected \1 blocked clients"}',
            path.read_text(),
        ).replace("[s 0 blocked_clients]", OTHER_BLOCKED_CLIENTS)
    )


def download_redis_source(directory):
    """Downloads Debian's source package of the installed Redis. Returns its directory and the version."""
    sources, lists = directory / "sources.list", directory / "lists"
    codename = subprocess.check_output(["sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME"], text=True).strip()
    sources.write_text(
        f"deb-src http://deb.debian.org/debian {codename} main\n"
        f"deb-src http://deb.debian.org/debian-security {codename}-security main\n"
    )
    lists.mkdir()
    version = subprocess.check_output(["dpkg-query", "-W", "-f=${source:Version}", "redis-server"], text=True)
    apt = [
        "apt-get",
        "-qq",
        "-o",
        f"Dir::Etc::sourcelist={sources}",
        "-o",
        "Dir::Etc::sourceparts=-",
        "-o",
        f"Dir::State::lists={lists}",
        "-o",
        "APT::Sandbox::User=root",
    ]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "source", f"redis={version}"], check=True, cwd=directory, stdout=subprocess.DEVNULL)
    [source] = [path.parent for path in directory.glob("*/runtest")]
    os.chmod(source / "runtest", 0o755)
    for program in ("redis-cli", "redis-benchmark"):  # The suite expects them in its build tree.
        (source / "src" / program).symlink_to(f"/usr/bin/{program}")
    count_only_own_paused_clients(source)
    return source, version


def run_suite(cluster, source, log, host, port, also_skipped, *options):
    """Returns the number of tests that passed, and the messages of those that failed."""
    skipped = [arg for pattern in (*SKIPPED, *also_skipped) for arg in ("--skiptest", pattern)]
    command = ["./runtest", "--host", host, "--port", str(port), "--durable", "--tags", TAGS, *options, *skipped]
    with open(log, "w") as out:
        process = cluster.lab.client.popen(
            ["env", "-C", source, *command], stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT
        )
        try:
            process.wait(SUITE_TIMEOUT_S)
        finally:
            process.kill()
    text = re.sub(r"\x1b\[[0-9;]*m", "", log.read_text(errors="replace"))
    assert "The End" in text, text[-2000:]
    return len(re.findall(r"^\[ok\]", text, re.M)), re.findall(r"^\[(?:err|exception)\].*", text, re.M)


@pytest.fixture
def open_cluster(cluster):
    """The cluster without a password, because the suite does not authenticate, and without Sentinels.

    The suite blocks the server with one script after another, and a Sentinel would kill one of them.
    """
    cluster.discard_after_test()  # The suite leaves settings behind with which its next run would hang.
    cluster.pcs("resource", "disable", "sentinel-clone", "--wait=60")
    cluster.clones = tuple(clone for clone in CLONES if clone != "sentinel-clone")
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "protected-mode", "no")
        cluster.redis(node.name, "ACL", "SETUSER", "default", "nopass", "+@all")
    yield cluster
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "requirepass", cluster.example.password)
    cluster.clones = CLONES
    cluster.pcs("resource", "enable", "sentinel-clone")


def test_redis_suite_passes_between_two_switchovers(open_cluster, tmp_path, report_figure):
    first = open_cluster.wait_healthy()
    source, version = download_redis_source(tmp_path)
    open_cluster.move_primary_to(open_cluster.replicas()[0])
    # The list tests use blocking commands, and may hang behind HAProxy.
    passed, failed = run_suite(
        open_cluster,
        source,
        tmp_path / "haproxy.log",
        open_cluster.example.vip,
        WRITES,
        SKIPPED_BEHIND_HAPROXY,
        "--skipunit",
        "unit/type/list",
    )
    report_figure(f"Redis's suite {version} through HAProxy: {passed} passed, {len(failed)} failed")
    assert failed == [] and passed > 1000
    open_cluster.move_primary_to(first)


def test_redis_suite_passes_through_the_gate(open_cluster, tmp_path, report_figure):
    source, version = download_redis_source(tmp_path)
    turn_on(open_cluster)
    host = open_cluster.host_of(wait_counted(open_cluster))
    by_design = [name for names in GATE_DIFFERENCES.values() for name in names]
    passed, failed = run_suite(open_cluster, source, tmp_path / "gate.log", host, GATE_PORT, by_design)
    report_figure(
        f"Redis's suite {version} through redis-gate: {passed} passed, {len(failed)} failed, "
        f"{len(by_design)} skipped for differences by design"
    )
    assert failed == [] and passed > 1000

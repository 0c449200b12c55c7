# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the test suite of the installed Redis version against the cluster, before and after a switchover.

     client: runtest --host VIRTUAL_IP --port 6380 -> HAProxy -> primary
"""

import os
import re
import subprocess

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.harness import CLONES
from valkey import SERVER

SUITE_TIMEOUT_S = 1500
TAGS = "-slow -needs:debug -needs:repl -needs:pfdebug -needs:latency"
# These tests need exclusive use of a server, without replicas, health checks or a proxy.
SKIPPED = (
    "/RESTORE.*invalid payload",  # Crashes Redis 7.0.15.
    # Behind a proxy, a command on another connection may overtake the one that should block.
    "/(Blocking |.*blocked client|.*should unblock).*",
    "/.*key type changed with.*",  # Counts all commands that the server has run.
    "/UNSUBSCRIBE.*without arguments.*",
    "/(MONITOR|SLOWLOG).*",  # Also sees the commands of the health checks.
    # These count the error replies to all clients, including the health checks.
    "Consistent eval error reporting",
    "LUA redis.error_reply API with empty string",
    "/CLIENT KILL SKIPME.*",  # Disconnects the replicas and redis-watch.
    "/.*not enough good replicas.*",  # Sets min-replicas-to-write, which the cluster manages.
    "/NUMPATs returns.*",  # Counts clients whose disconnection HAProxy has not forwarded yet.
    "/CONFIG SET rollback.*",  # Needs a second port that is in use.
    "/.*(fuzz|stress|FUZZING|STRESS).*",  # Each takes minutes.
)


def download_redis_source(directory):
    """Downloads Debian's source package of the installed Redis. Returns its directory and the version."""
    sources, lists = directory / "sources.list", directory / "lists"
    codename = subprocess.check_output(["sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME"], text=True).strip()
    sources.write_text(f"deb-src http://deb.debian.org/debian {codename} main\n"
                       f"deb-src http://deb.debian.org/debian-security {codename}-security main\n")
    lists.mkdir()
    version = subprocess.check_output(["dpkg-query", "-W", "-f=${source:Version}", "redis-server"], text=True)
    apt = ["apt-get", "-qq", "-o", f"Dir::Etc::sourcelist={sources}", "-o", "Dir::Etc::sourceparts=-",
           "-o", f"Dir::State::lists={lists}", "-o", "APT::Sandbox::User=root"]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "source", f"redis={version}"], check=True, cwd=directory, stdout=subprocess.DEVNULL)
    [source] = [path.parent for path in directory.glob("*/runtest")]
    os.chmod(source / "runtest", 0o755)
    for program in ("redis-cli", "redis-benchmark"):  # The suite expects them in its build tree.
        (source / "src" / program).symlink_to(f"/usr/bin/{program}")
    return source, version


def run_suite(cluster, source, log):
    """Returns the number of tests that passed, and the messages of those that failed."""
    skipped = [arg for pattern in SKIPPED for arg in ("--skiptest", pattern)]
    # The list tests use blocking commands, and may hang behind a proxy.
    command = ["./runtest", "--host", cluster.example.vip, "--port", str(WRITES), "--durable",
               "--tags", TAGS, "--skipunit", "unit/type/list", *skipped]
    with open(log, "w") as out:
        process = cluster.lab.client.popen(["env", "-C", source, *command], stdin=subprocess.DEVNULL, stdout=out,
                                           stderr=subprocess.STDOUT)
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
    cluster.pcs("resource", "disable", "sentinel-clone", "--wait=60")
    cluster.clones = tuple(clone for clone in CLONES if clone != "sentinel-clone")
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "protected-mode", "no")
        cluster.redis(node.name, "ACL", "SETUSER", "default", "nopass")
        # A primary without a password rejects a replica that sends one.
        cluster.redis(node.name, "CONFIG", "SET", "masterauth", "")
    yield cluster
    for node in cluster.lab.nodes:
        for name in ("requirepass", "masterauth"):
            cluster.redis(node.name, "CONFIG", "SET", name, cluster.example.password)
    cluster.clones = CLONES
    cluster.pcs("resource", "enable", "sentinel-clone")


@pytest.mark.skipif(SERVER != "redis", reason="SKIPPED applies to Redis's suite, not to Valkey's")
def test_redis_suite_passes_before_and_after_a_switchover(open_cluster, tmp_path, report_figure):
    primary = open_cluster.wait_healthy()
    source, version = download_redis_source(tmp_path)
    for name in (primary, open_cluster.replicas()[0]):
        open_cluster.move_primary_to(name)
        passed, failed = run_suite(open_cluster, source, tmp_path / f"{name}.log")
        report_figure(f"Redis's suite {version}, primary {name}: {passed} passed, {len(failed)} failed")
        assert failed == [] and passed > 1000

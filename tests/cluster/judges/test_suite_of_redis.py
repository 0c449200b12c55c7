# SPDX-License-Identifier: GPL-2.0-or-later
"""Redis's own test suite, of the version that runs here, against the cluster as any client sees it.

     client: runtest --host FLOATING --port 6380 -> HAProxy -> the primary, then another one
"""

import os
import re
import subprocess

import pytest
from valkey import SERVER

from ..example import WRITES

SUITE_WITHIN = 1500  # s
TAGS = "-slow -needs:debug -needs:repl -needs:pfdebug -needs:latency"
# Why not: each needs a server that is its alone, or one without replicas and HAProxy's checks.
SKIPPED = (
    "/RESTORE.*invalid payload",  # ends a server of 7.0.15
    "/(Blocking |.*blocked client|.*should unblock).*",  # through a proxy, another connection's command may overtake the one that is to block
    "/.*key type changed with.*",  # counts all commands of the server
    "/UNSUBSCRIBE.*without arguments.*",
    "/MONITOR.*",  # shows the checks' commands too
    "/CLIENT KILL SKIPME.*",  # cuts the replicas and the watch off
    "/.*not enough good replicas.*",  # sets min-replicas-to-write, which the cluster holds
    "/NUMPATs returns.*",  # counts clients that have just left, of whom HAProxy tells a moment later
    "/CONFIG SET rollback.*",  # finds no second port that is taken
    "/.*(fuzz|stress|FUZZING|STRESS).*",  # minutes each
    "/.*([Tt]imedout|script timeout|load timeout| kill |function kill).*",  # during a long script HAProxy gives the server no new clients
    "/HyperLogLog self test.*",
    "/Keyspace notifications.*",  # hears Sentinel's messages too
)


def source_of_redis(folder):
    """Debian's source of the installed version, unpacked."""
    sources, lists = folder / "sources.list", folder / "lists"
    codename = subprocess.check_output(["sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME"], text=True).strip()
    sources.write_text(f"deb-src http://deb.debian.org/debian {codename} main\n"
                       f"deb-src http://deb.debian.org/debian-security {codename}-security main\n")
    lists.mkdir()
    version = subprocess.check_output(["dpkg-query", "-W", "-f=${source:Version}", "redis-server"], text=True)
    apt = ["apt-get", "-qq", "-o", f"Dir::Etc::sourcelist={sources}", "-o", "Dir::Etc::sourceparts=-",
           "-o", f"Dir::State::lists={lists}", "-o", "APT::Sandbox::User=root"]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "source", f"redis={version}"], check=True, cwd=folder, stdout=subprocess.DEVNULL)
    [source] = [path.parent for path in folder.glob("*/runtest")]
    os.chmod(source / "runtest", 0o755)
    for program in ("redis-cli", "redis-benchmark"):  # it would have built them
        (source / "src" / program).symlink_to(f"/usr/bin/{program}")
    return source, version


def judge(cluster, source, log):
    """How many of its tests passed, and what it says of those that did not."""
    skipped = [word for pattern in SKIPPED for word in ("--skiptest", pattern)]
    # Lists are left out for the same reason as "Blocking": such a test may hang.
    # The tests of pauses count blocked clients, and a pause blocks each Sentinel's hello too.
    command = ["./runtest", "--host", cluster.example.vip, "--port", str(WRITES), "--durable",
               "--tags", TAGS, "--skipunit", "unit/type/list", "--skipunit", "unit/pause", *skipped]
    with open(log, "w") as out:
        process = cluster.lab.client.popen(["env", "-C", source, *command], stdin=subprocess.DEVNULL, stdout=out,
                                           stderr=subprocess.STDOUT)
        try:
            process.wait(SUITE_WITHIN)
        finally:
            process.kill()
    text = re.sub(r"\x1b\[[0-9;]*m", "", log.read_text(errors="replace"))
    assert "The End" in text, text[-2000:]
    return len(re.findall(r"^\[ok\]", text, re.M)), re.findall(r"^\[(?:err|exception)\].*", text, re.M)


@pytest.fixture
def open_cluster(cluster):
    """The suite logs in nowhere: whoever comes may do everything."""
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "protected-mode", "no")
        cluster.redis(node.name, "ACL", "SETUSER", "default", "nopass")
        cluster.redis(node.name, "CONFIG", "SET", "masterauth", "")  # such a primary refuses a replica that has one
    yield cluster
    for node in cluster.lab.nodes:
        for name in ("requirepass", "masterauth"):
            cluster.redis(node.name, "CONFIG", "SET", name, cluster.example.password)


@pytest.mark.skipif(SERVER != "redis", reason="SKIPPED is of Redis's suite; Valkey's ends in other places")
def test_redis_passes_its_own_suite_before_and_after_a_move(open_cluster, tmp_path, report_figure):
    primary = open_cluster.wait_healthy()
    source, version = source_of_redis(tmp_path)
    for name in (primary, open_cluster.replicas()[0]):
        open_cluster.move_primary_to(name)
        passed, failed = judge(open_cluster, source, tmp_path / f"{name}.log")
        report_figure(f"Redis's suite {version}, {name} leads: {passed} passed, {len(failed)} failed")
        assert failed == [] and passed > 1000

# SPDX-License-Identifier: GPL-2.0-or-later
"""The agents start from the files that nodes of release 3.1.0 have left. See tests/stored/README.md.

The files name the standard paths and ports, so each node gets namespaces of its own.
"""

import os
import re
import shutil
import stat
import subprocess
from pathlib import Path

import pytest

import ocf
from redis_kit import CIB, LONG_DOWN_AFTER, fake_cluster_environment
from valkey import SERVER

pytestmark = [pytest.mark.gate, pytest.mark.skipif(SERVER != "redis", reason="the samples have the paths of Redis")]

SAMPLES = ocf.TOP / "tests/stored/3.1.0"
KEYS = {f"key{number}": str(number) for number in range(1, 151)}
BOOT = """set -e
mount -t tmpfs -o mode=755 none /run
for top in etc var; do
    mkdir -p /run/disk/$top/upper /run/disk/$top/work
    mount -t overlay -o lowerdir=/$top,upperdir=/run/disk/$top/upper,workdir=/run/disk/$top/work none /$top
done
for path in /etc/redis-ha /var/lib/redis /var/lib/redis-ha /var/backups /var/log/redis; do
    mkdir -p $path
    mount -t tmpfs none $path
done
ip link set lo up
touch "$1"
exec sleep infinity
"""


class Node:
    """A machine that has just booted with the disk of a sample. `keeper` is the PID that holds its namespaces."""

    def __init__(self, keeper, sample):
        self.root, namespaces = Path(f"/proc/{keeper}/root"), f"/proc/{keeper}/ns"
        self.inside = ["nsenter", f"--mount={namespaces}/mnt", f"--net={namespaces}/net"]
        self.inside += [f"--pid={namespaces}/pid_for_children", "--"]
        for line in (sample / "attributes").read_text().splitlines():
            mode, owner, modified_ns, name = line.split()
            self._install(sample / name, self.root / name, int(mode, 8), owner, int(modified_ns))

    @staticmethod
    def _install(source, target, mode, owner, modified_ns):
        if stat.S_ISSOCK(mode):
            return
        if stat.S_ISDIR(mode):
            target.mkdir(exist_ok=True)
        else:
            shutil.copyfile(source, target)
        shutil.chown(target, *owner.split(":"))
        target.chmod(stat.S_IMODE(mode))
        os.utime(target, ns=(modified_ns, modified_ns))

    def agent(self, name, **params):
        agent = ocf.Agent(name, name, {"address": "127.0.0.1", **params})
        agent.inside = self.inside
        return agent

    def secret(self, file, key="password"):
        return re.search(f"^{key} (.*)", (self.root / "etc/redis-ha" / file).read_text(), re.M)[1]

    def call(self, *arguments, password=None):
        environment = {"PATH": os.environ["PATH"], **({"REDISCLI_AUTH": password} if password else {})}
        command = [*self.inside, "redis-cli", *arguments]
        return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60).stdout.split()


@pytest.fixture
def boot(spawn, until, directory):
    def make(sample):
        ready = directory / "booted"
        namespaces = ("--mount", "--net", "--pid", "--mount-proc", "--kill-child")
        keeper = spawn("unshare", *namespaces, "sh", "-c", BOOT, "sh", ready)
        until(ready.exists, "the node has booted")
        return Node(keeper.pid, SAMPLES / sample)

    return make


def clone_environment(directory):
    (directory / "cib.xml").write_text(CIB.format(resource="redis", address=""))
    return dict(
        fake_cluster_environment(directory, directory / "attributes"),
        CIB_file=str(directory / "cib.xml"),
        OCF_RESKEY_CRM_meta_clone="0",
        OCF_RESKEY_CRM_meta_promoted_max="1",
    )


def start_redis(node, directory, until, is_synchronous):
    """Returns the agent and the password of the applications."""
    agent = node.agent("redis", down_after=LONG_DOWN_AFTER, synchronous=is_synchronous)
    agent.extra = clone_environment(directory)
    agent.must("start")
    password = node.secret("auth")
    until(lambda: node.call("PING", password=password) == ["PONG"], "the server has loaded its data")
    return agent, password


@pytest.mark.parametrize(
    "sample, found",
    [
        ("fast/n1", "files=unclean from-aof=0"),
        ("fast/n2", "files=clean from-aof=0"),
        ("durable/n1", "files=unclean from-aof=1 watermark-offset=8907 watermark-loaded=1"),
        ("durable/n2", "files=clean from-aof=1 watermark-offset=8893 watermark-loaded=1"),
    ],
)
def test_redis_has_its_keys_and_logins(boot, directory, until, sample, found):
    node = boot(sample)
    agent, password = start_redis(node, directory, until, sample.startswith("durable"))

    assert set(found.split()) <= set((node.root / "run/redis-ha/redis/redis/startup").read_text().split())
    assert node.call("MGET", *KEYS, password=password) == list(KEYS.values())
    assert node.call("--user", "redis-ha", "ACL", "WHOAMI", password=node.secret("admin-auth")) == ["redis-ha"]
    monitor_password = node.secret("auth", "monitor_password")
    assert node.call("--user", "redis-ha-monitor", "PING", password=monitor_password) == ["PONG"]
    assert node.call("PING")[0] == "NOAUTH"
    assert agent.must("monitor", interval=0, level=10).reason is None
    agent.must("stop")


WRITES = b"*3\r\n$3\r\nSET\r\n$4\r\nlate\r\n$1\r\n1\r\n" * 3
RETRACTED = "watermark-offset=8907 watermark-loaded=1 retracted=1"
DAMAGED = "watermark-offset=9000 damaged=41"


def watermark_found(node):
    startup = (node.root / "run/redis-ha/redis/redis/startup").read_text().split()
    return [field for field in startup if re.match("watermark-[ol]|retracted|damaged", field)]


def add_watermark(node, fields):
    """Writes the one that follows those of durable/n1, with WRITES in its extent."""
    text = f"sequence=41 epoch=117926937362944 offset=9000 aof-base=2 aof-size={6220 + len(WRITES)}{fields}"
    checksum = 0xCBF29CE484222325
    for byte in (*text.encode(), 0xFF):
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    with open(node.root / "var/lib/redis-ha/redis/redis/watermark", "r+b") as file:
        file.seek(2 * 4096)
        file.write(f"{checksum:016x} {text}\n".encode().ljust(512, b"\0"))


@pytest.mark.parametrize(
    "fields, change, found",
    [
        pytest.param(" tentative=1", lambda aof: aof + WRITES, "watermark-offset=9000 watermark-loaded=1", id="synced"),
        pytest.param(" tentative=1", lambda aof: aof, RETRACTED, id="unsynced"),
        pytest.param(" tentative=1", lambda aof: aof + WRITES[:40], RETRACTED, id="torn"),
        pytest.param(" tentative=1", lambda aof: aof + bytes(40) + WRITES[40:], RETRACTED, id="hole"),
        pytest.param(" tentative=1", lambda aof: aof[:-1], DAMAGED, id="short"),
        pytest.param("", lambda aof: aof, DAMAGED, id="firm"),
    ],
)
def test_only_a_watermark_that_has_overtaken_the_aof_is_retracted(boot, directory, until, fields, change, found):
    node = boot("durable/n1")
    aof = node.root / "var/lib/redis/appendonlydir/appendonly.aof.2.incr.aof"
    aof.write_bytes(change(aof.read_bytes()))
    add_watermark(node, fields)
    agent, _ = start_redis(node, directory, until, True)
    for _ in range(2):
        agent.must("start")
        assert watermark_found(node) == found.split()
        assert "after-boot=1" in (node.root / "run/redis-ha/redis/redis/startup").read_text()
        agent.must("stop")


def begin_rewrite(node, old, new):
    """Appends to the file that the watermark knows, and to a new one, which is returned."""
    files = node.root / "var/lib/redis/appendonlydir"
    for name, more in (
        ("2.incr.aof", old),
        ("3.incr.aof", new.replace(b"late", b"last")),
        ("manifest", b"file appendonly.aof.3.incr.aof seq 3 type i\n"),
    ):
        with open(files / f"appendonly.aof.{name}", "ab") as file:
            file.write(more)
        shutil.chown(file.name, "redis", "redis")
    add_watermark(node, " aof-files=2 tentative=1")
    return files / "appendonly.aof.3.incr.aof"


def test_a_repair_leaves_hard_links_whole(boot, directory, until):
    node = boot("durable/n1")
    link = node.root / "var/lib/redis/kept"
    link.hardlink_to(begin_rewrite(node, b"", WRITES))
    _, password = start_redis(node, directory, until, True)
    assert node.call("EXISTS", "last", password=password) == ["0"]
    assert link.stat().st_size == len(WRITES)


def test_a_start_fails_until_the_repair_succeeds(boot, directory, until):
    node = boot("durable/n1")
    last = begin_rewrite(node, b"", WRITES)
    last.chmod(0o400)
    agent = node.agent("redis", down_after=LONG_DOWN_AFTER, synchronous=True)
    agent.extra = clone_environment(directory)
    for _ in range(2):
        assert "cannot repair the AOF" in agent.must("start", ocf.ERR_GENERIC).log
    last.chmod(0o600)
    agent.must("start")
    assert watermark_found(node) == RETRACTED.split() and last.stat().st_size == 0


@pytest.mark.parametrize("writes", [b"", WRITES], ids=["untouched", "promoted-by-hand"])
def test_a_skipped_aof_returns(boot, directory, until, writes):
    node = boot("durable/n1")
    files = node.root / "var/lib/redis/appendonlydir"
    (files / "appendonly.aof.manifest").rename(files / "appendonly.aof.manifest.skipped")
    for name, contents in (
        ("empty.base.aof", b""),
        ("empty.incr.aof", writes),
        ("appendonly.aof.manifest", b"file empty.base.aof seq 2 type b\nfile empty.incr.aof seq 2 type i\n"),
    ):
        (files / name).write_bytes(contents)
        shutil.chown(files / name, "redis", "redis")
    _, password = start_redis(node, directory, until, True)
    assert "watermark-loaded=1" in watermark_found(node)
    assert node.call("MGET", *KEYS, password=password) == list(KEYS.values())
    assert b"".join(path.read_bytes() for path in files.glob("empty.*")) == writes


def test_a_file_that_the_agent_has_synced_needs_no_watermark(boot, directory, until):
    node = boot("durable/n1")
    begin_rewrite(node, WRITES, WRITES)
    data = node.root / "var/lib/redis-ha/redis/redis/data"
    data.write_text(re.sub("extent=.*", f"extent=2 3 {6220 + 2 * len(WRITES)}", data.read_text()))
    _, password = start_redis(node, directory, until, True)
    assert node.call("EXISTS", "last", password=password) == ["1"]


@pytest.mark.parametrize(
    "old, new, found",
    [
        pytest.param(WRITES + WRITES[:40], b"", "watermark-offset=9000 watermark-loaded=1", id="torn"),
        pytest.param(WRITES[:40], WRITES, RETRACTED, id="torn-earlier"),
        pytest.param(b"", WRITES, RETRACTED, id="gap"),
    ],
)
def test_a_power_failure_at_the_start_of_a_rewrite_loses_nothing(boot, directory, until, old, new, found):
    """The server has begun a new file, and nobody has synced the old one yet."""
    node = boot("durable/n1")
    begin_rewrite(node, old, new)
    _, password = start_redis(node, directory, until, True)
    assert watermark_found(node) == found.split()
    assert node.call("MGET", *KEYS, password=password) == list(KEYS.values())
    assert node.call("EXISTS", "last", password=password) == ["0"]


def test_sentinel_keeps_its_identity(boot):
    node = boot("fast/n1")
    identity = node.root / "var/lib/redis-ha/sentinel/sentinel/identity"
    identifier, password, key, _, *peer_keys = identity.read_text().split()
    node.agent("sentinel").must("start")

    assert node.call("-p", "26379", "--user", "redis-ha", "SENTINEL", "MYID", password=password) == [identifier]
    for peer_key in peer_keys:
        assert node.call("-p", "26379", "AUTH", "redis-ha-sentinels", peer_key.lstrip(">")) == ["OK"]
    assert identity.read_text().split()[:3] == [identifier, password, key]

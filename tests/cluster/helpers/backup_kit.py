# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster for the tests of `backup` and `restore`, with a small data disk on each node.

Each test starts with n1 as the primary. The key `state` is "good" in a backup, and "modified"
afterwards.
"""

import subprocess
from contextlib import contextmanager
from types import SimpleNamespace

from cluster.helpers.example import REDIS
from cluster.helpers.harness import Cluster
from cluster.helpers.setup_steps import run_setup
from documents import commands
from valkey import SERVER, named

NODES = ("n1", "n2", "n3")
DATA, BACKUPS, CONF = "/var/lib/redis", named("/var/backups/redis"), "/etc/redis/redis.conf"
LONG = 400  # seconds
FILL = (
    "for i = 1, ARGV[1] do local parts = {} for j = 1, 25 do"
    " parts[j] = redis.sha1hex(ARGV[2] .. i .. ':' .. j) end"
    " redis.call('SET', 'key:' .. i, table.concat(parts)) end return 1"
)
# This script loads the RDB file $1 into a private server, and prints the reply to a command.
QUERY_FILE = """set -e
d=$(mktemp -d); cp "$1" $d/dump.rdb; shift
redis-server --port 0 --unixsocket $d/s --dir $d --save '' >/dev/null &
trap 'kill -9 $!; rm -r $d' EXIT
until redis-cli -s $d/s PING 2>/dev/null | grep -q PONG; do kill -0 $!; sleep 0.05; done
redis-cli -s $d/s "$@"
"""


def show(name, args, result):
    print(f"{name}# {' '.join(args)}\n{result.stdout}{result.stderr or ''}exit code {result.returncode}")
    return result


class BackupCluster(Cluster):
    writes_port, reads_port = REDIS, None
    clones = ("redis-clone", "haproxy-clone")

    def command(self, name, *args, answer="restore\n"):
        result = self.node(name).run(["redis-ha", *args], input=answer, check=False, timeout=LONG)
        return show(name, args, result)

    def command_with_fault(self, name, args, step, inject, hangup="default"):
        """Freezes the command when it prints `step`, and calls inject(PID) before it continues.

        `hangup` is the inherited handling of SIGHUP: "default" or "ignore".
        """
        node = self.node(name)
        script = f'echo $$; exec env --{hangup}-signal=HUP redis-ha "$@"'
        process = node.popen(
            ["sh", "-c", script, "sh", *args],
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        # A shell that is already running sends the signal sooner than a new process could.
        with process, node.popen(["sh"], stdin=subprocess.PIPE, text=True) as shell:
            pid, output = process.stdout.readline().strip(), ""
            process.stdin.write("restore\n")
            process.stdin.close()
            for line in process.stdout:
                output += line
                if step in line:
                    shell.stdin.write(f"kill -STOP {pid}\n")
                    shell.communicate()
                    try:
                        inject(pid)
                    finally:
                        node.run(["kill", "-CONT", pid], check=False)
                    break
            output += process.stdout.read()
        assert step in output, output
        return show(name, args, subprocess.CompletedProcess(args, process.returncode, output))

    def fill(self, count, salt=""):
        """Writes keys of 1 kB that hardly compress."""
        self.via_vip_retrying("EVAL", FILL, 0, count, salt)
        self.wait_replicated()

    def set_state(self, value):
        self.via_vip_retrying("SET", "state", value)
        self.wait_replicated()

    def states(self):
        return [self.redis(name, "GET", "state") for name in NODES]

    def files(self, name, directory=BACKUPS):
        return self.node(name).run(["ls", "-A", directory], check=False).stdout.split()

    def make_backup(self, name="n1"):
        self.set_state("good")
        assert self.command(name, "backup", BACKUPS).returncode == 0
        self.set_state("modified")
        return f"{BACKUPS}/{self.files(name)[-1]}"

    def preserved_files(self, name):
        return self.node(name).output(f"find {DATA} -path '*/before-restore*' -name '*.rdb'").split()

    def query_file(self, name, path, *args):
        return self.node(name).output(["sh", "-c", QUERY_FILE, "sh", path, *args])

    def preserved_values(self, name, key="state"):
        return [self.query_file(name, path, "GET", key) for path in self.preserved_files(name)]

    def settings(self):
        """Returns each server's settings, except those that change with its role."""
        found = {}
        for name in NODES:
            args = self.redis(name, "CONFIG", "GET", "*").split("\n")
            pairs = dict(zip(args[::2], args[1::2]))
            found[name] = {
                key: value for key, value in pairs.items() if value and "slave" not in key and "replica" not in key
            }
        return found

    def fill_disk(self, name, directory=DATA):
        self.node(name).run(f"cat /dev/zero >{directory}/filler", check=False)

    def expire_constraint(self):
        """Deletes the constraint of a killed command, which would take a minute to expire."""
        self.node("n1").run(["cibadmin", "--delete", "--xpath", "//rsc_location[@id='redis-restart']"])

    @contextmanager
    def configured_with(self, lines, names=NODES):
        """Appends lines to redis.conf. They take effect at the next start."""
        before = {name: self.node(name).read(CONF) for name in names}
        for name in names:
            self.node(name).write(CONF, f"{before[name]}\n{lines}\n", 0o640, "root:redis")
        try:
            yield
        finally:
            for name in names:
                self.node(name).write(CONF, before[name], 0o640, "root:redis")

    def reset(self):
        self.lab.clear()
        for node in self.lab.nodes:
            node.run(
                f"umount {BACKUPS}; rm -rf {BACKUPS} {DATA}/filler {DATA}/before-restore*"
                f" /run/redis-ha/redis/redis/crashes; mount -o remount,size=64m {DATA}"
            )
        self.node("n1").run(["crm_resource", "--cleanup"])
        self.wait_healthy()
        self.settle()
        if self.promoted() != "n1":
            assert self.command("n1", "switchover", "n1").returncode == 0
        self.via_vip_retrying("FLUSHALL")
        self.fill(200)
        self.wait(lambda: self.node("n1").output("redis-ha"), 90, "the cluster is OK")


def assert_round_trip(cluster):
    """Backs up and restores any cluster whose nodes are n1 to n3."""
    cluster.wait_healthy()
    cluster.via_vip_retrying("SET", "state", "good")
    cluster.wait_replicated()
    node = cluster.node("n1")
    node.run(["redis-ha", "backup", BACKUPS], timeout=LONG)
    cluster.via_vip_retrying("SET", "state", "modified")
    output = node.output(f"redis-ha restore {BACKUPS}/*.rdb", input="restore\n", timeout=LONG)
    assert "not verified" not in output
    assert [cluster.redis(name, "GET", "state") for name in NODES] == ["good"] * 3
    cluster.wait_healthy()
    cluster.cleanup()


def deploy_backup_cluster(lab):
    (command,) = commands("docs/setup.md", "With HAProxy")
    for node in lab.nodes:
        node.run(
            f"mkdir -p {DATA}; mount -t tmpfs -o size=64m,mode=750,uid=$(id -u {SERVER}),"
            f"gid=$(id -g {SERVER}) tmpfs {DATA}"
        )
    setup = run_setup(lab, command, reuses_result=True)
    return BackupCluster(lab, SimpleNamespace(vip=setup.address, password=setup.password))

# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes and the client: running commands, controlling power, and injecting network faults.

A command is a list of arguments, or a string for the shell. On a node, it runs in a clean
environment, and is killed when its caller exits or the node is powered off. On the client, it is
killed when the lab is removed.
"""

import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from xml.etree import ElementTree

from compiler import shared_library
from valkey import SERVER, named

from . import data_disk, frost, kernel, launch, memory
from .errors import LabError
from .init import ENVIRONMENT

RUN_TIMEOUT = 60.0
ENTER = Path(__file__).with_name("enter.py")
SLOW_FSYNC_SOURCE, SLOW_FSYNC = Path(__file__).with_name("slow_fsync.c"), "/usr/lib/lab-slow-fsync.so"


class Member:
    """The base class of Node and Client."""

    name = address = pid = None

    def command(self, cmd):
        """Returns the host command line that runs a short-lived `cmd` here with little overhead."""
        raise NotImplementedError

    def lasting_command(self, cmd):
        """Like command(), for a long-lived program that may be stopped and must receive our signals."""
        return self.command(cmd)

    def environment(self, env=None):
        inherited = {k: os.environ[k] for k in ("TERM",) if k in os.environ}
        return dict(ENVIRONMENT, **inherited, **(env or {}))

    def run(self, cmd, input=None, check=True, timeout=RUN_TIMEOUT, env=None):
        """Runs a command to completion, and returns a CompletedProcess with text output.

        With `check`, a non-zero exit code raises a LabError that quotes the last line of output.
        Its traceback shows all of it.
        """
        try:
            result = subprocess.run(
                self.command(cmd),
                input=input,
                timeout=timeout,
                text=True,
                errors="replace",
                env=self.environment(env),
                stdin=subprocess.DEVNULL if input is None else None,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
            )
        except subprocess.TimeoutExpired:
            raise LabError(f"{self.name}: timed out after {timeout:g} s: {_format_command(cmd)}") from None
        if check and result.returncode != 0:
            lines = (result.stderr.strip() or result.stdout.strip()).splitlines()
            error = LabError(
                f"{self.name}: {_format_command(cmd)}: exit {result.returncode}:"
                f" {lines[-1] if lines else 'no output'}"
            )
            error.add_note(result.stdout + result.stderr)
            raise error
        return result

    def output(self, cmd, **options):
        """Runs a command that must succeed, and returns its output without trailing newlines."""
        return self.run(cmd, **options).stdout.rstrip("\n")

    def popen(self, cmd, env=None, **options):
        """Starts a command here, and returns its subprocess.Popen."""
        return subprocess.Popen(self.lasting_command(cmd), env=self.environment(env), **options)

    @contextmanager
    def network(self):
        """The sockets that the calling thread creates in this context are this member's for good."""
        with open("/proc/thread-self/ns/net") as own, open(f"/proc/{self.pid}/ns/net") as members:
            kernel.setns(members)
            try:
                yield
            finally:
                kernel.setns(own)


class Client(Member):
    """A host outside the cluster. It can connect to every node, and shares the host's files and PIDs."""

    name = "client"

    def __init__(self, lab, config):
        self.lab, self.address = lab, config["client"]
        self.mark = launch.mark(config)

    @property
    def pid(self):
        """The host PID of a process in the client's namespaces."""
        return self.lab.state_dir.require_state()["client"]

    def command(self, cmd):
        return ["nsenter", "-t", str(self.pid), "-n", "-m", "-u", f"--wdns={os.getcwd()}", "--", *_argv(cmd)]

    def environment(self, env=None):
        """Returns the caller's environment, plus the mark by which `lab down` finds the process."""
        key, _, value = self.mark.partition("=")
        return dict(os.environ, **(env or {}), **{key: value})


class Node(Member):
    """A cluster node."""

    def __init__(self, lab, config, name):
        self.lab, self.name, self.address = lab, name, config["nodes"][name]
        self.is_proxy = name in config["proxies"]
        self.home = lab.state_dir.node(name)
        self.log_dir = self.home / "log"

    def __repr__(self):
        return f"Node({self.name})"

    @property
    def pid(self):
        """The host PID of the node's init, or None if the node is off."""
        return self.lab.state_dir.require_state()["nodes"][self.name]

    @property
    def is_on(self):
        return self.pid is not None

    def lasting_command(self, cmd):
        return [sys.executable, "-I", "-S", "-B", str(ENTER), str(self._require_pid()), *_argv(cmd)]

    def _require_pid(self):
        pid = self.pid
        if pid is None:
            raise LabError(f"{self.name} is switched off")
        return pid

    def command(self, cmd):
        return [
            "nsenter",
            "-t",
            str(self._require_pid()),
            "-m",
            "-u",
            "-i",
            "-n",
            "-p",
            "--",
            "setpriv",
            "--pdeathsig",
            "KILL",
            *_argv(cmd),
        ]

    def start_daemon(self, cmd):
        """Runs a command that leaves a daemon behind. Unlike with run(), a limit of the node's memory applies to it."""
        enter = ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"']
        prefix = [*enter, str(self._memory_group)] if self.lab.state_dir.config()["memory_group"] else []
        result = subprocess.run(
            prefix + self.command(cmd), env=self.environment(), capture_output=True, text=True, timeout=RUN_TIMEOUT
        )
        if result.returncode != 0:
            raise LabError(f"{self.name}: {_format_command(cmd)}: exit {result.returncode}: {result.stderr.strip()}")

    # Memory. These require the lab's option `memory_mb`.

    @property
    def _memory_group(self):
        return Path(self.lab.state_dir.config()["memory_group"], self.name)

    def limit_memory(self, megabytes):
        memory.set_limit(self._memory_group, megabytes)

    def exhausted_memory(self, pid):
        """Returns a context in which that process of the node waits for memory once it has taken 16 MB more."""
        group = self._memory_group
        for outer in (group / "cgroup.procs").read_text().split():
            with suppress(FileNotFoundError, ProcessLookupError):
                if re.search(rf"^NSpid:.*\t{pid}$", Path(f"/proc/{outer}/status").read_text(), re.M):
                    return memory.exhausted(group, outer)
        raise LabError(f"{self.name} has no process {pid}")

    def memory_used(self):
        """Returns the megabytes that the kernel cannot reclaim."""
        return memory.used_megabytes(self._memory_group)

    def oom_kills(self):
        return memory.oom_kills(self._memory_group)

    # Power and cluster services

    def power_off(self):
        """Simulates a power failure, and returns when all processes of the node have exited."""
        self.lab.state_dir.call(2 * data_disk.COPY_TIMEOUT, do="power", node=self.name, to="off")

    def power_on(self):
        """Boots from the same disk. Returns when PID 1 is running, before the cluster has started."""
        self.lab.state_dir.call(do="power", node=self.name, to="on")

    def freeze(self):
        """Pauses the node like a virtual machine: its processes stop, and it answers no packet, not
        even the client's. Its clocks keep running.
        """
        self.lab.state_dir.call(do="freeze", node=self.name, frozen=True)

    def thaw(self):
        """Resumes a frozen node. This has no effect if the node was fenced meanwhile."""
        self.lab.state_dir.call(do="freeze", node=self.name, frozen=False)

    def upgrade(self, *systems):
        """Replaces /usr of a node that is off with that of the given root directories, the first on
        top.
        """
        self.lab.state_dir.call(do="upgrade", node=self.name, systems=[str(system) for system in systems])

    def erase(self):
        """Gives a node that is off a new disk, like that of its first boot. Its logs are kept."""
        self.lab.state_dir.call(do="erase", node=self.name)

    def wait_booted(self):
        """Waits until systemd has started the enabled units. It requires the lab's option `systemd`."""
        self.lab.wait(
            lambda: self.run(["systemctl", "is-active", "multi-user.target"]), RUN_TIMEOUT, f"{self.name} has booted"
        )

    def cluster_stop(self, deadline=60.0):
        """Stops Pacemaker and then corosync cleanly, and returns when both have exited."""
        self.run(["systemctl", "stop", "corosync"], timeout=deadline)

    def cluster_start(self, deadline=30.0):
        """Starts corosync and then Pacemaker. Use lab.wait_online() to wait for the node to join."""
        self.run(["systemctl", "start", "pacemaker"], timeout=deadline)

    # Network faults between this node and the others. The client is not affected.

    def cut(self):
        """Partitions the node from the others until lab.heal(). It cannot fence them meanwhile."""
        self.lab.cut(self.name)

    def drop(self, port):
        """Blocks a TCP port in both directions between this node and the others, until lab.clear()."""
        self.lab.state_dir.call(do="fault", nodes=[self.name], port=int(port))

    # Disks

    def delay_fsync(self, milliseconds, megabytes_per_s=0):
        """Adds a delay to each sync of the programs that have started since the first call. It survives a reboot."""
        self.write("/etc/lab-fsync-delay", f"{round(milliseconds * 1000)} {megabytes_per_s}")
        if not self.on_disk(SLOW_FSYNC).exists():
            shared_library(self.on_disk(SLOW_FSYNC), SLOW_FSYNC_SOURCE)
            self.write("/etc/ld.so.preload", f"{SLOW_FSYNC}\n")

    @contextmanager
    def disks_stalled(self, *directories):
        """No write reaches the disks of these directories (default: all) until the context ends or the node loses power.

        The lab must have data_disks="stallable".
        """
        with ExitStack() as stalls:
            for directory in map(named, directories or data_disk.directories(SERVER)):
                stalls.enter_context(frost.frozen(data_disk.storage_of(self.on_disk(""), directory)))
            yield

    # Files and cluster status

    def write(self, path, text, mode=0o644, owner="root:root"):
        """Writes a file on the node atomically, because a monitor may read it at any time."""
        self.run(
            [
                "sh",
                "-c",
                'umask 077; mkdir -p "$(dirname "$1")" && cat >"$1.new" && chown "$3" "$1.new"'
                ' && chmod "$2" "$1.new" && mv -f "$1.new" "$1"',
                "sh",
                str(path),
                f"{mode:o}",
                owner,
            ],
            input=named(text),
        )

    def read(self, path):
        return self.run(["cat", str(path)]).stdout

    def on_disk(self, path):
        """Returns the host's path to a file under the node's /usr, /etc or /var, even if the node is off."""
        state_dir = self.lab.state_dir
        return Path(f"/proc/{state_dir.require_state()['pid']}/root{state_dir.path}/disks/{self.name}/root{path}")

    def crm_mon(self):
        """Returns crm_mon's XML on this node as an element. Raises LabError if Pacemaker is not
        available.
        """
        return ElementTree.fromstring(self.run(["crm_mon", "-1", "--output-as=xml"], timeout=30).stdout)

    def dc(self):
        """Returns the name of the DC as this node sees it, or None during an election."""
        dc = self.crm_mon().find("summary/current_dc")
        return None if dc is None else dc.get("name")

    def online(self):
        """Returns the sorted names of the online nodes in this node's partition, or [] without quorum."""
        status = self.crm_mon()
        dc = status.find("summary/current_dc")
        if dc is None or dc.get("with_quorum") != "true":
            return []
        return sorted(
            n.get("name")
            for n in status.iterfind("nodes/node")
            if n.get("online") == "true" and n.get("pending") == "false" and n.get("unclean") == "false"
        )


def _argv(cmd):
    return [named(str(part)) for part in (["sh", "-c", cmd] if isinstance(cmd, str) else cmd)]


def _format_command(cmd):
    return cmd if isinstance(cmd, str) else " ".join(map(str, cmd))


def copy_logs(node, target):
    """Copies the logs of a node to `target`. This also works if the node is off."""
    shutil.copytree(node.log_dir, Path(target), dirs_exist_ok=True, symlinks=True, ignore_dangling_symlinks=True)

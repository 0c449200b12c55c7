# SPDX-License-Identifier: GPL-2.0-or-later
"""The lab daemon's model of a node: a disk, a network link and a power switch.

A running node is a process tree under its own PID 1. To power it off, the link is removed first, so
that the other nodes see no connections close. Then PID 1 is killed, and the kernel removes the
other processes and the mounts.
"""

import json
import os
import re
import select
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from . import kernel, switch
from .errors import LabError
from .init import ENVIRONMENT
from .state import CLIENT

PROGRAM = Path(__file__).with_name("lab")
NAMESPACES = ["--mount", "--uts", "--net", "--ipc", "--pid"]
CLIENT_NAMESPACES = ["--mount", "--uts", "--net"]
BOOT_TIMEOUT, KILL_TIMEOUT = 15.0, 10.0


def python(*arguments):
    """Returns the command line that runs `lab`, isolated from the caller's Python environment."""
    return [sys.executable, "-I", "-S", "-B", str(PROGRAM), *arguments]


class Machine:
    """One node, or the client."""

    def __init__(self, state_dir, name, number, routed_address):
        self.state_dir, self.name, self.number = state_dir, name, number
        self.routed_address = routed_address  # None if it is connected to the switch
        self.home = state_dir.node(name)
        self.lock = threading.RLock()
        self.process = None
        self.pid = None
        self.data_disks = []
        self.power_changes = 0  # Lets a delayed power-on detect that a later request superseded it

    @property
    def is_on(self):
        return self.process is not None and self.process.poll() is None

    def power_on(self):
        with self.lock:
            self.power_changes += 1
            if self.is_on:
                return
            switch.unplug(self.name)
            namespaces = CLIENT_NAMESPACES if self.name == CLIENT else NAMESPACES
            with open(self.home / "log" / "init.out", "ab") as log:
                self.process = subprocess.Popen(
                    [
                        "unshare",
                        *namespaces,
                        "--fork",
                        "--kill-child",
                        "--",
                        *python("_init", self.state_dir.name, self.name),
                    ],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=log,
                    env=ENVIRONMENT,
                    cwd="/",
                )
            try:
                self._boot(time.monotonic() + BOOT_TIMEOUT)
            except (LabError, OSError):
                self.process.kill()
                self.process.wait(KILL_TIMEOUT)
                self.process = None
                raise

    def _boot(self, deadline):
        self.pid = self._expect("pid", deadline)
        switch.plug(self.name, self.number, self.pid, self.routed_address)
        self.process.stdin.write(b"connected\n")
        self.process.stdin.close()
        self._expect("booted", deadline)
        self.process.stdout.close()

    def _expect(self, key, deadline):
        """Reads the next message from the node's init, and returns its value for `key`."""
        ready, _, _ = select.select([self.process.stdout], [], [], max(0, deadline - time.monotonic()))
        if not ready:
            raise LabError(f"{self.name} did not boot within {BOOT_TIMEOUT:g} s;" f" see {self.home}/log/init.out")
        line = self.process.stdout.readline()
        message = json.loads(line) if line else {"error": f"its init exited; see {self.home}/log/init.out"}
        if key not in message:
            raise LabError(f"{self.name} did not boot: {message.get('error', message)}")
        return message[key]

    def power_off(self):
        """Powers the node off, and returns when all its processes have exited."""
        with self.lock:
            self.power_changes += 1
            switch.unplug(self.name)
            if not self.is_on:
                return
            os.kill(kernel.pid_seen_by_parent_namespace(self.pid), signal.SIGKILL)
            for disk in self.data_disks:
                disk.end_stall()
            try:
                self.process.wait(KILL_TIMEOUT)
            except subprocess.TimeoutExpired:
                raise LabError(f"{self.name}: a process could not be killed; see ps on the host") from None
            self.process, self.pid = None, None
            for disk in self.data_disks:
                disk.lose_power()

    def signal_all(self, name):
        """Sends a signal to all processes of the node except its PID 1."""
        switch.call(["nsenter", "-t", str(self.pid), "-p", "--", "sh", "-c", f"kill -s {name} -- -1 || true"])

    def _query(self, *command):
        """Returns the output of a command on this node, or "" if it does not respond."""
        if not self.is_on:
            return ""
        try:
            enter = ["nsenter", "-t", str(self.pid), "-m", "-i", "-n", "-p", "--"]
            return subprocess.run([*enter, *command], capture_output=True, text=True, timeout=2).stdout
        except (subprocess.TimeoutExpired, OSError):
            return ""

    def is_fencing(self, name):
        """Returns true if Pacemaker on this node awaits the result of that node's fencing, and false if unknown."""
        return 'status="pending"' in self._query("stonith_admin", "--history", name, "--output-as=xml")

    def counts_as_member(self, address):
        """Returns true if corosync on this node has a member with this address, and false if unknown."""
        members = self._query("corosync-cmapctl", "runtime.members.")
        ids = re.findall(rf"members\.(\d+)\.ip .* ip\({re.escape(address)}\)", members)
        return any(f"members.{number}.status (str) = joined" in members for number in ids)

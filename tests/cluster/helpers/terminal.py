# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a command on a node with a pseudo-terminal, so that it can prompt for confirmation."""

import os
import pty
import re
import select
import time
from contextlib import suppress

from lab import LabError
from waits import PATIENCE

QUESTION = re.compile(r"Type (\S+) to give up its data: $|\[y/N\] *$|\(y/n\)\? *$|anything else to cancel: *$")
# The prompt of `redis-ha force-promote`. The group is the expected reply.
GIVE_UP = re.compile(r"Type (\S+) to give up its data: $")


class Terminal:
    """A command that is running on a pseudo-terminal. `text` holds all its output so far."""

    def __init__(self, node, command, timeout=90):
        self.text, self._read_up_to = "", 0
        self._deadline = time.monotonic() + max(timeout, PATIENCE)
        self._screen, terminal = pty.openpty()
        self._process = node.popen(command, stdin=terminal, stdout=terminal, stderr=terminal)
        os.close(terminal)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()
        os.close(self._screen)
        print(self.text)

    def expect(self, pattern):
        """Returns the next match in the command's output, or None if the command exits first."""
        while not (match := re.compile(pattern).search(self.text, self._read_up_to)):
            left = max(0, self._deadline - time.monotonic())
            if not select.select([self._screen], [], [], left)[0]:
                raise LabError(f"the command neither exited nor printed {pattern}:\n{self.text}")
            try:
                self.text += os.read(self._screen, 4096).decode().replace("\r", "")
            except OSError:  # Nothing has the terminal open any more.
                return None
        self._read_up_to = match.end()
        return match

    def type(self, line):
        os.write(self._screen, f"{line}\n".encode())

    def wait(self):
        """Returns the exit code. Any further prompt reads end-of-file."""
        with suppress(OSError):
            os.write(self._screen, b"\x04")
        self.expect("(?!)")
        return self._process.wait(10)


def confirm_all(node, command):
    """Confirms every data loss prompt. Returns the exit code, the output and the node names entered."""
    names = []
    with Terminal(node, command) as terminal:
        while question := terminal.expect(GIVE_UP):
            names.append(question[1])
            terminal.type(question[1])
        return terminal.wait(), terminal.text, names


def run_as_printed(cluster, commands, name="n2"):
    """Runs the commands on a terminal, and confirms every prompt. Returns their output."""
    output = ""
    for command in commands:
        print(f"root@{name}:~# {command}")
        with Terminal(cluster.node(name), command) as terminal:
            while question := terminal.expect(QUESTION):
                terminal.type(question[1] or "y")
            assert terminal.wait() == 0, terminal.text
        output += terminal.text
    return output

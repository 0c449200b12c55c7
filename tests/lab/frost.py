# SPDX-License-Identifier: GPL-2.0-or-later
"""Simulates a hung disk: `with frozen(DIRECTORY)` freezes its file system with FIFREEZE.

The file system must be on a loop device. Processes that wait for it cannot be killed, so a separate
process thaws it when the context ends, when the test is killed, or after five minutes.
"""

import errno
import fcntl
import os
import select
import signal
import subprocess
import sys
from contextlib import contextmanager

FREEZE, THAW = 0xC0045877, 0xC0045878  # From linux/fs.h
LOOP = 7  # Major number of loop devices
MAX_SECONDS = 300.0


@contextmanager
def frozen(directory):
    command = [sys.executable, "-I", "-S", "-B", __file__, str(directory)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as helper:
        if helper.stdout.readline() != b"frozen\n":
            raise OSError(f"{directory} could not be frozen")
        try:
            yield
        finally:
            helper.stdin.close()
            helper.wait()


def thaw(directory):
    """Thaws a file system, unless it is not frozen."""
    handle = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.ioctl(handle, THAW, 0)
    except OSError as failure:
        if failure.errno != errno.EINVAL:
            raise
    finally:
        os.close(handle)


def freeze_until_eof(directory):
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    handle = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    if os.major(os.fstat(handle).st_dev) != LOOP:
        sys.exit(f"{directory}: expected a directory on a loop device")
    fcntl.ioctl(handle, FREEZE, 0)
    try:
        os.write(1, b"frozen\n")
        select.select([0], [], [], MAX_SECONDS)
    finally:
        thaw(f"/proc/self/fd/{handle}")


if __name__ == "__main__":
    freeze_until_eof(sys.argv[1])

# SPDX-License-Identifier: GPL-2.0-or-later
"""Linux system calls and process information that Python's standard library lacks.

mount(2) is called directly because mount(8) in util-linux 2.39 and later rejects options of more
than 255 characters, which the lower directories of an overlay easily exceed. A process is
identified by its PID and start time, so a reused PID is never mistaken for it.
"""

import ctypes
import errno
import os
import select
import signal
import time
from pathlib import Path

MS_RDONLY, MS_NOSUID, MS_NODEV, MS_NOEXEC = 1, 2, 4, 8
MS_REMOUNT, MS_BIND, MS_MOVE, MS_REC = 32, 4096, 8192, 16384
MS_SLAVE, CLONE_NEWNS, CLONE_NEWCGROUP = 1 << 19, 1 << 17, 1 << 25
UNMOUNT_TIMEOUT = 5  # Seconds

_libc = ctypes.CDLL(None, use_errno=True)


def mount(source, target, fstype=None, flags=0, options=None):
    """Calls mount(2). Raises an OSError that names the target on failure."""
    args = [None if a is None else os.fsencode(a) for a in (source, target, fstype)]
    data = None if options is None else os.fsencode(options)
    if _libc.mount(*args, ctypes.c_ulong(flags), data) != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"mount {fstype or 'bind'}: {os.strerror(code)}", str(target))


def bind(source, target):
    """Bind-mounts `source` at `target`, recursively."""
    mount(source, target, flags=MS_BIND | MS_REC)


def make_read_only(mount_point):
    """Affects only this mount, and not the file system."""
    mount(None, mount_point, flags=MS_REMOUNT | MS_BIND | MS_RDONLY)


def unshare(flags):
    if _libc.unshare(flags) != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"unshare: {os.strerror(code)}")


def setns(file):
    """Moves the calling thread into the namespace of an open file."""
    if _libc.setns(file.fileno(), 0) != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"setns: {os.strerror(code)}")


def hide(directory):
    """Makes a directory appear empty to this process and its future children, and to no others."""
    unshare(CLONE_NEWNS)
    mount(None, "/", flags=MS_SLAVE | MS_REC)
    mount("none", directory, "tmpfs", MS_RDONLY)


def unmount(target):
    """A child that another thread has just forked keeps our closed descriptors until its exec."""
    end = time.monotonic() + UNMOUNT_TIMEOUT
    while _libc.umount2(os.fsencode(target), 0) != 0:
        code = ctypes.get_errno()
        if code != errno.EBUSY or time.monotonic() > end:
            raise OSError(code, f"unmount: {os.strerror(code)}", str(target))
        time.sleep(0.01)


def pid_seen_by_host():
    """Returns our PID according to the mounted /proc, which is the host's until we mount our own."""
    return int(os.readlink("/proc/self"))


def pid_seen_by_parent_namespace(pid):
    """Returns the PID that the init process of a namespace has in the parent namespace."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("NSpid:"):
            return int(line.split()[-2])
    raise ProcessLookupError(f"no NSpid of process {pid}")


def start_time(pid):
    """Returns the start time of a process in clock ticks since boot, or None if it is not running."""
    try:
        text = Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return None
    fields = text.rpartition(")")[2].split()
    return None if fields[0] in "ZX" else int(fields[19])


def is_running(pid, started):
    """Returns true if the process with this PID and start time is running and is not a zombie."""
    return started is not None and start_time(pid) == started


def kill_and_wait(pid, started, deadline=10.0):
    """Kills the process with this PID and start time. Returns false if it outlives `deadline` seconds."""
    try:
        handle = os.pidfd_open(pid)
    except ProcessLookupError:
        return True
    try:
        if not is_running(pid, started):
            return True
        signal.pidfd_send_signal(handle, signal.SIGKILL)
        waiter = select.poll()
        waiter.register(handle, select.POLLIN)
        return bool(waiter.poll(deadline * 1000))
    except ProcessLookupError:
        return True
    finally:
        os.close(handle)


def processes_marked(mark):
    """Returns (PID, start time) of every process that has `mark` in its environment."""
    found = []
    for entry in os.listdir("/proc"):
        if not entry.isdigit():
            continue
        try:
            environment = Path(f"/proc/{entry}/environ").read_bytes()
        except OSError:
            continue
        if os.fsencode(mark) in environment.split(b"\0"):
            found.append((int(entry), start_time(int(entry))))
    return found

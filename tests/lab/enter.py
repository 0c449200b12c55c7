# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a long-lived program in the namespaces of a node. It differs from nsenter in two ways.

First, nsenter stops itself when its child stops, and is never continued. A hang that a test causes
with SIGSTOP would outlast the SIGCONT, and the node could not be powered off, because a PID
namespace only ends once all its zombies are reaped. Second, this script forwards signals to the
child, and the child dies with it.

The script does not import the package, in order to start quickly.
"""

import ctypes
import os
import signal
import sys

PR_SET_PDEATHSIG = 1
NAMESPACES = ("uts", "ipc", "net", "pid", "mnt")
FORWARDED = (signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)


def main(pid, *argv):
    """Returns the program's exit code. If a signal killed the program, dies from the same signal."""
    libc = ctypes.CDLL(None, use_errno=True)
    os.get_exec_path()  # Imports a module for execvp() now, since the node may have another Python.
    for handle in [os.open(f"/proc/{pid}/ns/{name}", os.O_RDONLY | os.O_CLOEXEC) for name in NAMESPACES]:
        if libc.setns(handle, 0) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter the namespaces of process {pid}")
    signal.pthread_sigmask(signal.SIG_BLOCK, FORWARDED)
    child = os.fork()
    if child == 0:
        libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        _exec(argv)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The terminal also sends it to the child.
    for number in FORWARDED:
        signal.signal(number, lambda received, _: os.kill(child, received))
    signal.pthread_sigmask(signal.SIG_UNBLOCK, FORWARDED)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code < 0:
        if -code != signal.SIGKILL:
            signal.signal(-code, signal.SIG_DFL)
        os.kill(os.getpid(), -code)
    return code


def _exec(argv):
    signal.pthread_sigmask(signal.SIG_UNBLOCK, FORWARDED)
    # Python ignores SIGPIPE, and nohup SIGHUP. A program on a node inherits neither.
    for number in (signal.SIGPIPE, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)
    try:
        os.chdir("/")
        os.execvp(argv[0], argv)
    except OSError as failure:
        os.write(2, f"{argv[0]}: {failure.strerror}\n".encode())
        os._exit(127)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

# SPDX-License-Identifier: GPL-2.0-or-later
"""PID 1 of a node.

It mounts the node's file systems, starts and supervises the enabled services (see services.py),
reaps children, and writes syslog messages to /var/log/syslog. Until the node has booted, it
communicates with the lab daemon through standard input and output. With the option `systemd`, it
only mounts the file systems, and then executes systemd.
"""

import contextlib
import json
import os
import select
import shutil
import signal
import socket
import sys
import time
from pathlib import Path

from . import kernel, memory, switch, systemd
from .services import Services, datagrams
from .state import CLIENT, StateDir

ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/tmp",
    "LANG": "C.UTF-8",
}
DEVICES = ("null", "zero", "full", "random", "urandom", "tty")


def main(lab, name):
    """Boots the node `name`, or the client, of a lab. Returns only on failure."""
    state_dir = StateDir(lab)
    config = state_dir.config()
    _report(pid=kernel.pid_seen_by_host())
    try:
        if name == CLIENT:
            _build_client(state_dir)
        elif config["systemd"]:
            systemd.enter_cgroup(lab, name)
            _build_root(state_dir, name, _copy_device)
            systemd.confine()
        elif config["memory_group"]:
            memory.enter(Path(config["memory_group"], name), config["memory_mb"])
            _build_root(state_dir, name, _bind_device)
            memory.mount(Path(config["memory_group"], name))
            _make_run_directories()
        else:
            _build_root(state_dir, name, _bind_device)
            _make_run_directories()
        socket.sethostname(name)
        if sys.stdin.readline() != "connected\n":
            return 1
        switch.configure_inside(config["client"] if name == CLIENT else config["nodes"][name], config["routed"])
    except (OSError, switch.LabError) as failure:
        _report(error=str(failure))
        return 1
    if name == CLIENT:
        _report(booted=True)
        while True:
            signal.pause()
    if config["systemd"]:
        _report(booted=True)
        _close_pipes()
        systemd.execute()
    return Init().run()


def _report(**message):
    print(json.dumps(message), flush=True)


def _close_pipes():
    null = os.open("/dev/null", os.O_RDWR)
    os.dup2(null, 0)
    os.dup2(2, 1)


def _build_client(state_dir):
    kernel.bind(state_dir.path / "hosts", "/etc/hosts")


def _build_root(state_dir, name, add_device):
    home = state_dir.node(name)
    for part in ("usr", "etc", "var"):
        kernel.bind(state_dir.path / "disks" / name / "root" / part, f"/{part}")
    kernel.bind(home / "log", "/var/log")
    for part in ("dev", "run"):
        (home / part).mkdir(exist_ok=True)
        kernel.mount("tmpfs", home / part, "tmpfs", kernel.MS_NOSUID, "mode=755")
    _fill_dev(home / "dev", add_device)
    (home / "run" / "lab").mkdir()
    kernel.bind(home / "port", home / "run" / "lab")
    (home / "run" / "lock").mkdir()
    (home / "run" / "lock").chmod(0o1777)
    for part in ("dev", "run"):
        kernel.mount(home / part, f"/{part}", flags=kernel.MS_MOVE)
    kernel.mount("tmpfs", "/tmp", "tmpfs", kernel.MS_NOSUID | kernel.MS_NODEV, "mode=1777")
    restricted = kernel.MS_NOSUID | kernel.MS_NODEV | kernel.MS_NOEXEC
    kernel.mount("proc", "/proc", "proc", restricted)
    # No namespace covers these settings, so a node would change them for the host.
    kernel.bind("/proc/sys/vm", "/proc/sys/vm")
    kernel.make_read_only("/proc/sys/vm")
    kernel.mount("sysfs", "/sys", "sysfs", restricted | kernel.MS_RDONLY)


def _make_run_directories():
    """Creates the directories under /run that packages declare in tmpfiles.d(5), as systemd would."""
    for file in sorted(Path("/usr/lib/tmpfiles.d").glob("*.conf")):
        for line in file.read_text().splitlines():
            kind, path, mode, *owner = (line.split() + ["-"] * 5)[:5]
            if kind != "d" or not path.startswith("/run/"):
                continue
            Path(path).mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(LookupError):  # The user or group does not exist.
                shutil.chown(path, *("root" if name == "-" else name for name in owner))
            os.chmod(path, 0o755 if mode == "-" else int(mode, 8))


def _bind_device(source, target):
    target.touch()
    kernel.bind(source, target)


def _copy_device(source, target):
    """systemd may change the owner or mode of a device node, which must not affect the host."""
    status = source.stat()
    os.mknod(target, status.st_mode, status.st_rdev)
    target.chmod(0o666)


def _fill_dev(dev, add_device):
    """Populates /dev with harmless devices only. The host's disks and watchdog are not exposed."""
    for name in DEVICES:
        add_device(Path("/dev", name), dev / name)
    (dev / "pts").mkdir()
    kernel.bind("/dev/pts", dev / "pts")
    (dev / "shm").mkdir()
    kernel.mount("tmpfs", dev / "shm", "tmpfs", kernel.MS_NOSUID | kernel.MS_NODEV, "mode=1777")
    for name, target in (
        ("fd", "/proc/self/fd"),
        ("stdin", "fd/0"),
        ("stdout", "fd/1"),
        ("stderr", "fd/2"),
        ("ptmx", "pts/ptmx"),
    ):
        (dev / name).symlink_to(target)


class Init:
    """The main loop of PID 1. It never blocks on another process."""

    def __init__(self):
        self.services = Services(ENVIRONMENT, _log)
        self.syslog = datagrams("/dev/log", 0o666)
        self.syslog_file = open("/var/log/syslog", "ab", buffering=0)

    def run(self):
        wake = self._catch_children()
        _report(booted=True)
        _close_pipes()
        self.services.boot()
        poller = select.poll()
        for channel in (wake, self.syslog, self.services.notify, self.services.control):
            poller.register(channel, select.POLLIN)
        while True:
            self.services.advance()
            pause = self.services.pause()
            poller.poll(None if pause is None else pause * 1000 + 1)
            with contextlib.suppress(BlockingIOError):
                os.read(wake, 512)
            self._read_syslog()
            self.services.handle_notifications()
            self._reap()
            self.services.handle_requests()

    @staticmethod
    def _catch_children():
        wake, write_end = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.set_wakeup_fd(write_end, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        return wake

    def _read_syslog(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                line = self.syslog.recv(65536).rstrip(b"\0\n").partition(b">")[2]
                self.syslog_file.write(line + b"\n")

    def _reap(self):
        with contextlib.suppress(ChildProcessError):
            while True:
                pid, status = os.waitpid(-1, os.WNOHANG)
                if pid == 0:
                    return
                self.services.child_exited(pid, os.waitstatus_to_exitcode(status))


def _log(text):
    print(time.strftime("%F %T"), text, file=sys.stderr, flush=True)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Boots a node with the host's systemd as its PID 1, in place of the loop in init.py.

systemd assumes that it owns the machine, so it is confined as in a container. It gets a cgroup of
its own and its own device nodes. The host's directories and the kernel's global settings are
read-only, and the units that set up hardware are masked.
"""

import os
import uuid
from pathlib import Path

from . import kernel
from .errors import LabError

PROGRAM = "/lib/systemd/systemd"
UNITS = "usr/lib/systemd/system"
BOOT_TARGETS = ("sysinit", "sockets", "timers", "multi-user")
BOOT_UNITS = (
    "systemd-journald.service",
    "systemd-journald.socket",
    "systemd-journald-dev-log.socket",
    "systemd-journal-flush.service",
    "systemd-tmpfiles-setup.service",
    "dbus.service",
    "dbus.socket",
)
DROPPED_CAPABILITIES = "-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-audit_read"

# Generators would start the host's init scripts and mount its file systems.
ENVIRONMENT = {"container": "redis-ha-lab", "SYSTEMD_GENERATOR_PATH": "/nonexistent"}


def cgroup(lab):
    """Returns the directory of a lab's cgroup. Raises LabError if the host has no cgroup2."""
    for line in Path("/proc/self/mounts").read_text().splitlines():
        _, directory, kind, *_ = line.split()
        if kind == "cgroup2":
            return Path(directory, f"redis-ha-lab-{lab}")
    raise LabError("nodes with systemd require a mounted cgroup2 file system")


def remove_cgroup(directory):
    """Removes a cgroup and its children, if it exists. Their processes must have exited."""
    for parent, _, _ in os.walk(directory, topdown=False):
        os.rmdir(parent)


def prepare_disk(root):
    """Gives a new disk a machine ID, and masks the units that a node must not start."""
    (root / "etc/machine-id").write_text(uuid.uuid4().hex + "\n")
    wanted = {unit.name for target in BOOT_TARGETS for unit in (root / UNITS).glob(f"{target}.target.wants/*")}
    for name in wanted.difference(BOOT_UNITS):
        (root / "etc/systemd/system" / name).symlink_to("/dev/null")


def enter_cgroup(lab, name):
    """Moves this process to an empty cgroup, which becomes the root of its cgroup namespace."""
    directory = cgroup(lab) / name
    remove_cgroup(directory)
    directory.mkdir(parents=True)
    (directory / "cgroup.procs").write_text("0")
    kernel.unshare(kernel.CLONE_NEWCGROUP)


def confine():
    """Completes the mounts of a node, after which only its own files and network settings are writable."""
    kernel.mount("cgroup2", "/sys/fs/cgroup", "cgroup2")
    kernel.bind("/proc/sys/net", "/proc/sys/net")
    kernel.bind("/proc/sys", "/proc/sys")
    for directory in ("/proc/sys", "/"):
        kernel.make_read_only(directory)
    Path("/var/log/journal").mkdir(exist_ok=True)


def execute():
    """Replaces this process with systemd."""
    os.execvpe(
        "setpriv",
        [
            "setpriv",
            "--bounding-set",
            DROPPED_CAPABILITIES,
            PROGRAM,
            "--unit=multi-user.target",
            "--log-target=journal",
        ],
        {**os.environ, **ENVIRONMENT},
    )

# SPDX-License-Identifier: GPL-2.0-or-later
"""Gives each node a memory cgroup, in which the kernel's own OOM killer enforces a limit.

The cgroup has the node's PID 1 and all that it starts. Commands that a test runs on the node are outside of it, like an
operator's shell. It works with either version of cgroups.
"""

import re
from contextlib import contextmanager
from pathlib import Path

from . import kernel
from .errors import LabError

ROOT = Path("/sys/fs/cgroup")
LEGACY_ROOT = ROOT / "memory"


def group_for(lab):
    """Returns the directory of a lab's cgroup.

    In version 1, it is below the caller's, whose limit thus still applies. In version 2, a cgroup that has processes
    cannot limit its children.
    """
    name = f"redis-ha-lab-{lab}-memory"
    if own := re.search(r":memory:/(.*)", Path("/proc/self/cgroup").read_text()):
        return LEGACY_ROOT / own[1] / name
    if not (ROOT / "memory.stat").exists():
        raise LabError("a memory limit requires the memory controller of cgroups")
    return ROOT / name


def _is_v1(directory):
    return LEGACY_ROOT in directory.parents


def enter(directory, megabytes):
    """Moves this process to a node's cgroup. After a reboot, that keeps the limit that it had."""
    if not directory.exists():
        directory.parent.mkdir(exist_ok=True)
        if not _is_v1(directory):
            (directory.parent / "cgroup.subtree_control").write_text("+memory")
        directory.mkdir()
        set_limit(directory, megabytes)
    (directory / "cgroup.procs").write_text("0")


def set_limit(directory, megabytes):
    (directory / ("memory.limit_in_bytes" if _is_v1(directory) else "memory.max")).write_text(f"{megabytes}M")
    (directory / ("memory.swappiness" if _is_v1(directory) else "memory.swap.max")).write_text("0")


@contextmanager
def exhausted(directory, pid):
    """Makes a process wait for any further memory, in a cgroup of its own beside `directory`. It is not killed."""
    own = directory.with_name(f"{directory.name}-exhausted")
    limit, unlimited = ("memory.limit_in_bytes", "-1") if _is_v1(directory) else ("memory.high", "max")
    own.mkdir()
    try:
        if _is_v1(directory):
            (own / "memory.oom_control").write_text("1")
        (own / ("memory.swappiness" if _is_v1(directory) else "memory.swap.max")).write_text("0")
        (own / "cgroup.procs").write_text(str(pid))
        (own / limit).write_text("16M")
        yield
    finally:
        (own / limit).write_text(unlimited)
        for member in (own / "cgroup.procs").read_text().split():
            (directory / "cgroup.procs").write_text(member)
        own.rmdir()


def oom_kills(directory):
    text = (directory / ("memory.oom_control" if _is_v1(directory) else "memory.events")).read_text()
    return int(re.search(r"^oom_kill (\d+)", text, re.M)[1])


def used_megabytes(directory):
    """Returns the memory that the kernel cannot reclaim."""
    stat = dict(line.split() for line in (directory / "memory.stat").read_text().splitlines())
    return (int(stat["rss" if _is_v1(directory) else "anon"]) + int(stat["shmem"])) >> 20


def mount(directory):
    """Shows the hierarchy of a cgroup in the fresh /sys of a node, read-only."""
    if _is_v1(directory):
        kernel.mount("tmpfs", ROOT, "tmpfs")
        LEGACY_ROOT.mkdir()
        kernel.mount("cgroup", LEGACY_ROOT, "cgroup", options="memory")
    else:
        kernel.mount("cgroup2", ROOT, "cgroup2")
    kernel.make_read_only(LEGACY_ROOT if _is_v1(directory) else ROOT)

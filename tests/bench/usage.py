# SPDX-License-Identifier: GPL-2.0-or-later
"""Measures what the processes of a lab's nodes use, without starting a process on them."""

import os
import re
import socket
import struct
import time
from collections import Counter, defaultdict
from contextlib import suppress
from pathlib import Path

CPU, WAKE_UPS, THREADS, FORKS, DISK = "CPU, %", "wake-ups", "threads", "forks", "kB to disk"
COLUMNS = CPU, WAKE_UPS, THREADS, FORKS, DISK

# These are from linux/connector.h and linux/cn_proc.h.
NETLINK_CONNECTOR, CN_IDX_PROC, CN_VAL_PROC, PROC_CN_MCAST_LISTEN, PROC_EVENT_FORK, NLMSG_DONE = 11, 1, 1, 1, 1, 3
FORK_EVENT = struct.Struct("=36x I 12x 4x III")  # The kind, the parent's process, the child's thread and process


def measure(nodes, seconds):
    """Returns {program: {column: amount}}, for one node and one second.

    CPU time and disk writes include those of children that have exited, so pacemaker-execd stands for the
    monitors. Wake-ups are those of the threads that outlast the measurement.
    """
    programs = _programs(nodes)
    before = {pid: _counters(pid) for pid in programs}
    started = _count_new_tasks(seconds)
    usage = defaultdict(Counter)
    for pid, program in programs.items():
        after = _counters(pid)
        for key in after.keys() & before[pid].keys():
            usage[program][key[0]] += after[key] - before[pid][key]
        usage[program].update(started[pid])
    scale = seconds * len(nodes)
    return {program: {column: used[column] / scale for column in COLUMNS} for program, used in usage.items()}


def _programs(nodes):
    """Returns {process ID on the host: name} for all processes of the nodes."""
    namespaces = {os.readlink(f"/proc/{node.pid}/ns/pid") for node in nodes}
    programs = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.readlink(process / "ns/pid") in namespaces:
                programs[int(process.name)] = (process / "comm").read_text().strip()
    return programs


def _counters(pid):
    """Returns {(column, thread): amount so far}, which is empty if the process has exited."""
    process, counters = Path(f"/proc/{pid}"), {}
    with suppress(OSError):
        ticks = sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:15]))
        counters[CPU, None] = 100 * ticks / os.sysconf("SC_CLK_TCK")
        counters[DISK, None] = _field(process / "io", "write_bytes") / 1000
        for thread in (process / "task").iterdir():
            with suppress(OSError):
                counters[WAKE_UPS, thread.name] = _field(thread / "status", "voluntary_ctxt_switches")
    return counters


def _field(file, name):
    return int(re.search(rf"^{name}:\s+(\d+)", file.read_text(), re.M)[1])


def _count_new_tasks(seconds):
    """Waits, and returns {process ID: {THREADS and FORKS: count}}. The forks of a child count for its parent."""
    counts, ancestors = defaultdict(Counter), {}
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_CONNECTOR) as events:
        events.bind((0, CN_IDX_PROC))
        request = struct.pack("=IIIIHHI", CN_IDX_PROC, CN_VAL_PROC, 0, 0, 4, 0, PROC_CN_MCAST_LISTEN)
        events.send(struct.pack("=IHHII", 16 + len(request), NLMSG_DONE, 0, 0, 0) + request)
        events.settimeout(5)
        events.recv(256)  # Only the host's own namespaces get this acknowledgement, and the events.
        deadline = time.monotonic() + seconds
        with suppress(TimeoutError):
            while (left := deadline - time.monotonic()) > 0:
                events.settimeout(left)
                kind, parent, thread, process = FORK_EVENT.unpack_from(events.recv(256))
                if kind == PROC_EVENT_FORK and thread == process:
                    ancestors[process] = ancestors.get(parent, parent)
                if kind == PROC_EVENT_FORK:
                    counts[ancestors.get(process, process)][FORKS if thread == process else THREADS] += 1
    return counts

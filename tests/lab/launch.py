# SPDX-License-Identifier: GPL-2.0-or-later
"""Starts the daemon of a lab, and stops and removes labs."""

import contextlib
import json
import os
import select
import shutil
import subprocess
import time
import uuid

from . import kernel, state, systemd
from .errors import LabError
from .init import ENVIRONMENT
from .machine import python

PROGRAMS = ("ip", "nft", "unshare", "nsenter", "setpriv")
CLUSTER_PROGRAMS = ("corosync", "pacemakerd", "cibadmin", "crm_mon")
BOOT_TIMEOUT = 40.0


def require(bare):
    """Raises LabError unless we are root and all required programs are installed."""
    if os.geteuid() != 0:
        raise LabError("a lab requires root to create namespaces, mounts and links; use sudo")
    required = PROGRAMS if bare else PROGRAMS + CLUSTER_PROGRAMS
    missing = [p for p in required if not shutil.which(p, path=ENVIRONMENT["PATH"])]
    if missing:
        raise LabError(
            f"not installed: {', '.join(missing)} (Debian: apt install iproute2 nftables"
            f" util-linux corosync pacemaker)"
        )


def start(state_dir, settings, progress):
    """Reserves the lab's name and starts its daemon. Returns the process, whose stdin is the
    lifeline.

    Leftovers of an earlier lab with this name are removed first. It is an error if that lab is
    running.
    """
    if settings["systemd"]:
        systemd.cgroup(state_dir.name)  # Fails before anything has been created.
    with state.lock():
        if state_dir.state():
            raise LabError(f"lab '{state_dir.name}' is already running; stop it with: lab down --name {state_dir.name}")
        if state_dir.starter():
            raise LabError(f"lab '{state_dir.name}' is being started by process {state_dir.starter()}")
        down(state_dir)
        slot = state.free_slot()
        state_dir.path.mkdir(mode=0o700)
        state_dir.write(
            "config.json",
            dict(
                settings,
                slot=slot,
                name=state_dir.name,
                token=uuid.uuid4().hex,
                starter=[os.getpid(), kernel.start_time(os.getpid())],
                **_addresses(slot, settings),
            ),
        )
    process = _spawn(state_dir)
    try:
        _wait_ready(state_dir, process, progress, time.monotonic() + BOOT_TIMEOUT)
    except BaseException:
        stop(state_dir, process)
        raise
    return process


def _addresses(slot, settings):
    prefix = f"fd00:{slot}::" if settings["ipv6"] else f"10.{slot}.0."
    nodes = {
        f"n{i}": f"10.{slot}.{i}.{i}" if settings["routed"] else f"{prefix}{i}" for i in range(1, settings["count"] + 1)
    }
    return {"nodes": nodes, "client": f"{prefix}250"}


def _spawn(state_dir):
    with open(state_dir.log, "ab") as log:
        return subprocess.Popen(
            [
                "unshare",
                "--mount",
                "--net",
                "--pid",
                "--fork",
                "--kill-child",
                "--",
                *python("_daemon", state_dir.name),
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            env=ENVIRONMENT,
            cwd="/",
            start_new_session=True,
        )


def _wait_ready(state_dir, process, progress, deadline):
    """Passes on the daemon's progress messages until it is ready."""
    os.set_blocking(process.stdout.fileno(), False)
    while True:
        line = process.stdout.readline()
        if line is None or line == b"":
            if process.poll() is not None:
                raise LabError(f"the lab daemon exited; last log line: {_last_line(state_dir.log)}")
            left = deadline - time.monotonic()
            if left <= 0:
                raise LabError(f"the nodes were not up within {BOOT_TIMEOUT:g} s; see {state_dir.log}")
            select.select([process.stdout], [], [], left)
            continue
        message = json.loads(line)
        if "error" in message:
            raise LabError(message["error"])
        if "booted" in message:
            progress(f"{message['booted']} booted")
        if "ready" in message:
            return


def _last_line(path):
    lines = path.read_text(errors="replace").strip().splitlines() if path.exists() else []
    return lines[-1] if lines else "(empty)"


def detach(process):
    """Keeps the lab running after this process exits."""
    process.stdin.write(b"detach\n")
    process.stdin.close()
    process.stdout.close()
    process.returncode = 0  # Popen must not wait for it.


def stop(state_dir, process):
    """Stops a lab that we started by closing its lifeline, and waits for its PID 1 to exit."""
    for stream in (process.stdin, process.stdout):
        with contextlib.suppress(OSError):
            stream.close()
    try:
        process.wait(15)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait(5)
    with state.lock():
        down(state_dir)


def down(state_dir):
    """Kills all processes of a lab, and removes its state directory. The caller must hold the lock."""
    if not state_dir.path.exists():
        return
    _kill_clients(state_dir)
    found = state_dir.read("state.json")
    if found and not kernel.kill_and_wait(found["pid"], found["started"]):
        raise LabError(f"lab '{state_dir.name}': its daemon (pid {found['pid']}) could not be killed")
    if (state_dir.config() or {}).get("systemd"):
        systemd.remove_cgroup(systemd.cgroup(state_dir.name))
    if group := (state_dir.config() or {}).get("memory_group"):
        systemd.remove_cgroup(group)
    state.remove(state_dir)


def _kill_clients(state_dir):
    """Kills the client programs. They are not children of the lab, so they are found by their mark."""
    config = state_dir.config()
    if not config:
        return
    for pid, started in kernel.processes_marked(mark(config)):
        if pid != os.getpid():
            kernel.kill_and_wait(pid, started)


def mark(config):
    """Returns the environment entry that identifies the client programs of this lab."""
    return f"REDIS_HA_LAB={config['name']}:{config['token']}"

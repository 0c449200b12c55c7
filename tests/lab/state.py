# SPDX-License-Identifier: GPL-2.0-or-later
"""The state directory of a lab, through which separate `lab` commands find it.

/run/redis-ha-lab/NAME/ contains config.json (the settings, written once by `up`), state.json (the
current state, written by the daemon), the daemon's socket and log, and nodes/NODE/ with the logs of
each node. Labs are added and removed under a lock on the parent directory, which is removed
together with the last lab.
"""

import contextlib
import errno
import fcntl
import json
import os
import re
import shutil
import socket
import time
from pathlib import Path

from . import kernel
from .errors import LabError

ROOT = Path("/run/redis-ha-lab")
NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,23}")
CLIENT = "client"


class StateDir:
    """The paths and files of one lab."""

    def __init__(self, name):
        if not NAME.fullmatch(name):
            raise LabError(f"lab name '{name}': expected up to 24 of a-z, 0-9 and '-'")
        self.name = name
        self.path = ROOT / name
        self.socket = self.path / "control"
        self.log = self.path / "lab.log"

    def node(self, node):
        return self.path / "nodes" / node

    def read(self, file):
        try:
            return json.loads((self.path / file).read_text())
        except (FileNotFoundError, json.JSONDecodeError):
            return None

    def write(self, file, content):
        """Writes a JSON file atomically."""
        temporary = self.path / f".{file}"
        temporary.write_text(json.dumps(content, indent=1) + "\n")
        os.replace(temporary, self.path / file)

    def config(self):
        return self.read("config.json")

    def state(self):
        """Returns the contents of state.json if its daemon is running and ready, and None otherwise."""
        state = self.read("state.json")
        if state and state["ready"] and kernel.is_running(state["pid"], state["started"]):
            return state
        return None

    def starter(self):
        """Returns the PID of an `up` that is still starting this lab, or None."""
        config = self.config()
        if config and not self.state() and kernel.is_running(*config["starter"]):
            return config["starter"][0]
        return None

    def require_state(self):
        state = self.state()
        if state is None:
            raise LabError(f"lab '{self.name}' is not up; start it with: lab up --name {self.name}")
        return state

    def call(self, deadline=30.0, **request):
        """Sends a request to the lab daemon and returns the reply. Raises LabError on failure."""
        self.require_state()
        reply = call(self.socket, request, deadline)
        if "error" in reply:
            raise LabError(reply["error"])
        return reply


def call(path, request, deadline):
    """Sends one line of JSON to a socket, and returns the decoded reply."""
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as link:
            link.settimeout(deadline)
            link.connect(str(path))
            link.sendall(json.dumps(request).encode() + b"\n")
            with link.makefile("rb") as stream:
                line = stream.readline()
    except TimeoutError:
        return {"error": f"no reply from the lab daemon within {deadline:g} s to: {request}"}
    except OSError as failure:
        return {"error": f"cannot connect to the lab daemon at {path}: {failure.strerror}"}
    return json.loads(line) if line else {"error": f"the lab daemon exited during: {request}"}


def names():
    """Returns the names of all labs that have a state directory, whether or not they are running."""
    if not ROOT.is_dir():
        return []
    return sorted(p.name for p in ROOT.iterdir() if p.is_dir() and NAME.fullmatch(p.name))


@contextlib.contextmanager
def lock(deadline=30.0):
    """Holds the lock that serializes the creation and removal of labs."""
    handle = _lock_root(time.monotonic() + deadline)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            ROOT.rmdir()
        os.close(handle)


def _lock_root(deadline):
    while True:
        ROOT.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            handle = os.open(ROOT, os.O_RDONLY | os.O_DIRECTORY)
        except FileNotFoundError:
            continue
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if os.stat(ROOT).st_ino == os.fstat(handle).st_ino:
                return handle
        except FileNotFoundError:
            pass
        except OSError as failure:
            if failure.errno not in (errno.EAGAIN, errno.EACCES):
                raise
            if time.monotonic() > deadline:
                os.close(handle)
                raise LabError(f"timed out waiting for the lock on {ROOT}") from None
            time.sleep(0.05)
        os.close(handle)


def free_slot():
    """Returns the lowest unused lab number, which becomes the second byte of the lab's addresses."""
    used = set()
    for name in names():
        config = StateDir(name).config()
        if config:
            used.add(config["slot"])
    for slot in range(201, 251):
        if slot not in used:
            return slot
    raise LabError("50 labs are already running; stop some with: lab down --name NAME")


def remove(state_dir):
    """Removes the state directory of a lab that is no longer running."""
    try:
        shutil.rmtree(state_dir.path)
    except OSError as failure:
        raise LabError(f"cannot remove {failure.filename}: {failure.strerror}") from None

# SPDX-License-Identifier: GPL-2.0-or-later
"""Parses systemd service units, and manages which of them a node starts at boot.

Only the settings for starting, supervising and stopping a service are used (see
systemd.service(5)). Sandboxing and resource limits are ignored.
"""

import contextlib
import os
import pwd
import re
import shlex
from pathlib import Path

from .errors import LabError

UNIT_DIRS = [
    Path(p)
    for p in ("/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system")
]
ENABLED = "etc/systemd/system/multi-user.target.wants"
TIMES = ("RestartSec", "StartLimitIntervalSec", "TimeoutStartSec", "TimeoutStopSec")
SPAN = {"": 1, "s": 1, "sec": 1, "ms": 0.001, "min": 60, "h": 3600}


class Unit:
    """A .service file merged with its drop-ins."""

    def __init__(self, path):
        self.path, self.name = path, path.stem
        self.values = {}
        for file in (path, *_drop_ins(path.name)):
            self._read(file)
        for key in TIMES:
            self.seconds(key, "0")

    def _read(self, file):
        for line in file.read_text().replace("\\\n", " ").splitlines():
            key, equals, value = line.partition("=")
            if equals and not line.lstrip().startswith(("#", ";")):
                self.values.setdefault(key.strip(), []).append(value.strip())

    def last(self, key, default=""):
        return self.values.get(key, [default])[-1]

    def words(self, key):
        return [word for value in self.values.get(key, []) for word in value.split()]

    def services(self, key):
        """Returns the service names in a list setting such as Requires=."""
        return [word.removesuffix(".service") for word in self.words(key) if word.endswith(".service")]

    def seconds(self, key, default):
        """Returns a time span setting in seconds, or None for "infinity"."""
        text = self.last(key, default)
        if text == "infinity":
            return None
        parts = re.findall(r"([\d.]+) *([a-z]*)", text)
        if not parts or any(unit not in SPAN for _, unit in parts):
            raise LabError(f"{self.path}: {key}={text}: expected numbers with one of: {' '.join(SPAN)}")
        return sum(float(number) * SPAN[unit] for number, unit in parts)

    @property
    def notifies(self):
        return self.last("Type") == "notify"

    def is_clean(self, code):
        """Returns true if an exit code, or a negated signal number, counts as a clean exit."""
        return code in (0, -1, -2, -13, -15) or str(code) in self.words("SuccessExitStatus")

    def restarts_after(self, code):
        policy = self.last("Restart", "no")
        return policy == "always" or (policy == "on-failure" and not self.is_clean(code))

    def environment(self):
        found = {}
        for words in map(shlex.split, self.values.get("Environment", [])):
            found.update(word.split("=", 1) for word in words)
        for path in self.values.get("EnvironmentFile", []):
            with contextlib.suppress(FileNotFoundError):
                found.update(_assignments(Path(path.removeprefix("-")).read_text()))
        return found

    def command(self, environment):
        """Returns ExecStart= as a list, with each $VARIABLE argument expanded and split."""
        argv = []
        for word in shlex.split(self.last("ExecStart")):
            argv += environment.get(word[1:], "").split() if word.startswith("$") else [word]
        return argv

    def identity(self):
        """Returns the Popen arguments that run a process as the unit's user."""
        user = self.last("User")
        if not user:
            return {}
        account = pwd.getpwnam(user)
        return {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": os.getgrouplist(user, account.pw_gid)}


def _drop_ins(name):
    return sorted(
        (path for directory in UNIT_DIRS for path in Path(directory, f"{name}.d").glob("*.conf")),
        key=lambda path: path.name,
    )


def _assignments(text):
    for line in text.splitlines():
        key, equals, value = line.strip().partition("=")
        if equals and key.replace("_", "a").isalnum():
            yield key, value.strip("\"'")


def load(name):
    """Loads a unit from the first directory that has it."""
    for directory in UNIT_DIRS:
        path = directory / f"{name}.service"
        if path.is_file():
            return Unit(path)
    raise LabError(f"unit {name}.service: not found in {', '.join(map(str, UNIT_DIRS))}")


def names():
    return sorted({path.stem for directory in UNIT_DIRS for path in directory.glob("*.service") if path.is_file()})


def enabled(root="/"):
    return sorted(path.stem for path in Path(root, ENABLED).glob("*.service") if not is_masked(path.stem))


def is_masked(name):
    return os.path.realpath(UNIT_DIRS[0] / f"{name}.service") == os.devnull


def mask(name):
    """Masks a unit, so that it is not started at boot."""
    path = UNIT_DIRS[0] / f"{load(name).name}.service"
    if path.is_file():
        raise LabError(f"{path}: the file already exists")
    if not is_masked(name):
        path.symlink_to(os.devnull)


def unmask(name):
    if is_masked(name):
        (UNIT_DIRS[0] / f"{name}.service").unlink()


def enable(name, root="/"):
    """Enables a unit, so that it starts at the next boot."""
    unit = load(name)
    if "multi-user.target" not in unit.words("WantedBy"):
        raise LabError(f"unit {name}.service: only WantedBy=multi-user.target is supported")
    link = Path(root, ENABLED, f"{name}.service")
    link.parent.mkdir(parents=True, exist_ok=True)
    if not link.is_symlink():
        link.symlink_to(unit.path)


def disable(name, root="/"):
    load(name)
    Path(root, ENABLED, f"{name}.service").unlink(missing_ok=True)

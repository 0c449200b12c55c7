# SPDX-License-Identifier: GPL-2.0-or-later
"""A minimal service manager that runs the systemd units of the installed packages.

A unit starts after the units that it requires, and stops before them. A Type=notify unit is active
once it has sent READY=1. A failed unit is restarted according to its Restart= and StartLimit
settings.

This code runs in PID 1 of the node and never blocks. start() and stop() record a request, and
advance() carries out whatever is due. The node's `systemctl` sends requests through a socket.
"""

import contextlib
import os
import pwd
import shutil
import signal
import socket
import struct
import subprocess
import time
from pathlib import Path

from . import units
from .errors import LabError

NOTIFY, CONTROL = "/run/lab-notify", "/run/lab-services"
CREDENTIALS = struct.Struct("3i")
TYPES = ("simple", "exec", "notify")
DIRECTORIES = {"RuntimeDirectory": "/run", "StateDirectory": "/var/lib", "LogsDirectory": "/var/log"}
START_LIMIT, START_WINDOW = "5", "10"  # systemd's defaults


class Service:
    """The state of a unit, its main process, and the time of its next scheduled step."""

    def __init__(self, unit):
        self.unit, self.state = unit, "inactive"
        self.pid = self.due = None
        self.sigterm_sent = False
        self.starts = []

    def request_stop(self):
        if self.state != "deactivating":
            self.state, self.due, self.sigterm_sent = "deactivating", None, False

    def may_start_again(self, now):
        """Counts a start, and returns true if the start rate limit allows it."""
        window = self.unit.seconds("StartLimitIntervalSec", START_WINDOW)
        self.starts = [then for then in self.starts if now - then < window] + [now]
        return len(self.starts) <= int(self.unit.last("StartLimitBurst", START_LIMIT))

    def spawn(self, environment):
        unit = self.unit
        environment = {**environment, **unit.environment()}
        if unit.notifies:
            environment["NOTIFY_SOCKET"] = NOTIFY
        _make_directories(unit)
        with open(f"/var/log/{unit.name}.out", "ab") as out:
            child = subprocess.Popen(
                unit.command(environment),
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=out,
                cwd="/",
                start_new_session=True,
                umask=int(unit.last("UMask", "022"), 8),
                **unit.identity(),
            )
        child.returncode = 0  # PID 1 reaps it, so Popen must not.
        self.pid, self.sigterm_sent = child.pid, False

    def clean_up(self):
        """Kills remaining processes and removes runtime directories, unless the unit preserves them."""
        if self.unit.last("KillMode") != "process":
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
        if self.unit.last("RuntimeDirectoryPreserve", "no") == "no":
            for name in self.unit.words("RuntimeDirectory"):
                shutil.rmtree(Path("/run", name), ignore_errors=True)
        self.pid = self.due = None


def _make_directories(unit):
    owner = pwd.getpwnam(unit.last("User", "root"))
    for setting, parent in DIRECTORIES.items():
        for name in unit.words(setting):
            path = Path(parent, name)
            path.mkdir(parents=True, exist_ok=True)
            os.chown(path, owner.pw_uid, owner.pw_gid)
            path.chmod(int(unit.last(f"{setting}Mode", "755"), 8))


class Services:
    """All services that were referred to since the node booted."""

    def __init__(self, environment, log):
        self.environment, self.log = environment, log
        self.known = {}
        self.notify = datagrams(NOTIFY, 0o666)
        self.notify.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        self.control = datagrams(CONTROL, 0o600)

    def boot(self):
        for name in units.enabled():
            try:
                self.start(name)
            except LabError as failure:
                self.log(str(failure))

    def reload(self):
        """Reloads the unit files without affecting running services."""
        for name, service in self.known.items():
            service.unit = units.load(name)
        return "reloaded"

    # Requests

    def service(self, name):
        if name not in self.known:
            self.known[name] = Service(units.load(name))
        return self.known[name]

    def required(self, service):
        return [self.service(name) for name in service.unit.services("Requires")]

    def dependents(self, service):
        """Returns the services that are stopped together with this service, in any order."""
        name = service.unit.name
        return [
            other
            for other in self.known.values()
            if name in other.unit.services("Requires") + other.unit.services("PartOf")
        ]

    def must_wait(self, service):
        """Returns true if a service that must stop before this one is still stopping."""
        return any(
            other.pid and other.state == "deactivating"
            for other in self.known.values()
            if service.unit.name in other.unit.services("After")
        )

    def start(self, name):
        service = self.service(name)
        if service.state == "deactivating":
            raise LabError(f"unit {name}.service: it is being stopped")
        if service.unit.last("Type", "simple") not in TYPES:
            raise LabError(f"unit {name}.service: Type={service.unit.last('Type')}:" f" expected {', '.join(TYPES)}")
        service.starts = []
        self._request_start(service, None)

    def _request_start(self, service, due):
        if service.state in ("inactive", "failed"):
            for other in self.required(service):
                self._request_start(other, due)
            service.state, service.due = "activating", due

    def stop(self, name):
        stopping = [self.service(name)]
        for service in stopping:  # The list grows as dependents are found.
            stopping += [other for other in self.dependents(service) if other not in stopping]
        for service in reversed(stopping):
            if service.pid or self.must_wait(service):
                service.request_stop()
            elif service.state != "failed":
                service.state, service.due = "inactive", None

    # Scheduling

    def pause(self):
        """Returns the seconds until the next step is due, or None if nothing is scheduled."""
        due = [service.due for service in self.known.values() if service.due is not None]
        return max(0, min(due) - time.monotonic()) if due else None

    def advance(self):
        """Carries out all due steps, including those that they unblock."""
        while any([self._advance(service, time.monotonic()) for service in [*self.known.values()]]):
            pass

    def _advance(self, service, now):
        """Carries out the due step of a service. Returns true if that may have unblocked another one."""
        is_due = service.due is not None and service.due <= now
        if service.state == "activating" and not service.pid and (is_due or service.due is None):
            return self._try_start(service, now)
        if service.state == "activating" and is_due:
            self.log(f"{service.unit.name} did not send READY=1 in time")
            self._kill(service)
        elif service.state == "deactivating" and not service.sigterm_sent:
            return self._try_stop(service, now)
        elif service.state == "deactivating" and is_due:
            self._kill(service)
        return False

    @staticmethod
    def _kill(service):
        os.kill(service.pid, signal.SIGKILL)
        service.due = None

    def _try_start(self, service, now):
        """Starts a service if all services that it requires are active."""
        states = {other.state for other in self.required(service)}
        if states & {"inactive", "failed", "deactivating"}:
            return self._fail(service, "a required service is not running")
        if "activating" in states:
            service.due = None
            return False
        if not service.may_start_again(now):
            return self._fail(service, "start limit exceeded")
        try:
            service.spawn(self.environment)
        except (OSError, LookupError, ValueError) as failure:
            return self._fail(service, str(failure))
        limit = service.unit.seconds("TimeoutStartSec", "90")
        service.due = now + limit if service.unit.notifies and limit else None
        service.state = "activating" if service.unit.notifies else "active"
        return service.state == "active"

    def _fail(self, service, reason):
        self.log(f"{service.unit.name}: {reason}")
        service.state, service.due = "failed", None
        return True

    def _try_stop(self, service, now):
        """Sends SIGTERM once the services ordered after this one have stopped, and schedules SIGKILL."""
        if self.must_wait(service):
            return False
        if not service.pid:
            service.state = "inactive"
            return True
        os.kill(service.pid, signal.SIGTERM)
        service.sigterm_sent = True
        limit = service.unit.seconds("TimeoutStopSec", "90")
        service.due = now + limit if limit and service.unit.last("SendSIGKILL") != "no" else None
        return False

    # Events

    def child_exited(self, pid, code):
        """Handles the exit of a child of PID 1, which need not be a service."""
        for service in [*self.known.values()]:
            if service.pid == pid:
                self.log(f"{service.unit.name} exited with {code}")
                service.clean_up()
                self._handle_exit(service, code)

    def _handle_exit(self, service, code):
        stopped = service.state == "deactivating"
        service.state = "inactive" if stopped or service.unit.is_clean(code) else "failed"
        if not stopped and service.unit.restarts_after(code):
            self._request_start(service, time.monotonic() + service.unit.seconds("RestartSec", "100ms"))

    def handle_notifications(self):
        """Handles READY=1 notifications. Only those from a service's main process count."""
        with contextlib.suppress(BlockingIOError):
            while True:
                message, extra, _, _ = self.notify.recvmsg(4096, socket.CMSG_SPACE(CREDENTIALS.size))
                sender = [CREDENTIALS.unpack(data)[0] for _, kind, data in extra if kind == socket.SCM_CREDENTIALS]
                for service in self.known.values():
                    if service.pid in sender and service.state == "activating" and b"READY=1" in message.split(b"\n"):
                        service.state, service.due = "active", None

    def handle_requests(self):
        """Handles `systemctl` requests, which are a verb and a unit name. Each gets one datagram in
        reply.
        """
        with contextlib.suppress(BlockingIOError):
            while True:
                message, sender = self.control.recvfrom(4096)
                verb, _, name = message.decode(errors="replace").partition(" ")
                with contextlib.suppress(OSError):  # The sender has exited.
                    self.control.sendto(self._execute(verb, name).encode(), sender)

    def _execute(self, verb, name):
        """Executes a request. The reply is the unit's state, unless the verb queries something else."""
        try:
            if verb == "list":
                return " ".join(units.names())
            if verb == "main-pids":
                return " ".join(f"{name}:{service.pid}" for name, service in self.known.items() if service.pid)
            if verb == "reload":
                return self.reload()
            if verb in ("start", "stop"):
                getattr(self, verb)(name)
            elif verb in ("enable", "disable", "mask", "unmask"):
                getattr(units, verb)(name)
                self.reload()
            elif verb == "is-enabled":
                units.load(name)
                if units.is_masked(name):
                    return "masked"
                return "enabled" if name in units.enabled() else "disabled"
            return self.service(name).state
        except LabError as failure:
            return f"error {failure}"


def datagrams(path, mode):
    channel = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    channel.bind(path)
    os.chmod(path, mode)
    channel.setblocking(False)
    return channel

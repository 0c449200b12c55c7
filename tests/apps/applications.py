# SPDX-License-Identifier: GPL-2.0-or-later
"""The applications, their settings from the documentation, and a supervisor that runs them."""

import os
import re
import signal
import subprocess
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from urllib.parse import quote

from documents import TOP

PROGRAMS = Path(__file__).with_name("programs")
PYTHON = "/usr/bin/python3"
RESTART_DELAY = 0.1  # Seconds, as systemd's default
GUIDE = "docs/clients.md"
# The section of the guide that has the settings of each framework
SECTIONS = {
    "sidekiq": "Sidekiq",
    "celery": "Celery",
    "redis-py": "redis-py and RQ",
    "rq": "redis-py and RQ",
    "ioredis": "ioredis and Redlock",
    "redlock": "ioredis and Redlock",
    "bullmq": "BullMQ",
    "node-redis": "node-redis",
    "php-sessions": "PHP sessions",
}
VIRTUAL_IP, SENTINEL = "Through the virtual IP", "Through Sentinel"  # The captions of a section's snippets
SUFFIXES = {"python": "py", "ruby": "rb", "js": "js", "php": "php"}
ADDED_SETTINGS = re.compile(r"^(?:#|//) (?:Timeouts|Retries).*?\n\n", re.M | re.S)  # A paragraph of a snippet
LOGGED_EXCEPTION = re.compile(r"^(?:redis|kombu)\.exceptions\.(\w+: .*)|(Could not connect to Redis instance: .*)")


@dataclass(frozen=True)
class Application:
    name: str
    framework: str  # A key of SECTIONS
    commands: dict  # {role: argv}
    is_pubsub: bool = False  # Delivery is at most once, so a message is missed rather than lost.
    redelivery_s: float = 5.0  # How long an accepted job may take to be done
    heading: str = None  # VIRTUAL_IP or SENTINEL, if it does not use that of the endpoint


def _both_roles(interpreter, program):
    return {role: [interpreter, PROGRAMS / program, role] for role in ("worker", "producer")}


APPLICATIONS = (
    Application(
        "Sidekiq",
        "sidekiq",
        {"worker": ["sidekiq", "-r", PROGRAMS / "sidekiq_app.rb"], "producer": ["ruby", PROGRAMS / "sidekiq_app.rb"]},
    ),
    Application(
        "Celery",
        "celery",
        {
            "worker": [PYTHON, "-m", "celery", "-A", "celery_app", "worker"],
            "producer": [PYTHON, PROGRAMS / "celery_app.py"],
        },
    ),
    Application("RQ", "rq", _both_roles(PYTHON, "rq_app.py")),
    # BullMQ finds a stalled job after two checks, which are 30 s apart.
    Application("BullMQ", "bullmq", _both_roles("node", "bullmq_app.js"), redelivery_s=65.0),
    Application("PHP sessions", "php-sessions", {"worker": ["php", PROGRAMS / "sessions_app.php"]}),
    Application("Redlock", "redlock", {"worker": ["node", PROGRAMS / "redlock_app.js"]}),
    Application("ioredis subscriber", "ioredis", _both_roles("node", "pubsub_app.js"), is_pubsub=True),
    Application("redis-py subscriber", "redis-py", _both_roles(PYTHON, "pubsub_app.py"), is_pubsub=True),
)


def applications_with(python):
    """Returns all applications. With another interpreter, those in Python also run with its libraries."""
    others = [
        replace(
            each,
            name=f"{each.name} current",
            commands={role: [python, *argv[1:]] for role, argv in each.commands.items()},
        )
        for each in APPLICATIONS
        if python and each.commands["worker"][0] == PYTHON
    ]
    return (*APPLICATIONS, *others)


@dataclass(frozen=True)
class Endpoint:
    """How the applications reach Redis."""

    heading: str  # VIRTUAL_IP or SENTINEL
    vip: str
    nodes: tuple  # The addresses of the three nodes
    password: str
    is_documented: bool = False  # Whether to keep the timeouts and retries that the documentation adds

    def write_settings(self, framework, directory):
        """Writes the snippet of a framework to settings.EXT, with the addresses and password of the lab."""
        text = (TOP / GUIDE).read_text().split(f"\n## {SECTIONS[framework]}\n")[1].split("\n## ")[0]
        language, snippet = re.search(rf"^{self.heading}:\n\n```(\w+)\n(.*?)^```$", text, re.M | re.S).groups()
        if not self.is_documented:
            snippet = ADDED_SETTINGS.sub("", snippet + "\n")
        for number, address in enumerate((self.vip, *self.nodes)):
            snippet = snippet.replace(f"192.0.2.1{number}", address)
        snippet = re.sub(r"(?<=[:=])PASSWORD", quote(self.password, safe=""), snippet)  # In a URL
        (directory / f"settings.{SUFFIXES[language]}").write_text(snippet.replace("PASSWORD", self.password))


class Supervised:
    """The processes of one application. A process that exits is recorded and started again."""

    def __init__(self, application, endpoint, host, directory):
        self.application, self.host = application, host
        self.directory = directory / application.name.lower().replace(" ", "-")
        self.directory.mkdir(parents=True)
        endpoint = replace(endpoint, heading=application.heading or endpoint.heading)
        endpoint.write_settings(application.framework, self.directory)
        self._path = self.directory / "records"
        self._path.touch()
        self._records, self._offset = [], 0
        self._lock = threading.Lock()  # Guards the three members below.
        self._processes, self._killed, self._is_stopping = {}, set(), False
        self._threads = [
            threading.Thread(target=self._supervise, args=item, daemon=True) for item in application.commands.items()
        ]
        for thread in self._threads:
            thread.start()

    def records(self):
        """Returns (time, kind, value) for everything that has been recorded so far."""
        with self._path.open("rb") as file:
            file.seek(self._offset)
            complete = file.read().rpartition(b"\n")[0]
        if complete:
            self._offset += len(complete) + 1
            rows = (line.split(" ", 2) for line in complete.decode(errors="replace").split("\n"))
            self._records += [(float(moment), kind, value) for moment, kind, value in rows]
        return self._records

    def values(self, kind, since=0.0, until=float("inf")):
        return [value for moment, each, value in self.records() if each == kind and since < moment <= until]

    def has_worked_since(self, moment):
        """Returns true if a job was both accepted and done after a moment."""
        return not set(self.values("accepted", moment)).isdisjoint(self.values("done", moment))

    def record(self, kind, value):
        with self._path.open("a") as file:
            file.write(f"{time.time():.3f} {kind} {value}\n")

    def restart(self):
        """Kills all processes, as an operator would after a hang. That does not count as an exit."""
        with self._lock:
            for process in self._processes.values():
                self._killed.add(process)
                _kill_group(process)

    def stop(self):
        with self._lock:
            self._is_stopping = True
        self.restart()
        for thread in self._threads:
            thread.join(30)

    def _supervise(self, role, argv):
        environment = {
            "PYTHONPATH": f"{PROGRAMS}:{self.directory}",
            "PYTHONDONTWRITEBYTECODE": "1",
            "NODE_PATH": os.environ.get("NODE_PATH", str(TOP / "build/npm/node_modules")),
        }
        while True:
            with self._lock:
                if self._is_stopping:
                    return
                process = self._processes[role] = self.host.popen(
                    ["env", "-C", self.directory, *argv],
                    env=environment,
                    start_new_session=True,
                    text=True,
                    errors="replace",
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT,
                )
            reader = threading.Thread(target=self._copy_output, args=(role, process.stdout), daemon=True)
            reader.start()
            code = process.wait()
            with self._lock:
                _kill_group(self._processes.pop(role))
                if process not in self._killed:
                    self.record("exit", f"{role} {code}")
            reader.join(10)
            time.sleep(RESTART_DELAY)

    def _copy_output(self, role, output):
        """Saves a process's output with timestamps. Python workers report exceptions only there."""
        with output, (self.directory / f"{role}.log").open("a", buffering=1) as log:
            for line in output:
                log.write(f"{time.time():.3f} {line}")
                if match := LOGGED_EXCEPTION.search(line):
                    self.record("error", match[1] or f"ConnectionError: {match[2]}")


def _kill_group(process):
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs an agent's actions the way Pacemaker's executor does, but without a cluster. The input is an environment,
and the result is an exit code, an exit reason and a log."""

import os
import shutil
import signal
import subprocess
from dataclasses import dataclass
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
RUN_DIR = Path("/run/redis-ha")
STATE_DIR = Path("/var/lib/redis-ha")

SUCCESS, ERR_GENERIC, ERR_ARGS, ERR_UNIMPLEMENTED, ERR_PERM, ERR_INSTALLED, ERR_CONFIGURED, NOT_RUNNING = range(8)
RUNNING_PROMOTED, FAILED_PROMOTED, DEGRADED, DEGRADED_PROMOTED = 8, 9, 190, 191

STANDSTILL_S = 20  # A loaded machine may delay an action by this much beyond its timeout.


INSTALLED = Path(os.environ.get("RHA_INSTALL_DIR", TOP / "build/root"))  # The DESTDIR of `make install`.


def agent_path(name):
    return INSTALLED / "usr/lib/ocf/resource.d/redis-ha" / name


def resident_path(name):
    """Returns the path of a helper daemon. RHA_SANITIZED_BUILD selects the one in that build directory."""
    if build := os.environ.get("RHA_SANITIZED_BUILD"):
        return Path(build, "agents", name)
    return INSTALLED / "usr/libexec/redis-ha" / Path(name).name


def open_copy(name, directory):
    """Copies the agent to where every user can run it. The source tree may be in a private home directory."""
    return shutil.copy2(agent_path(name), directory)


@dataclass
class Result:
    action: str
    code: int
    output: str  # Standard output.
    log: str  # Standard error.

    @property
    def reason(self):
        """The last exit reason that the agent printed, which is the one that Pacemaker uses, or None."""
        reasons = [line for line in self.log.splitlines() if line.startswith("ocf-exit-reason:")]
        return reasons[-1].removeprefix("ocf-exit-reason:") if reasons else None


class Agent:
    """One resource. Calling it runs an action."""

    def __init__(self, name, instance, params):
        self.name, self.instance, self.params = name, instance, params
        self.extra = {}  # Environment variables for every action.
        self.inside = []  # A command prefix, such as nsenter.
        self.run_dir = RUN_DIR / name / instance
        self.state_dir = STATE_DIR / name / instance

    def environment(self, params, level, interval, timeout_ms, extra):
        values = {key: value for key, value in {**self.params, **params}.items() if value is not None}
        return {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "LC_ALL": "C",
            "OCF_ROOT": "/usr/lib/ocf",
            "OCF_RESOURCE_PROVIDER": "redis-ha",
            "OCF_RESOURCE_TYPE": self.name,
            "OCF_RESOURCE_INSTANCE": self.instance,
            "OCF_RA_VERSION_MAJOR": "1",
            "OCF_RA_VERSION_MINOR": "1",
            **({} if level is None else {"OCF_CHECK_LEVEL": str(level)}),
            "OCF_RESKEY_CRM_meta_timeout": str(timeout_ms),
            **({} if interval is None else {"OCF_RESKEY_CRM_meta_interval": str(interval)}),
            **{f"OCF_RESKEY_{key}": str(value) for key, value in values.items()},
            **self.extra,
            **extra,
        }

    def begin(self, action, *, level=None, interval=None, timeout_ms=20000, extra=(), **params):
        """Starts the action in the background, and returns the process for finish()."""
        return subprocess.Popen(
            [*self.inside, agent_path(self.name), action],
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env=self.environment(params, level, interval, timeout_ms, dict(extra)),
        )

    def finish(self, process, action="", timeout_s=60):
        try:
            output, log = process.communicate(timeout=timeout_s)
        except subprocess.TimeoutExpired:
            process.kill()
            output, log = process.communicate()
            raise AssertionError(f"{self.name} {action} did not exit within {timeout_s} s: {log}") from None
        return Result(action, process.returncode, output, log)

    def __call__(self, action, *, timeout_ms=20000, **options):
        """Runs the action, which must return within its timeout. Keywords that are not options of begin() override
        parameters for this call, and None unsets one."""
        return self.finish(
            self.begin(action, timeout_ms=timeout_ms, **options), action, timeout_ms / 1000 + STANDSTILL_S
        )

    def must(self, action, code=SUCCESS, **options):
        """Runs the action and asserts its exit code. A failure shows the agent's log."""
        result = self(action, **options)
        assert result.code == code, f"{self.name} {action}: {result.code}, expected {code}\n{result.log}"
        return result

    def recorded_pid(self):
        """Returns the pid that the agent has recorded for the server, or None."""
        try:
            return int((self.run_dir / "process").read_text().split()[0])
        except FileNotFoundError:
            return None

    def clean_up(self):
        """Stops the server, killing it if the agent fails to, and removes the resource's state."""
        pid = self.recorded_pid()
        try:
            self("stop")
        finally:
            if pid and is_alive(pid):
                for child in children(pid):
                    end(child)
                end(pid)
            shutil.rmtree(self.run_dir, ignore_errors=True)
            shutil.rmtree(self.state_dir, ignore_errors=True)


def status(pid):
    """Returns /proc/PID/status as a dict, which is empty if there is no such process."""
    try:
        text = Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return {}
    return dict(line.split(":\t", 1) for line in text.splitlines() if ":\t" in line)


def is_alive(pid):
    """Returns whether any thread is running. The sockets stay open until the last thread has exited."""
    fields = status(pid)
    return fields.get("State", "Z")[0] not in "ZX" or int(fields.get("Threads", "1")) > 1


def children(pid):
    found = (int(path.name) for path in Path("/proc").iterdir() if path.name.isdigit())
    return [child for child in found if status(child).get("PPid") == str(pid) and is_alive(child)]


def end(pid):
    try:
        os.kill(pid, signal.SIGKILL)
    except ProcessLookupError:
        pass

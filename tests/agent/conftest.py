# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for testing the agents against real servers on this machine, without a cluster. Each resource has its
own name, directory and ports, and is removed after its test."""

import itertools
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest

sys.path[:0] = [str(directory) for directory in Path(__file__).resolve().parents[:2]]

# These imports depend on the path above. They also register the fixtures of each agent.
import waits  # noqa: E402
from haproxy_kit import echo, proxy  # noqa: E402
from lab.kernel import hide  # noqa: E402
from ocf import RUN_DIR, STATE_DIR, Agent  # noqa: E402
from ports import unused_port  # noqa: E402
from redis_kit import busy, full, node, pair, redis  # noqa: E402
from sentinel_kit import redis_id, redis_port, sentinel  # noqa: E402
from valkey import SERVER, named  # noqa: E402
from vrrp_kit import vrrp  # noqa: E402

__all__ = ["busy", "echo", "full", "node", "pair", "proxy", "redis", "redis_id", "redis_port", "sentinel", "vrrp"]

PROGRAMS = {"redis": "/usr/bin/redis-server", "sentinel": "/usr/bin/redis-sentinel"}
# The agents use these absolute paths. If the host has our package, they would start its helper daemons, which are
# not under test and which write the same node attributes.
HOST_INSTALLATION = ("/usr/libexec/redis-ha", "/usr/share/redis-ha-agents")
numbers = itertools.count(1)


def pytest_configure(config):
    if os.geteuid() != 0:
        pytest.exit("these tests start servers as Pacemaker does: run them as root", returncode=2)
    for directory in filter(os.path.isdir, HOST_INSTALLATION):
        hide(directory)


def pytest_unconfigure():
    """Removes the parents of the resources' directories, unless something else is using them."""
    for top in (RUN_DIR, STATE_DIR):
        for path in (*top.glob("*"), top):
            with suppress(OSError):
                path.rmdir()


@pytest.fixture
def agent():
    """agent(NAME, INSTANCE=None, **PARAMS) returns a resource, which is called with an action. Its server is
    stopped and its files are removed after the test."""
    made = []

    def make(name, instance=None, **params):
        if SERVER == "valkey" and name in PROGRAMS:  # The agent would prefer Redis if both are installed.
            params = {"binary": named(PROGRAMS[name]), **params}
        made.append(Agent(name, instance or f"t{os.getpid()}-{next(numbers)}", params))
        return made[-1]

    yield make
    for one in reversed(made):
        one.clean_up()


@pytest.fixture
def directory():
    """A temporary directory that every user can enter."""
    path = Path(tempfile.mkdtemp(prefix="redis-ha-test-"))
    path.chmod(0o755)
    yield path
    shutil.rmtree(path)


@pytest.fixture
def port():
    """port() returns an unused TCP port, a different one on each call."""
    return unused_port


@pytest.fixture
def spawn(directory):
    """spawn(ARGV...) starts a program outside the agent's control. It is killed after the test, before the
    temporary directory is removed."""
    started = []

    def start(*argv, **options):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options}
        started.append(subprocess.Popen([named(str(word)) for word in argv], **options))
        return started[-1]

    yield start
    for process in reversed(started):
        process.kill()
        process.wait()


@pytest.fixture
def empty_run(spawn, until, directory):
    """empty_run(AGENT) gives that agent an empty /run, as after a boot, and returns its path. The test has to stop
    the server itself."""

    def make(one):
        keeper = spawn(
            "unshare",
            "--mount",
            "sh",
            "-c",
            f"mount -t tmpfs -o mode=755 none /run && touch {directory}/mounted && exec sleep infinity",
        )
        until((directory / "mounted").exists, "/run is empty")
        one.inside = ["nsenter", f"--mount=/proc/{keeper.pid}/ns/mnt", "--"]
        return Path(f"/proc/{keeper.pid}/root/run")

    return make


@pytest.fixture
def until():
    """until(CONDITION, DESCRIPTION) polls with a deadline; see waits.py."""
    return waits.until

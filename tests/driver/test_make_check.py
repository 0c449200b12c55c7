# SPDX-License-Identifier: GPL-2.0-or-later
"""`make check` passes without privileges, as in a package build. It skips the tests that need them."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from driver.plans import TOP

DOCKER_CAPABILITIES = (
    "-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,"
    "+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap"
)
# Debian's default lacks the directory of HAProxy, and `su` can leave one that the user cannot search.
USER_PATH = "/usr/local/bin:/usr/bin:/bin:/root/bin"


@pytest.fixture
def tree():
    """A copy of the source and of build/plain, because the originals may be in a private home directory."""
    with tempfile.TemporaryDirectory(prefix="redis-ha-make-check-") as directory:
        shutil.copytree(
            TOP,
            directory,
            symlinks=True,
            dirs_exist_ok=True,
            ignore=lambda parent, _: (".git", "build") if Path(parent) == TOP else (),
        )
        shutil.copytree(TOP / "build/plain", f"{directory}/build/plain", symlinks=True)
        yield Path(directory)


def assert_make_check_passes(tree, privileges, *arguments):
    command = ["setpriv", *privileges, "make", f"-j{len(os.sched_getaffinity(0))}", "check", "VERBOSE=1", *arguments]
    environment = {name: value for name, value in os.environ.items() if name in ("LANG", "RHA_SERVER")}
    subprocess.run(command, cwd=tree / "build/plain", env={**environment, "PATH": USER_PATH}, check=True, timeout=1800)
    totals = dict(re.findall(r"^# (\w+): +(\d+)$", (tree / "build/plain/test-suite.log").read_text(), re.M))
    assert int(totals["PASS"]) > 10 * int(totals["SKIP"]) > 0


def test_as_an_ordinary_user(tree):
    subprocess.run(["chown", "-R", "nobody:", tree], check=True, timeout=60)
    assert_make_check_passes(tree, ["--reuid=nobody", "--regid=nogroup", "--clear-groups"])


def test_as_root_in_a_container(tree):
    """Only the unit tests act differently for root."""
    assert_make_check_passes(tree, [f"--bounding-set={DOCKER_CAPABILITIES}", "--inh-caps=-all"], "TESTS=$(unit_tests)")

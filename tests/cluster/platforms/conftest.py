# SPDX-License-Identifier: GPL-2.0-or-later
"""The release tarball, and the RPM that is built from it."""

import os
import shutil
import subprocess

import pytest

import builds
from cluster.helpers.rhel import make_repositories
from documents import commands


@pytest.fixture(scope="session")
def release(tmp_path_factory):
    """A directory with the tarball and the RPM, made by the tutorial's command. test_builds.py runs the unit tests."""
    directory = tmp_path_factory.mktemp("release")
    build, _ = commands("docs/tutorial.md", "2. Install the agents", "dnf")
    with builds.copy() as clone:
        subprocess.run(
            f"{build} --nodeps --nocheck",
            shell=True,
            cwd=clone,
            check=True,
            timeout=1800,
            env={**os.environ, "HOME": str(clone)},
        )
        for path in (*clone.glob("*.tar.xz"), *clone.glob("rpmbuild/RPMS/*/*.rpm")):
            shutil.copy(path, directory)
    return directory


@pytest.fixture(scope="session")
def rpm(release):
    (result,) = release.glob("redis-ha-agents-[0-9]*.rpm")
    return result


@pytest.fixture(scope="session")
def repositories(tmp_path_factory, rpm):
    return make_repositories(tmp_path_factory.mktemp("repositories"), rpm)

# SPDX-License-Identifier: GPL-2.0-or-later
"""quickstart refuses what cannot work before it installs or builds anything, and agrees with the driver."""

import re
import shutil
import subprocess

import pytest

from driver.plans import PART_NAMES, TOP


def without(capability):
    return ["setpriv", f"--bounding-set=-{capability}", "--inh-caps=-all"]


# A security module can deny mounts to a process that has all capabilities.
WITHOUT_MOUNTS = ["unshare", "--mount", "sh", "-c", 'mount --bind /bin/false /bin/mount && exec "$@"', "sh"]


@pytest.fixture
def refusal(tmp_path):
    """refusal(ARGUMENTS, PREFIX) runs a copy of quickstart, which must fail before its first step, and returns the error."""
    shutil.copy(TOP / "quickstart", tmp_path)
    shutil.copytree(TOP / "tests/lab", tmp_path / "tests/lab")

    def run(arguments, prefix=()):
        done = subprocess.run(
            [*prefix, "./quickstart", *arguments.split()], cwd=tmp_path, capture_output=True, text=True, timeout=120
        )
        assert (done.returncode, done.stdout, list(tmp_path.glob("build/log/*"))) == (1, "", [])
        return done.stderr

    return run


@pytest.mark.parametrize(
    "command",
    [
        "demo",
        "test",
        "test --extra",
        "test --release",
        "test --all",
        "test --all source agent",
        "test --coverage agent",
        "test-stack",
        "bench",
        "apps",
        "campaign",
        "soak",
    ],
)
def test_an_unprivileged_container_is_refused(refusal, command):
    error = refusal(command, without("sys_admin"))
    for text in "CAP_SYS_ADMIN", "network namespaces", "--privileged", "make check", "./quickstart deb":
        assert text in error


@pytest.mark.parametrize(
    "prefix, missing",
    [
        (
            without("net_admin"),
            ["the capability CAP_NET_ADMIN", "veth links", "network bridges", "nftables for bridges"],
        ),
        (without("sys_ptrace"), ["the capability CAP_SYS_PTRACE"]),
        (WITHOUT_MOUNTS, ["mounts of proc", "mounts of sysfs", "mounts of tmpfs"]),
    ],
    ids=["links", "ptrace", "mounts"],
)
def test_only_what_is_missing_is_listed(refusal, prefix, missing):
    assert re.findall(r"^  (\w.*?)(?: \(.*\))?$", refusal("demo", prefix), re.M) == missing


@pytest.mark.parametrize(
    "command",
    ["test bogus", "test --extra bogus", "test --all bogus", "demo bogus", "soak bogus", "test-selinux bogus"],
)
def test_an_invalid_argument_is_refused(refusal, command):
    assert re.fullmatch(r"quickstart: .*'bogus'.*\n", refusal(command))


def test_quickstart_knows_all_parts(refusal):
    assert refusal("test --all bogus").endswith(f": {' '.join(PART_NAMES)}\n")


def test_the_quick_plan_has_unit_agent_and_cluster_tests():
    commands = subprocess.check_output("tests/run --list quick".split(), cwd=TOP, text=True, timeout=60)
    assert {"unit", "agent", "cluster"} <= set(re.findall(r"^(\S+):", commands, re.M))


@pytest.mark.parametrize(
    "plan",
    [
        "extra",
        "release",
        "stack",
        "selinux policy",
        "campaign 2",
        "soak 2",
        *(f"{name} {' '.join(PART_NAMES)}" for name in ("parts", "coverage")),
    ],
)
def test_the_tests_of_a_plan_exist(plan):
    commands = subprocess.check_output(f"tests/run --list {plan}".split(), cwd=TOP, text=True, timeout=60)
    paths = set(re.findall(r"(?: |--ignore=)(tests/[^\s:]+)", commands))
    assert paths and [path for path in paths if not (TOP / path).exists() and not (TOP / f"{path}.c").exists()] == []


def test_each_directory_of_the_cluster_suite_is_a_part():
    directories = {path.parent.name for path in TOP.glob("tests/cluster/*/test_*.py")}
    assert directories <= set(PART_NAMES)

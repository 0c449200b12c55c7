# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures and options of the cluster tests.

Most tests share a cluster made by `redis-ha setup --profile`. It has the `fast` profile, unless the
mark `profiles` names others, and three equal nodes, unless the mark `topologies` names others. It is healthy
at the start of each test, and is replaced if the previous test failed or changed its configuration.
When a test fails, logs and cluster state are saved to a directory that the report names.
"""

import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS), str(TESTS / "check")]

import builds  # noqa: E402 - the path must be known first
import source  # noqa: E402
from cluster.helpers.backup_kit import deploy_backup_cluster  # noqa: E402
from cluster.helpers.cache import cached  # noqa: E402
from cluster.helpers.data_files import set_persistence  # noqa: E402
from cluster.helpers.example import REDIS  # noqa: E402
from cluster.helpers.package import add_future_fields, build  # noqa: E402
from cluster.helpers.labs import new_lab, undeployed_cluster  # noqa: E402
from cluster.helpers.role_cluster import RoleClusters  # noqa: E402
from cluster.helpers.setup_cluster import PROFILES, TOKEN  # noqa: E402
from cluster.helpers.topologies import TOPOLOGIES  # noqa: E402
from demo.play import deploy  # noqa: E402
from demo.screen import Screen  # noqa: E402
from documents import commands  # noqa: E402
from lab import Lab, LabError  # noqa: E402
from valkey import PROGRAM  # noqa: E402


# The distribution upgrade test must start on Debian 12.
collect_ignore = [] if 'VERSION_ID="12"' in Path("/etc/os-release").read_text() else ["deployment/test_upgrade.py"]

PREVIOUS_RELEASE = "3597a704"  # The commit of release 3.1.0
STORED_RELEASE = "3597a704"  # The commit of release 3.1.0, which wrote tests/stored/3.1.0

FIGURES = pytest.StashKey()
READ_AGES = pytest.StashKey()  # (age of the stalest read in seconds, name) of each observed test
PASSED = pytest.StashKey()  # Whether the latest test has passed so far


def pytest_addoption(parser):
    parser.addoption(
        "--install-dir",
        default=os.environ.get("RHA_INSTALL_DIR", TESTS.parent / "build/root"),
        help="DESTDIR of `make install` (default: $RHA_INSTALL_DIR, or build/root)",
    )
    parser.addoption("--package", type=Path, help="prebuilt package to test (default: build one in a fresh clone)")
    parser.addoption("--previous-package", type=Path, help="package of the previous release (default: build it)")
    parser.addoption("--stored-release", type=Path, help="DESTDIR of release 3.1.0 (default: build it)")
    parser.addoption("--next-package", type=Path, help="package of a simulated future release (default: build it)")
    parser.addoption("--events", type=int, default=3, help="number of events in tests with random faults (default: 3)")
    parser.addoption("--seed", type=int, default=1, help="seed of the power failures of the site (default: 1)")
    parser.addoption(
        "--outages", default="", help="regular expression that selects among those, such as 'primary absent'"
    )
    parser.addoption("--moves", type=int, default=3, help="number of consecutive moves by pcs (default: 3)")
    parser.addoption(
        "--join-crashes", type=int, default=2, help="number of crashes shortly after a node has joined (default: 2)"
    )
    parser.addoption("--minutes", type=float, default=1, help="duration of the test on a busy machine (default: 1)")
    parser.addoption(
        "--megabytes", type=int, default=100, help="size of the dataset to back up and restore (default: 100)"
    )
    parser.addoption(
        "--server",
        type=Path,
        action="append",
        default=[],
        help="PREFIX/bin/NAME of another Redis or Valkey server, for test_*_versions.py and " "test_backup_servers.py",
    )
    parser.addoption(
        "--client",
        action="append",
        default=[],
        help="additional Sentinel client with the interface of the programs in tests/clients",
    )
    parser.addoption(
        "--evidence", default=None, help="directory for the logs and state of failed tests (default: under /tmp)"
    )


def marked_profiles(item):
    mark = item.get_closest_marker("profiles")
    return mark.args if mark else ("fast",)


def profile_of(item):
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    return parameters.get("profile", marked_profiles(item)[0])


def marked_topologies(item):
    mark = item.get_closest_marker("topologies")
    return mark.args if mark else ("plain",)


def topology_of(item):
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    return parameters.get("topology", marked_topologies(item)[0])


def pytest_generate_tests(metafunc):
    if len(topologies := marked_topologies(metafunc.definition)) > 1:
        metafunc.parametrize("topology", topologies)
    first, *others = marked_profiles(metafunc.definition)
    if others:
        metafunc.parametrize(
            "profile", [first, *(pytest.param(name, marks=pytest.mark.other_profile) for name in others)]
        )


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    """Runs the tests with their own lab first, and the others by profile and topology, so that one lab runs at a time."""

    def stage(item):
        return PROFILES.index(profile_of(item)), list(TOPOLOGIES).index(topology_of(item))

    items.sort(key=lambda item: stage(item) if "_stage" in item.fixturenames else ())


@pytest.fixture(scope="module")
def bare_cluster(pytestconfig):
    with undeployed_cluster(pytestconfig, "bare") as result:
        yield result


@pytest.fixture(scope="session")
def package(pytestconfig):
    """The Debian package, built in a fresh clone with the command from the tutorial."""
    if prebuilt := pytestconfig.getoption("--package"):
        return prebuilt.resolve()
    command, _ = commands("docs/tutorial.md", "2. Install the agents")

    def make(directory):
        with builds.copy() as clone:
            environment = {**os.environ, "DEB_BUILD_OPTIONS": "nocheck"}  # Unit tests run separately.
            subprocess.run(command, shell=True, cwd=clone, check=True, timeout=1800, env=environment)
            shutil.copy(*clone.glob("build/*.deb"), directory)

    sources = [(path, (source.TOP / path).lstat().st_mtime_ns) for path in source.files() if path.parts[0] != "tests"]
    (result,) = cached("package", sources, make).iterdir()
    return result


@contextmanager
def source_of(commit):
    """Yields a temporary directory with the files of a commit."""
    with tempfile.TemporaryDirectory(prefix="redis-ha-release-") as tree:
        command = f"git archive {commit} | tar --extract --directory {tree}"
        subprocess.run(command, shell=True, cwd=TESTS.parent, check=True)
        yield tree


@pytest.fixture(scope="session")
def previous_package(pytestconfig):
    """The package of the previous release."""
    if prebuilt := pytestconfig.getoption("--previous-package"):
        return prebuilt.resolve()

    def make(directory):
        with source_of(PREVIOUS_RELEASE) as tree:
            shutil.copy(build(tree), directory)

    (result,) = cached("package", PREVIOUS_RELEASE, make).iterdir()
    return result


@pytest.fixture(scope="session")
def stored_release(pytestconfig):
    """The installed files of release 3.1.0."""
    if prebuilt := pytestconfig.getoption("--stored-release"):
        return prebuilt.resolve()

    def make(directory):
        with source_of(STORED_RELEASE) as tree:
            subprocess.run(["tests/prepare", "install", "plain"], cwd=tree, check=True, timeout=1800)
            shutil.copytree(Path(tree, "build/root"), directory, symlinks=True, dirs_exist_ok=True)

    return cached("release", STORED_RELEASE, make)


@pytest.fixture(scope="class")
def next_package(pytestconfig):
    """The package of a simulated future release, with extra fields in its messages and files."""
    if prebuilt := pytestconfig.getoption("--next-package"):
        yield prebuilt
        return
    with builds.copy() as clone:
        add_future_fields(clone)
        yield build(clone)


@pytest.fixture(scope="module")
def role_clusters(pytestconfig, package, tmp_path_factory):
    with RoleClusters(pytestconfig, package, tmp_path_factory, lambda: pytestconfig.stash[PASSED]) as clusters:
        yield clusters


@pytest.fixture(scope="module")
def _backup_lab(pytestconfig):
    with new_lab(pytestconfig, "backup") as lab:
        yield deploy_backup_cluster(lab)


@pytest.fixture
def backup_cluster(_backup_lab):
    """A cluster for the tests of backup and restore. See backup_kit.py."""
    _backup_lab.reset()
    return _backup_lab


@pytest.fixture
def machines(pytestconfig):
    """Three nodes with neither a cluster nor the agents installed."""
    with undeployed_cluster(pytestconfig, "readme", bare=True, install_dir=None) as result:
        yield result


class SharedCluster:
    """The cluster that most tests share. The plain one is deployed by the same code as in the demo."""

    def __init__(self, config):
        self.config, self.lab, self.cluster = config, None, None
        self.kind = None  # The profile and the topology

    def ready(self, profile, topology):
        is_reusable = self.cluster and self.kind == (profile, topology) and self.config.stash.get(PASSED, False)
        if not (is_reusable and self.cluster.recovers()):
            self.close()
            self.kind, layout = (profile, topology), TOPOLOGIES[topology]
            self.lab = new_lab(self.config, profile, token=TOKEN, **layout.lab_options)
            self.cluster = (
                deploy(Screen(), self.lab, profile) if topology == "plain" else layout.deploy(self.lab, profile)
            )
            self.cluster.record_baseline()
        self.config.stash[PASSED] = False
        return self.cluster

    def close(self):
        if self.lab:
            self.lab.down()
        self.lab = self.cluster = None


@pytest.fixture(scope="session")
def _stage(pytestconfig):
    shared = SharedCluster(pytestconfig)
    yield shared
    shared.close()


@pytest.fixture
def profile(request):
    """The name of the shared cluster's profile."""
    return profile_of(request.node)


@pytest.fixture
def topology(request):
    """The name of the shared cluster's topology. See helpers/topologies.py."""
    return topology_of(request.node)


@pytest.fixture
def cluster(_stage, profile, topology, pytestconfig):
    """The shared cluster, healthy and unmodified. It must be healthy again after the test."""
    ready = _stage.ready(profile, topology)
    yield ready
    if pytestconfig.stash[PASSED]:
        ready.wait_healthy()


@pytest.fixture
def observed(cluster, profile, pytestconfig, request):
    """Runs two writers, one of them with WAIT 1, and a reader during the test.

    Afterwards the cluster must recover without help and accept writes. No confirmed write may be
    lost, and two servers must never have accepted writes at the same time. With `durable`, every
    acknowledged write counts as confirmed.
    """
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        yield observer
        if not pytestconfig.stash[PASSED]:
            return
        if not observer.verdict:
            # Pacemaker 2.1 can stall for a minute after a network partition has healed.
            observer.wait_writes_after(time.monotonic(), 240)
            cluster.wait_healthy()
            observer.finish()
    verdict = observer.verdict
    if verdict.reads:
        pytestconfig.stash.setdefault(READ_AGES, []).append((verdict.oldest_read_s, request.node.name))
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert profile != "durable" or verdict.lost_acknowledged == []


@pytest.fixture
def unfenced(cluster):
    """Disables fencing, so that safety depends only on the ring, the lease and the promotion ranking."""
    cluster.set_property("stonith-enabled", "false")
    yield cluster
    cluster.set_property("stonith-enabled", "true")


@pytest.fixture
def persistence(unfenced, pytestconfig):
    yield lambda kind: set_persistence(unfenced, kind)
    if pytestconfig.stash[PASSED]:
        unfenced.wait_healthy()
        set_persistence(unfenced, "RDB")


@pytest.fixture
def external_replica(cluster):
    """Starts a replica with priority 100 on the client host, outside the cluster, and yields its
    address.
    """
    primary = cluster.wait_healthy()
    passwords = re.findall("^(?:user|masteruser|masterauth) .*\n", cluster.example.text("redis.conf"), re.M)
    with tempfile.TemporaryDirectory(prefix="redis-ha-outsider-") as directory:
        server = cluster.lab.client.popen([PROGRAM, "-"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
        server.stdin.write(
            f'port {REDIS}\ndir {directory}\nsave ""\nreplicaof {cluster.host_of(primary)} {REDIS}\n'
            + "".join(passwords)
        )
        server.stdin.close()
        cluster.wait(
            lambda: int(cluster.info(primary)["connected_slaves"]) == 3, 30, "the external replica is connected"
        )
        yield cluster.lab.client.address
        server.kill()
        server.wait()


@pytest.fixture
def report_figure(request):
    """Returns a function that adds a line to the final report, whether or not the test passes."""

    def report(line):
        request.config.stash.setdefault(FIGURES, []).append(line)

    return report


def pytest_terminal_summary(terminalreporter, config):
    figures, ages = config.stash.get(FIGURES, []), sorted(config.stash.get(READ_AGES, []))
    if ages:
        (oldest, test), (median, _) = ages[-1], ages[len(ages) // 2]
        figures.append(
            f"reads through HAProxy during {len(ages)} tests: at most {oldest:.1f} s stale, in {test};"
            f" median of the maxima {median:.1f} s (documented: 7 s)"
        )
    if figures:
        terminalreporter.section("figures")
        for line in figures:
            terminalreporter.write_line(f"figure: {line}")


@pytest.fixture
def random_delay():
    """Returns a function that draws a random delay in seconds, and prints it for the failure report."""

    def draw(low, high):
        delay = random.uniform(low, high)
        print(f"random delay: {delay:.3f} s")
        return delay

    return draw


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Saves the state and logs of all nodes when a test fails, unless a LabTimeout already did."""
    outcome = yield
    report = outcome.get_result()
    if report.when == "call" or report.failed:
        item.config.stash[PASSED] = report.passed
    if report.failed and call.excinfo and not getattr(call.excinfo.value, "dump", None):
        for lab in Lab.running:
            try:
                location = lab.save_evidence()
            except LabError as failure:
                location = failure
            report.sections.append(("evidence", str(location)))

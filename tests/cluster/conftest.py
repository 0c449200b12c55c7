# SPDX-License-Identifier: GPL-2.0-or-later
"""One lab with the pcs example for all scenarios, healthy before each: a new one after a scenario that failed, or
left it other than it was. Evidence of a failure goes into one folder, named in the failure.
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
from cluster.backup_kit import deploy_backup_cluster  # noqa: E402
from cluster.example import REDIS, Example  # noqa: E402
from cluster.package import add_future_fields, build  # noqa: E402
from cluster.harness import Cluster  # noqa: E402
from demo.play import deploy  # noqa: E402
from demo.screen import Screen  # noqa: E402
from documents import commands  # noqa: E402
from lab import Lab, LabError  # noqa: E402
from waits import PATIENCE  # noqa: E402


# An upgrade from Debian 12 needs one.
collect_ignore = [] if 'VERSION_ID="12"' in Path("/etc/os-release").read_text() else ["test_upgrade.py"]

PREVIOUS_RELEASE = "5a65aad"  # the release before this one: a commit or tag. tests/former has what it writes

TOLD = pytest.StashKey()
READ = pytest.StashKey()  # how old the oldest read of each observed scenario was: s
PASSED = pytest.StashKey()  # whether the last scenario did, as far as it has come


def pytest_addoption(parser):
    parser.addoption("--install-dir", default=os.environ.get("RHA_INSTALL_DIR", TESTS.parent / "build/root"),
                     help="what `make install DESTDIR=` wrote (default: $RHA_INSTALL_DIR, else build/root)")
    parser.addoption("--package", type=Path, help="of this suite, built before (default: built in a fresh clone)")
    parser.addoption("--former-package", type=Path, help="of the release before this one (default: built of that commit)")
    parser.addoption("--next-package", type=Path, help="of a build that says more than this one (default: built in a copy)")
    parser.addoption("--events", type=int, default=3, help="how many a soak has (default: 3)")
    parser.addoption("--megabytes", type=int, default=100, help="of data that go into a backup, and back (default: 100)")
    parser.addoption("--server", type=Path, action="append", default=[],
                     help="PREFIX/bin/NAME of another Redis or Valkey server to test backup and restore with")
    parser.addoption("--client", action="append", default=[],
                     help="one more program like those of tests/clients, to follow the primary with them")
    parser.addoption("--evidence", default=None,
                     help="folder for what the nodes said when something failed (default: in /tmp)")


def pytest_collection_modifyitems(items):
    """Scenarios with a lab of their own come first: that of all others, once it is up, costs a quarter of the machine."""
    items.sort(key=lambda item: "cluster" in item.fixturenames)


def new_lab(config, name, nodes=3, **options):
    options = {"install_dir": config.getoption("--install-dir"), **options}
    return Lab(nodes=nodes, name=f"{name}-{os.getpid()}", patience=PATIENCE, dump_dir=config.getoption("--evidence"), **options)


@contextmanager
def undeployed_cluster(config, name, **options):
    """A lab, and the example with its addresses; not deployed."""
    folder = tempfile.mkdtemp(prefix=f"redis-ha-{name}-")
    try:
        with new_lab(config, name, **options) as lab:
            yield Cluster(lab, Example(lab, folder))
    finally:
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def bare_cluster(pytestconfig):
    with undeployed_cluster(pytestconfig, "bare") as made:
        yield made


@pytest.fixture(scope="session")
def package(pytestconfig):
    """What README has an operator build, in a fresh clone."""
    if given := pytestconfig.getoption("--package"):
        yield given.resolve()
        return
    build, _ = commands("docs/tutorial.md", "2. Install the agents")
    with builds.copy() as clone:
        subprocess.run(build, shell=True, cwd=clone, check=True, timeout=1800,
                       env={**os.environ, "DEB_BUILD_OPTIONS": "nocheck"})  # other tiers run the unit tests
        (made,) = clone.glob("build/*.deb")
        yield made


def built_of(commit, folder):
    subprocess.run(f"git archive {commit} | tar --extract --directory {folder}", shell=True, cwd=TESTS.parent, check=True)
    return build(folder)


@pytest.fixture
def previous_package(pytestconfig, tmp_path):
    """Of the release that nodes may still have."""
    return pytestconfig.getoption("--former-package") or built_of(PREVIOUS_RELEASE, tmp_path)


@pytest.fixture
def next_package(pytestconfig):
    """Of a release to come: its messages and files have more than this build's."""
    if given := pytestconfig.getoption("--next-package"):
        yield given
        return
    with builds.copy() as clone:
        add_future_fields(clone)
        yield build(clone)


@pytest.fixture(scope="module")
def _backup_site(pytestconfig):
    with new_lab(pytestconfig, "backup") as lab:
        yield deploy_backup_cluster(lab)


@pytest.fixture
def backup_cluster(_backup_site):
    """README's cluster for the tests of backup and restore. See backup_kit.py."""
    _backup_site.reset()
    return _backup_site


@pytest.fixture
def machines(pytestconfig):
    """Three of them, without a cluster and without our agents."""
    with undeployed_cluster(pytestconfig, "readme", bare=True, install_dir=None) as made:
        yield made


class Stage:
    """The cluster that scenarios share, deployed as the demo deploys it."""

    def __init__(self, config):
        self.config, self.lab, self.cluster = config, None, None

    def ready(self):
        if not (self.cluster and self.config.stash.get(PASSED, False) and self.cluster.recovers()):
            self.close()
            self.lab = new_lab(self.config, "pcs")
            self.cluster = deploy(Screen(), self.lab)
            self.cluster.record_baseline()
        self.config.stash[PASSED] = False
        return self.cluster

    def close(self):
        if self.lab:
            self.lab.down()
        self.lab = self.cluster = None


@pytest.fixture(scope="session")
def _stage(pytestconfig):
    stage = Stage(pytestconfig)
    yield stage
    stage.close()


@pytest.fixture
def cluster(_stage, pytestconfig):
    """The pcs example, healthy and as it was deployed; healthy again when the scenario has passed."""
    ready = _stage.ready()
    yield ready
    if pytestconfig.stash[PASSED]:
        ready.wait_healthy()


@pytest.fixture
def observed(cluster, pytestconfig):
    """Two clients write, one of them with WAIT 1, and one reads, whatever the scenario does. At its end writes pass,
    the cluster has healed by itself, no confirmed write is lost, and never did two servers take writes at once."""
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        yield observer
        if not pytestconfig.stash[PASSED]:
            return
        if not observer.verdict:
            # Pacemaker 2.1 may stand still for a minute after a cut has healed.
            observer.wait_writes_after(time.monotonic(), 240)
            cluster.wait_healthy()
            observer.finish()
    verdict = observer.verdict
    if verdict.reads:
        pytestconfig.stash.setdefault(READ, []).append(verdict.oldest_read_s)
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


@pytest.fixture
def unfenced(cluster):
    """No fencing: what keeps the promises is the ring, the lease and the ranks alone."""
    cluster.pcs("property", "set", "stonith-enabled=false")
    yield cluster
    cluster.pcs("property", "set", "stonith-enabled=true")


PERSISTENCE = {"RDB": ("no", "3600 1"), "AOF": ("yes", ""), "neither": ("no", "")}


def rewrites(cluster, name):
    info = cluster.info(name, "persistence")
    return {info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"]}


def set_persistence(cluster, kind):
    """Every server keeps its data so, now and at its next start."""
    appendonly, save = PERSISTENCE[kind]
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "appendonly", appendonly)
        cluster.redis(node.name, "CONFIG", "SET", "save", save)
        node.run(["rm", "-f", "/var/lib/redis/dump.rdb"])
        text = cluster.example.redis_conf(node.name)
        node.write("/etc/redis/redis.conf", f'{text}\nappendonly {appendonly}\nsave "{save}"\n', 0o640,
                   "root:redis")
        if kind != "AOF":
            node.run(["rm", "-rf", "/var/lib/redis/appendonlydir"])
        cluster.wait(lambda name=node.name: rewrites(cluster, name) == {"0"}, 60, f"{node.name} has a whole AOF, or none")


@pytest.fixture
def persistence(unfenced):
    yield lambda kind: set_persistence(unfenced, kind)
    unfenced.wait_healthy()
    set_persistence(unfenced, "RDB")


@pytest.fixture
def external_replica(cluster):
    """Address of a read replica of the primary on the client's machine, outside the cluster, of priority 100."""
    primary = cluster.wait_healthy()
    passwords = re.findall("^(?:requirepass|masterauth) .*\n", cluster.example.text("redis.conf"), re.M)
    with tempfile.TemporaryDirectory(prefix="redis-ha-outsider-") as folder:
        server = cluster.lab.client.popen(["redis-server", "-"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
        server.stdin.write(f'port {REDIS}\ndir {folder}\nsave ""\nreplicaof {cluster.host_of(primary)} {REDIS}\n'
                           + "".join(passwords))
        server.stdin.close()
        cluster.wait(lambda: int(cluster.info(primary)["connected_slaves"]) == 3, 30, "it is linked")
        yield cluster.lab.client.address
        server.kill()
        server.wait()


@pytest.fixture
def report_figure(request):
    """tell(LINE): a figure for the end of the report, whether the scenario passes or not."""
    def note(line):
        request.config.stash.setdefault(TOLD, []).append(line)
    return note


def pytest_terminal_summary(terminalreporter, config):
    told, read = config.stash.get(TOLD, []), sorted(config.stash.get(READ, []))
    if read:
        told.append(f"reads through HAProxy during {len(read)} scenarios: {read[-1]:.1f} s old at most, median of them"
                    f" {read[len(read) // 2]:.1f} s (documented: 6 s)")
    if told:
        terminalreporter.section("figures")
        for line in told:
            terminalreporter.write_line(f"figure: {line}")


@pytest.fixture
def random_delay():
    """instant(FROM, TO): a random time in seconds; a failure shows what was drawn."""
    def draw(least, most):
        drawn = random.uniform(least, most)
        print(f"instant: {drawn:.3f} s")
        return drawn
    return draw


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """What every node said when a scenario failed; a lab's time-out has written it already."""
    outcome = yield
    report = outcome.get_result()
    if report.when == "call" or report.failed:
        item.config.stash[PASSED] = report.passed
    lab = next((item.funcargs[name].lab for name in ("cluster", "bare_cluster", "machines", "packaged", "backup_cluster")
                if name in item.funcargs), None)
    if report.failed and lab and call.excinfo and not getattr(call.excinfo.value, "dump", None):
        parent = item.config.getoption("--evidence") or tempfile.gettempdir()
        Path(parent).mkdir(parents=True, exist_ok=True)
        try:
            where = lab.dump(tempfile.mkdtemp(prefix=f"redis-ha-{item.name}-", dir=parent))
        except LabError as failure:  # the last scenario's fixtures ended with the lab
            where = failure
        report.sections.append(("evidence", str(where)))

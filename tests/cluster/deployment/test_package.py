# SPDX-License-Identifier: GPL-2.0-or-later
"""The Debian package: its quality checks, and upgrades and removal on a running cluster.

test_tutorial.py covers the first installation.
"""

import filecmp
import hashlib
import json
import os
import re
import shutil
import subprocess
import time

import pytest

import builds
from cluster.helpers.example import EPOCHS
from cluster.helpers.labs import new_lab, undeployed_cluster
from cluster.helpers.package import install, with_higher_version
from cluster.helpers.setup_cluster import TOKEN, OnePasswordCluster, ProfileCluster
from cluster.helpers.topologies import wait_ok
from cluster.helpers.user_checks import assert_applications_are_restricted, refused_logins
from cluster.helpers.users import convert
from documents import commands

EXAMPLE_DAEMONS = ("redis-watch", "sentinel-feed", "haproxy-watch")
PROFILE_DAEMONS = {
    "fast": (*EXAMPLE_DAEMONS, "vrrp-watch"),
    "durable": ("redis-watch", "redis-gate", "haproxy-watch", "vrrp-watch"),
}
OLD_KEYS = [f"key{number}" for number in range(2000)]  # They are written before an upgrade.
REMOVE, PURGE = "apt-get remove --yes redis-ha-agents", "apt-get purge --yes redis-ha-agents"
# A purge keeps the operator's files, and the state that belongs to the dataset.
KEPT = ("/etc/redis-ha", "/var/lib/redis-ha/redis")
# apt, dpkg and man-db keep records of removed packages here.
PACKAGE_RECORDS = ("/var/cache/", "/var/lib/apt/", "/var/lib/dpkg/", "/var/log/")


@pytest.fixture(scope="module")
def packaged(pytestconfig, package):
    """The three-node example, with the agents installed from the package."""
    with undeployed_cluster(pytestconfig, "package", install_dir=None) as cluster:
        for node in cluster.lab.nodes:
            install(node, package)
        cluster.example.deploy("pcs")
        wait_for_first_reloads(cluster)
        yield cluster


def wait_for_first_reloads(cluster):
    """A new HAProxy is reloaded for each server that it learns of, which replaces its worker."""
    names = {node.name for node in cluster.lab.nodes}

    def has_finished(name):
        knows_all = names <= set(cluster.haproxy_command(name, "show servers state").split())
        return knows_all and len(cluster.processes(name, "haproxy")) == 2

    cluster.wait_healthy()
    cluster.wait(lambda: all(map(has_finished, names)), 60, "every HAProxy knows all servers")


def daemons_of(cluster):
    return PROFILE_DAEMONS[cluster.profile] if isinstance(cluster, ProfileCluster) else EXAMPLE_DAEMONS


def process_ids(cluster):
    """Returns the PIDs of all servers and helper daemons, by node and program."""
    return cluster.server_processes() | {
        (node.name, program): cluster.processes(node.name, program)
        for node in cluster.lab.nodes
        for program in daemons_of(cluster)
    }


def files(node):
    """Lists the files of a node, except in /var/tmp, which it shares with the host."""
    paths = node.output("find /etc /run /usr /var -path /var/tmp -prune -o -print").splitlines()
    return {path for path in paths if not path.startswith(PACKAGE_RECORDS)}


def test_lintian_reports_nothing(package):
    result = subprocess.run(["lintian", "--allow-root", "--pedantic", package], stdout=subprocess.PIPE, text=True)
    assert (result.returncode, result.stdout) == (0, "")


def test_dpkg_buildpackage_works_in_a_clone(tmp_path):
    """It builds the source package too, and must leave out what an earlier build has left."""
    clone = tmp_path / "clone"
    with builds.copy() as top:
        shutil.copytree(top, clone, symlinks=True)
    (clone / "build").mkdir()
    (clone / "build/left-over").touch()
    environment = {**os.environ, "DEB_BUILD_OPTIONS": "nocheck", "DEB_BUILD_PROFILES": "nocheck"}
    subprocess.run(["dpkg-buildpackage"], cwd=clone, check=True, timeout=1800, env=environment)
    (archive,), (_,) = tmp_path.glob("*.tar.xz"), tmp_path.glob("redis-ha-agents_*.deb")
    names = subprocess.check_output(["tar", "--list", "--file", archive], text=True)
    assert "/debian/build\n" in names and "left-over" not in names


def test_build_is_reproducible(package):
    """The second build uses a different time, directory, umask, locale and time zone."""
    with builds.copy() as top:
        subprocess.run(
            "umask 077 && ./autogen.sh && ./configure && make deb",
            shell=True,
            cwd=top,
            check=True,
            timeout=1800,
            env={**os.environ, "DEB_BUILD_OPTIONS": "nocheck", "LC_ALL": "C", "TZ": "JST-9"},
        )
        (rebuilt,) = top.glob("*.deb")
        assert rebuilt.name == package.name
        assert filecmp.cmp(rebuilt, package, shallow=False)


def test_purge_leaves_no_files(pytestconfig, package):
    with new_lab(pytestconfig, "purge", nodes=1, bare=True, install_dir=None) as lab:
        node = lab.node("n1")
        node.write("/etc/apt/apt.conf.d/99lab", 'APT::Get::Upgrade "false";\n')  # The lab has no Internet access.
        node.run("\n".join(commands("docs/dev/building.md", "Dependencies")))
        before = files(node)
        install(node, package)
        assert len(files(node)) > len(before)
        node.run(PURGE)
        assert files(node) - before == set()


def test_autopkgtest_passes(pytestconfig, package):
    """Runs debian/tests inside a lab node, so that nothing is installed on the host. They start a nested lab."""
    with new_lab(pytestconfig, "autopkgtest", nodes=1, bare=True, install_dir=None) as lab, builds.copy() as source:
        node = lab.node("n1")
        shutil.copytree(source, f"/proc/{node.pid}/root/tmp/source", symlinks=True)
        shutil.copy(package, f"/proc/{node.pid}/root/tmp")
        # autopkgtest expects debian/changelog, which our build generates.
        node.run(
            f"dpkg-deb --fsys-tarfile /tmp/{package.name} | tar -xO ./usr/share/doc/redis-ha-agents/changelog.gz"
            " | gunzip >/tmp/source/debian/changelog"
        )
        result = node.run(f"autopkgtest /tmp/{package.name} /tmp/source -- null", check=False, timeout=900)
        assert result.returncode == 0, result.stdout[-4000:]


def verify_failover(cluster):
    """Kills the primary, and verifies that `redis-ha` can query every redis-watch, whatever its version."""
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    new = cluster.wait_healthy()

    def reports_all_servers(node):
        status = json.loads(node.run(["redis-ha", "--json"], check=False).stdout)
        return (status["primary"], status["replicas_linked"]) == (new, 2)

    # A redis-watch notices a new replication link at its next poll.
    for node in cluster.lab.nodes:
        cluster.wait(lambda node=node: reports_all_servers(node), 10, f"redis-ha on {node.name} reports all servers")
    output = " ".join(cluster.node(new).run(["redis-ha", "check"], check=False, timeout=60).stdout.split())
    assert not re.search("(did|does) not respond", output), output
    # A server that crashes three times within ten minutes would stay stopped. The monitor that records
    # the latest crash may run after this cleanup.
    cluster.node(new).run(["crm_resource", "--cleanup"])
    cluster.settle()


def helper_executables(cluster, name):
    """Returns the executable of each helper daemon on a node. The kernel marks a replaced file as deleted."""
    node = cluster.node(name)
    return {
        program: node.output(["readlink", f"/proc/{pid}/exe"])
        for program in daemons_of(cluster)
        for pid in cluster.processes(name, program)
    }


def replace_package(cluster, name, package, command=None):
    """Installs a package on one node, and tests a failover before and after restarting the cluster there.

    The agents are replaced immediately, but the helper daemons only by the restart.
    """
    before = process_ids(cluster)
    install(cluster.node(name), package, command)
    cluster.settle()
    assert process_ids(cluster) == before
    assert all(path.endswith(" (deleted)") for path in helper_executables(cluster, name).values())
    verify_failover(cluster)
    for action in ("stop", "start"):
        cluster.node(name).run(["pcs", "cluster", action], timeout=240)
    cluster.lab.wait_online()
    verify_failover(cluster)
    paths = helper_executables(cluster, name)
    assert set(paths) == set(daemons_of(cluster)), paths
    assert not any(path.endswith(" (deleted)") for path in paths.values()), paths


def observer_keys(cluster):
    return set(cluster.via_vip_retrying("KEYS", "observer:*").split())


def roll_out(cluster, package, command=None):
    """Installs a package node by node, while clients write. What they wrote in an earlier rollout must survive too."""
    cluster.wait_healthy()
    earlier = observer_keys(cluster)
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        for node in cluster.lab.nodes:
            replace_package(cluster, node.name, package, command)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert getattr(cluster, "profile", None) != "durable" or verdict.lost_acknowledged == []
    assert cluster.via_vip_retrying("EXISTS", *OLD_KEYS) == str(len(OLD_KEYS))
    assert earlier < observer_keys(cluster)


class RollingUpgrade:
    """A subclass provides `releases`: a cluster that runs the older of two packages, and both packages.

    The downgrade continues with the cluster that the upgrade has left, and can also run alone.
    """

    @pytest.fixture(scope="class")
    def upgraded(self, releases):
        cluster, _, newer = releases
        wait_for_first_reloads(cluster)
        cluster.via_vip_retrying("MSET", *(word for key in OLD_KEYS for word in (key, "value")))
        roll_out(cluster, newer)

    def test_upgrade(self, upgraded):
        """The fixture has the assertions."""

    def test_downgrade(self, releases, upgraded):
        cluster, older, _ = releases
        [command] = commands("docs/runbooks/operations.md", "Upgrade or downgrade the agents")
        roll_out(cluster, older, command)


class TestFromThePreviousRelease(RollingUpgrade):
    """That release generates the configuration. The crashes may cost `fast` its unconfirmed writes."""

    @pytest.fixture(scope="class", params=["fast", "durable"])
    def releases(self, request, pytestconfig, previous_package, package):
        with new_lab(pytestconfig, "previous", token=TOKEN, install_dir=None) as lab:
            for node in lab.nodes:
                install(node, previous_package)
            yield ProfileCluster(lab, request.param), previous_package, package


@pytest.mark.parametrize("name", ["fast", "durable"])
def test_the_previous_release_is_upgraded_and_converted_under_writers(pytestconfig, previous_package, package, name):
    with new_lab(pytestconfig, "converted", token=TOKEN, install_dir=None) as lab:
        for node in lab.nodes:
            install(node, previous_package)
        cluster = OnePasswordCluster(lab, name)
        cluster.wait_healthy()
        with cluster.observer() as observer:
            observer.wait_writes_after(0, 30)
            for node in lab.nodes:
                install(node, package)
            lab.node("n1").run("redis-ha restart --updated", timeout=600)
            convert(cluster, lambda _: observer.wait_writes_after(time.monotonic(), 30))
            wait_ok(cluster)
            assert_applications_are_restricted(cluster)
            assert (refused_logins(cluster), observer.finish().lost_acknowledged) == ([], [])
        verify_failover(cluster)


class TestToAFutureRelease(RollingUpgrade):
    """That release has additional fields in its messages and files."""

    @pytest.fixture(scope="class")
    def releases(self, pytestconfig, package, next_package):
        with undeployed_cluster(pytestconfig, "rolling", install_dir=None) as cluster:
            for node in cluster.lab.nodes:
                install(node, package)
            cluster.example.deploy("pcs")
            yield cluster, package, next_package


def test_upgrade_restarts_no_process(packaged, package, tmp_path):
    cluster, newer = packaged, with_higher_version(package, tmp_path)
    cluster.settle()
    before = process_ids(cluster)
    assert all(before.values())
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        for node in cluster.lab.nodes:
            install(node, newer)
        cluster.settle()
        assert process_ids(cluster) == before
        old = cluster.promoted()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def test_sos_report_is_complete_and_has_no_password(packaged):
    """This includes passwords in configuration files, and those that Redis quotes in an error message."""
    node = packaged.node("n1")
    conf = node.read("/etc/redis/redis.conf")
    log = "/run/redis-ha/redis/redis/start.log"
    digest = hashlib.sha256(b"of-app").hexdigest()
    secrets = f"user app on >of-app ~* +@read\nuser again on #{digest}\nMasterAuth of-replicas\n"
    node.write("/etc/redis/redis.conf", f"{conf}\n{secrets}", 0o640, "root:redis")
    node.write("/etc/haproxy/redis.cfg", 'backend collected\n    tcp-check send "auth of-checks\\r\\n"\n')
    node.run(f"echo 'requirepass of-log too-many' | redis-server - 2>>{log}", check=False)
    node.write("/etc/only-for-root", "of-root\n", 0o600)
    node.run("runuser -u redis -- ln -s /etc/only-for-root /etc/redis/link.conf")
    node.run("runuser -u redis -- ln -s /etc/only-for-root /var/log/redis/link.log")
    node.run("pkill -TRAP -x redis-watch")
    dumps = "/var/lib/redis-ha/redis/redis/blackbox/request-*Z"
    packaged.wait(lambda: node.run(f"ls {dumps}", check=False).stdout, 30, "the flight recorder is dumped")
    node.run("sos report --batch --tmp-dir /tmp", timeout=1200)
    node.write("/etc/redis/redis.conf", conf, 0o640, "root:redis")
    node.run("rm /etc/haproxy/redis.cfg /etc/only-for-root /etc/redis/link.conf /var/log/redis/link.log")
    node.run("mkdir /tmp/sos && tar --extract --strip-components=1 --directory /tmp/sos --file /tmp/sosreport-*.tar.xz")

    def lines(text):
        return node.run(["grep", "-rhF", "--", text, "/tmp/sos"], check=False).stdout

    identity = node.read("/var/lib/redis-ha/sentinel/sentinel/identity").split()
    assert "Clients can write" in lines("Clients can write")
    assert "backend collected" in lines("backend collected")
    assert "server n2 " in node.read("/tmp/sos/run/redis-ha/haproxy/haproxy/backends.cfg")
    assert "wrong number of arguments" in node.read(f"/tmp/sos{log}")
    node.run(f"cmp {dumps} /tmp/sos{dumps}")
    assert "user app on" in lines("user app on")
    leaked = node.run(["grep", "-rx", "of-root", "/tmp/sos"], check=False).stdout
    assert leaked == "", "a symbolic link owned by the redis user was followed"
    for secret in (packaged.example.password, "of-app", digest, "of-replicas", "of-checks", "of-log", *identity[1:3]):
        assert lines(secret) == ""


def test_removal_is_refused_while_servers_run_and_keeps_the_epochs(packaged, package):
    cluster, before = packaged, process_ids(packaged)
    node = cluster.node(cluster.replicas()[0])
    refused = node.run(REMOVE, check=False)
    assert refused.returncode != 0 and "pcs cluster stop" in refused.stdout
    assert process_ids(cluster) == before

    node.run("pcs cluster stop")
    epochs = node.read(EPOCHS)
    node.run(PURGE)
    leftovers = {path for path in files(node) if "redis-ha" in path and not path.startswith(KEPT)}
    assert leftovers == {"/var/lib/redis-ha"}
    install(node, package)
    assert node.read(EPOCHS) == epochs
    node.run("pcs cluster start")
    cluster.wait_healthy()

# SPDX-License-Identifier: GPL-2.0-or-later
"""The package: an upgrade below a cluster that runs, a removal, and what either leaves. README's steps with it are
test_tutorial's.
"""

import filecmp
import hashlib
import json
import os
import shutil
import subprocess

import pytest

import builds
from cluster.conftest import new_lab, undeployed_cluster
from cluster.example import EPOCHS
from cluster.package import install, with_higher_version
from documents import commands

COMPANIONS = ("redis-watch", "sentinel-feed", "haproxy-watch")
REMOVE, PURGE = "apt-get remove --yes redis-ha-agents", "apt-get purge --yes redis-ha-agents"
KEPT = ("/etc/redis-ha", "/var/lib/redis-ha/redis")  # the operator's own files, and what belongs to the data
# Of apt, dpkg and man-db, which remember what was there.
LISTS = ("/var/cache/", "/var/lib/apt/", "/var/lib/dpkg/", "/var/log/")


@pytest.fixture(scope="module")
def packaged(pytestconfig, package):
    """The example, with agents that came by the package."""
    with undeployed_cluster(pytestconfig, "package", install_dir=None) as made:
        for node in made.lab.nodes:
            install(node, package)
        made.example.deploy("pcs")
        made.wait_healthy()
        yield made


def running(cluster):
    return cluster.server_processes() | {(node.name, program): cluster.processes(node.name, program)
                                         for node in cluster.lab.nodes for program in COMPANIONS}


def files(node):
    """But for /var/tmp, where a node sees what others do on this machine."""
    found = node.output("find /etc /run /usr /var -path /var/tmp -prune -o -print").splitlines()
    return {path for path in found if not path.startswith(LISTS)}


def test_lintian_is_content(package):
    done = subprocess.run(["lintian", "--allow-root", "--pedantic", package], stdout=subprocess.PIPE, text=True)
    assert (done.returncode, done.stdout) == (0, "")


def test_the_same_source_gives_the_same_package(package):
    """Built again: later, in another folder, where files, language and time are set in another way."""
    with builds.copy() as top:
        subprocess.run("umask 077 && ./autogen.sh && ./configure && make deb", shell=True, cwd=top, check=True, timeout=1800,
                       env={**os.environ, "DEB_BUILD_OPTIONS": "nocheck", "LC_ALL": "C", "TZ": "JST-9"})
        (again,) = top.glob("*.deb")
        assert again.name == package.name
        assert filecmp.cmp(again, package, shallow=False)


def test_a_purge_leaves_nothing(pytestconfig, package):
    with new_lab(pytestconfig, "purge", nodes=1, bare=True, install_dir=None) as lab:
        node = lab.node("n1")
        node.write("/etc/apt/apt.conf.d/99lab", 'APT::Get::Upgrade "false";\n')  # there is no network
        node.run("\n".join(commands("docs/dev/building.md", "Dependencies")))
        before = files(node)
        install(node, package)
        assert len(files(node)) > len(before)
        node.run(PURGE)
        assert files(node) - before == set()


def test_autopkgtest_is_content(pytestconfig, package):
    """debian/tests on a node of a lab, which starts three nodes of its own. Nothing is installed on this machine."""
    with new_lab(pytestconfig, "autopkgtest", nodes=1, bare=True, install_dir=None) as lab, builds.copy() as source:
        node = lab.node("n1")
        shutil.copytree(source, f"/proc/{node.pid}/root/tmp/source", symlinks=True)
        shutil.copy(package, f"/proc/{node.pid}/root/tmp")
        # A Debian source package has one.
        node.run(f"dpkg-deb --fsys-tarfile /tmp/{package.name} | tar -xO ./usr/share/doc/redis-ha-agents/changelog.gz"
                 " | gunzip >/tmp/source/debian/changelog")
        done = node.run(f"autopkgtest /tmp/{package.name} /tmp/source -- null", check=False, timeout=900)
        assert done.returncode == 0, done.stdout[-4000:]


def test_an_upgrade_touches_nothing_that_runs(packaged, package, tmp_path):
    cluster, newer = packaged, with_higher_version(package, tmp_path)
    cluster.settle()
    before = running(cluster)
    assert all(before.values())
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        for node in cluster.lab.nodes:
            install(node, newer)
        cluster.settle()
        assert running(cluster) == before
        old = cluster.promoted()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def crash(cluster):
    """The primary. Every node's redis-ha asks the watch there, and `redis-ha check` those of all, whatever build they are of."""
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    new = cluster.wait_healthy()
    for node in cluster.lab.nodes:
        told = json.loads(node.run(["redis-ha", "--json"], check=False).stdout)
        assert (told["primary"], told["replicas_linked"]) == (new, 2), told
    assert "no answer" not in cluster.node(new).run(["redis-ha", "check"], check=False, timeout=60).stdout
    cluster.cleanup()  # a server that crashes three times within ten minutes would stay down


def programs(cluster, name):
    """The files that run there as companions; one that was replaced is marked as deleted."""
    node = cluster.node(name)
    return {program: node.output(["readlink", f"/proc/{pid}/exe"])
            for program in COMPANIONS for pid in cluster.processes(name, program)}


def step(cluster, name, package, command=None):
    """The node gets that build. Its agents are new at once, its companions after a restart. The primary crashes beside either."""
    before = running(cluster)
    install(cluster.node(name), package, command)
    cluster.settle()
    assert running(cluster) == before
    assert all(path.endswith(" (deleted)") for path in programs(cluster, name).values())
    crash(cluster)
    for action in ("stop", "start"):
        cluster.node(name).run(["pcs", "cluster", action], timeout=240)
    cluster.lab.wait_online()
    crash(cluster)
    found = programs(cluster, name)
    assert set(found) == set(COMPANIONS) and not any(path.endswith(" (deleted)") for path in found.values()), found


def test_each_build_beside_the_one_before(pytestconfig, previous_package, next_package):
    """From the former release to one that says more than this one, and back, node by node, under writers."""
    [back] = commands("docs/how-to/upgrade.md", "Upgrade or downgrade the agents")
    with undeployed_cluster(pytestconfig, "former", install_dir=None) as cluster:
        for node in cluster.lab.nodes:
            install(node, previous_package)
        cluster.example.deploy("pcs")
        cluster.wait_healthy()
        cluster.via_vip_retrying("EVAL", "for i = 1, 2000 do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
        with cluster.observer() as observer:
            observer.wait_writes_after(0, 30)
            for package, command in ((next_package, None), (previous_package, back)):
                for node in cluster.lab.nodes:
                    step(cluster, node.name, package, command)
            verdict = observer.finish()
        assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
        assert int(cluster.via_vip_retrying("DBSIZE")) >= 2000


def test_an_archive_of_sos_has_what_support_needs_and_no_password(packaged):
    """Not even one that the operator wrote in clear, or that Redis repeated as it refused its file."""
    node = packaged.node("n1")
    conf = node.read("/etc/redis/redis.conf")
    log = "/run/redis-ha/redis/redis/start.log"
    digest = hashlib.sha256(b"of-app").hexdigest()
    node.write("/etc/redis/redis.conf", f"{conf}\nuser app on >of-app ~* +@read\nuser again on #{digest}\nMasterAuth of-replicas\n",
               0o640, "root:redis")
    node.write("/etc/haproxy/redis.cfg", 'backend collected\n    tcp-check send "auth of-checks\\r\\n"\n')
    node.run(f"echo 'requirepass of-log too-many' | redis-server - 2>>{log}", check=False)
    node.write("/etc/only-for-root", "of-root\n", 0o600)
    node.run("runuser -u redis -- ln -s /etc/only-for-root /etc/redis/link.conf")
    node.run("runuser -u redis -- ln -s /etc/only-for-root /var/log/redis/link.log")
    node.run("sos report --batch --tmp-dir /tmp", timeout=1200)
    node.write("/etc/redis/redis.conf", conf, 0o640, "root:redis")
    node.run("rm /etc/haproxy/redis.cfg /etc/only-for-root /etc/redis/link.conf /var/log/redis/link.log")
    node.run("mkdir /tmp/sos && tar --extract --strip-components=1 --directory /tmp/sos --file /tmp/sosreport-*.tar.xz")

    def lines(text):
        return node.run(["grep", "-rhF", "--", text, "/tmp/sos"], check=False).stdout

    identity = node.read("/var/lib/redis-ha/sentinel/sentinel/identity").split()
    assert "Clients can write" in lines("Clients can write")
    assert "backend collected" in lines("backend collected")
    assert "wrong number of arguments" in node.read(f"/tmp/sos{log}")
    assert "user app on" in lines("user app on")
    assert node.run(["grep", "-rx", "of-root", "/tmp/sos"], check=False).stdout == "", "a link of Redis's user was followed"
    for secret in (packaged.example.password, "of-app", digest, "of-replicas", "of-checks", "of-log", *identity[1:3]):
        assert lines(secret) == ""


def test_a_removal_waits_for_the_servers_and_keeps_the_epochs(packaged, package):
    cluster, before = packaged, running(packaged)
    node = cluster.node(cluster.replicas()[0])
    refused = node.run(REMOVE, check=False)
    assert refused.returncode != 0 and "pcs cluster stop" in refused.stdout
    assert running(cluster) == before

    node.run("pcs cluster stop")
    epochs = node.read(EPOCHS)
    node.run(PURGE)
    assert {path for path in files(node) if "redis-ha" in path and not path.startswith(KEPT)} == {"/var/lib/redis-ha"}
    install(node, package)
    assert node.read(EPOCHS) == epochs
    node.run("pcs cluster start")
    cluster.wait_healthy()

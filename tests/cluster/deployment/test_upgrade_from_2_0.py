# SPDX-License-Identifier: GPL-2.0-or-later
"""The planned stop between release 2.0.0 and this one, and the packages that insist on it.

test_ansible.py covers the role.
"""

import re
import shutil
import subprocess
import time
from contextlib import contextmanager

from cluster.helpers.data_files import expects_data_files
from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.package import install
from cluster.helpers.synchronous_kit import last_promotion, wait_counted
from cluster.helpers.upgrade_kit import REFUSAL, cluster_of_2_0
from documents import TOP, commands

GUIDE = "docs/how-to/upgrade.md"
(INSTALL,) = commands(GUIDE, "3. Install the package")
INSTALLED = "dpkg --status redis-ha-agents; md5sum /usr/sbin/redis-ha /usr/libexec/redis-ha/*; cat /run/redis-ha/*/*/*process || true"
AGENT = "OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=lb OCF_RESKEY_config=/etc/lb.cfg /usr/lib/ocf/resource.d/redis-ha/haproxy"


def assert_refused(node, package, command=INSTALL):
    before = node.output(INSTALLED)
    shutil.copy(package, f"/proc/{node.pid}/root/tmp")
    result = node.run(f"cd /tmp && {command}", check=False, timeout=120)
    node.run(["rm", f"/tmp/{package.name}"])
    assert result.returncode != 0 and REFUSAL in result.stdout + result.stderr, result
    assert node.output(INSTALLED) == before


def run_step(cluster, heading):
    for command in commands(GUIDE, heading):
        if "sentinel-clone" not in cluster.clones:
            command = command.replace(" sentinel-clone", "")
        # A lab has warnings. The state OK shows that there is no error.
        cluster.node("n1").run(command, check=command != "redis-ha check", timeout=300)


def wait_ok(cluster):
    cluster.wait_healthy()
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the state is OK", every=0.5)


@contextmanager
def resources_stopped(cluster):
    run_step(cluster, "2. Stop the resources")
    yield
    run_step(cluster, "4. Start the resources")


@contextmanager
def cluster_stopped(cluster):
    (stop,) = commands("docs/how-to/reboot.md", "Shut down the whole cluster")
    for node in cluster.lab.nodes:
        node.run(f"{stop} --force", timeout=300)
    yield
    for node in cluster.lab.nodes:
        node.cluster_start()
    cluster.lab.wait_online()


def change_release(cluster, package, stopped=resources_stopped, extra_commands=()):
    """Follows the guide while clients write."""
    wait_ok(cluster)
    promotion = last_promotion(cluster)["when"]
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        run_step(cluster, "1. Prepare for the stop")
        with stopped(cluster):
            for node in cluster.lab.nodes:
                install(node, package, INSTALL)
                node.run(" && ".join([*extra_commands, "test ! -e /run/redis-ha"]))
                assert not node.output("find /var/lib/redis-ha -name watermark")
        wait_ok(cluster)
        observer.wait_writes_after(time.monotonic(), 60)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert promotion in [each["when"] for each in report(cluster, "n1", "history")["promotions"]]


def assert_fails_over(cluster):
    primary = cluster.wait_healthy()
    cluster.kill_redis(primary)
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait_healthy()


def test_a_fast_cluster_without_persistence_keeps_its_data(pytestconfig, package_2_0, package):
    with cluster_of_2_0(pytestconfig, package_2_0, "fast") as cluster:
        for node in cluster.lab.nodes:
            cluster.redis(node.name, "CONFIG", "SET", "save", "")
            node.run("""echo 'save ""' | redis-ha append-config && rm -f /var/lib/redis/dump.rdb""")
            cluster.wait(lambda node=node: not expects_data_files(node), 30, f"{node.name} expects no data files")
        cluster.via_vip_retrying("SET", "only-in", "memory")
        for node in cluster.lab.nodes:
            for command in remedy_commands(wait_finding(cluster, "n1", "persistence-disabled", "check", on=node.name)):
                node.run(command, env={"REDISCLI_AUTH": cluster.password})
        assert_refused(cluster.node("n2"), package)
        change_release(cluster, package)
        assert_fails_over(cluster)
        assert cluster.via_vip_retrying("GET", "only-in") == "memory"


def test_a_durable_cluster_keeps_its_data_and_proofs_in_both_directions(pytestconfig, package_2_0, package):
    with cluster_of_2_0(pytestconfig, package_2_0, "durable") as cluster:
        wait_counted(cluster)
        assert_refused(cluster.node("n2"), package)
        for change in (
            (package, resources_stopped),
            (package_2_0, resources_stopped, commands(GUIDE, "Go back to 2.0.0")),
            (package, cluster_stopped),
        ):
            change_release(cluster, *change)
            wait_counted(cluster)
            assert last_promotion(cluster)["proven"]
        assert_fails_over(cluster)


def test_standby_and_maintenance_mode_do_not_replace_the_stop(pytestconfig, package_2_0, package):
    with cluster_of_2_0(pytestconfig, package_2_0, "fast") as cluster:
        node = cluster.node("n3")
        cluster.pcs("node", "standby", "n3", "--wait")
        assert_refused(node, package)

        # The node then runs only HAProxy, Sentinel and keepalived, and Pacemaker cannot be asked.
        cluster.pcs("resource", "ban", "redis-clone", "n3")
        cluster.pcs("node", "unstandby", "n3", "--wait")
        cluster.pcs("property", "set", "maintenance-mode=true")
        node.cluster_stop(120)
        assert_refused(node, package)


def rpm_with_our_scripts(directory, version):
    """Builds an RPM without files. That of 2.0.0 needs no scripts."""
    scripts = re.search(r"^%pre .*?(?=^%files)", (TOP / "rpm/redis-ha-agents.spec.in").read_text(), re.M | re.S)[0]
    scripts = "" if version == "2.0.0" else scripts.replace("debian/", f"{TOP}/debian/")
    spec = directory / f"{version}.spec"
    spec.write_text(
        f"Name: redis-ha-agents\nVersion: {version}\nRelease: 1\nSummary: Scripts\nLicense: GPL-2.0-or-later\n"
        f"%description\n{scripts}%files\n"
    )
    subprocess.run(
        ["rpmbuild", "-bb", "--define", f"_topdir {directory}", "--dbpath", directory / "db", spec], check=True
    )
    (result,) = directory.glob(f"RPMS/*/redis-ha-agents-{version}-*.rpm")
    return result


def test_both_formats_refuse_while_a_server_runs_without_a_helper_daemon(pytestconfig, package_2_0, package, tmp_path):
    """The files come from the Debian packages. An upgrade from 3.0.0 needs no stop."""
    old, new, later = (rpm_with_our_scripts(tmp_path, version) for version in ("2.0.0", "3.0.0", "3.1.0"))
    rpm = "rpm --dbpath /var/lib/rpm --upgrade --oldpackage --nodeps redis-ha-agents-*.rpm"
    with new_lab(pytestconfig, "formats", nodes=1, bare=True, install_dir=None) as lab:
        node = lab.node("n1")
        node.write("/etc/lb.cfg", "listen any\n    bind :7000\n")
        install(node, old, rpm)
        install(node, package_2_0)
        node.run(f"{AGENT} start")
        assert_refused(node, package)
        assert_refused(node, new, rpm)
        node.run(f"{AGENT} stop")
        node.write("/run/redis-ha/haproxy/lb/process", "1 1 /usr/sbin/haproxy\n")  # Its ID has been reused.
        install(node, new, rpm)
        node.run("test ! -e /run/redis-ha")
        install(node, package)

        node.run(f"{AGENT} start")
        install(node, later, rpm)
        install(node, package, f"{INSTALL} --reinstall")
        node.run(f"test -e /run/redis-ha/haproxy/lb/process && {AGENT} monitor")

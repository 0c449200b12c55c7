# SPDX-License-Identifier: GPL-2.0-or-later
"""The upgrade from release 1.1.0, whose haproxy.cfg lists the servers.

synchronous/test_reconfiguration.py completes that of a synchronous cluster, and test_ansible.py covers the role.
"""

import subprocess
import time

from cluster.helpers.example import WRITES
from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.package import install
from cluster.helpers.upgrade_kit import DIRECTORY, cluster_of_1_1, generate_file, go_back, upgrade

REFUSAL = "first stage the new haproxy.cfg"
INSTALLED = f"dpkg-query -W redis-ha-agents; md5sum {HAPROXY_CFG} /usr/sbin/redis-ha /usr/lib/ocf/resource.d/redis-ha/*"


def assert_connections_are_held(cluster):
    """Connects to every HAProxy while there is no primary. Each client must be served by the next one."""
    target_role = ["crm_resource", "--resource", "redis-clone", "--meta"]
    first = cluster.node("n1")
    first.run([*target_role, "--set-parameter", "target-role", "--parameter-value", "Unpromoted"])
    cluster.wait(lambda: not cluster.promoted() and not any(cluster.usable_servers(name, "writes") for name in cluster.names),
                 60, "no HAProxy has a primary")
    clients = [cluster.lab.client.popen(["redis-cli", "-h", node.address, "-p", str(WRITES), "ROLE"], text=True,
                                        env={"REDISCLI_AUTH": cluster.password}, stdout=subprocess.PIPE)
               for node in cluster.lab.nodes]
    connected = f"ss -Htn state established dport = :{WRITES} and not dst {cluster.address}"
    cluster.wait(lambda: len(cluster.lab.client.output(connected).splitlines()) == len(clients), 30, "all clients wait")
    first.run([*target_role, "--delete-parameter", "target-role"])
    assert [client.communicate(timeout=60)[0].split()[:1] for client in clients] == [["master"]] * len(clients)
    cluster.wait_healthy()


def assert_fails_over(cluster, observer):
    primary = cluster.wait_healthy()
    cluster.forget_faults()
    cluster.kill_redis(primary)
    cluster.wait_promoted_elsewhere(primary)
    observer.wait_writes_after(time.monotonic(), 90)
    cluster.wait_healthy()


def restart_cluster_on(cluster, node):
    node.cluster_stop(120)
    node.cluster_start()
    cluster.wait_healthy()


def test_an_asynchronous_cluster_keeps_serving_and_holding_with_its_unchanged_file(pytestconfig, package_1_1, package):
    """At one point, n1 runs the new daemons, n2 the previous ones with the new agents, and n3 only release 1.1.0."""
    with cluster_of_1_1(pytestconfig, package_1_1, "--fast-failover --vrrp") as cluster, cluster.observer() as observer:
        n1, n2, n3 = cluster.lab.nodes
        observer.wait_writes_after(0, 30)
        install(n1, package)
        install(n2, package)
        restart_cluster_on(cluster, n1)
        assert_connections_are_held(cluster)
        assert_fails_over(cluster, observer)

        install(n3, package)
        restart_cluster_on(cluster, n2)
        restart_cluster_on(cluster, n3)
        assert_connections_are_held(cluster)
        assert_fails_over(cluster, observer)
        for name in cluster.names:
            assert wait_finding(cluster, "n1", "haproxy-own-backends", "check", on=name)["severity"] == "warning"
        cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the state is OK")
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def test_an_asynchronous_cluster_is_upgraded_in_one_step_per_node_and_goes_back(pytestconfig, package_1_1, package):
    with cluster_of_1_1(pytestconfig, package_1_1, "--sentinel") as cluster, cluster.observer() as observer:
        previous = cluster.node("n1").read(HAPROXY_CFG)
        observer.wait_writes_after(0, 30)
        for node in cluster.lab.nodes:
            assert "lacks these lines" not in generate_file(node, package)
        for node in cluster.lab.nodes:
            upgrade(node, package)
            cluster.wait_healthy()
            assert f"\n    bind {cluster.address}:6379 transparent\n" in node.read(HAPROXY_CFG)
        assert_fails_over(cluster, observer)
        assert "haproxy-own-backends" not in finding_ids(cluster, "n1", "check")
        for node in cluster.lab.nodes:
            node.run(f"sh {DIRECTORY}/files/install.sh")  # A second run keeps the copy of the previous file.
            go_back(node, package_1_1)
            cluster.wait_healthy()
            assert node.read(HAPROXY_CFG) == previous
        observer.wait_writes_after(time.monotonic(), 90)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def test_the_package_refuses_a_synchronous_node_until_the_file_is_staged(pytestconfig, package_1_1, package):
    def assert_refused():
        before = node.output(INSTALLED)
        result = node.run(install_only, check=False, timeout=120)
        assert result.returncode != 0 and REFUSAL in result.stdout + result.stderr
        assert node.output(INSTALLED) == before and not node.output("dpkg --audit")

    install_only = f"apt-get install --yes {DIRECTORY}/redis-ha-agents_*.deb"
    with cluster_of_1_1(pytestconfig, package_1_1, "--synchronous") as cluster:
        node = cluster.node("n3")
        cluster.wait(lambda: report(cluster, "n1")["synchronous"], 90, "the mode is on")
        generate_file(node, package)
        processes = cluster.server_processes()
        assert_refused()
        assert cluster.server_processes() == processes
        node.cluster_stop(120)
        assert_refused()
        # Either source is enough. A voter has only the CIB.
        for source in ("/var/lib/pacemaker/cib", "/var/lib/redis-ha/redis"):
            node.run(["mv", source, "/var/lib/aside"])
            assert_refused()
            node.run(["mv", "/var/lib/aside", source])
        node.run(f"sh {DIRECTORY}/files/install.sh && {install_only}", timeout=120)
        node.cluster_start()
        cluster.wait_attributes("haproxy-synchronous", dict.fromkeys(cluster.names, "redis"), 120)

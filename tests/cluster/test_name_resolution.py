# SPDX-License-Identifier: GPL-2.0-or-later
"""The example where corosync.conf has names in the place of addresses, and then no name resolves.

     client: a name server that never answers
        |
     n1 --- n2 --- n3      /etc/hosts has localhost alone
"""

import subprocess
import sys
import time
from contextlib import contextmanager

import pytest

from .conftest import undeployed_cluster
from .test_endpoint_probe import wait_status_contains

SILENT = """import signal, socket, sys
port = socket.socket(type=socket.SOCK_DGRAM)
port.bind((sys.argv[1], 53))
print(flush=True)
signal.pause()
"""


@pytest.fixture
def named(pytestconfig):
    with undeployed_cluster(pytestconfig, "names") as made:
        names = [f"--expression=s/ring0_addr: {node.address}$/ring0_addr: {node.name}/" for node in made.lab.nodes]
        for node in made.lab.nodes:
            node.run(["sed", "-i", *names, "/etc/corosync/corosync.conf"])
            node.cluster_stop()
        for node in made.lab.nodes:
            node.cluster_start()
        made.lab.wait_online()
        assert made.node("n1").output("corosync-cmapctl -g nodelist.node.1.ring0_addr").endswith("= n2")
        made.example.deploy("pcs")
        made.wait_healthy()
        yield made


@contextmanager
def without_dns(lab):
    """Each question for a name waits until the resolver gives up."""
    hosts = lab.node("n1").read("/etc/hosts")
    with lab.client.popen([sys.executable, "-c", SILENT, lab.client.address], stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline()
            for node in lab.nodes:
                node.write("/etc/resolv.conf", f"nameserver {lab.client.address}\n")
                node.write("/etc/hosts", "127.0.0.1 localhost\n")
            assert lab.node("n1").run("getent ahostsv4 n2", check=False, env={"RES_OPTIONS": "timeout:1 attempts:1"}).returncode == 2
            yield
            for node in lab.nodes:
                node.write("/etc/hosts", hosts)
        finally:
            server.kill()


def restart_and_crash(cluster):
    """A replica is restarted and the primary is killed, while clients write at the address. Returns the new primary."""
    old, replica = cluster.wait_healthy(), cluster.replicas()[0]
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        before = cluster.run_id(replica)
        cluster.node(old).run(["redis-ha", "restart", replica], timeout=120)
        assert cluster.wait_healthy() == old and cluster.run_id(replica) != before
        cluster.kill_redis(old)
        new = cluster.wait_promoted_elsewhere(old)
        observer.wait_writes_after(time.monotonic(), 30)
        assert cluster.wait_healthy() == new
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    return new


def test_all_goes_on_while_no_name_resolves(named):
    with without_dns(named.lab):
        new = restart_and_crash(named)
        named.wait_sentinels_report(new)
        wait_status_contains(named, new, "OK Clients can write")

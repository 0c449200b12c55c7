# SPDX-License-Identifier: GPL-2.0-or-later
"""No job goes to a worker that the virtual IP has left behind, however many there are, and with IPv6 too."""

import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.role_change_clients import Clients
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.vrrp import wait_moved
from cluster.virtual_ip.test_departing_holder import JOBS, QUEUE, connections, powered_off, roles, start_workers  # noqa: F401

pytestmark = pytest.mark.release

MANY = 600

# The script keeps its workers blocked until its input ends.
CROWD = f"""
import socket, sys
password = sys.stdin.readline().strip()
workers = [socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=30) for _ in range({MANY})]
for worker in workers:
    worker.sendall(f"AUTH {{password}}\\r\\nBLPOP {QUEUE} 0\\r\\n".encode())
sys.stdin.read()
"""


@contextmanager
def many_workers(cluster, primary):
    with cluster.lab.client.popen([sys.executable, "-c", CROWD, cluster.address, str(cluster.writes_port)], text=True,
                                  stdin=subprocess.PIPE) as crowd:
        print(cluster.password, file=crowd.stdin, flush=True)
        cluster.wait(lambda: len(connections(cluster, primary, " cmd=blpop ")) == MANY, 60, "all workers are blocked")
        yield


def jobs_that_remain(cluster):
    cluster.via_vip_retrying("PING")
    cluster.via_vip("RPUSH", QUEUE, *range(JOBS))
    return int(cluster.via_vip("LLEN", QUEUE))


def test_all_of_many_workers_of_a_lost_holder_are_closed(cluster, roles):  # noqa: F811
    holder, primary = roles
    with many_workers(cluster, primary), powered_off(cluster, holder):
        cluster.wait(lambda: len(connections(cluster, primary, " cmd=blpop ")) < MANY, 30, "workers are closed")
        cluster.wait(cluster.vip_holders, 30, "another node has the virtual IP")
        cluster.via_vip_retrying("PING")
        blocked = len(connections(cluster, primary, " cmd=blpop "))
        assert (blocked, jobs_that_remain(cluster)) == (0, JOBS)


@pytest.fixture
def ipv6(pytestconfig):
    """The holder is not the primary. The kernel prefers its newest IPv6 address as the source of a connection."""
    with new_lab(pytestconfig, "workers", token=TOKEN, ipv6=True) as lab:
        cluster = ProfileCluster(lab, "standard", f"{lab.node('n1').address}00/64")
        if cluster.wait_healthy() == cluster.vip_node():
            cluster.node("n1").run("redis-ha switchover", timeout=90)
        cluster.wait_healthy()
        cluster.settle()
        yield cluster


def test_no_job_goes_to_the_workers_of_a_lost_holder_of_an_ipv6_address(ipv6):
    holder, primary = ipv6.vip_node(), ipv6.promoted()
    with Clients(ipv6) as clients:
        start_workers(clients, primary)
        with powered_off(ipv6, holder):
            wait_moved(ipv6, holder)
            assert jobs_that_remain(ipv6) == JOBS

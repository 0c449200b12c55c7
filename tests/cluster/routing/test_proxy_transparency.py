# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of the virtual IP is no worse off than a client that connects to the primary directly."""

import itertools
import subprocess
import sys
from contextlib import contextmanager

import pytest

from cluster.helpers.example import READS, WRITES
from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.role_change_clients import Clients, idle, producer
from lua import busy_loop

pytestmark = pytest.mark.release

# The script keeps 4,200 idle connections open until its input ends.
CROWD = """
import resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
connections = [socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=30) for _ in range(4200)]
print("connected", flush=True)
sys.stdin.read()
"""


@contextmanager
def busy(cluster, name):
    """Below lua-time-limit, a script blocks the server as KEYS does, but for the same time on any machine."""
    cluster.redis(name, "CONFIG", "SET", "lua-time-limit", 60000)
    with cluster.node(name).popen(["redis-cli", "-e", "EVAL", busy_loop(12), "0"], stdout=subprocess.DEVNULL,
                                  env={"REDISCLI_AUTH": cluster.password}) as script:
        yield script
        assert script.wait(60) == 0
    cluster.redis(name, "CONFIG", "SET", "lua-time-limit", 5000)


def wait_reading_from_replicas(cluster):
    holder, replicas = cluster.vip_node(), set(cluster.replicas())
    cluster.wait(lambda: cluster.usable_servers(holder, "reads") == replicas, 30, "both replicas serve reads")


def test_a_slow_command_closes_no_connection(cluster):
    """R4: the replicas lose their links meanwhile, but their readers have missed nothing."""
    primary, first_findings = cluster.promoted(), []
    wait_reading_from_replicas(cluster)
    with Clients(cluster) as clients:
        idlers = [clients.start(idle, address, "PING")
                  for address in (clients.direct(primary), clients.vip, (cluster.address, READS))]
        with busy(cluster, primary) as script:
            wait_finding(cluster, primary, "primary-busy", deadline=10)
            for name in itertools.cycle(cluster.names):
                ids = finding_ids(cluster, name)
                if script.poll() is not None:
                    break
                first_findings += ids[:1]
        wait_reading_from_replicas(cluster)
        assert [client.outcome() for client in idlers] == ["PONG"] * 3
    assert set(first_findings) == {"primary-busy"}


def test_a_slow_command_on_a_replica_closes_no_reader(cluster):
    wait_reading_from_replicas(cluster)
    with Clients(cluster) as clients:
        clients.start(producer, clients.vip, "INCR", "transparency:count")
        readers = [clients.start(idle, (cluster.address, READS), "PING") for _ in cluster.replicas()]
        with busy(cluster, cluster.replicas()[0]):
            pass
        cluster.wait_healthy()
        wait_reading_from_replicas(cluster)
        assert [client.outcome() for client in readers] == ["PONG"] * 2


@pytest.mark.parametrize("crowded, other", [(READS, WRITES), (WRITES, READS)], ids=["read port", "write port"])
def test_idle_clients_of_one_port_do_not_lock_out_the_other(cluster, crowded, other):
    """R5"""
    with cluster.lab.client.popen([sys.executable, "-c", CROWD, cluster.address, str(crowded)], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as crowd:
        assert crowd.stdout.readline() == "connected\n"
        cluster.wait(lambda: "\nCurrConns: 4" in cluster.haproxy_command(cluster.vip_node(), "show info"), 30, "the port is full")
        assert cluster.via_vip("PING", port=other) == "PONG"

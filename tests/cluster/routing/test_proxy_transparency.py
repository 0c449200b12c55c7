# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of the virtual IP is no worse off than a client that connects to the primary directly."""

import itertools
import os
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
def busy(cluster, name, seconds=12):
    """Below lua-time-limit, a script blocks the server as KEYS does, but for the same time on any machine."""
    cluster.redis(name, "CONFIG", "SET", "lua-time-limit", 60000)
    with cluster.node(name).popen(
        ["redis-cli", "-e", "EVAL", busy_loop(seconds), "0"],
        stdout=subprocess.DEVNULL,
        env={"REDISCLI_AUTH": cluster.password},
    ) as script:
        yield script
        assert script.wait(60) == 0
    cluster.redis(name, "CONFIG", "SET", "lua-time-limit", 5000)


def wait_reading_from_replicas(cluster):
    holder, replicas = cluster.vip_node(), set(cluster.replicas())
    cluster.wait(lambda: cluster.usable_servers(holder, "reads") == replicas, 30, "both replicas serve reads")


def first_findings_during(cluster, script):
    """Returns the worst findings that the nodes report while the script runs."""
    found = set()
    for name in itertools.cycle(cluster.names):
        ids = finding_ids(cluster, name)
        if script.poll() is not None:
            return found
        found.update(ids[:1])


def test_a_slow_command_closes_no_connection(cluster):
    """The replicas lose their links meanwhile, but their readers have missed nothing."""
    primary = cluster.promoted()
    wait_reading_from_replicas(cluster)
    with Clients(cluster) as clients:
        idlers = [
            clients.start(idle, address, "PING")
            for address in (clients.direct(primary), clients.vip, (cluster.address, READS))
        ]
        with busy(cluster, primary) as script:
            wait_finding(cluster, primary, "primary-busy", deadline=10)
            first_findings = first_findings_during(cluster, script)
        wait_reading_from_replicas(cluster)
        assert [client.outcome() for client in idlers] == ["PONG"] * 3
    assert first_findings == {"primary-busy"}


# This makes process $1 share CPU $2 with a loop of a higher priority for five seconds. If the kernel
# groups processes by session, the priority of the group decides.
STARVE = """
cpus=$(taskset --pid $1 | sed 's/.* //')
taskset --cpu-list --pid $2 $1 && renice -n 19 $1 || exit
[ ! -e /proc/$1/autogroup ] || echo 19 >/proc/$1/autogroup || exit
timeout 5 taskset --cpu-list $2 sh -c 'while :; do :; done'
echo 0 >/proc/$1/autogroup; renice -n 0 $1 && taskset --pid $cpus $1
"""


def test_a_slow_command_that_waits_for_a_cpu_is_not_a_hang(cluster):
    """The kernel reports the time that a process has waited only when it runs again."""
    primary = cluster.promoted()
    pid = cluster.pid(primary)
    command = ["sh", "-c", STARVE, "sh", str(pid), str(min(os.sched_getaffinity(0)))]
    with busy(cluster, primary, seconds=9) as script:
        wait_finding(cluster, primary, "primary-busy", deadline=10)
        with cluster.node(primary).popen(command, stdout=subprocess.DEVNULL) as starvation:
            assert first_findings_during(cluster, script) == {"primary-busy"}
    assert (starvation.returncode, cluster.wait_healthy(), cluster.pid(primary)) == (0, primary, pid)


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
    with cluster.lab.client.popen(
        [sys.executable, "-c", CROWD, cluster.address, str(crowded)],
        text=True,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as crowd:
        assert crowd.stdout.readline() == "connected\n"
        cluster.wait(
            lambda: "\nCurrConns: 4" in cluster.haproxy_command(cluster.vip_node(), "show info"), 30, "the port is full"
        )
        assert cluster.via_vip("PING", port=other) == "PONG"

# SPDX-License-Identifier: GPL-2.0-or-later
"""No job goes to a worker whose connection has ended with the move or the loss of the virtual IP.

The holder is never the primary here, because a change of the primary closes all clients by itself.
"""

import re
import subprocess
import sys
import time
from contextlib import contextmanager

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.role_change_clients import Clients, idle, late_reader
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.topologies import powered_off
from cluster.helpers.vrrp import wait_moved

pytestmark = pytest.mark.release
all_profiles = pytest.mark.profiles("fast", "standard", "durable")

QUEUE, WORKERS, JOBS = "departure:jobs", 4, 20

# The virtual IP accepts no connections, and no other server learns that one of this node has ended.
LOST_DRAIN = """
table ip drain {{
    chain input {{ type filter hook input priority 0; iif != lo ip daddr {vip} tcp flags syn drop; }}
    chain output {{ type filter hook output priority 0; oif != lo tcp dport {port} tcp flags fin,rst drop; }}
}}
"""

# This submits the jobs as soon as another node has the address. It runs on the holder, so that it
# sees the address leave.
PRODUCER = """
echo ready
while ip -oneline address show to {vip} | grep -q .; do sleep 0.02; done
until timeout 0.2 redis-cli -e -h {vip} -p {port} PING >/dev/null 2>&1; do sleep 0.02; done
redis-cli -e -h {vip} -p {port} RPUSH {queue} $(seq {jobs})
"""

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

# The script connects from a fixed port. It sends its input, and prints how the connection ends.
FIXED_PORT = """
import socket, sys
client = socket.create_connection((sys.argv[1], int(sys.argv[2])), 5, ("", int(sys.argv[3])))
client.sendall(b"PING\\r\\n")
client.recv(99)
print("connected", flush=True)
try:
    client.sendall(sys.stdin.buffer.read())
    while client.recv(99):
        pass
    print("closed")
except ConnectionError:
    print("closed")
except TimeoutError:
    print("ignored")
"""


@pytest.fixture
def roles(cluster):
    """The holder and the primary, which are different nodes."""
    holder = cluster.vip_node()
    if cluster.promoted() == holder:
        cluster.node(holder).run("redis-ha switchover", timeout=90)
    primary = cluster.wait_healthy()
    cluster.settle()
    cluster.redis(primary, "DEL", QUEUE)
    return holder, primary


@pytest.fixture
def clients(cluster):
    with Clients(cluster) as result:
        yield result


def start_workers(clients, primary):
    return [clients.blocked(clients.vip, primary, "BLPOP", QUEUE, 0) for _ in range(WORKERS)]


def jobs_that_remain(cluster):
    cluster.via_vip_retrying("PING")
    cluster.via_vip("RPUSH", QUEUE, *range(JOBS))
    return int(cluster.via_vip("LLEN", QUEUE))


def connections(cluster, name, text):
    return [line for line in cluster.redis(name, "CLIENT", "LIST").splitlines() if text in line]


@all_profiles
@pytest.mark.parametrize("method", ["standby", "ban"])
def test_a_planned_move_closes_the_workers_before_the_next_job(cluster, roles, clients, method):
    holder, primary = roles
    resource = "floating-ip-clone" if cluster.uses_vrrp() else "floating-ip"
    leave, undo = {
        "standby": (("node", "standby", holder), ("node", "unstandby", holder)),
        "ban": (("resource", "ban", resource, holder), ("resource", "clear", resource)),
    }[method]
    workers = start_workers(clients, primary)
    script = PRODUCER.format(vip=cluster.example.vip, port=cluster.writes_port, queue=QUEUE, jobs=JOBS)
    producer = cluster.node(holder).popen(
        ["timeout", "120", "bash", "-c", script],
        text=True,
        stdout=subprocess.PIPE,
        env={"REDISCLI_AUTH": cluster.password},
    )
    assert producer.stdout.readline() == "ready\n"
    cluster.pcs(*leave)
    assert producer.communicate()[0] == f"{JOBS}\n"
    assert int(cluster.redis(primary, "LLEN", QUEUE)) == JOBS
    assert [worker.outcome() for worker in workers] == ["closed"] * WORKERS
    cluster.settle()
    cluster.pcs(*undo)


@contextmanager
def unreachable(cluster, name, begin):
    """Begins a fault that leaves the node running. It ends with a reboot by the fence device."""
    node, old_pid = cluster.node(name), cluster.node(name).pid
    cluster.lab.set_fencing(delay=5)
    begin(node)
    yield
    cluster.wait(lambda: node.pid not in (None, old_pid), 90, f"{name} was fenced and is booting")
    cluster.lab.set_fencing()
    cluster.lab.heal()
    cluster.lab.wait_online()


def frozen(cluster, name):
    return unreachable(cluster, name, lambda node: node.freeze())


def partitioned(cluster, name):
    return unreachable(cluster, name, lambda node: node.cut())


@all_profiles
@pytest.mark.parametrize("fault", [powered_off, frozen, partitioned])
def test_no_job_goes_to_the_workers_of_a_lost_haproxy(cluster, roles, clients, fault):
    """The jobs are submitted when another node has the address. Subscribers on a replica are closed too."""
    holder, primary = roles
    (replica,) = set(cluster.replicas()) - {holder}
    start_workers(clients, primary)
    for _ in range(2):  # The read port balances them between the replicas.
        clients.start(late_reader, (cluster.example.vip, cluster.reads_port), "SUBSCRIBE", "departure")
    cluster.wait(lambda: connections(cluster, replica, " cmd=subscribe "), 30, f"a subscriber is on {replica}")
    with fault(cluster, holder):
        survivors = [cluster.node(name) for name in (primary, replica)]
        cluster.wait(
            lambda: any(
                node.output(["ip", "-oneline", "address", "show", "to", cluster.example.vip]) for node in survivors
            ),
            60,
            "another node has the virtual IP",
            every=0.01,
        )
        assert jobs_that_remain(cluster) == JOBS
        assert cluster.redis(replica, "PUBSUB", "NUMSUB", "departure").split() == ["departure", "0"]


def connect_from(cluster, port):
    """Returns a FIXED_PORT client that is connected to the virtual IP."""
    host = cluster.lab.client
    cluster.wait(lambda: not host.output(f"ss --no-header --tcp --all sport = :{port}"), 30, f"port {port} is free")
    cluster.via_vip_retrying("PING")
    client = host.popen(
        [sys.executable, "-c", FIXED_PORT, cluster.address, str(cluster.writes_port), str(port)],
        text=True,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )
    assert client.stdout.readline() == "connected\n"
    return client


@pytest.mark.profiles("fast", "standard")
def test_an_old_socket_of_the_next_holder_does_not_keep_a_client_waiting(cluster, roles):
    """Both survivors have sockets from the time when they had the address, and the clients use the same
    ports again. One connection was closed by the server, and the other by the move.
    """
    holder, primary = roles
    survivors, ports = (primary, *set(cluster.replicas()) - {holder}), (20001, 20002)
    cluster.move_vip_to(survivors[0])
    for name, successor in zip(survivors, (survivors[1], holder)):
        leaving, drained = (connect_from(cluster, port) for port in ports)
        assert leaving.communicate("QUIT\r\n")[0] == "closed\n"
        assert cluster.node(name).output(f"ss --no-header --tcp --all dport = :{ports[0]}")
        cluster.move_vip_to(successor)
        assert drained.communicate()[0] == "closed\n"
    waiting = [connect_from(cluster, port) for port in ports]
    cluster.settle()
    with powered_off(cluster, holder):
        wait_moved(cluster, holder)
        cluster.via_vip_retrying("PING")
        outcomes = [client.communicate("PING\r\n")[0] for client in waiting]
    assert outcomes == ["closed\n"] * len(ports)


def test_no_job_goes_to_the_workers_of_a_holder_that_cannot_reach_the_primary(cluster, roles, clients):
    """The node stays in the cluster."""
    holder, primary = roles
    start_workers(clients, primary)
    cluster.node(holder).drop(cluster.redis_port)
    wait_moved(cluster, holder)
    assert jobs_that_remain(cluster) == JOBS
    cluster.lab.clear()


def test_no_job_goes_to_the_workers_of_an_unreachable_holder_whose_drain_is_lost(cluster, roles, clients):
    """A firewall blocks several paths, and the holder withdraws for whichever is judged first."""
    holder, primary = roles
    start_workers(clients, primary)
    cluster.node(holder).run(["nft", LOST_DRAIN.format(vip=cluster.example.vip, port=cluster.redis_port)])
    wait_moved(cluster, holder)
    assert jobs_that_remain(cluster) == JOBS
    cluster.node(holder).run("nft delete table ip drain")


def test_replication_and_sentinel_of_a_lost_node_are_spared(cluster, roles, clients):
    holder, primary = roles
    address = f" addr={cluster.node(holder).address}:"

    def spared():
        return {
            line.split()[0]
            for line in connections(cluster, primary, address)
            if re.search(" flags=S| name=sentinel-", line)
        }

    start_workers(clients, primary)
    before = spared()
    assert len(before) > 1
    with powered_off(cluster, holder):
        cluster.wait(lambda: not connections(cluster, primary, " cmd=blpop "), 30, "the workers are closed", every=0.01)
        assert spared() == before


@pytest.mark.profiles("standard")
def test_a_pause_that_moves_nothing_closes_no_connection(cluster, roles, clients):
    holder, primary = roles
    client = clients.start(idle, clients.vip, "PING")
    node = cluster.node(holder)
    node.freeze()
    time.sleep(1)  # This is the fault. It is longer than VRRP would wait, and shorter than the token.
    node.thaw()
    assert (cluster.wait_healthy(), cluster.vip_node(), client.outcome()) == (primary, holder, "PONG")


def test_haproxy_probes_an_idle_client_as_soon_as_redis_would(cluster, clients):
    """`ss` shows the time until the next probe, such as 59sec or 119min."""
    client = clients.start(idle, clients.vip, "PING")
    holder = cluster.node(cluster.vip_node())
    command = ["ss", "--no-header", "--tcp", "--options", "dst", cluster.lab.client.address]
    timer = cluster.wait(
        lambda: re.search(r"timer:\(keepalive,([^,]*)", holder.output(command)), 30, "a probe is scheduled"
    )
    assert cluster.redis(cluster.promoted(), "CONFIG", "GET", "tcp-keepalive").split()[1] == "60"
    assert timer[1] == "1min" or "min" not in timer[1]
    assert client.outcome() == "PONG"


@contextmanager
def many_workers(cluster, primary):
    with cluster.lab.client.popen(
        [sys.executable, "-c", CROWD, cluster.address, str(cluster.writes_port)], text=True, stdin=subprocess.PIPE
    ) as crowd:
        print(cluster.password, file=crowd.stdin, flush=True)
        cluster.wait(lambda: len(connections(cluster, primary, " cmd=blpop ")) == MANY, 60, "all workers are blocked")
        yield


def test_all_of_many_workers_of_a_lost_holder_are_closed(cluster, roles):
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


def test_no_job_goes_to_the_workers_of_a_holder_of_an_ipv6_address_that_cannot_reach_the_primary(ipv6):
    holder, primary = ipv6.vip_node(), ipv6.promoted()
    with Clients(ipv6) as clients:
        start_workers(clients, primary)
        ipv6.node(holder).drop(ipv6.redis_port)
        wait_moved(ipv6, holder)
        assert jobs_that_remain(ipv6) == JOBS

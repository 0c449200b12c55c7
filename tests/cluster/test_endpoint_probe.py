# SPDX-License-Identifier: GPL-2.0-or-later
"""What leads clients to the primary because a constraint ties it to that role, whatever its type.

     way   an address of its own, or a load balancer's agent, with the primary
     n1 --- n2 --- n3      the example's floating address leads to HAProxy
"""

import re
import subprocess
import time

import pytest

from cluster.example import REDIS, WRITES


# A firewall of the primary's node lets nobody come to that address.
DROP_ADDRESS = """table ip shut {{
    chain entry {{ type filter hook input priority 0; ip daddr {} drop; }}
}}
"""


def wait_status_contains(cluster, name, *words):
    """Until `redis-ha` there says all of them, however it breaks its lines."""
    said = [""]

    def heard():
        said[0] = cluster.node(name).run(["redis-ha"], check=False).stdout
        return all(word in " ".join(said[0].split()) for word in words)
    try:
        cluster.wait(heard, 60, f"redis-ha on {name} says {words}")
    finally:
        print(said[0])


TRY = """import socket
watch = socket.socket(socket.AF_UNIX)
watch.connect("/run/redis-ha/status/redis.sock")
watch.sendall(b"try\\n")
print(watch.makefile().read())"""


def wait_all_probes_succeeded(cluster):
    """A node is a witness once it has reached the floating address. `redis-ha` is content with one."""
    def came():
        told = cluster.node("n1").output(["python3", "-c", TRY])
        return set(re.findall(rf"^way (\S+) {cluster.example.vip} {WRITES} 0 ", told, re.M))
    cluster.wait(lambda: len(came()) == len(cluster.lab.nodes), 90, "all nodes have come through")


@pytest.fixture
def tie(cluster):
    """tie(AGENT, PARAMETER...): such a resource, placed with the primary."""
    def made(*words):
        cluster.pcs("resource", "create", "way", *words)
        cluster.pcs("constraint", "colocation", "add", "way", "with", "Promoted", "redis-clone")
    yield made
    cluster.lab.clear()
    cluster.pcs("resource", "delete", "way", "--force")


@pytest.fixture
def own_address_only(cluster):
    """Each Redis listens at loopback and at its node's own address."""
    for node in cluster.lab.nodes:
        bind = f"127.0.0.1 {node.address}"
        text, count = re.subn("^bind .*$", f"bind {bind}", cluster.example.redis_conf(node.name), flags=re.M)
        assert count == 1
        node.write("/etc/redis/redis.conf", text, 0o640, "root:redis")
        cluster.redis(node.name, "CONFIG", "SET", "bind", bind)
    yield
    for node in cluster.lab.nodes:
        cluster.example.install(node)
        cluster.redis(node.name, "CONFIG", "SET", "bind", "* -::*")


def test_redis_listens_at_the_address_that_follows_it(cluster, own_address_only, tie, report_figure):
    address = cluster.example.vip.removesuffix("100") + "120"

    def write():
        return cluster._cli(address, REDIS, ("SET", "probe:way", "1")) == "OK"
    tie("ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24", "meta", "redis-ha-endpoint=true")
    cluster.wait(write, 90, "clients can write there")
    old = cluster.wait_healthy()
    done = cluster.node("n1").run(["redis-ha", "switchover"])
    assert write(), "it was said to be done"
    off = re.search("Writes were off for (.*), nothing was lost", done.stdout)[1]
    report_figure(f"a switchover with an address that follows the role: writes were off for {off}")
    primary = cluster.wait_healthy()
    assert primary != old
    wait_status_contains(cluster, old, f"Clients connect to {address}, now on {primary}.")

    cluster.node(primary).run("nft -f -", input=DROP_ADDRESS.format(address))
    wait_status_contains(cluster, old, f"nobody reaches {address}", f"Tried {address}:{REDIS} from", "Connection timed out (since")
    cluster.node(primary).run("nft delete table ip shut")


def test_an_address_that_a_set_ties_to_the_role_is_a_way(cluster):
    address = cluster.example.vip.removesuffix("100") + "121"
    cluster.pcs("resource", "create", "way", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24", "--disabled")
    cluster.pcs(*"constraint colocation set redis-clone role=Promoted set way role=Started setoptions id=set score=500".split())
    try:
        wait_status_contains(cluster, "n1", "but way is stopped there.", "Do now pcs resource enable way")
    finally:
        cluster.pcs("constraint", "delete", "set")
        cluster.pcs("resource", "delete", "way")


def test_a_load_balancer_whose_agent_fails_is_named(cluster, tie):
    primary = cluster.wait_healthy()
    tie("ocf:heartbeat:azure-lb", "port=61000", "nc=/nowhere/nc")
    wait_status_contains(cluster, primary, f"DEGRADED Clients can write to {primary}, but way is stopped there.", "Why way start on n",
         "Do now Put that right, then: pcs resource cleanup way")
    cluster.pcs("resource", "disable", "floating-ip")
    wait_status_contains(cluster, primary, f"DOWN Clients cannot write to {primary}: way is stopped there.")
    cluster.pcs("resource", "enable", "floating-ip")


def test_a_firewall_that_leaves_one_port_open_is_noticed(cluster):
    primary, holder, address = cluster.wait_healthy(), cluster.vip_node(), cluster.example.vip
    wait_all_probes_succeeded(cluster)
    cluster.node(holder).run("nft -f -", input=DROP_ADDRESS.format(f"{address} tcp dport {WRITES}"))
    try:
        wait_status_contains(cluster, holder, f"Some clients cannot write to {primary}: nobody reaches {address}:{WRITES}.")
    finally:
        cluster.node(holder).run("nft delete table ip shut")


def test_nobody_manages_haproxy(cluster):
    cluster.wait_healthy()
    cluster.pcs("resource", "unmanage", "haproxy-clone")
    for node in cluster.lab.nodes:
        node.run("pkill -9 -x haproxy-watch; pkill -9 -x haproxy")
    wait_status_contains(cluster, "n1", "no HAProxy lets clients through.", "pcs resource manage haproxy-clone")
    cluster.pcs("resource", "manage", "haproxy-clone")
    wait_status_contains(cluster, "n1", "OK Clients can write.")


def test_somebody_has_switched_haproxy_off(cluster):
    cluster.pcs("resource", "disable", "haproxy-clone")
    wait_status_contains(cluster, "n1", "no HAProxy lets clients through.", "Do now pcs resource enable haproxy-clone")
    cluster.pcs("resource", "enable", "haproxy-clone")
    wait_status_contains(cluster, "n1", "OK Clients can write.")


def test_an_address_that_is_left_over_in_haproxys_file_is_named(cluster):
    """As after `pcs resource update floating-ip ip=...`: clients of the new one are refused at that port."""
    def load(text):
        for node in cluster.lab.nodes:
            node.write("/etc/haproxy/haproxy.cfg", text, 0o644, "root:root")
        cluster.pcs("resource", "update", "haproxy", f"reload_token={time.time()}")
    primary = cluster.wait_healthy()
    gone = cluster.example.vip.removesuffix("100") + "99"
    config = cluster.node(primary).read("/etc/haproxy/haproxy.cfg")
    load(config.replace("listen writes\n", f"listen writes\n    bind {gone}:6390 transparent\n"))
    try:
        wait_status_contains(cluster, primary, "DEGRADED Clients can write", f"port 6390: /etc/haproxy/haproxy.cfg still has {gone} there")
    finally:
        load(config)
    wait_status_contains(cluster, primary, "OK Clients can write.")


# Nothing but corosync comes through, as if that had a network of its own.
ALONE = """table inet alone {
    chain in { type filter hook input priority 0; iifname eth0 udp dport != 5405 drop; iifname eth0 meta l4proto != udp drop; }
    chain out { type filter hook output priority 0; oifname eth0 udp dport != 5405 drop; oifname eth0 meta l4proto != udp drop; }
}
"""


def test_a_primary_that_no_other_machine_reaches_is_replaced(cluster, observed, report_figure):
    old = cluster.wait_healthy()
    node = cluster.node(old)
    node.run("nft -f -", input=ALONE)
    try:
        began = time.monotonic()
        cluster.wait(lambda: cluster.promoted() != old, 60, "another node leads")
        observed.wait_writes_after(time.monotonic(), 60)
        report_figure(f"the primary's network was dead, but for corosync's: writes were off for {time.monotonic() - began:.1f} s")
    finally:
        node.run("nft delete table inet alone")


@pytest.fixture
def second_network(cluster):
    """Redis's own, beside corosync's, with its switch in n3. There each node has an address of 198.51.100.0/24, and its Redis is to be found there."""
    [switch] = [node for node in cluster.lab.nodes if node.name == "n3"]

    def inside(node, *words):
        subprocess.run(["nsenter", "--net", "--target", str(node.pid), "ip", *words], check=True, timeout=10)
    inside(switch, "link", "add", "eth1", "type", "bridge")
    for node in cluster.lab.nodes:
        if node is not switch:
            inside(switch, "link", "add", node.name, "type", "veth", "peer", "name", "eth1", "netns", str(node.pid))
            inside(switch, "link", "set", node.name, "master", "eth1", "up")
        inside(node, "address", "add", f"198.51.100.{node.name[1:]}/24", "dev", "eth1")
        inside(node, "link", "set", "eth1", "up")
        cluster.node("n1").run(["crm_attribute", "--node", node.name, "--name", "redis-address", "--update",
                                f"198.51.100.{node.name[1:]}"])
    cluster.host_of = lambda name: f"198.51.100.{name[1:]}"
    cluster.pcs("resource", "restart", "redis-clone")
    cluster.wait_healthy()
    yield lambda name, state: inside(switch, "link", "set", name, state)
    del cluster.host_of
    for node in cluster.lab.nodes:
        cluster.node("n1").run(["crm_attribute", "--node", node.name, "--name", "redis-address", "--delete"])
        inside(node, "link", "delete", "eth1")
    cluster.pcs("resource", "restart", "redis-clone")
    cluster.wait_healthy()


def test_a_primary_whose_interface_has_lost_its_carrier_is_replaced(cluster, second_network, report_figure):
    cluster.move_primary_to("n1")
    second_network("n1", "down")
    began = time.monotonic()
    try:
        cluster.wait(lambda: cluster.promoted() != "n1", 30, "another node leads")
        report_figure(f"the primary's interface lost its carrier: another led after {time.monotonic() - began:.1f} s")
    finally:
        second_network("n1", "up")
    cluster.wait_healthy()


def test_a_firewall_between_nodes_moves_nothing_while_clients_write(cluster):
    old = cluster.wait_healthy()
    cluster.node(old).drop(REDIS)
    ends = time.monotonic() + 20
    while time.monotonic() < ends:
        assert cluster._cli(cluster.node(old).address, REDIS, ("SET", "probe:direct", "1")) == "OK"
        time.sleep(0.2)
    assert cluster.promoted() == old
    cluster.lab.clear()

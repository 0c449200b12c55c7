# SPDX-License-Identifier: GPL-2.0-or-later
"""Heartbeats make the primary's lease independent of corosync's token and transport, in a default cluster.

The token is long, so each test can verify that its result came before corosync had noticed anything. Clients write
directly to the primary, which shows the pauses of redis-watch without those of HAProxy and the virtual IP.
"""

import re
import time
from subprocess import PIPE

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.heartbeats import (
    direct_observer,
    frozen,
    keep_writing,
    others,
    partitioned,
    port_closed,
    powered_off,
    ring_changes,
    stays_primary,
    transport,
    wait_ready,
)
from cluster.helpers.setup_cluster import cluster_from_setup
from lab.corosync import has_udpu

TOKEN = 10

# Records the heartbeats that arrive for a second. After a line of input, it sends them to the same port for four
# seconds, both unchanged and with higher numbers and timestamps.
ATTACKER = f"""
import socket, struct, sys, time
sniffer, recorded = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP), []
sniffer.settimeout(30)
while len(recorded) < 20:
    packet = sniffer.recv(2000)
    if struct.unpack_from("!H", packet, 22) == ({REDIS},):
        recorded.append(packet[28:])
print("ready", flush=True)
input()
sender, end = socket.socket(socket.AF_INET, socket.SOCK_DGRAM), time.monotonic() + 4
while (now := time.monotonic()) < end:
    for datagram in recorded:
        forged = bytearray(datagram)
        struct.pack_into("<QQQ", forged, 27, *[int(now * 1000)] * 3)
        for payload in (datagram, forged):
            sender.sendto(payload, (sys.argv[1], {REDIS}))
    time.sleep(0.05)
"""


@pytest.fixture(scope="module", params=["knet", "udpu"])
def slow(pytestconfig, request):
    if request.param == "udpu" and not has_udpu():
        pytest.skip("this build of Corosync has no udpu")
    with cluster_from_setup(pytestconfig, "beat", token=TOKEN, transport=request.param) as cluster:
        yield cluster


def connected_links(node):
    return len(re.findall(r"nodeid:\s+\d+:\s+connected", node.output("corosync-cfgtool -s")))


def test_a_partitioned_primary_stops_although_heartbeats_are_forged_and_replayed(slow, report_figure):
    """The primary stops accepting writes while knet still reports its links as up."""
    primary = wait_ready(slow)
    node = slow.node(primary)
    with (
        direct_observer(slow, primary) as observer,
        node.popen(["python3", "-c", ATTACKER, node.address], stdin=PIPE, stdout=PIPE, text=True) as attacker,
    ):
        keep_writing(observer, 0.5)
        assert attacker.stdout.readline() == "ready\n"
        print(file=attacker.stdin, flush=True)
        with partitioned(slow, primary):
            began = time.monotonic()
            observer.wait_event(30, lambda event: event.get("state") == "hangs" and event["t"] > began)
            assert attacker.poll() is None
            assert transport(slow) == "udpu" or connected_links(node) == 2
            last_write = observer.report()["writers"]["plain"]["last_ok"]
        keep_writing(observer, 0)
    report_figure(f"a partitioned primary wrote for {last_write - began:.2f} s, {transport(slow)}, token {TOKEN} s")


@pytest.mark.parametrize("slow, fault", [("knet", frozen), ("udpu", powered_off)], indirect=["slow"], scope="module")
def test_a_lost_replica_does_not_pause_the_primary(slow, report_figure, fault):
    """Writes continue while the ring is stalled, and the new ring changes nothing."""
    with stays_primary(slow, report_figure, f"a replica is {fault.__name__.replace('_', ' ')}") as (primary, observer):
        rings = ring_changes(slow, primary)
        replica = others(slow, primary)[0]
        with fault(slow, replica):
            keep_writing(observer, TOKEN)
            assert ring_changes(slow, primary) == rings
            slow.wait(
                lambda: ring_changes(slow, primary) > rings + 1, 120, f"{replica} was fenced and is back", every=1
            )
        keep_writing(observer, 1)


def test_packet_loss_does_not_pause_the_primary(slow, report_figure):
    with stays_primary(slow, report_figure, "1 % packet loss for 30 s") as (_, observer):
        slow.lab.lose_packets(1)
        try:
            keep_writing(observer, 30)
        finally:
            slow.lab.lose_packets(0)


@pytest.mark.parametrize("hooks", [("input", "output"), ("input",), ("output",)], ids="-".join)
def test_a_closed_port_does_not_stop_the_primary(slow, report_figure, hooks):
    with stays_primary(slow, report_figure, f"port closed for {' and '.join(hooks)}") as (primary, observer):
        with port_closed(slow, [primary], hooks):
            keep_writing(observer, 2)
        keep_writing(observer, 1)


def test_the_primary_outlives_the_daemons_of_all_replicas(slow, report_figure):
    """In maintenance mode, nothing restarts them."""
    with stays_primary(slow, report_figure, "both other daemons killed") as (primary, observer), slow.maintenance():
        for name in others(slow, primary):
            slow.signal(name, "redis-watch")
        keep_writing(observer, 2)

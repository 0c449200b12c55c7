# SPDX-License-Identifier: GPL-2.0-or-later
"""With `redis-ha setup --vrrp`, exactly one suitable node holds the virtual IP, whatever fails."""

import time
from contextlib import contextmanager

import pytest

from cluster.helpers.faults import node_lost
from cluster.helpers.findings import wait_finding
from cluster.helpers.heartbeats import others
from cluster.helpers.load import connect
from cluster.helpers.setup_cluster import output_of
from cluster.helpers.setup_steps import DOCUMENTED_VIP
from cluster.helpers.status_screen import wait_for_screen
from cluster.helpers.vrrp import RUN_DIR, address_stays, idle_subscriber, log_count, wait_moved
from documents import commands

GUIDE, HEADING = "docs/setup.md", "With VRRP"
(SETUP,) = commands("docs/setup.md", HEADING)
PARENT, CHILD, HELPER = "keepalived.pid", "keepalived.vrrp.pid", "watch.process"
VRRP = "meta l4proto 112"
# This sends advertisements with the highest priority. The arguments are SOURCE DESTINATION VIP TTL.
FORGE = """import socket, struct, sys, time
source, destination, vip = map(socket.inet_aton, sys.argv[1:4])
body = struct.pack("!4B2H", 0x31, vip[3], 254, 1, 5, 0) + vip
total = sum(struct.unpack("!10H", source + destination + body)) + 112 + len(body)
body = body[:6] + struct.pack("!H", 0xffff - total % 0xffff) + body[8:]
header = struct.pack("!2B3H2BH", 0x45, 0, 0, 0, 0, int(sys.argv[4]), 112, 0) + source + destination
for _ in range(40):
    socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW).sendto(header + body, (sys.argv[2], 0))
    time.sleep(0.05)"""


@pytest.fixture
def vrrp(cluster):
    """The shared cluster, idle, with one holder and two backups."""
    cluster.settle()
    return cluster


def pid_in(cluster, name, file):
    return cluster.node(name).read(f"{RUN_DIR}/{file}").split()[0]


@contextmanager
def firewall(cluster, names, match):
    """Drops the matching packets that arrive at these nodes."""
    rules = f"table inet test {{ chain input {{ type filter hook input priority 0; {match} drop; }}; }}"
    for name in names:
        cluster.node(name).run(["nft", rules])
    try:
        yield
    finally:
        for name in names:
            cluster.node(name).run("nft delete table inet test", check=False)  # The node may have rebooted.


def test_status_and_operations(vrrp):
    vrrp.wait(lambda: output_of(vrrp, "n1", "redis-ha").startswith("OK"), 60, "the status is OK")
    with address_stays(vrrp) as holder:
        for name in vrrp.names:
            assert f"Clients connect to {vrrp.address}, now on {holder}." in output_of(vrrp, name, "redis-ha")
        assert "0 errors" in output_of(vrrp, "n1", "redis-ha check")
        vrrp.node("n1").run("redis-ha switchover", timeout=90)
        vrrp.node("n1").run("redis-ha restart", timeout=300)
        old = vrrp.wait_healthy()
        vrrp.kill_redis(old)
        vrrp.wait_promoted_elsewhere(old)


@pytest.mark.parametrize(
    "command, refusal",
    [
        (SETUP, "nothing to add"),
        (f"redis-ha setup --address {DOCUMENTED_VIP}", "nothing to add"),
        ("redis-ha setup --vrrp --no-haproxy", "cannot be combined with --no-haproxy"),
        ("redis-ha setup --vrrp --second cache:6390 --profile standard", "cannot be combined with --second"),
        ("unshare -m sh -c 'mount --bind /dev/null /usr/sbin/keepalived; redis-ha setup --vrrp'", "needs keepalived"),
    ],
    ids=["again", "default", "no-haproxy", "second", "no-keepalived"],
)
def test_setup_refuses(vrrp, command, refusal):
    command = command.replace(DOCUMENTED_VIP, f"{vrrp.address}/24")
    result = vrrp.node("n1").run(f"cd /tmp && {command}", check=False)
    assert result.returncode and refusal in " ".join(result.stderr.split())


def test_no_primary_moves_nothing(vrrp):
    with address_stays(vrrp):
        vrrp.pcs("resource", "disable", "redis-clone")
        vrrp.wait_attributes("haproxy-status", dict.fromkeys(vrrp.names, "degraded"), 90)
        time.sleep(4)  # An unwanted move of the virtual IP would occur after 3 s.
        vrrp.pcs("resource", "enable", "redis-clone")
        vrrp.wait_attributes("haproxy-status", dict.fromkeys(vrrp.names, "up"), 90)


def test_closed_heartbeat_port_moves_nothing(vrrp):
    with address_stays(vrrp), firewall(vrrp, vrrp.names, "udp dport 6379"):
        time.sleep(4)  # The virtual IP must not move during this time.


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
@pytest.mark.parametrize("program", ["redis-watch", "vrrp-watch"])
def test_failed_helper_daemons_move_nothing(vrrp, program, signal):
    with address_stays(vrrp):
        before = {name: vrrp.processes(name, program) for name in vrrp.names}
        for name in vrrp.names:
            vrrp.signal(name, program, signal)
        vrrp.wait(
            lambda: all(vrrp.processes(name, program) not in ([], before[name]) for name in vrrp.names),
            90,
            f"every {program} is replaced",
        )
        vrrp.wait_healthy()


@pytest.mark.parametrize(
    "signal, files",
    [
        ("KILL", [PARENT]),
        ("KILL", [CHILD]),
        ("STOP", [PARENT, CHILD]),
        ("KILL", [HELPER, CHILD, PARENT]),
        ("STOP", [HELPER, CHILD, PARENT]),
    ],
    ids=["parent-killed", "child-killed", "frozen", "all-killed", "all-frozen"],
)
def test_failed_keepalived_leaves_one_holder(vrrp, signal, files):
    old = vrrp.vip_node()
    child = pid_in(vrrp, old, CHILD)
    vrrp.node(old).run(["kill", f"-{signal}", *(pid_in(vrrp, old, file) for file in files)])
    vrrp.wait(lambda: pid_in(vrrp, old, CHILD) != child, 60, "keepalived is restarted")
    vrrp.wait_healthy()
    assert len(vrrp.processes(old, "keepalived")) == 2


def test_address_leaves_a_dead_haproxy_without_pacemaker(vrrp):
    old = vrrp.vip_node()
    with vrrp.maintenance():
        vrrp.signal(old, "haproxy")
        wait_moved(vrrp, old)
        vrrp.via_vip_retrying("SET", "key", "value")


def test_address_leaves_a_haproxy_that_cannot_reach_the_primary(vrrp):
    old = vrrp.replicas()[0]
    vrrp.move_vip_to(old)
    with firewall(vrrp, [old], "tcp sport 6379"):
        wait_moved(vrrp, old)


def test_standby(vrrp):
    """The address moves twice, to the last active node, and does not move back."""
    for _ in range(2):
        old = vrrp.vip_node()
        vrrp.pcs("node", "standby", old)
        wait_moved(vrrp, old)
        vrrp.settle()
    with address_stays(vrrp):
        vrrp.pcs("node", "unstandby", "--all")
        vrrp.wait_healthy()


def test_documented_move(vrrp):
    vrrp.move_vip_to("n1")
    proxies = vrrp.processes("n1", "haproxy")
    ban, clear = commands(GUIDE, "Move a VRRP address")
    with idle_subscriber(vrrp, is_drained=True) as wait_closed:
        vrrp.node("n2").run(ban, timeout=90)
        wait_closed()
    wait_finding(vrrp, "n2", "vrrp-not-ready")
    with address_stays(vrrp) as holder:
        vrrp.node("n2").run(clear)
        vrrp.wait_healthy()
    assert holder != "n1" and vrrp.processes("n1", "haproxy") == proxies


def test_blocked_vrrp_is_reported_and_leaves_one_holder(vrrp):
    vrrp.move_vip_to("n1")
    with firewall(vrrp, vrrp.names, VRRP):
        vrrp.wait_attributes("floating-ip-status", {"n1": "holder", "n2": "blocked", "n3": "blocked"})
        assert vrrp.vip_holders() == ["n1"]
        assert "do not reach n2 and n3" in output_of(vrrp, "n2", "redis-ha check")
        vrrp.pcs("resource", "ban", "floating-ip-clone", "n1")
        wait_moved(vrrp, "n1")
        vrrp.pcs("resource", "clear", "floating-ip-clone")


def test_two_holders_are_reported(vrrp):
    """Of two nodes, the backup takes the address only if it can neither hear nor reach the holder."""
    vrrp.pcs("node", "standby", "n3", "--wait")
    vrrp.wait(
        lambda: sorted(vrrp.attributes("floating-ip-status").values()) == ["backup", "holder"], 30, "two are left"
    )
    with address_stays(vrrp), firewall(vrrp, vrrp.names, VRRP):
        wait_finding(vrrp, "n1", "vrrp-blocked")
    vrrp.wait(lambda: "backup" in vrrp.attributes("floating-ip-status").values(), 30, "advertisements arrive again")
    with firewall(vrrp, vrrp.names, f"iif != lo ip daddr {vrrp.address} drop; {VRRP}"):
        wait_for_screen(vrrp, "n1", "vrrp-blocked", "is on more than one node")
    vrrp.pcs("node", "unstandby", "n3")


@pytest.mark.parametrize("is_holder", [True, False], ids=["holder", "backup"])
def test_partitioned_node_does_not_hold_the_address(vrrp, is_holder):
    holder = vrrp.vip_node()
    name = holder if is_holder else others(vrrp, holder)[0]
    arrivals, verdicts = log_count(vrrp, name, "is on this node"), log_count(vrrp, name, "no heartbeats")
    inquorate = log_count(vrrp, name, "no quorum")
    vrrp.pcs("property", "set", "stonith-enabled=false")
    vrrp.node(name).cut()
    try:
        vrrp.wait(lambda: log_count(vrrp, name, "no heartbeats") > verdicts, 30, "the heartbeats decide")
        wait_moved(vrrp, name)
        vrrp.wait(lambda: log_count(vrrp, name, "no quorum") > inquorate, 60, "corosync agrees")
        assert log_count(vrrp, name, "is on this node") == arrivals
    finally:
        vrrp.lab.heal()
        vrrp.wait_healthy()
        vrrp.pcs("property", "set", "stonith-enabled=true")


def test_partitioned_holder_resets_a_client_that_the_others_do_not_know(vrrp, unfenced):
    holder = vrrp.node(vrrp.replicas()[0])
    vrrp.move_vip_to(holder.name)
    vrrp.signal(holder.name, "corosync", "STOP")
    with connect(vrrp, answer_within=8) as connection:
        connection.send_pipeline([("BLPOP", "nothing", 0)])
        holder.cut()
        vrrp.signal(holder.name, "corosync", "CONT")
        with pytest.raises(ConnectionResetError):
            connection.read()
    vrrp.lab.heal()
    vrrp.wait_healthy()


def test_lost_holder_with_closed_heartbeat_port(vrrp):
    old = vrrp.vip_node()
    verdicts = {name: log_count(vrrp, name, "may not hold") for name in others(vrrp, old)}
    with firewall(vrrp, vrrp.names, "udp dport 6379"):
        wait_finding(vrrp, old, "heartbeats-blocked", "check")
        with node_lost(vrrp, old):
            wait_moved(vrrp, old)
            vrrp.wait(lambda: vrrp.was_fenced(old), 90, f"{old} is fenced")
    assert verdicts == {name: log_count(vrrp, name, "may not hold") for name in verdicts}


def test_change_to_ipaddr2_and_back(vrrp):
    vrrp.discard_after_test()
    for heading, uses_vrrp in (("Change from VRRP to IPaddr2", False), ("Change from IPaddr2 to VRRP", True)):
        delete, setup, load = commands(GUIDE, heading)
        setup = setup.replace(DOCUMENTED_VIP, f"{vrrp.address}/24")
        if uses_vrrp:
            assert heading in " ".join(vrrp.node("n1").run(f"cd /tmp && {setup}", check=False).stderr.split())
        vrrp.node("n1").run(f"cd /tmp && {delete} && {setup} && {load}", timeout=180)
        vrrp.wait_healthy()
        assert vrrp.uses_vrrp() == uses_vrrp and len(vrrp.vip_holders()) == 1


@pytest.mark.release
def test_lost_holder_is_replaced_and_its_idle_clients_are_reset(vrrp, report_figure):
    old = vrrp.replicas()[0]
    vrrp.move_vip_to(old)
    with idle_subscriber(vrrp) as wait_reset:
        start = time.monotonic()
        with node_lost(vrrp, old, fails=True):
            wait_reset()
            report_figure(f"an idle client was reset {time.monotonic() - start:.2f} s after its VRRP holder lost power")
            new = wait_moved(vrrp, old)
            vrrp.via_vip_retrying("SET", "key", "value")
            for name in others(vrrp, old):
                assert f"now on {new}." in output_of(vrrp, name, "redis-ha")


def test_advertisements_from_beyond_a_router_are_ignored(vrrp):
    """The same packets with a TTL of 255 show that they are valid otherwise."""
    holder = vrrp.vip_node()
    forge = ["python3", "-c", FORGE, vrrp.host_of(others(vrrp, holder)[0]), vrrp.host_of(holder), vrrp.address]
    with address_stays(vrrp):
        vrrp.lab.client.run([*forge, "60"])
    departures = log_count(vrrp, holder, "has left this node")
    vrrp.lab.client.run([*forge, "255"])
    assert log_count(vrrp, holder, "has left this node") > departures

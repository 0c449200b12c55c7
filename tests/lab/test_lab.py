# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the properties of the lab whose failure could make cluster tests pass wrongly.

A lab leaves nothing behind, partitions and power failures are real, and the nodes run the build
under test. Other defects would show up in the cluster tests themselves.
"""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from documents import commands
from waits import PATIENCE, until

from . import kernel, state, systemd
from .api import Lab
from .corosync import has_udpu
from .errors import LabError

PROGRAM = Path(__file__).with_name("lab")
RUN = f"selftest-{os.getpid()}"
pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a lab needs root")


def lab_program(*arguments):
    return subprocess.run([sys.executable, "-B", str(PROGRAM), *arguments], capture_output=True, text=True, timeout=90)


def pings(member, address):
    """Returns true if the address responds to a ping within 20 s."""
    return member.run(["ping", "-c1", "-w20", address], check=False).returncode == 0


def is_silent(member, address):
    return member.run(["ping", "-c1", "-W1", address], check=False).returncode != 0


def start_redis(node, port=6379):
    """Starts a Redis server, and waits until it responds."""
    node.run(["redis-server", "--port", port, "--bind", "0.0.0.0", "--protected-mode", "no", "--daemonize", "yes"])
    return node.lab.wait(
        lambda: node.run(["redis-cli", "-p", port, "PING"], check=False).stdout == "PONG\n",
        10,
        f"Redis responds on port {port} of {node.name}",
    )


@pytest.fixture
def bare():
    """Nodes without a cluster."""
    with Lab(nodes=3, name=f"{RUN}-bare", bare=True, patience=PATIENCE) as nodes:
        yield nodes


def network(pid):
    return os.stat(f"/proc/{pid}/ns/net").st_ino


def networks_in_use():
    found = set()
    for entry in filter(str.isdigit, os.listdir("/proc")):
        try:
            found.add(network(entry))
        except OSError:
            continue
    return found


def assert_nothing_left(name, networks):
    """Asserts that no process, mount, link or directory of the lab is left."""
    assert not networks & networks_in_use()
    assert not [
        line for line in Path("/proc/self/mountinfo").read_text().splitlines() if f"/redis-ha-lab/{name}/" in line
    ]
    links = subprocess.run(["ip", "-brief", "link"], capture_output=True, text=True, check=True)
    assert not {line.split("@")[0].split()[0] for line in links.stdout.splitlines()} & {"lab0", "n1", "n2"}
    assert not (state.ROOT / name).exists()
    for entry in filter(str.isdigit, os.listdir("/proc")):
        try:
            argv = Path(f"/proc/{entry}/cmdline").read_bytes().split(b"\0")
        except OSError:
            continue
        assert name.encode() not in argv, f"process {entry} is left: {argv}"


# Starting and stopping


def test_down_leaves_nothing():
    name = f"{RUN}-gone"
    with Lab(nodes=2, name=name, bare=True) as lab:
        networks = {network(n.pid) for n in lab.nodes} | {network(lab.state_dir.state()["client"])}
        assert len(networks) == 3
        in_client = lab.client.popen(["sleep", "600"])
        in_node = lab.node("n1").popen("sleep 600 & sleep 601")
        assert networks & networks_in_use() == networks
    assert in_client.wait(PATIENCE) != 0
    assert in_node.wait(PATIENCE) != 0
    assert_nothing_left(name, networks)


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM, signal.SIGINT])
def test_killed_up_leaves_nothing(number):
    name = f"{RUN}-killed"
    state_dir = state.StateDir(name)
    up = subprocess.Popen(
        [sys.executable, "-B", str(PROGRAM), "up", "--nodes", "2", "--name", name],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        # SIGINT is ignored if the tests run as a shell's background job.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    )
    until(lambda: state_dir.state(), "the nodes have booted")
    running = state_dir.state()
    networks = {network(pid) for pid in running["nodes"].values()}
    up.send_signal(number)
    up.wait(PATIENCE)
    until(lambda: not kernel.is_running(running["pid"], running["started"]), "the lab exits together with `up`")
    if number == signal.SIGKILL:
        assert lab_program("status").stdout.count(f"lab {name}: not running") == 1
        assert lab_program("down", "--name", name).returncode == 0
    assert_nothing_left(name, networks)


def test_readme_commands(tmp_path):
    name = f"{RUN}-readme"
    (tmp_path / "tests").symlink_to(PROGRAM.parents[1])
    checks = {  # The expected result of each verb
        "up": lambda lab, output: "all nodes online" in output and start_redis(lab.node("n1")),
        "on": lambda lab, output: "Online: [ n1 n2 n3 ]" in output,
        "client": lambda lab, output: output == "PONG\n",
        "cut": lambda lab, output: lab.online("n2") == ["n2", "n3"],
        "heal": lambda lab, output: lab.online("n2") == ["n1", "n2", "n3"],
        "power": lambda lab, output: lab.nodes_on() == [lab.node("n1"), lab.node("n3")],
        "dump": lambda lab, output: "n1" in (tmp_path / "evidence/n1/crm_mon").read_text(),
    }
    try:
        for command in commands("tests/lab/README.md", "From the command line"):
            result = subprocess.run(
                command,
                shell=True,
                cwd=tmp_path,
                env=dict(os.environ, LAB=name),
                input="PING\n",
                capture_output=True,
                text=True,
                timeout=90,
            )
            assert result.returncode == 0, f"{command}: {result.stderr}"
            if command.split()[1] != "down":
                lab = Lab.attach(name, patience=PATIENCE)
                lab.wait(lambda: checks[command.split()[1]](lab, result.stdout), 30, f"the effect of {command}")
        assert state.StateDir(name).state() is None
    finally:
        lab_program("down", "--name", name)


# Nodes


def test_disk_survives_power_cycle_and_run_does_not(bare):
    node = bare.node("n1")
    for path in ("/var/lib/kept", "/etc/kept", "/usr/lib/kept", "/run/lost", "/tmp/lost"):
        node.write(path, "text\n", mode=0o640, owner="redis:redis")
    node.power_off()
    with pytest.raises(LabError, match="switched off"):
        node.run(["true"])
    assert is_silent(bare.client, node.address)
    node.power_on()
    for path in ("/var/lib/kept", "/etc/kept", "/usr/lib/kept"):
        assert node.read(path) == "text\n"
        assert not Path(path).exists() and not Path("/var/lib/kept").exists()
    assert node.output("stat -c '%a %U' /var/lib/kept") == "640 redis"
    assert node.run("ls /run/lost /tmp/lost", check=False).returncode != 0


def test_install_dir_is_visible_only_on_nodes(tmp_path):
    agents = tmp_path / "with:colon" / "usr/lib/ocf/resource.d/redis-ha"
    agents.mkdir(parents=True)
    (agents / "selftest").write_text("#!/bin/sh\necho agent\n")
    (agents / "selftest").chmod(0o755)
    with Lab(nodes=1, name=f"{RUN}-tree", bare=True, install_dir=tmp_path / "with:colon") as lab:
        node = lab.node("n1")
        assert node.output("/usr/lib/ocf/resource.d/redis-ha/selftest") == "agent"
        assert node.run("ls /usr/lib/ocf/resource.d/heartbeat/Dummy").returncode == 0
    assert not Path("/usr/lib/ocf/resource.d/redis-ha/selftest").exists()


# Faults


def connects(member, address, port, within=20):
    return member.run(["timeout", within, "bash", "-c", f"</dev/tcp/{address}/{port}"], check=False).returncode == 0


def test_partition_and_blocked_port(bare):
    n1, n2, n3 = bare.nodes
    for port in (7001, 7002):
        start_redis(n1, port)
    n1.drop(7001)
    assert not connects(n2, n1.address, 7001, within=1)
    assert connects(n2, n1.address, 7002) and connects(bare.client, n1.address, 7001)
    bare.clear()
    assert connects(n2, n1.address, 7001)

    n1.cut()
    assert is_silent(n1, n2.address) and is_silent(n3, n1.address)
    assert pings(n3, n2.address) and pings(bare.client, n1.address)
    bare.heal()
    assert pings(n1, n2.address)


def test_partitioned_node_is_fenced_and_cannot_fence():
    with Lab(nodes=3, name=RUN, patience=PATIENCE) as lab:
        n1 = lab.node("n1")
        n1.run("pcs stonith create fence fence_lab pcmk_host_list='n1 n2 n3'")
        before = n1.pid
        n1.cut()
        refused = n1.run(["fence_lab", "-o", "off", "-n", "n2"], check=False)
        assert refused.returncode == 1 and "partitioned from the management network" in refused.stderr
        lab.wait(lambda: n1.pid != before, 30, "the others fence n1")
        lab.wait(lambda: lab.online("n2") == ["n2", "n3"], 30, "n2 and n3 form a quorate partition")
        lab.heal()
        lab.wait_online(["n1", "n2", "n3"], 60)


# Proxy nodes


def test_proxies_have_no_vote_and_no_redis_and_servers_no_haproxy():
    redis = ("command -v redis-server", "command -v redis-cli", "id redis", "getent group redis", "ls /etc/redis")
    haproxy = ("command -v haproxy", "command -v keepalived", "id haproxy", "ls /etc/haproxy")
    with Lab(proxies=2, name=f"{RUN}-proxies", patience=PATIENCE) as lab:
        n1, n2, _, n4, n5 = lab.nodes
        assert lab.proxies == [n4, n5]
        for node, installed in ((n1, redis), (n4, haproxy)):
            assert tuple(test for test in redis + haproxy if node.run(test, check=False).returncode == 0) == installed
        lab.cut("n1", "n4", "n5")
        assert pings(n1, n4.address) and is_silent(n1, n2.address) and is_silent(n2, n5.address)
        assert n4.run("fence_lab -o off -n n2", check=False).returncode == 1
        lab.wait(
            lambda: lab.online("n2") == ["n2", "n3"] and lab.online("n1") == [], 30, "two servers outvote the others"
        )


# Production conditions


def test_frozen_node_and_packet_loss(bare):
    n1, n2, _ = bare.nodes
    start_redis(n1)
    n1.freeze()
    bare.wait(lambda: n1.output("ps -o state= -C redis-server") == "T", 10, "Redis is stopped")
    assert is_silent(bare.client, n1.address) and is_silent(n2, n1.address)
    n1.thaw()
    assert n1.output("redis-cli PING") == "PONG"
    bare.wait(lambda: pings(n2, n1.address), 30, "n1 is reachable again")
    n1.freeze()
    n1.power_off()
    n1.power_on()
    bare.wait(lambda: pings(bare.client, n1.address), 30, "a power cycle ends the freeze")

    bare.lose_packets(100)
    assert is_silent(n2, n1.address) and pings(bare.client, n1.address)
    bare.lose_packets(0)
    bare.wait(lambda: pings(n2, n1.address), 30, "the loss has ended")


def test_routed_nodes_are_a_hop_and_a_delay_apart_and_can_be_partitioned():
    with Lab(name=f"{RUN}-routed", bare=True, patience=PATIENCE, routed=True) as lab:
        n1, n2, n3 = lab.nodes
        assert " via " in n1.output(f"ip route get {n2.address}")
        summary = n1.output(f"ping -q -c20 -i0.01 -w20 {n2.address}").splitlines()[-1]
        print(summary)
        assert float(summary.split()[3].split("/")[0]) >= 2
        n1.cut()
        assert is_silent(n1, n2.address) and is_silent(n3, n1.address)
        assert pings(n3, n2.address) and pings(lab.client, n1.address)
        lab.heal()
        n1.power_off()
        assert "error" not in n2.run(f"ping -c1 -W1 {n1.address}", check=False).stdout, "the router stays silent"
        n1.power_on()
        assert pings(n2, n1.address)


def test_slow_and_failing_fence_device(bare):
    n1, n2, _ = bare.nodes
    bare.set_fencing(fails=True)
    assert n1.run("fence_lab -o off -n n2", check=False).returncode == 1 and n2.is_on
    n1.run("fence_lab -o monitor")
    bare.set_fencing(delay=100)
    assert n1.run("timeout 1 fence_lab -o off -n n3", check=False).returncode == 124 and bare.node("n3").is_on
    bare.set_fencing(delay=0.1)
    n1.run("fence_lab -o off -n n2")
    assert not n2.is_on


def host_settings():
    return [Path("/proc/sys", name).read_text() for name in ("fs/file-max", "fs/nr_open", "kernel/core_pattern")]


def test_nodes_with_systemd_are_fenced_and_erased_and_leave_the_host_alone():
    name, before = f"{RUN}-systemd", host_settings()
    with Lab(nodes=3, name=name, patience=PATIENCE, systemd=True) as lab:
        n1, n2, _ = lab.nodes
        networks = {network(node.pid) for node in lab.nodes}
        assert n1.output("cat /proc/1/comm; systemctl is-system-running") == "systemd\nrunning"
        assert n1.run("test -w /root || test -w /proc/sys/fs/nr_open", check=False).returncode == 1
        n1.run("systemd-run --on-active=1ms --timer-property=AccuracySec=1ms echo the timer has fired")
        lab.wait(lambda: "the timer has fired" in n1.output("journalctl -t echo"), 30, "the journal has the output")

        n1.run("pcs stonith create fence fence_lab pcmk_host_list='n1 n2 n3'")
        n2.write("/etc/kept", "")
        n2.power_off()
        lab.wait(lambda: n2.is_on, 60, "fencing reboots n2")
        lab.wait_online()
        n2.run("ls /etc/kept && systemctl stop pacemaker corosync")
        n2.power_off()
        n2.erase()
        n2.power_on()
        n2.wait_booted()
        n2.run("test ! -e /etc/kept")
    assert_nothing_left(name, networks)
    assert not systemd.cgroup(name).exists()
    assert host_settings() == before


@pytest.mark.skipif(not has_udpu(), reason="this build of Corosync has no udpu")
def test_token_transport_and_dc():
    with Lab(nodes=2, name=f"{RUN}-udpu", patience=PATIENCE, token=3, transport="udpu") as lab:
        n1 = lab.node("n1")
        assert n1.output("corosync-cmapctl -g runtime.config.totem.token").endswith("= 3000")
        assert "transport udpu" in n1.output("corosync-cfgtool -s")
        assert n1.output("crmadmin --dc_lookup").split()[-1] == lab.dc()

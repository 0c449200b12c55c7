# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the actions of the VRRP agent outside a cluster, where its keepalived is always eligible."""

import os
import signal
import subprocess

import pytest

import ocf
from waits import until

VIP = "192.0.2.10/24"


def start(vrrp, address=VIP, **params):
    """Returns the PIDs of keepalived once it has added the address."""
    vrrp.agent.must("start", **params)
    until(lambda: address in vrrp.addresses(), f"eth0 has {address}")
    parent = vrrp.agent.recorded_pid()
    return [*ocf.children(parent), parent]


@pytest.mark.parametrize(
    "params, address",
    [
        ({}, VIP),
        ({"cidr_netmask": "255.255.255.128"}, "192.0.2.10/25"),
        ({"ip": "198.51.100.0", "nic": "eth0"}, "198.51.100.0/32"),
        pytest.param({"ip": "2001:DB8:0::10"}, "2001:db8::10/64", marks=pytest.mark.gate),
    ],
)
def test_stop_removes_the_address_of_a_frozen_keepalived(vrrp, params, address):
    before = vrrp.addresses()
    processes = start(vrrp, address, **params)
    for pid in processes:
        os.kill(pid, signal.SIGSTOP)
    vrrp.agent.must("stop", ip="invalid")
    assert vrrp.addresses() == before and not any(map(ocf.is_alive, processes))


@pytest.mark.gate
def test_monitor_removes_the_address_of_a_killed_keepalived(vrrp):
    child, parent = start(vrrp)
    assert ocf.status(child)["NoNewPrivs"].strip() == "1"  # SELinux needs that.
    os.kill(child, signal.SIGSTOP)
    ocf.end(parent)
    until(lambda: not ocf.is_alive(parent), "keepalived has exited")
    assert "exited unexpectedly" in vrrp.agent.must("monitor", ocf.NOT_RUNNING, interval=2000).reason
    assert VIP not in vrrp.addresses() and not ocf.is_alive(child)


@pytest.mark.gate
def test_address_of_another_resource_is_left_alone(vrrp):
    vrrp.ip("address", "add", VIP, "dev", "eth0")
    vrrp.agent.must("monitor", ocf.NOT_RUNNING)
    vrrp.agent.must("stop")
    assert VIP in vrrp.addresses()


@pytest.mark.gate
@pytest.mark.parametrize(
    "name, value, code",
    [
        ("ip", None, ocf.ERR_CONFIGURED),
        ("ip", VIP, ocf.ERR_CONFIGURED),
        ("ip", "198.51.100.1", ocf.ERR_GENERIC),
        ("ip", "192.0.2.1", ocf.ERR_GENERIC),
        ("cidr_netmask", "33", ocf.ERR_CONFIGURED),
        ("cidr_netmask", "255.0.255.0", ocf.ERR_CONFIGURED),
        ("nic", "eth9", ocf.ERR_INSTALLED),
        ("nic", "peer", ocf.ERR_GENERIC),
        ("router_id", "256", ocf.ERR_CONFIGURED),
        ("haproxy", "../redis", ocf.ERR_CONFIGURED),
        ("binary", "/nowhere/keepalived", ocf.ERR_INSTALLED),
    ],
)
def test_invalid_parameter_is_named(vrrp, name, value, code):
    for action in "validate-all", "start":
        assert f"{name}:" in vrrp.agent.must(action, code, **{name: value}).reason
    vrrp.agent.must("monitor", ocf.NOT_RUNNING, **{name: value})
    vrrp.agent.must("stop", **{name: value})


def test_root_runs_no_program_of_another_user(vrrp, tmp_path):
    tmp_path.chmod(0o777)
    (tmp_path / "keepalived").symlink_to("/bin/true")
    assert "binary:" in vrrp.agent.must("start", ocf.ERR_PERM, binary=tmp_path / "keepalived").reason


@pytest.mark.parametrize("ip", ["192.0.2.10", "2001:db8::10"])
def test_keepalived_understands_every_generated_line(vrrp, ip):
    """At a start, it would only log a line that it ignores."""
    vrrp.agent.must("start", ip=ip)
    test = ["keepalived", "--config-test", "--use-file", vrrp.agent.run_dir / "keepalived.conf"]
    subprocess.run([*vrrp.agent.inside, *test], check=True, timeout=60)


def test_start_fails_if_keepalived_exits(vrrp):
    assert "keepalived.log" in vrrp.agent.must("start", ocf.ERR_GENERIC, binary="/bin/false").reason

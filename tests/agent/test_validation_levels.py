# SPDX-License-Identifier: GPL-2.0-or-later
"""At OCF_CHECK_LEVEL=0, validate-all judges the parameters alone, so that a tool can run it on any machine."""

import subprocess

import ocf
import pytest

ELSEWHERE = {
    "redis": {"binary": "/nowhere/redis-server", "config": "/nowhere/redis.conf", "user": "no-such-user"},
    "sentinel": {"binary": "/nowhere/redis-sentinel", "auth_file": "/nowhere/auth"},
    "haproxy": {"binary": "/nowhere/haproxy", "config": "/nowhere/haproxy.cfg"},
    "vrrp": {"ip": "192.0.2.10", "nic": "no-such-nic"},
}


def validate(name, level, **params):
    environment = {f"OCF_RESKEY_{key}": value for key, value in {**ELSEWHERE[name], **params}.items()}
    if level is not None:
        environment["OCF_CHECK_LEVEL"] = level
    program = f"{ocf.INSTALLED}/usr/lib/ocf/resource.d/redis-ha/{name}"
    return subprocess.run([program, "validate-all"], env=environment, capture_output=True, timeout=60).returncode


@pytest.mark.parametrize("name", ELSEWHERE)
def test_only_level_0_disregards_the_host(name):
    assert validate(name, "0") == 0
    assert validate(name, "10") == validate(name, None) != 0


@pytest.mark.parametrize(
    "name, param, value",
    [
        ("redis", "port", "70000"),
        ("haproxy", "config", "relative.cfg"),
        ("sentinel", "master_name", "two words"),
        ("vrrp", "ip", "192.0.2"),
        ("vrrp", "cidr_netmask", "33"),
    ],
)
def test_level_0_rejects_an_invalid_value(name, param, value):
    assert validate(name, "0", **{param: value}) == ocf.ERR_CONFIGURED

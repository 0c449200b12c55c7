# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the VRRP agent in a network namespace, so that it changes no address of this machine."""

import subprocess

import pytest

NETWORK = """
ip link add eth0 type veth peer name peer
ip link set eth0 addrgenmode none
ip address add 192.0.2.1/24 dev eth0
ip address add 2001:db8::1/64 dev eth0 nodad
ip address add fe80::1/64 dev eth0 nodad
for link in lo eth0 peer; do ip link set $link up; done
echo ready
exec cat
"""


class Router:
    def __init__(self, agent):
        self.agent = agent

    def ip(self, *arguments):
        return subprocess.check_output([*self.agent.inside, "ip", *arguments], text=True, timeout=60)

    def addresses(self):
        return self.ip("-brief", "address", "show", "eth0").split()[2:]


@pytest.fixture
def vrrp(agent):
    with subprocess.Popen(
        ["unshare", "--net", "sh", "-ec", NETWORK], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as namespace:
        assert namespace.stdout.readline() == "ready\n"
        router = Router(agent("vrrp", ip="192.0.2.10"))
        router.agent.inside = ["nsenter", "--net", f"--target={namespace.pid}"]
        yield router
        router.agent("stop")

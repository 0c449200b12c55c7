# SPDX-License-Identifier: GPL-2.0-or-later
"""A separate network for the clients."""

import subprocess

SUBNET, VIP = "198.51.100", "198.51.100.100"
UNVERIFIED = "No other node has been able to verify"
DROP_INCOMING = """table inet lost {{
    chain in {{ type filter hook input priority 0; iifname eth1 {} drop; }}
}}
"""


class ClientNetwork:
    """A second network, whose bridge is on the client's machine."""

    def __init__(self, lab):
        self.lab = lab
        lab.client.run(f"ip link add clients up type bridge && ip address add {SUBNET}.250/24 dev clients")
        for node in lab.nodes:
            lab.client.run(f"ip link add to-{node.name} up master clients type veth peer name eth1 netns {node.pid}")
            for args in (
                ["address", "add", f"{SUBNET}.{node.name[1:]}/24", "dev", "eth1"],
                ["link", "set", "eth1", "up"],
            ):
                subprocess.run(["nsenter", "--net", "--target", str(node.pid), "ip", *args], check=True, timeout=10)

    def set_link(self, name, state):
        self.lab.client.run(f"ip link set to-{name} {state}")

    def block(self, name, match=""):
        self.lab.node(name).run("nft -f -", input=DROP_INCOMING.format(match))

    def unblock(self, name):
        self.lab.node(name).run("nft delete table inet lost")

    def vip_node(self):
        found = self.lab.node("n1").crm_mon().find("resources/resource[@id='floating-ip'][@active='true']/node")
        return found is not None and found.get("name")

    def wait_probed(self):
        """Waits until the status is OK and other nodes have reached the virtual IP. Returns the node that has it."""

        def probed_vip_node():
            name, status = self.vip_node(), self.lab.node("n1").output("redis-ha")
            return f"Clients connect to {VIP}, now on {name}." in status and UNVERIFIED not in status and name

        return self.lab.wait(probed_vip_node, 120, "the status is OK, and the virtual IP was probed")

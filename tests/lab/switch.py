# SPDX-License-Identifier: GPL-2.0-or-later
"""The lab's network: a switch with one port for each node and one for the client.

The switch is a bridge in the network namespace of the lab daemon. Faults are nftables rules that
match switch ports. They therefore apply to all addresses of a node, including virtual IPs, survive
a power cycle, and cannot be seen or removed from inside a node.
"""

import subprocess

from .errors import LabError

BRIDGE = "lab0"


def call(argv, text=None, timeout=10):
    """Runs a network tool. On failure, raises LabError with the first line of its output."""
    result = subprocess.run(argv, input=text, capture_output=True, text=True, timeout=timeout)
    if result.returncode != 0:
        message = (result.stderr or result.stdout).strip().split("\n")[0]
        raise LabError(f"{argv[0]} failed: {message}")


def create():
    """Creates the switch in the current network namespace."""
    call(
        ["ip", "-batch", "-"],
        f"link set lo up\n"
        f"link add {BRIDGE} type bridge stp_state 0 forward_delay 0 mcast_snooping 0\n"
        f"link set {BRIDGE} up\n",
    )


def gateway(address):
    """Returns the router's address in the subnet of a member of a routed lab."""
    return address.rpartition(".")[0] + ".254"


def delayed(port):
    """Returns the device from which the packets of a port come once the router has delayed them."""
    return f"{port}-delayed"


def plug(port, number, pid, routed_address=None):
    """Connects the network namespace of `pid` to the switch, as its eth0. With its address, it is
    connected to the router instead.
    """
    attach = (
        f"address add {gateway(routed_address)}/24 dev {port}" if routed_address else f"link set {port} master {BRIDGE}"
    )
    call(
        ["ip", "-batch", "-"],
        f"link add {port} type veth peer name eth0 address 02:00:00:00:00:{number:02x}"
        f" netns /proc/{pid}/ns/net\n"
        f"{attach}\n"
        f"link set {port} up\n",
    )


def unplug(port):
    """Removes a link immediately, even if the namespace at its other end still exists."""
    subprocess.run(["ip", "link", "del", port], capture_output=True, timeout=10)


def configure_inside(address, is_routed):
    """Configures eth0 from inside a node.

    Duplicate address detection is skipped for IPv6, because lab addresses are unique.
    """
    call(
        ["ip", "-batch", "-"],
        f"link set lo up\n"
        f"address add {f'{address}/64 nodad' if ':' in address else f'{address}/24'} dev eth0\n"
        f"link set eth0 up\n",
    )
    if is_routed:
        call(["ip", "route", "add", "default", "via", gateway(address)])


class Faults:
    """The active fault rules, each between a group of nodes and all other nodes. The client is not
    affected. Frozen nodes and packet loss are kept beside them.

    A rule is {"nodes": NAMES, "port": BLOCKED_TCP_PORT}. The port is None for a full partition.
    """

    def __init__(self, nodes, is_routed):
        self.nodes = nodes
        self.family = "inet" if is_routed else "bridge"
        self.rules = []
        self.frozen = set()
        self.loss_percent = 0

    def add(self, group, port=None):
        self._replace([*self.rules, {"nodes": group, "port": port}])

    def remove(self, cuts):
        """Removes all partitions if `cuts` is true, and all port blocks otherwise."""
        self._replace([r for r in self.rules if (r["port"] is None) != cuts])

    def set_frozen(self, node, frozen):
        """Drops all packets of a frozen node, including those from and to the client."""
        if frozen != (node in self.frozen):
            self.frozen ^= {node}
            self._replace(self.rules)

    def set_loss(self, percent):
        self.loss_percent = percent
        self._replace(self.rules)

    def is_partitioned(self, node):
        """Returns true if the node is partitioned, which includes the management link used for
        fencing.
        """
        return any(node in rule["nodes"] and rule["port"] is None for rule in self.rules)

    def _replace(self, rules):
        call(["nft", "-f", "-"], ruleset(self.family, rules, self.nodes, self.frozen, self.loss_percent))
        self.rules = rules


def ruleset(family, rules, nodes, frozen, loss_percent):
    """Returns all rules as one nft script, which nft applies atomically."""
    lines = [line for rule in rules for line in _lines(rule, nodes)]
    lines += [f'{side} "{node}" drop' for node in frozen for side in ("iifname", "oifname")]
    if loss_percent:
        lines.append(f"{_between(nodes, nodes)} numgen random mod 10000 <= {round(loss_percent * 100) - 1} drop")
    body = "".join(f"    {line}\n" for line in lines)
    return (
        f"table {family} lab\n"
        f"delete table {family} lab\n"
        f"table {family} lab {{\n"
        "  chain faults {\n"
        "    type filter hook forward priority 0; policy accept;\n"
        f"{body}"
        "  }\n"
        "}\n"
    )


def _between(sources, targets):
    incoming, outgoing = (
        ", ".join(f'"{name}"' for name in names) for names in ([*sources, *map(delayed, sources)], targets)
    )
    return f"iifname {{ {incoming} }} oifname {{ {outgoing} }}"


def _lines(rule, nodes):
    group, port = rule["nodes"], rule["port"]
    others = [name for name in nodes if name not in group]
    if not group or not others:
        return []
    matches = [""] if port is None else [f"tcp dport {port} ", f"tcp sport {port} "]
    return [
        f"{_between(source, target)} {match}drop"
        for source, target in ((group, others), (others, group))
        for match in matches
    ]

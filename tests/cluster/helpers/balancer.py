# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters without a virtual IP. An HAProxy on the client's host is the load balancer in front of them."""

import csv
import re
import socket
import subprocess

from cluster.helpers.second_instance import CACHE_PORT
from cluster.helpers.setup_cluster import SetupCluster
from documents import TOP
from observer import Readiness, Visits

GUIDE, HEADING = "docs/setup.md", "Generate the configuration for a balancer"
READY_PORT = 6382


class Balancer:
    """Runs the guide's configuration, with the given nodes as its servers, and forwards a cache's writes too. It ends with the lab."""

    def __init__(self, lab, nodes):
        self.socket, config = lab.state_dir.path / "balancer.sock", lab.state_dir.path / "balancer.cfg"
        (text,) = re.findall(r"^```haproxy\n(.*?)^```$", (TOP / GUIDE).read_text(), re.M | re.S)

        def servers(block):
            return "".join(f"    server {node.name} {node.address}:{block[1]}\n" for node in nodes)

        text += f"listen cache\n    bind :{CACHE_PORT + 1}\n    server n1 192.0.2.11:{CACHE_PORT + 1}\n"
        text = re.sub(r"(?:^ +server n\d 192\.0\.2\.\d+:(\d+)\n)+", servers, text, flags=re.M)
        config.write_text(f"global\n    maxconn 500\n    stats socket {self.socket}\n{text}")
        self.process = lab.client.popen(
            ["haproxy", "-db", "-f", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        lab.wait(self.socket.exists, 30, "the balancer has started")

    def statistics(self, field):
        """Returns {node: value} for a field of the servers that get the writes."""
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(30)
            link.connect(str(self.socket))
            link.sendall(b"show stat\n")
            with link.makefile() as reply:
                rows = list(csv.DictReader(reply))
        return {row["svname"]: row[field] for row in rows if row["# pxname"] == "writes" and row["type"] == "2"}

    def members(self):
        """Returns the nodes that get new connections."""
        return [name for name, status in self.statistics("status").items() if status.startswith("UP")]

    def failed_connections(self):
        """Returns how often a connection to a node has failed, even if a retry has hidden that from the client."""
        return sum(int(count) for field in ("econ", "wretr", "wredis") for count in self.statistics(field).values())


class BalancedCluster(SetupCluster):
    """The unmodified output of the guide's command, with `--proxy` for any proxies of the lab.

    The balancer's address takes the place of the virtual IP.
    """

    def __init__(self, lab, profile):
        proxies = "".join(f" --proxy {node.name}" for node in lab.proxies)
        super().__init__(lab, GUIDE, HEADING, {" setup ": f" setup --profile {profile}{proxies} "})
        self.profile = profile
        self.address = self.example.vip = lab.client.address
        self.balancer = Balancer(lab, self.fronts())

    def readiness(self):
        """Returns a poller of /ready that is not started yet."""
        return Readiness(
            self.lab.client, {node.name: f"http://{node.address}:{READY_PORT}/ready" for node in self.fronts()}
        )

    def visits(self, **numbers):
        """The balancer accepts writes only on Redis's own port."""
        return Visits(
            self.lab.client,
            (self.address, self.writes_port),
            (self.address, self.reads_port),
            self.example.password_file,
            **numbers,
        )

    def _vip_problem(self):
        status = self.balancer.statistics("status")
        for node in self.fronts():
            if node.is_on and status[node.name] != "UP":
                return f"the balancer has marked {node.name} {status[node.name]}"
        self.via_vip("SET", "probe:healthy", "1")
        return None

# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters of any size that run only Redis, on some or all of their nodes."""

from lab import LabError

PORT = "6379"
CONF = f"bind * -::*\nprotected-mode no\nport {PORT}\ndir /var/lib/redis\nsave 3600 1\n"


class Layout:
    """A cluster without fencing that runs Redis on its first `servers` nodes.

    The other nodes are banned from running Redis, or put in standby. `members` is the number of lab nodes that belong
    to the cluster. `more` is appended to every redis.conf, and `own` maps a node to further lines for its file.
    """

    def __init__(self, lab, servers, standby=False, more="", members=None, own=()):
        self.lab = lab
        self.servers = [node.name for node in lab.nodes[:servers]]
        for node in lab.nodes[:servers]:
            node.write("/etc/redis/redis.conf", CONF + more + dict(own).get(node.name, ""), 0o640, "root:redis")
        first = lab.nodes[0]
        first.run("pcs property set stonith-enabled=false")
        first.run(
            "pcs resource create redis ocf:redis-ha:redis config=/etc/redis/redis.conf"
            " op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted"
            f" promotable clone-max={servers} --disabled"
        )
        for node in lab.nodes[servers:members]:
            first.run(
                f"pcs node standby {node.name}"
                if standby
                else f"pcs constraint location redis-clone avoids {node.name}=INFINITY"
            )
        first.run("pcs resource enable redis")

    def query(self, name, *args):
        """Returns the reply of a node's server, or None after an error or a timeout."""
        try:
            return self.lab.client.output(
                ["timeout", "0.5", "redis-cli", "-e", "-h", self.lab.node(name).address, "-p", PORT, *args], timeout=10
            )
        except LabError:
            return None

    def writable(self):
        """Returns the node whose server accepts a write, or None."""
        return next((name for name in self.servers if self.query(name, "SET", "last", "written") == "OK"), None)

    def linked(self, primary):
        """Returns the number of replicas that are connected to a server."""
        return (self.query(primary, "INFO", "replication") or "").count("state=online")


def write_confirmed(lab, layout, value):
    """Writes a value, waits until every server has it, and returns the primary."""
    primary = lab.wait(layout.writable, 60, "a server accepts writes")
    lab.wait(lambda: layout.linked(primary) == len(layout.servers) - 1, 60, "all replicas are connected")
    layout.query(primary, "SET", "confirmed", value)
    lab.wait(
        lambda: all(layout.query(name, "GET", "confirmed") == value for name in layout.servers),
        30,
        "every server has the value",
    )
    return primary


def join_quorum_device(node):
    """Starts corosync-qdevice once corosync responds, because it would exit before that."""
    wait_for_corosync = "timeout 60 sh -c 'until corosync-cmapctl totem >/dev/null 2>&1; do sleep 0.2; done'"
    node.popen(["sh", "-c", f"mkdir -p /run/corosync-qdevice; {wait_for_corosync}; exec corosync-qdevice -f"])

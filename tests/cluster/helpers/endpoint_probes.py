# SPDX-License-Identifier: GPL-2.0-or-later
"""Waits for the results of the endpoint probes."""

import re

from cluster.helpers.example import WRITES

# These firewall rules drop all packets for one address.
DROP_ADDRESS = """table ip shut {{
    chain entry {{ type filter hook input priority 0; ip daddr {} drop; }}
}}
"""
# On the status socket, `probe` requests new probes. The report has their results in `probe` lines.
REQUEST_PROBES = """import socket
watch = socket.socket(socket.AF_UNIX)
watch.connect("/run/redis-ha/status/redis.sock")
watch.sendall(b"probe\\n")
print(watch.makefile().read())"""


def wait_status_contains(cluster, name, *texts):
    """Waits until the output of `redis-ha` on a node contains all texts, regardless of line breaks."""
    status = ""

    def contains_all():
        nonlocal status
        status = cluster.node(name).run(["redis-ha"], check=False).stdout
        return all(text in " ".join(status.split()) for text in texts)

    try:
        cluster.wait(contains_all, 60, f"the status on {name} contains {texts}")
    finally:
        print(status)


def wait_all_probes_succeeded(cluster):
    """Waits until every node has reached the virtual IP, because a node's failed probes count only after that."""

    def successful_nodes():
        report = cluster.node("n1").output(["python3", "-c", REQUEST_PROBES])
        return set(re.findall(rf"^probe node=(\S+) host={cluster.example.vip} port={WRITES} error=0 ", report, re.M))

    cluster.wait(lambda: len(successful_nodes()) == len(cluster.lab.nodes), 90, "all nodes have reached the virtual IP")

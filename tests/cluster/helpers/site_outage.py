# SPDX-License-Identifier: GPL-2.0-or-later
"""Takes all nodes of a `durable` cluster down, damages their files, and brings them back."""

import os
import re
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from cluster.helpers.faults import is_being_fenced, is_unclean
from cluster.helpers.findings import report
from cluster.helpers.setup_cluster import DATA, ProfileCluster
from cluster.helpers.synchronous_kit import last_promotion, wait_counted
from valkey import named

BLOCK, TAIL = 4096, 300
# What becomes of the contents of the file to which Redis appends. None removes the whole directory.
DAMAGE = {
    "short": lambda data: data[:-BLOCK],
    "short-by-whole-commands": lambda data: data[: data.rindex(b"*1\r\n$5\r\nMULTI", 0, -BLOCK)],
    "end-zeroed": lambda data: data[:-TAIL].ljust(len(data), b"\0"),
    "block-zeroed": lambda data: data[:-BLOCK].ljust(len(data), b"\0"),
    "zeros-appended": lambda data: data + bytes(TAIL),
    "directory-missing": lambda data: None,
}


class DiskCluster(ProfileCluster):
    """A fenced node stays off. The lab should have data disks."""

    def __init__(self, lab, profile="durable"):
        super().__init__(lab, profile)
        self.pcs("property", "set", "stonith-action=off")
        wait_counted(self)


def at_once(action, nodes):
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(action, nodes))


def power_failure(lab):
    at_once(lambda node: node.power_off(), lab.nodes)


def orderly_stop(cluster):
    """Stops the primary last, so that the role does not move, and Pacemaker on all nodes before any Corosync."""
    lab = cluster.lab
    for names in (cluster.replicas(), [cluster.promoted()]):
        at_once(lambda name: lab.node(name).run("systemctl stop pacemaker", timeout=180), names)
    at_once(lambda node: node.run(f"systemctl stop corosync && sync --file-system {DATA} /var/lib/redis-ha"), lab.nodes)
    power_failure(lab)


def boot(lab, absent=None):
    at_once(lambda node: node.power_on(), [node for node in lab.nodes if node.name != absent])


def wait_majority_listens(lab, port):
    """Returns the time at which the servers of most nodes accept connections from their own node."""

    def listens(node):
        with suppress(OSError), node.network(), socket.create_connection((node.address, port), timeout=0.1):
            return True
        return False

    lab.wait(lambda: 2 * sum(map(listens, lab.nodes_on())) > len(lab.nodes), 90, "most servers run", every=0.05)
    return time.monotonic()


def overwrite(path, data):
    with open(path, "wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file)


def aof_file(node, kind):
    directory = node.on_disk(named(DATA)) / "appendonlydir"
    return (
        directory
        / re.findall(rf"^file (\S+) .*type {kind}", (directory / "appendonly.aof.manifest").read_text(), re.M)[-1]
    )


def kept(cluster, pattern="damaged-*"):
    return {(node.name, path.name) for node in cluster.lab.nodes for path in node.on_disk(named(DATA)).glob(pattern)}


def rewrite(cluster, name):
    cluster.redis(name, "BGREWRITEAOF")
    cluster.wait(
        lambda: cluster.info(name, "persistence")["aof_rewrite_in_progress"] == "0", 60, "the AOF is rewritten"
    )


def zero_middle(data):
    return data[: len(data) // 2] + bytes(200) + data[len(data) // 2 + 200 :]


def damage(node, kind):
    """Damages the AOF of a node that is off. Returns what is left of the file if that lacks bytes, and else None."""
    path = aof_file(node, "i")
    before = path.read_bytes()
    after = DAMAGE[kind](before)
    assert after != before
    if after is None:
        shutil.rmtree(path.parent)
        return None
    overwrite(path, after)
    return None if after.startswith(before) else after


def is_set_aside(node, contents):
    return any(path.read_bytes() == contents for path in node.on_disk(named(DATA)).glob("damaged-*/appendonlydir/*"))


def rejoin(cluster, node):
    """Boots a node that is off, once fencing would not switch it off again."""
    if not node.is_on:
        cluster.wait(
            lambda: node.name not in cluster.lab.nodes_on()[0].online()
            and not is_unclean(cluster, node.name)
            and not is_being_fenced(cluster),
            90,
            f"{node.name} needs no more fencing",
        )
        node.power_on()


def count_retractions(cluster):
    """Counts the running servers whose start has retracted a watermark."""
    command = ["grep", "-qs", "retracted=1", "/run/redis-ha/redis/redis/startup"]
    return sum(node.run(command, check=False).returncode == 0 for node in cluster.lab.nodes_on())


def assert_nothing_lost(cluster, ledger):
    """Boots any absent node, and asserts that all servers confirm writes again and have the data.

    Without the absent node, the others cannot tell a retraction from a disk that has lost its last sync.
    """
    absent = set(cluster.lab.nodes) - set(cluster.lab.nodes_on())
    proven = None if absent and count_retractions(cluster) else True
    for node in absent:
        ledger.verify()
        rejoin(cluster, node)
    wait_counted(cluster)
    ledger.verify()
    promotion = last_promotion(cluster)
    assert (promotion["proven"], promotion["lost_bytes"]) == (proven, None), promotion


def wait_ok(cluster):
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the state is OK", every=0.5)

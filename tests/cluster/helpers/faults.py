# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults of whole servers and nodes, and the recovery from them."""

import random
import time
from contextlib import contextmanager

from cluster.helpers.sentinels import sentinel_killed, sentinel_stopped


@contextmanager
def node_lost(cluster, *names, **fencing):
    """Powers nodes off while the fence device behaves as given. Afterwards the device works, and reboots them."""
    cluster.lab.set_fencing(**fencing)
    for name in names:
        cluster.node(name).power_off()
    try:
        yield
    finally:
        cluster.lab.set_fencing()
        for name in names:
            cluster.wait(lambda: not is_being_fenced(cluster), 120, "no fencing is pending")
            if is_unclean(cluster, name):  # Pacemaker has given up.
                cluster.pcs("stonith", "fence", name)
        cluster.wait(lambda: all(cluster.node(name).is_on for name in names), 60, f"{', '.join(names)} rebooted")
        cluster.wait(
            lambda: not is_being_fenced(cluster) and have_rejoined(cluster, names),
            60,
            f"{', '.join(names)} rejoined, and no fencing is pending",
            every=0.2,
        )


def have_rejoined(cluster, names):
    """Returns true if all running nodes see each other, and include these. Another lost node may boot at any time."""
    nodes = cluster.lab.nodes_on()
    return set(names) <= {node.name for node in nodes} and cluster.lab.are_one_partition(nodes)


def block_replication(cluster):
    """Blocks Redis's port between all nodes, until lab.clear(). Blocking only the primary would get it replaced."""
    for node in cluster.lab.nodes:
        node.drop(cluster.redis_port)


def is_unclean(cluster, name):
    return cluster.crm_mon().find(f"nodes/node[@name='{name}']").get("unclean") == "true"


def is_being_fenced(cluster):
    return cluster.crm_mon().find("fence_history/fence_event[@status='pending']") is not None


def heal_partition(cluster, observed):
    """Waits until the majority accepts writes, and reconnects the nodes. Pacemaker deletes attributes while it merges
    the partitions, so the role may move once more."""
    observed.wait_writes_after(time.monotonic(), 30)
    cluster.lab.heal()
    cluster.lab.wait_online()


def crash(cluster, primary):
    cluster.kill_redis(primary)
    cluster.wait_promoted_elsewhere(primary)


def hang(cluster, primary):
    cluster.kill_redis(primary, "STOP")
    cluster.wait_promoted_elsewhere(primary)


def partition(cluster, primary):
    node = cluster.node(primary)
    old_pid = node.pid
    node.cut()
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait(lambda: node.pid not in (None, old_pid), 60, f"{primary} was fenced and is booting")
    cluster.lab.heal()
    cluster.lab.wait_online()


def power_loss(cluster, primary):
    cluster.node(primary).power_off()
    cluster.wait_promoted_elsewhere(primary, deadline=60)
    cluster.lab.wait_online(["n1", "n2", "n3"])  # The fence device powers the node on again.


def switchover(cluster, primary):
    cluster.move_primary_to(random.choice([node.name for node in cluster.lab.nodes if node.name != primary]))


def on_random_node(event):
    """Returns a variant of an event that affects a random node instead of the primary."""

    def variant(cluster, _):
        event(cluster, random.choice(cluster.lab.nodes).name)

    variant.__name__ = event.__name__
    return variant


KINDS = (
    crash,
    hang,
    switchover,
    partition,
    power_loss,
    on_random_node(sentinel_killed),
    on_random_node(sentinel_stopped),
)


def parse_time(text, time_format):
    seconds, _, milliseconds = text.partition(".")
    return time.mktime(time.strptime(seconds, time_format)) + int(milliseconds) / 1000


def logged_at(line):
    """Returns the time of a line in the log of a helper daemon. That log omits the year."""
    return parse_time(f"{time.strftime('%Y')} {line[:19]}", "%Y %b %d %H:%M:%S")

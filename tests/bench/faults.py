# SPDX-License-Identifier: GPL-2.0-or-later
"""The faults. Each function takes a healthy system, and returns what the clients observed.

Its docstring is the title of its table in the results.

    client: a writer with WAIT 1, a writer without
       |
    virtual IP -> HAProxy, on a node that is not the primary's -> the primary
"""

import re
import time
from contextlib import ExitStack, contextmanager

from cluster.helpers.example import REDIS, WRITES, own_backends_config
from cluster.helpers.partial_faults import filtered, track_connections
from observer import OldAndNew

from .picture import AFTER
from .recording import SILENT, longest_gap, recorded

PARTITION_SECONDS, AFTER_HEAL = 12.0, 30.0
LAG_SECONDS, FIREWALL_SECONDS = 0.5, 30.0
SECOND_FAULT_AFTER = 10.0
FROZEN_AFTER_RING_CHANGE = 10.0
AFTER_THAW = 5.0
LOSS_PERCENT, LOSS_SECONDS = 1, 30.0


def crash(system, signal="KILL"):
    """Crash: `kill -9` of the primary's process"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(lambda: system.cluster.kill_redis(old, signal))
        record.wait_writes_resume()
        record.wait_healthy()
        record.until(AFTER)
    return record.result


def segfault(system):
    """Segmentation fault: SIGSEGV, after which Redis writes a crash report and tests its memory"""
    return crash(system, "SEGV")


def hang(system):
    """Hang: SIGSTOP of the primary's process, which continues after the failover"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(lambda: system.hang(old))
        record.wait_writes_resume()
        system.wake()
        record.wait_healthy()
    return record.result


def lose_node(system, name):
    with recorded(system) as record:
        record.fault(system.lab.node(name).power_off)
        system.replace_lost_vip()
        record.wait_writes_resume()
        record.wait_healthy()
    return record.result


def plain_replica(system):
    """Returns the name of a node that has neither the primary nor the virtual IP."""
    taken = system.primary(), system.vip_node()
    return next(node.name for node in system.lab.nodes if node.name not in taken)


def power_off(system):
    """Power-off of the primary's node"""
    return lose_node(system, system.primary())


def power_off_both(system):
    """Power-off of a node that has both the primary and the virtual IP"""
    system.move_vip(system.primary())
    return lose_node(system, system.primary())


def power_off_vip(system):
    """Power-off of the node that has the virtual IP"""
    return lose_node(system, system.vip_node())


def power_off_dc(system):
    """Power-off of the primary's node, which is also Pacemaker's DC"""
    system.move_primary_to_dc()
    return lose_node(system, system.primary())


def power_off_replica(system):
    """Power-off of a replica's node that does not have the virtual IP"""
    return lose_node(system, plain_replica(system))


def freeze_node(system, name):
    with recorded(system) as record:
        node = system.lab.node(name)
        record.fault(node.freeze)
        record.until(system.ring_change_s + FROZEN_AFTER_RING_CHANGE)
        node.thaw()
        record.wait_writes_resume()
        record.wait_healthy()
    return record.result


def freeze(system):
    """The primary's node is frozen until 10 s after corosync's timeout"""
    return freeze_node(system, system.primary())


def freeze_replica(system):
    """A replica's node without the virtual IP is frozen until 10 s after corosync's timeout"""
    return freeze_node(system, plain_replica(system))


def pause(system, seconds=2):
    """The node with the primary and the virtual IP is paused for 2 s"""
    system.move_vip(system.primary())
    with recorded(system) as record:
        node = system.lab.node(system.primary())
        record.fault(node.freeze)
        system.replace_isolated_vip(node.name)
        record.until(seconds)
        node.thaw()
        record.wait_writes_resume()
        record.keep_writing(AFTER_THAW)
        record.wait_healthy()
    return record.result


def long_pause(system):
    """The node with the primary and the virtual IP is paused for 10 s"""
    return pause(system, 10)


def packet_loss(system):
    """1 % of the packets between the nodes are lost for 30 s"""
    with recorded(system) as record:
        record.fault(lambda: system.lab.lose_packets(LOSS_PERCENT))
        record.until(LOSS_SECONDS)
        system.lab.lose_packets(0)
        record.wait_healthy()
    return record.result


def switchover(system):
    """Planned switchover"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(system.switchover)
        record.wait_primary_changed(old)
        record.wait_healthy()
        record.wait_writes_resume()
    return record.result


def after_a_crash(system, second_fault):
    """Crashes the primary, and measures a second fault that follows without a cleanup in between."""
    with recorded(system, warm_up=0) as record:
        first = system.primary()
        system.cluster.kill_redis(first)
        crashed = time.monotonic()
        record.wait_primary_changed(first)
        old = system.primary()
        record.keep_writing(max(0.0, crashed + SECOND_FAULT_AFTER - time.monotonic()))
        record.recorded_before_s = system.recorded_downtime_s()
        record.fault(lambda: second_fault(old))
        record.wait_primary_changed(old)
        record.wait_writes_resume()
        record.wait_healthy()
    return record.result


def second_crash(system):
    """A crash of the new primary, 10 s after a crash"""
    return after_a_crash(system, system.cluster.kill_redis)


def switchover_after_crash(system):
    """Planned switchover, 10 s after a crash"""
    return after_a_crash(system, lambda old: system.switchover())


def leave(system, go, come_back):
    """Takes the primary's node out of the cluster cleanly, and brings it back after the run."""
    with recorded(system) as record:
        old = system.lab.node(system.primary())
        record.fault(lambda: go(old))
        record.wait_writes_resume()
        record.wait_primary_changed(old.name)
        record.keep_writing(AFTER)
    come_back(old)
    return record.result


def cluster_stop(system):
    """`pcs cluster stop` on the primary's node"""
    return leave(
        system, lambda node: node.run("pcs cluster stop", timeout=120), lambda node: node.run("pcs cluster start")
    )


def standby(system):
    """The primary's node goes to standby"""
    return leave(
        system,
        lambda node: node.run(f"pcs node standby {node.name}"),
        lambda node: node.run(f"pcs node unstandby {node.name}"),
    )


def reboot(system):
    """Reboot of the primary's node: systemd stops the cluster services, then the node powers off"""

    def go(node):
        node.run("systemctl stop pacemaker corosync", timeout=120)
        node.power_off()

    return leave(system, go, lambda node: node.power_on())


def partition_primary(system, address=None):
    with recorded(system, address) as record:
        old = system.lab.node(system.primary())
        record.fault(old.cut)
        system.replace_isolated_vip(old.name)
        record.until(PARTITION_SECONDS)
        system.lab.heal()
        record.until(PARTITION_SECONDS + AFTER_HEAL)
    return record.result


def cut(system):
    """Network partition: the primary's node is isolated from its peers for 12 s, but not from clients"""
    with haproxy_at_the_client(system) as address:
        return partition_primary(system, address)


def cut_both(system):
    """Network partition: the node with the primary and the virtual IP is isolated from its peers for 12 s"""
    system.move_vip(system.primary())
    return partition_primary(system)


def two_faults(system):
    """Overlapping faults: for 12 s, the primary's node is partitioned and the only up-to-date replica hangs"""
    old, up_to_date = system.lab.node(system.primary()), system.vip_node()
    lagging = system.lab.node(plain_replica(system))

    def inject():
        lagging.drop(REDIS)
        time.sleep(LAG_SECONDS)
        system.hang(up_to_date)
        old.cut()
        system.lab.clear()

    with recorded(system) as record:
        record.fault(inject)
        record.until(PARTITION_SECONDS)
        system.wake()
        system.lab.heal()
        record.wait_writes_resume()
        record.wait_healthy()
    return record.result


def firewall(system):
    """Firewall reload: for 30 s, the primary's node accepts no new connections. The outage is that of new clients"""
    node, cluster = system.lab.node(system.primary()), system.cluster
    track_connections(node)
    clients = OldAndNew(system.lab.client, (system.example.vip, cluster.writes_port), system.example.password_file)
    with recorded(system) as record, clients:
        system.lab.wait(lambda: clients.have_written_after(0), 30, "new clients write")
        with ExitStack() as reload:
            record.fault(lambda: reload.enter_context(filtered(node, "no-new", "eth0")))
            record.until(FIREWALL_SECONDS)
            times, repaired = clients.times()["new"], time.monotonic()
        record.wait_writes_resume()
        record.wait_healthy()
    if "error" not in record.result:
        record.result["outage_s"]["plain"] = round(longest_gap(times, record.started, repaired), 3)
        record.result["failover_gap_s"] = record.result["outage_s"]["plain"]
        record.result["came_back"]["plain"] = times[-1] > repaired - SILENT
    return record.result


def haproxy_crash(system):
    """HAProxy crash: `kill -9` of all its processes on the node with the virtual IP"""
    with recorded(system) as record:
        node_name = system.cluster.vip_node()
        record.fault(lambda: system.cluster.signal(node_name, "haproxy"))
        record.wait_writes_resume()
        record.wait_healthy()
    return record.result


FAULTS = {
    fault.__name__.replace("_", "-"): fault
    for fault in (
        crash,
        segfault,
        hang,
        power_off,
        switchover,
        second_crash,
        switchover_after_crash,
        cluster_stop,
        standby,
        reboot,
        cut,
        haproxy_crash,
        power_off_both,
        power_off_vip,
        power_off_dc,
        power_off_replica,
        pause,
        long_pause,
        freeze,
        freeze_replica,
        packet_loss,
        cut_both,
        two_faults,
        firewall,
    )
}


@contextmanager
def haproxy_at_the_client(system):
    """Runs an HAProxy with its own backends on the client host, where a partition does not affect it."""
    text = re.sub(r"^ +(stats socket|log /dev/log) .*\n", "", own_backends_config(system.lab), flags=re.M)
    text = text.replace("/etc/redis-ha/auth", str(system.example.directory / "auth"))
    config = system.directory / "client.cfg"
    config.touch(mode=0o600)
    config.write_text(text)
    with open(system.directory / "client-haproxy.log", "ab") as log:
        process = system.lab.client.popen(["haproxy", "-db", "-f", str(config)], stdout=log, stderr=log)
    try:
        yield system.lab.client.address, WRITES
    finally:
        process.terminate()
        process.wait(10)

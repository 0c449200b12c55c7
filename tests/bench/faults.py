# SPDX-License-Identifier: GPL-2.0-or-later
"""The faults.  Each takes a healthy system and returns what the clients saw.

    client: a writer with WAIT 1, a writer without
       |
    floating address -> HAProxy, on a node that is not the primary's -> the primary
"""

import re
import time
from contextlib import contextmanager

from cluster.example import WRITES

from .picture import AFTER
from .recording import recorded

CUT_FOR, AFTER_HEAL = 12.0, 30.0
SECOND_FAULT_AFTER = 10.0


def crash(system, signal="KILL"):
    """Crash: `kill -9` of the primary's process"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(lambda: system.seed.kill_redis(old, signal))
        record.until_back()
        record.until_settled()
        record.until(AFTER)
    return record.result


def segfault(system):
    """Redis's own crash: SIGSEGV, upon which it writes a report and tests its memory"""
    return crash(system, "SEGV")


def hang(system):
    """Hang: SIGSTOP of the primary's process, which wakes after the change"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(lambda: system.hang(old))
        record.until_back()
        system.wake()
        record.until_settled()
    return record.result


def power_off(system):
    """Power-off of the primary's node"""
    with recorded(system) as record:
        old = system.lab.node(system.primary())
        record.fault(old.power_off)
        record.until_back()
        record.until_settled()
    return record.result


def switchover(system):
    """Planned switchover"""
    with recorded(system) as record:
        old = system.primary()
        record.fault(system.switchover)
        record.until_moved(old)
        record.until_settled()
        record.until_back()
    return record.result


def after_a_crash(system, second_fault):
    """Crashes the primary, and measures a second fault that follows without a cleanup in between."""
    with recorded(system, warm_up=0) as record:
        first = system.primary()
        system.seed.kill_redis(first)
        crashed = time.monotonic()
        record.until_moved(first)
        old = system.primary()
        record.go_on(max(0.0, crashed + SECOND_FAULT_AFTER - time.monotonic()))
        record.fault(lambda: second_fault(old))
        record.until_moved(old)
        record.until_back()
        record.until_settled()
    return record.result


def second_crash(system):
    """A crash of the new primary, 10 s after a crash"""
    return after_a_crash(system, system.seed.kill_redis)


def switchover_after_crash(system):
    """Planned switchover, 10 s after a crash"""
    return after_a_crash(system, lambda old: system.switchover())


def leave(system, go, come_back):
    """The primary's node leaves in an orderly way, and comes back when the run is over."""
    with recorded(system) as record:
        old = system.lab.node(system.primary())
        record.fault(lambda: go(old))
        record.until_back()
        record.until_moved(old.name)
        record.go_on(AFTER)
    come_back(old)
    return record.result


def cluster_stop(system):
    """`pcs cluster stop` on the primary's node"""
    return leave(system, lambda node: node.run("pcs cluster stop", timeout=120), lambda node: node.run("pcs cluster start"))


def standby(system):
    """The primary's node goes to standby"""
    return leave(system, lambda node: node.run(f"pcs node standby {node.name}"), lambda node: node.run(f"pcs node unstandby {node.name}"))


def reboot(system):
    """A reboot of the primary's node: systemd stops the cluster there, then the power is off"""
    def go(node):
        node.run("systemctl stop pacemaker corosync", timeout=120)
        node.power_off()
    return leave(system, go, lambda node: node.power_on())


def cut(system):
    """Cut: the primary's node and its peers do not hear each other for 12 s, clients reach all"""
    with haproxy_at_the_client(system) as address, recorded(system, address) as record:
        old = system.lab.node(system.primary())
        record.fault(old.cut)
        record.until(CUT_FOR)
        system.lab.heal()
        record.until(CUT_FOR + AFTER_HEAL)
    return record.result


def haproxy_crash(system):
    """Crash of HAProxy: `kill -9` of all its processes at the floating address"""
    with recorded(system) as record:
        place = system.seed.vip_node()
        record.fault(lambda: system.seed.signal(place, "haproxy"))
        record.until_back()
        record.until_settled()
    return record.result


FAULTS = {fault.__name__.replace("_", "-"): fault
          for fault in (crash, segfault, hang, power_off, switchover, second_crash, switchover_after_crash,
                        cluster_stop, standby, reboot, cut, haproxy_crash)}


@contextmanager
def haproxy_at_the_client(system):
    """The example's haproxy.cfg where the application runs: it reaches each node that the client reaches."""
    text = re.sub(r"^ +(stats socket|log /dev/log) .*\n", "", system.example.text("haproxy.cfg"), flags=re.M)
    text = text.replace("/etc/redis-ha/auth", str(system.example.directory / "auth"))
    config = system.folder / "client.cfg"
    config.touch(mode=0o600)
    config.write_text(text)
    with open(system.folder / "client-haproxy.log", "ab") as log:
        process = system.lab.client.popen(["haproxy", "-db", "-f", str(config)], stdout=log, stderr=log)
    try:
        yield system.lab.client.address, WRITES
    finally:
        process.terminate()
        process.wait(10)

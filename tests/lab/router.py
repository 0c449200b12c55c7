# SPDX-License-Identifier: GPL-2.0-or-later
"""The network of a routed lab, in which each node has a subnet of its own, as in an availability zone.

The lab daemon's network namespace is the router. It sends each packet between two nodes into a TUN
device of the sender, from which a thread returns it after DELAY. This works on kernels without netem.
"""

import collections
import contextlib
import fcntl
import os
import select
import struct
import threading
import time
from pathlib import Path

from . import switch

DELAY = 0.001  # Seconds in each direction
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
SETTINGS = {"ip_forward": 1, "conf/all/rp_filter": 0, "conf/default/rp_filter": 0}


def create(config):
    """Creates the router in the current network namespace. It silently drops packets for a node that is off."""
    for name, value in SETTINGS.items():
        Path("/proc/sys/net/ipv4", name).write_text(f"{value}\n")
    devices = [_open_tun(switch.delayed(name)) for name in config["nodes"]]
    lines = [
        "link set lo up",
        f"route add blackhole 10.{config['slot']}.0.0/16",
        f"rule add priority 1 to {config['client']}/24 lookup main",
    ]
    for table, name in enumerate(config["nodes"], 1):
        lines += [
            f"link set {switch.delayed(name)} up",
            f"route add default dev {switch.delayed(name)} table {table}",
            f"rule add priority 2 iif {name} lookup {table}",
        ]
    switch.call(["ip", "-batch", "-"], "\n".join(lines) + "\n")
    threading.Thread(target=_delay_packets, args=(devices,), daemon=True).start()


def _open_tun(name):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK | os.O_CLOEXEC)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def _delay_packets(devices):
    os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), -20)  # A wire does not wait for a processor.
    waiting = collections.deque()
    while True:
        timeout = max(0, waiting[0][0] - time.monotonic()) if waiting else None
        for device in select.select(devices, [], [], timeout)[0]:
            with contextlib.suppress(BlockingIOError):
                while True:
                    waiting.append((time.monotonic() + DELAY, device, os.read(device, 65536)))
        while waiting and waiting[0][0] <= time.monotonic():
            _, device, packet = waiting.popleft()
            os.write(device, packet)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Allocates TCP ports on the host for test servers."""

import random
import socket
from contextlib import suppress
from pathlib import Path

EPHEMERAL = Path("/proc/sys/net/ipv4/ip_local_port_range")


def _candidates():
    """Yields each port once, avoiding the ephemeral range.

    An outgoing connection could take an ephemeral port before the server binds to it.
    """
    first, last = map(int, EPHEMERAL.read_text().split())
    usual = range(10000, 65536)
    ports = [port for port in usual if not first <= port <= last] or [*usual]
    begin = random.randrange(len(ports))
    yield from ports[begin:] + ports[:begin]


candidates = _candidates()


def unused_port():
    """Returns a free port. No port is returned twice."""
    for port in candidates:
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("", port))
            return port
    raise AssertionError("no free port is left")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Observes where VRRP puts the virtual IP."""

import subprocess
import time
from contextlib import contextmanager

RUN_DIR = "/run/redis-ha/vrrp/floating-ip"


def log_count(cluster, name, text):
    return len(cluster.log_lines(name, f"{RUN_DIR}/watch.log", text))


def wait_moved(cluster, old):
    return cluster.wait(
        lambda: (name := cluster.vip_node()) != old and name,
        30,
        f"one node other than {old} has the virtual IP",
        every=0.01,
    )


@contextmanager
def address_stays(cluster):
    """Asserts that no keepalived takes the address in the meantime, not even briefly."""

    def takeovers():
        return cluster.vip_node(), cluster.log_lines_by_node(f"{RUN_DIR}/keepalived.log", "Entering MASTER")

    before = takeovers()
    yield before[0]
    assert takeovers() == before


@contextmanager
def idle_subscriber(cluster, is_drained=False):
    """Asserts that a subscriber is reset, or closed in order if it is drained. It sends nothing, not even TCP keepalives."""
    script = (
        "import socket\n"
        f"s = socket.create_connection(('{cluster.example.vip}', 6379), 120)\n"
        f"s.sendall(b'AUTH {cluster.example.password}\\r\\nSUBSCRIBE idle\\r\\n')\n"
        "while s.recv(99): pass"
    )
    client = cluster.lab.client.popen(["python3", "-c", script], stderr=subprocess.PIPE, text=True)
    try:
        cluster.wait(lambda: cluster.via_vip("PUBLISH", "idle", "hello") != "0", 30, "the client has subscribed")
        time.sleep(1)  # Nothing shows when the other nodes have learned of the connection.
        yield lambda: cluster.wait(lambda: client.poll() is not None, 10, "the subscriber is disconnected", every=0.01)
    finally:
        client.kill()
    errors = client.communicate()[1]
    assert client.returncode == 0 if is_drained else "ConnectionResetError" in errors

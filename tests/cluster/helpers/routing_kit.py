# SPDX-License-Identifier: GPL-2.0-or-later
"""Helpers for the tests of where HAProxy sends writes."""

import subprocess
import sys
import time
from contextlib import contextmanager

from cluster.helpers.example import REDIS, WRITES

ATTEMPTS = 300  # This is how many writes the client tries in each phase of a test.
HELD_ATTEMPTS = 12  # Without a primary, HAProxy holds each attempt until the writer gives up after 0.5 s.

# The script prints one line for each line on its standard input: its attempts and acknowledged writes.
WRITER = f"""
import itertools, socket, sys, threading, time
password, counts = sys.stdin.readline().strip(), [0, 0]
def write():
    for number, host in enumerate(itertools.cycle(sys.argv[1:])):
        try:
            with socket.create_connection((host, {WRITES}), timeout=0.5) as connection:
                connection.sendall(f"AUTH {{password}}\\r\\nINCR written:{{number % 100}}\\r\\nQUIT\\r\\n".encode())
                counts[1] += b"\\n:" in connection.makefile("rb").read()
        except OSError:
            pass
        counts[0] += 1
        time.sleep(0.002)
threading.Thread(target=write, daemon=True).start()
for _ in sys.stdin:
    print(*counts, flush=True)
"""


class Writer:
    def __init__(self, cluster, process):
        self.cluster, self.process = cluster, process

    def counts(self):
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return [int(word) for word in self.process.stdout.readline().split()]

    def wait_for_attempts(self):
        target = self.counts()[0] + HELD_ATTEMPTS
        self.cluster.wait(lambda: self.counts()[0] >= target, 120, "the client has tried more writes")

    def wait_for_writes(self):
        target = self.counts()[1] + ATTEMPTS
        self.cluster.wait(lambda: self.counts()[1] >= target, 120, "more writes were acknowledged")


@contextmanager
def writing(cluster):
    hosts = [node.address for node in cluster.lab.nodes]
    process = cluster.lab.client.popen(
        [sys.executable, "-c", WRITER, *hosts], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    try:
        process.stdin.write(f"{cluster.example.password}\n")
        yield Writer(cluster, process)
    finally:
        process.stdin.close()
        process.wait(30)


@contextmanager
def rogue_server(cluster, name, port=REDIS):
    """Yields a function that returns the number of keys that the rogue server has received."""
    node = cluster.node(name)
    cli = f"redis-cli -h {node.address} -p {port}"
    node.run(
        f"cd /tmp && setpriv --reuid=nobody --regid=nogroup --clear-groups redis-server --bind {node.address}"
        f" --port {port} --protected-mode no --save '' --daemonize yes >/dev/null"
    )
    cluster.wait(lambda: node.output(f"{cli} PING") == "PONG", 30, "the rogue server responds")
    try:
        yield lambda: int(node.output(f"{cli} DBSIZE"))
    finally:
        node.run(f"{cli} SHUTDOWN NOSAVE", check=False)


@contextmanager
def standby(cluster, name):
    cluster.pcs("node", "standby", name, "--wait", timeout=180)
    try:
        yield [node.name for node in cluster.lab.nodes if node.name != name]
    finally:
        cluster.pcs("node", "unstandby", name)


def crash_haproxy(cluster, name):
    old = set(cluster.processes(name, "haproxy"))
    cluster.signal(name, "haproxy")
    cluster.wait(lambda: len(set(cluster.processes(name, "haproxy")) - old) >= 2, 60, "HAProxy runs again")


def reload_and_restart_haproxy(cluster, names, wait_for_client, misrouted_writes):
    steps = {
        "steady state": lambda: None,
        "reload": lambda: cluster.reload_haproxy(str(time.time()), names),
        "crash of HAProxy": lambda: crash_haproxy(cluster, names[0]),
        "restart of the resource": lambda: cluster.pcs("resource", "restart", "haproxy-clone", timeout=180),
    }
    for title, step in steps.items():
        step()
        wait_for_client()
        assert misrouted_writes() == 0, title

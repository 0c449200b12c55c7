# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients that report how a role change looks to them. Each runs this file on the lab's client host.

A client reads the password from its standard input, prints "ready", and later prints its outcome.
"""

import os
import select
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from observer.resp import Connection, Refused  # noqa: E402 - the path must be known first

TIMEOUT_S = 120


def is_asked_for_outcome(timeout=0):
    return bool(select.select([sys.stdin], [], [], timeout)[0])


def read_to_end(connection):
    """Describes what arrives on a connection: the size of each reply, and then an error or "closed"."""
    events = []
    try:
        while True:
            reply = connection.read()
            events.append(f"{len(reply[-1] if isinstance(reply, list) else reply)} bytes")
    except Refused as error:
        events.append(str(error))
    except ConnectionError:
        events.append("closed")
    return ", ".join(events)


def late_reader(connect, command):
    """Sends a command, and reads nothing until it is asked for its outcome."""
    connection = connect()
    connection.send(*command)
    print("ready", flush=True)
    is_asked_for_outcome(TIMEOUT_S)
    return read_to_end(connection)


def reader_during_pause(connect, command):
    """Sends a command, and starts reading when a write on a second connection is no longer answered."""
    connection, writer = connect(), connect(answer_within=0.1)
    connection.send(*command)
    print("ready", flush=True)
    try:
        while not is_asked_for_outcome(0.01):
            writer.call("SET", "role-change:pause", 1)
    except (OSError, Refused):
        pass
    return read_to_end(connection)


def idle(connect, command):
    """Sends its command only when it is asked for its outcome."""
    connection = connect()
    print("ready", flush=True)
    is_asked_for_outcome(TIMEOUT_S)
    try:
        return connection.call(*command)
    except ConnectionError:
        return "closed"


def producer(connect, command):
    """Repeats a command, reconnects at once and often, and reports the error replies that it got."""
    errors = set()
    print("ready", flush=True)
    while not is_asked_for_outcome(0.001):
        try:
            connection = connect()
            for _ in range(10):
                connection.call(*command)
            connection.close()
        except Refused as error:
            errors.add(str(error))
        except OSError:
            pass
    return ", ".join(sorted(errors)) or "no error reply"


def tracking_reader(connect, command):
    """Works like late_reader, with client-side caching."""

    def connect_and_track(*args):
        connection = connect(*args)
        connection.call("CLIENT", "TRACKING", "ON")
        return connection

    return late_reader(connect_and_track, command)


class Client:
    def __init__(self, process):
        self.process = process

    def outcome(self):
        return self.process.communicate(timeout=2 * TIMEOUT_S)[0].strip()


class Clients:
    """Starts clients in a cluster's lab, and kills those that remain at the end of the context."""

    def __init__(self, cluster):
        self.cluster, self.processes = cluster, []
        self.vip = cluster.example.vip, cluster.writes_port

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()

    def direct(self, node):
        return self.cluster.node(node).address, self.cluster.node_port

    def start(self, behaviour, address, *command):
        process = self.cluster.lab.client.popen(
            [sys.executable, "-B", __file__, behaviour.__name__, *map(str, (*address, *command))],
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self.processes.append(process)
        process.stdin.write(f"{self.cluster.example.password}\n")
        process.stdin.flush()
        assert process.stdout.readline() == "ready\n"
        return Client(process)

    def blocked(self, address, node, *command):
        """Starts a client, and waits until the server on `node` has blocked it in the command."""

        def count():
            clients = self.cluster.redis(node, "CLIENT", "LIST").splitlines()
            return sum(" flags=b " in line and f" cmd={command[0].lower()} " in line for line in clients)

        before = count()
        client = self.start(late_reader, address, *command)
        self.cluster.wait(lambda: count() > before, 30, f"{command[0]} blocks on {node}")
        return client


def main(behaviour, host, port, *command):
    password = os.read(0, 4096).decode().strip()

    def connect(answer_within=TIMEOUT_S):
        return Connection((host, int(port)), password, connect_within=10, answer_within=answer_within)

    print(globals()[behaviour](connect, command))


if __name__ == "__main__":
    main(*sys.argv[1:])

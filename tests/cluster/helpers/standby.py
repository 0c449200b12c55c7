# SPDX-License-Identifier: GPL-2.0-or-later
"""Upstreams for a standby cluster: a plain server on the client host, and a second cluster behind a slow link."""

import itertools
import queue
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress

from cluster.helpers.example import password_hash
from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.load import connect
from cluster.helpers.setup_cluster import CONF, TOKEN, ProfileCluster
from documents import sample_output
from lab import LabError
from observer.resp import Connection, Refused
from valkey import PROGRAM

AUTH_FILE = "/etc/redis-ha/upstream"
READ_PORT, REPLICATION_PORT = 6381, 6383
OLD_PASSWORD = "the old one"
STANDBY_USER, STANDBY_PASSWORD = "standby", "of the other site"


@contextmanager
def new_site(config, name, profile):
    """Six Corosyncs at real-time priority would starve the other daemons on two cores."""
    with new_lab(config, name, token=TOKEN, realtime=False) as lab:
        cluster = ProfileCluster(lab, profile)
        cluster.wait_healthy()
        yield cluster


def share_password(cluster, password, user=None):
    for node in cluster.lab.servers:
        node.write(AUTH_FILE, f"password {password}\n" + (f"username {user}\n" if user else ""), 0o600)


def add_standby_user(cluster):
    """Gives every server the runbook's user for another site. The runbook would restart them instead."""
    (line,) = sample_output("docs/runbooks/recovery.md", "Set up the standby")
    line = line.strip().replace("HASH", password_hash(STANDBY_PASSWORD))
    for node in cluster.lab.servers:
        node.run(f"grep -q '^user {STANDBY_USER} ' {CONF} || redis-ha append-config '{line}'")
        cluster.redis(node.name, "ACL", "SETUSER", *line.split()[1:])


def allow_way_back(cluster, old):
    """Lets a plain server log in to the cluster for replication."""
    add_standby_user(cluster)
    old.call("CONFIG", "SET", "masteruser", STANDBY_USER, "masterauth", STANDBY_PASSWORD)


def run(cluster, command, answer="", code=0, on="n1"):
    """Runs a command, asserts its exit code, and returns all that it has printed."""
    result = cluster.node(on).run(command, input=f"{answer}\n", check=False, timeout=900)
    print(f"{on}: {command}\n{result.stdout}{result.stderr}")
    assert result.returncode == code, result.stdout + result.stderr
    return result.stdout + result.stderr


def follow(cluster, address, **options):
    return run(cluster, f"redis-ha follow {address} --auth-file {AUTH_FILE} --yes", **options)


def kill_after(cluster, command, text):
    """Kills a command on n1 as soon as it has printed a line with that text."""
    with cluster.node("n1").popen(f"echo $$; exec {command}", stdout=subprocess.PIPE, text=True) as process:
        pid = process.stdout.readline()
        assert any(text in line for line in process.stdout), f"{command} has not printed {text}"
        cluster.node("n1").run(f"kill -KILL {pid}", check=False)


def kill_at_cib(cluster, command, parameter, when):
    """Kills a command just before or after it has changed a parameter."""
    tool = cluster.node("n1").output("command -v crm_resource")
    change = f'{tool}.real "$@"' if when == "after" else ":"
    cluster.node("n1").run(f"cp {tool} {tool}.real")
    cluster.node("n1").write(
        tool, f'#!/bin/sh\n[ "$4" = {parameter} ] || exec {tool}.real "$@"\n{change}; kill -KILL $PPID\n', 0o755
    )
    run(cluster, f"{command}; exit $?", code=137)
    cluster.node("n1").run(f"mv {tool}.real {tool}")


def wait_state(cluster, state, on="n1"):
    def has_state():
        status = report(cluster, on)
        if status["state"] != state:
            raise LabError(str([status["state"], *(finding["text"] for finding in status["findings"])]))
        return status

    return cluster.wait(has_state, 120, f"the state is {state}", every=0.5)


def wait_value(cluster, key, value):
    cluster.wait(
        lambda: all(cluster.redis(node.name, "GET", key) == value for node in cluster.servers_on()),
        60,
        f"every server has {key}={value}",
    )


class PlainServer:
    """A server with default settings and no persistence, on the client host."""

    def __init__(self, lab, directory, *options, binary=PROGRAM, port=6379, password=OLD_PASSWORD):
        self.lab, self.port, self.password = lab, port, password
        self.address = f"{lab.client.address}:{port}"
        self.argv = [
            str(part)
            for part in (
                binary,
                "--port",
                port,
                "--dir",
                directory,
                "--save",
                "",
                "--protected-mode",
                "no",
                "--dbfilename",
                f"{port}.rdb",
                "--requirepass",
                password,
                *options,
            )
        ]

    def __enter__(self):
        self.process = self.lab.client.popen(self.argv, stdout=subprocess.DEVNULL)
        self.lab.wait(self._responds, 30, "the plain server runs", every=0.01)
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def _responds(self):
        with suppress(OSError, Refused):
            return self.call("PING")

    def restart(self):
        self.__exit__()
        self.__enter__()

    def connect(self):
        with self.lab.client.network():
            return closing(Connection((self.lab.client.address, self.port), self.password, 5, 120))

    def call(self, *command):
        with self.connect() as connection:
            return connection.call(*command)

    def info(self, field):
        return dict(line.split(":", 1) for line in self.call("INFO").splitlines() if ":" in line)[field]


class Writers:
    """Writes to all sites all the time, so that any moment with two writable ones would show."""

    def __init__(self, *sites):
        self.sites, self.numbers, self.stop = sites, itertools.count(), threading.Event()
        self.writes = []  # (time of the reply, site, number)

    def __enter__(self):
        self.pool = ThreadPoolExecutor(2 * len(self.sites))
        self.threads = [self.pool.submit(self._write, site) for site in 2 * self.sites]
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.pool.shutdown()
        for thread in self.threads:
            thread.result()

    @staticmethod
    def _connect(site):
        return site.connect() if isinstance(site, PlainServer) else connect(site, answer_within=20)

    def _write(self, site):
        while not self.stop.wait(0.02):
            with suppress(OSError, Refused), self._connect(site) as connection:
                while not self.stop.wait(0.005):
                    connection.call("SADD", "written", number := next(self.numbers))
                    self.writes.append((time.monotonic(), site, number))

    def wait_writes(self, site):
        known = len(self.writes)
        site.lab.wait(lambda: sum(where is site for _, where, _ in self.writes[known:]) > 20, 60, "writes are accepted")

    def gaps(self):
        """Returns the seconds without writes at each change of the site."""
        writes = sorted(self.writes, key=lambda write: write[0])
        return [late[0] - early[0] for early, late in zip(writes, writes[1:]) if early[1] is not late[1]]

    def assert_all_are_on(self, site, port=None):
        acknowledged = {str(number) for _, _, number in list(self.writes)}
        with connect(site, (site.address, port)) if port else self._connect(site) as connection:
            assert not acknowledged - set(connection.call("SMEMBERS", "written"))


class Wan:
    """Makes a port of the virtual IP of `far` reachable on the client host of `near`, with a round trip of 20 ms."""

    def __init__(self, near, far, port=REPLICATION_PORT):
        self.far, self.port, self.delay = far, port, 0.01
        self.address = f"{near.lab.client.address}:{port}"
        with near.lab.client.network():
            self.listener = socket.create_server(("", port))
        self._spawn(self._accept)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    @staticmethod
    def _spawn(function, *args):
        thread = threading.Thread(target=function, args=args, daemon=True)
        thread.start()
        return thread

    def _accept(self):
        with suppress(OSError):
            while True:
                self._spawn(self._serve, self.listener.accept()[0])

    def _serve(self, near):
        with near, suppress(OSError):
            with self.far.lab.client.network():
                far = socket.create_connection((self.far.address, self.port), timeout=5)
            with far:
                far.settimeout(None)
                for direction in [self._spawn(self._forward, near, far), self._spawn(self._forward, far, near)]:
                    direction.join()

    def _forward(self, source, target):
        def deliver():
            with suppress(OSError):
                for due, data in iter(in_flight.get, None):
                    time.sleep(max(0, due - time.monotonic()))
                    target.sendall(data)
            with suppress(OSError):
                target.shutdown(socket.SHUT_RDWR)

        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_flight = queue.SimpleQueue()
        delivery = self._spawn(deliver)
        with suppress(OSError):
            while data := source.recv(1 << 16):
                in_flight.put((time.monotonic() + self.delay, data))
        in_flight.put(None)
        delivery.join()

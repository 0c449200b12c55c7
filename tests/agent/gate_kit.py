# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs redis-gate in front of a real primary and its replicas. The test takes the place of redis-watch."""

import re
import shlex
import signal
import socket
from contextlib import contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace

import redis

import certificates
from waits import PATIENCE, until

HOST = "127.0.0.1"
PASSWORD = 'it\'s a "secret"'
NOBODY = 65534


class Deployment:
    """A primary, two replicas and the primary's gate."""

    def __init__(self, spawn, port, directory, program, tls=False, passes_through=False):
        self.spawn, self.unused_port, self.directory = spawn, port, directory
        self.settings = {"owner": 0, "required": 1, "password": PASSWORD}
        self.server_options, self.client_options = ["--port"], {}
        if tls:
            self._use_tls()
        self.primary = self.start_server()
        self.replicas = [self.start_replica() for _ in range(2)]
        self.settings["server"] = f"{HOST} {self.primary.port}"
        self.settings.update({f"replica{i}": f"{HOST} {replica.port}" for i, replica in enumerate(self.replicas)})
        self.begin_epoch()
        self.port = port()
        # LeakSanitizer cannot attach to a process that has dropped its privileges.
        self.gate = spawn(
            program,
            directory / "gate.sock",
            NOBODY,
            NOBODY,
            self.port,
            HOST,
            stderr=None,
            env={"ASAN_OPTIONS": "detect_leaks=0"},
        )
        if passes_through:
            self.settings["passes-through"] = 1
            self.wait_status(passes_through=1)
        else:
            self.wait_status(state="open", linked=2)

    def begin_epoch(self):
        """Lets the gate serve the primary's present replication ID, from the next call of status() on."""
        replid = str(self.primary.client.info()["master_replid"])
        self.settings.update(epoch=self.settings.get("epoch", 0) + 1, replid=replid)

    def _use_tls(self):
        authority = certificates.Authority(self.directory)
        certificate, key = authority.sign("server")
        self.server_options = [
            "--tls-ca-cert-file",
            authority.file,
            "--tls-cert-file",
            certificate,
            "--tls-key-file",
            key,
            "--tls-replication",
            "yes",
            "--port",
            0,
            "--tls-port",
        ]
        self.client_options = {
            "ssl": True,
            "ssl_ca_certs": str(authority.file),
            "ssl_certfile": str(certificate),
            "ssl_keyfile": str(key),
            "ssl_check_hostname": False,
        }
        # The padding makes the request as large as one with the system's CAs.
        self.settings.update(
            authorities="#\n" * 150_000 + authority.file.read_text(), identity=certificate.read_text() + key.read_text()
        )

    def start_server(self, *options):
        port = self.unused_port()
        process = self.spawn(
            "redis-server",
            *self.server_options,
            port,
            "--bind",
            HOST,
            "--dir",
            self.directory,
            "--dbfilename",
            f"{port}.rdb",
            "--save",
            "",
            "--requirepass",
            PASSWORD,
            "--masterauth",
            PASSWORD,
            "--repl-diskless-sync",
            "no",
            "--maxclients",
            12000,
            "--repl-ping-replica-period",
            50,
            *options,
        )
        server = SimpleNamespace(port=port, process=process, client=self.client(port))

        def responds():
            with suppress(redis.RedisError):
                return server.client.ping()

        until(responds, "the server responds")
        return server

    def start_replica(self):
        replica = self.start_server("--replicaof", HOST, self.primary.port)
        until(lambda: replica.client.info()["master_link_status"] == "up", "the replica is linked")
        return replica

    def client(self, port=None):
        return redis.Redis(HOST, port or self.port, password=PASSWORD, socket_timeout=PATIENCE, **self.client_options)

    def connect(self):
        """Returns an authenticated socket to the gate."""
        connection = socket.create_connection((HOST, self.port), timeout=PATIENCE)
        connection.sendall(f"*2\r\n$4\r\nAUTH\r\n${len(PASSWORD)}\r\n{PASSWORD}\r\n".encode())
        assert connection.recv(100) == b"+OK\r\n"
        return connection

    def status(self):
        """Sends the settings, and returns the gate's reply as a dictionary."""
        body = "\n".join(shlex.quote(f"{name}={value}") for name, value in self.settings.items())
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(PATIENCE)
            control.connect(str(self.directory / "gate.sock"))
            control.sendall(f"{len(body)}\n{body}".encode())
            fields = dict(field.split("=", 1) for field in shlex.split(control.recv(2048).decode()))
        return {name.replace("-", "_"): int(value) if value.isdigit() else value for name, value in fields.items()}

    def wait_status(self, **expected):
        def matches():
            with suppress(FileNotFoundError, ConnectionRefusedError):
                return expected.items() <= self.status().items()

        until(matches, f"the gate reports {expected}")

    def wait_holding(self):
        until(lambda: self.status()["oldest_held_us"] > 100_000, "the gate holds a reply")

    def process_status(self, field):
        return re.search(rf"^{field}:\s*(.*)", Path(f"/proc/{self.gate.pid}/status").read_text(), re.M)[1]

    def peak_memory_mb(self):
        return int(self.process_status("VmHWM").split()[0]) / 1024


@contextmanager
def suspended(*processes):
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


def read_until_closed(connection):
    received = b""
    with suppress(ConnectionResetError):
        while chunk := connection.recv(65536):
            received += chunk
    return received

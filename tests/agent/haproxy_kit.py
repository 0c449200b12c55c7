# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for the HAProxy agent's tests: a resource with its configuration, and an echo server."""

import csv
import os
import signal
import socket
import socketserver
import threading
from contextlib import suppress

import pytest

import ocf
from redis_kit import TOOL_PATH, attribute_values, fake_cluster_environment
from waits import until

GLOBAL = """
global
    stats socket {socket} mode 600 level admin
    {extra}
defaults
    mode tcp
    timeout connect 30s
    timeout client 60s
    timeout server 60s
"""
LISTEN = """
listen {name}
    bind 127.0.0.1:{port}
    server one 127.0.0.1:{server} {check}
"""
# The usual way to put HAProxy in front of Redis. The check of a replica fails only when `inter` has passed.
CLASSIC = """
listen redis
    bind 127.0.0.1:{port}
    option tcp-check
    tcp-check send PING\\r\\n
    tcp-check expect string +PONG
    tcp-check send info\\ replication\\r\\n
    tcp-check expect string role:master
    tcp-check send QUIT\\r\\n
    tcp-check expect string +OK
{servers}"""
# `inter` is also the timeout of a check, so the short intervals apply only while a server is not known to be up.
CHECKED = "check inter 5s fastinter 100ms downinter 100ms"
# In a cluster, the monitor is degraded without haproxy-watch. This one only answers pings, so that every update of
# an attribute comes from the agent. It exits when the test has removed the run directory.
IDLE_HELPER = """#!/usr/bin/python3
import contextlib, pathlib, socket
pathlib.Path("{socket}").unlink(missing_ok=True)
server = socket.socket(socket.AF_UNIX)
server.bind("{socket}")
server.listen()
server.settimeout(0.1)
while pathlib.Path("{socket}").exists():
    with contextlib.suppress(OSError), server.accept()[0] as client:
        client.recv(4096)
        client.sendall(b"done\\n")
"""


class Proxy:
    """An HAProxy resource: its agent, its configuration, and helpers to connect to it."""

    def __init__(self, agent, directory, port):
        self.file, self.socket, self.port = directory / "haproxy.cfg", directory / "stats", port()
        self.pick_port = port
        self.agent = agent("haproxy", config=self.file)
        self.write()

    def write(self, *listens, extra="", server=1, check=""):
        """Writes the configuration. `listens` are sections in addition to the listener on self.port."""
        self.file.write_text(
            GLOBAL.format(socket=self.socket, extra=extra)
            + "\n".join((LISTEN.format(name="main", port=self.port, server=server, check=check), *listens))
        )

    def write_example(self, replication=None):
        """Writes the example's configuration, with this test's paths and ports. `replication` is a host and a port."""
        self.read_port = self.pick_port()
        example = ocf.TOP / "crm-examples/three-nodes"
        text = (example / "haproxy.cfg").read_text()
        for old, new in (
            ("/run/haproxy/admin.sock", self.socket),
            (":::6380 v4v6 transparent", f"127.0.0.1:{self.port}"),
            ("bind 192.0.2.10:6379 transparent", ""),
            (":::6381 v4v6 transparent", f"127.0.0.1:{self.read_port}"),
            (":::6383 v4v6 transparent", "%s:%d" % (replication or ("127.0.0.1", self.pick_port()))),
        ):
            assert old in text
            text = text.replace(old, str(new))
        self.file.write_text(text)
        self.overlay("/usr/share", ocf.INSTALLED / "usr/share")  # HAProxy loads hold.lua from there.

    def overlay(self, path, directory):
        """Lays a directory over one of the system's, for the agent and its children."""
        mount = f'mount -t overlay -o "lowerdir=$0:{path}" overlay {path} && exec "$@"'
        self.agent.inside = ["unshare", "--mount", "sh", "-c", mount, directory]

    def reload(self):
        """Requests a reload with a new token, which later actions keep. Returns the result."""
        self.agent.params["reload_token"] = int(self.agent.params.get("reload_token", 0)) + 1
        return self.agent.must("reload-agent")

    def connect(self, port=None):
        return socket.create_connection(("127.0.0.1", port or self.port), timeout=30)

    def refuses(self, port=None):
        try:
            self.connect(port).close()
        except ConnectionRefusedError:
            return True
        except ConnectionResetError:  # HAProxy is closing the listener right now.
            return False
        return False

    def send_command(self, command):
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(60)
            client.connect(str(self.socket))
            client.sendall(command.encode() + b"\n")
            return b"".join(iter(lambda: client.recv(65536), b"")).decode()

    def servers(self, backend):
        """Returns the statistics of a backend's servers, by their names."""
        rows = csv.DictReader(self.send_command("show stat").removeprefix("# ").splitlines())
        return {row["svname"]: row for row in rows if row["pxname"] == backend and row["type"] == "2"}

    @property
    def worker(self):
        """The PID of the current worker. During a reload, the old worker may close the connection without a
        reply."""

        def pid():
            with suppress(ConnectionError, StopIteration):
                info = self.send_command("show info")
                return int(next(line for line in info.splitlines() if line.startswith("Pid:"))[4:])

        return until(pid, "a worker responds")

    def join_cluster(self, hangs=False):
        """Simulates a cluster. Returns a function that lists the values published for the status attribute."""
        record = self.file.parent / "attributes"
        self.agent.extra = fake_cluster_environment(self.file.parent, record)
        helper = self.file.parent / "libexec/redis-ha/haproxy-watch"
        helper.parent.mkdir(parents=True)
        helper.write_text(IDLE_HELPER.format(socket=self.agent.run_dir / "watch.sock"))
        helper.chmod(0o755)
        self.overlay("/usr/libexec", helper.parents[1])
        if hangs:
            (self.file.parent / "tools/attrd_updater").write_text("#!/bin/sh\nexec sleep 600\n")
        return lambda: attribute_values(record, f"{self.agent.instance}-status")

    def line_of(self, text):
        return next(n for n, line in enumerate(self.file.read_text().splitlines(), 1) if text in line)


WATCH_CIB = """<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config><cluster_property_set id="all"><nvpair id="all-mode" name="maintenance-mode" value="{mode}"/>
</cluster_property_set></crm_config><nodes/><resources>
<primitive id="{haproxy}" class="ocf" provider="redis-ha" type="haproxy"/>
</resources><constraints/></configuration><status/></cib>
"""


class Watch:
    """A haproxy-watch process that the test starts for the agent's resource."""

    def __init__(self, proxy, spawn, until, mode):
        proxy.agent.must("start", reload_token="1")
        self.proxy, self.until, directory = proxy, until, proxy.file.parent
        (directory / "cib.xml").write_text(WATCH_CIB.format(haproxy=proxy.agent.instance, mode=mode))
        (proxy.agent.run_dir / "watch.params").write_text(f"config {proxy.file}\n")
        self.epoch = 0
        self.log = directory / "watch.log"
        with open(self.log, "w") as log:
            self.process = spawn(
                *proxy.agent.inside,
                ocf.resident_path("haproxy/haproxy-watch"),
                proxy.agent.instance,
                "n1",
                stderr=log,
                env={**os.environ, "PATH": TOOL_PATH, "CIB_file": str(directory / "cib.xml")},
            )
        until((proxy.agent.run_dir / "watch.sock").exists, "it runs")

    def has_logged(self, text):
        return text in self.log.read_text()

    def route(self, ports, state="open", stale=None, waits=True):
        """Sends a route for the resource `redis`. `ports` has that of each node's server, and the primary's first."""
        self.epoch += 1
        lines = [f"redis-ha-route 1 resource=redis epoch={self.epoch} serial=1 state={state}"]
        for node, port in ports.items():
            role = "replica" if len(lines) > 1 else "primary"
            lines.append(f"{role} node={node} host=127.0.0.1 port={port} stale={int(node == stale)}")

        def is_applied():
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as relay, suppress(OSError):
                relay.sendto("\n".join(lines).encode(), str(self.proxy.agent.run_dir / "relay.sock"))
                return not waits or self.has_logged(f"route applied: {state}, epoch {self.epoch};")

        def has_servers():
            with suppress(ConnectionError):
                return self.has_logged("Reloaded HAProxy") and self.proxy.servers("writes").keys() == ports.keys()

        self.until(is_applied, "the route is applied")
        self.until(has_servers, "HAProxy has been reloaded with the servers")

    def kill(self, pid, signal=signal.SIGKILL):
        """Sends the signal and waits until HAProxy has been restarted."""
        master = self.proxy.agent.recorded_pid()
        os.kill(pid, signal)
        try:
            self.until(lambda: self.proxy.agent.recorded_pid() != master, "HAProxy has been restarted")
        finally:  # pytest shows this if the test fails. The file is gone by then.
            print(f"haproxy-watch, exit code {self.process.poll()}:\n{self.log.read_text()}")
        assert not self.proxy.refuses() and not ocf.is_alive(master)


@pytest.fixture
def proxy(agent, directory, port):
    return Proxy(agent, directory, port)


@pytest.fixture
def echo():
    """Starts an echo server and returns its port."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with suppress(ConnectionError):
                while data := self.request.recv(4096):
                    self.request.sendall(data)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True

    with Server(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield server.server_address[1]
        server.shutdown()
        thread.join()


def echoes(client, text=b"hello"):
    """Sends `text` and returns whether the reply is the same."""
    client.sendall(text)
    return client.recv(4096) == text

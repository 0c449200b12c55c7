# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for the Sentinel agent's tests: a resource, Redis servers to monitor, and a simulated Redis resource."""

import shutil
import socketserver
import threading
import uuid
from contextlib import closing

import pytest

import ocf
from observer.resp import Connection, Refused

NEVER = str(2**44 + 180000)  # This failover-timeout keeps Sentinel from ever starting a failover.


def send_command(port, *command, password=None, user=None):
    """Sends one command to a Redis server or Sentinel, and returns the reply."""
    with closing(Connection(("127.0.0.1", port), None if user else password, 30, 30)) as connection:
        if user:
            connection.call("AUTH", user, password)
        return connection.call(*command)


def responds(port):
    try:
        return send_command(port, "PING") == "PONG"
    except (OSError, Refused):
        return False


class Sentinel:
    """A Sentinel resource: its agent, and helpers to query the running Sentinel."""

    def __init__(self, agent, port, **params):
        self.port = port()
        self.agent = agent("sentinel", port=self.port, **params)
        self.file = self.agent.state_dir / "data/sentinel.conf"
        self.log = self.agent.state_dir / "sentinel.log"

    def send_as_agent(self, *command):
        """Sends a command as the agent's privileged ACL user."""
        secret = (self.agent.state_dir / "identity").read_text().split()[1]
        return send_command(self.port, *command, user="redis-ha", password=secret)

    def monitored_names(self):
        """Returns the names of the monitored primaries."""
        return {fields[1] for fields in send_command(self.port, "SENTINEL", "MASTERS")}

    def master(self, name="mymaster"):
        fields = send_command(self.port, "SENTINEL", "MASTER", name)
        return dict(zip(fields[::2], fields[1::2]))

    def primary_port(self, name="mymaster"):
        """Returns the port of the primary that Sentinel reports. All servers are on the loopback address."""
        return int(send_command(self.port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)[1])


@pytest.fixture
def redis_id():
    """A unique ID for a simulated Redis resource. simulate_redis() publishes the addresses of its servers."""
    name = f"redis-{uuid.uuid4().hex[:12]}"
    yield name
    remove_simulated_redis(name)


def remove_simulated_redis(redis_id):
    shutil.rmtree(ocf.RUN_DIR / "redis" / redis_id, ignore_errors=True)
    if redis_id in reports:
        reports.pop(redis_id).close()


@pytest.fixture
def sentinel(agent, port, redis_id):
    return Sentinel(agent, port, redis=redis_id)


@pytest.fixture
def redis_port(spawn, directory, port, until):
    """Returns a function that starts a Redis server with the given options and returns its port. As in a cluster,
    the replica priority defaults to 0."""

    def start(*options):
        number = port()
        data = directory / str(number)
        data.mkdir()
        spawn(
            "redis-server",
            "--port",
            number,
            "--dir",
            data,
            "--save",
            "",
            "--replica-priority",
            "0",
            "--repl-diskless-sync-delay",
            "0",
            *options,
        )
        until(lambda: responds(number) or "NOAUTH" in ping_error(number), f"Redis responds on port {number}")
        return number

    return start


def ping_error(port):
    try:
        send_command(port, "PING")
    except Refused as error:
        return str(error)
    except OSError:
        pass
    return ""


class Report(socketserver.ThreadingUnixStreamServer):
    """A stand-in for redis-watch that reports the addresses of a resource's servers."""

    def __init__(self, redis_id, hosts, node):
        self.path = ocf.RUN_DIR / "status" / f"{redis_id}.sock"
        self.path.parent.mkdir(parents=True, exist_ok=True)
        nodes = "".join(
            f"node name={name} presence=present status=replica priority=100 host={host} port={port}\n"
            for name, (host, port) in zip((node, "n2", "n3"), hosts)
        )
        self.text = f"redis-ha-report 2 resource={redis_id} node={node} state=has-primary primary={node}\n{nodes}end"
        super().__init__(str(self.path), ReportHandler)
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
        self.path.unlink()


class ReportHandler(socketserver.StreamRequestHandler):
    def handle(self):
        self.rfile.readline()
        self.wfile.write(self.server.text.encode())


reports = {}  # Maps the ID of a Redis resource to its Report.


def simulate_redis(redis_id, local, *peers, node="n1"):
    """Simulates a Redis resource whose primary is on this node at port `local`. `peers` are the ports on n2 and
    n3."""
    directory = ocf.RUN_DIR / "redis" / redis_id
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "server").write_text(f"address=127.0.0.1 port={local}\n")
    if redis_id in reports:
        reports.pop(redis_id).close()
    reports[redis_id] = Report(redis_id, [("127.0.0.1", port) for port in (local, *peers)], node)


def replicate_from(replica, primary):
    send_command(replica, "REPLICAOF", "127.0.0.1", primary)

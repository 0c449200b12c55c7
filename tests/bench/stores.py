# SPDX-License-Identifier: GPL-2.0-or-later
"""The `durable` profile and etcd behind one interface, for tests/bench/durable."""

import itertools
import json
import re
import struct
import tempfile
from base64 import b64decode, b64encode
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from statistics import quantiles

from cluster.helpers import site_outage
from cluster.helpers.example import REDIS
from cluster.helpers.set_history import recover
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.synchronous_kit import lagging, wait_counted
from lab import LabError
from observer.resp import Connection, Refused

from .throughput import RUN_S, benchmark

VALUE = "v" * 100
TIMEOUT_S = 0.25
FAILURES = (OSError, Refused, HTTPException)


class Ours:
    bare, port = False, REDIS

    def __init__(self, lab):
        self.lab, self.cluster = lab, site_outage.DiskCluster(lab)
        self.example = self.cluster.example

    def ready(self):
        """Waits until all servers are healthy, and returns the primary's node."""
        for node in self.lab.nodes:
            site_outage.rejoin(self.cluster, node)
        self.lab.wait_online()
        recover(self.cluster)
        return self.lab.node(wait_counted(self.cluster))

    def separate_endpoint(self, primary):
        if self.cluster.vip_node() == primary.name:
            self.cluster.move_vip_to(self.cluster.replicas()[0])
            self.cluster.settle()

    def rate(self, _primary, operation, clients):
        """Returns the same figures as benchmark()."""

        def run(requests):
            return benchmark(
                self,
                self.example.vip,
                f"-c {clients} -d {len(VALUE)}",
                requests,
                "set" if operation == "write" else "get",
            )

        return run(int(run(100 + 40 * clients)[0] * RUN_S))

    def connect(self):
        return Connection((self.example.vip, REDIS), self.example.password, TIMEOUT_S, TIMEOUT_S)

    def write(self, connection, key):
        connection.call("SET", key, VALUE)

    def keys(self):
        return self.cluster.via_vip_retrying("KEYS", "*").split()

    def signal(self, node, name):
        self.cluster.signal(node.name, "redis-server", name)

    def start(self):
        """Pacemaker starts the servers."""

    def stop(self):
        site_outage.orderly_stop(self.cluster)

    def lagging(self, primary, replica):
        return lagging(self.cluster, primary.name, replica.name)

    def damage(self, node, kind):
        site_outage.damage(node, kind)


def encoded(text):
    return b64encode(text.encode()).decode()


def grpc_message(*texts):
    """Returns a request whose first fields are these strings, which must be shorter than 128 bytes."""
    body = b"".join(bytes([number << 3 | 2, len(text)]) + text.encode() for number, text in enumerate(texts, 1))
    return struct.pack(">BI", 0, len(body)) + body


class Etcd:
    bare, port, peer_port = True, 2379, 2380
    directory = f"{DATA}/etcd"  # It is on the data disk.

    def __init__(self, lab):
        self.lab, self._turns = lab, itertools.cycle(lab.nodes)

    def _post(self, connection, path, **request):
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        if response.status != 200:
            raise Refused(response.read())
        return json.load(response)

    def _ask(self, node, path, **request):
        """Returns the reply of a member, or None."""
        with (
            suppress(*FAILURES),
            self.lab.client.network(),
            closing(HTTPConnection(node.address, self.port, 2)) as connection,
        ):
            return self._post(connection, path, **request)
        return None

    def ready(self):
        def leader():
            states = {
                node: self._ask(node, "kv/range", key=encoded("key")) and self._ask(node, "maintenance/status")
                for node in self.lab.nodes
            }
            return all(states.values()) and [
                node for node, state in states.items() if state.get("leader") == state["header"]["member_id"]
            ]

        site_outage.boot(self.lab)
        self.start()
        return self.lab.wait(leader, 30, "all members serve reads")[0]

    def separate_endpoint(self, primary):
        """The clients connect to the members."""

    def _successes(self, node, method):
        with self.lab.client.network(), closing(HTTPConnection(node.address, self.port, 10)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        return float(
            re.search(rf'^grpc_server_handled_total{{grpc_code="OK",grpc_method="{method}".* (\S+)$', text, re.M)[1]
        )

    def rate(self, primary, operation, clients):
        method, message = (
            ("Put", grpc_message("key", VALUE)) if operation == "write" else ("Range", grpc_message("key"))
        )
        before = self._successes(primary, method)
        with tempfile.TemporaryDirectory(dir=self.lab.state_dir.path) as directory:
            request, log = Path(directory, "request"), Path(directory, "log")
            request.write_bytes(message)
            self.lab.client.run(
                [
                    "h2load",
                    "-c",
                    clients,
                    "-D",
                    f"{RUN_S * 1000:.0f}ms",
                    "-d",
                    request,
                    f"--log-file={log}",
                    "-H",
                    "content-type: application/grpc",
                    "-H",
                    "te: trailers",
                    f"http://{primary.address}:{self.port}/etcdserverpb.KV/{method}",
                ]
            )
            latencies = [int(line.split()[2]) / 1000 for line in log.read_text().splitlines()]
        if self._successes(primary, method) - before < len(latencies):  # h2load does not read the status of gRPC.
            raise LabError(f"etcd has refused some requests for {method}")
        percentiles = quantiles(latencies, n=100)
        return len(latencies) / RUN_S, percentiles[49], percentiles[98]

    def connect(self):
        return HTTPConnection(next(self._turns).address, self.port, TIMEOUT_S)

    def write(self, connection, key):
        self._post(connection, "kv/put", key=encoded(key), value=encoded(VALUE))

    def keys(self):
        reply = self.lab.wait(
            lambda: self._ask(
                next(self._turns), "kv/range", key=encoded("\0"), range_end=encoded("\0"), keys_only=True
            ),
            30,
            "a member lists the keys",
        )
        return [b64decode(entry["key"]).decode() for entry in reply["kvs"]]

    def signal(self, node, name):
        node.run(f"kill -{name} $(cat /run/etcd.pid)")
        if name != "STOP":
            self.lab.wait(lambda: node.run("! kill -0 $(cat /run/etcd.pid) && rm /run/etcd.pid"), 30, "etcd has exited")

    def start(self):
        members = ",".join(f"{node.name}=http://{node.address}:{self.peer_port}" for node in self.lab.nodes)
        for node in self.lab.nodes_on():
            clients, peers = (f"http://{node.address}:{port}" for port in (self.port, self.peer_port))
            node.run(
                f"test -e /run/etcd.pid && exit; etcd --name {node.name} --data-dir {self.directory} --pre-vote"
                f" --listen-client-urls {clients} --advertise-client-urls {clients} --listen-peer-urls {peers}"
                f" --initial-advertise-peer-urls {peers} --initial-cluster {members} >>/var/log/etcd.log 2>&1 &"
                " echo $! >/run/etcd.pid"
            )

    def stop(self):
        site_outage.at_once(lambda node: self.signal(node, "TERM"), self.lab.nodes)
        site_outage.power_failure(self.lab)

    @contextmanager
    def lagging(self, _primary, replica):
        replica.drop(self.peer_port)
        yield
        self.lab.clear()

    def damage(self, node, kind):
        """The log is preallocated, so its records end where the zeros begin."""
        path = max(node.on_disk(self.directory).glob("member/wal/*.wal"))
        before = path.read_bytes()
        after = site_outage.DAMAGE[kind](before.rstrip(b"\0"))
        site_outage.overwrite(path, after if kind == "short" else after.ljust(len(before), b"\0"))

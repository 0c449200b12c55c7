# SPDX-License-Identifier: GPL-2.0-or-later
"""All connections to the replication port reach one replica, because a full sync may have two."""

from contextlib import ExitStack, closing, suppress

import pytest

from haproxy_kit import Watch
from observer.resp import Connection, Refused, fields
from redis_kit import SERVERS
from waits import until


def connect(address):
    return closing(Connection(address, None, 30, 30))


def call(port, *command):
    with connect(("127.0.0.1", port)) as connection:
        return connection.call(*command)


def is_linked(port):
    with suppress(OSError, Refused):
        return fields(call(port, "INFO", "replication"))["master_link_status"] == "up"


class Site:
    """A primary and two replicas behind the example's haproxy.cfg."""

    def __init__(self, proxy, spawn, binary, address, name="replication-port"):
        self.proxy, self.spawn, self.binary, self.address = proxy, spawn, binary, address
        self.ports = {"n2": self.start_server()}
        self.ports |= {node: self.start_server(("127.0.0.1", self.ports["n2"])) for node in ("n3", "n1")}
        until(lambda: is_linked(self.ports["n1"]) and is_linked(self.ports["n3"]), "the replicas are linked")
        proxy.write_example(replication=address)
        proxy.file.write_text(proxy.file.read_text().replace("replication-port", name))
        self.watch = Watch(proxy, spawn, until, "false")
        self.watch.route(self.ports)

    def start_server(self, source=None):
        port = self.proxy.pick_port()
        directory = self.proxy.file.parent / str(port)
        directory.mkdir()
        options = ["--bind", "127.0.0.1", "--port", port, "--dir", directory, "--repl-diskless-sync-delay", 0]
        if "valkey" in self.binary:
            options += ["--dual-channel-replication-enabled", "yes"]
        self.spawn(self.binary, *options, *(["--replicaof", *source] if source else []))
        return port

    def reached(self, address):
        """Returns the nodes that several simultaneous connections reach."""
        with ExitStack() as stack:
            connections = [stack.enter_context(connect(address)) for _ in range(6)]
            ports = {int(fields(each.call("INFO", "server"))["tcp_port"]) for each in connections}
        return {node for node, port in self.ports.items() if port in ports}


@pytest.mark.parametrize("name, number", [("replication-port", None), ("renamed", 6383)])
def test_only_reads_are_balanced(proxy, spawn, name, number):
    site = Site(proxy, spawn, SERVERS[0], ("127.0.83.1", number or proxy.pick_port()), name)
    until(lambda: site.reached(("127.0.0.1", proxy.read_port)) == {"n1", "n3"}, "both replicas serve reads")
    assert site.reached(site.address) == {"n1"}
    site.watch.route(site.ports, stale="n1")
    assert site.reached(site.address) == {"n3"}


@pytest.mark.parametrize("binary", SERVERS)
def test_a_foreign_replica_makes_a_full_sync(proxy, spawn, binary):
    site = Site(proxy, spawn, binary, ("127.0.0.1", proxy.pick_port()))
    until(lambda: site.reached(("127.0.0.1", proxy.read_port)) == {"n1", "n3"}, "both replicas serve reads")
    call(site.ports["n2"], "MSET", *(part for number in range(100) for part in (number, "before")))
    foreign = site.start_server(site.address)
    until(lambda: is_linked(foreign) and call(foreign, "DBSIZE") == 100, "the foreign replica has the data")

    # The source of the next full sync is lost in the middle of it.
    call(site.ports["n1"], "CONFIG", "SET", "rdb-key-save-delay", 1000000)
    call(foreign, "REPLICAOF", "NO", "ONE")
    call(foreign, "FLUSHALL")
    call(foreign, "REPLICAOF", *site.address)
    until(lambda: "rdb_bgsave_in_progress:1" in call(site.ports["n1"], "INFO"), "n1 is sending its data")
    with suppress(OSError):
        call(site.ports["n1"], "SHUTDOWN", "NOSAVE", "NOW")
    call(site.ports["n2"], "SET", "later", 1)
    until(lambda: is_linked(foreign) and call(foreign, "DBSIZE") == 101, "the foreign replica has all data")

# SPDX-License-Identifier: GPL-2.0-or-later
"""A promotion disconnects the readers of the new primary, and none of the writers that it releases."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from haproxy_kit import Watch
from waits import until

CLIENTS, PROMOTIONS = 150, 12


def close_one_by_one(connections):
    for connection in connections:
        connection.close()
        time.sleep(0.00005)  # The readers leave throughout the promotion.


def serves(proxy, server_port):
    with proxy.connect() as connection:
        connection.sendall(b"CONFIG GET port\r\n")
        return str(server_port).encode() in connection.recv(999)


def test_a_writer_that_gets_the_descriptor_of_a_reader_stays_connected(proxy, spawn, port, directory):
    servers = [(name, port()) for name in ("n1", "n2", "n3")]
    for _, number in servers:
        options = ["--port", str(number), "--bind", "127.0.0.1", "--save", "", "--dir", str(directory)]
        spawn("redis-server", *options, stdout=subprocess.DEVNULL)
    proxy.write_example()
    watch = Watch(proxy, spawn, until, "false")
    watch.route(dict(servers))
    until(lambda: serves(proxy, servers[0][1]), "n1 is the primary")
    for _ in range(PROMOTIONS):
        with ExitStack() as stack, ThreadPoolExecutor() as pool:
            readers = [stack.enter_context(proxy.connect(proxy.read_port)) for _ in range(CLIENTS)]
            for reader in readers:
                reader.sendall(b"PING\r\n")
                assert reader.recv(99) == b"+PONG\r\n"
            watch.route(dict(servers), state="draining", waits=False)
            until(lambda: proxy.servers("writes")[servers[0][0]]["status"] == "MAINT", "there is no primary")
            writers = [stack.enter_context(proxy.connect()) for _ in range(CLIENTS)]
            for writer in writers:
                writer.sendall(b"CONFIG GET port\r\n")
            until(lambda: proxy.send_command("show sess").count(" be=writes srv=<none> ") == CLIENTS, "all are held")
            servers.append(servers.pop(0))
            pool.submit(close_one_by_one, readers)
            watch.route(dict(servers))
            for writer in writers:
                assert str(servers[0][1]).encode() in writer.recv(999)
                writer.sendall(b"PING\r\n")
                assert writer.recv(99) == b"+PONG\r\n"

# SPDX-License-Identifier: GPL-2.0-or-later
"""Sends SET, optionally with WAIT or WAITAOF, which redis-benchmark cannot do.

Usage: wait_client.py HOST PORT CLIENTS SECONDS set|wait|waitaof. The password is in REDISCLI_AUTH. It prints the writes
per second, and the median and 99th percentile of their latency in milliseconds.
"""

import os
import select
import socket
import sys
import time
from statistics import quantiles

REQUESTS = {"set": b"SET key xxx\r\n", "wait": b"SET key xxx\r\nWAIT 1 0\r\n", "waitaof": b"SET key xxx\r\nWAITAOF 1 1 0\r\n"}
TIMEOUT_S = 10


class Client:
    """A connection with one request in flight."""

    def __init__(self, address, request):
        self.socket, self.request = socket.create_connection(address, TIMEOUT_S), request
        self.sent_at, self.pending = None, 1
        self.socket.sendall(f"AUTH {os.environ['REDISCLI_AUTH']}\r\n".encode())
        self.receive()
        self.socket.setblocking(False)

    def send(self):
        self.sent_at, self.pending = time.monotonic(), self.request.count(b"\n")
        self.socket.sendall(self.request)

    def receive(self):
        """Returns true once all replies to the request have arrived."""
        data = self.socket.recv(1000)
        if not data or b"-" in data:
            sys.exit(f"unexpected reply: {data!r}")
        self.pending -= data.count(b"\n")
        return self.pending == 0


def main():
    host, port, count, seconds, kind = sys.argv[1:]
    clients = [Client((host, int(port)), REQUESTS[kind]) for _ in range(int(count))]
    by_descriptor = {client.socket.fileno(): client for client in clients}
    poller, latencies, start = select.epoll(), [], time.monotonic()
    for client in clients:
        poller.register(client.socket, select.EPOLLIN)
        client.send()
    while time.monotonic() < start + float(seconds):
        for descriptor, _ in poller.poll(TIMEOUT_S):
            client = by_descriptor[descriptor]
            if client.receive():
                latencies.append(time.monotonic() - client.sent_at)
                client.send()
    rate = len(latencies) / (time.monotonic() - start)
    percentiles = quantiles(latencies, n=100)
    print(rate, percentiles[49] * 1000, percentiles[98] * 1000)


if __name__ == "__main__":
    main()

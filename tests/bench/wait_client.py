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

SET = b"SET key xxx\r\n"
# A request is a list of round trips, each with the number of lines in its reply. With `appendfsync always`, Redis 8.8
# did not answer a WAITAOF that arrived together with the write.
REQUESTS = {"set": [(SET, 1)], "wait": [(SET + b"WAIT 1 0\r\n", 2)], "waitaof": [(SET, 1), (b"WAITAOF 1 1 0\r\n", 3)]}
TIMEOUT_S = 10


class Client:
    """A connection with one request in flight."""

    def __init__(self, address, request):
        self.socket, self.request = socket.create_connection(address, TIMEOUT_S), request
        self.sent_at, self.pending, self.remaining = None, 1, []
        self.socket.sendall(f"AUTH {os.environ['REDISCLI_AUTH']}\r\n".encode())
        self.receive()
        self.socket.setblocking(False)

    def send(self):
        self.sent_at, self.remaining = time.monotonic(), list(self.request)
        self._send_next()

    def _send_next(self):
        text, self.pending = self.remaining.pop(0)
        self.socket.sendall(text)

    def receive(self):
        """Returns true once all replies to the request have arrived."""
        data = self.socket.recv(1000)
        if not data or b"-" in data:
            sys.exit(f"unexpected reply: {data!r}")
        self.pending -= data.count(b"\n")
        if not self.pending and self.remaining:
            self._send_next()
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

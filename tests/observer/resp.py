# SPDX-License-Identifier: GPL-2.0-or-later
"""A minimal Redis client with a timeout on every reply and no automatic retries.

The observer must know the outcome of every request. A client library that reconnects by itself, or
uses a connection pool, would hide it.
"""

import socket


class Refused(Exception):
    """The server sent an error reply, such as READONLY, LOADING or NOAUTH."""


class Connection:
    """A connection to a server. After an OSError, it must not be used again."""

    tls = None  # The default ssl.SSLContext for all connections of the program

    def __init__(self, address, password=None, connect_within=0.3, answer_within=1.0, tls=None):
        """`password` may also be a pair of a user and its password."""
        self._socket = socket.create_connection(address, timeout=connect_within)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.settimeout(answer_within)
        if tls or self.tls:
            self._socket = (tls or self.tls).wrap_socket(self._socket)
        self._stream = self._socket.makefile("rb")
        if password:
            try:
                self.call("AUTH", *([password] if isinstance(password, str) else password))
            except BaseException:
                self.close()
                raise

    def close(self):
        self._stream.close()
        self._socket.close()

    def send(self, *args):
        """Sends a command without waiting. Use read() to get the reply."""
        self.send_pipeline([args])

    def send_pipeline(self, commands):
        """Sends several commands at once. Use read() to get each reply."""
        self._socket.sendall(b"".join(map(_encode, commands)))

    def read(self):
        """Returns the next reply as a str, int, list or None. Raises Refused for an error reply."""
        line = self._stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionResetError("the connection was closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            raise Refused(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"$":
            return self._bulk(int(rest))
        if kind == b"*":
            return None if rest == b"-1" else [self.read() for _ in range(int(rest))]
        raise ConnectionError(f"not a Redis reply: {line[:40]!r}")

    def _bulk(self, length):
        if length < 0:
            return None
        body = self._stream.read(length + 2)
        if len(body) != length + 2:
            raise ConnectionResetError("the connection was closed in the middle of a reply")
        return body[:-2].decode(errors="replace")

    def call(self, *args):
        self.send(*args)
        return self.read()


def _encode(command):
    parts = [str(arg).encode() for arg in command]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


def fields(info):
    """Parses the reply to INFO into a dict."""
    return dict(line.split(":", 1) for line in info.splitlines() if ":" in line)


def endpoint(text):
    """Parses HOST:PORT into a (host, port) tuple."""
    host, _, port = text.rpartition(":")
    return host, int(port)

# SPDX-License-Identifier: GPL-2.0-or-later
"""The generated frontend for /ready needs no password, so other connections must not keep a load balancer out."""

import socket
import subprocess
from contextlib import ExitStack, suppress

import pytest

import ocf
from waits import until

TEMPLATE = ocf.INSTALLED / "usr/share/redis-ha-agents/templates/haproxy.cfg.tmpl"
REQUEST = b"GET /ready HTTP/1.1\r\nHost: node\r\n\r\n"


@pytest.fixture
def connect(tmp_path, port):
    """Runs that frontend alone. Its timeouts are lengthened, as if each connection were renewed in time."""
    text, number = TEMPLATE.read_text(), port()
    sections = text[text.index("# The load balancer's health check") :].partition("{{")[0]
    config = tmp_path / "haproxy.cfg"
    config.write_text(
        sections.replace(":::6382 v4v6", f"127.0.0.1:{number}").replace(" 2s", " 1h")
        + "backend ready\n    server flag 127.0.0.1:1\n"
    )
    with ExitStack() as stack:
        haproxy = stack.enter_context(subprocess.Popen(["haproxy", "-db", "-f", config]))
        stack.callback(haproxy.kill)

        def open_connection():
            return stack.enter_context(socket.create_connection(("127.0.0.1", number), timeout=30))

        def listens():
            with suppress(ConnectionRefusedError):
                return open_connection()

        until(listens, "HAProxy listens")
        yield open_connection


@pytest.mark.parametrize("sent", [b"", REQUEST[:-2], REQUEST], ids=["idle", "slow", "keep-alive"])
def test_other_connections_do_not_fail_the_check(connect, sent):
    for _ in range(900):
        connect().sendall(sent)
    check = connect()
    check.sendall(REQUEST)
    assert check.makefile("rb").read().startswith(b"HTTP/1.1 200 ")  # This also waits until HAProxy closes.


def test_http_2_is_not_offered(connect):
    """HAProxy would keep such a connection open for as long as it carries requests."""
    connection = connect()
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
    assert connection.makefile("rb").read(9) in (b"", b"HTTP/1.1 ")

# SPDX-License-Identifier: GPL-2.0-or-later
"""An upstream gets no password unasked, talks to no privileged process, and leaves no user behind."""

import socket
import threading
from contextlib import closing, suppress

import pytest

from cluster.helpers.standby import (
    AUTH_FILE,
    STANDBY_PASSWORD,
    STANDBY_USER,
    follow,
    run,
    share_password,
    wait_state,
    wait_value,
)

TAKE_OVER = "redis-ha take-over --yes"
PORT = 7100


def encode(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in words)


class Relay:
    """Forwards connections to a plain server. It can add to its stream and change its replies, which Redis cannot."""

    def __init__(self, lab, server):
        self.lab, self.server, self.address = lab, server, f"{lab.client.address}:{PORT}"
        self.received, self.links, self.replacements = b"", [], {}
        with lab.client.network():
            self.listener = socket.create_server((lab.client.address, PORT))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with suppress(OSError):
            while client := self.listener.accept()[0]:
                with self.lab.client.network():
                    server = socket.create_connection((self.lab.client.address, self.server.port))
                threading.Thread(target=self._copy, args=(client, server, True), daemon=True).start()
                threading.Thread(target=self._copy, args=(server, client, False), daemon=True).start()

    def _copy(self, source, target, is_request):
        with suppress(OSError):
            while data := source.recv(65536):
                self.received += data if is_request else b""
                if is_request and b"PSYNC" in data and b"FAILOVER" not in data:
                    self.links.append(source)
                for old, new in () if is_request else self.replacements.items():
                    data = data.replace(old, new)
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
        if source in self.links:  # Redis 8 has a second one, which lasts only for the transfer of the RDB file.
            self.links.remove(source)
        source.close()

    def inject(self, *command):
        assert self.links
        for link in self.links:
            link.sendall(encode(*command))

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@pytest.fixture
def relay(cluster, old):
    with closing(Relay(cluster.lab, old)) as result:
        yield result


@pytest.mark.parametrize("option", ["", f"--auth-file {AUTH_FILE}"], ids=["own", "file"])
def test_no_password_is_sent_before_the_operator_agrees(cluster, relay, option):
    assert "password" in run(cluster, f"redis-ha follow {relay.address} {option}", "no", code=1)
    assert relay.received == b""
    run(cluster, f"redis-ha follow {relay.address} {option}", "follow\nno", code=1)
    assert b"AUTH" in relay.received and cluster.admin_password.encode() not in relay.received


def test_the_link_needs_no_config_and_root_does_not_talk_to_the_upstream(cluster, old, relay):
    rules = "on +info +ping +replconf +psync +client +replicaof".split()
    old.call("ACL", "SETUSER", STANDBY_USER, *rules, f">{STANDBY_PASSWORD}")
    share_password(cluster, STANDBY_PASSWORD, STANDBY_USER)
    rule = f"meta skuid 0 tcp dport {PORT} reject with tcp reset"
    for node in cluster.lab.nodes:
        node.run(
            ["nft", "-f", "-"],
            input=f"table inet root {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}",
        )
    follow(cluster, relay.address)

    old.call("ACL", "SETUSER", STANDBY_USER, "-client|list")
    relay.replacements[b"permissions"] = b"\x1b]0;title\x07"
    refusal = run(cluster, TAKE_OVER, code=1)
    assert "title" in refusal and "\x1b" not in refusal and "\x07" not in refusal
    old.call("ACL", "SETUSER", STANDBY_USER, "+client")
    run(cluster, TAKE_OVER)
    wait_value(cluster, "origin", "upstream")
    for node in cluster.lab.nodes:
        node.run("nft delete table inet root")


def test_a_server_that_is_kept_from_detaching_does_not_send_its_own_password(cluster, relay):
    follow(cluster, relay.address)
    relay.inject("ACL", "SETUSER", "redis-ha", "-replicaof")
    cluster.wait(lambda: "-replicaof" in cluster.redis("n2", "ACL", "LIST"), 30, "the server has run the command")
    cluster.discard_after_test()
    for link in list(relay.links):
        link.shutdown(socket.SHUT_RDWR)
    pings = relay.received.count(b"PING")
    cluster.wait(lambda: relay.received.count(b"PING") > pings + 30, 60, "the servers have tried again and again")
    assert cluster.admin_password.encode() not in relay.received
    for name in cluster.names:
        cluster.redis(name, "ACL", "SETUSER", "redis-ha", "+replicaof")
    cluster.wait(lambda: cluster.node("n1").run(f"{TAKE_OVER} --force"), 60, "the rejections have expired", every=2)


@pytest.mark.parametrize(
    ("user", "change", "undo"),
    [("intruder", "on nopass +@all", "DELUSER intruder"), ("redis-ha", ">planted", "SETUSER redis-ha <planted")],
    ids=["new", "changed"],
)
def test_a_user_from_the_stream_prevents_the_takeover(cluster, relay, user, change, undo):
    follow(cluster, relay.address)
    before = cluster.redis("n2", "ACL", "LIST")
    relay.inject("ACL", "SETUSER", user, *change.split())
    cluster.wait(lambda: cluster.redis("n2", "ACL", "LIST") != before, 30, "the server has run the command")
    for options in ("", " --force"):
        assert user in run(cluster, TAKE_OVER + options, code=1)
    for name in cluster.names:
        cluster.redis(name, "ACL", *undo.split())
    run(cluster, f"{TAKE_OVER} --force")
    wait_state(cluster, "ok")

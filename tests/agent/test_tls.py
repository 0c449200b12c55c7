# SPDX-License-Identifier: GPL-2.0-or-later
"""Redis and Sentinel that speak TLS alone and want certificates of all clients. What the agents need to know of it
stands in redis.conf."""

import os
import socket

import pytest

import ocf
from certificates import Authority, context
from haproxy_kit import talks
from observer.resp import Connection
from sentinel_kit import note


@pytest.fixture
def authority(folder, monkeypatch):
    """Signs for every server; every client of the test has a certificate of it."""
    made = Authority(folder)
    monkeypatch.setattr(Connection, "tls", context(made.file, made.sign("client")))
    return made


def lines(authority, port, name="server"):
    """Of redis.conf."""
    crt, key = authority.sign(name)
    return ("port 0", f"tls-port {port}", "tls-replication yes", f"tls-cert-file {crt}", f"tls-key-file {key}",
            f"tls-ca-cert-file {authority.file}")


@pytest.fixture
def encrypted(redis, port, authority):
    """A resource of which redis.conf alone says that it speaks TLS."""
    number = port()
    return redis(*lines(authority, number), at=number)


def speaks_plain(port):
    with socket.create_connection(("127.0.0.1", port), timeout=30) as plain:
        plain.sendall(b"PING\r\n")
        try:
            return plain.recv(64) == b"+PONG\r\n"
        except ConnectionResetError:
            return False


@pytest.mark.gate
def test_what_redis_conf_says_is_enough(encrypted):
    encrypted.must("validate-all")
    encrypted.must("start")
    assert not speaks_plain(encrypted.port)
    encrypted.monitor()
    encrypted.must("promote")
    encrypted.monitor(ocf.RUNNING_PROMOTED, level=10)
    encrypted.must("demote")
    encrypted.must("stop")


def test_a_key_that_cannot_be_read_is_not_the_fault_of_who_has_the_port_at_another_address(encrypted):
    """HAProxy, at the floating address."""
    [key] = [line.split()[1] for line in encrypted.conf if line.startswith("tls-key-file")]
    with socket.socket() as haproxy:
        haproxy.bind(("127.0.0.2", encrypted.port))
        haproxy.listen()
        os.rename(key, f"{key}.away")
        assert key in encrypted.must("start", ocf.ERR_INSTALLED).reason
        encrypted.must("demote")
        encrypted.probe(ocf.NOT_RUNNING)
        os.rename(f"{key}.away", key)
        encrypted.must("start")


def test_server_is_found_at_another_port(encrypted, port):
    """It was told to listen there while it ran, and at a plain port too."""
    encrypted.must("start")
    pid = encrypted.pid
    encrypted.call("CONFIG", "SET", "port", port())
    encrypted.call("CONFIG", "SET", "tls-port", port())
    encrypted.monitor()
    encrypted.must("promote")
    assert encrypted.pid == pid


def test_the_parameter_makes_a_plain_port_one_of_tls(redis, authority):
    crt, key = authority.sign("server")
    one = redis(f"tls-cert-file {crt}", f"tls-key-file {key}", tls="true", tls_ca_file=authority.file)
    one.must("start", ocf.ERR_GENERIC)  # a server that wants certificates of its clients needs a CA
    one.conf.append(f"tls-ca-cert-file {authority.file}")
    one.write()
    one.must("start")
    one.monitor()
    assert one.role == "slave" and not speaks_plain(one.port)


def test_no_plain_port_is_opened_against_the_file(redis, encrypted, port, folder):
    other = port()
    encrypted.must("start", port=other)  # there, by TLS
    assert not speaks_plain(other) and not encrypted.is_open()
    encrypted.must("stop", port=other)
    reason = redis("port 0", f"unixsocket {folder}/socket").must("start", ocf.ERR_ARGS, port=other).reason
    assert reason.startswith(f"port: {other}, but") and "expected `port" in reason


def test_a_server_is_found_where_it_listens_whatever_the_file_says_since(redis, encrypted, authority, port, monkeypatch):
    """From one TLS port to another, and from a plain one to TLS."""
    encrypted.conf.append("save 900 1")
    encrypted.write()
    for one, before in ((encrypted, Connection.tls), (redis("save 900 1"), None)):
        after = Connection.tls
        monkeypatch.setattr(Connection, "tls", before)
        one.must("start")
        one.must("promote")
        one.call("SET", "kept", "yes")
        other = port()
        one.conf = [*lines(authority, other), "save 900 1"]
        one.write()
        one.monitor(ocf.RUNNING_PROMOTED)
        assert "TERM" not in one.must("stop").log
        monkeypatch.setattr(Connection, "tls", after)
        one.must("start")
        one.port = other
        assert one.call("GET", "kept") == "yes"


def test_a_plain_port_where_replicas_speak_tls_is_refused(node, port, authority):
    """They would never be linked."""
    secure = port()
    one = node(*lines(authority, secure)[1:])
    reason = one.must("start", ocf.ERR_ARGS).reason
    assert reason.startswith(f"port: {one.port} is plain") and f"expected port={secure}" in reason
    one.must("start", port=secure)


def test_replicas_link_by_tls(node, port, authority, until):
    one, two = (node(*lines(authority, number), at=number) for number in (port(), port()))
    for each in (one, two):
        each.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    two.call("REPLICAOF", "127.0.0.1", one.port)
    until(lambda: two.info()["master_link_status"] == "up", "the replica is linked")


def test_unusable_certificates_are_named(encrypted, folder):
    assert "/nowhere/ca" in encrypted.must("validate-all", ocf.ERR_ARGS, tls_ca_file="/nowhere/ca").reason[:128]
    reason = encrypted.must("start", ocf.ERR_ARGS, tls_cert_file=folder / "server.crt").reason  # it holds no key
    assert reason.startswith("TLS: key") and "server.crt" in reason[:128]
    (folder / "server.key").chmod(0o600)
    reason = encrypted.must("start", ocf.ERR_ARGS).reason
    assert reason.startswith("config: tls-key-file: user ") and "server.key" in reason[:128]
    assert not encrypted.is_open()


def test_certificates_change_while_it_runs_and_nothing_is_restarted(encrypted, authority, folder, monkeypatch):
    """All of them, the CA too. Until the server has its new one, agent and server do not accept each other."""
    encrypted.must("start")
    encrypted.must("promote")
    pid = encrypted.pid
    with encrypted.client() as operator:
        (folder / "next").mkdir()
        new = Authority(folder / "next")
        new.sign("server")
        for file in (folder / "next").iterdir():
            file.replace(folder / file.name)
        reason = encrypted.monitor(ocf.DEGRADED_PROMOTED).reason
        assert "TLS: the server's certificate: " in reason[:128]
        operator.call("CONFIG", "SET", "tls-ca-cert-file", authority.file, "tls-cert-file", folder / "server.crt",
                      "tls-key-file", folder / "server.key")
    encrypted.monitor(ocf.RUNNING_PROMOTED)
    monkeypatch.setattr(Connection, "tls", context(authority.file, (folder / "server.crt", folder / "server.key")))
    assert encrypted.role == "master" and encrypted.pid == pid


def note_of(one, redis_id):
    """What the redis agent has noted for Sentinel's, as another resource."""
    note(redis_id, one.port)
    for name in ("auth", "tls"):
        (ocf.RUN_DIR / "redis" / redis_id / name).write_text((one.agent.run_dir / name).read_text())


def certificate_at(port):
    """The name in it."""
    with Connection.tls.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=30)) as client:
        return dict(pair for pairs in client.getpeercert()["subject"] for pair in pairs)["commonName"]


def test_sentinel_speaks_tls_where_redis_does(encrypted, sentinel, redis_id):
    """With its agent, with Redis, and with its clients."""
    encrypted.must("start")
    encrypted.must("promote")
    note_of(encrypted, redis_id)
    sentinel.agent.must("start")
    for _ in range(2):
        assert not speaks_plain(sentinel.port)
        sentinel.agent.must("monitor", interval=5000)
        assert sentinel.names() == encrypted.port
        sentinel.agent.must("stop")
        sentinel.agent.must("start")


def test_sentinel_that_began_before_redis_speaks_tls_soon(encrypted, sentinel, redis_id):
    """Pacemaker starts both at once."""
    encrypted.must("start")
    encrypted.must("promote")
    note(redis_id, encrypted.port)
    sentinel.agent.must("start")
    assert speaks_plain(sentinel.port)
    note_of(encrypted, redis_id)
    sentinel.agent("monitor", interval=5000)
    assert not speaks_plain(sentinel.port)
    assert sentinel.names() == encrypted.port


def test_sentinels_own_tls_lines_count_before_redis_ones(encrypted, sentinel, redis_id, authority, folder):
    crt, key = authority.sign("sentinel")
    config = folder / "sentinel.conf"
    config.write_text(f"port 0\ntls-port {sentinel.port}\ntls-cert-file {crt}\ntls-key-file {key}\n"
                      f"tls-ca-cert-file {authority.file}\n")
    encrypted.must("start")
    note_of(encrypted, redis_id)
    sentinel.agent.must("start", config=config)
    assert certificate_at(sentinel.port) == "sentinel"
    config.unlink()
    sentinel.agent.must("monitor", config=config, interval=5000)


def replace(folder, end, source):
    """One file of the server's pair, in the way of an operator who copies it."""
    (folder / f"server.{end}").write_bytes((folder / f"{source}.{end}").read_bytes())


def test_sentinel_takes_over_replaced_files_once_they_fit(encrypted, sentinel, redis_id, authority, folder, until):
    encrypted.must("start")
    note_of(encrypted, redis_id)
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    authority.sign("next")
    Authority(folder, "another").sign("stranger")
    for source, ends, why in (("next", ["crt"], "server.key: key values mismatch"),
                              ("stranger", ["crt", "key"], "server.crt fails as a server certificate")):
        for end in ends:
            replace(folder, end, source)
        until(lambda why=why: why in (sentinel.agent("monitor", interval=5000).reason or ""), f"told: {why}")
        assert sentinel.agent.recorded_pid() == pid and certificate_at(sentinel.port) == "server"
    for end in ("crt", "key"):
        replace(folder, end, "next")
    until(lambda: sentinel.agent("monitor", interval=5000).reason is None and certificate_at(sentinel.port) == "next",
          "Sentinel shows the new one")
    pid = sentinel.agent.recorded_pid()
    sentinel.agent.must("monitor", interval=5000)
    assert sentinel.agent.recorded_pid() == pid


def test_haproxy_takes_over_replaced_files_once_they_fit(proxy, echo, authority, folder, until):
    crt, key = authority.sign("server")
    key.rename(f"{crt}.key")
    proxy.write(f"listen tls\n    bind 127.0.0.1:{proxy.pick_port()} ssl crt {crt}\n", server=echo)
    port = int(proxy.file.read_text().split("listen tls\n    bind 127.0.0.1:")[1].split()[0])
    proxy.agent.must("start")
    worker = proxy.worker
    proxy.agent.must("monitor", interval=5000)
    with proxy.connect() as client:
        authority.sign("next")
        replace(folder, "crt", "next")
        reason = until(lambda: proxy.agent("monitor", interval=5000).reason, "the half of a pair is told")
        assert "server.crt" in reason and "not reloaded" in reason
        assert proxy.worker == worker and certificate_at(port) == "server"
        (folder / "next.key").replace(f"{crt}.key")
        until(lambda: proxy.agent("monitor", interval=5000).code == ocf.SUCCESS and certificate_at(port) == "next",
              "HAProxy shows the new one")
        assert talks(client)
    worker = proxy.worker
    proxy.agent.must("monitor", interval=5000)
    assert proxy.worker == worker

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests Redis and Sentinel when they accept only TLS and require client certificates. The agents take the TLS
settings from redis.conf."""

import os
import socket
import subprocess

import pytest

import ocf
from certificates import Authority, context
from haproxy_kit import echoes
from observer.resp import Connection
from redis_kit import each_server, knows
from sentinel_kit import Sentinel, responds, simulate_redis


@pytest.fixture
def authority(directory, monkeypatch):
    """A CA that signs all server certificates, and the certificate that the test's clients present."""
    made = Authority(directory)
    monkeypatch.setattr(Connection, "tls", context(made.file, made.sign("client")))
    return made


def lines(authority, port, name="server"):
    """Returns the TLS settings for redis.conf."""
    crt, key = authority.sign(name)
    return (
        "port 0",
        f"tls-port {port}",
        "tls-replication yes",
        f"tls-cert-file {crt}",
        f"tls-key-file {key}",
        f"tls-ca-cert-file {authority.file}",
    )


@pytest.fixture
def encrypted(redis, port, authority):
    """A resource for which TLS is enabled in redis.conf only."""
    number = port()
    return redis(*lines(authority, number), at=number)


def accepts_plaintext(port):
    with socket.create_connection(("127.0.0.1", port), timeout=30) as plain:
        plain.sendall(b"PING\r\n")
        try:
            return plain.recv(64) == b"+PONG\r\n"
        except ConnectionResetError:
            return False


@pytest.mark.gate
def test_tls_settings_in_redis_conf_are_sufficient(encrypted):
    encrypted.must("validate-all")
    encrypted.must("start")
    assert not accepts_plaintext(encrypted.port)
    encrypted.monitor()
    encrypted.must("promote")
    encrypted.monitor(ocf.RUNNING_PROMOTED, level=10)
    encrypted.must("demote")
    encrypted.must("stop")


def test_unreadable_key_is_not_blamed_on_a_listener_at_another_address(encrypted):
    """HAProxy listens on the same port of the virtual IP."""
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
    """CONFIG SET has moved the TLS port and opened a non-TLS port as well."""
    encrypted.must("start")
    pid = encrypted.pid
    encrypted.call("CONFIG", "SET", "port", port())
    encrypted.call("CONFIG", "SET", "tls-port", port())
    encrypted.monitor()
    encrypted.must("promote")
    assert encrypted.pid == pid


def test_tls_parameter_turns_the_port_into_a_tls_port(redis, authority):
    crt, key = authority.sign("server")
    one = redis(f"tls-cert-file {crt}", f"tls-key-file {key}", tls="true", tls_ca_file=authority.file)
    one.must("start", ocf.ERR_GENERIC)  # A server that requires client certificates needs a CA.
    one.conf.append(f"tls-ca-cert-file {authority.file}")
    one.write()
    one.must("start")
    one.monitor()
    assert one.role == "slave" and not accepts_plaintext(one.port)


def test_plaintext_port_is_never_opened_if_redis_conf_disables_it(redis, encrypted, port, directory):
    other = port()
    encrypted.must("start", port=other)  # That port uses TLS.
    assert not accepts_plaintext(other) and not encrypted.is_open()
    encrypted.must("stop", port=other)
    reason = redis("port 0", f"unixsocket {directory}/socket").must("start", ocf.ERR_ARGS, port=other).reason
    assert reason.startswith(f"port: {other}, but") and "expected `port" in reason


def test_running_server_is_found_after_the_tls_port_changed(redis, encrypted, authority, port, monkeypatch):
    """redis.conf changes from one TLS port to another, and from a non-TLS port to a TLS port."""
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


def test_plaintext_port_with_tls_replication_is_rejected(node, port, authority):
    """The replicas could never connect."""
    secure = port()
    one = node(*lines(authority, secure)[1:])
    reason = one.must("start", ocf.ERR_ARGS).reason
    assert reason.startswith(f"port: {one.port} is not a TLS port") and f"expected port={secure}" in reason
    one.must("start", port=secure)


def test_replication_uses_tls(node, port, authority, until):
    one, two = (node(*lines(authority, number), at=number) for number in (port(), port()))
    for each in (one, two):
        each.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    two.call("REPLICAOF", "127.0.0.1", one.port)
    until(lambda: two.info()["master_link_status"] == "up", "the replica is linked")


def test_unusable_certificates_are_named(encrypted, directory):
    assert "/nowhere/ca" in encrypted.must("validate-all", ocf.ERR_ARGS, tls_ca_file="/nowhere/ca").reason[:128]
    reason = encrypted.must(
        "start", ocf.ERR_ARGS, tls_cert_file=directory / "server.crt"
    ).reason  # The file has no key.
    assert reason.startswith("TLS: key") and "server.crt" in reason[:128]
    (directory / "server.key").chmod(0o600)
    reason = encrypted.must("start", ocf.ERR_ARGS).reason
    assert reason.startswith("config: tls-key-file: user ") and "server.key" in reason[:128]
    assert not encrypted.is_open()


def test_certificates_can_be_replaced_without_a_restart(encrypted, authority, directory, monkeypatch):
    """The CA is replaced too. Until the server has loaded the new files, it and the agent reject each other."""
    encrypted.must("start")
    encrypted.must("promote")
    pid = encrypted.pid
    with encrypted.client() as operator:
        (directory / "next").mkdir()
        new = Authority(directory / "next")
        new.sign("server")
        for file in (directory / "next").iterdir():
            file.replace(directory / file.name)
        reason = encrypted.monitor(ocf.DEGRADED_PROMOTED).reason
        assert "TLS: the server's certificate: " in reason[:128]
        operator.call(
            "CONFIG",
            "SET",
            "tls-ca-cert-file",
            authority.file,
            "tls-cert-file",
            directory / "server.crt",
            "tls-key-file",
            directory / "server.key",
        )
    encrypted.monitor(ocf.RUNNING_PROMOTED)
    monkeypatch.setattr(
        Connection, "tls", context(authority.file, (directory / "server.crt", directory / "server.key"))
    )
    assert encrypted.role == "master" and encrypted.pid == pid


def copy_state_files(one, redis_id):
    """Copies the state files that the Sentinel agent reads to the Redis resource that it monitors."""
    simulate_redis(redis_id, one.port)
    (ocf.RUN_DIR / "redis" / redis_id / "server").write_text((one.agent.run_dir / "server").read_text())


def certificate_at(port):
    """Returns the common name of the certificate that the port presents."""
    with Connection.tls.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=30)) as client:
        return dict(pair for pairs in client.getpeercert()["subject"] for pair in pairs)["commonName"]


def test_sentinel_uses_tls_if_redis_does(encrypted, sentinel, redis_id):
    """This applies to its connections with the agent, with Redis and with clients."""
    encrypted.must("start")
    encrypted.must("promote")
    copy_state_files(encrypted, redis_id)
    sentinel.agent.must("start")
    for _ in range(2):
        assert not accepts_plaintext(sentinel.port)
        sentinel.agent.must("monitor", interval=5000)
        assert sentinel.primary_port() == encrypted.port
        sentinel.agent.must("stop")
        sentinel.agent.must("start")


@each_server
def test_sentinel_gets_the_tls_settings_of_newer_servers(redis, agent, port, authority, redis_id, binary):
    crt, key = authority.file.with_name("alt.crt"), authority.file.with_name("alt.key")
    request = f"req -x509 -newkey ed25519 -nodes -subj /CN=alt -out {crt} -keyout {key}"
    subprocess.run(["openssl", *request.split()], check=True, capture_output=True)
    key.chmod(0o644)
    newer = {
        "tls-alt-cert-file": str(crt),
        "tls-alt-key-file": str(key),
        "tls-groups": "X25519:P-256",
        "tls-expected-peer-name": "server",
    }
    settings = [f"{name} {value}" for name, value in newer.items() if knows(binary, name)]
    number = port()
    one = redis(*lines(authority, number), *settings, at=number, binary=binary)
    one.must("start")
    copy_state_files(one, redis_id)
    sentinel = Sentinel(agent, port, redis=redis_id, binary=binary.replace("-server", "-sentinel"))
    sentinel.agent.must("start")
    assert set(settings) <= set(sentinel.file.read_text().replace('"', "").splitlines())


def test_sentinel_started_before_redis_switches_to_tls(encrypted, sentinel, redis_id):
    """Pacemaker starts both at the same time."""
    encrypted.must("start")
    encrypted.must("promote")
    simulate_redis(redis_id, encrypted.port)
    sentinel.agent.must("start")
    assert accepts_plaintext(sentinel.port)
    copy_state_files(encrypted, redis_id)
    sentinel.agent("monitor", interval=5000)
    assert not accepts_plaintext(sentinel.port)
    assert sentinel.primary_port() == encrypted.port


def test_tls_settings_of_sentinel_override_those_of_redis(encrypted, sentinel, redis_id, authority, directory):
    crt, key = authority.sign("sentinel")
    config = directory / "sentinel.conf"
    config.write_text(
        f"port 0\ntls-port {sentinel.port}\ntls-cert-file {crt}\ntls-key-file {key}\n"
        f"tls-ca-cert-file {authority.file}\n"
    )
    encrypted.must("start")
    copy_state_files(encrypted, redis_id)
    sentinel.agent.must("start", config=config)
    assert certificate_at(sentinel.port) == "sentinel"
    config.unlink()
    sentinel.agent.must("monitor", config=config, interval=5000)


@pytest.mark.parametrize("has_config", [False, True])
def test_running_sentinel_is_replaced(encrypted, sentinel, redis_id, authority, directory, spawn, until, has_config):
    """The agent queries it with the certificates of redis.conf, or with those of the parameter `config`."""
    config = directory / "by-hand.conf"
    config.write_text(
        "\n".join([*lines(authority, sentinel.port, "sentinel"), "sentinel monitor mymaster 127.0.0.1 7 2\n"])
    )
    process = spawn("redis-sentinel", config)
    until(lambda: responds(sentinel.port), "Sentinel responds")
    if has_config:
        sentinel.agent.params["config"] = config
    else:
        encrypted.must("start")
        copy_state_files(encrypted, redis_id)
    sentinel.agent.must("start")
    assert process.wait(60) == 0


def test_sentinel_reports_a_rejected_password(encrypted, sentinel, redis_id, directory, until):
    auth = directory / "sentinel-auth"
    auth.touch(mode=0o600)
    auth.write_text("password old\n")
    encrypted.must("start")
    encrypted.must("promote")
    copy_state_files(encrypted, redis_id)
    encrypted.call("CONFIG", "SET", "requirepass", "new")
    sentinel.agent.params.update(auth_file=auth, down_after=500)
    sentinel.agent.must("start")
    until(lambda: "s_down" in sentinel.master()["flags"], "Redis rejects Sentinel")
    assert f"Check that {auth} is the same" in sentinel.agent.must("monitor", ocf.DEGRADED, interval=5000).reason


def replace(directory, suffix, source):
    """Overwrites the server's certificate or key in place, as an operator would with cp."""
    (directory / f"server.{suffix}").write_bytes((directory / f"{source}.{suffix}").read_bytes())


def test_sentinel_loads_replaced_files_once_they_are_valid(encrypted, sentinel, redis_id, authority, directory, until):
    encrypted.must("start")
    copy_state_files(encrypted, redis_id)
    sentinel.agent.must("start")
    pid = sentinel.agent.recorded_pid()
    authority.sign("next")
    Authority(directory, "another").sign("untrusted")
    for source, suffixes, why in (
        ("next", ["crt"], "server.key: key values mismatch"),
        ("untrusted", ["crt", "key"], "server.crt fails as a server certificate"),
    ):
        for suffix in suffixes:
            replace(directory, suffix, source)
        until(
            lambda why=why: why in (sentinel.agent("monitor", interval=5000).reason or ""),
            f"the monitor reports: {why}",
        )
        assert sentinel.agent.recorded_pid() == pid and certificate_at(sentinel.port) == "server"
    for suffix in ("crt", "key"):
        replace(directory, suffix, "next")
    until(
        lambda: sentinel.agent("monitor", interval=5000).reason is None and certificate_at(sentinel.port) == "next",
        "Sentinel presents the new certificate",
    )
    pid = sentinel.agent.recorded_pid()
    sentinel.agent.must("monitor", interval=5000)
    assert sentinel.agent.recorded_pid() == pid


def test_haproxy_loads_replaced_files_once_they_are_valid(proxy, echo, authority, directory, until):
    crt, key = authority.sign("server")
    key.rename(f"{crt}.key")
    proxy.write(f"listen tls\n    bind 127.0.0.1:{proxy.pick_port()} ssl crt {crt}\n", server=echo)
    port = int(proxy.file.read_text().split("listen tls\n    bind 127.0.0.1:")[1].split()[0])
    proxy.agent.must("start")
    worker = proxy.worker
    proxy.agent.must("monitor", interval=5000)
    with proxy.connect() as client:
        authority.sign("next")
        replace(directory, "crt", "next")
        reason = until(lambda: proxy.agent("monitor", interval=5000).reason, "the monitor reports the mismatched pair")
        assert "server.crt" in reason and "not reloaded" in reason
        assert proxy.worker == worker and certificate_at(port) == "server"
        (directory / "next.key").replace(f"{crt}.key")
        until(
            lambda: proxy.agent("monitor", interval=5000).code == ocf.SUCCESS and certificate_at(port) == "next",
            "HAProxy presents the new certificate",
        )
        assert echoes(client)
    worker = proxy.worker
    proxy.agent.must("monitor", interval=5000)
    assert proxy.worker == worker

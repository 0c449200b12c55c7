# SPDX-License-Identifier: GPL-2.0-or-later
"""The monitors of HAProxy and Sentinel test renewed certificates before they load them.

The agents ignore changed files for ten seconds. To wait only once, each test runs one resource
per kind of fault, side by side.
"""

import socket
import ssl
from contextlib import ExitStack

import pytest

import ocf
from certificates import FAULTS, Authority, issue, renewal
from haproxy_kit import LISTEN, Proxy
from sentinel_kit import simulate_redis


def certificate_at(port):
    """Returns the PEM certificate that the port presents."""
    return ssl.get_server_certificate(("127.0.0.1", port), timeout=30)


class Pair:
    """A certificate file, and the key file that HAProxy looks for beside it."""

    def __init__(self, directory, authority):
        directory.mkdir(mode=0o755)
        self.directory, self.crt, self.key = directory, directory / "tls.crt", directory / "tls.crt.key"
        self.write(*issue(authority, "original"))

    def write(self, chain, key):
        self.chain = chain
        self.crt.write_text(chain)
        self.key.write_text(key)

    def is_presented_at(self, port):
        return self.chain.startswith(certificate_at(port))


@pytest.fixture
def authority(directory):
    return Authority(directory)


@pytest.fixture
def backend(directory, authority, spawn, port, until):
    """backend(PAIR, OPTION...) starts a Redis that requires client certificates, and returns its port."""

    def start(pair, *options):
        number = port()
        spawn(
            "redis-server",
            "--port",
            0,
            "--tls-port",
            number,
            "--save",
            "",
            "--dir",
            directory,
            "--tls-cert-file",
            pair.crt,
            "--tls-key-file",
            pair.key,
            "--tls-ca-cert-file",
            authority.file,
            *options,
        )

        def listens():
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", number)) == 0

        until(listens, "Redis listens")
        return number

    return start


def monitor(resource):
    return resource.agent("monitor", interval=5000)


def refuses_then_accepts(resources, authority, until, identity):
    """`resources` maps a fault to (resource, pair). `identity` changes when a resource loads files."""
    before = {fault: identity(resource) for fault, (resource, _) in resources.items()}
    for fault, (_, pair) in resources.items():
        pair.write(*renewal(authority, fault))
    loaded = []
    for fault, (resource, pair) in resources.items():
        until(
            lambda one=resource, fault=fault: monitor(one).reason or identity(one) != before[fault],
            f"{fault}: a verdict",
        )
        if identity(resource) != before[fault]:
            loaded.append(fault)
    assert loaded == []
    for fault, (resource, pair) in resources.items():
        result = monitor(resource)
        assert result.code == ocf.DEGRADED and str(pair.crt) in result.reason, fault
        pair.write(*renewal(authority))
    for fault, (resource, _) in resources.items():
        until(
            lambda one=resource, fault=fault: monitor(one).code == ocf.SUCCESS and identity(one) != before[fault],
            f"{fault}: the corrected files are loaded",
        )


def test_haproxy_tests_the_certificate_that_it_shares_with_redis(agent, directory, port, authority, backend, until):
    resources = {}
    for number, fault in enumerate(FAULTS):
        pair = Pair(directory / str(number), authority)
        proxy = Proxy(agent, pair.directory, port)
        proxy.write(
            server=backend(pair), check=f"check check-ssl verify required ca-file {authority.file} crt {pair.crt}"
        )
        proxy.agent.must("start")
        resources[fault] = proxy, pair
    refuses_then_accepts(resources, authority, until, lambda proxy: proxy.worker)


def test_haproxy_tests_the_certificate_of_a_listener(agent, directory, port, authority, until):
    resources = {}
    for number, fault in enumerate(fault for fault in FAULTS if fault != "server only"):
        pair = Pair(directory / str(number), authority)
        proxy = Proxy(agent, pair.directory, port)
        proxy.write(f"listen tls\n    bind 127.0.0.1:{port()} ssl crt {pair.crt}\n")
        proxy.agent.must("start")
        resources[fault] = proxy, pair
    refuses_then_accepts(resources, authority, until, lambda proxy: proxy.worker)


def test_a_requested_reload_tests_haproxys_own_client_certificate(proxy, directory, authority, backend):
    pair, server = Pair(directory / "client", authority), backend(Pair(directory / "server", authority))
    proxy.write(server=server, check=f"ssl verify required ca-file {authority.file} crt {pair.crt}")
    proxy.agent.must("start")
    worker = proxy.worker
    pair.write(*renewal(authority, "missing intermediate"))
    reason = proxy.agent.must("reload-agent", reload_token="2").reason
    assert proxy.worker == worker and f"rejects {pair.crt}" in reason
    pair.write(*renewal(authority, "client only"))
    proxy.agent.must("reload-agent", reload_token="3")
    assert proxy.worker != worker


@pytest.mark.gate
@pytest.mark.parametrize("kind", ["generated", "check port"])
def test_the_certificate_of_a_health_check_is_tested(proxy, directory, authority, backend, kind):
    pair, server = Pair(directory / "client", authority), backend(Pair(directory / "server", authority))
    options = f"check-ssl verify required ca-file {authority.file} crt {pair.crt}"
    if kind == "generated":
        proxy.write(f"defaults all:health-of:redis\n    mode tcp\n    default-server {options}\n")
    else:
        proxy.write(check=f"check port {server} {options}")
    proxy.agent.must("start")
    if kind == "generated":
        route = f"redis-ha-route 1 resource=redis epoch=1 serial=1 state=open\tprimary node=n1 host=127.0.0.1 port={server}\t"
        (proxy.agent.run_dir / "backends.cfg").write_text(f"# route: {route}\n")
        proxy.agent.must("reload-agent", reload_token="1")
    worker = proxy.worker
    pair.write(*renewal(authority, "missing intermediate"))
    reason = proxy.agent.must("reload-agent", reload_token="2").reason
    assert proxy.worker == worker and f"rejects {pair.crt}" in reason
    pair.write(*renewal(authority))
    proxy.agent.must("reload-agent", reload_token="3")
    assert proxy.worker != worker


def test_only_a_backend_without_servers_relies_on_another_ones_test(agent, directory, port, authority, backend, until):
    server, workers, proxies = backend(Pair(directory / "server", authority)), {}, {}
    with socket.create_server(("127.0.0.1", 0)) as unresponsive:
        for case in ("same files", "other files", "no handshake", "server is up"):
            pair = Pair(directory / case.replace(" ", "-"), authority)
            other = Pair(directory / "other", authority) if case == "other files" else pair
            options = f"verify required ca-file {authority.file} crt"
            reads = (
                f"defaults reads:replicas-of:redis\n    mode tcp\n    default-server check-ssl {options} {other.crt}\n"
            )
            if case == "server is up":
                reads = LISTEN.format(
                    name="reads", port=port(), server=unresponsive.getsockname()[1], check=f"ssl {options} {pair.crt}"
                )
            special = "check-sni redis" if case == "no handshake" else ""
            proxy = proxies[case] = Proxy(agent, pair.directory, port)
            proxy.write(reads, server=server, check=f"check check-ssl {special} {options} {pair.crt}")
            proxy.agent.must("start")
            workers[case] = proxy.worker
            for files in (pair, other):
                files.write(*renewal(authority))
        for case, proxy in proxies.items():
            until(lambda case=case, one=proxy: monitor(one).reason or one.worker != workers[case], f"{case}: a verdict")
        assert [case for case, proxy in proxies.items() if proxy.worker != workers[case]] == ["same files"]
        assert "no server of backend reads responds" in monitor(proxies["other files"]).reason


def test_a_server_that_drops_the_handshake_proves_nothing(proxy, directory, authority, backend, until):
    pair, server = Pair(directory / "client", authority), backend(
        Pair(directory / "server", authority), "--maxclients", 4
    )
    proxy.write(server=server, check=f"ssl verify required ca-file {authority.file} crt {pair.crt}")
    proxy.agent.must("start")
    worker = proxy.worker
    with ExitStack() as clients:
        for _ in range(8):
            clients.enter_context(socket.create_connection(("127.0.0.1", server)))
        pair.write(*renewal(authority, "missing intermediate"))
        until(lambda: monitor(proxy).reason or proxy.worker != worker, "a verdict")
        assert proxy.worker == worker
    pair.write(*renewal(authority))
    until(lambda: monitor(proxy).code == ocf.SUCCESS and proxy.worker != worker, "the corrected files are loaded")


def test_slow_handshakes_do_not_hide_a_file_that_changed_right_after_the_start(
    proxy, directory, authority, backend, port
):
    pair, server = Pair(directory / "client", authority), backend(Pair(directory / "server", authority))
    options = f"ssl verify required ca-file {authority.file} crt {pair.crt}"
    faulty = renewal(authority, "missing intermediate")
    with socket.create_server(("127.0.0.1", 0)) as unresponsive:
        slow = unresponsive.getsockname()[1]
        proxy.write(
            LISTEN.format(name="slow", port=port(), server=slow, check=options),
            LISTEN.format(name="last", port=port(), server=server, check=options),
            server=slow,
            check=options,
        )
        proxy.agent.must("start")
        pair.write(*faulty)
        worker = proxy.worker
        reason = proxy.agent.must("reload-agent", reload_token="2").reason
    assert proxy.worker == worker and f"rejects {pair.crt}" in reason


@pytest.mark.parametrize("role, fault", [("server", "missing intermediate"), ("bind", "expired"), ("ca-file", None)])
def test_a_requested_reload_tests_files_under_a_new_path(proxy, directory, authority, backend, port, role, fault):
    old, new = Pair(directory / "old", authority), Pair(directory / "new", authority)
    server, listener, ca_file = backend(Pair(directory / "server", authority)), port(), new.directory / "ca.crt"

    def configure(**changed):
        paths = {"server": old.crt, "bind": old.crt, "ca-file": authority.file, **changed}
        proxy.write(
            f"listen tls\n    bind 127.0.0.1:{listener} ssl crt {paths['bind']}\n",
            server=server,
            check=f"ssl verify required ca-file {paths['ca-file']} crt {paths['server']}",
        )

    configure()
    proxy.agent.must("start")
    worker, path = proxy.worker, ca_file if role == "ca-file" else new.crt
    new.write(*renewal(authority, fault))
    ca_file.write_text(Authority(directory, "wrong").file.read_text())
    configure(**{role: path})
    reason = proxy.agent.must("reload-agent", reload_token="2").reason
    assert proxy.worker == worker and str(path) in reason
    new.write(*renewal(authority))
    ca_file.write_text(authority.file.read_text())
    proxy.agent.must("reload-agent", reload_token="3")
    assert proxy.worker != worker


class OwnSentinel:
    """A Sentinel whose own configuration file has the TLS settings."""

    def __init__(self, agent, redis_id, number, pair, ca_file, *lines):
        self.port, config = number, pair.directory / "sentinel.conf"
        config.write_text(
            "\n".join(
                [
                    "port 0",
                    f"tls-port {number}",
                    f"tls-cert-file {pair.crt}",
                    f"tls-key-file {pair.key}",
                    f"tls-ca-cert-file {ca_file}",
                    *lines,
                    "",
                ]
            )
        )
        self.agent = agent("sentinel", config=config, port=number, redis=redis_id, address="127.0.0.1")
        self.agent.must("start")


@pytest.fixture
def sentinel_with(agent, redis_id, redis_port, port):
    simulate_redis(redis_id, redis_port)
    return lambda *arguments: OwnSentinel(agent, redis_id, port(), *arguments)


def test_sentinel_tests_its_certificate_as_server_and_as_client(sentinel_with, directory, authority, until):
    pairs = {fault: Pair(directory / str(number), authority) for number, fault in enumerate(FAULTS)}
    resources = {fault: (sentinel_with(pair, authority.file), pair) for fault, pair in pairs.items()}
    refuses_then_accepts(resources, authority, until, lambda sentinel: sentinel.agent.recorded_pid())


def test_a_server_only_certificate_is_enough_without_client_authentication(sentinel_with, directory, authority, until):
    pair = Pair(directory / "pair", authority)
    sentinel = sentinel_with(pair, authority.file, "tls-auth-clients no")
    pair.write(*renewal(authority, "server only"))
    until(lambda: monitor(sentinel).code == ocf.SUCCESS and pair.is_presented_at(sentinel.port), "it is loaded")


def test_a_new_ca_has_to_be_loaded_before_its_certificate(sentinel_with, directory, authority, until):
    new_files = renewal(authority, "another CA")
    old_ca, new_ca = authority.file.read_text(), (directory / "another.crt").read_text()
    cases = []
    for number, (trusted, verifies) in enumerate([(new_ca, "yes"), (new_ca, "no"), (old_ca + new_ca, "yes")]):
        pair = Pair(directory / str(number), authority)
        ca_file = pair.directory / "ca.crt"
        ca_file.write_text(old_ca)
        sentinel = sentinel_with(pair, ca_file, f"tls-auth-clients {verifies}")
        assert monitor(sentinel).code == ocf.SUCCESS
        cases.append((sentinel, sentinel.agent.recorded_pid(), pair, (pair.chain, pair.key.read_text())))
        pair.write(*new_files)
        ca_file.write_text(trusted)
    for sentinel, pid, pair, old_files in cases:
        until(lambda one=sentinel, pid=pid: monitor(one).reason or one.agent.recorded_pid() != pid, "a verdict")
        assert sentinel.agent.recorded_pid() == pid and "is from another CA" in monitor(sentinel).reason

    # The last Sentinel has both CAs in its file. It now gets the two changes one after the other.
    for files in (old_files, new_files):
        pid = sentinel.agent.recorded_pid()
        pair.write(*files)
        until(
            lambda pid=pid: monitor(sentinel).code == ocf.SUCCESS and sentinel.agent.recorded_pid() != pid,
            "it is loaded",
        )
        assert monitor(sentinel).code == ocf.SUCCESS


def test_a_ca_file_that_does_not_verify_the_running_certificate_can_be_corrected(
    sentinel_with, directory, authority, until
):
    pair, ca_file = Pair(directory / "pair", authority), directory / "trusted.crt"
    ca_file.write_text(Authority(directory, "wrong").file.read_text())
    sentinel = sentinel_with(pair, ca_file)
    monitor(sentinel)
    pid = sentinel.agent.recorded_pid()
    ca_file.write_text(authority.file.read_text())
    until(lambda: monitor(sentinel).code == ocf.SUCCESS and sentinel.agent.recorded_pid() != pid, "it is loaded")

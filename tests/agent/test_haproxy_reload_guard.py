# SPDX-License-Identifier: GPL-2.0-or-later
"""A reload is refused if the new file is valid, but no longer serves what the running one does."""

import re

import pytest

import ocf
from haproxy_kit import CLASSIC, GLOBAL, LISTEN, echoes
from redis_kit import fake_cluster_environment

STATISTICS = "listen statistics\n    mode http\n    bind 127.0.0.1:{port}\n    stats enable\n"
SECOND = """
defaults cache-writes:primary-of:cache from common
defaults from common
frontend cache-port
    bind 127.0.0.1:{port}
    default_backend cache-writes
"""
CIB = """<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config/><nodes/><resources>{}</resources><constraints/></configuration><status/></cib>
"""
ROUTE = (
    "# route: redis-ha-route 1 resource=redis epoch=1 serial=1 state=open\t"
    "primary node=n2 host=127.0.0.12 port={0} stale=0\treplica node=n1 host=127.0.0.11 port={0} stale=0\t\n"
)


def assert_refused(proxy, text, cause):
    worker = proxy.worker
    proxy.file.write_text(text)
    reason = proxy.reload().reason
    assert reason and cause in reason and "not reloaded" in reason
    assert proxy.worker == worker and not proxy.refuses()


def assert_loaded(proxy, text, until):
    worker = proxy.worker
    proxy.file.write_text(text)
    assert proxy.reload().reason is None
    until(lambda: proxy.worker != worker, "a new worker is running")


def without(text, *headers):
    """Removes the sections whose first lines begin like this."""
    for header in headers:
        text, count = re.subn(rf"^{header}.*\n(?:[ .].*\n)*", "", text, flags=re.M)
        assert count == 1, header
    return text


@pytest.fixture
def example(proxy):
    """Starts HAProxy with the example's configuration, and returns its text."""
    proxy.write_example()
    text = proxy.file.read_text()
    proxy.agent.params["backend"] = "primary-in-sight"
    proxy.agent.must("start")
    return text


@pytest.mark.gate
@pytest.mark.parametrize("text", ["", "# To do\n\n", "global\n    maxconn 100\n"], ids=["empty", "comment", "global"])
def test_a_file_without_a_listener_is_refused(proxy, echo, until, text):
    proxy.write(server=echo)
    good = proxy.file.read_text()
    proxy.agent.must("start")
    assert_refused(proxy, text, f'"{proxy.file}" has no listener')
    assert "has no listener" in proxy.agent.must("monitor", ocf.DEGRADED).reason
    with proxy.connect() as client:
        assert echoes(client)
    assert_loaded(proxy, good, until)
    proxy.agent.must("monitor")


def test_the_monitor_refuses_a_missed_reload_too(proxy):
    proxy.agent.must("start", reload_token="1")
    proxy.file.write_text("")
    assert "has no listener" in proxy.agent.must("monitor", ocf.DEGRADED, interval=5000, reload_token="2").reason
    assert not proxy.refuses()


def test_a_truncated_file_is_refused(proxy, example):
    """The exception is a cut just before the last frontend, which is what deleting that frontend looks like."""
    lines = example.splitlines(keepends=True)
    last_frontend = max(number for number, line in enumerate(lines) if line.startswith("frontend"))
    for number, line in enumerate(lines):
        if line.split("#")[0].strip() and number != last_frontend:
            assert_refused(proxy, "".join(lines[:number]), "")


def test_a_file_that_has_lost_a_part_is_refused(proxy, example):
    statistics = STATISTICS.format(port=proxy.pick_port())
    frontends = ("frontend write-port", "frontend read-port", "frontend replication-port")
    for text, cause in (
        (without(example, *frontends) + statistics, "no frontend takes the writes of Redis any more (was write-port)"),
        (without(example, frontends[0]), "no frontend takes the writes"),
        (without(example, *frontends[1:]), "no frontend uses the backend reads"),
        (without(example, "defaults primary-in-sight"), 'backend: "primary-in-sight" is missing'),
        (example.replace("frontend write-port\n", "frontend write-port\n    disabled\n"), "takes the writes"),
        (example.replace("    default_backend writes\n", ""), "write-port has lost"),
    ):
        assert_refused(proxy, text, cause)


def test_edits_that_keep_serving_are_loaded(proxy, example, until):
    classic = CLASSIC.format(port=proxy.port, servers="    server n1 127.0.0.1:1 check\n")
    for text in (
        example.replace(f":{proxy.port}\n", f":{proxy.pick_port()}\n"),
        example.replace("writes", "primary").replace("write-port", "clients"),
        example.replace("\n", "\r\n"),
        example.replace("default_backend writes", "use_backend writes if { src 127.0.0.0/8 }"),
        without(example, "frontend replication-port"),
        without(example, "frontend read-port", "frontend replication-port", "defaults reads"),
        GLOBAL.format(socket=proxy.socket, extra="")
        + classic
        + "backend primary-in-sight\n    server n1 127.0.0.1:1\n",
        example,
    ):
        assert_loaded(proxy, text, until)


def test_an_instance_can_be_removed_once_its_resource_is_gone(proxy, example, directory, until):
    def set_resources(*names):
        primitives = (f'<primitive id="{name}" class="ocf" provider="redis-ha" type="redis"/>' for name in names)
        (directory / "cib.xml").write_text(CIB.format("".join(primitives)))

    assert_loaded(proxy, example + SECOND.format(port=proxy.pick_port()), until)
    set_resources("redis", "cache")
    proxy.agent.extra = {
        **fake_cluster_environment(directory, directory / "attributes"),
        "CIB_file": f"{directory}/cib.xml",
    }
    assert_refused(proxy, example, "the writes of cache")
    set_resources("redis")
    assert_loaded(proxy, example, until)


def test_own_backends_are_guarded_too(proxy, echo, until):
    port = proxy.pick_port()
    servers = [f"    server n{number} 127.0.0.1{number}:{port} check\n" for number in (1, 2)]
    other = GLOBAL.format(socket=proxy.socket, extra="") + LISTEN.format(
        name="web", port=proxy.pick_port(), server=echo, check=""
    )

    def classic(*lines):
        return other + CLASSIC.format(port=proxy.port, servers="".join(lines))

    proxy.file.write_text(classic(*servers))
    proxy.agent.must("start")
    (proxy.agent.run_dir / "backends.cfg").write_text(ROUTE.format(port))  # In a cluster, haproxy-watch writes this.
    assert_refused(proxy, other, "no frontend takes the writes")
    assert_refused(proxy, classic(), "redis has lost")
    assert_refused(proxy, classic(servers[0]), "does not list the primary n2")
    assert_loaded(proxy, classic(servers[1]), until)
    assert_loaded(proxy, classic(servers[1]).replace(other, GLOBAL.format(socket=proxy.socket, extra="")), until)

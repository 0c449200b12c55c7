# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests how the monitor of ocf:redis-ha:haproxy evaluates listeners and servers, and its node attribute."""

import contextlib
import socket
import threading

import pytest

import ocf
from haproxy_kit import CHECKED, LISTEN


def degraded_reason(proxy, until, **options):
    """Returns the exit reason of the first degraded deep monitor. An outage is reported after 5 s."""
    result = until(
        lambda: (outcome := proxy.agent("monitor", level=10, **options)).code and outcome,
        "the monitor reports a problem",
    )
    assert result.code == ocf.DEGRADED, result.log
    return result.reason


def test_usable_servers(proxy, echo, until):
    proxy.write(LISTEN.format(name="good", port=proxy.pick_port(), server=echo, check=CHECKED), check=CHECKED)
    proxy.agent.must("start")
    until(lambda: "main,one," in (stat := proxy.send_command("show stat")) and "DOWN" in stat, "the check fails")
    proxy.agent.must("monitor", level=10)
    proxy.agent.must("monitor", level=10, backend="good")
    assert "main" in degraded_reason(proxy, until, backend="main")
    proxy.agent.must("monitor", backend="main")
    reason = degraded_reason(proxy, until, backend="nonsuch")
    assert "backend" in reason and "nonsuch" in reason and "expected" in reason


@pytest.mark.gate
def test_only_a_lasting_outage_is_reported(proxy, until):
    """A failover or a first start must not be reported. The monitor must not wait either, since that would delay
    the promotion."""
    proxy.agent.must("start")
    proxy.send_command("disable server main/one")
    proxy.agent.must("monitor", level=10)
    proxy.send_command("enable server main/one")
    proxy.agent.must("monitor", level=10)
    proxy.send_command("disable server main/one")
    proxy.agent.must("monitor", level=10)
    assert "no usable server" in degraded_reason(proxy, until)


@pytest.mark.gate
def test_closed_listeners(proxy, until):
    status = proxy.join_cluster()
    proxy.write(LISTEN.format(name="more", port=proxy.pick_port(), server=1, check=""))
    proxy.agent.must("start")
    proxy.send_command("disable frontend more")
    assert "1 of 2 listeners" in degraded_reason(proxy, until, interval=5000) and status() == ["up", "degraded"]
    proxy.send_command("enable frontend more")
    proxy.agent.must("monitor", level=10, interval=5000)
    assert status() == ["up", "degraded", "up"]


@pytest.mark.gate
def test_connection_closed_without_a_reply_is_retried(proxy):
    """A worker closes connections this way while it hands over to its successor."""
    proxy.agent.must("start")
    socket_path = proxy.agent.run_dir / "stats.sock"
    real = socket_path.with_name("real")
    socket_path.rename(real)
    closed = []

    def forward_all_but_the_first():
        with contextlib.suppress(OSError):  # The listener was shut down.
            while True:
                client, _ = listener.accept()
                with client, socket.socket(socket.AF_UNIX) as server:
                    if not closed:
                        closed.append(client)
                        continue
                    server.connect(str(real))
                    server.sendall(client.recv(4096))
                    while data := server.recv(65536):
                        client.sendall(data)

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(socket_path))
        listener.listen()
        forwarder = threading.Thread(target=forward_all_but_the_first, daemon=True)
        forwarder.start()
        proxy.agent.must("monitor")
        assert closed
        listener.shutdown(socket.SHUT_RDWR)
        forwarder.join()
    socket_path.unlink()
    real.rename(socket_path)


# ---- the node attribute ----


def test_status_is_written_when_it_changes(proxy, until):
    status = proxy.join_cluster()
    with socket.create_server(("127.0.0.1", proxy.pick_port())) as server:
        proxy.write(server=server.getsockname()[1], check=CHECKED)
        proxy.agent.must("start")
        proxy.agent.must("monitor", interval=2000)
    until(lambda: "DOWN" in proxy.send_command("show stat"), "the check fails")
    for level in (0, 10, 0, 0):
        proxy.agent("monitor", interval=2000, level=level)
    assert status() == ["up", "degraded"]
    proxy.agent.must("stop")
    assert status() == ["up", "degraded", "draining", "down"]


def test_unresponsive_cluster_does_not_block_actions(proxy):
    proxy.join_cluster(hangs=True)
    proxy.agent.must("start", timeout_ms=20000)
    master = proxy.agent.recorded_pid()
    proxy.agent.must("monitor", interval=2000, timeout_ms=20000)
    proxy.agent.must("stop", timeout_ms=20000)
    assert not ocf.is_alive(master)


# ---- virtual IPs ----

CIB = """<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config/><nodes/><resources>
<clone id="{haproxy}-clone"><primitive id="{haproxy}" class="ocf" provider="redis-ha" type="haproxy"/></clone>
<primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="vip-attributes">
<nvpair id="vip-ip" name="ip" value="{address}"/></instance_attributes></primitive>
</resources><constraints>
<rsc_colocation id="vip-with-haproxy" rsc="vip" with-rsc="{haproxy}-clone" score="INFINITY"/>
</constraints></configuration><status/></cib>
"""


@pytest.mark.gate
@pytest.mark.parametrize(
    "bind, address, reached",
    [
        ("", "fd00::10", False),
        (":::{} v4v6", "fd00:0::10", True),
        (":::{} v4v6", "192.0.2.10", True),
        ("127.0.0.1:{}", "192.0.2.10", False),
        ("192.0.2.10:{} transparent", "192.0.2.10", True),
    ],
)
def test_virtual_ip_without_a_listener_is_reported(proxy, echo, until, bind, address, reached):
    """Healthy servers do not help if connections to the virtual IP are refused."""
    status = proxy.join_cluster()
    cib = proxy.file.parent / "cib.xml"
    cib.write_text(CIB.format(haproxy=proxy.agent.instance, address=address))
    proxy.agent.extra["CIB_file"] = str(cib)
    proxy.write(server=echo)
    proxy.file.write_text(
        proxy.file.read_text().replace("127.0.0.1:{}".format(proxy.port), (bind or ":{}").format(proxy.port))
    )
    proxy.agent.must("start")
    assert status()[-1] == ("up" if reached else "degraded")
    if reached:
        proxy.agent.must("monitor", level=10, interval=19000)
    else:
        reason = degraded_reason(proxy, until, interval=19000)
        assert address in reason and "bind" in reason

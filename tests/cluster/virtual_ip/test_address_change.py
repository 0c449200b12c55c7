# SPDX-License-Identifier: GPL-2.0-or-later
"""An operator replaces the virtual IP, with VRRP and with IPaddr2."""

import pytest

from cluster.helpers.endpoint_probes import wait_status_contains
from cluster.helpers.setup_cluster import output_of
from cluster.helpers.setup_steps import setup_refusal
from documents import commands

GUIDE, HEADING = "docs/setup.md", "Change the address"

pytestmark = pytest.mark.profiles("fast", "standard")


def test_setup_does_not_ignore_another_address(cluster):
    error = setup_refusal(cluster.node("n1"), "--address 192.0.2.20/24")
    assert f"already has the virtual IP {cluster.address}." in error and HEADING in error


def test_setup_does_not_ignore_another_prefix_length(cluster):
    first = cluster.node("n1")
    # The CIB first lists an unrelated resource with the same address. It is a Dummy, whose probe does no harm.
    unrelated = f"""<primitive id="unrelated" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="unrelated-parameters">
            <nvpair id="unrelated-ip" name="ip" value="{cluster.address}"/>
            <nvpair id="unrelated-length" name="cidr_netmask" value="16"/>
        </instance_attributes>
    </primitive>"""
    resources = first.output("cibadmin --query --scope resources").replace("<resources>", f"<resources>{unrelated}")
    first.run("cibadmin --replace --scope resources --xml-pipe", input=resources)
    try:
        assert "has the prefix length 24; expected /24" in setup_refusal(first, f"--address {cluster.address}/16")
        for address in (cluster.address, f"{cluster.address}/24"):
            assert "nothing to add" in setup_refusal(first, f"--address {address}")
    finally:
        first.run("pcs resource delete unrelated")


def test_setup_refuses_the_address_of_another_resource(cluster):
    first, unrelated = cluster.node("n1"), cluster.address.removesuffix("100") + "98"

    error = setup_refusal(first, f"--second cache:6390 --address {cluster.address}")
    assert f"another resource uses {cluster.address};" in error
    first.run(f"pcs resource create unrelated ocf:heartbeat:IPaddr2 ip={unrelated} --disabled")
    try:
        assert f"already has the virtual IP {cluster.address}." in setup_refusal(first, f"--address {unrelated}")
    finally:
        first.run("pcs resource delete unrelated")


def documented_change(old, new):
    """Returns the commands that edit haproxy.cfg, update the resource, and reload HAProxy."""
    return [command.replace("192.0.2.10", old).replace("192.0.2.20", new) for command in commands(GUIDE, HEADING)]


def test_a_forgotten_haproxy_cfg_is_reported_and_the_documented_change_works(cluster):
    old, new = cluster.address, cluster.address.removesuffix("100") + "99"
    first, password = cluster.node("n1"), {"REDISCLI_AUTH": cluster.example.password}
    cluster.wait_healthy()

    edit, update, reload = documented_change(old, new)
    first.run(update, timeout=90)
    wait_status_contains(
        cluster, "n1", "DEGRADED Clients may be refused", f"port 6379 to {old},", "Finding haproxy-bind-stale"
    )
    for node in cluster.lab.nodes:
        node.run(edit)
    first.run(reload, timeout=90)
    wait_status_contains(cluster, "n1", "OK Clients can write", f"Clients connect to {new},")
    assert cluster.lab.client.output(["redis-cli", "-h", new, "SET", "key", "value"], env=password) == "OK"
    assert cluster.vip_holders() == []

    edit, update, reload = documented_change(new, old)
    for node in cluster.lab.nodes:
        node.run(edit)
    first.run(f"{update} && {reload}", timeout=90)
    wait_status_contains(cluster, "n1", "OK Clients can write", f"Clients connect to {old},")
    assert cluster.via_vip_retrying("GET", "key") == "value"
    assert "0 errors" in output_of(cluster, "n1", "redis-ha check")

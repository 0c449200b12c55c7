# SPDX-License-Identifier: GPL-2.0-or-later
"""A VRRP address survives the loss of its holder with two servers, crmsh, IPv6 or a client network."""

from types import SimpleNamespace

import pytest

from cluster.helpers.client_network import VIP, ClientNetwork
from cluster.helpers.example import REDIS
from cluster.helpers.harness import Cluster
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import DOCUMENTED_VIP, run_setup
from cluster.helpers.vrrp import address_stays, idle_subscriber, log_count, wait_moved


@pytest.mark.parametrize(
    "options, servers, lab_options",
    [
        ("--fast-failover --voter n3 --crmsh", 2, {"token": 8}),  # HAProxy is degraded before the ring forms.
        ("", 2, {"nodes": 2}),
        ("--fast-failover", 3, {"ipv6": True}),
    ],
    ids=["voter", "two-nodes", "ipv6"],
)
def test_loss_of_the_primary_and_holder(pytestconfig, options, servers, lab_options):
    with new_lab(pytestconfig, "vrrp-layout", **lab_options) as lab:
        address = f"{lab.node('n1').address}00/64" if "ipv6" in lab_options else DOCUMENTED_VIP
        setup = run_setup(lab, f"redis-ha setup --profile standard --address {address} --vrrp {options} >redis.txt")
        cluster = Cluster(lab, SimpleNamespace(vip=setup.address, password=setup.password))
        cluster.writes_port = REDIS
        lab.wait(lambda: lab.node("n1").output("redis-ha").startswith("OK"), 90, "the status is OK")
        lab.wait(
            lambda: sorted(cluster.attributes("floating-ip-status").values())
            == ["backup"] * (servers - 1) + ["holder"],
            60,
            "every server takes part in VRRP",
        )
        old = lab.wait(cluster.promoted, 60, "a server is promoted")
        cluster.move_vip_to(old)
        with idle_subscriber(cluster) as wait_reset:
            lab.node(old).power_off()
            new = wait_moved(cluster, old)
            verdicts = log_count(cluster, new, "may not hold")
            wait_reset()
        cluster.via_vip_retrying("SET", "key", "value")
        assert (cluster.vip_node(), log_count(cluster, new, "may not hold")) == (new, verdicts)


def test_loss_of_a_separate_client_network(pytestconfig):
    """Corosync keeps working. n1 has the highest priority, and must still give way."""
    with new_lab(pytestconfig, "vrrp-clients") as lab:
        network = ClientNetwork(lab)
        setup = run_setup(lab, f"redis-ha setup --profile standard --address {VIP}/24 --vrrp >redis.sh")
        cluster = Cluster(lab, SimpleNamespace(vip=VIP, password=setup.password))
        cluster.clones = ("redis-clone", "haproxy-clone")
        cluster.wait_healthy()
        for fault, repair in ("down", "up"), ("nomaster", "master clients"):  # "nomaster" keeps the carrier.
            cluster.move_vip_to("n1")
            network.set_link("n1", fault)
            wait_moved(cluster, "n1")
            cluster.via_vip_retrying("SET", "key", "value")
            with address_stays(cluster):
                network.set_link("n1", repair)
                cluster.wait_healthy()

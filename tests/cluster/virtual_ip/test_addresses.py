# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys crm-examples/addresses, one virtual IP per node, on top of the profile `standard`.

.111        .112        .113      Each stays on its home node while HAProxy there has a usable server.
 |           |           |
 n1 HAProxy  n2 HAProxy  n3 HAProxy
"""

import random
import re
import time

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.harness import HAPROXY_CFG
from documents import TOP, commands, inline_command

pytestmark = pytest.mark.profiles("standard")

EXAMPLE_DIR = TOP / "crm-examples" / "addresses"
GUIDE = "crm-examples/addresses/README.md"
FILES = ("addresses.pcs.sh", "addresses.crm")
WORK_DIR = "/tmp/addresses"
COMMAND_TIMEOUT = 300.0
HOME_NODES = {"ip-n1": "n1", "ip-n2": "n2", "ip-n3": "n3"}
INVALID_CONFIG = "listen broken\n    bogus keyword\n"


def deploy(cluster, tool):
    """Deploys the example with addresses of the lab's network, and returns the address of each resource."""
    node = cluster.node("n1")
    prefix = cluster.example.vip.rpartition(".")[0] + ".11"
    for name in FILES:
        text, count = re.subn(r"192\.0\.2\.3", prefix, (EXAMPLE_DIR / name).read_text())
        assert count > 0
        node.write(f"{WORK_DIR}/{name}", text)
    commands_by_tool = {
        "pcs": commands(GUIDE, "Deploy"),
        "crmsh": [inline_command(GUIDE, "crm configure load update addresses.crm")],
    }
    for command in commands_by_tool[tool]:
        node.run(f"cd {WORK_DIR} && {command}", timeout=COMMAND_TIMEOUT)
    return {resource: f"{prefix}{home[1:]}" for resource, home in HOME_NODES.items()}


@pytest.fixture
def with_addresses(cluster, request):
    """The cluster with the three addresses, deployed by the tool that the test's parameter names."""
    cluster.wait_healthy()
    try:
        cluster.addresses = deploy(cluster, request.param)
        wait_placement(cluster, HOME_NODES)
        yield cluster
    finally:
        cluster.lab.clear()
        for resource in HOME_NODES:  # pcs deletes the constraints of the resource too.
            cluster.node("n1").run(
                ["pcs", "resource", "delete", resource, "--force"], check=False, timeout=COMMAND_TIMEOUT
            )


def placement(cluster):
    """Returns the node of each address resource that is running."""
    return {
        resource.get("id"): resource.find("node").get("name")
        for resource in cluster.crm_mon().iterfind("resources/resource[@active='true']")
        if resource.get("id") in HOME_NODES
    }


def wait_placement(cluster, expected):
    """Waits until every address is on its expected node and accepts a write."""
    cluster.wait(lambda: placement(cluster) == expected, 90, f"the addresses are placed as {expected}")
    for resource, address in cluster.addresses.items():
        cluster.wait(
            lambda address=address: cluster._cli(address, WRITES, ("SET", "probe:address", "1")) == "OK",
            30,
            f"a write to {resource} succeeds",
        )


def break_haproxy(cluster, name):
    """Kills HAProxy on a node, and prevents it from starting again."""
    cluster.node(name).write(HAPROXY_CFG, INVALID_CONFIG, 0o600)
    cluster.signal(name, "haproxy")


def repair_haproxy(cluster, name):
    """Cleans up this node only, because an HAProxy that is still broken would fail again immediately."""
    node = cluster.node(name)
    cluster.example.install(node)
    node.run(["crm_resource", "--cleanup", "--resource", "haproxy", "--node", name])
    cluster.wait(lambda: cluster.attributes("haproxy-status").get(name) == "up", 60, f"HAProxy on {name} is up")


@pytest.mark.parametrize("with_addresses", ["pcs"], indirect=True)
def test_all_addresses_survive_the_loss_of_two_haproxies(with_addresses, observed):
    """The observer writes to the profile's own virtual IP, which has to move as well."""
    cluster = with_addresses
    *broken, survivor = random.sample(list(HOME_NODES.values()), 3)
    print(f"HAProxy survives only on {survivor}")
    for name in broken:
        break_haproxy(cluster, name)
    wait_placement(cluster, dict.fromkeys(HOME_NODES, survivor))
    cluster.wait(lambda: cluster.vip_node() == survivor, 60, f"the virtual IP is on {survivor}")
    observed.wait_writes_after(time.monotonic(), 30)

    for name in broken:
        repair_haproxy(cluster, name)
    wait_placement(cluster, HOME_NODES)
    cluster.cleanup()
    verdict = observed.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize("with_addresses", ["crmsh"], indirect=True)
def test_address_leaves_a_node_that_cannot_reach_the_primary_and_returns(with_addresses):
    cluster = with_addresses
    primary = cluster.wait_healthy()
    blocked = next(name for name in HOME_NODES.values() if name != primary)

    cluster.node(blocked).drop(cluster.redis_port)
    cluster.wait(
        lambda: placement(cluster).get(f"ip-{blocked}") not in (None, blocked), 60, f"the address has left {blocked}"
    )
    wait_placement(cluster, placement(cluster))

    cluster.lab.clear()
    wait_placement(cluster, HOME_NODES)

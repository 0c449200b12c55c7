# SPDX-License-Identifier: GPL-2.0-or-later
"""crm-examples/addresses, deployed beside the example by either tool: one address a node.

     .111        .112        .113      each on its own node while HAProxy there can serve
      |           |           |
      n1 HAProxy  n2 HAProxy  n3 HAProxy
"""

import random
import re
import time

import pytest

from cluster.example import WRITES
from documents import TOP, commands, inline_command

FOLDER = TOP / "crm-examples" / "addresses"
GUIDE = "crm-examples/addresses/README.md"
FILES = ("addresses.pcs.sh", "addresses.crm")
COPY = "/tmp/addresses"
LONGEST = 300.0
HOMES = {"ip-n1": "n1", "ip-n2": "n2", "ip-n3": "n3"}
BROKEN = "listen broken\n    bogus keyword\n"


def deploy(cluster, tool):
    first = cluster.node("n1")
    mine = cluster.example.vip.rpartition(".")[0] + ".11"
    for name in FILES:
        text, count = re.subn(r"192\.0\.2\.3", mine, (FOLDER / name).read_text())
        assert count > 0
        first.write(f"{COPY}/{name}", text)
    by = {"pcs": commands(GUIDE, "Deploy"),
          "crmsh": [inline_command(GUIDE, "crm configure load update addresses.crm")]}
    for command in by[tool]:
        first.run(f"cd {COPY} && {command}", timeout=LONGEST)
    return {name: f"{mine}{home[1:]}" for name, home in HOMES.items()}


@pytest.fixture
def addressed(cluster, request):
    """The cluster with the three addresses, deployed by the tool that the scenario names."""
    cluster.wait_healthy()
    try:
        cluster.addresses = deploy(cluster, request.param)
        stand(cluster, HOMES)
        yield cluster
    finally:
        cluster.lab.clear()
        for name in HOMES:  # with its constraints
            cluster.node("n1").run(["pcs", "resource", "delete", name, "--force"], check=False, timeout=LONGEST)


def where(cluster):
    """address's resource -> node"""
    return {each.get("id"): each.find("node").get("name")
            for each in cluster.crm_mon().iterfind("resources/resource[@active='true']") if each.get("id") in HOMES}


def stand(cluster, places):
    """Until every address is on that node, and a client that writes there is served."""
    cluster.wait(lambda: where(cluster) == places, 90, f"the addresses stand so: {places}")
    for name, address in cluster.addresses.items():
        cluster.wait(lambda address=address: cluster._cli(address, WRITES, ("SET", "probe:address", "1")) == "OK",
                     30, f"writes pass through {name}")


def die(cluster, name):
    """HAProxy there is killed, and cannot start again."""
    cluster.node(name).write("/etc/haproxy/haproxy.cfg", BROKEN, 0o600)
    cluster.signal(name, "haproxy")


def revive(cluster, name):
    """Only that one: the failure of another that cannot start yet would be back at once."""
    node = cluster.node(name)
    cluster.example.install(node)
    node.run(["crm_resource", "--cleanup", "--resource", "haproxy", "--node", name])
    cluster.wait(lambda: cluster.attributes("haproxy-status").get(name) == "up", 60, f"HAProxy on {name} serves")


@pytest.mark.parametrize("addressed", ["pcs"], indirect=True)
def test_any_two_of_three_haproxies_die_and_all_addresses_serve(addressed, observed):
    """The observer writes through the floating address, which has to leave too."""
    *dead, living = random.sample(list(HOMES.values()), 3)
    print(f"only HAProxy on {living} lives")
    for name in dead:
        die(addressed, name)
    stand(addressed, dict.fromkeys(HOMES, living))
    addressed.wait(lambda: addressed.vip_node() == living, 60, "so does the floating one")
    observed.wait_writes_after(time.monotonic(), 30)
    for name in dead:
        revive(addressed, name)
    stand(addressed, HOMES)
    addressed.cleanup()
    verdict = observed.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize("addressed", ["crmsh"], indirect=True)
def test_an_address_leaves_a_node_without_a_primary_in_sight_and_comes_home(addressed):
    primary = addressed.wait_healthy()
    blind = next(name for name in HOMES.values() if name != primary)

    addressed.node(blind).drop(addressed.redis_port)
    addressed.wait(lambda: where(addressed).get(f"ip-{blind}") not in (None, blind), 60, f"it leaves {blind}")
    stand(addressed, where(addressed))

    addressed.lab.clear()
    stand(addressed, HOMES)

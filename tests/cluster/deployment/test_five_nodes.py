# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys crm-examples/five-nodes, and follows the guide for proxy nodes. n4 and n5 are its p1 and p2."""

import re
import xml.etree.ElementTree as ElementTree

import documents
import pytest
from cluster.helpers.example import with_fencing
from cluster.helpers.labs import new_lab
from cluster.helpers.package import install
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.three_nodes import ExampleCluster
from cluster.helpers.tutorial import SERVER_UNITS, apply_debian_defaults, on_all_nodes, run_documented

README, GUIDE = "crm-examples/five-nodes/README.md", "docs/setup.md"
SETUP = "redis-ha setup --address {}/24 --profile fast --proxy n4 --proxy n5"


class FiveNodes(ExampleCluster):
    def __init__(self, lab, directory, tool):
        super().__init__(lab, directory)
        for name in ("haproxy.cfg", "cluster.pcs.sh", "cluster.crm"):
            text = (documents.TOP / README).with_name(name).read_text().replace("192.0.2.10", self.example.vip)
            text = re.sub(r"\bp([12])\b", lambda found: f"n{int(found[1]) + 3}", text)
            self.example.write(name, text if name == "haproxy.cfg" else with_fencing(text, name, ["n4", "n5"]))
        self.deploy(README, "Deploy", tool)

    def bans(self, node):
        constraints = ElementTree.fromstring(self.node("n1").output("cibadmin --query --scope constraints"))
        return {
            (ban.get("rsc"), ban.get("score"), ban.get("resource-discovery"))
            for ban in constraints.iterfind(f"rsc_location[@node='{node}']")
        }


@pytest.mark.parametrize("tool", ["pcs", "crmsh"])
def test_the_example_serves_clients_and_fails_over(pytestconfig, tmp_path, tool):
    with new_lab(pytestconfig, "five-nodes", proxies=2) as lab:
        cluster = FiveNodes(lab, tmp_path, tool)
        old = cluster.wait_healthy()
        cluster.wait_durable()
        assert cluster.vip_node() in ("n4", "n5")
        cluster.wait(
            lambda: set(cluster.sentinel_master_field("quorum").values()) == {"2"}, 60, "Sentinel's quorum is 2"
        )
        assert cluster.failures() == []

        cluster.via_vip("SET", "old", "data")
        cluster.wait_replicated()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        assert cluster.via_vip("GET", "old") == "data"

        for command in documents.commands(GUIDE, "Add a node"):
            lab.node("n1").run(command.replace("n4", "n6"), timeout=120)
        assert (cluster.bans("p3"), cluster.bans("n6")) == (cluster.bans("n5"), cluster.bans("n1"))


def try_setup(node, options=""):
    command = SETUP.format(re.sub(r"\d+$", "100", node.address))
    return node.run(f"rm -rf /tmp/try; mkdir /tmp/try; cd /tmp/try; {command} {options}", check=False)


def assert_refused(node, options, reason):
    result = try_setup(node, options)
    assert (result.returncode, result.stdout, result.stderr.count("\n")) == (1, "", 1), result.stderr
    assert reason in result.stderr and node.output("ls -A /tmp/try") == ""


def verify_refusals(lab):
    first = lab.node("n1")
    assert try_setup(first).returncode == 0
    assert_refused(lab.node("n4"), "", "on a server")
    assert_refused(first, "--proxy n9", "no node named n9")
    assert_refused(first, "--proxy n3", "three other nodes")
    assert_refused(first, "--voter n4", "must not vote")
    assert_refused(first, "--no-haproxy", "--no-haproxy")
    assert_refused(first, "--load-balancer", "--address")


def test_the_guide_takes_five_new_machines_to_a_cluster(pytestconfig, package, report_figure):
    """The machines start as Debian's packages leave them. A command counts once for each node that runs it."""
    with new_lab(pytestconfig, "proxy-guide", proxies=2, bare=True, install_dir=None) as lab:
        first, by_hand = lab.node("n1"), ["Build the package."]

        def localized(command):
            command = re.sub(r"192\.0\.2\.1([1-5])\b", lambda found: lab.node(f"n{found[1]}").address, command)
            return command.replace("p1", "n4").replace("p2", "n5")

        def run(node, block):
            for command in block:
                by_hand.append(command)
                run_documented(node, localized(command))

        def prepare(node):
            apply_debian_defaults(node, ("pcsd", "haproxy") if node.is_proxy else ("pcsd", *SERVER_UNITS[:2]))
            node.write("/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {node.name}\n")
            by_hand.append("Copy the package.")
            update, install_packages, *rest = on_proxies if node.is_proxy else on_servers
            run(node, [update])
            by_hand.append(install_packages)
            install(node, package, install_packages.replace("fence-agents", ""))  # The lab has its own agent.
            run(node, rest)

        on_servers, on_proxies = (block for title, _, block in documents.blocks(GUIDE) if title == "Prepare the nodes")
        on_all_nodes(lab, prepare)
        run(first, documents.commands(GUIDE, "Create the cluster"))
        lab.wait_online()
        votes = documents.commands(GUIDE, "Take the votes from the proxies")
        assert_refused(first, "", f"`quorum_votes: 0` to the node section of n4, n5. Then run `{votes[-1]}`")
        run(first, votes)
        lab.wait(
            lambda: all(re.search(r"^Quorum: +2\b", node.output("corosync-quorumtool -s"), re.M) for node in lab.nodes),
            30,
            "two servers are a quorum",
        )
        verify_refusals(lab)

        (setup,) = documents.commands(GUIDE, "Generate the configuration")
        steps = re.findall(r"^\d\. .*", run_setup(lab, localized(setup)).output, re.M)
        by_hand += [setup, *["Copy ./files."] * (len(lab.nodes) - 1), "redis-ha"]
        by_hand += [step for step in steps for _ in (lab.nodes if "every node" in step else [first])]
        lab.wait(lambda: all(node.run("redis-ha") for node in lab.nodes), 90, "every node reports OK")
        assert "0 errors" in first.run("redis-ha check", check=False).stdout
        report_figure(f"three servers and two proxies: {len(by_hand)} commands or edits by hand")
        assert len(by_hand) <= 45

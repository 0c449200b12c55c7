# SPDX-License-Identifier: GPL-2.0-or-later
"""Whoever leads is followed where it is now: a node that was added later, a server with another port, one with another
address.

        n1 --- n2 --- n3 - - - n4, added as docs/how-to/nodes.md says
"""

import json
import re

import pytest

from cluster.conftest import undeployed_cluster
from cluster.setup_steps import run_with_fake_ssh, run_setup
from cluster.test_tutorial import PROMPT_INPUT, COMMAND_TIMEOUT, apply_debian_defaults, on_all_nodes, step_1, run_documented
from documents import commands


class Grown:
    """The cluster of README, and a fourth node in it."""

    def __init__(self, lab):
        self.lab, self.n1 = lab, lab.node("n1")
        on_all_nodes(lab, apply_debian_defaults)
        on_all_nodes(lab, step_1)
        for command in commands("docs/tutorial.md", "3. Create the cluster"):
            run_documented(self.n1, command)
        lab.wait_online(["n1", "n2", "n3"])
        self.password = run_setup(lab, commands("docs/tutorial.md", "4. Configure Redis")[0]).password
        self.wait_followed(2)
        n4 = lab.node("n4")
        *copies, listen, server, reload, auth, add = (command.replace("192.0.2.14", n4.address)
                                                      for command in commands("docs/how-to/nodes.md", "Add a node"))
        n4.run("rm -r /etc/redis-ha /etc/redis/redis.conf /etc/haproxy/haproxy.cfg")  # follow() gave it all
        for copy in copies:
            run_with_fake_ssh(lab, "n1", copy)
        n4.run(listen)
        for node in lab.nodes:
            node.run(server)
        self.n1.run(reload)
        self.n1.run(auth, input=PROMPT_INPUT["passwd hacluster"], timeout=COMMAND_TIMEOUT)
        run_documented(self.n1, add)
        self.n1.run(["pcs", "stonith", "update", "fence-lab", "pcmk_host_list=n1 n2 n3 n4"])
        self.wait_followed(3)

    def wait_followed(self, count):
        """Whatever HAProxy says: its file does not have another port of a server."""
        self.lab.wait(lambda: json.loads(self.n1.run("redis-ha --json", check=False).stdout)["replicas_linked"] == count, 90,
                      f"{count} replicas follow the primary")

    def redis(self, host, *words, port=6379):
        return self.lab.client.output(["timeout", "10", "redis-cli", "-h", host, "-p", str(port), *words],
                                      env={"REDISCLI_AUTH": self.password}, timeout=30)

    def lead(self, name, host, port=6379):
        """Done is said when somebody follows it; then all do, where it is."""
        said = self.n1.run(["redis-ha", "switchover", name], timeout=COMMAND_TIMEOUT)
        assert "Done." in said.stdout, said
        assert int(re.search(r"connected_slaves:(\d)", self.redis(host, "INFO", "replication", port=port))[1]) >= 1
        self.wait_followed(3)

    def restarted(self, name, change):
        """Changes something while Redis is stopped there."""
        node = self.lab.node(name)
        self.n1.run(["pcs", "node", "standby", name, "--wait=60"], timeout=COMMAND_TIMEOUT)
        change(node)
        self.n1.run(["pcs", "node", "unstandby", name, "--wait=60"], timeout=COMMAND_TIMEOUT)
        self.wait_followed(3)


@pytest.fixture(scope="module")
def grown(pytestconfig):
    with undeployed_cluster(pytestconfig, "grown", nodes=4, bare=True) as made:
        yield Grown(made.lab)


def test_an_added_node_is_followed_and_its_crash_loses_nothing(grown):
    n4 = grown.lab.node("n4")
    grown.lead("n4", n4.address)
    for number in range(50):
        assert grown.redis(n4.address, "SET", f"key{number}", "kept") == "OK"
    assert int(grown.redis(n4.address, "WAIT", "1", "5000")) >= 1
    n4.power_off()
    heir = grown.lab.wait(lambda: re.search(r"Clients can write.* Primary: (n[123])", grown.n1.run("redis-ha", check=False).stdout),
                          90, "another one leads")[1]
    assert grown.redis(grown.lab.node(heir).address, "DBSIZE") == "50"
    if not n4.is_on:  # it may have been fenced, which starts it
        n4.power_on()
    grown.wait_followed(3)


def test_a_switchover_after_which_nobody_follows_is_not_done(grown):
    """They cannot log in at the next primary. Their links to this one stay."""
    target, others = "n4", ["n1", "n2", "n3"]
    if "Primary: n4" in grown.n1.output("redis-ha"):
        target, others = "n1", ["n2", "n3", "n4"]

    def change(password):
        for name in others:
            grown.redis(grown.lab.node(name).address, "CONFIG", "SET", "masterauth", password)
    change("wrong")
    said = grown.n1.run(["redis-ha", "switchover", target], check=False, timeout=COMMAND_TIMEOUT)
    assert said.returncode == 2 and "no replica follows it" in said.stderr and "Done." not in said.stdout, said
    change(grown.password)
    grown.wait_followed(3)


def test_another_port_is_followed(grown):
    def change(node):
        node.run(["sed", "-i", "s/^port .*/port 6390/", "/etc/redis/redis.conf"])
    grown.restarted("n2", change)
    grown.lead("n2", grown.lab.node("n2").address, port=6390)


def test_another_address_is_followed(grown):
    """Redis listens there already, and nothing is restarted."""
    n3, other = grown.lab.node("n3"), re.sub(r"\d+$", "33", grown.n1.address)
    n3.run(["ip", "address", "add", f"{other}/24", "dev", "eth0"])
    grown.restarted("n3", lambda node: node.run(["sed", "-i", f"s/^bind .*/& -{other}/", "/etc/redis/redis.conf"]))
    grown.lead("n3", n3.address)
    grown.n1.run(["crm_attribute", "--node", "n3", "--name", "redis-address", "--update", other])
    grown.lab.wait(lambda: f"master_host:{other}" in grown.redis(grown.n1.address, "INFO", "replication"), 120,
                   "n1 follows n3 there")
    grown.wait_followed(3)

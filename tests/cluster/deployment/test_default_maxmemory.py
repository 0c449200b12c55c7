# SPDX-License-Identifier: GPL-2.0-or-later
"""`setup` limits the memory of a new cluster, but never that of data which it has not measured."""

import re

import pytest

from cluster.helpers.labs import new_lab

DATA = "/var/lib/redis"
START = f"runuser -u redis -- redis-server --dir {DATA} --save '' --daemonize yes --enable-debug-command yes"


@pytest.fixture(scope="module")
def lab(pytestconfig):
    with new_lab(pytestconfig, "maxmemory", nodes=1, memory_mb=1512) as result:
        yield result


@pytest.fixture
def node(lab):
    yield lab.node("n1")
    lab.node("n1").run(f"pkill -KILL redis-server; rm -rf {DATA}/* /run/setup")
    lab.wait(lambda: lab.node("n1").run("redis-cli PING", check=False).returncode, 30, "the server has exited")


def start_server(node, *commands):
    node.run(START)
    node.lab.wait(lambda: node.output("redis-cli PING") == "PONG", 30, "the server responds")
    for command in commands:
        node.run(f"redis-cli {command}", check=False)


def run_setup(node):
    """Returns the generated limits, and what was printed."""
    output = node.run("mkdir -p /run/setup && cd /run/setup && redis-ha setup --profile standard >redis.sh").stderr
    return re.findall(r"^maxmemory (.*)", node.read("/run/setup/files/redis.conf"), re.M), output


def test_the_limit_follows_the_cgroup_of_pacemaker_despite_an_empty_server(node):
    start_server(node, "SAVE")
    limits, output = run_setup(node)
    assert limits == ["400mb"] and "for the 1585 MB of n1" in output


@pytest.mark.parametrize(
    "commands",
    [["SET key value"], ["CONFIG SET requirepass secret"], ["DEBUG POPULATE 100", "SHUTDOWN SAVE"]],
    ids=["keys", "password", "file"],
)
def test_a_node_that_may_have_data_gets_no_limit(node, commands):
    start_server(node, *commands)
    limits, output = run_setup(node)
    assert limits == [] and "maxmemory is not set, because n1 may have data" in output


def test_the_limit_is_not_installed_over_the_data_of_another_node(node):
    run_setup(node)
    start_server(node, "DEBUG POPULATE 100", "SHUTDOWN SAVE")
    node.run("echo maxmemory 4gb >>/etc/redis/redis.conf")
    refusal = node.run("sh /run/setup/files/install.sh", check=False)
    assert refusal.returncode == 1 and "may exceed maxmemory 400mb" in refusal.stderr
    node.run("! test -e /etc/redis-ha/auth")
    node.run("sed -i '/^maxmemory /d' /run/setup/files/redis.conf && sh /run/setup/files/install.sh")
    assert node.read("/etc/sysctl.d/redis-ha-memory.conf") == "vm.overcommit_memory=1\n"

# SPDX-License-Identifier: GPL-2.0-or-later
"""Root neither parses the servers' users and settings nor talks to the virtual IP, and keeps its environment."""

import subprocess

import pytest

from cluster.helpers.endpoint_probes import REQUEST_PROBES, wait_all_probes_succeeded
from cluster.helpers.findings import wait_degraded
from cluster.helpers.privileges import ACL_LIST, PING, assert_unprivileged, held, senders
from cluster.helpers.setup_cluster import tutorial_cluster
from valkey import SERVER

# This runs as Redis's user, and prints the environment of each of its processes until standard input closes.
READ_ENVIRONMENTS = """import glob, select, sys
seen = set()
print(flush=True)
while not select.select([sys.stdin], [], [], 0.002)[0]:
    for process in glob.glob("/proc/[0-9]*"):
        try:
            seen.add(open(process + "/comm").read().strip() + " " + repr(open(process + "/environ", "rb").read()))
        except OSError:
            pass
print(*seen, sep="\\n")"""


@pytest.fixture(scope="module")
def tutorial(pytestconfig):
    """n1 is the primary."""
    with tutorial_cluster(pytestconfig, "privileges") as cluster:
        cluster.make_primary("n1")
        cluster.wait_ok()
        yield cluster


def assert_senders_unprivileged(cluster, name, address, payload, command=None):
    """Holds a connection of a node, which `command` causes if it is given, and checks the process that owns it."""
    node, running = cluster.node(name), []

    def find():
        if command and (not running or running[-1].poll() is not None):
            running.append(node.popen(command, env={"SECRET": "of-root"}, stdin=subprocess.DEVNULL))
        return senders(node, address)

    try:
        with held(node, address, payload):
            found = cluster.wait(find, 30, f"{name} sends {payload} to {address}")
    finally:
        for process in running:
            process.wait(60)
    for process in found:
        assert_unprivileged(process)


def test_a_replica_compares_without_privileges(tutorial):
    assert_senders_unprivileged(tutorial, "n2", tutorial.node("n1").address, ACL_LIST)


@pytest.mark.parametrize("command", ["redis-ha switchover n2 --dry-run", "redis-ha sync --dry-run"])
def test_a_verb_compares_without_privileges(tutorial, command):
    """The primary's node makes no periodic comparison, so the connection is the command's."""
    assert_senders_unprivileged(tutorial, "n1", tutorial.node("n2").address, ACL_LIST, command)


def test_endpoints_are_probed_without_privileges(tutorial):
    name = next(name for name in tutorial.names if tutorial.address not in tutorial.node(name).output("ip address"))
    assert_senders_unprivileged(tutorial, name, tutorial.address, PING, ["python3", "-c", REQUEST_PROBES])


def test_the_user_of_redis_cannot_read_the_environment_of_root(tutorial):
    node = tutorial.node("n2")
    tutorial.redis("n1", "EVAL", "for i = 1, 300000 do redis.call('SET', i, i) end", "0")
    reader = node.popen(
        ["setpriv", f"--reuid={SERVER}", f"--regid={SERVER}", "--clear-groups", "python3", "-c", READ_ENVIRONMENTS],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    try:
        reader.stdout.readline()
        node.run("redis-ha backup /var/backups/redis", env={"SECRET": "of-root"}, timeout=120)
    finally:
        seen = reader.communicate(timeout=60)[0]
    tutorial.redis("n1", "FLUSHALL")
    assert f"{SERVER}-check-" in seen and "of-root" not in seen


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_a_failure_of_redis_inspect_is_not_blamed_on_the_cluster(tutorial, signal):
    """Any process of the user nobody can send these signals."""
    wait_all_probes_succeeded(tutorial)
    tutorial.wait_ok()
    for node in tutorial.lab.nodes:
        node.run(f"kill -{signal} $(pidof redis-inspect)")
    assert tutorial.status()["state"] == "ok"
    wait_all_probes_succeeded(tutorial)
    tutorial.redis("n1", "ACL", "SETUSER", "app", "on")
    wait_degraded(tutorial, "replica-users-differ", "n2")
    tutorial.redis("n1", "ACL", "DELUSER", "app")
    tutorial.wait(
        lambda: not any("T" in node.output("ps -C redis-inspect -o stat=") for node in tutorial.lab.nodes),
        30,
        "the stopped programs are replaced",
    )

# SPDX-License-Identifier: GPL-2.0-or-later
"""redis.conf is changed on all nodes while Redis runs, and then all servers are restarted at once. Nothing is lost, or the
start names the line that keeps the data out. tests/agent/test_redis_restart.py has more of each line, on one machine.

        n1 --- n2 --- n3      pcs resource restart redis-clone
"""

import re

import pytest

from cluster.conftest import set_persistence
from documents import commands
from observer.resp import fields
from valkey import named

KEYS = 2000
CONF = "/etc/redis/redis.conf"
OTHER, USERS = "/var/lib/other", "/etc/redis/users.acl"
USER = "user default on >other ~* &* +@all"

# Each line says where the data are. The start may ask for the second one.
PLACES = {f"dir {OTHER}": "dir /var/lib/redis", "dbfilename other.rdb": "dbfilename dump.rdb",
          "appendfilename other.aof": "appendfilename appendonly.aof", "appenddirname other": "appenddirname appendonlydir"}
# How clients reach the servers after the restart.
LISTENS = {"bind {address}": {}, "port 6400": {"port": 6400},
           **{f"{line}\nmasterauth other": {"password": "other"} for line in ("requirepass other", USER, f"aclfile {USERS}")}}
LINES = [pytest.param("appendonly {other}", marks=pytest.mark.gate), *PLACES, *LISTENS]


@pytest.fixture(params=["RDB", "AOF"])
def kept(cluster, request):
    """How the servers keep their data until the test changes that. Once its line is taken back, all keys are served."""
    set_persistence(cluster, request.param)
    yield request.param
    assert is_served(cluster)
    set_persistence(cluster, "RDB")
    for node in cluster.lab.nodes:
        node.run(["rm", "-rf", OTHER, USERS])
        cluster.example.install(node)


@pytest.fixture
def conf(cluster):
    """conf(LINE...): adds lines on all nodes; they are gone after the test, and the servers have what was there before."""
    before = {node.name: node.read(CONF) for node in cluster.lab.nodes}

    def write(*lines):
        for node in cluster.lab.nodes:
            added = "\n".join([*lines, ""]).format(address=node.address)
            node.write(CONF, f"{before[node.name]}\n{added}", 0o640, "root:redis")
    cluster.wait_healthy()
    cluster.via_vip_retrying("EVAL", f"for i = 1, {KEYS} do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()
    yield write
    write()
    restart(cluster)
    cluster.cleanup()
    cluster.wait_healthy()


def restart(cluster):
    """Without --wait pcs takes two minutes to say that a start was refused."""
    cluster.node("n1").run("pcs resource restart redis-clone --wait=20", check=False, timeout=300)


def ask(cluster, name, *words, port=6379, password=None):
    return cluster.lab.client.run(["redis-cli", "-h", cluster.host_of(name), "-p", str(port), *words], check=False,
                                  env={"REDISCLI_AUTH": password or cluster.example.password}).stdout


def is_served(cluster, **reached):
    """Whether each server has all keys, and keeps them as redis.conf says."""
    def serves(node):
        info = fields(ask(cluster, node.name, "INFO", **reached))
        keys = re.match(r"keys=(\d+)", info.get("db0", ""))
        wanted = re.findall("^appendonly (.*)", node.read(CONF), re.M)[-1]
        return keys and int(keys[1]) >= KEYS and info["aof_enabled"] == {"yes": "1", "no": "0"}[wanted]
    return all(serves(node) for node in cluster.lab.nodes)


def is_named(cluster, line):
    """Whether the start has failed on each node, and asks for that line."""
    words = named(f"set `{line}` in {CONF}")
    return {node for node, _, _, reason in cluster.failures() if words in (reason or "")} \
        == {node.name for node in cluster.lab.nodes}


def keep_in_memory(cluster, conf):
    conf('save ""')
    restart(cluster)
    cluster.wait_healthy()
    cluster.via_vip_retrying("SET", "kept", "in memory")
    cluster.wait_replicated()


@pytest.mark.parametrize("line", LINES, ids=lambda line: line.split()[0])
def test_a_line_was_changed_on_all_nodes(cluster, kept, conf, line):
    reached = LISTENS.get(line, {})
    for node in cluster.lab.nodes:
        node.run(f"install -d -o redis -g redis {OTHER}")
        node.write(USERS, f"{USER}\n", 0o640, "root:redis")
    conf(line.replace("{other}", {"RDB": "yes", "AOF": "no"}[kept]))
    if "password" not in reached:  # of which each monitor tells
        cluster.settle()
        assert cluster.persistent_failures(expected="a restart would change it") == [], "the servers are found where they listen"
    restart(cluster)
    if line in PLACES:
        cluster.wait(lambda: is_served(cluster) or is_named(cluster, PLACES[line]), 90, "the keys are served, or the line is named")
    else:
        cluster.wait(lambda: is_served(cluster, **reached), 90, "the keys are served")
        cluster.wait(cluster.promoted, 60, "somebody leads")


def restart_with_command(cluster, command):
    """Runs the documented restart with --run. Nodes have no sshd, so the test runs what `ssh` is given."""
    [documented] = commands("docs/how-to/rolling-restart.md", "Change the port, data directory or persistence mode")
    n1 = cluster.node("n1")
    n1.run("rm -f /tmp/ssh-request")
    n1.write("/tmp/relay/ssh", """#!/bin/sh
[ "$5" = true ] && exit 0
echo "$4 $5" >/tmp/ssh-request
while [ -e /tmp/ssh-request ]; do sleep 0.1; done
""", 0o755)
    process = n1.popen(f"PATH=/tmp/relay:$PATH {documented} --run '{command}'")
    for _ in cluster.lab.nodes:
        request = cluster.wait(lambda: n1.run("cat /tmp/ssh-request", check=False).stdout, 90, "a server is stopped")
        name, received = request.split(" ", 1)
        cluster.node(name).run(received)
        n1.run("rm /tmp/ssh-request")
    assert process.wait(120) == 0


def test_the_documented_change_of_the_data_directory(cluster, conf):
    for node in cluster.lab.nodes:
        node.run(f"install -d -o redis -g redis {OTHER}")
    for old, new in (("/var/lib/redis", OTHER), (OTHER, "/var/lib/redis")):
        conf(f"dir {new}")
        restart_with_command(cluster, f"runuser -u redis -- mv {old}/dump.rdb {new}")
        assert is_served(cluster)
        assert all(ask(cluster, node.name, "CONFIG", "GET", "dir").split() == ["dir", new] for node in cluster.lab.nodes)


def test_the_documented_change_of_the_port(cluster, conf):
    haproxy_cfg, n1 = "/etc/haproxy/haproxy.cfg", cluster.node("n1")
    before = {node.name: node.read(haproxy_cfg) for node in cluster.lab.nodes}
    primary, replicas = cluster.promoted(), cluster.replicas()
    conf("port 6400")
    try:
        for name in [*replicas, primary]:
            if name == primary:
                n1.run("redis-ha switchover", timeout=120)
            for node in cluster.lab.nodes:
                node.run(["sed", "-i", f"/server {name} /s/:6379/:6400/", haproxy_cfg])
            n1.run(f"pcs resource update haproxy reload_token={name} && crm_resource --wait", timeout=120)
            n1.run(["redis-ha", "restart", name], timeout=120)
        assert is_served(cluster, port=6400)
        assert cluster.via_vip_retrying("SET", "written", "later") == "OK"
    finally:
        for node in cluster.lab.nodes:
            node.write(haproxy_cfg, before[node.name])
        n1.run("pcs resource update haproxy reload_token= && crm_resource --wait", timeout=120)


def test_an_empty_database_is_told_with_its_cause(cluster, conf):
    cluster.via_vip_retrying("FLUSHALL")  # else the last file has keys
    keep_in_memory(cluster, conf)
    restart(cluster)
    cluster.wait_healthy()

    def said():
        return cluster.node("n1").run(["redis-ha"], check=False).stdout
    cluster.wait(lambda: "EMPTY" in said(), 60, "redis-ha tells of it")
    print(said())
    assert 'All copies were lost. Redis keeps nothing on disk here (save "").' in said()


def test_saves_are_switched_on(cluster, conf):
    """What was in memory only until then is saved by the stop."""
    keep_in_memory(cluster, conf)
    conf("save 3600 1")
    restart(cluster)
    cluster.wait_healthy()
    assert cluster.via_vip_retrying("GET", "kept") == "in memory"


def test_a_port_that_running_servers_were_told(cluster, conf):
    """By CONFIG SET, on all nodes. Nobody is ended, and one that comes back, at redis.conf's port, finds the primary."""
    primary, replica = cluster.promoted(), cluster.replicas()[0]
    servers = {node.name: cluster.processes(node.name, "redis-server") for node in cluster.lab.nodes}
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "port", "6500")
    noted = "/run/redis-ha/redis/redis/endpoint"
    cluster.wait(lambda: all(" 6500 " in node.read(noted) for node in cluster.lab.nodes), 60, "each agent has found its server")
    assert {node.name: cluster.processes(node.name, "redis-server") for node in cluster.lab.nodes} == servers
    cluster.signal(replica, "redis-server")

    def is_linked():
        info = fields(ask(cluster, replica, "INFO", "replication", port=6379))
        return (info.get("master_port"), info.get("master_link_status")) == ("6500", "up")
    cluster.wait(is_linked, 90, "it follows the primary")
    assert cluster.promoted() == primary


def test_units_that_ran_beside_the_cluster(cluster, conf):
    """Configuration management changes the port, and restarts the distribution's unit on all nodes. Those servers have what
    there was then, and would save it over what came later."""
    conf("port 6400")
    for node in cluster.lab.nodes:
        node.run("systemctl start redis-server")
    cluster.via_vip_retrying("SET", "written", "later")
    cluster.wait_replicated()
    restart(cluster)
    cluster.wait(lambda: is_served(cluster, port=6400), 90, "the cluster's servers have all keys")
    cluster.wait(cluster.promoted, 60, "somebody leads")
    assert ask(cluster, cluster.promoted(), "GET", "written", port=6400) == "later\n"


def test_another_password_before_the_restart(cluster, conf):
    """The servers have the old one still, and what is in memory only would be lost with them."""
    keep_in_memory(cluster, conf)
    servers = [cluster.run_id(node.name) for node in cluster.lab.nodes]
    conf('save ""', "requirepass other", "masterauth other")
    cluster.wait(lambda: cluster.node("n1").output("crm_mon -1rf").count("WRONGPASS") == len(servers), 90,
                 "a monitor of each has said so")
    assert [cluster.run_id(node.name) for node in cluster.lab.nodes] == servers
    assert cluster.via_vip_retrying("GET", "kept") == "in memory"

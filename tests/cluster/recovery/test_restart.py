# SPDX-License-Identifier: GPL-2.0-or-later
"""redis.conf is changed on all nodes while Redis runs, and then all servers are restarted at once. Either no data is
lost, or the start fails and names the setting that would leave them behind. tests/agent/test_redis_restart.py covers
each setting in more detail, on one machine.

        n1 --- n2 --- n3      pcs resource restart redis-clone
"""

import re

import pytest

from cluster.helpers.data_files import set_persistence
from cluster.helpers.status_screen import unwrapped, wait_for_screen
from cluster.helpers.users import ADMIN
from documents import commands
from observer.resp import fields
from valkey import CHOSEN, CONDA_SERVERS, named

KEYS = 2000
CONF = "/etc/redis/redis.conf"
OTHER, USERS = "/var/lib/other", "/etc/redis/users.acl"
USER = "user default on >other ~* &* +@all"

# Maps a setting that changes the location of the data files to the line that the refused start asks for.
LOCATIONS = {
    f"dir {OTHER}": "dir /var/lib/redis",
    "appenddirname other": "appenddirname appendonlydir",
}
# Each key changes how clients connect. The value has the arguments of query() after the restart.
CONNECTIONS = {
    "bind {address}": {},
    "port 6400": {"port": 6400},
    **{f"{line}\nmasterauth other": {"password": "other"} for line in ("requirepass other", f"aclfile {USERS}")},
}
ONE_PASSWORD = pytest.mark.topologies("one-password")
CHANGES = [
    *(pytest.param(mode, "appendonly {other}", marks=pytest.mark.gate) for mode in ("RDB", "AOF")),
    ("RDB", f"dir {OTHER}"),
    ("AOF", "appenddirname other"),
    *(pytest.param("RDB", line, marks=ONE_PASSWORD if "masterauth" in line else ()) for line in CONNECTIONS),
]


@pytest.fixture
def initial_mode(cluster, request):
    """Sets the persistence mode before the test. Once the test's change is reverted, all keys must be served."""
    set_persistence(cluster, request.param)
    yield request.param
    assert is_served(cluster)
    set_persistence(cluster, "RDB")
    for node in cluster.lab.nodes:
        node.run(["rm", "-rf", OTHER, USERS])
        cluster.example.install(node)


@pytest.fixture
def conf(cluster):
    """Provides a function that appends lines to redis.conf on all nodes. The files are restored after the test."""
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
    """Without --wait, pcs takes two minutes to report that a start was refused."""
    cluster.node("n1").run("pcs resource restart redis-clone --wait=20", check=False, timeout=300)


def query(cluster, name, *command, port=6379, password=None):
    user = ADMIN if cluster.admin_password else "default"
    return cluster.lab.client.run(
        ["redis-cli", "-h", cluster.host_of(name), "-p", str(port), "--user", user, *command],
        check=False,
        env={"REDISCLI_AUTH": password or cluster.admin_password or cluster.example.password},
    ).stdout


def is_served(cluster, **connection):
    """Returns whether each server has all keys, and uses the persistence mode of its redis.conf."""

    def serves(node):
        info = fields(query(cluster, node.name, "INFO", **connection))
        keys = re.match(r"keys=(\d+)", info.get("db0", ""))
        wanted = re.findall("^appendonly (.*)", node.read(CONF), re.M)[-1]
        return keys and int(keys[1]) >= KEYS and info["aof_enabled"] == {"yes": "1", "no": "0"}[wanted]

    return all(serves(node) for node in cluster.lab.nodes)


def start_asks_for(cluster, line):
    """Returns whether the start has failed on every node with an exit reason that asks for this line."""
    advice = named(f"set `{line}` in {CONF}")
    failed = {node for node, _, _, reason in cluster.failures() if advice in (reason or "")}
    return failed == {node.name for node in cluster.lab.nodes}


def keep_in_memory(cluster, conf):
    conf('save ""')
    restart(cluster)
    # A full sync leaves an RDB file on the replica. It must not contain the key that wait_healthy() writes.
    primary = cluster.wait(cluster.promoted, 60, "a server is promoted")
    cluster.wait(
        lambda: all(cluster.is_linked(name, primary) for name in cluster.replicas()), 60, "the replicas are connected"
    )
    cluster.wait_healthy()
    cluster.via_vip_retrying("SET", "kept", "in memory")
    cluster.wait_replicated()


@pytest.mark.parametrize("initial_mode, line", CHANGES, indirect=["initial_mode"], ids=lambda text: text.split()[0])
def test_a_setting_was_changed_on_all_nodes(cluster, initial_mode, conf, line):
    connection = CONNECTIONS.get(line, {})
    for node in cluster.lab.nodes:
        node.run(f"install -d -o redis -g redis {OTHER}")
        node.write(USERS, f"{USER}\n", 0o640, "root:redis")
    conf(line.replace("{other}", {"RDB": "yes", "AOF": "no"}[initial_mode]))
    if "password" not in connection:  # Every monitor reports a changed password.
        cluster.settle()
        assert cluster.failures(expected="[config-drift ") == [], "the agents must still find the servers"
    restart(cluster)
    if line in LOCATIONS:
        cluster.wait(
            lambda: is_served(cluster) or start_asks_for(cluster, LOCATIONS[line]),
            90,
            "the keys are served, or the start names the setting",
        )
    else:
        cluster.wait(lambda: is_served(cluster, **connection), 90, "the keys are served")
        cluster.wait(cluster.promoted, 60, "a server is promoted")


def restart_with_command(cluster, command):
    """Runs the documented restart with --run. Nodes have no sshd, so the test runs what `ssh` is given."""
    [documented] = commands("docs/runbooks/operations.md", "Change the port, data directory or persistence mode")
    n1 = cluster.node("n1")
    n1.run("rm -f /tmp/ssh-request")
    n1.write(
        "/tmp/relay/ssh",
        """#!/bin/sh
[ "$5" = true ] && exit 0
echo "$4 $5" >/tmp/ssh-request
while [ -e /tmp/ssh-request ]; do sleep 0.1; done
""",
        0o755,
    )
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
        for node in cluster.lab.nodes:
            assert cluster.redis(node.name, "CONFIG", "GET", "dir").split() == ["dir", new]


def test_the_documented_change_of_the_port(cluster, conf):
    primary, replicas, n1 = cluster.promoted(), cluster.replicas(), cluster.node("n1")
    conf("port 6400")
    for name in [*replicas, primary]:
        if name == primary:
            n1.run("redis-ha switchover", timeout=120)
        n1.run(["redis-ha", "restart", name], timeout=120)
    assert is_served(cluster, port=6400)
    assert cluster.via_vip_retrying("SET", "written", "later") == "OK"


def test_an_empty_database_is_reported_with_its_cause(cluster, conf):
    cluster.via_vip_retrying("FLUSHALL")  # Otherwise the last RDB file would have keys.
    keep_in_memory(cluster, conf)
    restart(cluster)
    cluster.wait_healthy()
    screen = unwrapped(wait_for_screen(cluster, "n1", "database-emptied", "EMPTY"))
    assert 'All copies of the data were lost. Redis does not persist its data on this node (save "").' in screen


def test_the_port_is_changed_at_run_time(cluster, conf):
    """CONFIG SET on all nodes restarts no server. One that restarts on its configured port finds the primary."""
    primary, replica = cluster.promoted(), cluster.replicas()[0]
    servers = {node.name: cluster.processes(node.name, "redis-server") for node in cluster.lab.nodes}
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "port", "6500")
    endpoint_file = "/run/redis-ha/redis/redis/server"
    cluster.wait(
        lambda: all(" port=6500 " in node.read(endpoint_file) for node in cluster.lab.nodes),
        60,
        "each agent has found its server",
    )
    assert {node.name: cluster.processes(node.name, "redis-server") for node in cluster.lab.nodes} == servers
    cluster.signal(replica, "redis-server")

    def is_linked():
        info = fields(query(cluster, replica, "INFO", "replication", port=6379))
        return (info.get("master_port"), info.get("master_link_status")) == ("6500", "up")

    cluster.wait(is_linked, 90, "the restarted server replicates from the primary")
    assert cluster.promoted() == primary


def test_servers_started_by_systemd_do_not_overwrite_newer_data(cluster, conf):
    """Configuration management changes the port, and restarts the distribution's unit on all nodes. Those servers hold
    the data of that moment, and would save them over later writes."""
    conf("port 6400")
    for node in cluster.lab.nodes:
        if CHOSEN in CONDA_SERVERS:  # These are built without libsystemd, and cannot report that they are ready.
            node.write("/etc/systemd/system/redis-server.service.d/type.conf", "[Service]\nType=exec\n")
        node.run("systemctl unmask redis-server && systemctl start redis-server")
        cluster.wait(lambda: query(cluster, node.name, "PING", port=6400) == "PONG\n", 60, "the unit's server responds")
    cluster.via_vip_retrying("SET", "written", "later")
    cluster.wait_replicated()
    restart(cluster)
    cluster.wait(lambda: is_served(cluster, port=6400), 90, "the cluster's servers have all keys")
    cluster.wait(cluster.promoted, 60, "a server is promoted")
    assert query(cluster, cluster.promoted(), "GET", "written", port=6400) == "later\n"


@ONE_PASSWORD
def test_a_changed_password_does_not_restart_the_servers(cluster, conf):
    """The servers still have the old password. A restart would lose the data, which are only in memory."""
    keep_in_memory(cluster, conf)
    servers = [cluster.run_id(node.name) for node in cluster.lab.nodes]
    conf('save ""', "requirepass other", "masterauth other")
    cluster.wait(
        lambda: cluster.node("n1").output("crm_mon -1rf").count("WRONGPASS") == len(servers),
        90,
        "every monitor has reported the wrong password",
    )
    assert [cluster.run_id(node.name) for node in cluster.lab.nodes] == servers
    assert cluster.via_vip_retrying("GET", "kept") == "in memory"

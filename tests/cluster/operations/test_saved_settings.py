# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha cli` and `redis-ha sync --save`, as docs/runbooks/operations.md describes them."""

import subprocess

import pytest

from cluster.helpers.backup_kit import show
from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.setup_cluster import CONF
from documents import commands
from valkey import named

pytestmark = pytest.mark.profiles("durable")
GUIDE, INCLUDED = "docs/runbooks/operations.md", "/etc/redis/conf.d/site.conf"
SECRET = "never-shown"
TITLE = '{title} it\'s "one"\nvalue'
DIFFERENCES = {"settings-not-saved", "users-not-saved", "files-differ", "edits-not-applied"}


def run(cluster, *args, input=None, code=0):
    result = cluster.node("n2").run(["redis-ha", *args], input=input, check=False, timeout=120)
    assert show("n2", args, result).returncode == code
    return result.stdout + result.stderr


def texts(cluster, path=CONF):
    return [node.read(path) for node in cluster.lab.nodes]


def setting(cluster, name):
    return {cluster.redis(node, "CONFIG", "GET", name).partition("\n")[2] for node in cluster.names}


@pytest.fixture
def restored_files(cluster):
    """Afterwards, the servers have the files of `setup`, and run with them."""
    cluster.wait_healthy()
    original = texts(cluster)[0]
    yield original
    if set(texts(cluster)) != {original}:
        cluster.discard_after_test()


def test_cli_reaches_the_primary_through_its_gate_or_a_server_itself(cluster):
    primary = cluster.wait_healthy()
    node = cluster.node("n2")
    with node.popen(["redis-ha", "cli"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        arguments = cluster.wait(lambda: node.output(["pgrep", "-a", "redis-cli"]), 30, "redis-cli runs")
        assert session.communicate("PING\n")[0] == "PONG\n"
    assert arguments.endswith(f" -h {cluster.host_of(primary)} -p {cluster.gate_port} --user redis-ha")
    assert run(cluster, "cli", "ACL", "WHOAMI") == "redis-ha\n"
    assert run(cluster, "cli", "-n", "2", "SET", "key", "--node") == "OK\n"
    assert run(cluster, "cli", input="SELECT 2\nGETDEL key\n") == "OK\n--node\n"
    for name in cluster.names:
        assert f"process_id:{cluster.pid(name)}" in run(cluster, "cli", "--node", name.upper(), "INFO", "server")
        assert run(cluster, "cli", f"--node={name}", "ROLE").split()[0] == ("master" if name == primary else "slave")
    assert "unknown command" in run(cluster, "cli", "BOGUS", code=1)
    assert "n1, n2 and n3" in run(cluster, "cli", "--node", "n9", "PING", code=1)


def test_nothing_changes_unless_every_node_can_save(cluster, restored_files):
    primary, before = cluster.wait_healthy(), setting(cluster, "timeout")
    replica = cluster.node(cluster.replicas()[0])
    obstacles = {
        "symbolic link": f"mv {CONF} {CONF}.real; ln -s {CONF}.real {CONF}",
        "could not start": f"echo no-such-directive yes >>{CONF}",
        "redis_ha_settings": "echo '# Ansible writes this file from the variable redis_ha_settings.' >/etc/redis/role;"
        f" echo include /etc/redis/role >>{CONF}",
    }
    run(cluster, "cli", "CONFIG", "SET", "timeout", "77")
    for cause, command in obstacles.items():
        replica.run(command)
        prepared = texts(cluster)
        output = run(cluster, "sync", "--save", code=1)
        assert f"{replica.name}: cannot save" in output and cause in output
        assert texts(cluster) == prepared and setting(cluster, "timeout") == before | {"77"}
        replica.run(f"rm -f {CONF} {CONF}.real /etc/redis/role")
        replica.write(CONF, restored_files, 0o640, "root:redis")
    cluster.redis(primary, "CONFIG", "SET", "timeout", *before)


def test_an_edit_that_only_some_servers_have_applied_is_not_reverted(cluster, restored_files):
    cluster.wait_healthy()
    for node in cluster.lab.nodes:
        node.run(["redis-ha", "append-config", "timeout 300"])
    before, replica = texts(cluster), cluster.replicas()[0]
    run(cluster, "restart", replica)
    assert f"{replica}: cannot save: its files would get the running value of timeout" in run(
        cluster, "sync", "--save", "--yes", code=1
    )
    assert texts(cluster) == before and setting(cluster, "timeout") == {"0", "300"}


def test_settings_and_users_survive_a_power_failure(unfenced, restored_files):
    cluster = unfenced
    included = "# Ours.\r\nhz 11\r\nuser old on nopass +ping\r\nuser kept on nopass +ping"
    for node in cluster.lab.nodes:
        node.run("mkdir /etc/redis/conf.d")
        node.write(INCLUDED, included, 0o440, "redis:redis")
        node.run(["redis-ha", "append-config", "include /etc/redis/conf.d/*.conf"])
        for command in ("CONFIG SET hz 11", "ACL SETUSER old on nopass +ping", "ACL SETUSER kept on nopass +ping"):
            cluster.redis(node.name, *command.split())
        node.run(["redis-ha", "append-config", "databases 20"])
    wait_finding(cluster, "n1", "edits-not-applied", "check")
    assert "edits-not-applied" in finding_ids(cluster, "n1")
    before = texts(cluster)

    run(cluster, "cli", "ACL", "DELUSER", "old")
    run(cluster, "cli", "CONFIG", "SET", "hz", "12", "save", "900 1 60 5", "notify-keyspace-events", "Ex")
    run(cluster, "cli", input=f"""ACL SETUSER app on >{SECRET} "~it's:\\"*" ~ü* +get\n""")
    for name in cluster.names:
        run(cluster, "cli", "--node", name, "CONFIG", "SET", "proc-title-template", TITLE)
    preview = run(cluster, "sync", "--save", "--dry-run")
    assert "n3:   - hz 11\nn3:   + hz 12\n" in preview and "n1:   + user app on " in preview
    assert texts(cluster) == before and setting(cluster, "hz") == {"11", "12"}
    output = run(cluster, "sync", "--save", "--yes")
    assert named(f"n1: saved {INCLUDED}") in output and "awaits a restart" in output
    for command in commands(GUIDE, "Change a setting or a user"):
        cluster.node("n3").run(command.replace("--save", "--save --yes"), timeout=120)
    users = run(cluster, "cli", "ACL", "LIST")
    assert not any(rule.startswith("#") and rule in preview + output for rule in users.split())

    for node, old in zip(cluster.lab.nodes, before):
        lines = [line for line in old.splitlines() if not line.startswith(("maxmemory ", "save "))]
        assert [line for line in node.read(CONF).splitlines() if line in lines] == lines
        assert node.output(["od", "-c", INCLUDED]) == node.output(
            ["od", "-c"], input="# Ours.\r\nhz 12\r\nuser kept on nopass +ping"
        )
        assert node.output(["stat", "-c", "%a %U:%G", CONF, INCLUDED]) == named("640 root:redis\n440 redis:redis")
        assert node.run(["grep", "-rsF", SECRET, "/var/log", "/run/redis-ha", "/etc/redis"], check=False).stdout == ""
    assert DIFFERENCES & set(finding_ids(cluster, "n1", "check")) == {"edits-not-applied"}

    power_cycle_all(cluster)
    cluster.wait_healthy()
    assert [setting(cluster, name) for name in ("maxmemory", "hz", "save", "databases")] == [
        {str(4 << 30)},
        {"12"},
        {"900 1 60 5"},
        {"20"},
    ]
    assert setting(cluster, "proc-title-template") == {TITLE}
    for name in cluster.names:
        found = cluster.redis(name, "ACL", "LIST")
        assert sorted(found.split()) == sorted(users.split()) and "user old " not in found

# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha restart` restarts one server at a time while clients write.

It restarts the replicas first, then switches over, and restarts the previous primary last.
"""

import re

import pytest

from cluster.helpers.exam import use_another_password
from cluster.helpers.operator_session import matches_sample
from cluster.helpers.users import ADMIN_AUTH
from documents import commands, sample_output

GUIDE, HEADING = "docs/runbooks/operations.md", "Restart all servers"
CONF = "/etc/redis/redis.conf"
PROGRESS_FILE = "/var/lib/redis-ha/redis/redis/restart"

# Logs the node and the command. It fails if Redis is running on that node, and on n3 until /tmp/archive exists.
FAKE_SSH = """#!/bin/sh
[ "$5" = true ] && exit 0
redis-cli -h "$4" ping >/dev/null 2>&1 && exit 1
echo "$4 $5" >>/tmp/ssh.log
echo "E: no archive"
[ "$4" != n3 ] || [ -e /tmp/archive ] || exit 100
"""


def run_ids(cluster):
    return {node.name: cluster.run_id(node.name) for node in cluster.lab.nodes}


def run_logged(cluster, name, command):
    result = cluster.node(name).run(command, check=False, timeout=300)
    print(f"root@{name}:~# {command}\n{result.stdout}{result.stderr}exit code {result.returncode}")
    return result


def restart(cluster, name, *args):
    return run_logged(cluster, name, ["redis-ha", "restart", *args])


def test_all_servers_are_restarted_while_clients_write(cluster, observed, pytestconfig, report_figure):
    [command, _] = commands(GUIDE, HEADING)
    assert command == "redis-ha restart"
    configuration = cluster.configuration()
    for number in range(pytestconfig.getoption("--events")):
        primary, old_ids = cluster.wait_healthy(), run_ids(cluster)
        result = restart(cluster, f"n{number % 3 + 1}")
        assert result.returncode == 0, result
        assert matches_sample(result.stdout, sample_output(GUIDE, HEADING)[0]), result.stdout
        assert cluster.wait_healthy() != primary
        assert not set(run_ids(cluster).values()) & set(old_ids.values())
        report_figure(re.search("write downtime .*", result.stdout)[0])
    assert cluster.configuration() == configuration
    verdict = observed.finish()
    assert verdict.lost_acknowledged == []
    report_figure(f"longest write gap during the rolling restarts: {verdict.longest_gap('plain'):.2f} s")


@pytest.mark.release
def test_restart_resumes_at_the_server_that_failed_to_start(cluster, observed):
    cluster.move_primary_to("n2")
    old_ids, conf = run_ids(cluster), cluster.node("n3").read(CONF)
    cluster.node("n3").write(CONF, f"{conf}\nno-such-setting 1\n", 0o640, "root:redis")
    result = restart(cluster, "n1")
    assert result.returncode == 1 and "Bad directive" in result.stderr and run_ids(cluster) == old_ids, result
    result = restart(cluster, "n1", "--force")
    assert result.returncode == 2 and "Bad directive" in result.stderr, result
    assert cluster.promoted() == "n2"

    cluster.node("n3").write(CONF, conf, 0o640, "root:redis")
    restarted_id = cluster.run_id("n1")
    result = restart(cluster, "n1")
    assert result.returncode == 0 and "n1: skipped, restarted by the previous run" in result.stdout, result
    cluster.wait_healthy()
    new_ids = run_ids(cluster)
    assert new_ids["n1"] == restarted_id
    assert new_ids["n2"] != old_ids["n2"] and new_ids["n3"] != old_ids["n3"]
    cluster.cleanup()


def test_restart_repairs_a_replica_with_a_wrong_password(cluster):
    """A correction of redis.conf takes effect only when the server restarts."""
    replica = cluster.replicas()[0]
    node, conf = cluster.node(replica), cluster.node(replica).read(CONF)

    def suggests_restart():
        return f"redis-ha restart {replica}" in node.run(["redis-ha"], check=False).stdout

    auth = node.read(ADMIN_AUTH)
    use_another_password(node)
    cluster.kill_redis(replica)
    cluster.wait(suggests_restart, 60, "redis-ha suggests a restart")
    node.write(CONF, conf, 0o640, "root:redis")
    node.write(ADMIN_AUTH, auth, 0o600)
    assert restart(cluster, replica, replica).returncode == 0
    cluster.wait_healthy()
    cluster.cleanup()


def test_run_option_executes_a_command_while_each_server_is_stopped(cluster, observed):
    command = "PATH=/tmp/bin:$PATH redis-ha restart --run 'apt-get install'"
    cluster.move_primary_to("n2")
    node = cluster.node("n1")
    node.write("/tmp/bin/ssh", FAKE_SSH, 0o755)

    result = run_logged(cluster, "n1", command)
    assert result.returncode == 2 and "n3: command failed, exit code 100: E: no archive" in result.stdout, result
    assert cluster.promoted() == "n2"
    assert re.search(r"^n1: command done \([\d.]+ s\)\nn1: started", result.stdout, re.M), result
    assert "Restarted n1 Incomplete n3 Not restarted n2" in " ".join(result.stderr.split()), result

    node.write("/tmp/archive", "")
    assert run_logged(cluster, "n1", command).returncode == 0
    assert node.read("/tmp/ssh.log").splitlines() == [f"{name} apt-get install" for name in ("n1", "n3", "n3", "n2")]

    node.write("/tmp/bin/ssh", "#!/bin/sh\necho no key\nexit 255\n", 0o755)
    result = run_logged(cluster, "n1", command)
    assert result.returncode == 1 and "`ssh n1` failed, exit code 255: no key" in result.stderr, result


@pytest.mark.parametrize("signal", ["TERM", "KILL"])
def test_concurrent_restart_is_refused_and_interrupted_one_resumes(cluster, observed, random_delay, signal):
    configuration, primary = cluster.configuration(), cluster.wait_healthy()
    node, replicas = cluster.node(primary), cluster.replicas()

    def has_stopped_a_server():
        return re.search(r'"redis-restart-node".* value="n', node.output("cibadmin --query --scope constraints"))

    def successful_restart():
        result = restart(cluster, primary)
        return result if result.returncode == 0 else None

    process = node.popen(["redis-ha", "restart"])
    cluster.wait(has_stopped_a_server, 30, "the first restart has stopped a server")
    node.run("pkill -STOP -x redis-ha")
    # This includes the node where Redis and redis-watch are just exiting.
    for name in 3 * [*sorted(replicas), primary]:
        result = restart(cluster, name)
        assert result.returncode == 1 and "another restart or restore is in progress" in result.stderr, result

    # The command may finish before the signal, or receive it just before printing its last line.
    node.run(f"pkill -CONT -x redis-ha; sleep {random_delay(0, 3.5):.3f}; pkill -{signal} -x redis-ha", check=False)
    process.wait(60)
    has_progress_file = node.run(["test", "-e", PROGRESS_FILE], check=False).returncode == 0
    had_finished = not has_progress_file and cluster.promoted() != primary

    # The constraint of a killed command expires after a minute. This node's server may be stopped until then.
    result = cluster.wait(successful_restart, 90, "the restart resumes")
    assert had_finished or cluster.wait_healthy() != primary or "takes over" not in result.stdout
    assert cluster.configuration() == configuration


def test_killed_restart_leaves_no_server_stopped(cluster, observed):
    """The constraint expires even if the command is never run again."""
    cluster.wait_healthy()
    process = cluster.node("n1").popen(["redis-ha", "restart"])
    cluster.wait(lambda: len(cluster.roles()) == 2, 30, "a server is stopped")
    process.kill()
    process.wait(10)
    cluster.wait_healthy(180)

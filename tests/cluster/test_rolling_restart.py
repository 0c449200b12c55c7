# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha restart`: one server after the other, while clients write.

     n1 replica: stopped, started     n3: the same     the role moves     n2, the old primary, last
"""

import re

import pytest

from documents import commands, sample_output

from .test_cli_operations import matches_sample

RESTART = "Restart all servers"
CONF = "/etc/redis/redis.conf"


def run_ids(cluster):
    return {node.name: cluster.run_id(node.name) for node in cluster.lab.nodes}


def restart(cluster, name, *words, **how):
    done = cluster.node(name).run(["redis-ha", "restart", *words], check=False, timeout=300, **how)
    print(f"root@{name}:~# redis-ha restart {' '.join(words)}\n{done.stdout}{done.stderr}exit code {done.returncode}")
    return done


def test_all_servers_are_restarted_while_clients_write(cluster, observed, pytestconfig, report_figure):
    [command, _] = commands("docs/how-to/rolling-restart.md", RESTART)
    assert command == "redis-ha restart"
    before = cluster.configuration()
    for number in range(pytestconfig.getoption("--events")):
        primary, servers = cluster.wait_healthy(), run_ids(cluster)
        done = restart(cluster, f"n{number % 3 + 1}")
        assert done.returncode == 0, done
        assert matches_sample(done.stdout, sample_output("docs/how-to/rolling-restart.md", RESTART)[0]), done.stdout
        assert cluster.wait_healthy() != primary
        assert not set(run_ids(cluster).values()) & set(servers.values())
        report_figure(re.search("writes were off for .*", done.stdout)[0])
    assert cluster.configuration() == before
    verdict = observed.finish()
    assert verdict.lost_acknowledged == []
    report_figure(f"longest gap of a writer while all were restarted: {verdict.longest_gap('plain'):.2f} s")


def test_it_goes_on_where_a_server_did_not_come_back(cluster, observed):
    cluster.move_primary_to("n2")
    servers, conf = run_ids(cluster), cluster.node("n3").read(CONF)
    cluster.node("n3").write(CONF, f"{conf}\nno-such-setting 1\n", 0o640, "root:redis")
    done = restart(cluster, "n1")
    assert done.returncode == 2 and "Bad directive" in done.stderr, done
    assert cluster.promoted() == "n2"

    cluster.node("n3").write(CONF, conf, 0o640, "root:redis")
    first = cluster.run_id("n1")
    done = restart(cluster, "n1")
    assert done.returncode == 0 and "n1: skipped, restarted by the previous run" in done.stdout, done
    cluster.wait_healthy()
    now = run_ids(cluster)
    assert now["n1"] == first and now["n2"] != servers["n2"] and now["n3"] != servers["n3"]
    cluster.cleanup()


def test_a_replica_that_is_refused_is_cured(cluster):
    """It had another password. A line of redis.conf counts when the server has started anew."""
    replica = cluster.replicas()[0]
    node, conf = cluster.node(replica), cluster.node(replica).read(CONF)
    node.write(CONF, f"{conf}\nrequirepass mistaken\nmasterauth mistaken\n", 0o640, "root:redis")
    cluster.kill_redis(replica)
    cluster.wait(lambda: f"redis-ha restart {replica}" in " ".join(node.run(["redis-ha"], check=False).stdout.split()), 60,
                 "the remedy is told")
    node.write(CONF, conf, 0o640, "root:redis")
    assert restart(cluster, replica, replica).returncode == 0
    cluster.wait_healthy()
    cluster.cleanup()


def test_a_command_is_run_while_the_server_there_is_off(cluster, observed):
    """n1's `ssh` only notes what it was to do, and whether Redis was off there."""
    cluster.move_primary_to("n2")
    node = cluster.node("n1")
    node.write("/tmp/bin/ssh", """#!/bin/sh
[ "$5" = true ] && exit 0
redis-cli -h "$4" ping >/dev/null 2>&1 && exit 1
echo "$4 $5" >>/tmp/ssh.log
echo "E: no archive"
[ "$4" != n3 ] || [ -e /tmp/archive ] || exit 100
""", 0o755)

    def run():
        command = "PATH=/tmp/bin:$PATH redis-ha restart --run 'apt-get install'"
        done = node.run(command, check=False, timeout=300)
        print(f"root@n1:~# {command}\n{done.stdout}{done.stderr}exit code {done.returncode}")
        return done
    done = run()
    assert done.returncode == 2 and "n3: command failed, exit code 100: E: no archive" in done.stdout, done
    assert cluster.promoted() == "n2"
    assert re.search(r"^n1: command done \([\d.]+ s\)\nn1: started", done.stdout, re.M), done
    assert "Restarted n1 Incomplete n3 Not restarted n2" in " ".join(done.stderr.split()), done
    node.write("/tmp/archive", "")
    assert run().returncode == 0
    assert node.read("/tmp/ssh.log").splitlines() == [f"{name} apt-get install" for name in ("n1", "n3", "n3", "n2")]

    node.write("/tmp/bin/ssh", "#!/bin/sh\necho no key\nexit 255\n", 0o755)
    done = run()
    assert done.returncode == 1 and "`ssh n1` failed, exit code 255: no key" in done.stderr, done


@pytest.mark.parametrize("signal", ["TERM", "KILL"])
def test_it_is_interrupted_and_a_second_operator_is_refused(cluster, observed, random_delay, signal):
    before, primary = cluster.configuration(), cluster.wait_healthy()
    first, replicas = cluster.node(primary), cluster.replicas()
    running = first.popen(["redis-ha", "restart"])
    cluster.lab.wait(lambda: re.search(r'"redis-restart-node".* value="n', first.output("cibadmin --query --scope constraints")), 30,
                     "the first operator has a server stopped")
    first.run("pkill -STOP -x redis-ha")
    for name in 3 * [*sorted(replicas), primary]:  # also where Redis and its redis-watch are just ending
        done = restart(cluster, name)
        assert done.returncode == 1 and "somebody else restarts Redis now" in done.stderr, done
    first.run(f"pkill -CONT -x redis-ha; sleep {random_delay(0, 3.5):.3f}; pkill -{signal} -x redis-ha", check=False)  # it may have finished
    running.wait(60)
    # The signal may come when all is done, and only the last line is missing.
    is_noted = first.run("test -e /var/lib/redis-ha/redis/redis/restart", check=False).returncode == 0
    has_finished = not is_noted and cluster.promoted() != primary
    # What a killed one has begun ends after a minute: this node's server may be off until then.
    done = cluster.wait(lambda: [one for one in [restart(cluster, primary)] if one.returncode == 0], 90, "it goes on")[0]
    assert has_finished or cluster.wait_healthy() != primary or "takes over" not in done.stdout
    assert cluster.configuration() == before


def test_a_killed_one_leaves_no_server_down(cluster, observed):
    """Nobody types it again: the constraint ends by itself."""
    cluster.wait_healthy()
    running = cluster.node("n1").popen(["redis-ha", "restart"])
    cluster.wait(lambda: len(cluster.roles()) == 2, 30, "a server is stopped")
    running.kill()
    running.wait(10)
    cluster.wait_healthy(180)

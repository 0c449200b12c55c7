# SPDX-License-Identifier: GPL-2.0-or-later
"""What clients of the virtual IP see in synchronous mode: without replicas, and after a password change."""

import json
import subprocess
import sys

import pytest

from cluster.helpers.passwords import NEW_PASSWORD, add_new_password, remove_old_password
from cluster.helpers.synchronous_kit import crash_with_lagging_replicas, gates

pytestmark = pytest.mark.profiles("durable")

# The script connects, and waits for the end of its standard input. It then writes on that connection, and on a new one
# every second. It prints the outcome and the duration of each attempt.
ATTEMPTS = """
import json, os, socket, sys, time
from concurrent.futures import ThreadPoolExecutor
def attempt(connection=None):
    start = time.monotonic()
    try:
        connection = connection or connect()
        connection.sendall(f"AUTH {os.environ['REDISCLI_AUTH']}\\r\\nSET key value\\r\\n".encode())
        replies = connection.makefile()
        replies.readline()
        outcome = replies.readline().strip() or "closed"
    except ConnectionError:
        outcome = "closed"
    return outcome, time.monotonic() - start
def connect():
    return socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=30)
existing = connect()
print(attempt(existing)[0], flush=True)
sys.stdin.read()
pool = ThreadPoolExecutor(16)
attempts = [pool.submit(attempt, existing)]
for _ in range(15):
    attempts.append(pool.submit(attempt))
    time.sleep(1)
print(json.dumps([each.result() for each in attempts]))
"""


@pytest.fixture
def synchronous(cluster):
    cluster.wait_attributes("haproxy-synchronous", dict.fromkeys(cluster.names, "redis"), 90)
    cluster.wait(lambda: all(gates(cluster).values()), 60, "all gates run")
    return cluster


def attempts_without_replicas(cluster, signal):
    """Sends a signal to both replicas, and returns (outcome, seconds) for an existing connection and for new ones."""
    cluster.wait_healthy()
    replicas = {name: cluster.pid(name) for name in cluster.replicas()}
    command = [sys.executable, "-c", ATTEMPTS, cluster.example.vip, cluster.writes_port]
    # Outside maintenance mode, Pacemaker would restart the replicas.
    with (
        cluster.maintenance(),
        cluster.lab.client.popen(
            command, env={"REDISCLI_AUTH": cluster.password}, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as client,
    ):
        assert client.stdout.readline() == "+OK\n"
        for name in replicas:
            cluster.kill_redis(name, signal)
        output, _ = client.communicate(timeout=90)
        for name, pid in replicas.items():
            cluster.node(name).run(["kill", "-CONT", pid], check=False)
    return json.loads(output)


def test_clients_are_refused_without_replicas(synchronous, report_figure):
    for state, signal in (("frozen", "STOP"), ("stopped", "KILL")):
        outcomes, seconds = zip(*attempts_without_replicas(synchronous, signal))
        report_figure(
            f"replicas {state}: {', '.join(sorted(set(outcomes)))} after {seconds[0]:.2f} s on an existing "
            f"connection, at most {max(seconds[1:]):.2f} s on new ones, and {seconds[-1]:.2f} s on the last"
        )
        assert "+OK" not in outcomes
    synchronous.wait_healthy()


def test_the_gates_use_a_changed_password(synchronous):
    synchronous.discard_after_test()
    before = gates(synchronous)
    add_new_password(synchronous)
    synchronous.example.password = NEW_PASSWORD
    synchronous.example.password_file.write_text(f"{NEW_PASSWORD}\n")
    remove_old_password(synchronous)
    for name in synchronous.names:  # The gates must authenticate again.
        synchronous.redis(name, "CLIENT", "KILL", "TYPE", "normal")
    synchronous.wait_healthy()
    assert gates(synchronous) == before
    assert crash_with_lagging_replicas(synchronous).lost_acknowledged == []

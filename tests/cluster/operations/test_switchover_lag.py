# SPDX-License-Identifier: GPL-2.0-or-later
"""A switchover lets the replicas catch up before it pauses writes, and persistent replication lag is reported.

n1 is the primary at the start of each test. The longest wait of a client is printed at the end.
"""

import json
import re
import subprocess
from contextlib import contextmanager
from types import SimpleNamespace

from cluster.helpers.backup_kit import NODES
from cluster.helpers.findings import finding_ids, report, wait_finding

# This client increments a counter until its input is closed, and then prints what it has seen.
WRITER = """
import json, select, socket, sys, time
host, port, password = sys.stdin.readline().split()
seen, replies, last = dict(longest_s=0, connections=0, acknowledged=0), None, None
while not select.select([sys.stdin], [], [], 0.01)[0]:
    try:
        if not replies:
            server = socket.create_connection((host, int(port)), timeout=90)
            replies = server.makefile("rb")
            seen["connections"] += 1
            server.sendall(f"AUTH {password}\\r\\n".encode())
            replies.readline()
        server.sendall(b"INCR counter\\r\\n")
        int(replies.readline()[1:])
    except (OSError, ValueError):
        replies = None
        continue
    if not last:
        print("writing", flush=True)
    seen["longest_s"] = max(seen["longest_s"], time.monotonic() - (last or time.monotonic()))
    seen["acknowledged"] += 1
    last = time.monotonic()
print(json.dumps(seen))
"""


@contextmanager
def writing(cluster, host):
    """Writes to `host` meanwhile, and checks afterwards that no acknowledged write was lost."""
    seen = SimpleNamespace()
    with cluster.node("n1").popen(
        ["python3", "-c", WRITER], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as writer:
        print(host, cluster.node_port, cluster.example.password, file=writer.stdin, flush=True)
        assert writer.stdout.readline() == "writing\n"
        yield seen
        written = int(cluster.via_vip_retrying("GET", "counter"))
        cluster.wait(lambda: int(cluster.via_vip_retrying("GET", "counter")) > written, 30, "the client writes")
        writer.stdin.close()
        vars(seen).update(json.loads(writer.stdout.read()))
    assert int(cluster.via_vip_retrying("GET", "counter")) >= seen.acknowledged


def limit_replication(cluster, names, rate):
    """Limits the stream from n1 to each of these replicas to `rate`, such as "200 kbytes"."""
    rules = "".join(
        f"ip daddr {cluster.node(name).address} tcp sport {cluster.redis_port} meta length > 500"
        f" limit rate over {rate}/second burst 200 kbytes drop; "
        for name in names
    )
    cluster.node("n1").run(
        ["nft", "-f", "-"],
        input="table inet slow\ndelete table inet slow\n"
        f"table inet slow {{ chain out {{ type filter hook output priority 0; {rules}}}; }}",
    )


@contextmanager
def behind(cluster, names, megabytes):
    """Keeps replicas connected but far behind. PUBLISH is replicated, but takes no room on disk."""
    setting = "client-output-buffer-limit"
    before = cluster.redis("n1", "CONFIG", "GET", setting).splitlines()[1]
    for name in NODES:
        cluster.redis(name, "CONFIG", "SET", setting, "replica 0 0 0")
    limit_replication(cluster, names, "200 kbytes")
    try:
        cluster.redis("n1", "-r", megabytes * 10, "PUBLISH", "load", "x" * 100000)
        yield
    finally:
        cluster.node("n1").run("nft delete table inet slow")
        for name in NODES:
            cluster.redis(name, "CONFIG", "SET", setting, before)


def start(cluster, name, *args):
    return cluster.node(name).popen(["redis-ha", *args], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def wait_n2_is_chosen(cluster):
    n1 = cluster.node("n1")
    cluster.wait(lambda: "1000" in n1.output("attrd_updater -Q -n master-redis -N n2"), 8, "n2 has the top score")


def promotions(cluster):
    return cluster.node("n1").output("redis-ha history --json")


def test_switchover_with_replicas_100_mb_behind(backup_cluster, report_figure):
    """Lag is a finding on every node. The switchover gives up while the replicas cannot catch up, without touching
    any client, and succeeds once they can."""
    cluster, before = backup_cluster, promotions(backup_cluster)
    with behind(cluster, ["n2", "n3"], 105):
        with writing(cluster, cluster.example.vip) as refused:
            result = cluster.command("n3", "switchover", "--force")
            assert result.returncode == 1 and "n1 is still the primary" in result.stderr
            for name in NODES:
                finding = wait_finding(cluster, name, "replica-lagging", on="n2", state="degraded")
                assert re.search(r"n2 is \d+ MB and \d+ (s|min).* behind n1", finding["text"])
            assert report(cluster, "n2")["nodes"][2]["behind_seconds"] >= 5
            assert re.search(
                r'^redis_ha_replica_behind_seconds\{.*"n2"\} [1-9]', cluster.node("n1").output("redis-ha metrics"), re.M
            )
        assert refused.connections == 1 and promotions(cluster) == before

        cluster.via_vip("DEL", "counter")
        with writing(cluster, cluster.example.vip) as moved, start(cluster, "n3", "switchover", "n2") as command:
            output = ""
            for line in command.stdout:
                output += line
                if line.startswith("Waiting for n2"):
                    limit_replication(cluster, ["n2", "n3"], "20 mbytes")
            print(output)
            assert command.wait() == 0 and "nothing was lost" in output
    lags = [int(lag) for lag in re.findall(r"^  n2: replication lag (\d+) MB", output, re.M)]
    assert lags[-1] < lags[0]
    assert cluster.wait_healthy() == "n2"
    cluster.wait(lambda: "replica-lagging" not in finding_ids(cluster, "n1"), 30, "the finding has ended")
    report_figure(
        f"switchover with replicas {lags[0]} MB behind: longest write pause {refused.longest_s:.2f} s when it"
        f" gives up, {moved.longest_s:.2f} s when it succeeds (documented: 1 s)"
    )


def test_switchover_is_canceled_if_the_link_stalls_at_the_pause(backup_cluster, report_figure):
    """The demote action is held back until the command has seen n2 keep up. Only n2 stalls. Clients are closed once,
    with the pause, and HAProxy returns them to the same primary."""
    cluster, n1, before = backup_cluster, backup_cluster.node("n1"), promotions(backup_cluster)
    executor = n1.output("pidof pacemaker-execd").strip()
    stall = (
        f"table inet slow {{ chain out {{ type filter hook output priority 0; ip daddr"
        f" {cluster.node('n2').address} tcp sport {cluster.redis_port} drop; }}; }}"
    )
    try:
        with writing(cluster, cluster.example.vip) as seen:
            n1.run(["kill", "-STOP", executor])
            with start(cluster, "n3", "switchover", "n2") as command:
                wait_n2_is_chosen(cluster)
                n1.run(f"nft -f -; kill -CONT {executor}", input=stall)
                output = command.stdout.read()
            print(output)
            n1.run("nft delete table inet slow")
            assert command.returncode == 1 and "the switchover was canceled" in output
    finally:
        n1.run(f"kill -CONT {executor}; nft delete table inet slow", check=False)
    assert seen.connections == 2 and promotions(cluster) == before
    assert cluster.wait_healthy() == "n1" and not cluster.failures(expected="no traffic from the primary")
    report_figure(f"canceled switchover: longest write pause {seen.longest_s:.2f} s (documented: 1 s)")
    assert cluster.command("n1", "switchover", "n2").returncode == 0


def test_switchover_whose_primary_crashes_does_not_promise_that_nothing_was_lost(backup_cluster):
    """The demote action is held back until the server is gone."""
    cluster = backup_cluster
    cluster.signal("n1", "pacemaker-execd", "STOP")
    try:
        with start(cluster, "n3", "switchover", "n2") as command:
            wait_n2_is_chosen(cluster)
            cluster.signal("n1", "redis-server")
            cluster.signal("n1", "pacemaker-execd", "CONT")
            output = command.stdout.read()
    finally:
        cluster.signal("n1", "pacemaker-execd", "CONT")
    assert command.returncode == 2 and "n2 is the primary, but the last writes to n1 may be lost" in output, output
    assert cluster.wait_healthy() == "n2"
    cluster.cleanup()


def test_command_that_is_killed_while_it_waits_changes_nothing(backup_cluster):
    """A rolling restart waits in the same way, and releases its lock when it is interrupted."""
    cluster, before = backup_cluster, promotions(backup_cluster)
    with behind(cluster, ["n2", "n3"], 20):
        for args, signal in ((["switchover"], "KILL"), (["restart", "n1"], "TERM")):
            result = cluster.command_with_fault(
                "n1", args, "Waiting for n", lambda pid: cluster.node("n1").run(["kill", f"-{signal}", pid])
            )
        assert result.returncode == 1 and "n1 is still the primary" in result.stdout
    cluster.wait_replicated()
    assert cluster.wait_healthy() == "n1" and promotions(cluster) == before
    assert "redis-restart" not in cluster.node("n1").output("cibadmin --query --scope constraints")


def test_move_by_pacemaker_accepts_writes_while_replicas_catch_up(backup_cluster, report_figure):
    cluster, n1 = backup_cluster, backup_cluster.node("n1")
    try:
        with behind(cluster, ["n2", "n3"], 30), writing(cluster, cluster.example.vip) as seen:
            n1.run("crm_resource --resource redis-clone --ban --promoted --node n1")
            cluster.wait(lambda: "Demoting" in n1.output("crm_mon -1"), 30, "n1 is being demoted")
            written = int(cluster.redis("n1", "GET", "counter"))
            cluster.wait(lambda: int(cluster.redis("n1", "GET", "counter")) > written + 100, 20, "n1 accepts writes")
            limit_replication(cluster, ["n2", "n3"], "20 mbytes")
            cluster.wait_promoted_elsewhere("n1", 90)
    finally:
        n1.run("crm_resource --resource redis-clone --clear")
    report_figure(f"move by Pacemaker with replicas 30 MB behind: longest write pause {seen.longest_s:.2f} s")


def test_steady_load_is_no_finding_and_no_obstacle(backup_cluster, report_figure):
    """The primary receives about 2 MB a second, so the replicas always lack some bytes."""
    cluster, n1 = backup_cluster, backup_cluster.node("n1")
    load = ["redis-cli", "-h", n1.address, "-r", "-1", "-i", "0.005", "PUBLISH", "load", "x" * 10000]
    end = cluster.offset("n1") + 15_000_000
    with n1.popen(
        load, env={"REDISCLI_AUTH": cluster.example.password}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ):
        try:
            found = []
            cluster.wait(
                lambda: found.extend(finding_ids(cluster, "n2")) or cluster.offset("n1") > end,
                90,
                "the load has lasted",
            )
            assert "replica-lagging" not in found
            with writing(cluster, cluster.example.vip) as seen:
                assert cluster.command("n2", "switchover").returncode == 0
        finally:
            n1.run("kill $(pidof redis-cli)", check=False)
    report_figure(f"switchover under steady load: longest write pause {seen.longest_s:.2f} s")


def test_user_without_root_is_refused_before_the_wait(backup_cluster):
    with behind(backup_cluster, ["n2", "n3"], 5):
        result = backup_cluster.node("n1").run("runuser -u hacluster -- $(command -v redis-ha) switchover", check=False)
    assert result.returncode == 1 and "requires root" in result.stderr and "Waiting" not in result.stdout


def test_move_by_pacemaker_loses_nothing_if_no_replica_catches_up(backup_cluster):
    """The demotion ends at its timeout. No replica is promoted, and n1 returns when the ban is cleared."""
    cluster, n1 = backup_cluster, backup_cluster.node("n1")
    with behind(cluster, ["n2", "n3"], 50):
        cluster.redis("n1", "SET", "last", "write")
        try:
            n1.run("crm_resource --resource redis-clone --ban --promoted --node n1")
            cluster.wait(lambda: cluster.info("n1")["role"] == "slave", 90, "n1 is demoted")
            cluster.settle()
            assert [cluster.info(name)["role"] for name in NODES] == ["slave"] * 3
            assert report(cluster, "n2")["state"] == "down"
        finally:
            n1.run("crm_resource --resource redis-clone --clear")
    assert cluster.wait_healthy() == "n1" and cluster.via_vip_retrying("GET", "last") == "write"

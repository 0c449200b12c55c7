# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes that WAIT has confirmed survive a failover. A server that has reached maxclients is not killed, and does not
delay an election.

    client --WAIT 1--> n1, primary --> n3, replica-priority 0
                                  -/-> n2, only the Redis port is blocked
"""

import re
from subprocess import PIPE

from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import PORT, Layout, write_confirmed
from cluster.helpers.status_screen import unwrapped, wait_for_screen
from cluster.helpers.terminal import confirm_all

EXHAUST_CLIENTS = """
import socket, sys, time
address = sys.argv[1], int(sys.argv[2])
connections = []
while True:  # Take every slot that another client frees.
    new = socket.create_connection(address)
    new.sendall(b"PING\\r\\n")
    if new.recv(100).startswith(b"+PONG"):
        connections.append(new)
    else:
        print("full", flush=True)
        time.sleep(0.01)
"""


def crash(lab, name):
    lab.node(name).run(["pkill", "-KILL", "redis-server"])


def server_pid(lab, name):
    return lab.node(name).output(["pgrep", "redis-server"])


def watch_pids(lab, name):
    """Returns the PIDs of the daemon, without its children, which have the same name between fork and exec."""
    return set(lab.node(name).run(["pgrep", "--parent", "1", "redis-watch"], check=False).stdout.split())


def exhaust_clients(lab, layout, name):
    """Uses up the server's connections, and restarts its redis-watch, which then cannot connect either."""
    assert layout.query(name, "CONFIG", "SET", "maxclients", "40") == "OK"
    filler = lab.client.popen(["python3", "-c", EXHAUST_CLIENTS, lab.node(name).address, PORT], stdout=PIPE, text=True)
    assert filler.stdout.readline() == "full\n"
    old = watch_pids(lab, name)
    lab.node(name).run(["kill", "-KILL", *old], check=False)  # One of them may be a short-lived child.
    lab.wait(lambda: watch_pids(lab, name) - old, 60, "redis-watch has been restarted")
    return filler


def test_a_write_confirmed_by_a_replica_with_priority_0_survives(pytestconfig):
    with new_lab(pytestconfig, "zero") as lab:
        layout = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        primary = write_confirmed(lab, layout, "first")
        other = next(name for name in ("n1", "n2") if name != primary)
        lab.node(other).drop(PORT)
        replies = lab.client.run(
            ["redis-cli", "-h", lab.node(primary).address, "-p", PORT], input="SET kept here\nWAIT 1 5000\n"
        ).stdout
        assert replies.split() == ["OK", "1"]
        crash(lab, primary)
        lab.clear()
        successor = lab.wait(layout.writable, 60, "a server accepts writes")
        assert successor != "n3"
        assert layout.query(successor, "GET", "kept") == "here"


def test_a_replica_emptied_by_a_failed_full_sync_is_not_promoted_empty(pytestconfig):
    """The sync fails because dump.rdb is a directory. Redis 7.0 has dropped its data by then, unlike later ones."""
    with new_lab(pytestconfig, "empty") as lab:
        layout = Layout(
            lab, 3, more="repl-backlog-size 16kb\nrepl-diskless-sync-delay 0\n", own={"n3": "replica-priority 0\n"}
        )
        primary = write_confirmed(lab, layout, "kept")
        other = next(name for name in ("n1", "n2") if name != primary)

        def epoch():
            query = f"crm_attribute --query --quiet --name redis-epoch --node {other} --default 0"
            return lab.node(other).output(query)

        def full_syncs():
            return int(re.search(r"sync_full:(\d+)", layout.query(primary, "INFO", "stats"))[1])

        lab.wait(lambda: epoch() != "0", 60, "the epoch of its data is in the CIB")
        before = full_syncs()
        lab.node(other).run("rm /var/lib/redis/dump.rdb && mkdir /var/lib/redis/dump.rdb")
        lab.node(other).drop(PORT)
        layout.query(primary, "CLIENT", "KILL", "TYPE", "replica")
        lab.wait(lambda: layout.linked(primary) == 1, 60, "n3 has reconnected")
        for _ in range(5):  # This overflows the replication backlog.
            assert layout.query(primary, "SET", "large", "x" * 50000) == "OK"
        lab.clear()
        lab.wait(lambda: full_syncs() >= before + 2, 60, "a full sync has failed")
        lab.wait(
            lambda: layout.query(other, "DBSIZE") != "0" or epoch() == "0",
            60,
            "the replica has kept its keys, or has reset its epoch",
        )
        lab.node(primary).power_off()
        lab.node(other).run("rmdir /var/lib/redis/dump.rdb")
        assert lab.wait(layout.writable, 90, "a server accepts writes") == other
        assert layout.query(other, "GET", "confirmed") == "kept"


def test_a_primary_at_maxclients_survives_a_restart_of_its_watch(pytestconfig):
    with new_lab(pytestconfig, "full") as lab:
        layout = Layout(lab, 3)
        primary = write_confirmed(lab, layout, "first")
        server = server_pid(lab, primary)
        writer = lab.client.popen(
            ["redis-cli", "-h", lab.node(primary).address, "-p", PORT], stdin=PIPE, stdout=PIPE, text=True
        )

        def write():
            writer.stdin.write("SET last written\n")
            writer.stdin.flush()
            return writer.stdout.readline()

        assert write() == "OK\n"
        filler = exhaust_clients(lab, layout, primary)
        log = "/run/redis-ha/redis/redis/watch.log"
        lab.wait(lambda: "max number of clients" in lab.node(primary).read(log), 30, "the new redis-watch was refused")
        for _ in range(200):
            assert write() == "OK\n"
        filler.kill()
        lab.wait(lambda: layout.writable() == primary, 30, "the primary accepts connections again")
        assert server_pid(lab, primary) == server
        writer.kill()


def test_a_replica_at_maxclients_does_not_block_a_failover(pytestconfig):
    with new_lab(pytestconfig, "refuses") as lab:
        layout = Layout(lab, 3)
        primary = write_confirmed(lab, layout, "first")
        full, other = (name for name in layout.servers if name != primary)
        filler = exhaust_clients(lab, layout, full)
        crash(lab, primary)
        successor = lab.wait(layout.writable, 60, "a server accepts writes")
        assert successor in (primary, other)
        assert layout.query(successor, "GET", "confirmed") == "first"
        filler.kill()


def test_a_server_with_priority_0_is_promoted_only_by_force(pytestconfig):
    """The only other server is permanently lost. n3 does not run Redis."""
    with new_lab(pytestconfig, "forced") as lab:
        layout = Layout(lab, 2, own={"n2": "replica-priority 0\n"})
        assert write_confirmed(lab, layout, "first") == "n1"
        lab.node("n1").power_off()
        n2 = lab.node("n2")
        wait_for_screen(lab, "n2", None, "DOWN", "redis-ha force-promote n2")
        assert not layout.writable()
        code, output, given_up = confirm_all(n2, "redis-ha force-promote n2")
        assert (code, given_up) == (0, ["n1"]), output
        assert layout.writable() == "n2" and layout.query("n2", "GET", "confirmed") == "first"


def test_an_interim_primary_without_a_replica_is_reported_and_can_be_forced(pytestconfig):
    """n3 has priority 0 and the newest data. The server that should copy them cannot connect."""
    with new_lab(pytestconfig, "interim") as lab:
        layout = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        primary = write_confirmed(lab, layout, "first")
        n3 = lab.node("n3")
        lab.node(next(name for name in ("n1", "n2") if name != primary)).drop(PORT)
        assert layout.query(primary, "SET", "kept", "here") == "OK"
        lab.wait(lambda: layout.query("n3", "GET", "kept") == "here", 30, "n3 has the write")
        lab.node(primary).power_off()
        screen = wait_for_screen(lab, "n3", "interim-primary", "redis-ha force-promote n3")
        assert "Clients cannot write to n3" in unwrapped(screen) and "min-replicas-to-write" not in screen

        n3.run("crm_resource --refresh --resource redis --node n3")  # Pacemaker then considers it promoted.
        old = watch_pids(lab, "n3")
        n3.run(["kill", "-KILL", *old], check=False)
        lab.wait(lambda: watch_pids(lab, "n3") - old, 60, "redis-watch has been restarted")
        wait_for_screen(lab, "n3", "interim-primary", "redis-ha force-promote n3")
        assert not layout.writable()

        code, output, given_up = confirm_all(n3, "redis-ha force-promote n3")
        assert (code, given_up) == (0, [primary]), output
        assert layout.writable() == "n3" and layout.query("n3", "GET", "kept") == "here"

# SPDX-License-Identifier: GPL-2.0-or-later
"""What WAIT has confirmed is kept, and a server that lets nobody in is neither ended nor waited for.

    client --WAIT 1--> n1, primary --> n3, replica-priority 0
                                  -/-> n2, cut off from Redis alone
"""

import re

from .conftest import new_lab
from .terminal import confirm_all
from .test_layouts import PORT, Layout, write_confirmed

FILL = """
import socket, sys, time
address = sys.argv[1], int(sys.argv[2])
held = []
while True:  # each client that goes leaves room for another
    new = socket.create_connection(address)
    new.sendall(b"PING\\r\\n")
    if new.recv(100).startswith(b"+PONG"):
        held.append(new)
    else:
        print("full", flush=True)
        time.sleep(0.01)
"""


def crash(lab, name):
    lab.node(name).run(["pkill", "-KILL", "redis-server"])


def server_of(lab, name):
    return lab.node(name).output(["pgrep", "redis-server"])


def watches(lab, name):
    return set(lab.node(name).run(["pgrep", "redis-watch"], check=False).stdout.split())


def fill(lab, shape, name):
    """The server has no room for another client from now on, nor has its next redis-watch."""
    assert shape.query(name, "CONFIG", "SET", "maxclients", "40") == "OK"
    filler = lab.client.popen(["python3", "-c", FILL, lab.node(name).address, PORT], stdout=-1, text=True)
    assert filler.stdout.readline() == "full\n"
    old = watches(lab, name)
    lab.node(name).run(["kill", "-KILL", *old], check=False)  # one may be its child, for a moment
    lab.wait(lambda: watches(lab, name) - old, 60, "there is another redis-watch")
    return filler


def test_what_a_replica_of_priority_0_confirmed_is_kept(pytestconfig):
    with new_lab(pytestconfig, "zero") as lab:
        shape = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        primary = write_confirmed(lab, shape, "first")
        other = next(name for name in ("n1", "n2") if name != primary)
        lab.node(other).drop(PORT)
        said = lab.client.run(["redis-cli", "-h", lab.node(primary).address, "-p", PORT],
                              input="SET kept here\nWAIT 1 5000\n").stdout
        assert said.split() == ["OK", "1"]
        crash(lab, primary)
        lab.clear()
        heir = lab.wait(shape.writable, 60, "somebody takes writes")
        assert heir != "n3"
        assert shape.query(heir, "GET", "kept") == "here"


def test_a_replica_that_a_failed_copy_has_emptied_does_not_lead(pytestconfig):
    """Its copy finds a folder in the place of dump.rdb. Redis 7.0 has dropped its data by then; later ones keep them."""
    with new_lab(pytestconfig, "empty") as lab:
        shape = Layout(lab, 3, more="repl-backlog-size 16kb\nrepl-diskless-sync-delay 0\n",
                      own={"n3": "replica-priority 0\n"})
        primary = write_confirmed(lab, shape, "kept")
        other = next(name for name in ("n1", "n2") if name != primary)

        def epoch():
            return lab.node(other).output(f"crm_attribute --query --quiet --name redis-epoch --node {other} --default 0")

        def copies():
            return int(re.search(r"sync_full:(\d+)", shape.query(primary, "INFO", "stats"))[1])
        lab.wait(lambda: epoch() != "0", 60, "the epoch of its data is in the CIB")
        before = copies()
        lab.node(other).run("rm /var/lib/redis/dump.rdb && mkdir /var/lib/redis/dump.rdb")
        lab.node(other).drop(PORT)
        shape.query(primary, "CLIENT", "KILL", "TYPE", "replica")
        lab.wait(lambda: shape.linked(primary) == 1, 60, "n3 is linked again")
        for _ in range(5):  # more than the backlog holds
            assert shape.query(primary, "SET", "large", "x" * 50000) == "OK"
        lab.clear()
        lab.wait(lambda: copies() >= before + 2, 60, "a copy has failed")
        lab.wait(lambda: shape.query(other, "DBSIZE") != "0" or epoch() == "0", 60, "without keys its data are of no epoch")
        lab.node(primary).power_off()
        lab.node(other).run("rmdir /var/lib/redis/dump.rdb")
        assert lab.wait(shape.writable, 90, "somebody takes writes") == other
        assert shape.query(other, "GET", "confirmed") == "kept"


def test_a_primary_that_is_full_of_clients_goes_on_beside_a_new_watch(pytestconfig):
    with new_lab(pytestconfig, "full") as lab:
        shape = Layout(lab, 3)
        primary = write_confirmed(lab, shape, "first")
        server = server_of(lab, primary)
        writer = lab.client.popen(["redis-cli", "-h", lab.node(primary).address, "-p", PORT], stdin=-1, stdout=-1, text=True)

        def write():
            writer.stdin.write("SET last written\n")
            writer.stdin.flush()
            return writer.stdout.readline()

        assert write() == "OK\n"
        filler = fill(lab, shape, primary)
        log = "/run/redis-ha/redis/redis/watch.log"
        lab.wait(lambda: "max number of clients" in lab.node(primary).read(log), 30, "the new redis-watch was refused")
        for _ in range(200):
            assert write() == "OK\n"
        filler.kill()
        lab.wait(lambda: shape.writable() == primary, 30, "it has room again")
        assert server_of(lab, primary) == server
        writer.kill()


def test_a_replica_that_is_full_of_clients_holds_nobody_up(pytestconfig):
    with new_lab(pytestconfig, "refuses") as lab:
        shape = Layout(lab, 3)
        primary = write_confirmed(lab, shape, "first")
        full, other = (name for name in shape.servers if name != primary)
        filler = fill(lab, shape, full)
        crash(lab, primary)
        heir = lab.wait(shape.writable, 60, "somebody takes writes")
        assert heir in (primary, other)
        assert shape.query(heir, "GET", "confirmed") == "first"
        filler.kill()


def test_a_server_of_priority_0_leads_for_an_operator_alone(pytestconfig):
    """The other one is lost for good. n3 has no Redis."""
    with new_lab(pytestconfig, "alone") as lab:
        shape = Layout(lab, 2, own={"n2": "replica-priority 0\n"})
        assert write_confirmed(lab, shape, "first") == "n1"
        lab.node("n1").power_off()
        n2 = lab.node("n2")
        lab.wait(lambda: "redis-ha force-promote n2" in n2.run("redis-ha", check=False).stdout, 60, "redis-ha names it")
        assert not shape.writable()
        code, output, given_up = confirm_all(n2, "redis-ha force-promote n2")
        assert (code, given_up) == (0, ["n1"]), output
        assert shape.writable() == "n2" and shape.query("n2", "GET", "confirmed") == "first"


def test_one_that_hands_on_to_nobody_says_so_and_leads_for_an_operator(pytestconfig):
    """n3 has priority 0 and the newest data. The server that is to get them cannot link."""
    with new_lab(pytestconfig, "mute") as lab:
        shape = Layout(lab, 3, own={"n3": "replica-priority 0\n"})
        primary = write_confirmed(lab, shape, "first")
        n3 = lab.node("n3")
        lab.node(next(name for name in ("n1", "n2") if name != primary)).drop(PORT)
        assert shape.query(primary, "SET", "kept", "here") == "OK"
        lab.wait(lambda: shape.query("n3", "GET", "kept") == "here", 30, "n3 has it")
        lab.node(primary).power_off()
        lab.wait(lambda: "redis-ha force-promote n3" in n3.run("redis-ha", check=False).stdout, 60, "redis-ha names it")
        said = n3.run("redis-ha", check=False).stdout
        assert "n3 is the primary" in said and "min-replicas-to-write" not in said, said

        n3.run("crm_resource --refresh --resource redis --node n3")  # Pacemaker takes it for promoted then
        old = watches(lab, "n3")
        n3.run(["kill", "-KILL", *old], check=False)
        lab.wait(lambda: watches(lab, "n3") - old, 60, "there is another redis-watch")
        lab.wait(lambda: "redis-ha force-promote n3" in n3.run("redis-ha", check=False).stdout, 60, "it says so again")
        assert not shape.writable()

        code, output, given_up = confirm_all(n3, "redis-ha force-promote n3")
        assert (code, given_up) == (0, [primary]), output
        assert shape.writable() == "n3" and shape.query("n3", "GET", "kept") == "here"

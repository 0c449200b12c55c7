# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy and the floating address, as many clients see them.

     client: visitors (a new connection for each write), guests (one that lasts), a reader
        |
     floating address -> HAProxy -> the primary, or a replica for reads
"""

import pytest

from .example import HAPROXY_LOG, WRITES
from .test_client_disconnect import PassiveClients

NODES = ("n1", "n2", "n3")
GUESTS = 20


@pytest.fixture
def patient(cluster):
    with cluster.relaxed_haproxy_checks():
        yield cluster


def test_answers_under_way_arrive_when_the_address_moves(patient, report_figure):
    """By hand, and because its node goes to standby. The primary stays where it is."""
    primary = patient.wait_healthy()
    first, second = [name for name in NODES if name != primary]
    patient.move_vip_to(first)
    with patient.visits(guests=GUESTS) as clients:
        clients.wait_served()
        patient.move_vip_to(second)
        clients.wait_served()
        patient.pcs("node", "standby", second)
        patient.wait(lambda: patient.vip_node() not in (None, second), 60, f"the address leaves {second}")
        clients.wait_served()
        told = clients.finish()
    patient.pcs("node", "unstandby", second)
    report_figure(f"two planned moves of the floating address, {GUESTS} lasting connections: {told['guests']};"
         f" new connections: {told['visitors']}")
    # Without `transparent` in haproxy.cfg each move costs one connection in twenty an answer.
    assert told["guests"].get("lost", 0) <= 1
    assert patient.wait_healthy() == primary


def test_clients_that_only_wait_hear_that_the_address_has_moved(cluster):
    """The primary stays, and so does the HAProxy that they are connected to."""
    cluster.wait_healthy()
    old = cluster.vip_node()
    cluster.wait(lambda: "Whether" not in cluster.node(old).output("redis-ha"), 90, "the nodes know the clients' way")
    listeners = PassiveClients(cluster.lab, cluster.example.vip, cluster.example.password, WRITES)
    cluster.move_vip_to(next(name for name in NODES if name != old))
    cluster.wait(lambda: not listeners.still_connected(), 10, "all have heard")


def test_a_client_gets_the_answer_of_a_long_script(cluster):
    primary = cluster.wait_healthy()
    # 5 to 6 s on any machine. Sentinel has a script killed that has not written yet.
    script = ("redis.call('SET', 'written', 1) local last = redis.call('TIME')[1] + 5"
              " repeat for i = 1, 1e6 do end until tonumber(redis.call('TIME')[1]) > last return 'done'")
    place, before = cluster.vip_node(), cluster.log_lines_by_node(HAPROXY_LOG, "haproxy-status=degraded")
    assert cluster.via_vip("EVAL", script, 0) == "done"
    assert (cluster.wait_healthy(), cluster.vip_node()) == (primary, place)
    assert cluster.log_lines_by_node(HAPROXY_LOG, "haproxy-status=degraded") == before, "that could move the address"


def test_a_replica_that_was_cut_off_is_read_no_more(cluster, report_figure):
    """The HAProxy on the replica's node still reaches the replica. Writes go through the HAProxy of another node."""
    primary = cluster.wait_healthy()
    lonely = next(name for name in NODES if name != primary)
    with cluster.visits(writes=cluster.node(primary).address, reads=cluster.node(lonely).address) as clients:
        clients.wait_served()
        cluster.node(lonely).drop(cluster.redis_port)
        cluster.wait(lambda: clients.report()["reader"].get("cut", 0) > 0, 60, "the reader is sent away")
        cluster.lab.clear()
        clients.wait_served()
        told = clients.finish()
    report_figure(f"reads from a replica that was cut off: {told['oldest_read_s']:.1f} s old at most (documented: 6 s)")
    cluster.wait_healthy()


def test_reads_go_to_replicas(cluster):
    primary = cluster.wait_healthy()
    cluster.via_vip("SET", "read-me", "here")

    replicas = {cluster.run_id(name) for name in ("n1", "n2", "n3") if name != primary}
    # A new connection each time, so that every server HAProxy chooses from has its turn.
    cluster.wait(lambda: {cluster.run_id_behind(cluster.reads_port) for _ in range(12)} == replicas, 60,
                 "HAProxy has found that both replicas are linked, and asks them only")

# SPDX-License-Identifier: GPL-2.0-or-later
"""After an outage of all servers, a majority of them waits for the others only for `startup_wait`.

The tests first see the wait that `setup` has configured, and then shorten it by a reload.
"""

import re
import time

import documents
import pytest

from cluster.helpers.broken_links import dropping
from cluster.helpers.data_files import DATA, aof_rewrite_flags
from cluster.helpers.example import EPOCHS
from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import Layout, write_confirmed
from cluster.helpers.outages import NODES, grow_to, save, save_in_background, wait_aof_persisted
from cluster.helpers.site_outage import rejoin

WAITING = "newest-data-unavailable"
CONF = "/etc/redis/redis.conf"
RESTART_S = 20  # The monitor has replaced redis-watch by then.
SET_ASIDE = f"{DATA}/before-epoch-*"


@pytest.fixture
def primary(cluster):
    """The node of the primary. All servers have the key `kept`."""
    name = cluster.wait_healthy()
    cluster.via_vip_retrying("SET", "kept", "by all")
    cluster.via_vip("DEL", "late", "resumed")
    cluster.wait_replicated()
    yield name
    set_wait(cluster, 300)
    for node in cluster.lab.nodes_on():
        node.run(f"rm -rf {SET_ASIDE}")


def set_wait(cluster, seconds):
    (command,) = documents.commands("docs/guarantees.md", "If a node does not return")
    cluster.lab.nodes_on()[0].run(command.replace("-v 300", f"-v {seconds}"), timeout=90)


def restart_without(lab, *absent):
    """Powers all nodes off, and all but the absent ones on again. Returns the names of those."""
    for node in lab.nodes_on():
        node.power_off()
    present = [node.name for node in lab.nodes if node.name not in absent]
    for name in present:
        lab.node(name).power_on()
    lab.wait_online(present)
    return present


def wait_text(cluster, name, pattern):
    """Waits until the status explains the wait with that pattern, and returns the match."""

    def search():
        return re.search(
            pattern, "".join(one["text"] for one in report(cluster, name)["findings"] if one["id"] == WAITING)
        )

    return cluster.wait(search, 90, f"the status on {name} has '{pattern}'", every=1)


def seconds_left(cluster, name):
    return int(wait_text(cluster, name, r"In (\d+) s, startup_wait ends")[1])


def resume(cluster, absent):
    """Shortens the wait, and returns the new primary once it has announced the possible loss."""
    set_wait(cluster, 5)
    new = cluster.wait_promoted_elsewhere(absent, 60)
    assert cluster.via_vip_retrying("SET", "resumed", "yes") == "OK"
    assert cluster.via_vip("GET", "kept") == "by all"
    assert "promotion-unproven" in finding_ids(cluster, new)
    # An earlier test may have left such a promotion too.
    assert re.search(r"^redis_ha_unproven_promotions\S+ [1-9]", cluster.node(new).output("redis-ha metrics"), re.M)
    last = report(cluster, new, "history")["promotions"][0]
    assert (last["to"], last["why"], last["proven"]) == (new, "started", False) and last["lost_bytes"] != 0
    return new


def bring_back(cluster, name):
    cluster.node(name).power_on()
    cluster.lab.wait_online()
    return cluster.wait_healthy()


def read_set_aside(node, key, appendonly):
    """Returns the value of a key in the files that were set aside."""
    return node.output(
        f"cd $(mktemp -d) && cp -r {SET_ASIDE}/. . || exit\n"
        f"redis-server --port 0 --unixsocket $PWD/socket --appendonly {appendonly} --daemonize yes >/dev/null\n"
        "until redis-cli -s socket PING 2>&1 | grep -q PONG; do :; done\n"
        f"redis-cli -s socket GET {key}; redis-cli -s socket SHUTDOWN NOSAVE"
    )


@pytest.mark.release
def test_a_replica_does_not_boot(unfenced, primary):
    absent, other = unfenced.replicas()
    for name in (absent, other, primary):
        save(unfenced, name)
    restart_without(unfenced.lab, absent)
    first = seconds_left(unfenced, other)
    unfenced.wait(lambda: seconds_left(unfenced, other) < first <= 300, 30, "the status counts down")
    assert unfenced.promoted() is None
    processes = [unfenced.run_id(name) for name in (primary, other)]
    resume(unfenced, absent)
    assert [unfenced.run_id(name) for name in (primary, other)] == processes
    bring_back(unfenced, absent)
    assert "before-epoch" not in unfenced.node(absent).output(["ls", DATA])


def test_the_last_primary_returns_with_a_newer_rdb_file(unfenced, primary):
    """It has missed two promotions, and at first a file is in the way of the directory."""
    for name in unfenced.replicas():
        save(unfenced, name)
    unfenced.via_vip("SET", "late", "only here")
    save_in_background(unfenced, primary)
    present = restart_without(unfenced.lab, primary)
    seconds_left(unfenced, present[0])
    new = resume(unfenced, primary)
    present.remove(new)
    unfenced.wait(lambda: unfenced.redis(present[0], "GET", "resumed") == "yes", 60, "the replica has caught up")
    unfenced.kill_redis(new)
    unfenced.wait_promoted_elsewhere(new)
    epoch = unfenced.node(new).output(f"grep -aoP '^resumption epoch=\\K\\d+' {EPOCHS} | sort -n | tail -1")

    node = unfenced.node(primary)
    unfenced.pcs("node", "standby", primary)
    node.power_on()
    unfenced.lab.wait_online()
    node.run(["touch", f"{DATA}/before-epoch-{epoch}"])
    unfenced.pcs("node", "unstandby", primary)
    unfenced.wait(
        lambda: "cannot set the data files aside" in str(report(unfenced, new)), 90, "the status says why", every=1
    )
    assert unfenced.redis(primary, "GET", "late") == "only here"
    node.run(f"rm {SET_ASIDE}")

    assert f"before-epoch-{epoch}" in wait_finding(unfenced, new, "files-set-aside", on=primary)["text"]
    unfenced.wait_healthy()
    assert unfenced.redis(primary, "GET", "late") == ""
    assert read_set_aside(node, "late", "no") == "only here"


def test_the_last_primary_returns_with_an_aof(unfenced, persistence, primary):
    persistence("AOF")
    wait_aof_persisted(unfenced, NODES)
    present = restart_without(unfenced.lab, primary)
    seconds_left(unfenced, present[0])
    resume(unfenced, primary)
    unfenced.via_vip("SET", "kept", "overwritten")
    bring_back(unfenced, primary)
    unfenced.wait(lambda: aof_rewrite_flags(unfenced, primary) == {"0"}, 60, "the new AOF has replaced the old one")
    assert read_set_aside(unfenced.node(primary), "kept", "yes") == "by all"


def test_replicas_that_were_in_standby_are_not_promoted(unfenced, primary):
    replicas = unfenced.replicas()
    unfenced.pcs("node", "standby", *replicas, "--wait=60")
    assert unfenced.via_vip_retrying("SET", "kept", "by one") == "OK"
    for name in replicas:
        unfenced.wait(
            lambda name=name: "redis-disconnected" in unfenced.node(name).read("/var/lib/pacemaker/cib/cib.xml"),
            60,
            f"the CIB of {name} names the disconnected servers",
        )
    save_in_background(unfenced, primary)
    restart_without(unfenced.lab, primary)
    set_wait(unfenced, 1)
    unfenced.pcs("node", "unstandby", *replicas)
    for name in replicas:
        wait_text(unfenced, name, "was disconnected before the outage")
    assert bring_back(unfenced, primary) == primary
    assert unfenced.via_vip_retrying("GET", "kept") == "by one"


def test_empty_servers_are_not_promoted(unfenced, primary):
    save(unfenced, primary)
    for name in unfenced.replicas():
        unfenced.redis(name, "CONFIG", "SET", "save", "")
        unfenced.node(name).run(f"rm -f {DATA}/dump.rdb")
    present = restart_without(unfenced.lab, primary)
    set_wait(unfenced, 1)
    wait_text(unfenced, present[0], "the best server here is empty")
    assert bring_back(unfenced, primary) == primary
    assert unfenced.via_vip_retrying("GET", "kept") == "by all"


def test_a_loading_server_is_awaited(unfenced, primary):
    set_wait(unfenced, 1)
    replicas, node = unfenced.replicas(), unfenced.node(primary)
    for name in replicas:
        save(unfenced, name)
    grow_to(unfenced, 20000)
    save_in_background(unfenced, primary)
    node.run(f"printf 'key-load-delay 10000\\nloading-process-events-interval-bytes 1024\\n' >>{CONF}")
    unfenced.pcs("resource", "meta", "redis-clone", "is-managed=false", "target-role=Stopped")
    restart_without(unfenced.lab)
    unfenced.pcs("resource", "meta", "redis-clone", "is-managed=", "target-role=")
    wait_text(unfenced, replicas[0], "a server is still loading")
    node.run(f"sed -i '/^key-load-delay/,$d' {CONF}")
    unfenced.redis(primary, "CONFIG", "SET", "key-load-delay", "0")
    assert unfenced.wait_healthy() == primary
    assert unfenced.via_vip_retrying("GET", "key20000") == "20000"
    unfenced.discard_after_test()


def test_required_fencing_is_awaited(cluster, primary):
    """Even with requires=quorum, Pacemaker starts nothing until it has fenced a node that it has never seen."""
    set_wait(cluster, 1)
    cluster.lab.set_fencing(fails=True)
    for name in NODES:
        save(cluster, name)
    present = restart_without(cluster.lab, primary)
    wait_finding(cluster, present[0], "fencing-failed", on=primary)
    assert report(cluster, present[0])["primary"] is None
    cluster.pcs("stonith", "confirm", primary, "--force")
    resume(cluster, primary)
    bring_back(cluster, primary)
    cluster.lab.set_fencing()


def test_three_of_five_servers_resume_after_an_orderly_stop(pytestconfig):
    with new_lab(pytestconfig, "startup-wait", nodes=5) as lab:
        layout = Layout(lab, 5, more="save 3600 1\n")
        old = write_confirmed(lab, layout, "by all")
        lab.node(old).run(
            "pcs resource disable redis --wait=60 && pcs resource update redis startup_wait=10", timeout=90
        )
        absent = [old, next(name for name in layout.servers if name != old)]
        for name in absent:
            lab.node(name).power_off()
        present = lab.nodes_on()[0]
        lab.wait(lambda: len(present.online()) == 3 and present.dc() not in (None, *absent), 90, "three nodes are left")
        present.run("pcs resource enable redis")
        new = lab.wait(layout.writable, 120, "a server accepts writes")
        assert layout.query(new, "GET", "confirmed") == "by all"
        for name in absent:
            lab.node(name).power_on()
        lab.wait(lambda: layout.linked(new) == 4, 120, "the latecomers replicate")


def test_the_last_primary_returns_with_newer_data_in_memory(unfenced, primary):
    """The replicas and the switch lose power. The primary's server keeps running."""
    replicas = unfenced.replicas()
    for name in NODES:
        save(unfenced, name)
    unfenced.via_vip("SET", "late", "not saved")
    unfenced.wait_replicated()
    for name in replicas:
        unfenced.node(name).power_off()
    unfenced.node(primary).cut()
    for name in replicas:
        unfenced.node(name).power_on()
    seconds_left(unfenced, replicas[0])
    unfenced.node(replicas[0]).run(
        "redis-ha prepare-reload redis; crm_resource -r redis -p startup_wait -v 5", timeout=90
    )
    unfenced.wait(lambda: unfenced.via_vip("SET", "resumed", "yes") == "OK", 90, "the majority has resumed")
    assert unfenced.redis(primary, "GET", "late") == "not saved"
    unfenced.lab.heal()
    wait_finding(unfenced, unfenced.wait_healthy(), "files-set-aside", on=primary)
    assert read_set_aside(unfenced.node(primary), "late", "no") == "not saved"


def restart_with_slow_load(cluster, name):
    """The server responds about every two seconds, which is longer than down_after."""
    cluster.node(name).run(f"printf 'key-load-delay 10000\\nloading-process-events-interval-bytes 2048\\n' >>{CONF}")
    cluster.pcs("resource", "meta", "redis-clone", "is-managed=false", "target-role=Stopped")
    restart_without(cluster.lab)
    cluster.pcs("resource", "meta", "redis-clone", "is-managed=", "target-role=")


def end_slow_load(cluster, name):
    """The cluster would otherwise need minutes to become healthy."""
    cluster.redis(name, "CONFIG", "SET", "key-load-delay", "0")


def kill_daemon(cluster, name):
    cluster.signal(name, "redis-watch")


def stall_server(cluster, name):
    """A slow disk has the same effect."""
    pid = cluster.pid(name)
    cluster.node(name).run(f"kill -STOP {pid}; sleep 6; kill -CONT {pid}", check=False)


@pytest.mark.parametrize("fault", [kill_daemon, stall_server])
def test_a_loading_server_is_awaited_despite(unfenced, primary, fault):
    """The loading replica has the newest file."""
    unfenced.discard_after_test()
    set_wait(unfenced, 1)
    loading, other = unfenced.replicas()
    for name in (primary, other):
        save(unfenced, name)
    grow_to(unfenced, 20000)
    save(unfenced, loading)
    restart_with_slow_load(unfenced, loading)
    wait_text(unfenced, other, "a server is still loading")
    fault(unfenced, loading)
    time.sleep(RESTART_S)
    assert unfenced.promoted() is None
    end_slow_load(unfenced, loading)


def test_the_loading_last_primary_is_awaited_without_its_daemon(unfenced, primary):
    """It has the newest file. The monitor restarts its daemon after 5 s instead of 3 s, and it misses a probe."""
    unfenced.discard_after_test()
    set_wait(unfenced, 1)
    replicas = unfenced.replicas()
    for name in replicas:
        save(unfenced, name)
    grow_to(unfenced, 20000)
    save(unfenced, primary)
    restart_with_slow_load(unfenced, primary)
    wait_text(unfenced, replicas[0], "loading")
    time.sleep(3)
    assert unfenced.promoted() is None
    unfenced.signal(primary, "pacemaker-execd", "STOP")
    kill_daemon(unfenced, primary)
    time.sleep(3.2)
    with dropping(unfenced.node(primary), input=f"tcp dport {unfenced.redis_port} tcp flags syn"):
        time.sleep(0.5)
    time.sleep(1.3)
    unfenced.signal(primary, "pacemaker-execd", "CONT")
    time.sleep(10)
    assert unfenced.promoted() is None
    end_slow_load(unfenced, primary)


def test_a_late_node_that_starts_no_server_is_not_awaited_by_its_host_name(cluster, primary):
    cluster.discard_after_test()
    cluster.pcs("property", "set", "stonith-action=off")
    for node in cluster.lab.nodes:
        save(cluster, node.name)
        for name in cluster.names:
            node.run(f"sed -i 's/ring0_addr: {cluster.host_of(name)}$/ring0_addr: {name}/' /etc/corosync/corosync.conf")
    cluster.node(primary).run(f"echo no-such-directive 1 >>{CONF}")
    seconds_left(cluster, restart_without(cluster.lab, primary)[0])
    rejoin(cluster, cluster.node(primary))
    cluster.lab.wait_online(cluster.names)
    resume(cluster, primary)
    cluster.node(primary).run(f"sed -i /no-such-directive/d {CONF}")
    cluster.pcs("resource", "cleanup", "redis")


def test_a_loading_server_that_dies_with_its_daemon_is_not_awaited(unfenced, primary):
    unfenced.discard_after_test()
    set_wait(unfenced, 1)
    loading, other = unfenced.replicas()
    grow_to(unfenced, 20000)
    for name in NODES:
        save(unfenced, name)
    restart_with_slow_load(unfenced, loading)
    wait_text(unfenced, other, "a server is still loading")
    node = unfenced.node(loading)
    node.run(f"echo 'no-such-directive yes' >>{CONF}")
    node.run(["kill", "-9", *map(str, unfenced.processes(loading, "redis-watch")), str(unfenced.pid(loading))])
    unfenced.wait(lambda: unfenced.via_vip("SET", "resumed", "yes") == "OK", 45, "the majority has resumed")
    node.run(f"sed -i /no-such-directive/d {CONF}")  # Fencing will boot the node.
    node.power_off()

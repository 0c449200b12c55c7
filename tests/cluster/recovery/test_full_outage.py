# SPDX-License-Identifier: GPL-2.0-or-later
"""Recovery after all nodes were off. The nodes fail one after another, with writes in between, and return in another
order. Only the newest data may be promoted, with an RDB file, with an AOF, and without persistence (where the service
returns empty). If the newest data never return or cannot be identified, the operator runs `redis-ha force-promote`.
test_guarantees.py covers the time during which the newest data is missing.

        n1 --- n2 --- n3      powered off and on one by one; fencing is off
"""

import random
import re
import time

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.outages import force_promote, power_off_in_turn, start_with_different_origins, wait_reason
from cluster.helpers.status_screen import read_screen
from cluster.helpers.terminal import GIVE_UP, Terminal

pytestmark = pytest.mark.profiles("standard")

COROSYNC_CONF = "/etc/corosync/corosync.conf"


@pytest.fixture
def order():
    """Returns a random order in which the nodes boot."""
    names = random.sample(("n1", "n2", "n3"), 3)
    print(f"boot order: {names}")
    return names


def boot_and_read(cluster, order):
    for name in order:
        cluster.node(name).power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    return cluster.via_vip("GET", "newest")


def test_a_server_that_systemd_starts_at_boot_accepts_no_writes(cluster, observed):
    """Configuration management has enabled its unit again. The observer's clients write throughout."""
    old = cluster.wait_healthy()
    cluster.node(old).run("systemctl unmask redis-server && systemctl enable redis-server")
    try:
        cluster.node(old).power_off()
        cluster.wait_promoted_elsewhere(old)
        booted = time.monotonic()
        cluster.node(old).power_on()
        cluster.wait_healthy()
    finally:
        cluster.node(old).run(["systemctl", "disable", "redis-server"])
    verdict = observed.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert "replica" in observed.states(old, booted) and "primary" not in observed.states(old, booted)


@pytest.mark.parametrize("kind, kept", [("AOF", True), ("neither", False)])
def test_recovery_with_other_persistence_modes(unfenced, persistence, order, kind, kept):
    persistence(kind)
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"), save=False)
    assert boot_and_read(unfenced, order) == (newest if kept else "")


@pytest.mark.parametrize("kind, give_up", [("RDB", ["n1"]), ("AOF", ["n1", "n2"])])
def test_a_node_that_never_returns_is_given_up(unfenced, persistence, kind, give_up):
    """n1 was the last primary. An AOF records no position, so the operator must also choose between the others."""
    persistence(kind)
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"), save=kind == "RDB")
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    wait_reason(unfenced, "n3", "start n1, or if it is lost, run redis-ha force-promote n3.")
    refused = force_promote(unfenced, "n3", "n3")
    assert refused.returncode == 1 and "Nothing was changed" in refused.stderr, refused
    assert unfenced.promoted() is None

    done = force_promote(unfenced, "n3", *give_up)
    assert done.returncode == 0 and "Clients can write" in done.stdout, done
    assert unfenced.promoted() == "n3"
    assert unfenced.via_vip_retrying("GET", "newest") == newest
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_the_last_primary_is_replaced_by_an_empty_machine(unfenced, persistence, kind):
    persistence(kind)
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3"), save=kind == "RDB")
    unfenced.node("n1").run("rm -rf /var/lib/redis-ha /var/lib/redis/*")
    unfenced.node("n1").power_off()
    for node in unfenced.lab.nodes:
        node.power_on()
    if kind == "AOF":
        wait_reason(unfenced, "n1", "choose the data to keep with redis-ha force-promote NODE.")
        done = force_promote(unfenced, "n3", "n2", run_on="n1")
        assert done.returncode == 0, done
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def test_a_server_that_loses_its_data_during_the_confirmation_is_not_promoted(unfenced):
    start_with_different_origins(unfenced)
    with Terminal(unfenced.node("n1"), "redis-ha force-promote n2", timeout=240) as terminal:
        assert terminal.expect(GIVE_UP)
        unfenced.node("n2").run("rm /var/lib/redis/*.rdb")
        unfenced.kill_redis("n2")
        unfenced.wait(lambda: unfenced.redis("n2", "DBSIZE") == "0", 90, "n2 has restarted without data")
        unfenced.wait(
            lambda: re.search(r"^. n2 +waiting +0 ", read_screen(unfenced.node("n1")), re.M),
            60,
            "redis-watch on n2 has reported that",
        )
        terminal.type("n1\nn3")
        assert terminal.wait() == 1 and "has less data than shown" in terminal.text
    assert force_promote(unfenced, "n3", "n1", "n2").returncode == 0
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "origin") == "n3"


def test_a_node_that_was_removed_from_the_cluster_is_no_longer_awaited(unfenced):
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    remaining = [unfenced.node("n2"), unfenced.node("n3")]
    for node in remaining:
        node.power_on()
    wait_reason(unfenced, "n2", "start n1,")
    original = remaining[0].read(COROSYNC_CONF)
    for node in remaining:
        node.write(COROSYNC_CONF, re.sub(r"    node \{\n        name: n1\n.*?\}\n", "", original, flags=re.S))
    remaining[0].run("corosync-cfgtool -R && crm_node --force --remove n1")
    assert unfenced.wait_promoted_elsewhere("n1", 60) == "n3"
    assert unfenced.via_vip_retrying("GET", "newest") == newest

    for node in remaining:
        node.write(COROSYNC_CONF, original)
    remaining[0].run("corosync-cfgtool -R")
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()
    unfenced.wait_healthy()


def test_a_failed_promotion_restarts_no_server(unfenced):
    """An operator raises a promotion score by hand. Pacemaker promotes n3 while n1, which has newer data, is off."""
    unfenced.move_primary_to("n1")
    newest = power_off_in_turn(unfenced, ("n2", "n3", "n1"))
    for name in ("n2", "n3"):
        unfenced.node(name).power_on()
    wait_reason(unfenced, "n3", "start n1,")
    process = unfenced.info("n3", "server")["process_id"]
    node = unfenced.node("n3")

    def set_score_until_logged(score, message):
        """This is repeated, because redis-watch may overwrite the score at the same moment."""
        node.run(["crm_attribute", "--promotion=redis", "--lifetime=reboot", f"--update={score}"])
        return message.lower() in node.read("/var/log/pacemaker/pacemaker.log").lower()  # Pacemaker 3 has capitals.

    for score, message in (
        ("5000", "Result of promote operation for redis on n3: error"),
        ("-INFINITY", "Result of demote operation for redis on n3: ok"),
    ):
        unfenced.wait(lambda step=(score, message): set_score_until_logged(*step), 90, message)
    assert unfenced.info("n3", "server")["process_id"] == process
    unfenced.node("n1").power_on()
    unfenced.lab.wait_online()
    unfenced.pcs("resource", "cleanup")
    unfenced.wait_healthy()
    assert unfenced.via_vip_retrying("GET", "newest") == newest


def test_a_node_that_may_accept_writes_cannot_be_given_up(cluster):
    """Pacemaker cannot fence n1, and starts nothing until an operator has confirmed that it is off."""
    cluster.move_primary_to("n1")
    cluster.pcs("stonith", "disable", "fence-lab")
    for name in ("n2", "n3", "n1"):
        cluster.node(name).power_off()
    for name in ("n2", "n3"):
        cluster.node(name).power_on()
    cluster.lab.wait_online(["n2", "n3"])
    cluster.wait(
        lambda: "pcs stonith confirm n1" in force_promote(cluster, "n2", "n1").stderr,
        60,
        "force-promote prints the remedy",
    )
    cluster.pcs("stonith", "confirm", "n1", "--force")
    wait_reason(cluster, "n2", "start n1,")
    done = force_promote(cluster, "n2", "n1", "n3")  # Either of the two may have saved last.
    assert done.returncode == 0, done
    cluster.node("n1").power_on()
    cluster.lab.wait_online()
    cluster.pcs("stonith", "enable", "fence-lab")


def epochs(cluster):
    """Returns the epochs of all promotions that redis-watch has logged on any node."""
    logged = cluster.log_lines_by_node(WATCH_LOG, " is primary in epoch ")
    return {line.split()[-1] for lines in logged.values() for line in lines}


def test_forced_actions_of_crm_resource_cannot_bypass_the_election(cluster):
    def forced(name, action):
        done = cluster.node(name).run(
            ["crm_resource", "--resource", "redis", f"--force-{action}"], check=False, timeout=60
        )
        return done.returncode, done.stdout + done.stderr

    primary = cluster.wait_healthy()
    replica = cluster.replicas()[0]
    cluster.via_vip_retrying("SET", "forced", "kept")
    code, output = forced(replica, "promote")
    assert code and f"{primary} is primary" in output
    assert cluster.wait_healthy() == primary
    before = epochs(cluster)
    assert forced(primary, "demote")[0] == 0
    cluster.wait(lambda: epochs(cluster) - before, 60, "Pacemaker has promoted a server again")
    assert forced(cluster.wait_healthy(), "stop")[0] == 0
    cluster.wait_healthy()
    assert cluster.via_vip_retrying("GET", "forced") == "kept"

    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    assert forced(replica, "start")[0] == 0
    assert cluster.info(replica)["role"] == "slave"
    assert forced(replica, "stop")[0] == 0
    cluster.pcs("resource", "enable", "redis-clone")

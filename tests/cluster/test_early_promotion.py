# SPDX-License-Identifier: GPL-2.0-or-later
"""After a crash the chosen server leads before Pacemaker has carried the move out, if Pacemaker's scheduler has named it.

     n1, primary          n2                          n3                  Pacemaker's scheduler
        crashes
                          leads at once                                   stands still
                                                                          goes on: promote n2, or n3
                          stays, or hands over to n3
"""

import random
import re
import shlex
import time
from contextlib import contextmanager

from .example import WATCH_LOG

PREFERS = "pcs constraint location redis-clone rule id=prefers role=Promoted score=INFINITY '#uname' eq {}"
LEADS = "it leads at once"
SIMULATE = "/usr/sbin/crm_simulate"
QUIET_S = 6.0  # the watches ask the scheduler once two looks at the CIB agree, and rest after that


def change(cluster, command):
    cluster.lab.nodes_on()[0].run(shlex.split(command), timeout=90)


def wait_successor_scheduled(cluster):
    """Until each replica's watch has the scheduler's word for the cluster as it is. Name of the primary."""
    primary, seen = cluster.wait_healthy(), [None, 0.0]

    def quiet():
        head = cluster.node(primary).output(["cibadmin", "--query", "--no-children"])
        version = re.findall(r'(?:epoch|num_updates)="\d+"', head)
        if version != seen[0]:
            seen[:] = version, time.monotonic()
        return time.monotonic() > seen[1] + QUIET_S
    cluster.wait(quiet, 120, "the CIB does not change", every=0.5)
    return primary


@contextmanager
def scheduler_frozen(cluster):
    """On every node, since any may be the DC."""
    for signal in ("STOP", "CONT"):
        for node in cluster.lab.nodes_on():
            cluster.signal(node.name, "pacemaker-schedulerd", signal)
        if signal == "STOP":
            yield


def wait_early_promotion(cluster, old):
    """Name of the server that takes writes while Pacemaker still has the role on `old`."""
    def leader():
        return next((name for name in cluster.replicas() if name != old and cluster.info(name)["role"] == "master"), None)
    return cluster.wait(leader, 30, "a replica leads")


def test_writes_go_on_while_pacemakers_scheduler_stands_still(cluster, observed):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        observed.wait_writes_after(time.monotonic(), 30)
        assert cluster.promoted() == old
        new = wait_early_promotion(cluster, old)
    assert cluster.wait_promoted_elsewhere(old) == new
    assert cluster.wait_healthy() == new


@contextmanager
def scheduler_cannot_be_asked(cluster):
    for words in (["mv", SIMULATE, SIMULATE + ".aside"], ["mv", SIMULATE + ".aside", SIMULATE]):
        for node in cluster.lab.nodes_on():
            node.run(words)
        if words[-1] != SIMULATE:
            yield


def test_the_schedulers_word_holds_though_the_scores_have_changed(cluster, observed):
    """As they do in the same milliseconds: the lost primary's falls."""
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster), scheduler_cannot_be_asked(cluster):
        cluster.node(old).run(["crm_attribute", "--node", old, "--name", "master-redis", "--lifetime", "reboot",
                               "--update=-INFINITY"])
        cluster.kill_redis(old)
        wait_early_promotion(cluster, old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()


def test_who_leads_early_hands_over_to_whom_pacemaker_promotes(cluster, observed):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        other = next(node.name for node in cluster.lab.nodes if node.name not in (old, new))
        change(cluster, PREFERS.format(other))
    cluster.wait(lambda: cluster.promoted() == other, 60, f"{other} is promoted")
    assert cluster.wait_healthy() == other
    change(cluster, "pcs constraint delete prefers")


def test_who_leads_early_and_is_barred_since_steps_down(cluster, observed):
    """Pacemaker has nothing to demote, and promotes nobody beside it."""
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        change(cluster, f"pcs resource ban redis-clone {new} --promoted")
    cluster.wait(lambda: cluster.promoted() not in (None, old, new), 60, "another is promoted")
    change(cluster, f"pcs resource clear redis-clone {new}")
    cluster.wait_healthy()


def test_another_leads_where_a_rule_bars_the_chosen_one(cluster, observed):
    old = wait_successor_scheduled(cluster)
    best = min(name for name in cluster.replicas() if name != old)
    change(cluster, f"pcs resource ban redis-clone {best} --promoted")
    old = wait_successor_scheduled(cluster)
    cluster.kill_redis(old)
    cluster.wait(lambda: cluster.promoted() not in (None, old), 60, "another is promoted")
    assert cluster.promoted() != best
    change(cluster, f"pcs resource clear redis-clone {best}")
    cluster.wait_healthy()


def test_a_failure_that_pacemaker_remembers_restarts_no_new_primary(cluster, observed):
    """It counts again between a replica's last monitor and its promotion, if Pacemaker plans anew then."""
    old, flaky = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.kill_redis(flaky)
    cluster.wait(lambda: any(node == flaky for node, *_ in cluster.failures()), 30, "Pacemaker remembers it")
    cluster.wait_healthy()
    pid = cluster.pid(flaky)
    for target in (flaky, old) * 2:
        wait_successor_scheduled(cluster)
        cluster.node(old).run(["redis-ha", "switchover", target])
        assert cluster.wait_healthy() == target
    assert cluster.pid(flaky) == pid


def test_maintenance_mode_begins_before_the_role_has_followed(cluster, observed):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        change(cluster, "pcs property set maintenance-mode=true")
    observed.wait_writes_after(time.monotonic() + 5, 30)
    assert cluster.info(new)["role"] == "master"
    change(cluster, "pcs property set maintenance-mode=false")
    assert cluster.wait_promoted_elsewhere(old) == new


# What an operator does at the same time, and takes back.
CHANGES = {
    "nothing": ("true", "true"),
    "a preference": (PREFERS, "pcs constraint delete prefers"),
    "a ban": ("pcs resource ban redis-clone {} --promoted", "pcs resource clear redis-clone {}"),
    "standby": ("pcs node standby {}", "pcs node unstandby {}"),
    "maintenance mode": ("pcs property set maintenance-mode=true", "pcs property set maintenance-mode=false"),
}


def test_crashes_while_an_operator_changes_the_cluster(cluster, observed, pytestconfig, report_figure):
    """At random instants around each crash. Pacemaker's wishes hold in the end, and the role comes to rest."""
    for _ in range(pytestconfig.getoption("--events")):
        old, name = wait_successor_scheduled(cluster), random.choice(list(CHANGES))
        node, after = random.choice(cluster.lab.nodes).name, random.uniform(-2, 0.5)
        print(f"{name} of {node}, {after:.2f} s after the crash of {old}", flush=True)
        begun, undone = (command.format(node) for command in CHANGES[name])
        process = cluster.lab.node("n1").popen(["sh", "-c", f"sleep {max(after, 0):.2f}; {begun}"])
        time.sleep(max(-after, 0))
        cluster.kill_redis(old)
        process.wait(90)
        if name != "maintenance mode":
            cluster.wait(cluster.promoted, 60, "a server is promoted")
        change(cluster, undone)
        cluster.wait_healthy()
        cluster.cleanup()  # a server that crashes three times within ten minutes would stay down
    early = sum(len(told) for told in cluster.log_lines_by_node(WATCH_LOG, LEADS).values())
    report_figure(f"{early} crashes after which a server led before Pacemaker had moved the role")

# SPDX-License-Identifier: GPL-2.0-or-later
"""The status names a state file that cannot be used, and its remedy is run exactly as printed."""

import re

import pytest

from cluster.helpers.example import EPOCHS, WATCH_LOG
from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.outages import assert_serves, grow_to, start_empty
from cluster.helpers.synchronous_kit import wait_counted
from cluster.helpers.terminal import run_as_printed

pytestmark = pytest.mark.profiles("durable")

KEYS = 100
LATER = "redis-ha-epochs 3\nend\n"
RUNNING_ROLES = {"primary", "replica", "waits"}


@pytest.fixture
def filled(cluster):
    wait_counted(cluster)
    start_empty(cluster)
    grow_to(cluster, KEYS)
    return cluster


def follow_remedy(cluster, name, path, contents):
    finding = wait_finding(cluster, name, "state-file-unusable", on=name)
    assert path in finding["text"] and cluster.node(name).read(path) == contents
    cluster.node(name).run(["sh", "-ec", "\n".join(remedy_commands(finding))], timeout=60)
    assert cluster.node(name).read(f"{path}.unusable") == contents


def assert_recovers(cluster):
    assert_serves(cluster, KEYS)
    wait_counted(cluster)
    cluster.wait(lambda: cluster.node("n1").output("redis-ha"), 90, "the status is OK", every=1)


@pytest.mark.parametrize("file, contents", [("epochs", LATER), ("rejected-writes", "garbage")])
def test_a_node_boots_with_an_unusable_file(filled, file, contents):
    node, path = filled.node(filled.replicas()[0]), EPOCHS.replace("epochs", file)
    node.cluster_stop()
    node.write(path, contents, 0o600)
    node.cluster_start()
    follow_remedy(filled, node.name, path, contents)
    assert_recovers(filled)


def test_all_nodes_boot_with_damaged_epochs(filled):
    """No vote is left to prove a promotion, so the operator may have to choose the primary."""
    filled.discard_after_test()
    for node in filled.lab.nodes:
        node.power_off()
    for node in filled.lab.nodes:
        node.on_disk(EPOCHS).write_text("garbage")
        node.power_on()
    filled.lab.wait_online()
    for name in filled.names:
        follow_remedy(filled, name, EPOCHS, "garbage")
    filled.wait(
        lambda: {node["role"] for node in report(filled, "n1")["nodes"]} <= RUNNING_ROLES, 90, "all servers run"
    )

    def advice():
        status = report(filled, "n1")
        print(status["says"], [finding["id"] for finding in status["findings"]])
        remedies = "\n".join(finding["remedy"] or "" for finding in status["findings"])
        return status["primary"] or re.search(r"redis-ha force-promote .*", remedies)

    if not isinstance(found := filled.wait(advice, 90, "a primary or a remedy", every=2), str):
        print(run_as_printed(filled, [found[0]]))
    assert_recovers(filled)


def test_the_data_file_is_damaged_under_a_running_primary(filled):
    primary, path = filled.promoted(), EPOCHS.replace("epochs", "data")
    filled.node(primary).write(path, "garbage", 0o600)
    wait_finding(filled, primary, "state-file-unusable", on=primary)
    refusal = filled.node(primary).run("redis-ha restore /var/lib/redis/dump.rdb", input="restore\n", check=False)
    assert refusal.returncode == 1 and f"{path} is damaged" in refusal.stderr
    follow_remedy(filled, primary, path, "garbage")
    assert_recovers(filled)


def test_a_helper_that_cannot_start_is_explained(filled):
    name = filled.replicas()[0]
    filled.signal(name, "redis-watch", "STOP")
    filled.node(name).write(EPOCHS, "garbage", 0o600)
    filled.signal(name, "redis-watch")
    follow_remedy(filled, name, EPOCHS, "garbage")
    assert_recovers(filled)


def test_a_running_helper_writes_its_epochs_again(filled):
    primary = filled.promoted()
    filled.node(primary).write(EPOCHS, "garbage", 0o600)
    filled.wait(
        lambda: filled.via_vip("INCR", "counter") and filled.log_lines(primary, WATCH_LOG, f"{EPOCHS} is damaged"),
        60,
        "the helper has noticed",
    )
    assert "\ntimeline " in filled.node(primary).read(EPOCHS)
    assert_recovers(filled)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Partitions a cluster of two nodes from `redis-ha setup`, while a client writes to the primary.

client
  |
primary  -/-  replica       -/-: network partition
    \\         /
    fence device
"""

import time
from contextlib import contextmanager

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab, server_pids
from cluster.helpers.setup_cluster import TOKEN
from cluster.helpers.setup_steps import extend_setup, run_setup
from observer import Observer

RACE = "primary-may-lose-fence-race"
SLOW_FENCING_S = 10
# Unlike Node.cut(), this leaves the fence device reachable from both nodes.
PARTITION = """table ip race {{
    chain in {{ type filter hook input priority 0; ip saddr {0} drop; }}
    chain out {{ type filter hook output priority 0; ip daddr {0} drop; }}
}}"""


@pytest.fixture(scope="module")
def lab(pytestconfig):
    with new_lab(pytestconfig, "race", nodes=2, token=TOKEN) as lab:
        lab.created = run_setup(lab, "redis-ha setup --address 192.0.2.10/24 --profile standard >redis.sh")
        yield lab


def wait_ok(lab):
    """Returns the primary and the replica."""

    def primary():
        status = report(lab, "n1")
        return status["state"] == "ok" and status["replicas_linked"] == 1 and status["primary"]

    name = lab.wait(primary, 180, "the state is OK", every=0.5)
    return sorted(lab.nodes, key=lambda node: node.name != name)


@contextmanager
def writing_to(lab, primary, directory):
    password = directory / "password"
    password.write_text(f"{lab.created.password}\n")
    servers = {node.name: (node.address, REDIS) for node in lab.nodes}
    with Observer(lab.client, servers[primary.name], servers, password, patience=lab.patience) as observer:
        observer.wait_writes_after(0, 30)
        yield observer


def describe_writes(times, since, until):
    """Returns the periods in which writes were acknowledged, in seconds after `since`."""
    periods = []
    for moment in (moment - since for moment in times if since <= moment <= until):
        if not periods or moment - periods[-1][1] > 0.5:
            periods.append([moment, moment])
        periods[-1][1] = moment
    return ", ".join(f"{start:.1f} to {end:.1f} s" for start, end in periods)


@pytest.mark.parametrize("fencing_s", [0, SLOW_FENCING_S])
def test_primary_wins(lab, tmp_path, report_figure, fencing_s):
    """The replica is the DC, so without a delay it would start to fence first."""
    primary, replica = wait_ok(lab)
    if lab.dc() == primary.name:
        primary.run("crm_resource --wait && redis-ha switchover", timeout=120)
        primary, replica = wait_ok(lab)
    lab.set_fencing(delay=fencing_s)
    boots = {node.name: node.pid for node in lab.nodes}
    with writing_to(lab, primary, tmp_path) as observer:
        began = time.monotonic()
        replica.run("nft -f -", input=PARTITION.format(primary.address))
        lab.wait(lambda: any(node.pid != boots[node.name] for node in lab.nodes), 90, "a node is fenced")
        fenced = time.monotonic()
        assert primary.pid == boots[primary.name], "the primary was fenced"
        assert wait_ok(lab)[0].name == primary.name and primary.pid == boots[primary.name]
        verdict = observer.finish()
    report_figure(
        f"two nodes, fencing takes {fencing_s} s: the replica is off after {fenced - began:.1f} s, and writes "
        f"were accepted from {describe_writes(verdict.times['plain'], began, fenced)}"
    )
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize("fencing_s", [0, SLOW_FENCING_S])
def test_primary_without_a_fence_device_loses_only_unconfirmed_writes(lab, tmp_path, report_figure, fencing_s):
    primary, replica = wait_ok(lab)
    lab.set_fencing(delay=fencing_s)
    boot = primary.pid
    with writing_to(lab, primary, tmp_path) as observer:
        began = time.monotonic()
        primary.cut()
        lab.wait(lambda: primary.pid != boot, 120, "the primary is fenced")
        fenced = time.monotonic()
        lab.heal()
        assert wait_ok(lab)[0].name == replica.name
        replica.run(
            f"crm_resource --wait && redis-ha switchover {primary.name}", timeout=120
        )  # The observer reads there.
        verdict = observer.finish()
    report_figure(
        f"two nodes, fencing takes {fencing_s} s: the isolated primary lost {len(verdict.lost_acknowledged)} "
        f"writes from {describe_writes(verdict.times['plain'], began, fenced)}"
    )
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize(
    "fault, reason",
    [
        ("pcs property set priority-fencing-delay=", "is off"),
        ("pcs resource meta redis-clone priority=", "no priority"),
        ("pcs resource meta floating-ip priority=5", "priority of floating-ip"),
        ("pcs stonith update fence-lab 'pcmk_delay_base=n1:0s;n2:30s'", "delays of the fence devices"),
    ],
)
def test_check_warns_and_its_remedy_helps(lab, fault, reason):
    wait_ok(lab)
    assert RACE not in finding_ids(lab, "n1", "check")
    lab.node("n1").run(fault)
    finding = wait_finding(lab, "n1", RACE, "check")
    assert reason in finding["text"] and finding["severity"] == "warning"
    lab.node("n1").run("\n".join(["set -e", *remedy_commands(finding)]))
    assert RACE not in finding_ids(lab, "n1", "check")


@pytest.mark.parametrize("options", [">more.sh", "--crmsh >more.crm"])
def test_setup_completes_a_running_cluster(lab, options):
    """That is the state of a cluster that has shrunk to two nodes."""
    first = lab.node("n1")
    first.run("pcs property set priority-fencing-delay= && pcs resource meta redis-clone priority=")
    servers = server_pids(lab)
    extend_setup(lab, f"redis-ha setup {options}")
    first.run("crm_resource --wait", timeout=120)
    assert RACE not in finding_ids(lab, "n1", "check")
    assert server_pids(lab) == servers
    assert "nothing to add" in first.run("cd /tmp/setup && redis-ha setup", check=False).stderr

# SPDX-License-Identifier: GPL-2.0-or-later
"""A primary that returns unfenced after a failover becomes a replica without waiting for Pacemaker."""

import time

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.heartbeats import thaw_deposed
from cluster.helpers.passive_clients import PassiveClients

pytestmark = pytest.mark.profiles("standard")

MAINTENANCE = "crm_attribute --name maintenance-mode --update {}"


def wait_successor(cluster, old):
    """Returns the node that the majority has promoted. This does not contact the old primary's node."""
    witness = next(node for node in cluster.lab.nodes if node.name != old)

    def successor():
        promoted = witness.crm_mon().findall(".//clone[@id='redis-clone']/resource[@role='Promoted']/node")
        return next((node.get("name") for node in promoted if node.get("name") != old), None)

    return cluster.wait(successor, 60, "another node is promoted")


def wait_stepped_down(cluster, old, new):
    """Waits until the old primary replicates from the new one. Returns the seconds for which it kept its role."""
    began = time.monotonic()
    cluster.wait(lambda: cluster.info(old)["role"] == "slave", 20, f"{old} is a replica", every=0.05)
    seconds = time.monotonic() - began
    cluster.wait(lambda: cluster.is_linked(old, new), 30, f"{old} replicates from {new}")
    return seconds


def test_a_frozen_primary_steps_down_when_it_resumes(unfenced, observed, report_figure):
    """Maintenance mode keeps Pacemaker from demoting it. Its clients are closed, and no confirmed write is lost."""
    old = unfenced.wait_healthy()
    clients = PassiveClients(unfenced.lab, unfenced.node(old).address, unfenced.example.password, REDIS)
    unfenced.node(old).freeze()
    new = wait_successor(unfenced, old)
    unfenced.node(new).run(MAINTENANCE.format("true"))
    began = time.monotonic()
    thaw_deposed(unfenced, observed, old)
    report_figure(f"a deposed primary was a replica {time.monotonic() - began:.1f} s after a freeze")
    unfenced.wait(lambda: unfenced.is_linked(old, new), 30, f"{old} replicates from {new}")
    unfenced.wait(lambda: not clients.still_connected(), 10, "its clients are disconnected")
    unfenced.lab.wait_online()
    unfenced.node(new).run(MAINTENANCE.format("false"))
    unfenced.wait_healthy(deadline=240)


def test_a_partitioned_primary_steps_down_when_it_rejoins(unfenced, observed, report_figure):
    """Its executor is suspended, so Pacemaker cannot demote it. Afterwards Pacemaker finds a replica and recovers."""
    old = unfenced.wait_healthy()
    server = unfenced.run_id(old)
    unfenced.signal(old, "pacemaker-execd", "STOP")
    unfenced.node(old).cut()
    new = wait_successor(unfenced, old)
    assert unfenced.info(old)["role"] == "master"
    unfenced.lab.heal()
    report_figure(f"a deposed primary was a replica {wait_stepped_down(unfenced, old, new):.1f} s after a partition")
    unfenced.signal(old, "pacemaker-execd", "CONT")
    unfenced.lab.wait_online()
    primary = unfenced.wait_healthy(deadline=240)
    report_figure(
        f"afterwards: successor kept the role: {primary == new}; old primary restarted:"
        f" {unfenced.run_id(old) != server}; failed actions: {unfenced.failures()}"
    )

# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys crm-examples/three-nodes, and adds the rules of crm-examples/rules to it."""

import time

import pytest
from cluster.helpers.example import WRITES
from cluster.helpers.labs import new_lab
from cluster.helpers.rules import GUIDE as RULES
from cluster.helpers.rules import add_rules, isolate_sentinels, wait_read_ip_on_replica
from cluster.helpers.three_nodes import GUIDE, ExampleCluster


@pytest.fixture
def example(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "three-nodes") as lab:
        yield ExampleCluster(lab, tmp_path)


def test_the_example_is_durable_and_the_role_follows_sentinel(example):
    example.deploy(GUIDE, "Deploy", "pcs")
    old = example.wait_healthy()
    example.wait_durable()
    assert example.failures() == []
    assert example.via_vip("CONFIG", "GET", "masterauth").startswith("NOPERM")

    add_rules(example, "pcs")
    example.wait_attributes("sentinel-status", dict.fromkeys(example.roles(), "ok"), 60)
    with example.observer() as observer:
        observer.wait_writes_after(0, 30)
        isolate_sentinels(example, old)
        example.wait_promoted_elsewhere(old, 60)
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert example.attributes("sentinel-status")[old] == "no-quorum"
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


def test_the_read_only_virtual_ip_reaches_a_replica(example):
    example.example.follow(RULES, "Place a read-only virtual IP on a healthy replica")
    example.writes_port = WRITES
    example.deploy(GUIDE, "Deploy", "crmsh")
    example.wait_healthy()
    add_rules(example, "crmsh")
    wait_read_ip_on_replica(example)
    example.wait_durable()

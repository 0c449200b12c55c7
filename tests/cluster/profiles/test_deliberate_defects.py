# SPDX-License-Identifier: GPL-2.0-or-later
"""The CI gate's cluster tests can fail. Each test builds the agents with one defect, and runs one of them."""

import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

import builds

# Each entry has a source file, the text to replace, its replacement, a part of the test's name, and of its failure.
DEFECTS = {
    "early promotion off": (
        "agents/redis/watch/pacemaker/early_promotion.c",
        "if (!early->watch->params.early_promotion)",
        "if (true)",
        "resume_after_a_crash",
        "a replica is promoted early",
    ),
    "node_down_after ignored": (
        "agents/redis/watch/cluster/config.c",
        "(uint32_t)params->node_down_after_ms",
        "0",
        "resume_after_a_lost_node",
        "the event did not occur",
    ),
    "HAProxy not notified": (
        "agents/haproxy/watch/receiver.c",
        "if (route_read(bytes, length, &route))",
        "if (route_read(bytes, length, &route) || (receiver->routes.count && receiver->routes.route->state == ROUTE_NONE &&"
        " receiver->routes.route->epoch && *receiver->writer.resource->primary))",
        "resume_after_a_crash",
        "no write was acknowledged",
    ),
    "redis-gate releases without a replica": (
        "agents/redis/gate/core/barrier.c",
        "count_confirmations(barrier, oldest) < barrier->orders.required",
        "false",
        "while_all_replicas_lag",
        "== ([], [])",
    ),
}


@pytest.fixture(scope="module")
def sources():
    with builds.copy() as top:
        assert builds.steps(top, ["./autogen.sh"], ["./configure"]) == []
        yield top


def install_with_edit(top, path, old, new, destination):
    original = (top / path).read_text()
    assert original.count(old) == 1
    (top / path).write_text(original.replace(old, new))
    try:
        assert builds.steps(top, ["make", f"-j{os.cpu_count()}", "install", f"DESTDIR={destination}"]) == []
    finally:
        (top / path).write_text(original)


@pytest.mark.parametrize("defect", DEFECTS)
def test_defect_fails_the_ci_gate(sources, tmp_path, defect):
    *edit, test, symptom = DEFECTS[defect]
    install_with_edit(sources, *edit, tmp_path / "root")
    subprocess.run(
        [
            sys.executable,
            "-m",
            "pytest",
            "-p",
            "no:cacheprovider",
            Path(__file__).parent,
            "-k",
            test,
            "-m",
            "gate and not other_profile",
            f"--install-dir={tmp_path}/root",
            f"--evidence={tmp_path}",
            f"--junit-xml={tmp_path}/results.xml",
        ],
        timeout=900,
    )
    (failure,) = ElementTree.parse(tmp_path / "results.xml").iter("failure")
    assert symptom in failure.get("message")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Systems and conditions of the bench are the example with some of its text replaced: that text is still there. No lab
is needed."""

import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench import table  # noqa: E402 - the path must be known first
from bench.conditions import PlainChecks  # noqa: E402
from bench.with_pacemaker import Heartbeat, HeartbeatMoving, Suite, SystemdHaproxy  # noqa: E402
from cluster.example import EXAMPLE_DIR  # noqa: E402


@pytest.mark.parametrize("kind, has, has_not", [
    (Suite, "down_after=1000", "ocf:heartbeat:redis"), (Heartbeat, "ocf:heartbeat:redis", "ocf:redis-ha:redis"),
    (HeartbeatMoving, "migration-threshold=1\n", "ocf:redis-ha:redis"),
    (SystemdHaproxy, "ocf:bench:haproxy-unit", "ocf:redis-ha:haproxy")])
def test_a_system_takes_its_place_in_the_example(kind, has, has_not):
    script = kind.edit(kind.__new__(kind), (EXAMPLE_DIR / "cluster.pcs.sh").read_text())
    assert has in script and has_not not in script
    subprocess.run(["sh", "-n"], input=script, text=True, check=True)


def test_plain_checks_are_the_examples_without_what_a_user_would_not_think_of():
    text = PlainChecks(0).haproxy_cfg((EXAMPLE_DIR / "haproxy.cfg").read_text())
    assert text.count(" check inter 1s\n") == text.count("    server ") > 0 and "role:master" in text
    assert not [word for word in ("retries", "inspect-delay", "default-server", "on-marked-down") if f" {word} " in text]


def test_a_figure_that_a_system_does_not_have_leaves_a_gap():
    assert table.spread([None, None], "{:.1f}") == table.NONE

# SPDX-License-Identifier: GPL-2.0-or-later
"""`setup` and `check` name a program that is too old. Such releases cannot be installed here, so the real programs
only get another version number."""

import pytest

from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TutorialCluster

# The program, the line that the old release prints, and what the messages must say.
OLD = [
    ("haproxy", "HAProxy version 2.4.22-f8e3218 2023/02/14 - https://haproxy.org/", "HAProxy 2.4.22", "not held"),
    ("haproxy", "HA-Proxy version 2.2.9-2 2021/02/06 - https://haproxy.org/", "HAProxy 2.2.9", "does not start"),
    ("keepalived", "Keepalived v2.2.4 (08/21,2021)", "keepalived 2.2.4", "virtual IP"),
    ("pacemakerd", "Pacemaker 2.0.5", "Pacemaker 2.0.5", "Promoted"),
]
SETUP = "cd $(mktemp -d) && redis-ha setup --profile fast --address 192.0.2.10/24"


def run_with_version(node, program, line, function):
    """Calls a function while the program prints that version. Its running processes are not affected."""
    path = f"/usr/sbin/{program}"
    node.write("/usr/old", f"#!/bin/sh\necho '{line}'\n", 0o755)
    node.run(f"mount --bind /usr/old {path}")
    try:
        return function()
    finally:
        node.run(f"umount {path}")


@pytest.fixture(scope="module")
def lab(pytestconfig):
    with new_lab(pytestconfig, "old-versions") as result:
        yield result


def test_setup_names_a_version_that_is_too_old(lab):
    node = lab.node("n1")
    assert "too old" not in node.run(SETUP).stderr
    for program, line, name, consequence in OLD:
        output = run_with_version(node, program, line, lambda: node.run(SETUP).stderr)
        (warning,) = [text for text in output.splitlines() if "too old" in text]
        assert name in warning and consequence in warning


def test_check_names_a_version_that_is_too_old(lab):
    cluster = TutorialCluster(lab)

    def too_old():
        return [found for found in report(cluster, "n1", "check")["findings"] if found["id"] == "version-too-old"]

    assert too_old() == []
    for program, line, name, consequence in OLD:
        (finding,) = run_with_version(lab.node("n3"), program, line, too_old)
        assert finding["node"] == "n3" and name in finding["text"] and consequence in finding["text"]

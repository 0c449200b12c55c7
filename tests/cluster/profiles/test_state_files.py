# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the table in docs/dev/formats.md with the files of running nodes."""

import re
from contextlib import suppress

import pytest

from lab import LabError
from state_files import AGENTS, ROOTS, table

pytestmark = [pytest.mark.gate, pytest.mark.profiles("fast", "durable")]


def files_on(node):
    """Returns the paths of all files but sockets and logs, with * for the resource's ID, and a dump as its directory."""
    paths = node.output(f"find {' '.join(ROOTS.values())} -ignore_readdir_race ! -type d ! -type s ! -name '*.log'")
    paths = re.sub(r"/blackbox/\w+-\w+Z$", "/blackbox", paths, flags=re.M)
    return {re.sub(r"(/redis-ha/[^/]+)/[^/]+/", r"\1/*/", path) for path in paths.splitlines()}


def differences(node, agents, conditions):
    listed = {
        f"{ROOTS[row.directory]}/{agent}/*/{row.name}": agent in agents and row.exists in conditions
        for row in table()
        for agent in row.agents
    }
    found = files_on(node)
    return [f"{node.name}: {path} is not in the table" for path in sorted(found - set(listed))] + [
        f"{node.name}: {path} is missing" for path, is_due in listed.items() if is_due and path not in found
    ]


def test_table_lists_the_files_after_a_failover(cluster, profile):
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    primary = cluster.wait_healthy()
    everywhere = {"every", "synchronous"} if profile == "durable" else {"every"}

    for node in cluster.lab.nodes:
        conditions = everywhere | ({"primary"} if node.name == primary else set())
        found = ["the files were not listed"]

        def agrees():
            found[:] = differences(node, set(AGENTS), conditions)
            return not found

        # A listing can catch a temporary file. The assertion names those that remain.
        with suppress(LabError):
            cluster.wait(agrees, 30, f"the files of {node.name} are those of the table")
        assert found == []

# SPDX-License-Identifier: GPL-2.0-or-later
"""The migration guide says which of Sentinel's commands still work."""

import re

from cluster.helpers.example import SENTINEL
from documents import TOP

ARGUMENTS = {"SET": "mymaster quorum 1", "CONFIG": "SET announce-port 1", "MONITOR": "other 127.0.0.1 1 1"}


def test_sentinel_answers_or_rejects_each_command_as_documented(cluster):
    primary = cluster.wait_healthy()
    cluster.wait_sentinels_report(primary)
    rows = re.findall(r"^\| (`SENTINEL .*?) \| (Yes|No)", (TOP / "docs/migration.md").read_text(), re.M)
    assert rows
    for cell, works in rows:
        for name in re.findall(r"`SENTINEL (\S+)`", cell):
            reply = cluster.lab.client.output(
                f"redis-cli -h {cluster.node('n1').address} -p {SENTINEL} SENTINEL {name} {ARGUMENTS.get(name, 'mymaster')}"
            )
            assert not reply.startswith("ERR") and reply.startswith("NOPERM") == (works == "No"), (name, reply)
    assert cluster.wait_healthy() == primary

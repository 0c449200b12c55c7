# SPDX-License-Identifier: GPL-2.0-or-later
"""The status reports a repair that does not help, until the fault is gone."""

import pytest

from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.setup_cluster import DATA


@pytest.mark.profiles("fast")
def test_a_lost_file_that_cannot_be_written_again(cluster):
    cluster.discard_after_test()
    primary, replica = cluster.promoted(), cluster.node(cluster.replicas()[0])
    replica.run(f"chmod u-w {DATA} && rm {DATA}/dump.rdb")
    finding = wait_finding(cluster, primary, "repair-failing", on=replica.name, state="degraded", deadline=150)
    assert "writing a lost data file again" in finding["text"]

    replica.run(f"chmod u+w {DATA}")
    cluster.wait(lambda: "repair-failing" not in finding_ids(cluster, primary), 90, "a later attempt has succeeded")
    replica.run(f"test -s {DATA}/dump.rdb")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures of the recovery tests."""

import pytest

from cluster.helpers.ledger import Ledger
from cluster.helpers.synchronous_kit import wait_counted


@pytest.fixture
def ledger(cluster):
    """All servers have its first writes, which take more of an AOF than any damage does."""
    wait_counted(cluster)
    result = Ledger(cluster)
    result.write(40)
    cluster.wait_replicated()
    return result

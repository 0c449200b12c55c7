# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures of the application tests. Figures are reported as in the cluster tests."""

import os
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from apps.systems import OurSentinel, deployed  # noqa: E402 - the path must be known first
from cluster.conftest import pytest_terminal_summary, report_figure  # noqa: E402
from documents import TOP  # noqa: E402
from waits import PATIENCE  # noqa: E402

__all__ = ["pytest_terminal_summary", "report_figure"]


@pytest.fixture(scope="session")
def _deployed():
    with deployed(OurSentinel, os.environ.get("RHA_INSTALL_DIR", TOP / "build/root"), None) as result:
        result.lab.patience = PATIENCE
        yield result


@pytest.fixture
def system(_deployed):
    """The README's cluster with Sentinel added, healthy and without keys. All tests share it."""
    _deployed.lab.clear()
    _deployed.recover()
    _deployed.cluster.via_vip_retrying("FLUSHALL")
    return _deployed

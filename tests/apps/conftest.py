# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures of the application tests. Figures are reported as in the cluster tests."""

import os
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from apps.systems import Durable, OurSentinel, VirtualIp, deployed  # noqa: E402 - the path must be known first
from bench.infrastructure import Infrastructure  # noqa: E402
from cluster.conftest import pytest_terminal_summary, report_figure  # noqa: E402
from documents import TOP  # noqa: E402
from waits import PATIENCE  # noqa: E402

__all__ = ["pytest_terminal_summary", "report_figure"]

INSTALL_DIR = os.environ.get("RHA_INSTALL_DIR", TOP / "build/root")


def pytest_addoption(parser):
    parser.addoption("--python", help="an interpreter that has the current redis-py, RQ and Celery")


def pytest_collection_modifyitems(items):
    """Runs the tests with their own lab first, so that one lab runs at a time."""
    items.sort(key=lambda item: "_deployed" in item.fixturenames)


@pytest.fixture(scope="session")
def _deployed():
    with deployed(OurSentinel, INSTALL_DIR, None) as result:
        result.lab.patience = PATIENCE
        yield result


@pytest.fixture
def system(_deployed):
    """The `standard` profile, healthy and without keys. Most tests share it."""
    _deployed.lab.clear()
    _deployed.recover()
    _deployed.cluster.via_vip_retrying("FLUSHALL")
    return _deployed


@pytest.fixture
def readme_system():
    """The README's cluster, with a token of 3 s and a fence device that takes 15 s."""
    with deployed(VirtualIp, INSTALL_DIR, None, Infrastructure(token=3)) as result:
        result.lab.patience = PATIENCE
        result.lab.set_fencing(delay=15)
        yield result


@pytest.fixture
def durable_system():
    """The `durable` profile."""
    with deployed(Durable, INSTALL_DIR, None) as result:
        result.lab.patience = PATIENCE
        yield result

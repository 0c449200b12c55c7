# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks that the chart, the README and the home page have the figures of docs/dev/bench.md."""

import re
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench import published  # noqa: E402 - the path must be known first
from documents import TOP  # noqa: E402

# For each row of the README, the rows of the comparison whose medians it shows.
SOURCES = {
    "Crash": ["crash"],
    "Crash with 1 GB and 1,000 connections": ["crash in production"],
    "Hang": ["hang"],
    "Lost node": ["power-off-both"],
    "Switchover": ["switchover"],
    "Partition": ["cut-both", "Writes lost in cut-both"],
    "Firewall reload, for new clients": ["firewall"],
    "Two overlapping faults of 12 s": ["two-faults", "Writes lost in two-faults"],
    "Throughput, relative to direct": ["Rate of SET, relative to a direct connection"],
}
IDLE = "Idle CPU per node, of one core"


def figures(cell):
    """Returns the numbers of a cell, except those of a remark in parentheses."""
    return re.findall(r"\d[\d.]*", cell.partition("(")[0].replace("All 30", "Until repaired"))


def test_the_chart_is_up_to_date():
    assert (TOP / published.CHART).read_text() == published.chart(), "run tests/bench/chart"


def test_the_readme_has_the_measured_medians():
    shown, medians = published.table("README.md", "How it compares"), published.medians()
    assert list(shown) == [*SOURCES, IDLE]
    medians["crash in production"]["durable"] += " " + medians["A later gap after that crash"]["durable"]
    for row, sources in SOURCES.items():
        expected = [figures(" ".join(medians[source][system] for source in sources)) for system in published.TITLES]
        assert [figures(cell) for cell in shown[row].values()] == expected, row


def test_the_readme_has_the_measured_idle_cost():
    measured = published.table(published.PAGE, "Idle cost")["CPU, % of a core"]
    shown = published.table("README.md", "How it compares")[IDLE]
    expected = [[measured[system]] for system in published.TITLES]
    assert [figures(cell) for cell in shown.values()] == expected


@pytest.mark.parametrize("document", ["README.md", "docs/index.md"])
def test_the_claim_has_the_measured_medians(document):
    crash = published.medians()["crash"]
    claim = f"resume {crash['durable']} s after a crash, where tuned Sentinel needs {crash['standalone-tuned']} s"
    assert claim in (TOP / document).read_text()


def test_the_readme_has_the_measured_rates():
    """The columns with a delay come last, so theirs are the cells that the table keeps for etcd and WAITAOF."""
    rates = published.table(published.PAGE, "The durable profile beside etcd")["50 writers"]
    text = " ".join((TOP / "README.md").read_text().split())
    assert f"reach {rates['durable, +2 ms']} writes a second" in text
    assert f"etcd has {rates['etcd']} and `WAITAOF` {rates['WAITAOF']}" in text


def test_the_home_page_names_this_version():
    version = re.search(r"AC_INIT\(.*\[([\d.]+)\]", (TOP / "configure.ac").read_text())[1]
    assert f"[version {version}]" in (TOP / "docs/index.md").read_text()

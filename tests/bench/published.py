# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the figures that docs/dev/bench.md publishes, which are the source of the chart and of the README's table."""

import re

from documents import TOP

from .picture import bars_svg

PAGE, CHART = "docs/dev/bench.md", "docs/images/downtime.svg"
FAULTS = ("crash", "hang", "power-off-both", "switchover")
TITLES = {
    "durable": "redis-ha-agents, durable",
    "fast": "redis-ha-agents, fast",
    "standard": "redis-ha-agents, standard",
    "standalone-tuned": "Sentinel and HAProxy",
    "heartbeat-tuned": "ocf:heartbeat:redis",
}
OURS, PEER = "#1565c0", "#7b8794"


def table(document, heading):
    """Returns the first table under a heading as {row: {column: cell}}, without markup and footnote marks."""
    text = (TOP / document).read_text().split(f"\n## {heading}\n")[1]
    lines = re.sub(r"[`¹²³]|\]\(.*?\)|\[", "", re.search(r"(^\|.*\n)+", text, re.M)[0]).splitlines()
    (_, *columns), _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in lines)
    return {name: dict(zip(columns, cells)) for name, *cells in rows}


def medians():
    """Returns the comparison as {row: {system: text of the median}}."""
    return {
        name: {system: cell.partition(" (")[0] for system, cell in row.items()}
        for name, row in table(PAGE, "Comparison").items()
    }


def chart():
    """Returns the SVG of the comparison."""
    rows = medians()
    seconds = {(fault, system): float(rows[fault][system]) for fault in FAULTS for system in TITLES}
    return bars_svg(seconds, TITLES, (OURS, OURS, OURS, PEER, PEER))

# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the table of docs/platforms.md."""

import re

from documents import TOP

DOCUMENT = "docs/platforms.md"


def table():
    """Returns {platform: {row: the names that the cell has as code}}."""
    text = re.search(r"^\| \|.*?\n\n", (TOP / DOCUMENT).read_text(), re.M | re.S)[0]
    header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in text.strip().splitlines())
    return {
        platform: {row[0]: re.findall("`([^`]+)`", row[column]) for row in rows}
        for column, platform in enumerate(header)
        if column
    }

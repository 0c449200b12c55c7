# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the changes of the role's settings after which a server may have no AOF."""

from __future__ import annotations

from typing import Any, Callable


def last_values(settings: list[str]) -> dict[str, str]:
    """An item may have several lines. Redis ignores case and quotes in these names and values."""
    lines = "\n".join(map(str, settings)).lower().replace('"', "").replace("'", "").splitlines()
    return {words[0]: words[1] for words in map(str.split, lines) if len(words) > 1}


def redis_ha_lost_durability(wanted: list[str], installed: list[str]) -> list[str]:
    """Returns the lines that a durable cluster needs, and that replacing `installed` would remove or override."""
    new, old = (last_values(settings).get("appendonly") for settings in (wanted, installed))
    return [] if new in (old, "yes") else ["appendonly yes"]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"redis_ha_lost_durability": redis_ha_lost_durability}

# SPDX-License-Identifier: GPL-2.0-or-later
"""Counts changes of primary, including those that are too brief for polling."""

import re

from cluster.helpers.example import WATCH_LOG


class Promotions:
    """The promotions from now on, as logged on a node whose redis-watch keeps running."""

    def __init__(self, cluster, name):
        self.node = cluster.node(name)
        self.earlier = self._by_epoch()

    def _by_epoch(self):
        return {
            epoch: name for name, epoch in re.findall(r"(\S+) is primary in epoch (\d+)", self.node.read(WATCH_LOG))
        }

    def since(self):
        """Returns the primary of each new epoch."""
        return [name for epoch, name in self._by_epoch().items() if epoch not in self.earlier]

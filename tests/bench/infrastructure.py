# SPDX-License-Identifier: GPL-2.0-or-later
"""The settings of corosync and of the fence device, which are the same for all runs."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Infrastructure:
    token: float = 1  # Seconds
    transport: str = "knet"
    fence_delay: float = 0  # Seconds
    fence_fails: bool = False

    def describe(self):
        fencing = f"{'fails after' if self.fence_fails else 'takes'} {self.fence_delay:g} s"
        return f"Corosync uses {self.transport} with a token of {self.token:g} s, and fencing {fencing}."

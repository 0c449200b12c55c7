# SPDX-License-Identifier: GPL-2.0-or-later
"""Loose limits for the write downtime of README's cluster, with an empty dataset on an idle machine.

They apply to the median, and are well above what we measure. They catch a recovery that has begun
to wait for Pacemaker, Corosync or a health check.
"""

from itertools import product
from statistics import median

from .table import runs_of

CONDITION = "empty"
SYSTEMS = ("readme", "readme-700", "readme-synchronous")
LOST_NODE = ("power-off", "power-off-both", "power-off-vip", "power-off-dc", "power-off-replica")
SECONDS = {"crash": 0.3, "switchover": 0.3, **dict.fromkeys(LOST_NODE, 1.5)}
WORST_RUN_FACTOR = 3  # No single run may exceed a limit by more than this factor.


def verdicts(results):
    """Yields (passed, description) for each fault and system in the results that has a limit."""
    if CONDITION not in results["conditions"]:
        return
    for fault, system in product(results["faults"], results["systems"]):
        if fault in SECONDS and system.split()[0] in SYSTEMS:  # The name of a build may follow.
            passed, text = _verdict(results, fault, system)
            yield passed, f"{fault}, {system}: {text}"


def _verdict(results, fault, system):
    runs = runs_of(results, fault, CONDITION, system)
    if not runs or runs_of(results, fault, CONDITION, system, failed=True):
        return False, "a run has no result"
    if not all(all(run["came_back"].values()) for run in runs):
        return False, "writes did not resume"
    protected = "plain" if system.startswith("readme-synchronous") or fault == "switchover" else "confirmed"
    if any(run["lost"]["confirmed"] or run["lost"][protected] for run in runs):
        return False, "writes were lost"
    downtimes, limit = [run["outage_s"]["plain"] for run in runs], SECONDS[fault]
    return (
        median(downtimes) <= limit and max(downtimes) <= WORST_RUN_FACTOR * limit,
        f"median write downtime {median(downtimes):.2f} s (limit {limit} s),"
        f" longest {max(downtimes):.2f} s (limit {WORST_RUN_FACTOR * limit:g} s)",
    )


def report(results):
    """Prints the verdicts and their totals, if there are any. Returns true if all of them passed."""
    outcomes = []
    for passed, text in verdicts(results):
        print(f"{'passed' if passed else 'failed'}  {text}")
        outcomes.append(passed)
    if outcomes:
        print(f"{outcomes.count(True)} passed, {outcomes.count(False)} failed, 0 skipped")
    return all(outcomes)

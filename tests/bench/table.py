# SPDX-License-Identifier: GPL-2.0-or-later
"""Formats the results as Markdown, with a table per fault and a row per condition and system.

`outage` is the write downtime, and `>=` means that writes did not resume within two minutes. `confirmed again` is
the outage of the client with WAIT 1, and `oldest read` the age of the oldest reply from the read port.
"""

from itertools import product
from math import inf
from statistics import median

NONE = "-"


def markdown(results):
    """Returns all tables, followed by a description of the machine."""
    parts = ["Each figure is the median (minimum to maximum) of the runs."]
    parts += [_table(results, fault, text) for fault, text in results["faults"].items()]
    parts += [_throughput(results), comparison(results), _monitors(results), _origin(results)]
    return "\n\n".join(part for part in parts if part) + "\n"


def runs_of(results, fault, condition, system, failed=False):
    """Returns the runs that have a result or, with `failed`, those that do not."""
    return [
        run
        for run in results["runs"]
        if (run["fault"], run["condition"], run["system"]) == (fault, condition, system) and ("error" in run) == failed
    ]


def _table(results, fault, text):
    head = [
        "condition",
        "system",
        "runs",
        "outage, s",
        "in the failover, s",
        "later, s",
        "errors",
        "confirmed again, s",
        "lost, no WAIT",
        "lost, WAIT 1",
        "two primaries, s",
        "oldest read, s",
        "outage in its history, s",
        "redundant again, s",
        "nodes lost or fenced",
    ]
    rows = [_row(results, fault, *both) for both in product(results["conditions"], results["systems"])]
    return f"**{text}**\n\n{grid(head, [row for row in rows if row])}" if any(rows) else None


def _row(results, fault, condition, system):
    runs, failed = (runs_of(results, fault, condition, system, wanted) for wanted in (False, True))
    if not runs and not failed:
        return None
    titles = [results["conditions"][condition], results["systems"][system]]
    count = f"{len(runs)}" + (f", {len(failed)} failed" if failed else "")
    if not runs:
        return [*titles, count, *[NONE] * 12]
    return [
        *titles,
        count,
        outages(runs, "plain"),
        spread([run.get("failover_gap_s") for run in runs], "{:.2f}"),
        spread([run.get("later_gap_s") for run in runs], "{:.2f}"),
        _errors(runs),
        outages(runs, "confirmed"),
        _lost(runs, "plain"),
        _lost(runs, "confirmed"),
        spread([run["two_primaries_s"] for run in runs], "{:.1f}"),
        spread([run["oldest_read_s"] for run in runs], "{:.1f}"),
        spread([run.get("recorded_s") for run in runs], "{:.2f}"),
        spread([run.get("redundant_s") for run in runs], "{:.0f}"),
        spread([run.get("nodes_lost") for run in runs], "{:.0f}"),
    ]


def outages(runs, writer):
    """Formats the outages. They are a lower bound if a writer did not recover by itself."""
    sign = "" if all(run["came_back"][writer] for run in runs) else ">= "
    return sign + spread([run["outage_s"][writer] for run in runs], "{:.2f}")


def spread(values, form):
    """Formats values as "median (minimum to maximum)", or as one number if they are all equal.

    Returns NONE if a value is missing, such as read staleness for a system without a read port.
    """
    if None in values:
        return NONE
    low, middle, high = (form.format(value) for value in (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low} to {high})"


def _lost(runs, writer):
    """Formats the number of lost writes, and the median number of writes per run."""
    lost = [run["lost"][writer] for run in runs]
    return f"{spread(lost, '{:.0f}')} of {median(run['acknowledged'][writer] for run in runs):.0f}"


def _errors(runs):
    """Formats the median count of each error that the writer without WAIT saw, most frequent first."""
    seen = {error: median(run["errors"].get(error, 0) for run in runs) for run in runs for error in run["errors"]}
    return ", ".join(f"{seen[error]:g} {error}" for error in sorted(seen, key=seen.get, reverse=True)) or "0"


def _throughput(results):
    rows = [
        [results["systems"][name], spread(ratios, "{:.2f}")] for name, ratios in results.get("throughput", {}).items()
    ]
    title = "**SET from 50 clients through the virtual IP**"
    return f"{title}\n\n{grid(['system', 'rate, relative to a direct connection'], rows)}" if rows else None


def comparison(results):
    """Returns a table of medians with a column per system."""
    if len(results["systems"]) < 2:
        return None
    condition, rows = next(iter(results["conditions"])), []
    for fault in results["faults"]:
        lost = median_of_each(
            {
                system: [run["lost"]["plain"] for run in runs_of(results, fault, condition, system)]
                for system in results["systems"]
            }
        )
        rows += [
            [f"{fault}: write downtime, s", *map(rounded, downtimes(results, fault, condition).values())],
            [f"{fault}: longest gap in the failover, s", *_gaps(results, fault, condition, "failover_gap_s")],
            [f"{fault}: longest later gap, s", *_gaps(results, fault, condition, "later_gap_s")],
            [f"{fault}: writes lost", *map(rounded, lost.values())],
        ]
    if ratios := results.get("throughput"):
        rates = median_of_each({system: ratios.get(system, []) for system in results["systems"]})
        rows.append(["relative throughput", *map(rounded, rates.values())])
    title = "**Comparison.** Each figure is the median of the runs."
    return f"{title}\n\n{grid(['', *results['systems'].values()], rows)}"


def _gaps(results, fault, condition, key):
    samples = {
        system: [run[key] for run in runs_of(results, fault, condition, system) if key in run]
        for system in results["systems"]
    }
    return map(rounded, median_of_each(samples).values())


def downtimes(results, fault, condition):
    """Returns the median write downtimes in seconds. Infinity stands for no recovery."""
    return median_of_each(
        {
            system: [
                run["outage_s"]["plain"] if run["came_back"]["plain"] else inf
                for run in runs_of(results, fault, condition, system)
            ]
            for system in results["systems"]
        }
    )


def median_of_each(samples):
    """Converts {system: values} to {system: median}, which is None without values."""
    return {system: median(values) if values else None for system, values in samples.items()}


def rounded(value):
    """Formats a count in full, and any other figure with two decimals."""
    if value is None:
        return NONE
    if value == inf:
        return "no recovery"
    return f"{value:,}" if isinstance(value, int) else f"{value:,.2f}"


def _monitors(results):
    """Returns the table with the cost of one monitor action on the primary."""
    head = ["one monitor of the primary", "wall, ms", "user + system CPU, ms", "processes and threads"]
    rows = [
        [
            results["systems"][system],
            spread(cost["wall_ms"], "{:.1f}"),
            spread(cost["cpu_ms"], "{:.1f}"),
            f"{median(cost['processes']):.0f}",
        ]
        for system, cost in results["monitors"].items()
    ]
    return grid(head, rows) if rows else ""


def _origin(results):
    host = results["host"]
    loads = [run["load"] for run in results["runs"] if "load" in run] or [0]
    packages = ", ".join(f"{name} {version}" for name, version in host["packages"].items())
    return (
        f"Measured {host['date']} at commit {host['commit']}: {host['cores']} cores ({host['processor']}),"
        f" {host['memory_gb']:g} GB, {host['system']}, Linux {host['kernel']}; {packages}."
        " Three nodes, clients and servers share these cores;"
        f" the load was {min(loads):.0f} to {max(loads):.0f} when runs began."
        f" {results.get('infrastructure', '')}"
    ).rstrip()


def grid(head, rows):
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)

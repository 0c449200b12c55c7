# SPDX-License-Identifier: GPL-2.0-or-later
"""Formats the records of turn.py as Markdown, with two tables for each delay and value size."""

from statistics import median

from .load import LOADS

NOT_RUN, FAILED = "Not run", "Failed"
WAIT_MARK = " ¹"


def spread(values, form):
    return f"{median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def markdown(heading, rows):
    """Returns the lines of a table, and an empty one."""
    return [*(f"| {' | '.join(row)} |" for row in (heading, ["---"] * len(heading), *rows)), ""]


def _select(records, **wanted):
    return [record for record in records if wanted.items() <= record.items()]


def _problem(runs):
    """A cell with a failed run has no figure, because the median of the others would flatter it."""
    if not runs:
        return NOT_RUN
    return FAILED if any("error" in run for run in runs) else None


def _median(runs, figure):
    return median(run[figure] for run in runs)


def _rate(runs):
    return _problem(runs) or spread([run["rate"] for run in runs], ",.0f") + WAIT_MARK * runs[0]["lacks_waitaof"]


def _latency(runs):
    return _problem(runs) or f"{_median(runs, 'p50_ms'):.2f}, {_median(runs, 'p99_ms'):.2f}"


def _ratio(runs, others):
    return "" if _problem(runs) or _problem(others) else f"{_median(runs, 'rate') / _median(others, 'rate'):.2f}"


def _tables(records, names, ratios):
    rates, latencies = [], []
    for key, load in LOADS.items():
        runs = {name: _select(records, load=key, name=name) for name in names}
        if any(runs.values()):
            rates.append([load.title, *map(_rate, runs.values()), *(_ratio(runs[a], runs[b]) for a, b in ratios)])
            latencies.append([load.title, *map(_latency, runs.values())])
    yield from markdown(["Requests a second", *names, *(f"{a} / {b}" for a, b in ratios)], rates)
    yield from markdown(["Latency in ms: p50, p99", *names], latencies)


def _conditions(records, names):
    """Yields the table by which a reader can tell whether the systems were treated alike."""
    measured = [record for record in records if "error" not in record]
    columns = [_select(measured, name=name) for name in names]

    def mean_delay(runs):
        syncs = sum(run["syncs"] for run in runs)
        return f"{sum(run['delayed_ms'] for run in runs) / syncs:.2f} in {syncs:,} syncs" if syncs else "No sync"

    def row(title, describe):
        return [title, *(describe(runs) if runs else NOT_RUN for runs in columns)]

    rows = [
        row("Server", lambda runs: runs[0]["version"]),
        row("Load generator, most % of a core", lambda runs: f"{100 * max(run['cpu'] for run in runs):.0f}"),
    ]
    for delay_ms in sorted({record["delay_ms"] for record in records} - {0}):
        rows.append(
            row(f"Mean delay in ms at +{delay_ms:g}", lambda runs: mean_delay(_select(runs, delay_ms=delay_ms)))
        )
    yield from markdown(["Conditions", *names], rows)


def lines(records, names, ratios):
    """Yields the report. `ratios` has the pairs of names whose median rates are to be divided."""
    for delay_ms, size in sorted({(record["delay_ms"], record["size"]) for record in records}):
        disk = f"Each sync +{delay_ms:g} ms" if delay_ms else "This disk"
        yield from (f"### {disk}, values of {size:,} bytes", "")
        yield from _tables(_select(records, delay_ms=delay_ms, size=size), names, ratios)
    if _select(records, lacks_waitaof=True):
        yield from (f"{WAIT_MARK.strip()} With `WAIT 1`, because a lone writer's `WAITAOF` takes a second.", "")
    if records:
        yield from _conditions(records, names)

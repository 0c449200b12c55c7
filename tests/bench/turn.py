# SPDX-License-Identifier: GPL-2.0-or-later
"""Measures the loads of tests/bench/durable on one system, in one lab.

A turn has a process of its own, because the delay of syncs is inherited and cannot be undone. That
process takes a Turn as JSON, and prints a line of JSON for each run.
"""

import json
import os
import random
import subprocess
import sys
from contextlib import redirect_stdout
from itertools import product
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.load import LOADS, DelayMissing, Programs, check_delay, parse_figures  # noqa: E402 - needs the path
from bench.stores import KINDS, deployed  # noqa: E402
from lab import LabError  # noqa: E402

LOAD_MARGIN_S = 200  # The generator gives up sooner, and says why.


class Turn(NamedTuple):
    name: str  # The heading of the system's column
    kind: str
    install_dir: str
    delay_ms: float
    cells: list  # The load and the value size of each run, in order
    seconds: float


def plan(systems, options):
    """Yields the turns. `systems` has the kind and the install directory for each name.

    The systems take turns within a delay, so that those in one table are measured close together.
    """
    generator = random.Random(options.seed)

    def shuffled(items):
        items = list(items)
        generator.shuffle(items)
        return items

    for _ in range(options.rounds):
        for delay_ms in shuffled(options.delays):
            for name in shuffled(systems):
                cells = [cell for _ in range(options.runs) for cell in shuffled(product(options.loads, options.sizes))]
                yield Turn(name, *systems[name], delay_ms, cells, options.seconds)


def take(turn, programs):
    """Yields a record for each cell of the turn. It has either figures or an error."""
    command = [sys.executable, "-ISB", __file__, str(programs.directory), json.dumps(turn)]
    environment = dict(os.environ, RHA_SERVER=KINDS[turn.kind].server)
    pending = [{"name": turn.name, "delay_ms": turn.delay_ms, "load": load, "size": size} for load, size in turn.cells]
    with subprocess.Popen(
        programs.delay_command(turn.delay_ms) + command, env=environment, stdout=subprocess.PIPE
    ) as process:
        try:
            for line in process.stdout:
                yield pending.pop(0) | json.loads(line)
        except BaseException:
            process.terminate()
            raise
    for cell in pending:
        yield cell | {"error": f"the turn ended with exit code {process.returncode} before this run"}


def measure(store, primary, turn, programs, cell):
    load, size = LOADS[cell[0]], cell[1]
    protocol = store.protocol(load)
    command = programs.load_command(protocol, store.endpoint(primary), load, size, turn.seconds)
    before = programs.delayed_syncs()
    output = store.lab.client.output(command, env=store.environment(), timeout=2 * turn.seconds + LOAD_MARGIN_S)
    syncs, delayed_ms = (now - then for now, then in zip(programs.delayed_syncs(), before))
    figures = parse_figures(output)
    if store.syncs_writes:
        check_delay(load, figures, turn.delay_ms, syncs)
    return figures[0] | {
        "lacks_waitaof": (turn.kind, protocol) == ("waitaof", "wait"),
        "syncs": syncs,
        "delayed_ms": delayed_ms,
    }


def records(turn, programs):
    with deployed(KINDS[turn.kind], turn.install_dir) as store:
        primary = None
        for cell in turn.cells:
            if not primary:
                store.separate_endpoint(primary := store.ready())
                version = store.version(primary)
            try:
                primary = store.wait_idle(primary)
                yield measure(store, primary, turn, programs, cell) | {"version": version}
            except (LabError, DelayMissing) as error:
                primary = None  # The system may have to recover.
                yield {"error": f"{error}; evidence in {store.lab.save_evidence()}"}


def main():
    results = sys.stdout
    with redirect_stdout(sys.stderr):
        for record in records(Turn(*json.loads(sys.argv[2])), Programs(sys.argv[1])):
            print(json.dumps(record), file=results, flush=True)


if __name__ == "__main__":
    main()

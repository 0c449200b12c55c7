# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks quorum.pml with spin: the guarantee holds in each configuration, and fails without any one rule."""

import re
import subprocess
from pathlib import Path

import pytest

import compiler

MODEL = Path(__file__).with_name("quorum.pml")
DEFAULTS = "NODES=3 SERVERS=3 EPOCHS=2 CRASHES=0 DISKS=0 REPLACEMENTS=0 CLAIMANTS=0xfff CHANGES=0 SWITCHES=0"

# Each configuration is listed with the rules whose removal it exposes.
SMALL = {
    "CRASHES=2": "majority comparison seal fresh_reads last_word recheck catch_up flush",
    "EPOCHS=3": "promise open",
    "CRASHES=2 REPLACEMENTS=1": "epoch_file",
    "CRASHES=1 DISKS=1": "fsync first_aof record own_record reread promise_first extent"
    " both_syncs retract honest_tail",
    "CRASHES=2 DISKS=1": "",
    "EPOCHS=3 CHANGES=0xff": "one_server",
    "EPOCHS=3 SWITCHES=1": "",
}
LARGE = {
    "CRASHES=3 DISKS=1": "no_rewrite",
    "EPOCHS=3 CRASHES=1": "",
    "EPOCHS=3 CRASHES=1 DISKS=1": "",
}
# These take too long in full, so spin searches a sample of their states. In the last two, epoch 2 adds or removes
# node 3, and epoch 3 removes node 2.
SAMPLED = {
    "NODES=4 EPOCHS=3 CHANGES=0xff": "",
    "NODES=4 EPOCHS=4 CHANGES=0x840 CLAIMANTS=0x112": "committed",
    "NODES=4 EPOCHS=4 CHANGES=0x840 CLAIMANTS=0x121 SERVERS=4": "one_change",
}
CASES = [
    pytest.param(size, rule, marks=marks)
    for table, marks in ((SMALL, pytest.mark.release), (LARGE | SAMPLED, ()))
    for size, rules in table.items()
    for rule in ("nothing", *rules.split())
]


@pytest.mark.parametrize("size, without", CASES)
def test_the_guarantee_needs_exactly_these_rules(tmp_path, size, without):
    def run(*command):
        return subprocess.check_output(command, cwd=tmp_path, text=True, timeout=1800)

    settings = dict(pair.split("=") for pair in f"{DEFAULTS} {size}".split())
    run("spin", f"-DWITHOUT={without}", *(f"-D{name}={int(value, 0)}" for name, value in settings.items()), "-a", MODEL)
    # HC4 stores a hash of each state instead of the state, which saves most of the memory.
    storage, table = ("-DBITSTATE", "-w24") if size in SAMPLED else ("-DHC4", "-w26")
    run(
        *compiler.command(),
        "-O1" if without == "nothing" else "-O0",
        "-w",
        "-DSAFETY",
        "-DNOREDUCE",
        "-DNOFAIR",
        storage,
        "-DMEMLIM=4000",
        "-o",
        "pan",
        "pan.c",
    )
    output = run("./pan", "-m1000000", table, "-E", "-n")
    if without == "nothing":
        assert "errors: 0" in output and not re.search("not completed|too small", output), output
    else:
        assert "assertion violated" in output, output

# SPDX-License-Identifier: GPL-2.0-or-later
"""Compiles the C files that tests bring along, with the compiler that configure chooses."""

import shlex
import subprocess
from functools import cache
from pathlib import Path

FIND = Path(__file__).resolve().parents[1] / "m4/find-compiler"


@cache
def command():
    """Returns the compiler and the option for the language standard, as a list."""
    return [*shlex.split(subprocess.check_output([FIND], text=True, timeout=60)), "-std=gnu23"]


def program(target, sources, *options):
    """Builds the executable `target` from the paths in `sources`."""
    subprocess.run([*command(), "-o", target, *sources, *options], check=True, timeout=300)


def shared_library(target, source, *options):
    """Builds `target` from `source`, which is a Path or the code itself."""
    code = source.read_text() if isinstance(source, Path) else source
    argv = [*command(), "-shared", "-fPIC", "-o", target, "-xc", "-", *options]
    subprocess.run(argv, input=code, text=True, check=True, timeout=120)

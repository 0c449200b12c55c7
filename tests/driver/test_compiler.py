# SPDX-License-Identifier: GPL-2.0-or-later
"""The choice of the compiler, and configure's refusal of one that is too old."""

import shlex
import subprocess

import pytest

import compiler
from driver.plans import TOP


def posing_as(name, version):
    """Returns a command line for the real compiler that claims another version."""
    macros = f"-D__GNUC__={version}" if name == "gcc" else f"-D__GNUC__=4 -D__clang_major__={version}"
    return f"{shlex.join(compiler.command())} -w -U__GNUC__ -U__clang_major__ {macros}"


@pytest.mark.parametrize(
    "installed, chosen",
    [
        ({"gcc": 16, "clang-22": 22}, "gcc\n"),
        ({"gcc": 14, "clang": 19, "clang-22": 22}, "clang-22\n"),
        ({"gcc": 15, "clang": 23}, "clang\n"),
        ({"gcc": 15, "clang": 21}, ""),
        ({}, ""),
    ],
)
def test_the_first_supported_compiler_is_chosen(tmp_path, installed, chosen):
    for name, version in installed.items():
        wrapper = tmp_path / name
        wrapper.write_text(f'#!/bin/sh\nPATH=/usr/local/bin:/usr/bin exec {posing_as(name, version)} "$@"\n')
        wrapper.chmod(0o755)
    done = subprocess.run([compiler.FIND], env={"PATH": tmp_path}, capture_output=True, text=True, timeout=60)
    assert (done.stdout, done.stderr, done.returncode) == (chosen, "", 0 if chosen else 1)


def test_configure_refuses_an_older_compiler_in_one_line(tmp_path):
    command = [TOP / "configure", f"CC={posing_as('gcc', 15)}"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    (line,) = done.stderr.splitlines()
    assert done.returncode == 1 and "GCC 16" in line and "apt-get install clang-22" in line

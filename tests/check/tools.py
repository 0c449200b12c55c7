# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs third-party formatters, linters and static analyzers on the source."""

import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import compiler
import source

# The pkg-config modules whose include paths clang-tidy needs.
MODULES = ("libqb", "libcmap", "hiredis", "pacemaker", "libxml-2.0")
DEADLINE_S = 600
# clang-tidy-all takes 13 minutes of CPU, so the CI gate checks only what has changed since this commit.
TIDY_COMMIT = "d496c927"


class Missing(Exception):
    """A check cannot run because a tool is not installed."""


def need(program, package):
    if not shutil.which(program):
        raise Missing(f"{program} is not installed: apt-get install {package}")


def output(*argv, **options):
    """Runs a tool. Returns the lines of its combined output, and whether it succeeded."""
    result = subprocess.run(
        [str(arg) for arg in argv],
        cwd=source.TOP,
        text=True,
        timeout=DEADLINE_S,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        **options,
    )
    return result.stdout.splitlines(), result.returncode == 0


def findings(lines, succeeded, *marks):
    """Returns the lines that contain one of `marks`, or all lines if the tool failed and none does."""
    found = [line for line in lines if any(mark in line for mark in marks)]
    if not found and not succeeded:
        found = lines or ["failed without output"]
    return list(dict.fromkeys(line.replace(f"{source.TOP}/", "") for line in found))


def c_sources():
    """Returns the C files of agents/ and lib/.

    Tests are excluded, because cmocka's macros confuse the analyzers and the tests run with
    sanitizers.
    """
    return [path for path in source.c_files("agents", "lib") if path.suffix == ".c"]


OWN_FLAGS = [
    "-D_GNU_SOURCE",
    '-DPACKAGE_VERSION="0"',
    '-DPACKAGE_TARNAME="redis-ha-agents"',
    '-DRHA_RUN_DIR="/run/redis-ha"',
    '-DRHA_STATE_DIR="/var/lib/redis-ha"',
    '-DRHA_LIBEXEC_DIR="/usr/libexec/redis-ha"',
    '-DRHA_DATA_DIR="/usr/share/redis-ha-agents"',
    '-DRHA_DOC_DIR="/usr/share/doc/redis-ha-agents"',
    f"-I{source.TOP}",
]


def compile_flags():
    need("pkg-config", "pkgconf")
    lines, succeeded = output("pkg-config", "--cflags", *MODULES)
    if not succeeded:
        raise Missing(" ".join(lines))
    return ["-std=gnu23", *OWN_FLAGS, *" ".join(lines).split()]


def clang_format():
    """Returns a finding for each file that clang-format would change."""
    need("clang-format-22", "clang-format-22")
    lines, _ = output("clang-format-22", "--dry-run", "-Werror", *source.c_files())
    places = {}
    for line in lines:
        match = re.match(r"([^:]+):(\d+):\d+: error:", line)
        if match:
            places.setdefault(match.group(1), []).append(int(match.group(2)))
    return [
        f"{path}:{min(numbers)}: {len(set(numbers))} lines are not formatted; run: clang-format-22 -i {path}"
        for path, numbers in places.items()
    ]


# These cppcheck findings are false positives here. A NULL that terminates variable arguments is a
# pointer in every supported libc, and the `sentinel` attribute checks for it. The compilers check
# casts better, and configure checks the system headers. The last one is only cppcheck 2.17's notice
# that it limits its analysis.
SUPPRESSED = ("varFuncNullUB", "CastIntegerToAddressAtReturn", "missingIncludeSystem", "normalCheckLevelMaxBranches")


def cppcheck():
    """Runs cppcheck's checks for bugs. Its style checks are not enabled."""
    need("cppcheck", "cppcheck")
    return findings(
        *output(
            "cppcheck",
            "--quiet",
            # cppcheck 2.10 knows no C23, and would see neither null pointers nor the sizes of arrays.
            "--std=c11",
            "-Dnullptr=NULL",
            "-Dconstexpr=const",
            "--language=c",
            *OWN_FLAGS,
            "--enable=warning,performance,portability",
            "--inline-suppr",
            *[f"--suppress={name}" for name in SUPPRESSED],
            "--error-exitcode=1",
            "-j",
            os.cpu_count() or 1,
            "--template={file}:{line}: {severity}: {message} [{id}]",
            *c_sources(),
        ),
        "error:",
        "warning:",
        "performance:",
        "portability:",
    )


def tidy(paths):
    """Runs clang-tidy on the files in parallel. The macros of config.h are passed as flags."""
    need("clang-tidy-22", "clang-tidy-22")
    with tempfile.TemporaryDirectory(prefix="redis-ha-check-") as directory:
        Path(directory, "config.h").touch()
        flags = ["-xc", *compile_flags(), f"-I{directory}"]

        def read(path):
            return findings(*output("clang-tidy-22", "--quiet", path, "--", *flags), "warning:", "error:")

        with ThreadPoolExecutor(os.cpu_count() or 1) as pool:
            return list(dict.fromkeys(finding for found in pool.map(read, paths) for finding in found))


def clang_tidy_all():
    return tidy(c_sources())


def clang_tidy():
    """Checks the product's files that differ from TIDY_COMMIT, and the tests that it does not have.

    Without that commit, as in a release archive or a shallow clone, it checks the whole product.
    """
    need("git", "git")
    git = ["git", "-c", f"safe.directory={source.TOP}"]
    known, has_commit = output(*git, "ls-tree", "-r", "--name-only", TIDY_COMMIT)
    if not has_commit:
        return clang_tidy_all()
    changed, succeeded = output(*git, "--no-optional-locks", "diff", "--name-only", TIDY_COMMIT, "--", "agents", "lib")
    if not succeeded:
        return changed
    return tidy(path for path in source.c_files() if str(path) in changed or str(path) not in known)


def shellcheck():
    need("shellcheck", "shellcheck")
    shell = source.scripts("sh", "bash", "dash")
    return findings(*output("shellcheck", "--format=gcc", "--external-sources", *shell), ": ")


def python_files():
    scripts = source.scripts("python3")
    return [path for path in source.files() if path.suffix == ".py" or path in scripts]


def black():
    """Returns a finding for each file that Black would change. pyproject.toml has the settings."""
    need("black", "black")
    with tempfile.TemporaryDirectory(prefix="redis-ha-check-") as cache:
        result = output("black", "--check", *python_files(), env={**os.environ, "BLACK_CACHE_DIR": cache})
    return findings(*result, "would reformat ", "error: ")


def py_compile():
    """Compiles all Python files without writing bytecode."""
    found = []
    for path in python_files():
        try:
            compile(source.text(path), str(path), "exec", dont_inherit=True)
        except SyntaxError as error:
            found.append(f"{path}:{error.lineno}: {error.msg}")
    return found


def pyflakes():
    lines, succeeded = output(sys.executable, "-m", "pyflakes", "--version")
    if not succeeded:
        raise Missing("pyflakes is not installed: apt-get install python3-pyflakes")
    return findings(*output(sys.executable, "-m", "pyflakes", *python_files()), ":")


def mypy():
    """Checks the types of the Python files outside tests/. pyproject.toml has the settings, and the older files."""
    need("mypy", "mypy")
    paths = [path for path in python_files() if path.parts[0] != "tests"]
    return findings(*output("mypy", "--cache-dir=/dev/null", *paths), "error:")


def bench():
    """Runs the tests of the benchmarks that need no lab."""
    lines, succeeded = output(sys.executable, "-m", "pytest", "--version")
    if not succeeded:
        raise Missing("pytest is not installed: apt-get install python3-pytest")
    return findings(
        *output(sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "tests/bench"),
        "FAILED ",
        "ERROR ",
    )


def mutations():
    """Requires each mutation of the protocol to apply and to compile. Running them all takes too long for CI."""
    script, found = runpy.run_path(str(source.TOP / "tests/sim/rules")), []
    syntax_check = [*compiler.command(), "-fsyntax-only", "-D_GNU_SOURCE", "-I."]
    with tempfile.TemporaryDirectory() as directory:
        mutant = Path(directory) / "mutant.c"
        for name, rule in script["RULES"].items():
            try:
                for text in script["sources_without"]([name, *rule.get("also", [])]).values():
                    mutant.write_text(text)
                    found += [(name, line) for line in findings(*output(*syntax_check, mutant), "error:")]
            except (OSError, ValueError) as error:
                found.append((name, error))
    return [f"tests/sim/rules: {name}: {problem}" for name, problem in found]


CHECKS = {
    check.__name__.replace("_", "-"): check
    for check in (
        clang_format,
        cppcheck,
        clang_tidy,
        clang_tidy_all,
        shellcheck,
        black,
        py_compile,
        pyflakes,
        mypy,
        bench,
        mutations,
    )
}

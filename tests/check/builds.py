# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks that a clean copy of the source builds without warnings, with the compiler that configure
chooses and with Clang, and as a release.

distcheck creates the release archive, builds it from a read-only source tree, runs one unit test,
and verifies that uninstalling leaves nothing behind.
"""

import os
import re
import shutil
import tempfile
from contextlib import contextmanager
from pathlib import Path

import documents
import source
import tools

GUIDE = "docs/dev/building.md"


@contextmanager
def copy():
    """Yields a temporary copy of the source files, as in a fresh clone."""
    with tempfile.TemporaryDirectory(prefix="redis-ha-check-") as directory:
        top = Path(directory)
        for path in source.files():
            (top / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source.TOP / path, top / path, follow_symlinks=False)
        yield top


def steps(directory, *commands, **environment):
    """Runs commands until one fails. Returns its diagnostics or last lines, or [] if all succeed."""
    for command in commands:
        lines, succeeded = tools.output("env", "-C", directory, *command, env={**os.environ, **environment})
        if not succeeded:
            marked = [line for line in lines if re.search(r"(error|warning): |^(FAIL|ERROR): ", line)]
            return [line.replace(f"{directory}/", "") for line in marked or lines[-15:]]
    return []


def shell(directory, *commands, **environment):
    """Runs shell commands exactly as documented.

    -Werror and parallel builds are enabled through the environment, with CONFIG_SITE and MAKEFLAGS.
    """
    site = directory / "config.site"
    site.write_text("enable_werror=yes\n")
    return steps(
        directory,
        *[["sh", "-c", documents.without_sudo(command)] for command in commands],
        CONFIG_SITE=str(site),
        MAKEFLAGS=f"-j{os.cpu_count()}",
        **environment,
    )


def files_under(directory):
    return [path for path in directory.rglob("*") if not path.is_dir()]


def as_documented():
    """Builds, installs and uninstalls, using the documented commands."""
    commands = documents.commands(GUIDE, "Building and testing")
    with copy() as top:
        root = top / "installed"
        added = [
            documents.inline_command(GUIDE, command)
            for command in (
                "make check TESTS=tests/unit/test_param",
                "make install DESTDIR=DIR",
                "tests/check/run --list",
                "make site",
            )
        ]
        found = shell(top, *commands, *added, DESTDIR=str(root))
        if not found and not files_under(root):
            return ["make install: nothing is installed"]
        found = found or shell(top, documents.inline_command(GUIDE, "make uninstall"), DESTDIR=str(root))
        return found or [f"make uninstall: {path.relative_to(root)} was not removed" for path in files_under(root)]


def out_of_tree():
    """Builds the programs and the tests with clang, in a separate build directory."""
    tools.need("clang-22", "clang-22")
    with copy() as top:
        return shell(
            top,
            "./autogen.sh",
            documents.inline_command(GUIDE, "mkdir out && cd out && ../configure && make"),
            "make -C out check TESTS=",
            CC="clang-22",
        )


def distcheck():
    with copy() as top:
        return shell(
            top,
            "./autogen.sh",
            "./configure",
            documents.inline_command(GUIDE, "make distcheck") + " TESTS=tests/unit/test_param",
        )


CHECKS = {
    "build": as_documented,
    "build-clang": out_of_tree,
    "distcheck": distcheck,
}

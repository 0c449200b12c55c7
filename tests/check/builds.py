# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds from nothing, in a temporary folder: both compilers without a warning, and a release.

distcheck packs the release, builds it elsewhere from a read-only source, runs
one unit test of it, installs and uninstalls it, and looks at what was left.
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
    """The source alone, configure made, as a fresh clone would have it."""
    with tempfile.TemporaryDirectory(prefix="redis-ha-check-") as folder:
        top = Path(folder)
        for path in source.files():
            (top / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source.TOP / path, top / path, follow_symlinks=False)
        yield top


def steps(folder, *commands, **environment):
    """Runs the commands until one is not content; its complaints, or the last lines it said."""
    for command in commands:
        lines, content = tools.output("env", "-C", folder, *command,
                                      env={**os.environ, **environment})
        if not content:
            marked = [line for line in lines
                      if re.search(r"(error|warning): |^(FAIL|ERROR): ", line)]
            return [line.replace(f"{folder}/", "") for line in marked or lines[-15:]]
    return []


def shell(folder, compiler, *commands, **environment):
    """Commands as a user types them. What we add is in the environment: configure takes the defaults of a
    site from CONFIG_SITE, and make goes to all processors."""
    tools.need(compiler, compiler)
    site = folder / "config.site"
    site.write_text("enable_werror=yes\n")
    return steps(folder, *[["sh", "-c", documents.without_sudo(command)] for command in commands],
                 CONFIG_SITE=str(site), CC=compiler, MAKEFLAGS=f"-j{os.cpu_count()}", **environment)


def files_below(folder):
    return [path for path in folder.rglob("*") if not path.is_dir()]


def as_documented():
    """With gcc."""
    commands = documents.commands(GUIDE, "Building and testing")
    with copy() as top:
        root = top / "installed"
        added = [documents.inline_command(GUIDE, command) for command in (
            "make check TESTS=tests/unit/test_param", "make install DESTDIR=DIR", "tests/check/run --list",
            "make docs", "make update-reference")]
        found = shell(top, "gcc", *commands, *added, DESTDIR=str(root))
        if not found and not files_below(root):
            return ["make install: nothing is installed"]
        found = found or shell(top, "gcc", documents.inline_command(GUIDE, "make uninstall"), DESTDIR=str(root))
        return found or [f"make uninstall: {path.relative_to(root)} is left" for path in files_below(root)]


def in_a_folder_of_its_own():
    """With clang, and the tests too."""
    with copy() as top:
        return shell(top, "clang", "./autogen.sh",
                     documents.inline_command(GUIDE, "mkdir out && cd out && ../configure && make"),
                     "make -C out check TESTS=")


def distcheck():
    with copy() as top:
        return shell(top, "gcc", "./autogen.sh", "./configure",
                     documents.inline_command(GUIDE, "make distcheck") + " TESTS=tests/unit/test_param")


def rpm():
    """Both packages for Fedora, with Debian's libraries: the names that they need are Fedora's. The SELinux module is compiled."""
    for program, package in (("rpmbuild", "rpm"), ("checkmodule", "checkpolicy"), ("semodule_package", "semodule-utils")):
        tools.need(program, package)
    with copy() as top:
        packages = documents.inline_command(GUIDE, "rpmbuild -tb redis-ha-agents-*.tar.xz")
        found = shell(top, "gcc", "./autogen.sh", "./configure", documents.inline_command(GUIDE, "make dist"),
                      f"{packages} --nodeps --nocheck --define '_topdir {top}/rpmbuild'")
        made = {path.name.rsplit("-", 2)[0] for path in top.glob("rpmbuild/RPMS/*/*.rpm")}
        return found or [f"rpmbuild: no package {name}" for name in {"redis-ha-agents", "redis-ha-agents-selinux"} - made]


CHECKS = {
    "build-gcc": as_documented,
    "build-clang": in_a_folder_of_its_own,
    "distcheck": distcheck,
    "rpm": rpm,
}

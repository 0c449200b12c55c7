# SPDX-License-Identifier: GPL-2.0-or-later
"""The package on nodes of a lab, which have all that it depends on; and the one that the next release might be."""

import os
import re
import shutil
import subprocess
from pathlib import Path

from documents import commands

# What a release may add to this one: a field to a message, a message of a new kind, words to the lines of files and answers,
# and new lines. FILE: (PATTERN, its place, in each place that has it).
NEWS = {
    "configure.ac": [(r"(AC_INIT\(\[redis-ha-agents\], \[)", r"\g<1>9.")],
    "agents/protocol/core/message.c": [(r"(struct field told_later\[\] = .*?\})(\};)", r"\1, {NUMBER(told.ring)}\2")],
    "agents/watch/cluster/membership.c": [(r"(    int length = redis_message_encode\(message, .*\n)",
                                 r'\1\n    if (message->kind == REDIS_MESSAGE_TELL)\n        (void)bus_send(bus, "RH\\012\\143later", 9);')],
    "agents/protocol/core/record.c": [(r'(PRIu64)( "\\n")', r'\1 " later"\2'), (r'(fputs\(")(end)', r"\1later 9\\n\2")],
    "agents/common/redis/report.c": [(r'(PRIu64)( "\\n)', r'\1 " later"\2'), (r"\\nend", r"\\nlater 9\\nend")],
    "agents/common/announcement.c": [(r'(PRIu64)( "\\n")', r'\1 " later"\2'), (r"(%s %s %s %d)(\\n)", r"\1 later\2")],
    "agents/sentinel/feed.c": [(r"(redis-ha-sentinel 1 %s %s %d %s %s)", r"\1 later")],
}


def add_future_fields(folder):
    """To the source there."""
    for name, edits in NEWS.items():
        path = Path(folder, name)
        text = path.read_text()
        for pattern, after in edits:
            text, count = re.subn(pattern, after, text, flags=re.S if "told_later" in pattern else 0)
            if not count:
                raise ValueError(f"{name}: expected {pattern}")
        path.write_text(text)


def build(folder):
    """The package of the source there."""
    subprocess.run("./autogen.sh && ./configure && make deb", shell=True, cwd=folder, check=True, timeout=1800,
                   env={**os.environ, "DEB_BUILD_OPTIONS": "nocheck"})  # other tiers run the unit tests
    (made,) = Path(folder).glob("*.deb")
    return made


def install(node, package, command=None):
    """As README has it."""
    command = command or commands("docs/tutorial.md", "2. Install the agents")[1]
    shutil.copy(package, f"/proc/{node.pid}/root/tmp")
    node.run(f"cd /tmp && {command} && rm {package.name}", timeout=120)


def with_higher_version(package, folder):
    """The same programs as a later build."""
    subprocess.run(["dpkg-deb", "--raw-extract", package, folder / "later"], check=True)
    control = Path(folder, "later/DEBIAN/control")
    control.write_text(control.read_text().replace("\nVersion: ", "\nVersion: 1:"))
    made = folder / "redis-ha-agents_later.deb"
    subprocess.run(["dpkg-deb", "--build", "--root-owner-group", folder / "later", made], check=True)
    return made

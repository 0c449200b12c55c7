# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the tests against Valkey instead of Redis if RHA_SERVER=valkey is set.

Tests use the program names, directories and user of Debian's Redis packages. Commands and files
pass through named(), which translates these names. Names that belong to the agents, such as the
resource and /run/redis-ha, are not translated.
"""

import os
import re

SERVER = os.environ.get("RHA_SERVER", "redis")  # This is also the name of Debian's system user.
NAMES = [
    (re.compile(pattern), name)
    for pattern, name in (
        (r"/etc/redis/redis\.conf", "/etc/valkey/valkey.conf"),
        (r"/(etc|lib|log|run|backups)/redis\b(?!-)", r"/\1/valkey"),
        (r"\bredis-(server|sentinel|cli)\b", r"valkey-\1"),
        (
            r"\bredis(?=:redis\b|: )|(?<=redis:)redis\b|(?<=root:)redis\b|(?<=[ug]id=)redis\b|(?<=-[og] )redis\b",
            "valkey",
        ),
    )
]


def named(text):
    for pattern, name in NAMES if SERVER == "valkey" else ():
        text = pattern.sub(name, text)
    return text


# These files are removed from the nodes, so the agents have to detect Valkey by themselves.
HIDDEN = ["usr/bin/redis-*"] if SERVER == "valkey" else []

# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the tests against another server than Debian's Redis, which RHA_SERVER names.

With redis-8 or valkey-9, a lab's nodes have conda-forge's programs in place of Debian's. With
valkey, all tests use Debian's Valkey packages.

Tests use the program names, directories and user of Debian's Redis packages. For any Valkey,
commands and files pass through named(), which translates these names. Names that belong to the
agents, such as the resource and /run/redis-ha, are not translated.
"""

import os
import re
from pathlib import Path

CONDA_SERVERS = ("redis-8", "valkey-9")
CHOSEN = os.environ.get("RHA_SERVER", "redis")
if CHOSEN not in ("redis", "valkey", *CONDA_SERVERS):
    raise SystemExit(f"RHA_SERVER: unknown server '{CHOSEN}'; expected redis, valkey, {' or '.join(CONDA_SERVERS)}")
SERVER = CHOSEN.partition("-")[0]  # This is also the name of Debian's system user.
# Directories that cover the host's files on each node. `tests/prepare conda` fills them.
PREFIX = Path(__file__).resolve().parents[1] / "build/conda" / CHOSEN
LAYERS = [str(PREFIX / "layer")] if CHOSEN in CONDA_SERVERS else []
# The server of the nodes, for use outside them. Another one might not read their files or their stream.
PROGRAM = str(PREFIX / "bin/redis-server") if CHOSEN in CONDA_SERVERS else f"{SERVER}-server"
# The clients of a lab run on the host, which may have no program with Valkey's names.
os.environ["PATH"] += "".join(f":{layer}/usr/bin" for layer in LAYERS)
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

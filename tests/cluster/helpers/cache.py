# SPDX-License-Identifier: GPL-2.0-or-later
"""Keeps what takes long to make in build/cache, so that the parts of the suite share it."""

import fcntl
import hashlib
import os
import shutil

from documents import TOP

CACHE = TOP / "build/cache"


def cached(kind, inputs, make):
    """Returns a directory that `make(directory)` has filled, now or earlier with the same inputs and Debian packages.

    `inputs` is compared by its repr(). A process that needs the same entry meanwhile waits for it.
    """
    key = repr((inputs, os.stat("/var/lib/dpkg/status").st_mtime_ns))
    entry = CACHE / f"{kind}-{hashlib.sha256(key.encode()).hexdigest()[:16]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(entry.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not entry.exists():
            unfinished = entry.with_suffix(".new")
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir()
            make(unfinished)
            unfinished.rename(entry)
    return entry

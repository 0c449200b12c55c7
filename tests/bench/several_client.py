# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes once to each of several Redis resources, as soon as that is possible.

Usage: several_client.py HOST:PORT[,HOST:PORT...]... Each argument lists the addresses of one resource, which are tried in
turn. The password is in REDISCLI_AUTH. The attempts begin when standard input ends. The output has the monotonic time of
each success.
"""

import itertools
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from observer.resp import Connection, Refused, endpoint  # noqa: E402 - the path must be known first

TIMEOUT_S, INTERVAL_S = 120, 0.02


def first_write(addresses):
    end = time.monotonic() + TIMEOUT_S
    for address in itertools.cycle(addresses.split(",")):
        with (
            suppress(OSError, Refused),
            closing(Connection(endpoint(address), os.environ["REDISCLI_AUTH"], 0.1)) as server,
        ):
            server.call("SET", "key", "value")
            return time.monotonic()
        if time.monotonic() > end:
            sys.exit(f"no write to {addresses}")
        time.sleep(INTERVAL_S)


if __name__ == "__main__":
    print("ready", flush=True)
    sys.stdin.read()
    print(*ThreadPoolExecutor(len(sys.argv)).map(first_write, sys.argv[1:]))

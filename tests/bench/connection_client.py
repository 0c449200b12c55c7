# SPDX-License-Identifier: GPL-2.0-or-later
"""Opens a connection for every request, as PHP does, and prints the rate over time as JSON.

The arguments are HOST PORT SECONDS RATE. The password is in REDISCLI_AUTH.
"""

import json
import os
import socket
import sys
import time
from collections import Counter
from multiprocessing import Pool

WORKERS = 4
PERIODS = 30
CATCH_UP_S = 0.1  # A worker that is further behind its schedule drops the missed requests.


def request(address):
    """Returns true if a write on a new connection was acknowledged."""
    try:
        with socket.create_connection(address, 5) as connection, connection.makefile("rb") as replies:
            connection.sendall(f"AUTH {os.environ['REDISCLI_AUTH']}\r\nSET session value\r\n".encode())
            return replies.readline() + replies.readline() == b"+OK\r\n+OK\r\n"
    except OSError:
        return False


def work(address, start, period_s, interval_s):
    """Returns the number of requests by period and success."""
    counts, due = Counter(), start
    while time.monotonic() < start + PERIODS * period_s:
        succeeded = request(address)
        now = time.monotonic()
        counts[int((now - start) / period_s), succeeded] += 1
        due = max(due + interval_s, now - CATCH_UP_S)
        time.sleep(max(due - now, 0))
    return counts


def main(host, port, seconds, rate):
    period_s = int(seconds) / PERIODS
    with Pool(WORKERS) as pool:
        job = (host, int(port)), time.monotonic(), period_s, WORKERS / int(rate)
        counts = sum(pool.starmap(work, [job] * WORKERS, chunksize=1), Counter())
    print(
        json.dumps(
            [
                {"until_s": (i + 1) * period_s, "rate": counts[i, True] / period_s, "failed": counts[i, False]}
                for i in range(PERIODS)
            ]
        )
    )


if __name__ == "__main__":
    main(*sys.argv[1:])

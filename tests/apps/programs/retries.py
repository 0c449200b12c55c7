# SPDX-License-Identifier: GPL-2.0-or-later
"""Sends a command and a pipeline with a page's settings, and prints which survive a closed connection.

The argument is the server's own address, through which the administrator holds up the command and kills its client.
"""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis

from settings import connection

server = redis.Redis(sys.argv[1], username="redis-ha", password=os.environ["ADMIN_PASSWORD"])


def waiting_client():
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for client in server.client_list():
            if client["cmd"] == "blpop" and "b" in client["flags"]:
                return client["id"]
        time.sleep(0.01)
    raise TimeoutError("the command has not reached the server")


def survives(request):
    server.delete("retries")
    with ThreadPoolExecutor() as pool:
        result = pool.submit(request)
        server.client_kill_filter(_id=waiting_client())
        server.rpush("retries", "job")
        return not result.exception()


requests = {
    "command": lambda: connection.blpop("retries", 30),
    "pipeline": lambda: connection.pipeline(transaction=False).blpop("retries", 30).execute(),
}
print(*(name for name, request in requests.items() if survives(request)))

# SPDX-License-Identifier: GPL-2.0-or-later
"""A redis-py subscriber ("worker") or publisher, depending on the argument."""

import sys

from records import NAME, produce, record
from settings import connection

if sys.argv[1] == "worker":
    subscription = connection.pubsub(ignore_subscribe_messages=True)
    subscription.subscribe(NAME)
    for message in subscription.listen():
        record("done", message["data"].decode())
else:
    produce(lambda job: connection.publish(NAME, job))

# SPDX-License-Identifier: GPL-2.0-or-later
"""An RQ worker or producer, depending on the argument."""

import sys

from rq import Queue, Worker

from records import NAME, produce
from settings import connection

queue = Queue(NAME, connection=connection)
if sys.argv[1] == "worker":
    Worker([queue], connection=connection).work()
else:
    produce(lambda job: queue.enqueue("records.record", "done", job))

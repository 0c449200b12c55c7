# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes a cluster run out of memory during a save, for the tests and the benchmark. The lab needs `memory_mb`."""

import threading
from contextlib import contextmanager, suppress

from cluster.helpers.load import VALUE_BYTES, connect, fill, write_keys
from cluster.helpers.setup_cluster import CONF
from observer.resp import Refused

KEYS = 100_000
SAVE_S = 12
SPARE_MB = 45  # This is less than a fork copies during a save.
BATCH = 400


@contextmanager
def overwriting(cluster, keys=KEYS, bytes_per_s=8 * 10**6):
    """Changes the dataset without growing it, so that the kernel has to copy the pages of a fork."""
    is_over = threading.Event()

    def overwrite():
        first = 0
        while not is_over.is_set():
            with suppress(OSError, Refused), connect(cluster, answer_within=10) as connection:
                while not is_over.wait(BATCH * VALUE_BYTES / bytes_per_s):
                    write_keys(connection, "data", [number * 7919 % keys for number in range(first, first + BATCH)])
                    first += BATCH
            is_over.wait(0.1)

    thread = threading.Thread(target=overwrite)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def slow_down_saves(cluster, keys=KEYS):
    """Makes each save of that many keys take SAVE_S, also after a restart."""
    delay_us = SAVE_S * 10**6 // keys
    for node in cluster.lab.servers:
        cluster.redis(node.name, "CONFIG", "SET", "rdb-key-save-delay", str(delay_us))
        node.run(f"echo rdb-key-save-delay {delay_us} >>{CONF}")


def begin_save(cluster, name):
    has_aof = cluster.info(name, "persistence")["aof_enabled"] == "1"
    cluster.redis(name, "BGREWRITEAOF" if has_aof else "BGSAVE")


def is_saving(cluster, name):
    info = cluster.info(name, "persistence")
    return "1" in (info["rdb_bgsave_in_progress"], info["aof_rewrite_in_progress"])


def leave_no_room_for_a_fork(cluster, primary):
    """Writes 100 MB, and then limits each node to less than it needs for a save during overwriting()."""

    def is_backlog_full():
        info = cluster.info(primary)
        return int(info["repl_backlog_histlen"]) >= int(info["repl_backlog_size"])

    fill(cluster, primary, KEYS)
    with overwriting(cluster):
        cluster.wait(is_backlog_full, 60, "the backlog has reached its size")
    cluster.wait(
        lambda: not any(is_saving(cluster, node.name) for node in cluster.lab.servers), 60, "no server has a fork"
    )
    slow_down_saves(cluster)
    for node in cluster.lab.nodes:
        node.limit_memory(node.memory_used() + SPARE_MB)

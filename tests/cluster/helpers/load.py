# SPDX-License-Identifier: GPL-2.0-or-later
"""Large datasets, bursts, many connections and slow disks, for the tests and the benchmarks."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager

from cluster.helpers.setup_cluster import CONF, ProfileCluster
from cluster.helpers.synchronous_kit import wait_counted
from cluster.helpers.users import ADMIN
from observer import Crowd
from observer.resp import Connection

VALUE_BYTES = 1000
BATCH = 5000  # The keys that are written before the replicas must catch up
EMULATED_KEYS = 20_000  # A loading server responds after every 2 MB, so there must be some.


class SlowDiskCluster(ProfileCluster):
    """Its disks work normally until a test delays or stalls them. The lab should have stallable disks."""

    def __init__(self, lab, profile):
        for node in lab.nodes:
            node.delay_fsync(0)
        super().__init__(lab, profile)
        if profile == "durable":
            wait_counted(self)


@contextmanager
def slow_fsync(lab, milliseconds, megabytes_per_s=0):
    for node in lab.nodes:
        node.delay_fsync(milliseconds, megabytes_per_s)
    yield
    for node in lab.nodes:
        node.delay_fsync(0)


@contextmanager
def disks_stalled(cluster, names, *directories):
    with ExitStack() as stalls:
        for name in names:
            stalls.enter_context(cluster.node(name).disks_stalled(*directories))
        yield


def connect(cluster, address=None, answer_within=120):
    """Returns a context with a connection from the client: the administrator's, or an application's to the write port."""
    is_admin = address and cluster.admin_password
    with cluster.lab.client.network():
        return closing(
            Connection(
                address or (cluster.example.vip, cluster.writes_port),
                (ADMIN, cluster.admin_password) if is_admin else cluster.example.password,
                connect_within=5,
                answer_within=answer_within,
            )
        )


def write_keys(connection, prefix, numbers):
    """Sends one pipeline of values that Redis cannot compress, and reads all replies."""
    value = os.urandom(VALUE_BYTES // 2).hex()
    connection.send_pipeline(("SET", f"{prefix}:{number}", value) for number in numbers)
    for _ in numbers:
        connection.read()


def fill(cluster, primary, keys):
    """Writes values of VALUE_BYTES directly to the primary, unless it has them."""
    value = os.urandom(VALUE_BYTES // 2).hex()
    with connect(cluster, (cluster.node(primary).address, cluster.node_port)) as connection:
        if connection.call("EXISTS", f"data:{keys - 1}"):
            return
        for first in range(0, keys, BATCH):
            numbers = range(first, min(first + BATCH, keys))
            connection.call("MSET", *(part for number in numbers for part in (f"data:{number}", value)))
            connection.call("WAIT", len(cluster.lab.servers) - 1, 60_000)


def emulate_large_dataset(cluster, primary, pass_s=11):
    """Makes each load and each save of a small dataset take about `pass_s`, also after a restart."""
    fill(cluster, primary, EMULATED_KEYS)
    for node in cluster.lab.servers:
        cluster.redis(
            node.name, "BGREWRITEAOF" if cluster.info(node.name, "persistence")["aof_enabled"] == "1" else "SAVE"
        )
        for setting in ("key-load-delay", "rdb-key-save-delay"):
            delay_us = round(pass_s * 10**6 / EMULATED_KEYS)
            cluster.redis(node.name, "CONFIG", "SET", setting, str(delay_us))
            node.run(f"echo {setting} {delay_us} >>{CONF}")


def burst(cluster, megabytes, clients=50):
    """Has each client send its share in one pipeline. Returns the errors of those that did not get all replies."""

    def send(number):
        with connect(cluster, answer_within=600) as connection:
            write_keys(connection, f"burst:{number}", range(megabytes * 10**6 // VALUE_BYTES // clients))

    with ThreadPoolExecutor(clients) as pool:
        results = [pool.submit(send, number) for number in range(clients)]
    return [result.exception() for result in results if result.exception()]


@contextmanager
def crowd(cluster, count):
    """Yields that many idle clients of the write port, once all are served."""
    with Crowd(
        cluster.lab.client, (cluster.example.vip, cluster.writes_port), cluster.example.password_file, count
    ) as clients:
        cluster.lab.wait(clients.is_served, 60, f"{count} clients are served", every=0.3)
        yield clients


def full_syncs(cluster):
    """Returns the number of full syncs that the servers have begun so far, according to their logs."""
    return sum(
        log.read_text().count("Full resync from")
        for node in cluster.lab.servers
        for log in node.log_dir.glob("*/*-server.log")
    )


def fail_counts(cluster):
    """Returns {(node, resource): fail count}."""
    return {
        (node.get("name"), resource.get("id")): resource.get("fail-count")
        for node in cluster.crm_mon().iterfind("node_history/node")
        for resource in node.iterfind("*[@fail-count]")
    }


def downtime(observer):
    """Waits for one more write, ends the observation, and returns the longest time without a write in seconds."""
    observer.wait_writes_after(time.monotonic(), 120)
    return observer.finish().longest_gap("plain")


def recorded_downtime_s(cluster):
    """Returns the total write downtime in the metrics, or None if no running node knows it."""
    metrics = "\n".join(node.output("redis-ha metrics", check=False) for node in cluster.servers_on())
    return max(map(float, re.findall(r"^redis_ha_write_downtime_seconds_total\S* (\S+)", metrics, re.M)), default=None)

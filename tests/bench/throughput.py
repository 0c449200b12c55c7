# SPDX-License-Identifier: GPL-2.0-or-later
"""Measures request rates with redis-benchmark, directly at the primary and through the virtual IP."""

import csv

from cluster.helpers.example import REDIS

RUN_S = 1.5


def benchmark(system, host, options, requests, command="set"):
    """Returns the rate per second, and the median and 99th percentile of the latency in milliseconds."""
    port = system.cluster.writes_port if host == system.example.vip else REDIS
    output = system.lab.client.output(
        [
            "redis-benchmark",
            "-h",
            host,
            "-p",
            str(port),
            "-a",
            system.example.password,
            "-t",
            command,
            "-n",
            str(requests),
            "--csv",
            *options.split(),
        ],
        timeout=120,
    )
    (row,) = csv.DictReader(line for line in output.splitlines() if line.startswith('"'))
    return float(row["rps"]), float(row["p50_latency_ms"]), float(row["p99_latency_ms"])


def measure_load(system, options, trial_requests, runs):
    """Returns the results for each host. The hosts take turns, so that a disturbance affects all of them."""
    hosts = system.lab.node(system.primary()).address, system.example.vip
    requests = {host: int(benchmark(system, host, options, trial_requests)[0] * RUN_S) for host in hosts}
    rounds = [[benchmark(system, host, options, requests[host]) for host in hosts] for _ in range(runs)]
    return list(zip(*rounds))

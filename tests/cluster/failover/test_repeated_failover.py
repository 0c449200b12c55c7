# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary changes many times, one time in five because of a crash. Every kind of client is disconnected at each
change, no confirmed write is lost, and resource usage does not grow after the first ten changes.
"""

import subprocess
import time

from cluster.helpers.example import WRITES
from cluster.helpers.passive_clients import PassiveClients

WARM_UP = 10  # After this many changes, every file and buffer has been created.
DISCONNECT_WITHIN_S = 2.0
GROWTH_FACTOR = 1.25  # A larger increase counts as a leak.
MEASURE = r"""
for name in redis-watch sentinel-feed haproxy-watch; do
    pid=$(pgrep -x "$name")
    echo "$name, kB: $(awk '/^VmRSS/ { print $2 }' "/proc/$pid/status")"
    echo "$name, anonymous, kB: $(awk '/^RssAnon/ { print $2 }' "/proc/$pid/status")"
    echo "$name, descriptors: $(ls "/proc/$pid/fd" | wc -l)"
done
cd /run/redis-ha
echo "files: $(find . /var/lib/redis-ha -type f | wc -l)"
echo "files except logs, kB: $(($(find . /var/lib/redis-ha -type f -not -name '*.log' -exec cat {} + | wc -c) / 1024))"
echo "logs, MB: $(($(find . /var/lib/redis-ha -type f -name '*.log' -exec cat {} + | wc -c) >> 20))"
echo "CIB, kB: $(($(cibadmin --query | wc -c) / 1024))"
"""


def footprint(cluster):
    """Returns the highest value of each measurement among the nodes, by name."""
    outputs = [node.output(["sh", "-c", MEASURE]).splitlines() for node in cluster.lab.nodes]
    return {
        lines[0].rpartition(": ")[0]: max(int(line.rpartition(": ")[2]) for line in lines) for lines in zip(*outputs)
    }


def switch_over(node):
    """Returns the time at which the command announced its target. Until then, it has only checked the cluster."""
    with node.popen(["timeout", "60", "redis-ha", "switchover"], stdout=subprocess.PIPE, text=True) as command:
        lines = [(time.monotonic(), line) for line in command.stdout]
    assert command.returncode == 0, lines
    (began,) = [when for when, line in lines if "Switchover target" in line]
    return began


def test_repeated_failovers_leak_nothing_and_disconnect_all_clients(observed, cluster, pytestconfig, report_figure):
    events, delays, samples = max(pytestconfig.getoption("--events"), WARM_UP + 2), [], []
    for number in range(events):
        if number in (WARM_UP, (WARM_UP + events) // 2):
            samples.append(footprint(cluster))
        old = cluster.wait_healthy()
        listeners = PassiveClients(cluster.lab, cluster.example.vip, cluster.example.password, WRITES)
        if number % 5:
            began = switch_over(cluster.node(old))
        else:
            began = time.monotonic()
            cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.lab.wait(lambda: not listeners.still_connected(), 30, f"event {number}: all clients are disconnected")
        delays += [(when - began, kind, number) for kind, when in listeners.disconnect_times().items()]
        cluster.cleanup()
    cluster.wait_healthy()
    samples.append(footprint(cluster))
    longest_s, slowest_client, _ = max(delays)
    report_figure(f"{events} changes; the slowest disconnect took {longest_s:.2f} s ({slowest_client})")
    usage = {name: [sample[name] for sample in samples] for name in samples[0]}
    summary = "; ".join(f"{name}: {values}" for name, values in usage.items())
    report_figure(f"after ten changes, half-way, and at the end: {summary}")
    assert [delay for delay in delays if delay[0] > DISCONNECT_WITHIN_S] == []
    # Logs are truncated at 8 MiB, which is within the margin.
    assert {name: values for name, values in usage.items() if values[-1] > values[0] * GROWTH_FACTOR + 10} == {}

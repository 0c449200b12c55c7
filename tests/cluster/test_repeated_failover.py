# SPDX-License-Identifier: GPL-2.0-or-later
"""One cluster's life: the role moves again and again, one time in five since the primary crashed. Clients of every kind hear
of each change, no confirmed write is lost, and the suite needs as much at the end as after the first ten.
"""

import time


from .example import WRITES
from .test_client_disconnect import PassiveClients

FIRST = 10  # events, until all that is kept has been made once
HEARD_WITHIN = 2.0  # s
MORE = 1.25  # times as much counts as growth
COUNT = r"""
for name in redis-watch sentinel-feed haproxy-watch; do
    pid=$(pgrep -x "$name")
    echo "$name, kB: $(awk '/^VmRSS/ { print $2 }' "/proc/$pid/status")"
    echo "$name, its own, kB: $(awk '/^RssAnon/ { print $2 }' "/proc/$pid/status")"
    echo "$name, descriptors: $(ls "/proc/$pid/fd" | wc -l)"
done
cd /run/redis-ha
echo "files: $(find . /var/lib/redis-ha -type f | wc -l)"
echo "files but logs, kB: $(($(find . /var/lib/redis-ha -type f -not -name '*.log' -exec cat {} + | wc -c) / 1024))"
echo "logs, MB: $(($(find . /var/lib/redis-ha -type f -name '*.log' -exec cat {} + | wc -c) >> 20))"
echo "CIB, kB: $(($(cibadmin --query | wc -c) / 1024))"
"""


def footprint(cluster):
    """What a node needs at most, by name."""
    told = [node.output(["sh", "-c", COUNT]).splitlines() for node in cluster.lab.nodes]
    return {lines[0].rpartition(": ")[0]: max(int(line.rpartition(": ")[2]) for line in lines) for lines in zip(*told)}


def test_nothing_grows_and_everybody_hears(observed, cluster, pytestconfig, report_figure):
    events, late, seen = max(pytestconfig.getoption("--events"), FIRST + 2), [], []
    for number in range(events):
        if number in (FIRST, (FIRST + events) // 2):
            seen.append(footprint(cluster))
        old = cluster.wait_healthy()
        listeners = PassiveClients(cluster.lab, cluster.example.vip, cluster.example.password, WRITES)
        began = time.monotonic()
        if number % 5:
            cluster.node(old).run(["redis-ha", "switchover"], timeout=60)
        else:
            cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        cluster.lab.wait(lambda: not listeners.still_connected(), 30, f"event {number}: all have heard")
        late += [(when - began, kind, number) for kind, when in listeners.disconnect_times().items()]
        cluster.cleanup()
    cluster.wait_healthy()
    seen.append(footprint(cluster))
    report_figure(f"{events} changes; the last to hear of one: {max(late)[1]}, after {max(late)[0]:.2f} s")
    needs = {name: [one[name] for one in seen] for name in seen[0]}
    report_figure("after ten changes, half-way, at the end: " + "; ".join(f"{name}: {values}" for name, values in needs.items()))
    assert [one for one in late if one[0] > HEARD_WITHIN] == []
    # Logs are emptied when they have 8 MiB.
    assert {name: values for name, values in needs.items() if values[-1] > values[0] * MORE + 10} == {}

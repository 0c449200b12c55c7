# SPDX-License-Identifier: GPL-2.0-or-later
"""The history and the metrics count the time in which the gate acknowledges nothing."""

import time

import pytest

from cluster.helpers.load import disks_stalled, downtime, emulate_large_dataset, recorded_downtime_s
from cluster.helpers.site_outage import boot, power_failure
from cluster.helpers.synchronous_kit import last_promotion, wait_counted

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]


def test_a_stall_without_a_promotion_is_counted(cluster, observed):
    before = recorded_downtime_s(cluster)
    with disks_stalled(cluster, cluster.replicas()):
        time.sleep(15)  # This is the fault's duration.
    seen_s = downtime(observed)
    wait_counted(cluster)
    assert recorded_downtime_s(cluster) - before == pytest.approx(seen_s, rel=0.1)


@pytest.mark.parametrize("fault", ["two-crashes", "power-failure"])
def test_a_promotion_lasts_until_a_replica_confirms(cluster, report_figure, fault):
    primary, replica = cluster.promoted(), cluster.replicas()[0]
    cluster.discard_after_test()
    emulate_large_dataset(cluster, primary, pass_s=4)
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        if fault == "two-crashes":
            cluster.kill_redis(replica)
            cluster.kill_redis(primary)
        else:
            power_failure(cluster.lab)
            boot(cluster.lab)
        seen_s = downtime(observer)
    wait_counted(cluster)
    recorded_s = last_promotion(cluster)["writes_off_ms"] / 1000
    report_figure(f"{fault}: clients saw {seen_s:.2f} s, and the history has {recorded_s:.2f} s")
    assert recorded_s == pytest.approx(seen_s, rel=0.1) if fault == "two-crashes" else recorded_s >= seen_s

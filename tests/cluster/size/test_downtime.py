# SPDX-License-Identifier: GPL-2.0-or-later
"""The history and the metrics count the time in which the gate acknowledges nothing, or no node has the virtual IP."""

import time

import pytest

from cluster.helpers.load import disks_stalled, downtime, emulate_large_dataset, recorded_downtime_s
from cluster.helpers.site_outage import boot, power_failure
from cluster.helpers.synchronous_kit import last_promotion, wait_counted
from cluster.helpers.topologies import powered_off, wait_ok, wait_writes

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]


def test_a_stall_without_a_promotion_is_counted(cluster, observed):
    before = recorded_downtime_s(cluster)
    with disks_stalled(cluster, cluster.replicas()):
        time.sleep(15)  # This is the fault's duration.
    seen_s = downtime(observed)
    wait_counted(cluster)
    assert recorded_downtime_s(cluster) - before == pytest.approx(seen_s, rel=0.1)


def test_a_resignation_includes_the_time_without_progress(cluster, observed):
    primary = cluster.promoted()
    with disks_stalled(cluster, [primary], "/var/lib/redis-ha"):
        observed.wait_writes_after(time.monotonic() + 2, 30)
    seen_s = downtime(observed)
    cluster.wait_promoted_elsewhere(primary)
    wait_counted(cluster)
    assert last_promotion(cluster)["writes_off_ms"] / 1000 == pytest.approx(seen_s, rel=0.1)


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


@pytest.mark.parametrize("profile, topology", [("standard", "plain"), ("fast", "proxies")])
def test_the_loss_of_the_virtual_ip_is_counted(cluster, report_figure):
    holder = cluster.vip_node()
    if cluster.promoted() == holder:
        cluster.node(holder).run("redis-ha switchover")
    wait_ok(cluster)
    with cluster.observer() as observer:
        observer.wait_writes_after(time.monotonic() + 1, 30)
        before = recorded_downtime_s(cluster)
        with powered_off(cluster, holder):
            wait_writes(observer)
        cluster.wait_healthy()
        seen_s = downtime(observer)
    recorded_s = recorded_downtime_s(cluster) - before
    report_figure(f"{cluster.profile}, lost holder: clients saw {seen_s:.2f} s, and the counter has {recorded_s:.2f} s")
    assert recorded_s > 0 and recorded_s == pytest.approx(seen_s, rel=0.1, abs=0.5)


@pytest.mark.profiles("fast")
@pytest.mark.topologies("plain")
def test_a_partitioned_primary_adds_no_downtime_of_its_own(unfenced, observed):
    old, before = unfenced.node(unfenced.promoted()), recorded_downtime_s(unfenced)
    old.cut()
    time.sleep(12)  # This is the fault's duration.
    unfenced.lab.heal()
    unfenced.wait_healthy()
    promotion_s = last_promotion(unfenced)["writes_off_ms"] / 1000
    assert recorded_downtime_s(unfenced) - before == pytest.approx(promotion_s, abs=0.5)

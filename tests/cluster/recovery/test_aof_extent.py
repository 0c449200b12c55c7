# SPDX-License-Identifier: GPL-2.0-or-later
"""In `durable`, an intact AOF is never taken for a damaged one, nor the reverse."""

import pytest

from cluster.helpers.broken_links import dropping
from cluster.helpers.setup_cluster import CONF
from cluster.helpers.site_outage import (
    aof_file,
    assert_nothing_lost,
    boot,
    damage,
    kept,
    orderly_stop,
    overwrite,
    power_failure,
    rewrite,
    zero_middle,
)
from cluster.helpers.synchronous_kit import lagging, replace_gate

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("disks")]
WRITES = 20
WATERMARK = "/var/lib/redis-ha/redis/redis/watermark"


def test_the_first_primary_has_never_rewritten_its_aof(cluster, ledger):
    """INFO omits the empty base file that Redis creates at its first start. This needs a new cluster.

    The value ends in line breaks, so that an extent which is too short also ends in one.
    """
    primary = cluster.promoted()
    base = aof_file(cluster.node(primary), "b").stat().st_size
    cluster.via_vip_retrying(
        "EVAL", "redis.call('SET', 'last', ('\\r\\n'):rep(200) .. ('x'):rep(ARGV[1]))", 0, base % 2
    )
    assert int(cluster.via_vip_retrying("STRLEN", "last")) >= 400
    power_failure(cluster.lab)
    boot(cluster.lab)
    ledger.write(WRITES)
    assert int(cluster.via_vip_retrying("STRLEN", "last")) >= 400
    assert not kept(cluster)


def test_rewrites_at_a_power_failure(cluster, ledger):
    before = kept(cluster)
    for name in cluster.names:
        rewrite(cluster, name)
        cluster.redis(name, "CONFIG", "SET", "auto-aof-rewrite-min-size", 1, "auto-aof-rewrite-percentage", 1)
    with ledger.writing():
        ledger.wait_writes(10 * WRITES)
        power_failure(cluster.lab)
    boot(cluster.lab)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)
    assert kept(cluster) == before


def zero_from_name(data):
    """Redis reports an unknown command, as it does if a module is missing."""
    start = data.index(b"MULTI", len(data) // 2) + 4
    return data[:start] + bytes(200) + data[start + 200 :]


def flip_length(data):
    """One bit makes the last value seem to go beyond the end of the file."""
    return b"$900\r\n".join(data.rsplit(b"$100\r\n", 1))


@pytest.mark.parametrize(
    "kind, change",
    [("i", zero_middle), ("i", zero_from_name), ("i", flip_length), ("b", zero_middle)],
    ids=["middle", "name", "length", "base"],
)
def test_the_primary_has_damage_below_its_extent(cluster, ledger, kind, change):
    node = cluster.node(cluster.promoted())
    rewrite(cluster, node.name)
    ledger.write(WRITES)
    power_failure(cluster.lab)
    path = aof_file(node, kind)
    overwrite(path, change(path.read_bytes()))
    boot(cluster.lab)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)


def test_the_manifest_is_empty(cluster, ledger):
    node = cluster.node(cluster.promoted())
    cluster.redis(node.name, "SAVE")
    ledger.write(WRITES)
    power_failure(cluster.lab)
    overwrite(aof_file(node, "b").with_name("appendonly.aof.manifest"), b"")
    boot(cluster.lab)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)


def test_a_clean_stop_does_not_vouch_for_later_damage(cluster, ledger):
    """The damaged replica has confirmed none of the last writes, so its AOF still has its extent."""
    primary, node = cluster.promoted(), cluster.node(cluster.replicas()[0])
    with dropping(node, input=f"tcp dport {cluster.gate_port} meta length > 100"):
        ledger.write(WRITES)
        orderly_stop(cluster)
    damage(node, "end-zeroed")
    boot(cluster.lab, absent=primary)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)


def test_another_name_for_the_aof(cluster, ledger):
    """The stop saves an RDB file, so the agent accepts the new name, and must load that file."""
    before = kept(cluster)
    cluster.discard_after_test()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=90")
    for node in cluster.lab.nodes:
        node.run(f"echo 'appendfilename other.aof' >> {CONF}")
    cluster.pcs("resource", "enable", "redis-clone")
    cluster.wait(lambda: all(cluster.info(name) for name in cluster.names), 60, "the servers run")
    assert kept(cluster) == before
    ledger.write(WRITES)
    ledger.verify()


def test_the_only_confirming_gate_fails(cluster, ledger):
    primary, (confirming, behind) = cluster.promoted(), cluster.replicas()
    with lagging(cluster, primary, behind), ledger.writing():
        replace_gate(cluster, confirming, "STOP")
        ledger.wait_writes(WRITES)
        old = cluster.processes(confirming, "redis-gate")
        cluster.node(confirming).run(["rm", WATERMARK])
        cluster.wait(lambda: set(cluster.processes(confirming, "redis-gate")) - set(old), 60, "another gate runs")
        ledger.wait_writes(WRITES)
    ledger.verify()

# SPDX-License-Identifier: GPL-2.0-or-later
"""A crashed server does not load an AOF that a full sync will replace, but keeps it until then."""

from contextlib import ExitStack

import pytest

from cluster.helpers.ledger import Ledger
from cluster.helpers.load import VALUE_BYTES, fail_counts, fill
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.site_outage import assert_nothing_lost, boot, kept, power_failure, rewrite, wait_ok
from cluster.helpers.synchronous_kit import lagging, wait_counted

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("disks")]
KEYS, WRITES = 20_000, 40


@pytest.fixture
def ledger(cluster):
    result = Ledger(cluster)
    fill(cluster, wait_counted(cluster), KEYS)
    result.write(WRITES)
    wait_ok(cluster)
    return result


def wait_skipped(cluster, name):
    command = ["grep", "-qs", "skips-aof=1", "/run/redis-ha/redis/redis/startup"]
    cluster.wait(lambda: cluster.node(name).run(command, check=False).returncode == 0, 30, f"{name} skips its AOF")
    cluster.wait(lambda: cluster.redis(name, "PING"), 30, f"{name} responds")


def crash_without_sync(cluster, stack, name):
    """The primary makes the server wait for its full sync, until the stack is closed or that node fails."""
    primary = cluster.promoted()
    cluster.redis(primary, "CONFIG", "SET", "repl-diskless-sync-delay", "600")
    stack.callback(lambda: cluster.redis(cluster.promoted(), "CONFIG", "SET", "repl-diskless-sync-delay", "1"))
    cluster.kill_redis(name)
    wait_skipped(cluster, name)


def assert_has_only_listed_files(cluster, name):
    def has_no_others():
        files = set(cluster.node(name).output(f"ls {DATA}/appendonlydir").split())
        manifest = cluster.node(name).read(f"{DATA}/appendonlydir/appendonly.aof.manifest")
        return files == {"appendonly.aof.manifest", *(line.split()[1] for line in manifest.splitlines())}

    cluster.wait(has_no_others, 90, f"{name} has deleted its previous AOF", every=1)
    assert not kept(cluster)


@pytest.mark.parametrize("role", ["primary", "replica"])
def test_a_crashed_server_starts_empty_and_counts_again(cluster, ledger, role):
    name = cluster.promoted() if role == "primary" else cluster.replicas()[0]
    with ledger.writing():
        cluster.kill_redis(name)
        wait_skipped(cluster, name)
        wait_counted(cluster)
    ledger.verify()
    assert cluster.redis(name, "EXISTS", f"data:{KEYS - 1}") == "1"
    assert_has_only_listed_files(cluster, name)


@pytest.mark.parametrize("fault", ["primary-lost", "power-failure"])
def test_the_skipped_aof_is_loaded_if_no_other_has_its_writes(cluster, ledger, fault):
    primary, (name, behind) = cluster.promoted(), cluster.replicas()
    cluster.discard_after_test()
    with ExitStack() as stack:
        with lagging(cluster, primary, behind):
            ledger.write(WRITES)
            crash_without_sync(cluster, stack, name)
            rewrite(cluster, name)  # That of the empty server must not pass for the data.
            if fault == "primary-lost":
                cluster.node(primary).power_off()
            else:
                power_failure(cluster.lab)
                boot(cluster.lab, absent=primary)
        ledger.write(WRITES)
    assert cluster.promoted() == name
    assert int(fail_counts(cluster).get((name, "redis"), 0)) <= 1  # The restart with the files is no failure.
    assert_nothing_lost(cluster, ledger)


def test_the_aof_stays_if_the_mode_is_turned_off(cluster, ledger):
    name = cluster.replicas()[0]
    cluster.discard_after_test()
    with ExitStack() as stack:
        crash_without_sync(cluster, stack, name)
        rewrite(cluster, name)
        cluster.pcs("resource", "update", "redis", "synchronous=false")
        cluster.pcs("node", "standby", name, "--wait", timeout=180)
    manifest = cluster.node(name).read(f"{DATA}/appendonlydir/appendonly.aof.manifest")
    files = [f"{DATA}/appendonlydir/{line.split()[1]}" for line in manifest.splitlines()]
    assert sum(map(int, cluster.node(name).output(["stat", "--format=%s", *files]).split())) > KEYS * VALUE_BYTES
    cluster.pcs("node", "unstandby", name)


def test_a_stop_puts_the_aof_back(cluster, ledger):
    name = cluster.replicas()[0]
    manifest = f"{DATA}/appendonlydir/appendonly.aof.manifest"
    before = cluster.node(name).read(manifest)
    with ExitStack() as stack:
        crash_without_sync(cluster, stack, name)
        cluster.pcs("node", "standby", name, "--wait", timeout=180)
    assert cluster.node(name).read(manifest) == before
    assert_has_only_listed_files(cluster, name)
    cluster.pcs("node", "unstandby", name)
    wait_counted(cluster)
    ledger.verify()

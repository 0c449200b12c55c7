# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster takes over from a plain server without losing a write, also if a verb or a node fails on the way."""

import re
import subprocess

import pytest

from cluster.helpers.findings import wait_finding
from cluster.helpers.load import BATCH, VALUE_BYTES, write_keys
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.site_outage import boot, power_failure
from cluster.helpers.standby import (
    AUTH_FILE,
    OLD_PASSWORD,
    PlainServer,
    Writers,
    allow_way_back,
    follow,
    kill_after,
    kill_at_cib,
    run,
    wait_state,
    wait_value,
)
from documents import commands, sample_output

RUNBOOK = "docs/migration.md"
TAKE_OVER = "redis-ha take-over --yes"
both_profiles = pytest.mark.profiles("fast", "durable")


def run_section(cluster, heading, answer=""):
    lines = "\n".join([f"set -e; export REDISCLI_AUTH='{OLD_PASSWORD}'", *commands(RUNBOOK, heading)])
    lines = re.sub("redis-ha follow .*", rf"\g<0> --auth-file {AUTH_FILE}", lines)
    lines = re.sub("systemctl .*", "", lines)  # This old server has no Sentinels.
    return run(
        cluster,
        lines.replace("198.51.100.11", cluster.lab.client.address).replace("192.0.2.10", cluster.address),
        answer,
    )


@pytest.mark.release
@both_profiles
def test_the_runbook_moves_in_and_back(cluster, old, pytestconfig, report_figure):
    keys = pytestconfig.getoption("--megabytes") * 10**6 // VALUE_BYTES
    with old.connect() as connection:
        for first in range(0, keys, BATCH):
            write_keys(connection, "data", range(first, first + BATCH))
    with Writers(old):
        assert "STANDBY" in run_section(cluster, "Follow the old server", "follow\nfollow")
    old.call("DEL", "written")
    with Writers(old, cluster) as writers:
        writers.wait_writes(old)
        (line,) = sample_output(RUNBOOK, "Take over")
        assert line.strip() in run_section(cluster, "Take over", "take-over")
        writers.wait_writes(cluster)
        writers.assert_all_are_on(cluster)
        assert int(cluster.via_vip("DBSIZE")) > keys
        (gap,) = writers.gaps()
        report_figure(f"{cluster.profile}, moving in with {keys} keys: {gap:.2f} s without writes")
        wait_state(cluster, "ok")

        allow_way_back(cluster, old)
        run_section(cluster, "Keep a way back")
        cluster.wait(lambda: old.info("master_link_status") == "up", 120, "the old server replicates")
        run_section(cluster, "Go back", "follow\nfollow")
        writers.wait_writes(old)
        writers.assert_all_are_on(old)
        assert len(writers.gaps()) == 2
    wait_state(cluster, "standby")
    old.call("FLUSHALL", "ASYNC")
    run(cluster, TAKE_OVER)


def test_another_server_moves_in_from_this_one(cluster, old, pytestconfig, report_figure):
    servers = [server for server in pytestconfig.getoption("--server") if "valkey" in server.name]
    if not servers:
        pytest.skip("needs Valkey as --server")
    if tuple(map(int, old.info("redis_version").split("."))) >= (7, 3):
        pytest.skip("Valkey reads the data of Redis only up to 7.2")
    cluster.discard_after_test()
    for node in cluster.lab.nodes:
        copy_server(node, servers[0])
    cluster.pcs("resource", "disable", "redis-clone", "--wait")
    cluster.pcs(
        "resource",
        "update",
        "redis",
        f"binary={PREFIX}/bin/{servers[0].name}",
        "user=redis",
        "config=/etc/redis/redis.conf",
    )
    cluster.pcs("resource", "enable", "redis-clone", "--wait")
    version = cluster.info(cluster.wait_healthy(), "server")["valkey_version"]
    follow(cluster, old.address)
    with Writers(old, cluster) as writers:
        writers.wait_writes(old)
        run(cluster, TAKE_OVER)
        writers.wait_writes(cluster)
    writers.assert_all_are_on(cluster)
    (gap,) = writers.gaps()
    report_figure(f"Redis {old.info('redis_version')} to Valkey {version}: {gap:.2f} s without writes")


def refresh(cluster):
    """After this, a change of `upstream` needs a prepared reload, which a declined command must not request."""
    cluster.settle()
    cluster.node("n1").run("crm_resource --refresh --resource redis-clone")
    cluster.settle()


@pytest.mark.profiles("durable")
def test_replaced_data_is_shown_confirmed_and_restorable(cluster, old):
    command = f"redis-ha follow {old.address} --auth-file {AUTH_FILE}"
    refresh(cluster)
    assert "Upstream: 100 keys" in run(cluster, command, "follow\nno", code=1)
    assert cluster.failures() == []
    assert cluster.via_vip("SET", "last", "write") == "OK"
    path = re.search(r"saved to (\S+) on n1", run(cluster, command, "follow\nfollow"))[1]
    wait_value(cluster, "origin", "upstream")
    refresh(cluster)
    run(cluster, "redis-ha take-over", "no", code=1)
    assert not any("[no-fault]" in reason for *_, reason in cluster.failures())
    assert old.call("SET", "still", "writable")
    run(cluster, TAKE_OVER)
    run(cluster, f"redis-ha restore {path}", "restore")
    wait_value(cluster, "last", "write")


def test_an_upstream_needs_no_password_and_may_have_a_name(cluster, tmp_path):
    for node in cluster.lab.nodes:
        node.run(f"echo {cluster.lab.client.address} old.example >>/etc/hosts")
    with PlainServer(cluster.lab, tmp_path, password=""):
        run(cluster, "redis-ha follow old.example:6379 --yes")
        run(cluster, TAKE_OVER)


@pytest.mark.parametrize("profile, point", [("fast", "early"), ("durable", "before"), ("fast", "after")])
def test_a_killed_verb_is_completed_by_running_it_again(cluster, old, point):
    command = f"redis-ha follow {old.address} --auth-file {AUTH_FILE} --yes"
    kill_at_cib(cluster, command, *(("upstream_auth_file", "before") if point == "early" else ("upstream", point)))
    assert "saved to" in run(cluster, command)
    with Writers(old, cluster) as writers:
        writers.wait_writes(old)
        if point == "early":
            kill_after(cluster, TAKE_OVER, "Pausing writes")
        else:
            kill_at_cib(cluster, TAKE_OVER, "upstream", point)
        run(cluster, TAKE_OVER)
        writers.wait_writes(cluster)
    writers.assert_all_are_on(cluster)
    assert len(writers.gaps()) == 1
    assert "upstream" not in cluster.node("n1").output("cibadmin -Q -o resources")


def test_a_stalled_takeover_does_not_undo_that_of_another_node(standby, old):
    node = standby.node("n2")
    with node.popen(
        f"echo $$; read go; exec {TAKE_OVER}", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as first:
        pid = first.stdout.readline()
        with node.popen(f"read go; kill -STOP {pid}", stdin=subprocess.PIPE, text=True):
            first.stdin.close()
            standby.lab.wait(lambda: old.info("role") == "slave", 30, "the upstream has retired", every=0.001)
        try:
            run(standby, TAKE_OVER)
        finally:
            node.run(f"kill -CONT {pid}")
        first.wait(120)
    assert old.info("role") == "slave"


@pytest.mark.parametrize("profile, verb", [("fast", "follow"), ("durable", "take-over")])
def test_a_node_that_was_off_never_brings_old_data_back(unfenced, old, verb):
    cluster = unfenced
    cluster.move_primary_to("n3")
    if verb == "take-over":
        follow(cluster, old.address)
    cluster.node("n3").cluster_stop()
    cluster.node("n3").power_off()
    follow(cluster, old.address)
    old.call("SET", "origin", "last")
    run(cluster, TAKE_OVER)
    wait_value(cluster, "origin", "last")
    for name in ("n1", "n2"):
        cluster.redis(name, "SAVE")
    power_failure(cluster.lab)
    cluster.node("n3").power_on()
    cluster.node("n2").power_on()
    cluster.wait(lambda: cluster.redis("n3", "PING"), 90, "the node with the old data runs")
    cluster.node("n1").power_on()
    cluster.wait_healthy()
    wait_value(cluster, "origin", "last")
    cluster.discard_after_test()


def test_old_data_is_not_promoted_even_if_no_other_is_left(cluster, old):
    cluster.discard_after_test()
    cluster.pcs("node", "standby", "n3", "--wait")
    follow(cluster, old.address)
    cluster.pcs("node", "standby", "n1", "n2", "--wait")
    for name in ("n1", "n2"):
        cluster.node(name).run(f"rm {DATA}/dump.rdb")
    old.process.kill()
    cluster.pcs("node", "unstandby", "--all", "--wait")
    wait_finding(cluster, "n1", "upstream-link-down")
    run(cluster, f"{TAKE_OVER} --force", code=2)
    assert not cluster.promoted()
    old.restart()
    follow(cluster, old.address)
    run(cluster, TAKE_OVER)


@both_profiles
def test_a_standby_survives_a_power_failure_and_takes_over_without_its_upstream(standby, old):
    standby.discard_after_test()
    power_failure(standby.lab)
    old.call("SET", "origin", "later")
    boot(standby.lab)
    wait_state(standby, "standby")
    wait_value(standby, "origin", "later")
    standby.wait(
        lambda: all(
            standby.redis(name, "SAVE") == "OK" and standby.info(name, "persistence")["aof_rewrite_in_progress"] == "0"
            for name in standby.names
        ),
        30,
        "the files are complete",
    )
    old.process.kill()
    power_failure(standby.lab)
    boot(standby.lab)
    wait_finding(standby, "n1", "upstream-link-down", on="n3", state="degraded")
    assert "--force" in run(standby, TAKE_OVER, code=1)
    assert "lost" in run(standby, f"{TAKE_OVER} --force")
    wait_value(standby, "origin", "later")

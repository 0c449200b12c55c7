# SPDX-License-Identifier: GPL-2.0-or-later
"""The generated health checks only test a port, so the route has to keep readers from old data.

An operator may add checks that log in, and remove them again.
"""

import time
from contextlib import suppress

import pytest

from cluster.helpers.example import login_checks_config
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.load import connect
from cluster.helpers.passwords import NEW_PASSWORD, add_new_password, remove_old_password
from documents import commands

READS_AFTER_RESTART = 200


def read_once(cluster, key):
    """Returns the value that a new client of the read port gets, or None if its connection fails."""
    with suppress(OSError), connect(cluster, (cluster.address, cluster.reads_port), answer_within=5) as connection:
        return connection.call("GET", key)
    return None


@pytest.mark.parametrize("with_daemon", [False, True], ids=["alone", "with its daemon"])
def test_a_restarted_replica_serves_no_reads_from_its_files(cluster, with_daemon):
    """It cannot reach the primary afterwards, so it keeps what it has loaded."""
    primary, (replica, other) = cluster.promoted(), cluster.replicas()
    cluster.via_vip("SET", "version", "saved")
    cluster.wait_replicated()
    cluster.redis(replica, "SAVE")
    cluster.via_vip("SET", "version", "current")
    cluster.wait_replicated()
    node, values = cluster.node(replica), set()
    rule = f"meta skuid redis ip daddr {cluster.node(primary).address} tcp flags syn / syn,ack drop"
    node.run(["nft", f"table inet link {{ chain output {{ type filter hook output priority 0; {rule}; }}; }}"])
    try:
        log = next(node.log_dir.glob("*/*-server.log"))
        starts = log.read_text().count("Ready to accept connections")
        node.run(["kill", "-KILL", cluster.pid(replica), *cluster.processes(replica, "redis-watch") * with_daemon])

        def has_restarted():
            values.add(read_once(cluster, "version"))
            return log.read_text().count("Ready to accept connections") > starts

        cluster.wait(has_restarted, 60, f"Redis on {replica} has restarted", every=0.01)
        for _ in range(READS_AFTER_RESTART):
            values.add(read_once(cluster, "version"))
            time.sleep(0.01)
        assert cluster.redis(replica, "GET", "version") == "saved"
    finally:
        node.run("nft delete table inet link")
    assert values - {None} == {"current"}
    cluster.wait(lambda: cluster.usable_servers(primary, "reads") == {replica, other}, 60, "both replicas get readers")


def test_checks_that_log_in_keep_working_and_can_be_removed(cluster):
    cluster.discard_after_test()
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, login_checks_config(cluster.address), 0o644)
    cluster.reload_haproxy("login")
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()

    add_new_password(cluster)
    cluster.example.change_password(NEW_PASSWORD)
    remove_old_password(cluster)
    for name in cluster.names:
        assert NEW_PASSWORD[:8] in cluster.haproxy_command(name, "get var proc.password")
    cluster.wait_healthy()

    for node in cluster.lab.nodes:
        node.run("\n".join(commands("docs/haproxy.md", "Remove the login from the health checks")))
        assert "password" not in node.read(HAPROXY_CFG)
    cluster.reload_haproxy("no-login")
    primary = cluster.wait_healthy()
    cluster.wait(
        lambda: all(",L4OK," in cluster.haproxy_command(name, "show stat") for name in cluster.names)
        and cluster.usable_servers(primary, "reads") == set(cluster.replicas()),
        30,
        "the servers pass checks that do not log in",
    )

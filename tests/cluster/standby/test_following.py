# SPDX-License-Identifier: GPL-2.0-or-later
"""What a standby cluster serves, reports and refuses."""

import subprocess
import time

import pytest

from cluster.helpers.balancer import READY_PORT
from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.load import connect, fail_counts, full_syncs
from cluster.helpers.modules import build_module
from cluster.helpers.passwords import NEW_PASSWORD
from cluster.helpers.setup_cluster import DATA, cluster_from_setup
from cluster.helpers.standby import (
    AUTH_FILE,
    OLD_PASSWORD,
    READ_PORT,
    PlainServer,
    allow_way_back,
    follow,
    run,
    share_password,
    wait_state,
    wait_value,
)
from cluster.helpers.tls import FILES, convert_to_tls

TAKE_OVER = "redis-ha take-over --yes"


def metric(cluster, name):
    lines = cluster.node("n2").output("redis-ha metrics").splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(name + "{")), None)


def assert_refused(cluster, address, cause):
    before = cluster.configuration()
    (error,) = follow(cluster, address, code=1).splitlines()
    assert cause in error and OLD_PASSWORD not in error
    assert cluster.configuration() == before
    assert cluster.via_vip("GETSET", "origin", "cluster") == "cluster"


@pytest.mark.parametrize("profile, topology", [("fast", "plain"), ("standard", "plain"), ("durable", "proxies")])
def test_a_standby_is_monitored_and_maintained(standby, old):
    for name in standby.names:
        assert wait_state(standby, "standby", name)["upstream"] == old.address
    assert run(standby, "redis-ha").startswith(f"STANDBY   Standby of {old.address}, lag 0 s.")
    assert not [each for each in report(standby, "n1", "check")["findings"] if each["severity"] == "error"]
    assert [
        metric(standby, f"redis_ha_{name}") for name in ("state", "standby", "upstream_links", "upstream_lag_seconds")
    ] == [0, 1, 3, 0]
    assert standby.via_vip("GET", "origin", port=READ_PORT) == "upstream"
    with pytest.raises(ConnectionError):  # A connection that is held would time out instead.
        connect(standby, answer_within=10)
    for verb in ("switchover", "force-promote n1", "restore /dev/null"):
        assert "standby" in run(standby, f"redis-ha {verb}", code=1)
    assert "100 keys" in run(standby, "redis-ha backup /root/backups")
    syncs = full_syncs(standby)
    assert "STANDBY" in run(standby, "redis-ha restart")
    assert full_syncs(standby) == syncs
    run(standby, TAKE_OVER)
    wait_state(standby, "ok")
    assert not fail_counts(standby)


@pytest.mark.topologies("balancer")
def test_a_standby_is_not_ready(cluster, tmp_path):
    def codes():
        request = (
            "exec 3<>/dev/tcp/127.0.0.1/%d; printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3" % READY_PORT
        )
        return {node.output(["bash", "-c", request]).split()[1] for node in cluster.lab.nodes}

    share_password(cluster, OLD_PASSWORD)
    with PlainServer(cluster.lab, tmp_path, port=7000) as old:
        follow(cluster, old.address)
        assert codes() == {"503"}
        run(cluster, TAKE_OVER)
    assert codes() == {"200"}


def test_an_unsuitable_upstream_gets_one_error(cluster, old, tmp_path):
    assert_refused(cluster, "no-port", "HOST:PORT")
    assert_refused(cluster, f"{cluster.lab.client.address}:7", "refused")
    cluster.node("n3").run(f"rm {AUTH_FILE}")
    assert_refused(cluster, old.address, "n3")
    share_password(cluster, cluster.password)
    assert_refused(cluster, old.address, "WRONGPASS")
    assert_refused(cluster, f"{cluster.address}:6380", "itself")
    share_password(cluster, OLD_PASSWORD)
    for options, cause in (
        (("--rename-command", "PSYNC", ""), "restore"),
        (("--loadmodule", build_module(tmp_path)), "module"),
        (("--replicaof", "127.0.0.1", 1), "without a link"),
        (("--cluster-enabled", "yes"), "Redis Cluster"),
    ):
        with PlainServer(cluster.lab, tmp_path, *options, port=7000) as other:
            assert_refused(cluster, other.address, cause)
    with PlainServer(cluster.lab, tmp_path, "--databases", 32, port=7000) as other:
        other.call("EVAL", "redis.call('SELECT', 20) redis.call('SET', 'key', 1)", 0)
        assert_refused(cluster, other.address, "database 20")


def test_one_closed_connection_does_not_make_an_upstream_unusable(cluster, old):
    """A cluster closes its clients at each change of role, and once more 10 s after it has handed over."""
    host = cluster.lab.client
    first_request = f"tcp dport {old.port} tcp flags & psh == psh limit rate 1/day burst 1 packets"
    rule = f"{first_request} counter reject with tcp reset"
    host.run(["nft", f"table inet once {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}"])
    try:
        follow(cluster, old.address)
        assert "counter packets 1 " in host.output("nft list table inet once")
    finally:
        host.run("nft delete table inet once")
    run(cluster, TAKE_OVER)


def test_a_newer_upstream_is_never_copied(cluster, old, tmp_path, pytestconfig):
    if not (servers := pytestconfig.getoption("--server")):
        pytest.skip("needs a newer --server")
    for server in servers:
        with PlainServer(cluster.lab, tmp_path, binary=server, port=7000) as newer:
            assert_refused(cluster, newer.address, "version")
    follow(cluster, old.address)
    old.call("SAVE")
    old.argv[0] = str(servers[0])
    old.restart()
    cluster.wait(lambda: "version" in str(report(cluster, "n1")["findings"]), 30, "the status names the cause")
    assert (old.info("sync_full"), cluster.via_vip("DBSIZE", port=READ_PORT)) == ("0", "100")
    run(cluster, f"{TAKE_OVER} --force")


def test_tls_must_match(pytestconfig, tmp_path):
    with cluster_from_setup(pytestconfig, "tls") as plain:
        cluster = convert_to_tls(plain)
        share_password(cluster, OLD_PASSWORD)
        files = [
            part
            for option, name in zip(("ca-cert", "cert", "key"), FILES)
            for part in (f"--tls-{option}-file", cluster.certificates / name)
        ]
        with PlainServer(cluster.lab, tmp_path, "--tls-port", 7000, *files) as old:
            old.call("SET", "origin", "upstream")
            assert "TLS" in follow(cluster, old.address, code=1)
            follow(cluster, f"{cluster.lab.client.address}:7000")
            run(cluster, TAKE_OVER)
            assert cluster.via_vip("GETSET", "origin", "cluster") == "upstream"


def test_a_dataset_beyond_maxmemory_is_neither_followed_nor_promoted(cluster, old):
    def limit(size):
        for name in cluster.names:
            cluster.redis(name, "CONFIG", "SET", "maxmemory", size)

    limit("200mb")
    old.call("SETRANGE", "ballast", 250 << 20, "x")
    assert_refused(cluster, old.address, "maxmemory")
    old.call("DEL", "ballast")
    follow(cluster, old.address)
    old.call("SETRANGE", "ballast", 250 << 20, "x")
    wait_finding(cluster, "n1", "upstream-too-large", state="degraded")
    assert "maxmemory" in run(cluster, TAKE_OVER, code=1)
    old.call("DEL", "ballast")
    limit(0)
    run(cluster, TAKE_OVER)


def test_an_idle_upstream_keeps_its_links_and_readers(standby, old):
    old.call("CONFIG", "SET", "repl-ping-replica-period", 15)  # The default of 10 s breaks a link only now and then.
    syncs = old.info("sync_partial_ok")
    for _ in range(16):
        time.sleep(2)
        assert standby.via_vip("GET", "origin", port=READ_PORT) == "upstream"
        run(standby, "redis-ha")
    assert old.info("sync_partial_ok") == syncs
    run(standby, TAKE_OVER)
    assert {standby.redis(name, "CONFIG", "GET", "repl-timeout").split()[1] for name in standby.names} == {"10"}


def test_an_upstream_that_restarts_empty_does_not_erase_the_standby(standby, old):
    with standby.maintenance():  # The defense must not depend on a poll that comes in time.
        for name in standby.names:
            standby.signal(name, "redis-watch", "STOP")
        old.restart()
        old.call("SET", "origin", "restarted")
        time.sleep(3)
        for name in standby.names:
            standby.signal(name, "redis-watch", "CONT")
    finding = wait_finding(standby, "n1", "upstream-data-lost", state="degraded")
    assert (old.info("sync_full"), standby.via_vip("DBSIZE", port=READ_PORT)) == ("0", "100")
    assert metric(standby, "redis_ha_upstream_links") == 0
    assert "saved to" in run(standby, *remedy_commands(finding, "Alternative"), "follow")
    wait_value(standby, "origin", "restarted")
    run(standby, TAKE_OVER)


def assert_keeps_its_data(standby, old):
    wait_finding(standby, "n1", "upstream-data-lost")
    time.sleep(4)
    assert old.info("sync_full") == "0"
    run(standby, f"{TAKE_OVER} --force")
    wait_value(standby, "origin", "upstream")


@pytest.mark.parametrize("aof", ["no", "yes"])
def test_refilling_an_emptied_upstream_does_not_erase_the_standby(standby, old, aof):
    old.argv += ["--appendonly", aof]
    old.restart()
    if aof == "yes":  # The runbook states that such a loss must be seen before the writers hide it.
        wait_finding(standby, "n1", "upstream-data-lost")
        time.sleep(2)
    old.call("MSET", *range(400))
    assert_keeps_its_data(standby, old)


@pytest.mark.parametrize("has_missed_follow", [False, True])
def test_a_server_without_the_data_does_not_accept_an_emptied_upstream(cluster, old, has_missed_follow):
    standby = cluster
    standby.discard_after_test()
    if has_missed_follow:
        standby.pcs("node", "standby", "n3", "--wait")
    follow(standby, old.address)
    standby.wait(
        lambda: len(set(standby.attributes("redis-epoch").values())) == 1 + has_missed_follow,
        30,
        "the CIB has the epoch",
    )
    standby.pcs("node", "standby", "--all", "--wait")
    old.restart()
    if not has_missed_follow:
        standby.node("n3").run(f"rm {DATA}/dump.rdb")
    standby.pcs("node", "unstandby", "n3")
    wait_finding(standby, "n3", "upstream-data-lost")
    standby.pcs("node", "unstandby", "--all")
    standby.wait(lambda: all(standby.processes(name, "redis-watch") for name in standby.names), 60, "all servers run")
    assert_keeps_its_data(standby, old)


def test_a_successor_that_restarts_empty_does_not_erase_the_cluster(standby, old):
    run(standby, TAKE_OVER)
    allow_way_back(standby, old)
    old.call("REPLICAOF", standby.address, 6383)
    standby.wait(lambda: old.info("master_link_status") == "up", 60, "the old server replicates")
    follow(standby, old.address)
    wait_finding(standby, "n1", "swap-pending")
    old.restart()
    assert_keeps_its_data(standby, old)


def test_a_smaller_loss_of_the_upstream_is_copied(standby, old):
    """The runbook states this limit."""
    old.call("SAVE")
    old.call("SET", "origin", "unsaved")
    wait_value(standby, "origin", "unsaved")
    old.restart()
    wait_value(standby, "origin", "upstream")
    run(standby, TAKE_OVER)


def test_an_upstream_behind_a_balancing_proxy_is_copied(cluster, old, tmp_path):
    """Redis 8 would open a second connection for its full sync, which the proxy sends to the other replica."""

    def rdb_channel():
        return {cluster.redis(name, "CONFIG", "GET", "repl-rdb-channel") for name in cluster.names}

    host, config, before = cluster.lab.client.address, tmp_path / "haproxy.cfg", rdb_channel()
    config.write_text(f"listen all\n bind :7000\n balance roundrobin\n server a {host}:7001\n server b {host}:7002\n")
    options = ("--replicaof", host, old.port, "--masterauth", OLD_PASSWORD, "--repl-diskless-sync-delay", 0)
    with (
        PlainServer(cluster.lab, tmp_path, *options, port=7001) as first,
        PlainServer(cluster.lab, tmp_path, *options, port=7002) as second,
        cluster.lab.client.popen(["haproxy", "-db", "-n", "100", "-f", str(config)]) as proxy,
    ):
        try:
            cluster.wait(
                lambda: {each.info("master_link_status") for each in (first, second)} == {"up"}, 60, "both replicate"
            )
            follow(cluster, f"{host}:7000")
            wait_value(cluster, "origin", "upstream")
            assert all(not value.endswith("yes") for value in rdb_channel())
        finally:
            proxy.kill()
    run(cluster, "redis-ha take-over --force --yes")
    cluster.wait(lambda: rdb_channel() == before, 30, "full syncs within the cluster are as before")


def test_a_lag_is_reported_and_stops_no_writes(standby, old):
    for name in standby.names:
        standby.redis(name, "CLIENT", "PAUSE", 60_000, "WRITE")
    old.call("SET", "origin", "later")
    wait_finding(standby, "n1", "upstream-lagging", state="degraded")
    assert metric(standby, "redis_ha_upstream_lag_seconds") > 0
    assert "Pausing" not in run(standby, TAKE_OVER, code=1)
    for name in standby.names:
        standby.redis(name, "CLIENT", "UNPAUSE")
    run(standby, TAKE_OVER)
    wait_value(standby, "origin", "later")


def test_an_upstream_that_would_accept_writes_again_is_refused(standby, old, tmp_path):
    config = tmp_path / "sentinel.conf"
    config.write_text(
        f'sentinel monitor mymaster {standby.lab.client.address} 6379 1\nsentinel auth-pass mymaster "{OLD_PASSWORD}"\n'
    )
    with standby.lab.client.popen(["redis-sentinel", str(config)], stdout=subprocess.DEVNULL) as sentinel:
        try:
            standby.wait(lambda: old.call("PUBSUB", "CHANNELS"), 30, "Sentinel has connected")
            assert "Sentinels" in run(standby, TAKE_OVER, code=1)
        finally:
            sentinel.kill()
    old.call("CONFIG", "SET", "replica-read-only", "no")
    assert "replica-read-only" in run(standby, TAKE_OVER, code=1)
    assert old.info("role") == "master"
    old.call("CONFIG", "SET", "replica-read-only", "yes")
    run(standby, TAKE_OVER)


def test_the_parameter_alone_begins_and_ends_the_mode(cluster, old):
    cluster.pcs("resource", "update", "redis", f"upstream={old.address}", f"upstream_auth_file={AUTH_FILE}")
    wait_state(cluster, "standby")
    cluster.pcs("resource", "update", "redis", "upstream=malformed")
    wait_state(cluster, "degraded")
    cluster.signal("n2", "redis-watch")
    cluster.kill_redis("n3")
    old.call("SET", "origin", "later")
    cluster.wait(lambda: cluster.processes("n2", "redis-watch"), 30, "the daemon has been restarted")
    assert not cluster.promoted()
    cluster.pcs("resource", "update", "redis", "upstream=", "upstream_auth_file=")
    cluster.pcs("resource", "cleanup")
    cluster.wait_healthy()
    wait_value(cluster, "origin", "later")


def test_the_password_is_changed_in_a_standby(standby, old):
    standby.discard_after_test()
    for password in (NEW_PASSWORD, standby.password):
        for step in ("add", "use", "finish"):
            for name in standby.names:
                run(standby, f"redis-ha password {step}", password, on=name)
        if password == NEW_PASSWORD:
            old.call("CLIENT", "KILL", "TYPE", "replica")
            run(standby, TAKE_OVER)
            wait_state(standby, "ok")


def test_a_stopped_endpoint_is_reported(standby):
    standby.pcs("resource", "disable", "haproxy-clone", "--wait")
    wait_finding(standby, "n1", "haproxy-disabled", state="degraded")
    standby.pcs("resource", "enable", "haproxy-clone", "--wait")
    wait_state(standby, "standby")
    run(standby, TAKE_OVER)

# SPDX-License-Identifier: GPL-2.0-or-later
"""What an operator does on an ordinary day, and what crm_mon tells him.

     client: writers and pollers where something must not be lost
        |
     floating address -> HAProxy -> the primary
        |                 |                 |
        n1 Redis 100      n2 Redis 150      n3 Redis 200     (replica-priority)
        +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab
"""

import hashlib
import re
import time

from documents import commands

from .setup_steps import run_with_fake_ssh

NODES = ("n1", "n2", "n3")
PASSWORDS, NEW_AUTH = "docs/how-to/passwords.md", "/etc/redis-ha/auth.new"
ANY_TEXT = r"Ab/cd+ef==  &$HOME 'it' `id` \x41 %[x] #" + ' "so'


def test_disable_stops_every_server_and_enable_brings_the_data_back(cluster):
    cluster.wait_healthy()
    cluster.via_vip("SET", "kept", "over a full stop")

    cluster.pcs("resource", "disable", "redis-clone")
    cluster.wait(lambda: cluster.roles() == {}, 60, "Redis is stopped everywhere")
    assert [name for name in NODES if cluster.processes(name, "redis-server")] == []

    cluster.pcs("resource", "enable", "redis-clone")
    cluster.wait_healthy()
    assert cluster.via_vip("GET", "kept") == "over a full stop"


def test_a_changed_down_after_reaches_every_watch_and_restarts_nothing(cluster):
    cluster.wait_healthy()
    before = cluster.server_processes(), [cluster.processes(name, "redis-watch") for name in NODES]

    def told(value):
        return [cluster.node(name).read("/run/redis-ha/redis/redis/watch.log").count(f"down_after is {value} ms")
                for name in NODES]
    for given, value, why in (("1234", 1234, "the new value"), ("", 2000, "the default again")):
        known = told(value)
        cluster.pcs("resource", "update", "redis", f"down_after={given}")
        cluster.wait(lambda: all(now > then for now, then in zip(told(value), known)), 30, f"every watch has {why}")

    cluster.settle()
    assert (cluster.server_processes(), [cluster.processes(name, "redis-watch") for name in NODES]) == before
    assert cluster.persistent_failures() == []


def test_crm_mon_never_says_green_while_a_replica_is_not_linked(cluster):
    primary = cluster.wait_healthy()
    lost, linked = [name for name in NODES if name != primary]
    cluster.node(lost).drop(cluster.redis_port)

    cluster.wait_attributes("redis-status", {lost: "disconnected", linked: "replica", primary: "primary"})
    reason = cluster.wait(lambda: cluster.exit_reason(lost, "monitor"), 30, f"crm_mon tells of {lost}")
    assert f"{cluster.node(primary).address}:6379" in reason
    assert cluster.example.password not in reason

    cluster.lab.clear()
    cluster.wait_attributes("redis-status", {lost: "replica", linked: "replica", primary: "primary"})
    cluster.cleanup()  # Pacemaker keeps the result that told of it until then
    cluster.settle()
    assert cluster.persistent_failures() == []


def test_a_move_does_not_wait_for_a_pacemaker_that_does_something_else_first(cluster):
    """As on a busy node, which tells the result of a demotion late. Or Pacemaker restarts the former primary before it
    promotes another, if that one's monitor has failed within the last minutes."""
    primary = cluster.wait_healthy()
    leads = cluster.node(primary).output(["crmadmin", "-D"]).split()[-1]
    if primary == leads:
        primary = cluster.move_primary_to(cluster.replicas()[0])
    target = cluster.replicas()[0]

    [controller] = cluster.processes(primary, "pacemaker-controld")
    held = cluster.node(primary).popen(["sh", "-c", f"""
        redis-cli -h {cluster.node(primary).address} BLPOP nothing 0   # until the demotion, which disconnects clients
        kill -STOP {controller}"""], env={"REDISCLI_AUTH": cluster.example.password})
    cluster.wait(lambda: int(cluster.info(primary, "clients")["blocked_clients"]) > 0, 10, "a client waits there")
    try:
        cluster.node(target).run(["redis-ha", "switchover", target])
        assert cluster.info(target)["role"] == "master"
        assert cluster.via_vip_retrying("SET", "while", "it stands still") == "OK"
        assert held.wait(10) == 0
        assert cluster.promoted() != target
    finally:
        cluster.node(primary).run(["kill", "-CONT", str(controller)])
    assert cluster.wait_healthy() == target


def typed(cluster, names, title, which=slice(None)):
    """What stands below that title, typed on those nodes; what they said."""
    lines = "\n".join(["set -eu", *commands(PASSWORDS, "Prepare the shell"), *commands(PASSWORDS, title)[which]])
    return "".join(cluster.node(name).run(lines, timeout=300).stdout for name in names)


def give_new_password(cluster):
    """Steps 1 to 5 of docs/how-to/passwords.md; the new one counts beside the old."""
    typed(cluster, ["n1"], "1. Generate a new password", which=slice(2))
    auth = re.sub("(?m)^password .*", lambda _: f"password {ANY_TEXT}", cluster.node("n1").read(NEW_AUTH))
    cluster.node("n1").write(NEW_AUTH, auth, 0o600)
    run_with_fake_ssh(cluster.lab, "n1", commands(PASSWORDS, "1. Generate a new password")[-1])
    assert typed(cluster, ["n1"], "2. Add it to every server").split() == ["OK"] * 6
    rewritten = f"user default on #{hashlib.sha256(cluster.example.password.encode()).hexdigest()} ~* &* +@all"
    for name in NODES:  # as after a CONFIG REWRITE: what `requirepass` says counts no more
        cluster.node(name).run(f"echo '{rewritten}' >>/etc/redis/redis.conf")
    typed(cluster, NODES, "3. Update the files")
    typed(cluster, ["n1"], "4. Reload HAProxy")


def test_the_password_changes_under_writers_and_servers_that_start_later_are_followed(cluster, observed):
    primary = cluster.wait_healthy()
    before = cluster.server_processes()
    give_new_password(cluster)
    observed.wait_writes_after(time.monotonic(), 30)
    verdict = observed.finish()  # it reads back by the old one
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    cluster.example.change_password(ANY_TEXT)
    assert typed(cluster, ["n1"], "6. Remove the old password").split() == ["OK"] * 3
    assert cluster.wait_healthy() == primary
    redis = {key: pids for key, pids in before.items() if key[1] != "haproxy"}
    assert redis.items() <= cluster.server_processes().items(), "no server was started again"

    cluster.kill_redis(cluster.replicas()[0])
    cluster.wait_healthy()
    cluster.kill_redis(primary)
    new = cluster.wait_promoted_elsewhere(primary)
    cluster.wait_healthy()
    cluster.wait_sentinels_report(new)
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)

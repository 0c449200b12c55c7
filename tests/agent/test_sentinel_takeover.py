# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the parameter `config`, and the replacement of a Sentinel that is already running."""

import pytest

import ocf
from sentinel_kit import NEVER, Sentinel, ping_error, replicate_from, responds, send_command, simulate_redis

ID = "0123456789abcdef0123456789abcdef01234567"


def start_with_config(sentinel, directory, text, **params):
    config = directory / "sentinel.conf"
    config.write_text(text)
    sentinel.agent.params.update(config=config, **params)
    result = sentinel.agent.must("start")
    assert config.read_text() == text
    return result


def replicas(sentinel, name="mymaster"):
    replicas = send_command(sentinel.port, "SENTINEL", "REPLICAS", name)
    return {int(fields[fields.index("port") + 1]) for fields in replicas}


# ---- parameter `config` ----


@pytest.mark.gate
def test_saved_state_in_config_is_ignored(sentinel, agent, port, redis_port, redis_id, directory, until):
    """The file comes from a standalone installation whose addresses now belong to unrelated servers."""
    local, replica, previous, foreign = redis_port(), redis_port(), redis_port(), redis_port()
    replicate_from(replica, local)
    simulate_redis(redis_id, local, replica)
    text = (
        f"port {{port}}\nsentinel myid {ID}\nsentinel monitor mymaster 127.0.0.1 {previous} 2\n"
        "sentinel down-after-milliseconds mymaster 1000\nsentinel config-epoch mymaster 7\n"
        f"sentinel leader-epoch mymaster 7\nSentinel Known-Slave mymaster 127.0.0.1 {foreign}\n"
        f"sentinel known-sentinel mymaster 127.0.0.1 7 {ID[::-1]}\nsentinel current-epoch 7\n"
        "sentinel client-reconfig-script mymaster /bin/true\n"
    )
    other = Sentinel(agent, port, redis=redis_id)
    start_with_config(sentinel, directory, text.format(port=sentinel.port))
    start_with_config(other, directory, text.format(port=other.port))
    assert send_command(sentinel.port, "SENTINEL", "MYID") != send_command(other.port, "SENTINEL", "MYID")
    for one in (sentinel, other):
        until(lambda one=one: replicas(one) == {replica}, "Sentinel has the primary's replica")
        assert one.primary_port() == local and one.master()["config-epoch"] == "0"
        assert one.master()["client-reconfig-script"] == "/bin/true"
    until(lambda: sentinel.master()["num-other-sentinels"] == "1", "the Sentinels know only each other")
    for server in (previous, foreign):
        assert "role:master" in send_command(server, "INFO", "replication")


def test_included_files_are_treated_like_the_config(sentinel, redis_port, redis_id, directory):
    primary, other = redis_port(), redis_port()
    simulate_redis(redis_id, primary)
    (directory / "a.inc").write_text("sentinel monitor mymaster 127.0.0.1 7 2\nsentinel config-epoch mymaster 7\n")
    (directory / "b.inc").write_text(f"user default on nopass +@all\nsentinel monitor other 127.0.0.1 {other} 1")
    start_with_config(sentinel, directory, f"port {sentinel.port}\ninclude {directory}/*.inc\n")
    assert (sentinel.primary_port(), sentinel.primary_port("other")) == (primary, other)
    assert sentinel.master()["config-epoch"] == "0"


def test_users_of_an_aclfile_can_log_in(sentinel, redis_port, redis_id, directory):
    simulate_redis(redis_id, redis_port())
    users, password = directory / "users.acl", """it's"\\n"""
    text = f"user default on nopass ~* &* +@all\nuser app on >{password}  +ping\n"
    users.write_text(text)
    start_with_config(sentinel, directory, f"port {sentinel.port}\naclfile {users}\n")
    assert send_command(sentinel.port, "PING", user="app", password=password) == "PONG"
    assert sentinel.monitored_names() == {"mymaster"} and users.read_text() == text


def test_a_config_is_read_at_each_start(sentinel, redis_port, redis_id, directory):
    """An additional primary keeps the file's settings, while the parameters apply to master_name."""
    primary, other = redis_port(), redis_port()
    simulate_redis(redis_id, primary)
    text = (
        f"port {sentinel.port}\nbind 127.0.0.1\ndaemonize yes\npidfile {directory}/pid\n"
        "sentinel monitor shop 127.0.0.1 7 2\nsentinel down-after-milliseconds shop 10000\n"
        f"sentinel monitor other 127.0.0.1 {other} 1\nsentinel down-after-milliseconds other 12345\n"
    )
    start_with_config(sentinel, directory, text, master_name="shop", down_after=700)
    assert (sentinel.primary_port("shop"), sentinel.primary_port("other")) == (primary, other)
    assert [sentinel.master(name)["down-after-milliseconds"] for name in ("shop", "other")] == ["700", "12345"]
    sentinel.agent.must("stop")
    start_with_config(sentinel, directory, text.replace("12345", "23456"))
    assert sentinel.master("other")["down-after-milliseconds"] == "23456"


def test_config_without_monitor_lines(sentinel, redis_port, redis_id):
    """The example configuration has neither a monitor line nor a port."""
    primary = redis_port()
    simulate_redis(redis_id, primary)
    config = ocf.TOP / "crm-examples/three-nodes/sentinel.conf"
    assert "sentinel monitor" not in config.read_text()
    sentinel.agent.must("validate-all", config=config)
    sentinel.agent.must("start", config=config)
    assert sentinel.primary_port() == primary
    assert "deny-scripts-reconfig yes" in sentinel.file.read_text()


def test_announce_hostnames_returns_the_node_name(sentinel, redis_port, redis_id, directory):
    simulate_redis(redis_id, redis_port(), node="localhost")
    start_with_config(sentinel, directory, "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\n")
    assert send_command(sentinel.port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0] == "localhost"


# ---- a Sentinel that is already running ----


def start_manually(sentinel, spawn, directory, until, text="sentinel monitor mymaster 127.0.0.1 7 2\n"):
    config = directory / "by-hand.conf"
    config.write_text(f"port {sentinel.port}\n{text}")
    process = spawn("redis-sentinel", config)
    until(lambda: responds(sentinel.port) or "NOAUTH" in ping_error(sentinel.port), "Sentinel responds")
    return process


@pytest.mark.gate
def test_running_sentinel_is_replaced(sentinel, spawn, directory, until):
    process = start_manually(sentinel, spawn, directory, until)
    sentinel.agent.must("monitor", ocf.NOT_RUNNING, interval=0)
    sentinel.agent.must("stop")
    assert process.poll() is None, "the agent stopped a Sentinel that it did not start"
    assert f"Stopping the running Sentinel (PID {process.pid})" in sentinel.agent.must("start").log
    assert process.wait(60) == 0 and sentinel.master()["failover-timeout"] == NEVER
    sentinel.agent.must("monitor")


def test_sentinel_with_additional_primaries_is_not_replaced(sentinel, spawn, directory, until):
    process = start_manually(
        sentinel,
        spawn,
        directory,
        until,
        "sentinel monitor mymaster 127.0.0.1 7 2\n"
        "sentinel monitor shop 127.0.0.1 7 2\nsentinel monitor cache 127.0.0.1 7 2\n",
    )
    reason = sentinel.agent.must("start", ocf.ERR_ARGS).reason
    assert "also monitors" in reason and "shop" in reason and "cache" in reason and "mymaster" not in reason
    assert process.poll() is None
    sentinel.agent.must("start", config=directory / "by-hand.conf")
    assert process.wait(60) == 0 and sentinel.monitored_names() == {"mymaster", "shop", "cache"}


def test_replacing_a_sentinel_requires_its_password(sentinel, spawn, directory, until):
    process = start_manually(
        sentinel, spawn, directory, until, "requirepass own\nsentinel monitor mymaster 127.0.0.1 7 2\n"
    )
    assert "sentinel_password" in sentinel.agent.must("start", ocf.ERR_GENERIC).reason
    assert (
        "password for clients" in sentinel.agent.must("start", ocf.ERR_ARGS, config=directory / "by-hand.conf").reason
    )
    auth = directory / "auth"
    auth.touch(mode=0o600)
    auth.write_text("sentinel_password own\n")
    sentinel.agent.must("start", auth_file=auth)
    assert process.wait(60) == 0 and "NOAUTH" in ping_error(sentinel.port)
    assert send_command(sentinel.port, "PING", password="own") == "PONG"


def test_sentinel_of_another_resource_is_not_replaced(sentinel, agent):
    sentinel.agent.must("start")
    other = agent("sentinel", port=sentinel.port)
    other.must("monitor", ocf.NOT_RUNNING, interval=0)
    assert str(sentinel.agent.recorded_pid()) in other.must("start", ocf.ERR_GENERIC).reason
    other.must("stop")
    sentinel.agent.must("monitor")

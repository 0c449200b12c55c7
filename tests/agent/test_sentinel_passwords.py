# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the password that Sentinel requires from clients, and the one that it uses for Redis. Changes must be
applied, and no password may be disclosed."""

import pytest

import ocf
from redis_kit import REDIS, knows
from sentinel_kit import ping_error, send_command, simulate_redis


def is_authenticated(sentinel):
    """Returns whether Sentinel is connected to the primary and receives replies."""
    fields = sentinel.master()
    return (
        "disconnected" not in fields["flags"]
        and "s_down" not in fields["flags"]
        and int(fields["last-ok-ping-reply"]) < 2000
    )


def change_password(server, old, new):
    """Changes the server's password and disconnects the clients that used the old one."""
    server.call("CONFIG", "SET", "requirepass", new, password=old)
    server.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes", password=new)
    server.call("CLIENT", "KILL", "TYPE", "pubsub", password=new)


@pytest.mark.gate
def test_a_changed_auth_file_is_read_by_the_next_monitor(sentinel, node, directory, until):
    server = node("requirepass old", "masterauth old")
    server.must("start")
    server.call("REPLICAOF", "NO", "ONE", password="old")  # Sentinel would mark a replica down after 20 s.
    auth = directory / "auth"
    auth.touch(mode=0o600)
    auth.write_text("password old\n")
    sentinel.agent.params.update(redis=server.agent.instance, auth_file=auth, down_after=500)
    sentinel.agent.must("start")
    until(lambda: is_authenticated(sentinel), "Sentinel is authenticated")

    change_password(server, "old", "new")
    until(lambda: "s_down" in sentinel.master()["flags"], "Redis rejects Sentinel")
    reason = sentinel.agent.must("monitor", ocf.DEGRADED, interval=5000).reason
    assert f"Check that {auth} is the same on all nodes" in reason
    auth.write_text("password new\n")
    sentinel.agent.must("monitor", interval=5000)
    until(lambda: is_authenticated(sentinel), "Sentinel is authenticated again")
    before = sentinel.log.read_text().count("+set ")
    sentinel.agent.must("monitor", interval=5000)
    assert sentinel.log.read_text().count("+set ") == before, "the settings were applied twice"


def test_password_of_the_redis_resource_is_the_default(sentinel, node, until):
    server = node("requirepass old", "masterauth old")
    server.must("start")
    server.call("REPLICAOF", "NO", "ONE", password="old")
    sentinel.agent.params.update(redis=server.agent.instance, down_after=500)
    log = sentinel.agent.must("start").log
    until(lambda: is_authenticated(sentinel), "Sentinel is authenticated")

    change_password(server, "old", "new-one")
    server.conf = ["requirepass new-one", "masterauth new-one"]
    server.write()
    log += sentinel.agent.must("monitor", interval=5000).log
    until(lambda: is_authenticated(sentinel), "Sentinel is authenticated again")
    assert "new-one" not in log
    for path in sentinel.agent.run_dir.iterdir():
        assert not path.is_file() or "new-one" not in path.read_text(), path


# ---- auth_file ----


def auth_file(directory, text):
    path = directory / "auth"
    path.write_text(text)
    path.chmod(0o600)
    return path


@pytest.mark.gate
def test_passwords_with_special_characters_work_and_are_not_logged(sentinel, redis_port, redis_id, directory, until):
    secret, own = 's3cret "quoted" \\ one', "another's #1"
    primary = redis_port()
    send_command(primary, "CONFIG", "SET", "requirepass", secret)  # Valkey 8.1 rejects this value on its command line.
    simulate_redis(redis_id, primary)
    auth = auth_file(directory, f"password {secret}\nsentinel_password {own}\n")
    sentinel.agent.params["auth_file"] = auth
    log = sentinel.agent.must("start").log + sentinel.agent.must("monitor").log
    assert "NOAUTH" in ping_error(sentinel.port)

    def linked():
        fields = send_command(sentinel.port, "SENTINEL", "MASTER", "mymaster", password=own)
        return "disconnected" not in fields[fields.index("flags") + 1]

    until(linked, "Sentinel is authenticated")
    sentinel.agent.must("stop")
    for hidden in (secret, own):
        assert hidden not in log and hidden not in sentinel.log.read_text()


def test_a_password_with_line_breaks_works_after_a_restart(sentinel, redis_port, redis_id, directory, until):
    primary = redis_port()
    send_command(primary, "CONFIG", "SET", "requirepass", " first\r\nsecond line\n")
    simulate_redis(redis_id, primary)
    sentinel.agent.params["auth_file"] = auth_file(directory, r'requirepass " first\r\nsecond line\n"')
    if knows(REDIS, "control characters are not allowed"):  # Valkey has refused it since 9.1.1.
        assert "control characters" in sentinel.agent.must("start", ocf.ERR_GENERIC).reason
        return
    for _ in range(2):
        sentinel.agent.must("start")
        sentinel.agent.must("monitor", interval=5000)
        until(lambda: sentinel.master()["runid"], "Sentinel has read INFO")
        sentinel.agent.must("stop")
    assert "first" not in sentinel.log.read_text() and "second line" not in sentinel.log.read_text()


def test_named_acl_user_for_clients(sentinel, directory):
    auth = auth_file(directory, "sentinel_username watcher\nsentinel_password pw\n")
    sentinel.agent.params["auth_file"] = auth
    sentinel.agent.must("start")
    assert "NOAUTH" in ping_error(sentinel.port)
    assert send_command(sentinel.port, "PING", user="watcher", password="pw") == "PONG"
    sentinel.agent.must("monitor")


@pytest.mark.parametrize("old", ["retired", 'retired "quote', "retired 'quote", 'retired "a"b'])
def test_a_retired_password_does_not_stay_in_the_file(sentinel, redis_port, redis_id, directory, old):
    simulate_redis(redis_id, redis_port())
    auth = sentinel.agent.params["auth_file"] = auth_file(directory, f"password {old}\n")
    sentinel.agent.must("start")
    sentinel.agent.must("monitor", interval=5000)
    assert "retired" in sentinel.file.read_text()
    auth.write_text("password current\n")
    sentinel.agent.must("monitor", interval=5000)
    assert "retired" not in sentinel.file.read_text() and "current" in sentinel.file.read_text()


def test_the_monitor_user_comes_and_goes_with_its_line(sentinel, redis_port, redis_id, directory):
    simulate_redis(redis_id, redis_port())
    auth = sentinel.agent.params["auth_file"] = auth_file(directory, "password shared\nmonitor_password harmless\n")
    sentinel.agent.must("start")
    sentinel.agent.must("monitor", interval=5000)
    assert "redis-ha-monitor" in sentinel.file.read_text() and "shared" not in sentinel.file.read_text()
    auth.write_text("password shared\n")
    sentinel.agent.must("monitor", interval=5000)
    assert "redis-ha-monitor" not in sentinel.file.read_text() and "shared" in sentinel.file.read_text()

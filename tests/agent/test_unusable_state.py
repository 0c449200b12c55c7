# SPDX-License-Identifier: GPL-2.0-or-later
"""A persistent state file that cannot be parsed is reported by its name, and is left as it is."""

import pytest

import ocf
from redis_kit import promoted

SAMPLE = ocf.TOP / "tests/stored/3.1.0/durable/n2/var/lib/redis-ha/redis/redis"
REQUEST = b"redis-restart-set-aside-1799422262"
DAMAGE = {
    "empty": lambda _: b"",
    "garbage": lambda _: b"\xff\xfe not ours\n",
    "zeros": lambda contents: bytes(len(contents)),
    "zeros at the end": lambda contents: contents + bytes(512),
    "first third": lambda contents: contents[: len(contents) // 3],
    "later version": lambda contents: b"redis-ha-state 9\n" + contents,
}


def intact(name):
    return REQUEST if name == "set-aside" else (SAMPLE / name).read_bytes()


def assert_start_is_refused(agent, name, contents, problem="is damaged"):
    path = agent.state_dir / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(contents)
    assert f"{path} {problem}" in agent.must("start", ocf.ERR_GENERIC).reason
    agent.must("monitor", ocf.NOT_RUNNING, interval=0)
    agent.must("stop")
    assert path.read_bytes() == contents


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("data", marks=pytest.mark.gate),
        "epochs",
        "rejected-writes",
        "priority",
        "min-replicas",
        "set-aside",
    ],
)
def test_redis_does_not_start_with_a_damaged_file(node, name):
    one = node()
    for damage in DAMAGE.values():
        assert_start_is_refused(one.agent, name, damage(intact(name)))
    (one.agent.state_dir / name).unlink()
    one.must("start")


@pytest.mark.parametrize("line", ["appendonly=1", "databases=", "newest=", "extent=3 3", "ended=sav", "damaged=x"])
def test_a_value_of_the_data_file_is_not_guessed(node, line):
    assert_start_is_refused(node().agent, "data", intact("data") + f"\n{line}".encode())


def test_epochs_are_parsed_in_full(node):
    agent = node().agent
    assert_start_is_refused(agent, "epochs", b"redis-ha-epochs 3\nend\n", "has the format of another release")
    assert_start_is_refused(agent, "epochs", b"redis-ha-epochs 2\ngeneration x\nend\n")
    assert_start_is_refused(agent, "epochs", intact("epochs").replace(b"generation 6", b"generation 7"))


def test_an_unreadable_file_is_not_taken_for_a_missing_one(node):
    one = node()
    (one.agent.state_dir / "synchronous").mkdir(parents=True)
    assert "/synchronous cannot be read: Is a directory" in one.must("start", ocf.ERR_GENERIC).reason


def test_additions_of_a_later_release_are_accepted(node):
    one = node()
    one.must("start")
    one.must("stop")
    state = one.agent.state_dir
    (state / "data").write_bytes((state / "data").read_bytes() + b"\nlater=9\n")
    (state / "set-aside").write_bytes(REQUEST)
    for name in ("priority", "min-replicas", "rejected-writes"):
        (state / name).write_bytes(intact(name).replace(b"\n", b" later\nlater=9\n"))
    one.must("start")


def test_odd_settings_do_not_spoil_the_record(redis):
    one = redis("databases many")
    assert one.agent("start").code != ocf.SUCCESS
    one.conf = [r'dbfilename "two\nlines"']
    one.write()
    for action in ("start", "stop", "start"):
        one.must(action)


@pytest.mark.parametrize("name", ["data", "priority"])
def test_a_running_server_reports_the_file_and_stops_with_its_data(redis, name):
    one = promoted(redis, "save 3600 1")
    one.call("SET", "kept", "here")
    path = one.agent.state_dir / name
    path.write_text("garbage")
    assert f"{path} is damaged" in one.monitor(ocf.DEGRADED_PROMOTED, level=10).reason
    one.must("stop")
    assert path.read_text() == "garbage"
    path.unlink()
    one.must("start")
    assert one.call("GET", "kept") == "here"


def test_sentinel_does_not_start_with_a_damaged_file(sentinel):
    agent = sentinel.agent
    agent.must("start")
    agent.must("stop")
    for name, contents in (("identity", (agent.state_dir / "identity").read_bytes()), ("redis", b"db")):
        for damage in DAMAGE.values():
            assert_start_is_refused(agent, name, damage(contents))
        (agent.state_dir / name).unlink()
    agent.must("start")


def test_a_running_sentinel_reports_its_identity(sentinel):
    agent, path = sentinel.agent, sentinel.agent.state_dir / "identity"
    agent.must("start")
    path.write_text("garbage")
    assert f"{path} is damaged; remove it" in agent.must("monitor", ocf.DEGRADED, interval=5000).reason
    assert path.read_text() == "garbage"
    path.unlink()
    agent.must("monitor", interval=5000)
    assert sentinel.send_as_agent("PING") == "PONG"

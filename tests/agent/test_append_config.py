# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that `redis-ha append-config` appends only lines with which Redis starts."""

import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import ocf
from certificates import Authority
from redis_kit import run_selfcheck

APP = "user app on >secret ~* +@read"


def append(path, lines):
    command = [ocf.INSTALLED / "usr/sbin/redis-ha", "append-config", "--file", path]
    data = lines if isinstance(lines, bytes) else lines.encode()
    return subprocess.run(command, input=data, capture_output=True, timeout=120)


def refusal(path, lines):
    before = path.read_bytes()
    done = append(path, lines)
    assert done.returncode == 1 and path.read_bytes() == before
    assert b"secret" not in done.stderr and b"redis-ha-trial" not in done.stderr
    return done.stderr.decode()


def running(node, *conf, **params):
    """The self-check saves the parameters, as the agent does in a cluster."""
    one = node(*conf, **params)
    one.must("start")
    run_selfcheck(one)
    return one


@pytest.mark.parametrize(
    "lines, cause",
    [
        pytest.param("user app on >other-secret", "Duplicate user", marks=pytest.mark.gate),
        ("user new on\nuser new off", "Duplicate user"),
        ("user new on >secret +nosuchcommand", "nknown command"),
        ("hz 20\nmaxmemroy 1gb", "Bad directive"),
        ("maxmemory 4 gb", "wrong number of arguments"),
        ("maxmemory-policy lru", "must be one of"),
        ('requirepass "secret', "quotes"),
        ("include /nonexistent.conf", "No such file"),
        ("dir /nonexistent", "No such file"),
        ("logfile /nonexistent/log", "logfile"),
        ("loadmodule /nonexistent.so", "module"),
        ("aclfile /dev/null", "/dev/null"),
        ("bind 192.0.2.1", "cannot bind"),
        ("tls-port 1234", "TLS"),
        ("hz 20\n".encode("utf-16"), "UTF-16"),
    ],
)
def test_lines_with_which_redis_cannot_start(redis, lines, cause):
    assert cause in refusal(redis(APP).config, lines)


def test_accepted_lines_take_effect(node):
    one = running(node, APP)
    assert append(one.config, "\ufeffmaxmemory 1mb\r\n# A comment.\r\nuser other on\r\n").returncode == 0
    one.must("stop")
    one.must("start")
    assert one.info()["maxmemory"] == "1048576" and len(one.call("ACL", "USERS")) == 3


def test_lines_that_depend_on_each_other(redis, directory):
    one, authority = redis(), Authority(directory)
    crt, key = authority.sign("server")
    port, files = "tls-port 1234\n", f"tls-cert-file {crt}\ntls-key-file {key}\ntls-ca-cert-file {authority.file}\n"
    message = refusal(one.config, port)
    assert "tls-cert-file" in message and "in one call" in message
    assert append(one.config, port + files).returncode == 0


def test_second_line_for_a_user_names_the_remedy(redis):
    message = refusal(redis(APP).config, APP)
    assert "edit" in message and "in one call" not in message


def test_line_that_repairs_a_file(redis):
    one = redis("logfile /nonexistent/log")
    assert "logfile" in refusal(one.config, "hz 20")
    assert append(one.config, 'logfile ""').returncode == 0


def test_included_file_is_tested_with_the_main_one(node, directory):
    included = directory / "more.conf"
    included.write_text("")
    running(node, APP, f"include {included}")
    assert "Duplicate user" in refusal(included, APP)
    assert append(included, "user other on").returncode == 0


@pytest.mark.parametrize("name, is_used", [("users", True), ("users.acl", False)])
def test_acl_file(node, directory, name, is_used):
    users = directory / name
    users.write_text(APP)
    if is_used:
        assert "ACL file" in refusal(running(node, f"aclfile {users}").config, "user other on")
    assert "Duplicate user" in refusal(users, APP)
    assert "user NAME" in refusal(users, "maxmemory 1gb")
    assert append(users, "user other on").returncode == 0
    assert users.read_text() == f"{APP}\nuser other on\n"


@pytest.mark.parametrize(
    "lines, cause",
    [("bind 127.0.0.2", "127.0.0.1"), ('rename-command REPLICAOF ""', "REPLICAOF"), ("requirepass x", "masterauth")],
)
def test_lines_with_which_the_agent_cannot_start_redis(node, lines, cause):
    one = running(node, "requirepass old-secret", "masterauth old-secret")
    assert cause in refusal(one.config, lines)


@pytest.mark.parametrize("binary", filter(None, os.environ.get("RHA_OTHER_SERVERS", "").split(":")))
def test_program_of_the_resource_decides(node, binary):
    one = running(node, APP, binary=binary)
    assert append(one.config, "locale-collate C").returncode == 0, "Redis 7.0 does not know this setting"
    assert "Duplicate user" in refusal(one.config, APP)


def test_file_of_another_user(redis):
    one = redis()
    shutil.chown(one.config, "root", "daemon")
    one.config.write_text("")
    one.config.chmod(0o640)
    assert append(one.config, "hz 20").returncode == 0


def test_simultaneous_runs(redis):
    one = redis()
    with ThreadPoolExecutor() as pool:
        codes = pool.map(lambda _: append(one.config, APP).returncode, range(3))
    assert sorted(codes) == [0, 1, 1] and one.config.read_text().count(APP) == 1

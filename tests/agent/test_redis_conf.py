# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the agent with real-world redis.conf files. A line that Redis rejects is reported with its file and number,
and a setting that would break a promotion is reported by `start`."""

import re
import shutil
from hashlib import sha256
from xml.etree import ElementTree

import pytest

import ocf
from documents import TOP
from valkey import SERVER

REASON_MAX = 128  # Pacemaker shows this many bytes of an exit reason.
USERS = re.findall(r"^user (?:ha|copy|sentinel|haproxy) on .*$", (TOP / "docs/security.md").read_text(), re.M)
ACL_RULES = [
    (line, rule)
    for line in USERS[:2]
    for rule in re.findall(r" ([~+]\S+)", line)
    if rule not in ("+sync", "+bgsave", "+client|list", "+acl|list", "+config|resetstat")
]  # The server starts and fails over without these.


def refused(one, *texts, code=ocf.ERR_ARGS):
    result = one.must("start", code)
    for text in texts:
        assert str(text) in result.reason[:REASON_MAX], result.reason
    assert not one.is_open() and one.pid is None
    return result


# ---- Errors that Redis reports ----


def include_line(one, line):
    """Makes redis.conf include a file whose second line is that one. Returns the file."""
    more = one.directory / "more.conf"
    more.write_text(f"# ours\n{line}\n")
    one.conf.append(f"include {more}")
    one.write()
    return more


def test_invalid_line_in_an_included_file_is_reported_with_that_file(redis):
    one = redis()
    more = include_line(one, "maxmemory 100mb # not too much")
    assert refused(one).reason == f"config: {more} line 2: wrong number of arguments"


@pytest.mark.gate
def test_misspelled_directive_is_reported_without_its_value(redis):
    """Redis 8 takes it for a setting of a module, and quotes it in the log."""
    one = redis()
    more = include_line(one, "Requirepas hunter2")
    assert "hunter2" not in refused(one, f"config: {more} line 2: Bad directive").log


@pytest.mark.parametrize("name, mode, code", [("log", 0o644, ocf.ERR_ARGS), ("dump.rdb", 0o600, ocf.ERR_GENERIC)])
def test_file_that_belongs_to_root_is_named(redis, name, mode, code):
    """A server that root has run by hand leaves such files behind."""
    one = redis()
    one.must("start")
    one.call("SAVE")
    one.must("stop")
    path = one.directory / name
    shutil.chown(path, "root", "root")
    path.chmod(mode)
    refused(one, f'"{path}"', f"user {SERVER} cannot", code=code)


def test_relative_dir_is_explained(redis):
    """The redis.conf of Redis's source archive has this line."""
    one = redis()
    one.config.write_text(one.config.read_text().replace(f"dir {one.directory}", "dir ./"))
    refused(one, '"./"', "starts in /", "expected an absolute path")


def test_auth_file_beyond_the_limit_is_refused(redis):
    one = redis()
    auth = one.directory.parent / "auth"
    auth.write_text("# " + "x" * 256 * 1024 + "\n")
    auth.chmod(0o600)
    one.agent.params.update(auth_file=auth)
    refused(one, auth, "256 KiB")


def test_startup_error_from_the_log_is_reported(redis):
    refused(redis("bind 192.0.2.55"), "192.0.2.55", "Cannot assign", code=ocf.ERR_GENERIC)
    refused(redis("loadmodule /nowhere.so"), "/nowhere.so", "No such file", code=ocf.ERR_GENERIC)


def test_log_file_relative_to_the_data_directory_is_read(redis):
    one = redis("logfile redis.log", "loadmodule /nowhere.so")
    refused(one, "/nowhere.so", code=ocf.ERR_GENERIC)
    assert (one.directory / "redis.log").exists()


@pytest.mark.parametrize("rule", ["+get badword", "badword +get", "-nosuch"])
def test_acl_errors_do_not_leak_passwords(redis, rule):
    """Redis quotes the rule that precedes the invalid one."""
    one, other = redis(f"user ada on >hunter2 {rule}"), redis()
    users = other.directory / "users.acl"
    users.write_text(f"user ada on >hunter2 {rule}\n")
    other.conf.append(f"aclfile {users}")
    other.write()
    for each in (one, other):
        log = each.agent("start").log
        assert "exited" in log or "line" in log or "users.acl:1" in log
        assert "hunter2" not in log


# ---- Settings that Redis accepts, but that break replication or promotion ----


@pytest.mark.parametrize(
    "lines, texts",
    [
        (['requirepass ""'], ["no password"]),
        (["requirepass x", "user default on nopass ~* +@all"], ["no password"]),
        (["cluster-enabled YES"], ["cluster-enabled yes", "expected no"]),
    ],
)
def test_configuration_that_prevents_replication_is_rejected(node, lines, texts):
    one = node("protected-mode Yes", *lines)
    refused(one, *texts)
    assert one.must("validate-all", ocf.ERR_ARGS)


def test_aclfile_overrides_requirepass(node):
    one = node("protected-mode yes", "requirepass secret", "masterauth secret")
    users = one.directory / "users.acl"
    users.write_text("user ada on >pw ~* +@all\n")
    one.conf.append(f"aclfile {users}")
    one.write()
    refused(one, "replicas would be rejected", "`user default`")
    users.write_text("user default on >secret ~* &* +@all\n")
    one.must("start")


def test_boolean_settings_are_case_insensitive(node):
    node("protected-mode NO").must("start")


@pytest.mark.parametrize(
    "lines",
    [
        ["requirepass a"],
        ["requirepass a", "masterauth b"],
        ['requirepass ""', "masterauth a"],
        ["user default on >a ~* &* +@all", "user copy on >c +psync +replconf", "masteruser copy", "masterauth a"],
    ],
)
def test_wrong_masterauth_is_rejected(node, lines):
    refused(node(*lines), "masterauth must match ", "replicas cannot authenticate: ")


@pytest.mark.parametrize("command", ["REPLICAOF", "CLIENT", "CONFIG", "PSYNC"])
@pytest.mark.parametrize("name", ['""', "secret-name"])
def test_renamed_required_command_is_rejected(node, command, name):
    refused(
        node(f"rename-command {command} {name}"),
        f"remove `rename-command {command}` from redis.conf",
        "ERR unknown command",
    )


def test_other_commands_may_be_renamed(node):
    one = node('rename-command SHUTDOWN ""', "rename-command FLUSHALL secret-name")
    one.must("start")
    one.must("stop")


def with_users(node, lines):
    """Returns a resource whose agent and replicas authenticate as these ACL users."""
    one = node(
        "user default off",
        *(line.replace("HASH", sha256(b"secret").hexdigest()) for line in lines),
        "masteruser copy",
        "masterauth secret",
    )
    auth = one.directory / "auth"
    auth.touch(0o600)
    auth.write_text("username ha\npassword secret\n")
    one.agent.params["auth_file"] = auth
    return one


def test_documented_acl_permissions_are_sufficient_to_start(node):
    """tests/cluster/security/test_acl_users.py covers the operations after the start."""
    text = ElementTree.fromstring(node().must("meta-data").output).findtext(
        "parameters/parameter[@name='auth_file']/longdesc"
    )
    assert [line.strip() for line in text.splitlines() if line.startswith("    user ")] == USERS[:4]
    one = with_users(node, USERS[:2])
    one.must("start")
    assert "NOPERM" not in one.agent("monitor", interval=10000).log


@pytest.mark.parametrize("line, rule", ACL_RULES, ids=lambda value: value.split()[1 if " " in value else 0])
def test_missing_acl_permission_is_reported(node, line, rule):
    """Every documented permission is required."""
    one = with_users(node, [each.replace(f" {rule}", "") if each == line else each for each in USERS[:2]])
    result = refused(one, rule, "NOPERM")
    assert result.reason.startswith(f"[acl-missing user={line.split()[1]} ")


def test_hashed_password_requires_auth_file(node):
    """ACL SAVE replaces the passwords in an aclfile with hashes."""
    one = node("masterauth secret")
    users = one.directory / "users"
    users.write_text("user default on >secret ~* &* +@all\n")
    shutil.chown(users, SERVER)
    one.conf.append(f"aclfile {users}")
    one.write()
    one.must("start")
    one.call("ACL", "SAVE", password="secret")
    assert "set the parameter auth_file" in one.monitor(ocf.DEGRADED).reason[:REASON_MAX]
    one.must("stop")
    assert "set the parameter auth_file" in one.must("start", ocf.ERR_GENERIC).reason[:REASON_MAX]


def test_default_user_without_dangerous_commands_is_not_sufficient(node):
    refused(
        node("user default on >a ~* &* +@all -@dangerous", "masterauth a"),
        "[acl-missing user=default rules=+info]",
        "NOPERM",
    )


def test_redis_watch_is_not_started_until_permissions_are_granted(node, spawn, until):
    """redis-watch would terminate an adopted primary that it cannot pause."""
    one = node("user default on nopass ~* &* +@all -client|pause")
    server = one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    one.probe(ocf.RUNNING_PROMOTED)
    for _ in range(2):
        result = one.monitor(ocf.DEGRADED_PROMOTED)
        assert result.reason.startswith("[acl-missing user=default rules=+client|pause]")
        assert "NOPERM" in result.reason[:REASON_MAX]
        assert one.score == 1 and "redis-watch" not in result.log
    assert "+client|pause" in one.must("promote", ocf.ERR_GENERIC).reason[:REASON_MAX]
    assert one.pid == server.pid and one.role == "master"
    one.call("ACL", "SETUSER", "default", "+client|pause")
    assert "redis-watch is not running" in one.agent("monitor", interval=10000).log

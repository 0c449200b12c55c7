# SPDX-License-Identifier: GPL-2.0-or-later
"""redis.conf as people have it: what Redis refuses in it is told by file and line, and what would make a promotion fail
is found at `start`, and named."""

import re
import shutil
from hashlib import sha256
from xml.etree import ElementTree

import pytest

import ocf
from documents import TOP
from valkey import SERVER

FIRST = 128  # bytes of a reason that Pacemaker shows
USERS = re.findall(r"^user \S+ on .*$", (TOP / "docs/how-to/acl-users.md").read_text(), re.M)
RIGHTS = [(line, right) for line in USERS[:2] for right in re.findall(r" ([~+]\S+)", line)
          if right != "+sync"]  # for redis-ha backup alone


def refused(one, *words, code=ocf.ERR_ARGS):
    result = one.must("start", code)
    for word in words:
        assert str(word) in result.reason[:FIRST], result.reason
    assert not one.is_open() and one.pid is None
    return result


# ---- what Redis itself refuses ----


def test_refused_line_of_an_included_file_is_told_by_that_file(redis):
    one = redis()
    more = one.folder / "more.conf"
    more.write_text("# ours\nmaxmemory 100mb # not too much\n")
    one.conf.append(f"include {more}")
    one.write()
    assert refused(one).reason == f"config: {more} line 2: wrong number of arguments"


def test_what_redis_says_before_it_gives_up_is_told(redis):
    refused(redis("bind 192.0.2.55"), "192.0.2.55", "Cannot assign", code=ocf.ERR_GENERIC)
    refused(redis("loadmodule /nowhere.so"), "/nowhere.so", "No such file", code=ocf.ERR_GENERIC)


def test_log_beside_the_data_is_read(redis):
    one = redis("logfile redis.log", "loadmodule /nowhere.so")
    refused(one, "/nowhere.so", code=ocf.ERR_GENERIC)
    assert (one.folder / "redis.log").exists()


@pytest.mark.parametrize("rule", ["+get badword", "badword +get", "-nosuch"])
def test_passwords_of_users_are_not_told(redis, rule):
    """Redis quotes the word before the wrong one."""
    one, other = redis(f"user ada on >hunter2 {rule}"), redis()
    users = other.folder / "users.acl"
    users.write_text(f"user ada on >hunter2 {rule}\n")
    other.conf.append(f"aclfile {users}")
    other.write()
    for each in (one, other):
        log = each.agent("start").log
        assert "ended" in log or "line" in log or "users.acl:1" in log
        assert "hunter2" not in log


# ---- what Redis takes, and no replica or promotion can do with ----


@pytest.mark.parametrize("lines, words", [
    (['requirepass ""'], ["no password"]),
    (["requirepass x", "user default on nopass ~* +@all"], ["no password"]),
    (["cluster-enabled YES"], ["cluster-enabled yes", "expected no"])])
def test_configuration_that_suits_no_replica(node, lines, words):
    one = node("protected-mode Yes", *lines)
    refused(one, *words)
    assert one.must("validate-all", ocf.ERR_ARGS)


def test_aclfile_puts_requirepass_out_of_force(node):
    one = node("protected-mode yes", "requirepass secret", "masterauth secret")
    users = one.folder / "users.acl"
    users.write_text("user ada on >pw ~* +@all\n")
    one.conf.append(f"aclfile {users}")
    one.write()
    refused(one, "replicas are refused", "`user default`")
    users.write_text("user default on >secret ~* &* +@all\n")
    one.must("start")


def test_no_is_no_in_any_case(node):
    node("protected-mode NO").must("start")


@pytest.mark.parametrize("lines", [
    ["requirepass a"], ["requirepass a", "masterauth b"], ['requirepass ""', "masterauth a"],
    ["user default on >a ~* &* +@all", "user copy on >c +psync +replconf", "masteruser copy", "masterauth a"]])
def test_password_by_which_no_replica_gets_in(node, lines):
    refused(node(*lines), "masterauth must be ", "replicas are refused: ")


@pytest.mark.parametrize("command", ["REPLICAOF", "CLIENT", "CONFIG", "PSYNC"])
@pytest.mark.parametrize("name", ['""', "secret-name"])
def test_command_without_its_name(node, command, name):
    refused(node(f"rename-command {command} {name}"), f"take `rename-command {command}` out of redis.conf",
            "ERR unknown command")


def test_command_that_no_change_of_role_needs_may_have_another_name(node):
    one = node('rename-command SHUTDOWN ""', "rename-command FLUSHALL secret-name")
    one.must("start")
    one.must("stop")


def with_users(node, lines):
    """A server whose agent and whose replicas have these users."""
    one = node("user default off", *(line.replace("HASH", sha256(b"secret").hexdigest()) for line in lines), "masteruser copy",
               "masterauth secret")
    auth = one.folder / "auth"
    auth.touch(0o600)
    auth.write_text("username ha\npassword secret\n")
    one.agent.params["auth_file"] = auth
    return one


def test_rights_in_the_documents_suffice_for_a_start(node):
    """tests/cluster/test_acl_users.py has what comes after."""
    text = ElementTree.fromstring(node().must("meta-data").output).findtext("parameters/parameter[@name='auth_file']/longdesc")
    assert [line.strip() for line in text.splitlines() if line.startswith("    user ")] == USERS[:4]
    one = with_users(node, USERS[:2])
    one.must("start")
    assert "NOPERM" not in one.agent("monitor", interval=10000).log


@pytest.mark.parametrize("line, right", RIGHTS, ids=lambda value: value.split()[1 if " " in value else 0])
def test_right_that_is_missing(node, line, right):
    """None of those in the documents can be left out."""
    one = with_users(node, [each.replace(f" {right}", "") if each == line else each for each in USERS[:2]])
    refused(one, f"give user {line.split()[1]} ", right, "NOPERM")


def test_a_password_that_was_hashed_is_asked_for(node):
    """As ACL SAVE leaves an aclfile."""
    one = node("masterauth secret")
    users = one.folder / "users"
    users.write_text("user default on >secret ~* &* +@all\n")
    shutil.chown(users, SERVER)
    one.conf.append(f"aclfile {users}")
    one.write()
    one.must("start")
    one.call("ACL", "SAVE", password="secret")
    assert "set the parameter auth_file" in one.monitor(ocf.DEGRADED).reason[:FIRST]
    one.must("stop")
    assert "set the parameter auth_file" in one.must("start", ocf.ERR_GENERIC).reason[:FIRST]


def test_clients_without_dangerous_commands_need_users_beside_them(node):
    refused(node("user default on >a ~* &* +@all -@dangerous", "masterauth a"), "give user default +info", "NOPERM")


def test_server_that_was_adopted_without_rights_is_left_alone(node, spawn, until):
    """Its redis-watch would stop a primary that it cannot pause. It is launched once it can."""
    one = node("user default on nopass ~* &* +@all -client|pause")
    server = one.hand_started(spawn)
    until(one.is_open, "the server answers")
    one.probe(ocf.RUNNING_PROMOTED)
    for _ in range(2):
        result = one.monitor(ocf.DEGRADED_PROMOTED)
        assert "give user default +client|pause: NOPERM" in result.reason[:FIRST]
        assert one.score == 1 and "redis-watch" not in result.log
    assert "+client|pause" in one.must("promote", ocf.ERR_GENERIC).reason[:FIRST]
    assert one.pid == server.pid and one.role == "master"
    one.call("ACL", "SETUSER", "default", "+client|pause")
    assert "redis-watch does not run" in one.agent("monitor", interval=10000).log

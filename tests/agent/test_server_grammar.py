# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that the agent accepts the files that the server in use accepts, and reads the same from them.

RHA_OTHER_SERVERS may name further executables, separated by colons.
"""

import subprocess

import pytest

import ocf
from redis_kit import each_server, knows


def accepts(binary, line):
    """Asks the server itself. It stops at a second line, unless it rejects this one."""
    text = f"{line}\nno-such-directive"
    result = subprocess.run([binary, "-"], input=text, capture_output=True, text=True, timeout=30, check=False)
    return ">>> 'no-such-directive'" in result.stderr


@each_server
@pytest.mark.parametrize("word", ['"a"b', "'a'b", "\"a\"'b'", '""ab', '"\\x61""b"', 'a"b"'])
def test_a_word_that_goes_on_after_a_quote(redis, binary, word):
    one = redis(f"requirepass {word}", binary=binary)
    if accepts(binary, f"requirepass {word}"):
        one.must("start")
        one.monitor()
        assert one.call("PING", password="ab") == "PONG"
    else:
        assert f"{one.config}:9: " in one.must("validate-all", ocf.ERR_ARGS).reason


@each_server
def test_a_role_in_the_acl_file(redis, binary, directory):
    """Valkey 9.0 and 9.1 have no roles, and say so themselves."""
    users = directory / "users.acl"
    users.write_text("role reader ~* +@read\nuser default on nopass ~* &* +@all\n")
    one = redis(f"aclfile {users}", binary=binary)
    if knows(binary, "resetroles"):
        one.must("start")
        assert one.call("ACL", "ROLES") == ["reader"]
    else:
        assert f"{users}:1" in one.must("start", ocf.ERR_ARGS).reason


@each_server
def test_lines_after_the_zeros_of_a_crash_count(redis, binary):
    one = redis("\0" * 5000, "requirepass secret", "\0", binary=binary)
    one.must("start")
    assert one.call("PING", password="secret") == "PONG"


@pytest.mark.parametrize("line", ["# comment\0", "\0maxmemory 1gb"])
def test_a_nul_byte_at_which_the_server_would_lose_text_is_named(redis, line):
    one = redis(line, "appendonly yes")
    assert f"{one.config}:9: has a NUL byte" in one.must("validate-all", ocf.ERR_ARGS).reason


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_utf_16_is_named(redis, encoding):
    one = redis()
    one.config.write_text("# Redis\n" + one.config.read_text(), encoding)
    assert "UTF-16" in one.must("validate-all", ocf.ERR_ARGS).reason

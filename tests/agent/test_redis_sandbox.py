# SPDX-License-Identifier: GPL-2.0-or-later
"""Code that runs inside Redis can neither run a program nor write outside its directories, and Redis still works."""

import errno
import os
import shutil
import sys
import tempfile
from pathlib import Path

import pytest

import ocf
from compiler import shared_library
from redis_kit import promoted, run_selfcheck
from valkey import SERVER

# The command ATTEMPT ACTION ARGUMENT replies with an errno value, or 0. As arguments of `loadmodule`, a failed attempt
# keeps the server from starting.
MODULE = r"""
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *(*text)(void *, size_t *);
static int (*reply)(void *, long long);

static int run_from_memory(const char *path, char **argv)
{
    int copy = memfd_create("program", 0);

    sendfile(copy, open(path, O_RDONLY), NULL, 1 << 24);
    /* Valkey loads a module with RTLD_DEEPBIND, where environ may be NULL. fexecve() rejects that. */
    return fexecve(copy, argv, (char *[]){NULL});
}

static int act(const char *action, char *argument)
{
    char *argv[] = {argument, "/bin/true", NULL};

    if (!strcmp(action, "run"))
        return execv(argument, argv);
    if (!strcmp(action, "run-from-memory"))
        return run_from_memory(argument, argv);
    if (!strcmp(action, "write"))
        return open(argument, O_WRONLY | O_CREAT, 0600);
    if (!strcmp(action, "truncate"))
        return truncate(argument, 0);
    if (!strcmp(action, "remove"))
        return unlink(argument);
    if (!strcmp(action, "link"))
        return symlink("/", argument);
    if (!strcmp(action, "trace"))
        return ptrace(PTRACE_SEIZE, atoi(argument), 0, 0);
    if (!strcmp(action, "socket"))
        return socket(atoi(argument), SOCK_DGRAM, 0);
    return unshare(CLONE_NEWUSER);
}

static int attempt(void **argv)
{
    int status;
    pid_t child = fork();

    if (child == 0)
        _exit(act(text(argv[0], NULL), (char *)text(argv[1], NULL)) < 0 ? errno : 0);
    waitpid(child, &status, 0);
    return WEXITSTATUS(status);
}

static int command(void *context, void **argv, int argc)
{
    return reply(context, attempt(argv + 1));
}

int RedisModule_OnLoad(void *context, void **argv, int argc)
{
    int (*get)(const char *, void *) = *(void **)context;
    int (*describe)(void *, const char *, int, int);
    int (*create)(void *, const char *, void *, const char *, int, int, int);

    get("RedisModule_StringPtrLen", &text);
    get("RedisModule_ReplyWithLongLong", &reply);
    get("RedisModule_SetModuleAttribs", &describe);
    get("RedisModule_CreateCommand", &create);
    describe(context, "intruder", 1, 1);
    if (argc && attempt(argv))
        return 1;
    return create(context, "attempt", command, "", 0, 0, 0);
}
"""

# This runs a program on a kernel that seems to lack the system calls with the given numbers.
WITHOUT_CALLS = """
import ctypes, errno, os, sys
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
context = ctypes.c_void_p(seccomp.seccomp_init(0x7FFF0000))
for name in sys.argv[1].split():
    seccomp.seccomp_rule_add(context, 0x50000 | errno.ENOSYS, seccomp.seccomp_syscall_resolve_name(name.encode()), 0)
assert seccomp.seccomp_load(context) == 0
os.execv(sys.argv[2], sys.argv[2:])
"""


@pytest.fixture
def module(directory):
    path = directory / "intruder.so"
    shared_library(path, MODULE, "-w")
    return path


@pytest.fixture
def owned(directory):
    """owned(NAME) creates a directory that belongs to the server's user."""

    def make(name):
        (directory / name).mkdir()
        shutil.chown(directory / name, SERVER)
        return directory / name

    return make


def dynamic_loader():
    return next(line.split()[-1] for line in Path("/proc/self/maps").read_text().splitlines() if "/ld-" in line)


@pytest.mark.gate
@pytest.mark.parametrize("sandbox", ["true", "false"])
def test_module_is_confined_unless_the_sandbox_is_off(redis, module, owned, spawn, until, sandbox):
    """The sibling stands for Sentinel and the gate, which have the same user."""
    elsewhere, sibling = owned("elsewhere"), spawn("sleep", "infinity", user=SERVER, group=SERVER)
    (elsewhere / "file").write_text("data")
    shutil.chown(elsewhere / "file", SERVER)
    shared_memory = Path(f"/dev/shm/{elsewhere.parent.name}")
    one = promoted(redis, f"loadmodule {module}", "logfile /dev/null", sandbox=sandbox)
    attempts = {
        ("run", "/bin/true"): errno.EPERM,
        ("run", dynamic_loader()): errno.EPERM,
        ("run-from-memory", "/bin/true"): errno.EPERM,
        ("write", elsewhere / "new"): errno.EACCES,
        ("write", elsewhere / "file"): errno.EACCES,
        ("write", shared_memory): errno.EACCES,
        ("write", f"/proc/{sibling.pid}/mem"): errno.EACCES,
        ("truncate", elsewhere / "file"): errno.EACCES,
        ("remove", elsewhere / "file"): errno.EACCES,
        ("link", one.directory / "link"): errno.EACCES,
        ("trace", sibling.pid): errno.EPERM,
        ("socket", 16): errno.EAFNOSUPPORT,
        ("unshare", "user"): errno.EPERM,
    }
    results = {attempt: one.call("ATTEMPT", *map(str, attempt)) for attempt in attempts}
    shared_memory.unlink(missing_ok=True)
    if sandbox == "true":
        assert results == attempts
    else:
        # The host may forbid these.
        del results["unshare", "user"], results["write", f"/proc/{sibling.pid}/mem"], results["trace", sibling.pid]
        assert set(results.values()) == {0}
    assert one.call("ATTEMPT", "write", str(one.directory / "new")) == 0


def test_server_writes_wherever_its_configuration_says(redis, owned, until):
    """Each file is in a directory of its own, and the AOF is behind a link."""
    data, aof, log, run, sockets, acl = map(owned, ("data", "aof", "log", "run", "sockets", "acl"))
    (data / "appendonlydir").symlink_to(aof)
    (acl / "users.acl").touch()
    one = redis(
        f"dir {data}",
        f"logfile {log}/log",
        f"pidfile {run}/pid",
        f"unixsocket {sockets}/socket",
        f"aclfile {acl}/users.acl",
        "appendonly yes",
        "oom-score-adj yes",
        "rdb-key-save-delay 1000000",
    )
    one.must("start")
    one.must("promote")
    one.call("SET", "key", "value")
    (log / "log").rename(log / "log.1")
    one.call("BGSAVE")

    def forks():
        children = Path(f"/proc/{one.pid}/task/{one.pid}/children").read_text().split()
        return [Path(f"/proc/{child}/oom_score_adj").read_text() for child in children]

    until(lambda: forks() and int(forks()[0]) >= 800, "the fork has raised its oom_score_adj")
    until(lambda: (data / "dump.rdb").exists() and one.info()["rdb_bgsave_in_progress"] == "0", "the save is done")
    one.call("CONFIG", "SET", "rdb-key-save-delay", "0")
    one.call("BGREWRITEAOF")
    until(lambda: list(aof.glob("*.2.base.rdb")), "the AOF has been rewritten")
    assert one.call("ACL", "SAVE") == one.call("CONFIG", "REWRITE") == "OK"
    assert "user default" in (acl / "users.acl").read_text()
    assert (log / "log").exists() and (run / "pid").exists() and (sockets / "socket").exists()
    one.must("stop")
    assert os.listdir(run) == os.listdir(sockets) == []


@pytest.mark.parametrize("parent", ["/", "/var/lib", "{}", "{link}"])
def test_no_setting_opens_the_files_of_sentinel(redis, module, directory, parent):
    """The server can edit its redis.conf, and have itself restarted."""
    with tempfile.TemporaryDirectory(dir=ocf.STATE_DIR) as state:
        shutil.chown(state, SERVER)
        (directory / "link").symlink_to(state)
        pidfile = Path(parent.format(state, link=directory / "link"), "redis.pid")
        one = promoted(redis, f"loadmodule {module}", f"pidfile {pidfile}")
        assert one.call("ATTEMPT", "write", f"{state}/sentinel.conf") == errno.EACCES


def test_log_may_be_a_link_to_a_file_that_is_yet_to_be_created(redis, owned):
    link, target = owned("log") / "link", owned("disk") / "log"
    link.symlink_to("../disk/log")
    promoted(redis, f"logfile {link}")
    assert "Ready to accept" in target.read_text()


def test_logs_that_are_named_before_the_end_of_an_included_file_can_be_opened(node, owned, directory):
    (directory / "included.conf").write_text(f"logfile {owned('first')}/log\n")
    (directory / "empty.conf").touch()
    one = node(f"include {directory}/included.conf", f"logfile {owned('last')}/log", f"include {directory}/empty.conf")
    assert run_selfcheck(one)["start"] == ""
    one.must("start")
    assert run_selfcheck(one)["start"] == ""


def test_start_that_the_sandbox_prevents_names_it(node, module):
    """The self-check predicts that, and its scratch server is no way out of the sandbox."""
    line = f"loadmodule {module} run /bin/true"
    one = node(line)
    assert "sandbox=false" in run_selfcheck(one)["start"]
    assert "sandbox=false" in one.must("start", ocf.ERR_GENERIC).reason[:128]
    node(line, sandbox="false").must("start")


def test_missing_module_is_not_blamed_on_the_sandbox(node):
    reason = node("loadmodule /missing.so").must("start", ocf.ERR_GENERIC).reason
    assert "missing.so" in reason and "sandbox" not in reason


@pytest.mark.parametrize(("call", "part"), [("seccomp", "seccomp"), ("landlock_create_ruleset", "landlock")])
def test_server_starts_on_a_kernel_without_support(node, module, call, part):
    one = node(f"loadmodule {module}")
    assert run_selfcheck(one)["sandbox-lacks"] == ""
    one.agent.inside = [sys.executable, "-c", WITHOUT_CALLS, call]
    one.must("start")
    assert run_selfcheck(one)["sandbox-lacks"].strip() == part
    assert one.call("ATTEMPT", "run", "/bin/true") == (0 if part == "seccomp" else errno.EPERM)

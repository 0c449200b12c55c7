# SPDX-License-Identifier: GPL-2.0-or-later
"""Walks through all commands of a server: none that applications may send administers it, or reveals a secret.

RHA_OTHER_SERVERS may name further executables, separated by colons.
"""

import re
from contextlib import closing, suppress

import ocf
import pytest

from documents import TOP
from observer.resp import Connection, Refused
from redis_kit import SERVERS

HEADER = (TOP / "lib/redis/conf_password.h").read_text()
RESTRICTIONS = re.search(r'#define CLIENT_RESTRICTIONS "(.*)"', HEADER)[1].split()
ADMIN = ("redis-ha", "secret-of-the-administrator")
DATA_CATEGORIES = "keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub".split()

# Each permitted command that is not about data has been read about. A new one fails the test until it is listed here.
REVIEWED = """
    acl|cat acl|genpass acl|whoami asking auth client|caching client|capa client|getname client|getredir client|id
    client|import-source client|info client|list client|no-touch client|reply client|setinfo client|setname
    client|tracking client|trackinginfo command|count command|docs command|getkeys command|getkeysandflags
    command|info command|list discard echo eval eval_ro evalsha evalsha_ro exec fcall fcall_ro function|dump
    function|kill function|list function|stats hello info lastsave memory|doctor memory|malloc-stats memory|purge
    memory|stats multi ping quit readonly readwrite reset role script|exists script|flush script|kill script|load
    script|show select time unwatch wait waitaof watch
""".split()


@pytest.fixture(params=SERVERS, ids=lambda path: path.split("/")[-3])
def server(request, spawn, port, directory, until):
    """Yields a function that connects as an application, or with another login."""
    number = port()
    (directory / "redis.conf").write_text(
        f"port {number}\ndir {directory}\nmasteruser {ADMIN[0]}\nmasterauth {ADMIN[1]}\n"
        f"user default on >application ~* &* +@all {' '.join(RESTRICTIONS)}\n"
        f"user {ADMIN[0]} on >{ADMIN[1]} ~* &* +@all\nslowlog-log-slower-than 0\n"
    )
    spawn(request.param, directory / "redis.conf")

    def connect(login="application"):
        return closing(Connection(("127.0.0.1", number), login, 30, 30))

    def responds():
        with suppress(OSError), connect():
            return True

    until(responds, "the server responds")
    return connect


def all_commands(admin):
    """Returns the commands and subcommands, without those that only contain others."""
    names = set(admin.call("COMMAND", "LIST"))
    return sorted(names - {name.partition("|")[0] for name in names if "|" in name})


def with_arguments(admin, name):
    """Returns the shortest command line that has the right number of arguments."""
    words = name.split("|")
    return words + ["0"] * (abs(admin.call("COMMAND", "INFO", name)[0][1]) - len(words))


def is_permitted(admin, line):
    return "no permissions to run" not in admin.call("ACL", "DRYRUN", "default", *line)


def state(admin):
    settings = admin.call("CONFIG", "GET", "*")
    return dict(zip(settings[::2], settings[1::2])), admin.call("ACL", "LIST"), admin.call("ROLE")[0]


def test_no_permitted_command_administers_the_server(server):
    with server(ADMIN) as admin:
        admin.call("CONFIG", "SET", "masterauth", ADMIN[1])
        lines = {name: with_arguments(admin, name) for name in all_commands(admin)}
        permitted = [name for name, line in lines.items() if is_permitted(admin, line)]
        about_data = {name for category in DATA_CATEGORIES for name in admin.call("ACL", "CAT", category)}
        # Without `cluster-enabled`, which the agent refuses, a server rejects every CLUSTER command.
        # Those that begin with V belong to the vector sets of Redis 8.
        others = [name for name in permitted if name not in about_data and not re.match(r"cluster|V|.*\|help$", name)]
        assert sorted(set(others) - set(REVIEWED)) == []
        # An AOF may be replayed with these permissions. MIGRATE can block the server until it is replaced.
        # Redis 8.12 has internal writes, which COMMAND LIST omits and no client can send.
        writes = set(admin.call("ACL", "CAT", "write")) & set(lines)
        assert writes - set(permitted) <= {"pfdebug", "cluster|flushslot", "migrate"}
        assert "migrate" not in permitted

        before = state(admin)
        for name, line in lines.items():
            script = ["EVAL", "return redis.pcall(unpack(ARGV))", 0, *line]
            for command in (line, script):
                if name in admin.call("ACL", "CAT", "blocking") or name in ("wait", "waitaof", "client|reply"):
                    continue
                with server() as application:
                    try:
                        reply = application.call(*command)
                    except (Refused, ConnectionResetError) as error:
                        reply = error
                assert "secret" not in str(reply) or name == "command|docs"
                assert name in permitted or isinstance(reply, Refused), command
        assert state(admin) == before


def test_the_advice_to_widen_the_default_user_keeps_its_restrictions():
    reference = (ocf.INSTALLED / "usr/share/doc/redis-ha-agents/docs/reference/findings.md").read_text()
    assert f"`~* &* +@all {' '.join(RESTRICTIONS)}`" in " ".join(reference.split())

# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests privilege separation. A user who can write redis.conf, the data, a pid file or a socket, or who listens on
one of our ports, must not gain access to root's files, passwords or programs, and must not be able to block an
action."""

import os
import pwd
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import documents
import ocf
from certificates import Authority
from redis_kit import REDIS
from sentinel_kit import simulate_redis
from valkey import SERVER

NOBODY = "nobody"
SECRET = "requirepass of-root\n"

# This program accepts every connection on a port or a Unix socket, and records what it receives.
LISTENER = """
import os, socket, sys
place, mode, received = sys.argv[1], int(sys.argv[2]), open(sys.argv[3], "wb", buffering=0)
if place.isdigit():
    listener = socket.create_server(("127.0.0.1", int(place)))
else:
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(place)
    os.chmod(place, mode)
    listener.listen()
received.write(b"listens.")
while True:
    connection, _ = listener.accept()
    connection.settimeout(0.5)
    try:
        received.write(connection.recv(4096))
        connection.sendall(b"+OK\\r\\n")
    except OSError:
        pass
"""


@pytest.fixture
def listener(directory, spawn, until):
    """listener(PLACE, USER) listens on a port or socket as that user. It returns a function that gives the data
    received."""

    def listen(place, user=NOBODY, mode=0o666):
        received = directory / "received"
        received.touch()
        shutil.chown(received, user)
        spawn(sys.executable, "-c", LISTENER, place, mode, received, user=user, cwd="/")
        until(received.read_text, "it listens")
        return lambda: received.read_text().removeprefix("listens.")

    return listen


@pytest.fixture
def secret(directory):
    """A configuration file that only root can read."""
    path = directory / "secret"
    path.write_text(SECRET)
    path.chmod(0o600)
    return path


def is_untouched(secret):
    return secret.owner() == "root" and secret.stat().st_mode & 0o777 == 0o600 and secret.read_text() == SECRET


def directory_of(user, path):
    path.mkdir()
    shutil.chown(path, user)
    return path


# ---- Paths that redis.conf names ----


@pytest.mark.gate
@pytest.mark.parametrize(
    "line",
    ["pidfile /run/{}/x", "unixsocket /run/{}/x", "unixsocket /run/../var/lib/{}/x", "pidfile /var/run/{}/deeper/x"],
)
def test_directories_named_in_redis_conf_are_not_created(redis, line):
    name = f"redis-ha-test-{os.getpid()}"
    one = redis(line.format(name))
    one.agent("start")
    made = [path for path in (Path("/run") / name, Path("/var/lib") / name) if path.exists()]
    for path in made:
        shutil.rmtree(path)
    assert not made


def test_distribution_run_directory_is_created_after_a_boot(redis, empty_run):
    one = redis(f"unixsocket /run/{SERVER}/server.sock")
    made = empty_run(one.agent) / SERVER
    one.must("start")
    assert made.owner() == SERVER and (made / "server.sock").is_socket()
    one.must("stop")


def test_no_directory_is_created_through_a_symlink(proxy, directory):
    """HAProxy's configuration belongs to root, but the directory of its sockets belongs to its user."""
    roots, run = directory_of("root", directory / "roots"), directory_of(
        NOBODY, Path("/run") / f"redis-ha-test-{os.getpid()}"
    )
    (run / "sub").symlink_to(roots)
    proxy.socket = run / "sub/deeper/stats"
    proxy.write()
    proxy.agent("start", timeout_ms=5000)
    shutil.rmtree(run)
    assert list(roots.iterdir()) == []


@pytest.mark.gate
def test_stats_socket_of_an_unprivileged_user_is_not_queried(proxy, directory, listener):
    """That user can replace HAProxy's socket with one that reports an arbitrary process."""
    proxy.socket = directory_of(NOBODY, directory / "theirs") / "stats"
    proxy.write()
    proxy.agent.must("start", reload_token="1")
    proxy.socket.unlink()
    received = listener(proxy.socket)
    proxy.agent.must("monitor", level=10, interval=5000, reload_token="1")
    proxy.agent.must("stop")
    assert received() == ""


@pytest.mark.gate
def test_nothing_is_sent_to_another_users_socket(redis, directory, listener):
    """For a server without a TCP port, the path of the socket comes from redis.conf."""
    path = directory_of(NOBODY, directory / "others") / "sock"
    path.parent.chmod(0o755)
    one = redis("port 0", f"unixsocket {path}", "requirepass ours")
    received = listener(path)
    one.agent("monitor", interval=0, down_after=500)
    assert received() == ""


# ---- Files that others can write ----


def link(path, roots):
    path.symlink_to(roots / ("socket" if path.name == "unixsocket" else "secret"))


def fifo(path, _):
    os.mkfifo(path)
    shutil.chown(path, SERVER)


def foreign_directory(path, roots):
    path.symlink_to(roots)


def huge_file(path, _):
    path.touch()
    os.truncate(path, 1 << 40)
    shutil.chown(path, SERVER)


def deep_pattern(path, _):
    """Returns a glob that matches about 10**9 directories."""
    for number in range(8):
        (path.parent / str(number)).symlink_to(".")
    return "[0-9]/" * 10 + "none"


def state_of(directory):
    """Returns the owner, mode, modification time and access time of each file."""
    found = [(path, path.lstat()) for path in (directory, *directory.iterdir())]
    return [(path, st.st_uid, st.st_mode, st.st_mtime, path.is_file() and st.st_atime) for path, st in found]


@pytest.mark.gate
@pytest.mark.parametrize("put", [link, fifo, foreign_directory, huge_file, deep_pattern])
@pytest.mark.parametrize(
    "key",
    [
        "dir",
        "dbfilename",
        "logfile",
        "pidfile",
        "aclfile",
        "unixsocket",
        "include",
        "appenddirname",
        "tls-ca-cert-file",
        "tls-ca-cert-dir",
        "tls-cert-file",
        "tls-key-file",
    ],
)
def test_path_in_redis_conf_cannot_block_or_be_read_as_root(redis, directory, port, listener, key, put):
    """While the server is running, its user adds the setting and puts a malicious file at that path."""
    number, lines, roots = port(), [], directory_of("root", directory / "roots")
    if key == "unixsocket":
        lines = ["port 0", f"unixsocket {directory}/{number}/sock"]
    elif key.startswith("tls"):
        authority = Authority(directory)
        crt, private = authority.sign("server")
        lines = [
            "port 0",
            f"tls-port {number}",
            f"tls-ca-cert-file {authority.file}",
            f"tls-cert-file {crt}",
            f"tls-key-file {private}",
        ]
    (roots / "secret").write_text(SECRET)
    (roots / "secret").chmod(0o600)
    os.utime(roots / "secret", (0, 0))  # With relatime, only an old access time is updated by a read.
    received = listener(roots / "socket", "root", 0o600)
    before = state_of(roots)
    one = redis(*lines, at=number)
    one.must("start")
    name = put(one.directory / key, roots) or key
    one.conf.append(f"{key} {name if key.endswith('name') else one.directory / name}")
    one.write()
    for action, interval in (("monitor", 10000), ("stop", None), ("monitor", 0), ("start", None), ("stop", None)):
        result = one.agent(action, interval=interval, timeout_ms=10000)  # It must not exceed the timeout.
        assert "of-root" not in result.output + result.log
        assert action != "start" or result.code == ocf.SUCCESS or str(one.directory) in result.reason
    assert received() == "" and state_of(roots) == before


@pytest.mark.parametrize("name", ["appendonly.aof.manifest", "appendonly.aof.1.incr.aof", "appendonly.aof.1.base.rdb"])
@pytest.mark.parametrize("target", ["fifo", "/dev/ptmx"])
def test_special_file_in_place_of_data_does_not_block(redis, name, target):
    one = redis("appendonly yes")
    one.must("start")
    one.must("stop")
    os.mkfifo(one.directory / "fifo")
    shutil.chown(one.directory / "fifo", SERVER)
    path = one.directory / "appendonlydir" / name
    path.unlink()
    path.symlink_to(one.directory / target)
    assert str(path) in one.must("start", ocf.ERR_ARGS, timeout_ms=10000).reason


def many_files(one):
    for number in range(15):
        (one.directory / f"{number}.conf").write_text(f"include {one.directory}/{number + 1}.conf\n" * 100)
    (one.directory / "15.conf").write_text("# the end\n")
    return "include {}/0.conf"


def much_text(one):
    for number in range(40):
        (one.directory / f"{number}.conf").write_text("# a long line\n" * 70000)
    return "include {}/*.conf"


def many_lines(one):
    (one.directory / "0.conf").write_text("".join(f"setting-{number} 1\n" for number in range(100000)))
    return "include {}/0.conf"


@pytest.mark.gate
@pytest.mark.parametrize("make", [many_files, much_text, many_lines])
def test_excessive_includes_are_rejected(redis, make):
    one = redis()
    one.conf.append(make(one).format(one.directory))
    one.write()
    result = one.must("start", ocf.ERR_ARGS, timeout_ms=10000)
    assert f"{one.directory}/" in result.reason
    assert ("exceeds 16 MiB" if make is much_text else "more than") in result.reason
    one.must("stop")


@pytest.mark.gate
def test_included_symlink_does_not_expose_root_files(redis, secret, listener):
    """Root's password would otherwise be sent to whatever is listening on the port."""
    one = redis()
    link = one.directory / "link.conf"
    link.symlink_to(secret)
    one.conf.append(f"include {link}")
    one.write()
    received = listener(one.port, SERVER)
    one.agent("monitor", interval=0)
    assert "of-root" not in received()
    assert str(link) in one.must("start", ocf.ERR_ARGS).reason


@pytest.mark.gate
def test_symlink_in_the_sentinel_directory_is_not_followed(sentinel, secret):
    sentinel.agent.must("start")
    sentinel.agent.must("stop")
    sentinel.file.unlink()
    sentinel.file.symlink_to(secret)
    sentinel.agent("start")
    assert is_untouched(secret)
    assert sentinel.file.is_symlink() or "of-root" not in sentinel.file.read_text()


def test_a_link_as_sentinels_config_is_not_copied(sentinel, secret, directory):
    config = directory_of(SERVER, directory / "etc") / "sentinel.conf"
    config.symlink_to(secret)
    result = sentinel.agent("start", config=config)
    assert is_untouched(secret) and str(config) in result.reason
    assert not sentinel.file.exists() or "of-root" not in sentinel.file.read_text()


# ---- The verbs of redis-ha, and commands that the documentation recommends ----


def redis_ha(*arguments, **how):
    return subprocess.run(
        [ocf.INSTALLED / "usr/sbin/redis-ha", *arguments], capture_output=True, text=True, timeout=60, **how
    )


def link_of(user, path, target):
    path.symlink_to(target)
    os.lchown(path, pwd.getpwnam(user).pw_uid, -1)
    return path


@pytest.mark.parametrize("below", ["", "deeper"])
def test_metrics_are_not_written_through_another_users_link(directory, below):
    roots = directory_of("root", directory / "roots")
    (roots / "deeper").mkdir()
    collector = link_of(NOBODY, directory_of(NOBODY, directory / "prometheus") / "node-exporter", roots)
    done = redis_ha("metrics", "--output", collector / below / "redis-ha.prom")
    assert done.returncode == 1 and list(roots.rglob("*.prom*")) == []


def test_metrics_replace_a_link_in_another_users_directory(directory, secret):
    output = link_of(NOBODY, directory_of(NOBODY, directory / "node-exporter") / "redis-ha.prom", secret)
    assert redis_ha("metrics", "--output", output).returncode == 0
    assert is_untouched(secret) and not output.is_symlink() and "redis_ha_state" in output.read_text()


@pytest.mark.parametrize("kind", ["symlink", "hard link", "directory link", "fifo"])
def test_append_config_writes_only_to_a_regular_file(directory, secret, kind):
    path = directory_of(SERVER, directory / "etc") / secret.name
    if kind == "symlink":
        link_of(SERVER, path, secret)
    elif kind == "hard link":
        os.link(secret, path)
    elif kind == "directory link":
        path = link_of(SERVER, path.with_name("conf"), secret.parent) / secret.name
    else:
        os.mkfifo(path)
    done = redis_ha("append-config", "port 1", "--file", path)
    assert done.returncode == 1 and str(path) in done.stderr and is_untouched(secret)


def test_append_config_appends_whole_lines_and_keeps_the_owner(directory):
    path = directory_of(SERVER, directory / "etc") / "redis.conf"
    path.write_text("port 1")
    assert redis_ha("append-config", "port 2", "--file", path).returncode == 0
    assert redis_ha("append-config", "--file", path, input="port 3\nport 4\n").returncode == 0
    assert redis_ha("append-config", "--file", path, input="").returncode == 1
    assert path.read_text() == "port 1\nport 2\nport 3\nport 4\n" and path.owner() == "root"


def test_auth_file_is_not_read_through_a_symlink_of_the_redis_user(redis, directory, listener):
    """That user would otherwise obtain the password of another resource."""
    other = directory / "other"
    other.write_text("password of-root\n")
    other.chmod(0o600)
    one = redis(auth_file=link_of(SERVER, directory_of(SERVER, directory / "etc") / "auth", other), down_after=500)
    received = listener(one.port, SERVER)
    one.agent("monitor", interval=0)
    assert "of-root" not in received()


def test_exit_reason_never_suggests_chown_of_an_untrusted_path(redis, directory):
    auth = link_of(SERVER, directory_of(SERVER, directory / "etc") / "auth", "/etc/passwd")
    for one in (redis(auth_file=auth), redis("dir /etc", 'logfile ""')):
        assert not re.search("chown|chmod", one.agent("start").reason)


def test_no_documented_command_or_remedy_gives_the_terminal_of_root_to_another_user():
    safe = re.compile(
        r"runuser --pty (?:(?!runuser -).)* </dev/null$"
        r"|ssh \S+ runuser "
        r"|setsid -w runuser [^|]* </dev/null 2>/dev/null \|"
    )
    lines = [line for path in documents.paths() for line in (documents.TOP / path).read_text().splitlines()]
    assert [line for line in lines if "runuser -" in safe.sub("", line)] == []


def test_documented_commands_use_the_directories_of_redis_only_as_that_user():
    untrusted = re.compile(r"/(etc|var/lib|var/log|run)/(redis|valkey)(?![\w-])|\$config\b|-C /etc .*\bredis/")
    safe = re.compile(r"(ssh \S+ |setsid -w )?runuser (--pty )?-u redis -- [^<>]*$|redis-ha |pcs |\w+=\S+$")
    unsafe = []
    for document in documents.paths():
        for *_, commands in documents.blocks(document):
            for command in commands:
                unquoted = re.sub(r"'[^']*'", "''", command)  # Quoted text is data, such as a line for redis.conf.
                unquoted = re.sub(r" (<|2>)/dev/null\b", "", unquoted)
                parts = [part.strip() for part in re.split(r"\||;|&&|\(\) \{", unquoted)]
                unsafe += [
                    f"{document}: {command}" for part in parts if untrusted.search(part) and not safe.match(part)
                ]
    assert unsafe == []


# ---- The server's user ----


@pytest.mark.gate
@pytest.mark.parametrize("owner", ["games", "root"])
def test_user_is_not_derived_from_the_data_directory(redis, directory, owner):
    """Otherwise `dir /var/lib/pacemaker/cib` would start a server as Pacemaker's own user."""
    data = directory_of(owner, directory / "data")
    one = redis(f"dir {data}", 'logfile ""')
    result = one.must("start", ocf.ERR_ARGS)
    assert str(data) in result.reason and f"user {SERVER}" in result.reason
    one.must("stop")
    if owner != "root":
        one.must("start", user=owner)
        assert ocf.status(one.pid)["Uid"].split()[0] == str(data.stat().st_uid)


# ---- Process ownership ----


@pytest.mark.gate
def test_password_is_sent_only_to_our_server(redis, listener, directory):
    auth = directory / "auth"
    auth.write_text("password ours\nsentinel_password ours\n")
    auth.chmod(0o600)
    one = redis(auth_file=auth, down_after=500)
    received = listener(one.port)
    one.probe(ocf.NOT_RUNNING)
    assert str(one.port) in one.must("start", ocf.ERR_GENERIC).reason
    assert received() == ""


def test_sentinel_agent_sends_the_password_only_to_our_server(
    sentinel, redis_id, redis_port, listener, directory, port
):
    auth = directory / "auth"
    auth.write_text("password ours\n")
    auth.chmod(0o600)
    simulate_redis(redis_id, redis_port("--requirepass", "ours", "--masterauth", "ours"))
    sentinel.agent.must("start", auth_file=auth)
    other = port()
    received = listener(other)
    simulate_redis(redis_id, other)
    sentinel.agent("monitor", interval=5000, auth_file=auth)
    assert received() == ""


def test_sentinel_password_is_sent_only_to_our_sentinel(sentinel, listener, directory):
    auth = directory / "auth"
    auth.write_text("password ours\nsentinel_password ours\n")
    auth.chmod(0o600)
    received = listener(sentinel.port)
    sentinel.agent("monitor", interval=0, auth_file=auth)
    sentinel.agent("start", auth_file=auth)
    assert received() == ""


@pytest.mark.gate
@pytest.mark.parametrize("named", [False, True])
def test_a_server_of_another_user_is_not_adopted(redis, directory, spawn, until, named):
    """The process has our executable, configuration and port, and may even be named in our pid file."""
    one = redis()
    if named:
        one.conf.append(f"pidfile {one.directory}/pid")
        one.write()
    data = directory_of(NOBODY, directory / "data")
    server = one.start_unmanaged(spawn, "--dir", data, "--logfile", "", "--pidfile", data / "pid", user=NOBODY)
    until(one.is_open, "the server responds")
    if named:
        (one.directory / "pid").write_text(f"{server.pid}\n")
    one.probe(ocf.NOT_RUNNING)
    assert str(server.pid) in one.must("start", ocf.ERR_GENERIC).reason
    one.must("stop")
    assert server.poll() is None and one.pid is None


@pytest.mark.gate
@pytest.mark.parametrize("responds", [True, False])
def test_an_haproxy_of_another_user_is_not_adopted(proxy, directory, spawn, until, responds):
    """Root would run `haproxy -c` with that process's environment, which here makes the dynamic linker write a
    file."""
    theirs = directory_of(NOBODY, directory / "theirs")
    proxy.socket = theirs / "stats"
    proxy.write()
    process = spawn(
        "haproxy",
        "-W",
        "-db",
        "-f",
        proxy.file,
        user=NOBODY,
        cwd="/",
        env={"PATH": "/usr/sbin:/usr/bin", "LD_DEBUG": "libs", "LD_DEBUG_OUTPUT": f"{theirs}/debug"},
    )
    until(lambda: proxy.socket.exists() and proxy.worker, "HAProxy serves")
    if not responds:
        proxy.socket.unlink()
    proxy.agent.must("monitor", ocf.NOT_RUNNING, interval=0)
    proxy.agent("monitor", interval=10000, level=10)
    proxy.agent("start", timeout_ms=10000)
    proxy.agent.must("stop")
    assert process.poll() is None
    assert [path for path in theirs.glob("debug.*") if path.owner() == "root"] == []


def test_redis_started_by_root_or_its_user_is_adopted(redis, spawn, until):
    for user in ("root", SERVER):
        one = redis()
        server = one.start_unmanaged(spawn, user=user, binary=REDIS)
        until(one.is_open, "the server responds")
        one.probe(ocf.RUNNING_PROMOTED)
        assert one.pid == server.pid
        one.must("stop")


# ---- The server's privileges ----


@pytest.mark.gate
def test_redis_cannot_gain_privileges_or_dump_core(redis):
    one = redis()
    one.must("start")
    status, limits = ocf.status(one.pid), Path(f"/proc/{one.pid}/limits").read_text()
    assert [status[name].strip() for name in ("CapBnd", "NoNewPrivs", "Umask")] == [f"{0:016x}", "1", "0077"]
    soft = {line[:26].strip(): line[26:].split()[0] for line in limits.splitlines()}
    assert int(soft["Max core file size"]) <= 1 and int(soft["Max open files"]) >= 1024
    assert one.call("SAVE") == "OK"
    assert (Path(one.call("CONFIG", "GET", "dir")[1]) / "dump.rdb").stat().st_mode & 0o777 == 0o600


# ---- The environment ----


def test_servers_get_only_a_minimal_environment(redis, agent, port, directory):
    """A server overwrites its environment with its title, unless that is turned off."""
    config = directory / "sentinel.conf"
    config.write_text("set-proc-title no\n")
    for one in redis("set-proc-title no").agent, agent("sentinel", port=port(), config=config):
        one.must("start", extra={"TOKEN": "of-root", "TZ": "UTC"})
        variables = Path(f"/proc/{one.recorded_pid()}/environ").read_text().rstrip("\0").split("\0")
        assert sorted(variable.split("=")[0] for variable in variables) == ["LC_ALL", "PATH", "TZ"]

# SPDX-License-Identifier: GPL-2.0-or-later
"""Root obeys nobody else. Whoever may write redis.conf, the data, a pid file or a socket, or listens at a port of ours,
gets no file, no folder, no password and no program of root's by it, and keeps no action from ending."""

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
from sentinel_kit import note
from valkey import SERVER

NOBODY = "nobody"
SECRET = "requirepass of-root\n"

# Takes every connection at a port or a unix socket, and writes down what it hears.
LISTENER = """
import os, socket, sys
place, mode, heard = sys.argv[1], int(sys.argv[2]), open(sys.argv[3], "wb", buffering=0)
if place.isdigit():
    listener = socket.create_server(("127.0.0.1", int(place)))
else:
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(place)
    os.chmod(place, mode)
    listener.listen()
heard.write(b"listens.")
while True:
    connection, _ = listener.accept()
    connection.settimeout(0.5)
    try:
        heard.write(connection.recv(4096))
        connection.sendall(b"+OK\\r\\n")
    except OSError:
        pass
"""


@pytest.fixture
def listener(folder, spawn, until):
    """listener(PLACE, USER): a program of that user at a port or a socket; returns what it has heard."""
    def listen(place, user=NOBODY, mode=0o666):
        heard = folder / "heard"
        heard.touch()
        shutil.chown(heard, user)
        spawn(sys.executable, "-c", LISTENER, place, mode, heard, user=user, cwd="/")
        until(heard.read_text, "it listens")
        return lambda: heard.read_text().removeprefix("listens.")
    return listen


@pytest.fixture
def secret(folder):
    """A file that only root may read, in the form of a configuration."""
    path = folder / "secret"
    path.write_text(SECRET)
    path.chmod(0o600)
    return path


def is_untouched(secret):
    return secret.owner() == "root" and secret.stat().st_mode & 0o777 == 0o600 and secret.read_text() == SECRET


def folder_of(user, path):
    path.mkdir()
    shutil.chown(path, user)
    return path


# ---- paths that redis.conf names ----


@pytest.mark.gate
@pytest.mark.parametrize("line", ["pidfile /run/{}/x", "unixsocket /run/{}/x", "unixsocket /run/../var/lib/{}/x",
                                  "pidfile /var/run/{}/deeper/x"])
def test_no_folder_is_made_that_redis_conf_names(redis, line):
    name = f"redis-ha-test-{os.getpid()}"
    one = redis(line.format(name))
    one.agent("start")
    made = [path for path in (Path("/run") / name, Path("/var/lib") / name) if path.exists()]
    for path in made:
        shutil.rmtree(path)
    assert not made


def test_the_distributions_folder_is_made_after_a_boot(redis, empty_run):
    one = redis(f"unixsocket /run/{SERVER}/server.sock")
    made = empty_run(one.agent) / SERVER
    one.must("start")
    assert made.owner() == SERVER and (made / "server.sock").is_socket()
    one.must("stop")


def test_no_folder_is_made_behind_a_link(proxy, folder):
    """HAProxy's configuration is root's, but the folder of its sockets is its user's."""
    roots, run = folder_of("root", folder / "roots"), folder_of(NOBODY, Path("/run") / f"redis-ha-test-{os.getpid()}")
    (run / "sub").symlink_to(roots)
    proxy.socket = run / "sub/deeper/stats"
    proxy.write()
    proxy.agent("start", timeout_ms=5000)
    shutil.rmtree(run)
    assert list(roots.iterdir()) == []


@pytest.mark.gate
def test_haproxys_user_is_not_asked_how_haproxy_is(proxy, folder, listener):
    """He may put a socket of his own in the place of HAProxy's, and name any process there."""
    proxy.socket = folder_of(NOBODY, folder / "theirs") / "stats"
    proxy.write()
    proxy.agent.must("start", reload_token="1")
    proxy.socket.unlink()
    heard = listener(proxy.socket)
    proxy.agent.must("monitor", level=10, interval=5000, reload_token="1")
    proxy.agent.must("stop")
    assert heard() == ""


@pytest.mark.gate
def test_nothing_is_sent_to_a_socket_of_others(redis, folder, listener):
    """A server without a TCP port: redis.conf says where its socket is."""
    path = folder_of(NOBODY, folder / "others") / "sock"
    path.parent.chmod(0o755)
    one = redis("port 0", f"unixsocket {path}", "requirepass ours")
    heard = listener(path)
    one.agent("monitor", interval=0, down_after=500)
    assert heard() == ""


# ---- files that others can write ----


def link(path, roots):
    path.symlink_to(roots / ("socket" if path.name == "unixsocket" else "secret"))


def fifo(path, _):
    os.mkfifo(path)
    shutil.chown(path, SERVER)


def foreign_folder(path, roots):
    path.symlink_to(roots)


def huge_file(path, _):
    path.touch()
    os.truncate(path, 1 << 40)
    shutil.chown(path, SERVER)


def deep_pattern(path, _):
    """Of some 10**9 folders."""
    for number in range(8):
        (path.parent / str(number)).symlink_to(".")
    return "[0-9]/" * 10 + "none"


def state_of(folder):
    """Whose each file is, when it was changed, and when it was read."""
    found = [(path, path.lstat()) for path in (folder, *folder.iterdir())]
    return [(path, st.st_uid, st.st_mode, st.st_mtime, path.is_file() and st.st_atime) for path, st in found]


@pytest.mark.gate
@pytest.mark.parametrize("put", [link, fifo, foreign_folder, huge_file, deep_pattern])
@pytest.mark.parametrize("key", ["dir", "dbfilename", "logfile", "pidfile", "aclfile", "unixsocket", "include", "appenddirname",
                                 "tls-ca-cert-file", "tls-ca-cert-dir", "tls-cert-file", "tls-key-file"])
def test_what_redis_conf_names_holds_nobody_and_is_not_read_by_root(redis, folder, port, listener, key, put):
    """While the server runs, its user writes the line, and puts something else where it leads."""
    number, lines, roots = port(), [], folder_of("root", folder / "roots")
    if key == "unixsocket":
        lines = ["port 0", f"unixsocket {folder}/{number}/sock"]
    elif key.startswith("tls"):
        authority = Authority(folder)
        crt, private = authority.sign("server")
        lines = ["port 0", f"tls-port {number}", f"tls-ca-cert-file {authority.file}", f"tls-cert-file {crt}",
                 f"tls-key-file {private}"]
    (roots / "secret").write_text(SECRET)
    (roots / "secret").chmod(0o600)
    os.utime(roots / "secret", (0, 0))  # so that the kernel notes when it is read
    heard = listener(roots / "socket", "root", 0o600)
    before = state_of(roots)
    one = redis(*lines, at=number)
    one.must("start")
    name = put(one.folder / key, roots) or key
    one.conf.append(f"{key} {name if key.endswith('name') else one.folder / name}")
    one.write()
    for action, interval in (("monitor", 10000), ("stop", None), ("monitor", 0), ("start", None), ("stop", None)):
        result = one.agent(action, interval=interval, timeout_ms=10000)  # it has to end in that time
        assert "of-root" not in result.output + result.log
        assert action != "start" or result.code == ocf.SUCCESS or str(one.folder) in result.reason
    assert heard() == "" and state_of(roots) == before


@pytest.mark.parametrize("name", ["appendonly.aof.manifest", "appendonly.aof.1.incr.aof", "appendonly.aof.1.base.rdb"])
@pytest.mark.parametrize("target", ["fifo", "/dev/ptmx"])
def test_what_is_no_file_holds_nobody_in_the_place_of_data(redis, name, target):
    one = redis("appendonly yes")
    one.must("start")
    one.must("stop")
    os.mkfifo(one.folder / "fifo")
    shutil.chown(one.folder / "fifo", SERVER)
    path = one.folder / "appendonlydir" / name
    path.unlink()
    path.symlink_to(one.folder / target)
    assert str(path) in one.must("start", ocf.ERR_ARGS, timeout_ms=10000).reason


def many_files(one):
    for number in range(15):
        (one.folder / f"{number}.conf").write_text(f"include {one.folder}/{number + 1}.conf\n" * 100)
    (one.folder / "15.conf").write_text("# the end\n")
    return "include {}/0.conf"


def much_text(one):
    for number in range(40):
        (one.folder / f"{number}.conf").write_text("# a long line\n" * 70000)
    return "include {}/*.conf"


def many_lines(one):
    (one.folder / "0.conf").write_text("".join(f"setting-{number} 1\n" for number in range(100000)))
    return "include {}/0.conf"


@pytest.mark.gate
@pytest.mark.parametrize("make", [many_files, much_text, many_lines])
def test_includes_without_end(redis, make):
    one = redis()
    one.conf.append(make(one).format(one.folder))
    one.write()
    result = one.must("start", ocf.ERR_ARGS, timeout_ms=10000)
    assert f"{one.folder}/" in result.reason and "more than" in result.reason
    one.must("stop")


@pytest.mark.gate
def test_a_link_in_redis_conf_shows_nothing_of_roots(redis, secret, listener):
    """Root's own password would go to whoever listens at the port."""
    one = redis()
    link = one.folder / "link.conf"
    link.symlink_to(secret)
    one.conf.append(f"include {link}")
    one.write()
    heard = listener(one.port, SERVER)
    one.agent("monitor", interval=0)
    assert "of-root" not in heard()
    assert str(link) in one.must("start", ocf.ERR_ARGS).reason


@pytest.mark.gate
def test_a_link_in_sentinels_folder_leads_nowhere(sentinel, secret):
    sentinel.agent.must("start")
    sentinel.agent.must("stop")
    sentinel.file.unlink()
    sentinel.file.symlink_to(secret)
    sentinel.agent("start")
    assert is_untouched(secret)
    assert sentinel.file.is_symlink() or "of-root" not in sentinel.file.read_text()


def test_a_link_as_sentinels_config_is_not_copied(sentinel, secret, folder):
    config = folder_of(SERVER, folder / "etc") / "sentinel.conf"
    config.symlink_to(secret)
    result = sentinel.agent("start", config=config)
    assert is_untouched(secret) and str(config) in result.reason
    assert not sentinel.file.exists() or "of-root" not in sentinel.file.read_text()


# ---- The verbs of redis-ha, and commands that root is told to run ----


def redis_ha(*words, **how):
    return subprocess.run([ocf.INSTALLED / "usr/sbin/redis-ha", *words], capture_output=True, text=True, timeout=60, **how)


def link_of(user, path, target):
    path.symlink_to(target)
    os.lchown(path, pwd.getpwnam(user).pw_uid, -1)
    return path


@pytest.mark.parametrize("below", ["", "deeper"])
def test_metrics_are_not_written_through_another_users_link(folder, below):
    roots = folder_of("root", folder / "roots")
    (roots / "deeper").mkdir()
    collector = link_of(NOBODY, folder_of(NOBODY, folder / "prometheus") / "node-exporter", roots)
    done = redis_ha("metrics", "--output", collector / below / "redis-ha.prom")
    assert done.returncode == 1 and list(roots.rglob("*.prom*")) == []


def test_metrics_replace_a_link_in_another_users_directory(folder, secret):
    output = link_of(NOBODY, folder_of(NOBODY, folder / "node-exporter") / "redis-ha.prom", secret)
    assert redis_ha("metrics", "--output", output).returncode == 0
    assert is_untouched(secret) and not output.is_symlink() and "redis_ha_state" in output.read_text()


@pytest.mark.parametrize("kind", ["symlink", "hard link", "directory link", "fifo"])
def test_append_config_writes_only_to_a_regular_file(folder, secret, kind):
    path = folder_of(SERVER, folder / "etc") / secret.name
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


def test_append_config_appends_whole_lines_and_keeps_the_owner(folder):
    path = folder_of(SERVER, folder / "etc") / "redis.conf"
    path.write_text("port 1")
    assert redis_ha("append-config", "port 2", "--file", path).returncode == 0
    assert redis_ha("append-config", "--file", path, input="port 3\nport 4\n").returncode == 0
    assert redis_ha("append-config", "--file", path, input="").returncode == 1
    assert path.read_text() == "port 1\nport 2\nport 3\nport 4\n" and path.owner() == "root"


def test_an_auth_file_is_not_read_through_a_link_of_redis(redis, folder, listener):
    """Redis's user would get the password of another resource."""
    other = folder / "other"
    other.write_text("password of-root\n")
    other.chmod(0o600)
    one = redis(auth_file=link_of(SERVER, folder_of(SERVER, folder / "etc") / "auth", other), down_after=500)
    heard = listener(one.port, SERVER)
    one.agent("monitor", interval=0)
    assert "of-root" not in heard()


def test_root_is_not_told_to_change_the_owner_of_what_redis_names(redis, folder):
    auth = link_of(SERVER, folder_of(SERVER, folder / "etc") / "auth", "/etc/passwd")
    for one in (redis(auth_file=auth), redis("dir /etc", 'logfile ""')):
        assert not re.search("chown|chmod", one.agent("start").reason)


def test_documented_commands_use_the_directories_of_redis_only_as_that_user():
    untrusted = re.compile(r"/(etc|var/lib|var/log|run)/(redis|valkey)(?![\w-])|\$config\b|-C /etc .*\bredis/")
    safe = re.compile(r"(ssh \S+ )?runuser -u redis -- [^<>]*$|redis-ha |pcs |\w+=\S+$")
    unsafe = []
    for document in documents.paths():
        for _, commands in documents.blocks(document):
            for command in commands:
                unquoted = re.sub(r"'[^']*'", "''", command)  # Quoted text is data, such as a line for redis.conf.
                parts = [part.strip() for part in re.split(r"\||;|&&", unquoted)]
                unsafe += [f"{document}: {command}" for part in parts if untrusted.search(part) and not safe.match(part)]
    assert unsafe == []


# ---- who the server runs as ----


@pytest.mark.gate
@pytest.mark.parametrize("owner", ["games", "root"])
def test_the_owner_of_the_data_is_no_parameter(redis, folder, owner):
    """`dir /var/lib/pacemaker/cib` would make a server of Pacemaker's own user."""
    data = folder_of(owner, folder / "data")
    one = redis(f"dir {data}", 'logfile ""')
    result = one.must("start", ocf.ERR_ARGS)
    assert str(data) in result.reason and f"user {SERVER}" in result.reason
    one.must("stop")
    if owner != "root":
        one.must("start", user=owner)
        assert ocf.status(one.pid)["Uid"].split()[0] == str(data.stat().st_uid)


# ---- whose process it is ----


@pytest.mark.gate
def test_the_password_is_for_our_server_only(redis, listener, folder):
    auth = folder / "auth"
    auth.write_text("password ours\nsentinel_password ours\n")
    auth.chmod(0o600)
    one = redis(auth_file=auth, down_after=500)
    heard = listener(one.port)
    one.probe(ocf.NOT_RUNNING)
    assert str(one.port) in one.must("start", ocf.ERR_GENERIC).reason
    assert heard() == ""


def test_sentinels_agent_shows_the_password_to_our_server_only(sentinel, redis_id, redis_port, listener, folder, port):
    auth = folder / "auth"
    auth.write_text("password ours\n")
    auth.chmod(0o600)
    note(redis_id, redis_port("--requirepass", "ours", "--masterauth", "ours"))
    sentinel.agent.must("start", auth_file=auth)
    other = port()
    heard = listener(other)
    note(redis_id, other)
    sentinel.agent("monitor", interval=5000, auth_file=auth)
    assert heard() == ""


def test_sentinels_password_is_for_our_sentinel_only(sentinel, listener, folder):
    auth = folder / "auth"
    auth.write_text("password ours\nsentinel_password ours\n")
    auth.chmod(0o600)
    heard = listener(sentinel.port)
    sentinel.agent("monitor", interval=0, auth_file=auth)
    sentinel.agent("start", auth_file=auth)
    assert heard() == ""


@pytest.mark.gate
@pytest.mark.parametrize("named", [False, True])
def test_a_server_of_another_user_is_not_adopted(redis, folder, spawn, until, named):
    """Our program, our configuration, our port; and our pid file may name it."""
    one = redis()
    if named:
        one.conf.append(f"pidfile {one.folder}/pid")
        one.write()
    data = folder_of(NOBODY, folder / "data")
    server = one.hand_started(spawn, "--dir", data, "--logfile", "", "--pidfile", data / "pid", user=NOBODY)
    until(one.is_open, "the server answers")
    if named:
        (one.folder / "pid").write_text(f"{server.pid}\n")
    one.probe(ocf.NOT_RUNNING)
    assert str(server.pid) in one.must("start", ocf.ERR_GENERIC).reason
    one.must("stop")
    assert server.poll() is None and one.pid is None


@pytest.mark.gate
@pytest.mark.parametrize("answers", [True, False])
def test_an_haproxy_of_another_user_is_not_adopted(proxy, folder, spawn, until, answers):
    """Root would run `haproxy -c` with its environment: this one has the linker write a file."""
    theirs = folder_of(NOBODY, folder / "theirs")
    proxy.socket = theirs / "stats"
    proxy.write()
    process = spawn("haproxy", "-W", "-db", "-f", proxy.file, user=NOBODY, cwd="/",
                    env={"PATH": "/usr/sbin:/usr/bin", "LD_DEBUG": "libs", "LD_DEBUG_OUTPUT": f"{theirs}/debug"})
    until(lambda: proxy.socket.exists() and proxy.worker, "HAProxy serves")
    if not answers:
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
        server = one.hand_started(spawn, user=user, binary=REDIS)
        until(one.is_open, "the server answers")
        one.probe(ocf.RUNNING_PROMOTED)
        assert one.pid == server.pid
        one.must("stop")


# ---- what a server may do ----


@pytest.mark.gate
def test_redis_can_gain_no_rights_and_leaves_no_core(redis):
    one = redis()
    one.must("start")
    status, limits = ocf.status(one.pid), Path(f"/proc/{one.pid}/limits").read_text()
    assert [status[name].strip() for name in ("CapBnd", "NoNewPrivs", "Umask")] == [f"{0:016x}", "1", "0077"]
    soft = {line[:26].strip(): line[26:].split()[0] for line in limits.splitlines()}
    assert int(soft["Max core file size"]) <= 1 and int(soft["Max open files"]) >= 1024
    assert one.call("SAVE") == "OK"
    assert (Path(one.call("CONFIG", "GET", "dir")[1]) / "dump.rdb").stat().st_mode & 0o777 == 0o600

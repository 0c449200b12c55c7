# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for a Redis resource: its configuration, agent and server, and client access to it. The resource either
runs standalone, or in a simulated cluster that consists only of the environment and stub tools."""

import os
import pwd
import signal
import socket
import socketserver
import subprocess
import threading
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

import ocf
from observer.resp import Connection, Refused, fields
from valkey import SERVER, named

REDIS = named("/usr/bin/redis-server")
SERVERS = [REDIS, *filter(None, os.environ.get("RHA_OTHER_SERVERS", "").split(":"))]
each_server = pytest.mark.parametrize("binary", SERVERS, ids=lambda path: path.split("/")[-3])
LONG_DOWN_AFTER = "60s"  # Keeps a loaded machine from being mistaken for a hung server.
SLOW_LOADING = ("key-load-delay 10000", "loading-process-events-interval-bytes 1024")


# This stub replaces Pacemaker's tools. It records attribute updates.
RECORDER = """#!/bin/sh
case " $* " in
*" --query --all "*) exit ;;
*" --query "*) exec /usr/sbin/cibadmin "$@" ;;
esac
printf '%s\\n' "$*" >>'{record}'
"""
CIB = """<cib crm_feature_set="3.16.1" validate-with="none" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config/><nodes><node id="1" uname="n1"><instance_attributes id="n1">
<nvpair id="n1-address" name="{resource}-address" value="{address}"/>
</instance_attributes></node></nodes><resources/><constraints/></configuration><status/></cib>
"""
TOOL_PATH = f"{ocf.INSTALLED}/usr/libexec/redis-ha:/usr/sbin:/usr/bin:/sbin:/bin"


def fake_cluster_environment(directory, record):
    """Returns the environment in which an action appears to run on node n1 of a cluster."""
    tools = directory / "tools"
    tools.mkdir()
    for name in ("attrd_updater", "cibadmin"):
        (tools / name).write_text(RECORDER.format(record=record))
        (tools / name).chmod(0o755)
    return {"PATH": f"{tools}:{TOOL_PATH}", "OCF_RESKEY_CRM_meta_on_node": "n1"}


def attribute_values(record, name):
    """Returns the values written to an attribute, in order. A deletion is an empty string."""
    lines = record.read_text().splitlines() if record.exists() else []
    writes = (line.split() for line in lines if line.split()[0] == f"--name={name}")
    # A dampened write is repeated without a delay if no node disagrees, which none does here.
    options = (words[1] for words in writes if words[-1] in ("--delay=0", "--delay=0ms"))
    return [option.partition("=")[2] for option in options]


class Redis:
    """One resource. The lines in `conf` are appended to the defaults of write(), and so override them."""

    def __init__(self, agent, directory, port, conf, params):
        self.directory, self.port = directory, port
        directory.mkdir()
        user = pwd.getpwnam(SERVER)
        os.chown(directory, user.pw_uid, user.pw_gid)
        self.conf = list(conf)
        self.config = directory / "redis.conf"
        self.write()
        self.agent = agent("redis", **{"config": self.config, "down_after": LONG_DOWN_AFTER, **params})
        self.must = self.agent.must
        self.attributes_file = directory / "attributes"

    def write(self):
        self.config.write_text(
            "\n".join(
                [
                    "bind 127.0.0.1",
                    f"port {self.port}",
                    f"dir {self.directory}",
                    'save ""',
                    "protected-mode no",
                    "shutdown-timeout 0",
                    "repl-diskless-sync-delay 0",
                    f"logfile {self.directory}/log",
                    *self.conf,
                ]
            )
            + "\n"
        )
        self.config.chmod(0o644)

    def monitor(self, code=ocf.SUCCESS, **options):
        """Runs a recurring monitor."""
        return self.must("monitor", code, **{"interval": 10000, **options})

    def probe(self, code, **options):
        return self.must("monitor", code, interval=0, **options)

    @property
    def pid(self):
        return self.agent.recorded_pid()

    @contextmanager
    def client(self, password=None, within=30):
        connection = Connection(("127.0.0.1", self.port), password, within, within)
        try:
            yield connection
        finally:
            connection.close()

    def call(self, *args, password=None):
        with self.client(password) as client:
            return client.call(*args)

    def info(self, password=None):
        return fields(self.call("INFO", password=password))

    @property
    def role(self):
        return self.info()["role"]

    def is_open(self):
        with socket.socket() as trial:
            trial.settimeout(30)
            return trial.connect_ex(("127.0.0.1", self.port)) == 0

    def start_unmanaged(self, spawn, *args, binary=REDIS, cwd="/", **options):
        """Starts the server without the agent."""
        return spawn(binary, self.config, *args, cwd=cwd, **options)

    # ---- In a simulated cluster ----

    def attribute(self, name):
        """Returns the last value written, an empty string after a deletion, or None if it was never written."""
        values = attribute_values(self.attributes_file, name)
        return values[-1] if values else None

    def write_cib(self, address=""):
        """Provides a CIB in which the node has this address attribute."""
        path = self.directory / "cib.xml"
        path.write_text(CIB.format(resource=self.agent.instance, address=address))
        self.agent.extra["CIB_file"] = str(path)

    def remove_cib(self):
        """Makes queries fail."""
        Path(self.agent.extra["CIB_file"]).unlink()

    @property
    def score(self):
        value = self.attribute(f"master-{self.agent.instance}")
        return int(value) if value and value.lstrip("-").isdigit() else value

    @property
    def status(self):
        return self.attribute(f"{self.agent.instance}-status")


@pytest.fixture
def redis(directory, agent, port):
    """redis(*CONF, **PARAMS) returns a standalone resource. Its directory is removed after its server has
    stopped."""

    def make(*conf, at=None, **params):
        number = at or port()
        return Redis(agent, directory / str(number), number, conf, params)

    return make


def promoted(redis, *conf, **params):
    """Creates a resource with the `redis` fixture, starts it and promotes it."""
    one = redis(*conf, **params)
    one.must("start")
    one.must("promote")
    return one


@pytest.fixture
def node(redis, directory):
    """node(*CONF, **PARAMS) returns an instance of a promotable clone on its own simulated node."""

    def make(*conf, clone=True, **params):
        made = redis(*conf, **{"address": "127.0.0.1", **params})
        made.agent.extra = fake_cluster_environment(made.directory, made.attributes_file)
        made.write_cib()
        if clone:
            made.agent.extra.update(OCF_RESKEY_CRM_meta_clone="0", OCF_RESKEY_CRM_meta_promoted_max="1")
        return made

    return make


@pytest.fixture
def pair(node, until):
    """Creates two clone instances, and makes them a primary and its replica as redis-watch would."""

    def make(*conf, password=None, **params):
        one, two = node(*conf, **params), node(*conf, **params)
        for each in (one, two):
            each.must("start")
        one.call("REPLICAOF", "NO", "ONE", password=password)
        one.monitor(ocf.RUNNING_PROMOTED)
        two.call("REPLICAOF", "127.0.0.1", one.port, password=password)
        until(lambda: two.info(password)["master_link_status"] == "up", "the replica is linked")
        return one, two

    return make


@pytest.fixture
def busy(spawn, until):
    """busy(REDIS) runs an endless script on the server, and returns a function that kills it."""

    def keep(server):
        server.call("CONFIG", "SET", "busy-reply-threshold", "50")
        spawn("redis-cli", "-p", server.port, "EVAL", "while true do end", 0)
        until(lambda: is_busy(server), "the server is in a script")
        return lambda: server.call("SCRIPT", "KILL")

    return keep


@pytest.fixture
def full():
    """full(REDIS) exhausts the server's maxclients, and returns a function that raises the limit again."""
    holders = []

    def take(server):
        holder = Connection(("127.0.0.1", server.port), None, 30, 30)
        holders.append(holder)
        holder.call("CONFIG", "SET", "maxclients", "1")
        return lambda: holder.call("CONFIG", "SET", "maxclients", "100")

    yield take
    for holder in holders:
        holder.close()


def knows(binary, name):
    """Returns whether the server has this setting or keyword."""
    return name.encode() + b"\0" in Path(binary).read_bytes()


def require(binary, name):
    if not knows(binary, name):
        pytest.skip(f"this server has no {name}")


def fill_slow_disk(one, keys=2000):
    """Saves a dataset. A resource with SLOW_LOADING loads 100 keys per second."""
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    one.call("EVAL", f"for i = 1, {keys} do redis.call('SET', 'key' .. i, i) end", 0)
    one.call("SAVE")
    one.must("stop")


def freeze(until, pid):
    os.kill(pid, signal.SIGSTOP)
    until(lambda: ocf.status(pid).get("State", "Z")[0] == "T", "the process is stopped")


def kill(until, pid):
    os.kill(pid, signal.SIGKILL)
    until(lambda: not ocf.is_alive(pid), "the process is gone")


def is_busy(redis):
    try:
        redis.call("GET", "x")
    except Refused as error:
        return "BUSY" in str(error)
    return False


def run_selfcheck(one):
    """Returns the facts about a resource, whose parameters are saved first as the agent does for redis-watch."""
    agent = one.agent
    agent.run_dir.mkdir(parents=True, exist_ok=True)
    (agent.run_dir / "watch.params").write_text("".join(f"{key} {value}\n" for key, value in agent.params.items()))
    output = subprocess.run(
        [*agent.inside, ocf.INSTALLED / "usr/libexec/redis-ha/redis-selfcheck", agent.instance, "n1"],
        env=agent.extra,
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    ).stdout
    assert "secret" not in output
    return dict(line.split("=", 1) for line in output.splitlines())


def command_lines():
    """Yields the command lines of all processes, which any user can read."""
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            yield path.read_bytes().replace(b"\0", b" ").decode(errors="replace")
        except (FileNotFoundError, ProcessLookupError):
            pass


@contextmanager
def stub_watch(one, report):
    """Serves the status socket of a resource in place of redis-watch. `report` is called for each request, and returns
    the reply."""
    path = ocf.RUN_DIR / "status" / f"{one.agent.instance}.sock"

    class Watch(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(OSError):
                if self.rfile.readline():
                    self.wfile.write(report().encode())

    path.parent.mkdir(parents=True, exist_ok=True)
    one.agent.run_dir.mkdir(parents=True, exist_ok=True)
    (one.agent.run_dir / "watch.params").write_text(f"config {one.config}\n")
    with socketserver.UnixStreamServer(str(path), Watch) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield
        finally:
            server.shutdown()
            path.unlink()

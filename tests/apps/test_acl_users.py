# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs applications and redis_exporter as the users of docs/security.md. A single server does for that."""

import os
import re
import subprocess
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from urllib.request import urlopen

import pytest

from apps.applications import APPLICATIONS, VIRTUAL_IP, Endpoint, Supervised
from cluster.helpers.acl_guide import user_line
from cluster.helpers.example import password_hash
from observer.resp import Connection, Refused
from ports import unused_port
from valkey import named
from waits import until

pytestmark = pytest.mark.release

HOST, PASSWORD, ADMIN_PASSWORD = "127.0.0.1", "of-the-user", "of-the-administrator"
JOB_QUEUES = [each for each in APPLICATIONS if each.framework in ("sidekiq", "celery", "rq", "bullmq")]


@contextmanager
def running(*argv, **options):
    with subprocess.Popen(argv, stdout=subprocess.DEVNULL, **options) as process:
        try:
            yield
        finally:
            process.kill()


def call(port, *command, login=ADMIN_PASSWORD):
    with closing(Connection((HOST, port), login, 30, 30)) as connection:
        return connection.call(*command)


def denied(port):
    """Returns the commands, keys and channels that the server has refused."""
    return {entry[entry.index("object") + 1] for entry in call(port, "ACL", "LOG")}


def result_once_listening(function):
    def attempt():
        with suppress(OSError):
            return function()

    return until(attempt, "the port is open")


@pytest.fixture
def port(tmp_path):
    """The port of a server that has the guide's users."""
    number, config = unused_port(), tmp_path / "redis.conf"
    users = [user_line(name).replace("HASH", password_hash(PASSWORD)) for name in ("app", "exporter")]
    settings = [f"bind {HOST}", f"port {number}", 'save ""', f"requirepass {ADMIN_PASSWORD}"]
    config.write_text("\n".join([*settings, *users, ""]))
    with running(named("redis-server"), config, cwd=tmp_path):
        result_once_listening(lambda: call(number, "PING"))
        yield number


class ThisMachine:
    """Runs an application in place of the lab's client."""

    @staticmethod
    def popen(argv, env, **options):
        return subprocess.Popen(argv, env={**os.environ, **env}, **options)


@dataclass(frozen=True)
class AppLogin(Endpoint):
    """Changes the documented settings to the user `app`, and to another port."""

    port: int = 0

    def write_settings(self, framework, directory):
        super().write_settings(framework, directory)
        (path,) = directory.glob("settings.*")
        text = path.read_text().replace("6379", str(self.port)).replace("redis://:", "redis://app:")
        path.write_text(text.replace("password:", 'username: "app", password:'))


@pytest.mark.parametrize("application", JOB_QUEUES, ids=lambda each: each.name)
def test_a_job_queue_works_as_the_user_app(port, tmp_path, application):
    login = AppLogin(VIRTUAL_IP, HOST, (), PASSWORD, is_documented=True, port=port)
    supervised = Supervised(application, login, ThisMachine, tmp_path)
    try:
        until(lambda: denied(port) or len(supervised.values("done")) >= 10, "ten jobs are done")
    finally:
        supervised.stop()
    assert denied(port) == set()
    assert supervised.values("error") + supervised.values("exit") == []


def test_the_user_app_can_check_the_role_as_clients_of_sentinel_do(port):
    assert call(port, "ROLE", login=("app", PASSWORD))[0] == "master"


@pytest.mark.parametrize(
    "user, command",
    [
        *(("app", command) for command in ("FLUSHALL", "FLUSHDB", "KEYS *", "CONFIG GET *", "SCRIPT DEBUG NO")),
        *(("exporter", command) for command in ("GET key", "SET key value", "CONFIG GET *", "SLOWLOG RESET")),
    ],
)
def test_the_users_are_restricted(port, user, command):
    with pytest.raises(Refused, match="NOPERM"):
        call(port, *command.split(), login=(user, PASSWORD))


def test_the_exporter_has_its_metrics_as_the_user_exporter(port):
    call(port, "CONFIG", "SET", "slowlog-log-slower-than", "0", "latency-monitor-threshold", "1")
    call(port, "EVAL", "for i = 1, 20000 do redis.call('SET', 'key', i) end", "0")
    web = f"{HOST}:{unused_port()}"
    login = {"REDIS_ADDR": f"{HOST}:{port}", "REDIS_USER": "exporter", "REDIS_PASSWORD": PASSWORD}
    with running("prometheus-redis-exporter", f"-web.listen-address={web}", env={**os.environ, **login}):
        with result_once_listening(lambda: urlopen(f"http://{web}/metrics", timeout=30)) as response:
            metrics = dict(re.findall(r"^redis_(\w+)\S* (\S+)$", response.read().decode(), re.M))
    assert metrics["up"] == "1"
    assert {"db_keys", "memory_max_bytes", "slowlog_length", "slowlog_last_id", "latency_spike_last"} <= set(metrics)
    assert denied(port) == {"config|get"}

# SPDX-License-Identifier: GPL-2.0-or-later
"""An application logs in with the password that was meant, in whichever form the operator has given it."""

import json
import shlex

import pytest

from cluster.helpers.example import login_checks_config
from cluster.helpers.labs import new_lab
from cluster.helpers.passwords import NODES, accepting
from cluster.helpers.setup_cluster import GUIDE, SetupCluster, remove_admin
from cluster.helpers.standby import AUTH_FILE, PlainServer, follow, run
from cluster.helpers.topologies import wait_ok
from cluster.helpers.users import CLIENT_AUTH
from documents import sample_output

BOM = "\N{BYTE ORDER MARK}"
# Only the quoted form can give this password.
ODD = '"password p\N{LATIN SMALL LETTER A WITH CIRCUMFLEX}t\\ #\t\x01\N{NO-BREAK SPACE}" '
ODD_QUOTED = r'requirepass "\"password p\xc3\xa2t\\ #\t\x01\xc2\xa0\" "'
# An auth file needs the quoted form too, and Redis accepts no longer password.
PADDING = "x" * (16384 - len(f" \r\nport 1\n{ODD}".encode()))
LONGEST = f" \r\nport 1\n{PADDING}{ODD}"
LONGEST_QUOTED = ODD_QUOTED.replace('"', rf'" \r\nport 1\n{PADDING}', 1)


@pytest.fixture(scope="module")
def lab(pytestconfig):
    with new_lab(pytestconfig, "given") as result:
        yield result


def setup_with(lab, text, command):
    """Runs a command in a new directory, in which the file `given` has the text."""
    node = lab.node("n1")
    node.run("rm -rf /run/given && mkdir /run/given")
    node.write("/run/given/given", text, 0o600)
    return node.run(["bash", "-c", f"cd /run/given && {command}"], check=False)


def assert_generated_server_accepts(lab, password):
    node = lab.node("n1")
    cli, options = "redis-cli -s /run/given/socket", "--port 0 --unixsocket /run/given/socket --dir /run/given"
    with node.popen(f"exec redis-server /run/given/files/redis.conf {options} --logfile log") as server:
        try:
            lab.wait(lambda: "NOAUTH" in node.run(f"{cli} PING", check=False).stdout, 30, "Redis wants a password")
            assert node.output(f"{cli} ACL WHOAMI", env={"REDISCLI_AUTH": password}) == "default"
        finally:
            server.kill()


@pytest.mark.parametrize(
    "text, password",
    [
        (f"{BOM}hunter2\r\n", "hunter2"),
        (f"{BOM}# Redis\r\nusername default\r\npassword hunter2\r\n", "hunter2"),
        ("requirepass hunter2\n", "hunter2"),
        (ODD_QUOTED, ODD),
        (LONGEST_QUOTED, LONGEST),
    ],
    ids=["notepad", "auth-file", "redis.conf", "quoted", "longest"],
)
def test_setup_reads_every_form(lab, text, password):
    assert setup_with(lab, text, "redis-ha setup --profile standard --client-auth given").returncode == 0
    assert_generated_server_accepts(lab, password)


def test_a_second_setup_keeps_a_password_that_needs_quotes(lab):
    command = "redis-ha setup --profile standard --client-auth given && rm files/redis.conf && redis-ha setup --profile standard"
    assert setup_with(lab, LONGEST_QUOTED, command).returncode == 0
    assert_generated_server_accepts(lab, LONGEST)


def test_setup_reads_the_documented_example(lab):
    (text,) = sample_output("docs/security.md", "Forms of a password")
    assert setup_with(lab, text, "redis-ha setup --profile standard --client-auth given").returncode == 0
    assert_generated_server_accepts(lab, '"quoted" and\N{NO-BREAK SPACE}more')


@pytest.mark.parametrize(
    "command",
    [
        "cat given | redis-ha setup --profile standard --client-auth /dev/stdin",
        "redis-ha setup --profile standard --client-auth <(cat given)",
        "mkfifo fifo && { timeout 60 cp given fifo & redis-ha setup --profile standard --client-auth fifo; }",
    ],
    ids=["stdin", "substitution", "fifo"],
)
def test_setup_reads_a_pipe(lab, command):
    assert setup_with(lab, "hunter2\n", command).returncode == 0
    assert_generated_server_accepts(lab, "hunter2")


@pytest.mark.parametrize(
    "source, cause",
    [
        ("given", "quotes"),
        ("<(iconv -t UTF-16 given)", "UTF-16"),
        ("<(yes hunter2)", "larger than 256 KiB"),
        ("hunter2", "No such file"),
    ],
)
def test_setup_refuses_with_the_cause_and_writes_nothing(lab, source, cause):
    result = setup_with(lab, 'password "hunter2"\n', f"redis-ha setup --profile standard --client-auth {source}")
    assert (result.returncode, result.stdout, result.stderr.count("\n")) == (1, "", 1)
    assert cause in result.stderr and "hunter2" not in result.stderr
    assert lab.node("n1").output("ls /run/given") == "given"


class TestRunningCluster:
    """The cluster has one password, so that the agents, replication and Sentinel all log in with it."""

    @pytest.fixture(scope="class")
    def cluster(self, lab):
        cluster = SetupCluster(lab, GUIDE, "Choose a profile", {"--profile fast": "--profile standard"})
        remove_admin(cluster)
        wait_ok(cluster)
        return cluster

    @staticmethod
    def change(cluster, text, password):
        for step in ("add", "use", "finish"):
            for name in NODES:
                cluster.node(name).run(f"redis-ha password {step}", input=text, timeout=180)
        assert (accepting(cluster, cluster.password), accepting(cluster, password)) == ([], list(NODES))
        cluster.password = cluster.example.password = password

    def test_every_program_logs_in_after_a_change_and_a_restart(self, cluster):
        self.change(cluster, ODD_QUOTED, ODD)
        assert cluster.node("n1").read(CLIENT_AUTH) == f"password {ODD}\n"
        self.change(cluster, LONGEST_QUOTED, LONGEST)
        assert cluster.node("n1").read(CLIENT_AUTH) == f"{LONGEST_QUOTED}\n"
        cluster.node("n1").run("redis-ha restart", timeout=300)
        wait_ok(cluster)
        assert accepting(cluster, LONGEST) == list(NODES)
        self.change(cluster, f"{BOM}password hunter2\r\n", "hunter2")

    def test_health_checks_that_log_in_get_the_same_password_or_prevent_the_change(self, cluster):
        for name in NODES:
            cluster.node(name).write("/etc/haproxy/haproxy.cfg", login_checks_config())
        cluster.pcs("resource", "restart", "haproxy-clone", "--wait=120")
        for text in ('requirepass "other "', 'requirepass " other"', r'requirepass "a\nb"', "x" * 513):
            assert "generated backends need no password" in run(cluster, "redis-ha password add", text, code=1)
        self.change(cluster, ODD_QUOTED.removesuffix(' "') + '"', ODD.removesuffix(" "))
        cluster.pcs("resource", "restart", "haproxy-clone", "--wait=120")
        command = f"redis-cli -h {cluster.address} -p 6380 PING"
        login = {"REDISCLI_AUTH": cluster.password}
        cluster.wait(lambda: cluster.lab.client.output(command, env=login) == "PONG", 60, "HAProxy serves")

    def test_follow_reads_the_same_forms(self, cluster, tmp_path):
        def share(text):
            for name in NODES:
                cluster.node(name).write(AUTH_FILE, text, 0o600)

        with PlainServer(cluster.lab, tmp_path, password=" old one\n") as old:
            for text, cause in (('password "old"', "quotes"), ("password=old", "another syntax"), ("#old", "comment")):
                share(text)
                assert cause in follow(cluster, old.address, code=1)
            piped = shlex.join(["bash", "-c", f"redis-ha follow {old.address} --auth-file <(echo old)"])
            assert "is a pipe" in run(cluster, piped, code=1)
            share(BOM + 'requirepass " old one\\n"\r\n')
            follow(cluster, old.address)
            assert json.loads(cluster.node("n1").output("redis-ha --json"))["state"] == "standby"
            run(cluster, "redis-ha take-over --yes")

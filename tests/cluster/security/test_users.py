# SPDX-License-Identifier: GPL-2.0-or-later
"""Applications are no administrators, neither in a new cluster nor in a converted one, and no port gets a password."""

import re
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager

import pytest

from cluster.helpers.acl_guide import user_line
from cluster.helpers.example import password_hash
from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.load import connect, full_syncs
from cluster.helpers.setup_cluster import CONF, GUIDE, SetupCluster
from cluster.helpers.setup_steps import extend_setup
from cluster.helpers.topologies import wait_ok
from cluster.helpers.user_checks import WARNING, assert_applications_are_restricted, refused_logins
from cluster.helpers.users import ADMIN, ADMIN_AUTH, CLIENT_AUTH, USERS_GUIDE, convert
from documents import commands

MONITOR = "redis-ha-monitor"

# This takes a port at an address as soon as it is free, and prints all that it receives.
SQUATTER = """
import selectors, socket, sys, time
print(flush=True)
while True:
    try:
        listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
        break
    except OSError:
        time.sleep(0.001)
print("listening", flush=True)
selector, end = selectors.DefaultSelector(), time.monotonic() + 12
selector.register(listener, selectors.EVENT_READ)
while time.monotonic() < end:
    for key, _ in selector.select(0.1):
        if key.fileobj is listener:
            selector.register(listener.accept()[0], selectors.EVENT_READ)
            continue
        try:
            data = key.fileobj.recv(4096)
            key.fileobj.sendall(b"-NOAUTH Authentication required.\\r\\n" if b"AUTH" not in data else b"+OK\\r\\n")
        except OSError:
            data = b""
        print(data, flush=True)
        if not data:
            selector.unregister(key.fileobj)
"""


def logins(cluster):
    """Returns the users as whom replicas and Sentinels are logged in."""
    lines = [line for name in cluster.names for line in cluster.redis(name, "CLIENT", "LIST").splitlines()]
    return [
        {re.search(r" user=(\S+)", line)[1] for line in lines if mark in line} for mark in (" flags=S ", "=sentinel-")
    ]


def change_password(cluster, password, *options):
    for step in ("add", "use", "finish"):
        for name in cluster.names:
            cluster.node(name).run(["redis-ha", "password", step, *options], input=password, timeout=180)
        cluster.forget_admin()


@pytest.mark.gate
@pytest.mark.profiles("fast", "durable")
def test_applications_cannot_administer_a_new_cluster(cluster):
    assert_applications_are_restricted(cluster)
    limit = cluster.info("n1", "memory")["maxmemory"]
    (command,) = commands(USERS_GUIDE, "Users and permissions")
    assert cluster.node("n1").output(command).split() == ["maxmemory", limit]


@pytest.mark.profiles("durable")
def test_the_guides_user_for_applications_is_saved_and_can_write(cluster):
    cluster.discard_after_test()
    line = user_line("app").replace("HASH", password_hash("of-app"))
    cluster.node("n1").run("redis-ha cli", input=line.replace("user", "ACL SETUSER", 1) + "\n")
    cluster.node("n1").run("redis-ha sync --save", timeout=120)
    assert all("\nuser app on " in node.read(CONF) for node in cluster.lab.nodes)
    write = ["redis-cli", "-h", cluster.address, "--user", "app", "SET", "key", "value"]
    assert cluster.lab.client.output(write, env={"REDISCLI_AUTH": "of-app"}) == "OK"
    wait_ok(cluster)


@pytest.mark.profiles("durable")
def test_no_node_promises_writes_while_the_primary_rejects_the_password(cluster):
    cluster.discard_after_test()
    primary = cluster.wait_healthy()
    cluster.redis(primary, "ACL", "SETUSER", "default", "resetpass", ">another")
    for name in cluster.names:
        wait_finding(cluster, name, "password-rejected", on=primary, state="unknown")
    cluster.redis(primary, "ACL", "SETUSER", "default", "resetpass", f">{cluster.password}")
    wait_ok(cluster)


@pytest.mark.release
@pytest.mark.profiles("fast", "durable")
@pytest.mark.topologies("one-password")
def test_conversion_under_writers_restarts_nothing_and_loses_nothing(cluster, observed):
    cluster.discard_after_test()
    primary, processes, syncs = cluster.wait_healthy(), cluster.server_processes(), full_syncs(cluster)
    assert WARNING in finding_ids(cluster, "n1", "check")
    for name in cluster.names:
        cluster.redis(name, "ACL", "LOG", "RESET")
    with connect(cluster) as application:
        convert(cluster, lambda _: observed.wait_writes_after(time.monotonic(), 30))
        assert application.call("PING") == "PONG"
    assert_applications_are_restricted(cluster)
    wait_ok(cluster)
    assert (cluster.wait_healthy(), cluster.server_processes(), full_syncs(cluster)) == (primary, processes, syncs)
    assert logins(cluster) == [{ADMIN}, {MONITOR}]
    assert (refused_logins(cluster), observed.finish().lost_acknowledged) == ([], [])

    cluster.kill_redis(primary)
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait_healthy()
    cluster.node("n1").run("redis-ha restart", timeout=300)
    assert_applications_are_restricted(cluster)


@pytest.mark.profiles("fast", "durable")
def test_the_administrators_password_changes_under_writers(cluster, observed):
    cluster.discard_after_test()
    old, monitor, processes = cluster.admin_password, cluster.node("n1").read(CLIENT_AUTH), cluster.server_processes()
    for password, options in ((cluster.password, ["--admin"]), (old, [])):
        refusal = cluster.node("n1").run(["redis-ha", "password", "add", *options], input=password, check=False)
        assert refusal.returncode == 1 and "same password" in refusal.stderr
    change_password(cluster, 'a "new" one', "--admin")
    wait_ok(cluster)
    assert cluster.admin_password == 'a "new" one' and cluster.node("n1").read(CLIENT_AUTH) != monitor
    assert cluster.server_processes() == processes
    for node in cluster.lab.nodes:
        assert "WRONGPASS" in node.run(f"redis-cli --user {ADMIN} PING", env={"REDISCLI_AUTH": old}).stderr
        assert node.run(f"grep -rlF {old} /etc/redis /etc/redis-ha", check=False).stdout == ""
    cluster.node("n1").run("redis-ha restart", timeout=300)
    assert_applications_are_restricted(cluster)


def test_a_missing_file_is_named_and_no_remedy_opens_the_default_user(cluster):
    node = cluster.node(cluster.replicas()[0])
    node.run(f"mv {ADMIN_AUTH} /run/kept")
    try:
        finding = wait_finding(cluster, "n1", "start-would-fail", "check", on=node.name)
        assert ADMIN_AUTH in finding["text"] and "acl-missing" not in finding_ids(cluster, "n1", "check")
    finally:
        node.run(f"mv /run/kept {ADMIN_AUTH}")


@pytest.mark.parametrize("rules", ["+@all", "+config|get", "+@all -config", "+slaveof"])
def test_a_widened_default_user_is_not_spread_unasked_and_can_be_restricted_again(cluster, rules):
    cluster.discard_after_test()
    name = cluster.replicas()[0]
    cluster.redis(name, "ACL", "SETUSER", "default", *rules.split())
    cluster.node(name).run(["sed", "-i", f"/^user default /s/$/ {rules}/", "/etc/redis/redis.conf"])
    wait_finding(cluster, "n1", "clients-are-administrators", "check")
    refusal = cluster.node("n1").run(f"redis-ha sync --from {name}", input="", check=False)
    assert refusal.returncode == 1 and "administrator" in refusal.stdout + refusal.stderr
    cluster.node(name).run("redis-ha password finish --admin", input=cluster.admin_password, timeout=180)
    cluster.node(name).run(f"redis-ha restart {name}", timeout=180)
    assert_applications_are_restricted(cluster)


@contextmanager
def squatter(cluster, name):
    """Yields a function that waits for the end of the listener, and returns what it has received."""
    node = cluster.node(name)
    argv = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", sys.executable, "-c", SQUATTER]
    with node.popen([*argv, node.address, str(cluster.redis_port)], stdout=subprocess.PIPE, text=True) as process:
        process.stdout.readline()
        yield lambda: process.communicate(timeout=180)[0]


@pytest.mark.parametrize(
    ("profile", "options"), [("fast", ""), ("fast", "--synchronous"), ("durable", "")], ids=["fast", "gated", "durable"]
)
def test_the_port_of_a_stopped_server_gets_no_password(cluster, options):
    cluster.discard_after_test()
    if options:
        extend_setup(cluster.lab, f"redis-ha setup {options} >redis.sh")
    for which in ("replica", "primary", "all"):
        wait_ok(cluster)
        names = {"replica": cluster.replicas()[:1], "primary": [cluster.promoted()], "all": cluster.names}[which]
        with ExitStack() as stack:
            listeners = [stack.enter_context(squatter(cluster, name)) for name in names]
            if which == "all":
                cluster.pcs("resource", "disable", "redis-clone", "--wait=120")
            else:
                cluster.pcs("resource", "ban", "redis-clone", *names, "--wait=120")
            for name in cluster.names:
                cluster.node(name).run("redis-ha; redis-ha check; redis-ha metrics", check=False)
            received = "".join(listener() for listener in listeners)
        assert received.count("listening") == len(names)
        assert (which, cluster.admin_password in received, cluster.password in received) == (which, False, False)
        cluster.pcs("resource", "enable" if which == "all" else "clear", "redis-clone")
        cluster.wait_healthy()
        cluster.cleanup()


@pytest.mark.parametrize("source", ["/run/existing", "none"])
def test_applications_keep_their_password_or_none(pytestconfig, source):
    with new_lab(pytestconfig, "clientauth") as lab:
        first = lab.node("n1")
        first.write("/run/existing", "as before\n", 0o600)
        first.write("/run/wrong", "two\nlines\n", 0o600)
        for wrong in ("/run/wrong", "/run/missing"):
            refusal = first.run(f"cd /run && redis-ha setup --profile standard --client-auth {wrong}", check=False)
            assert (refusal.returncode, refusal.stderr.count("\n")) == (1, 1) and "--client-auth" in refusal.stderr
        output = first.run(
            f"mkdir /run/x && cd /run/x && redis-ha setup --profile standard --client-auth {source}"
        ).stderr
        assert output.count("Warning: Applications need no password") == (source == "none")

        option = {"--profile fast": f"--profile fast --client-auth {source}"}
        cluster = SetupCluster(lab, GUIDE, "Choose a profile", option)
        assert cluster.password == ("" if source == "none" else "as before")
        assert ("\nprotected-mode no\n" in first.read(CONF)) == (source == "none")
        cluster.wait_healthy()
        wait_ok(cluster)
        assert_applications_are_restricted(cluster)
        change_password(cluster, "another", "--admin")
        first.run("redis-ha switchover", timeout=120)
        wait_ok(cluster)

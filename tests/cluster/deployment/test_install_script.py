# SPDX-License-Identifier: GPL-2.0-or-later
"""The generated install.sh disables the distribution's units, and harms nothing else that a node runs."""

import subprocess

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import DOCUMENTED_VIP, SETUP_DIR

CONF = "/etc/redis/redis.conf"
UNITS = "redis-server redis-sentinel haproxy keepalived"
STATE = f"systemctl is-enabled {UNITS}; systemctl is-active {UNITS}; md5sum {CONF} /etc/haproxy/*.cfg; ls /etc/redis-ha"
RESET = f"""systemctl stop {UNITS}; systemctl unmask {UNITS}; systemctl reset-failed; set -e
rm -rf /etc/redis /etc/haproxy /etc/keepalived /etc/redis-ha /var/lib/redis/* {SETUP_DIR}
tar -C /etc -xf /var/etc.tar; mkdir {SETUP_DIR}; systemctl enable --now {UNITS}"""
AWAIT_WORKER = "timeout 10 sh -c 'until redis-cli INFO | grep -q ^blocked_clients:1; do sleep 0.1; done'"
SERVE_FROM_ANOTHER_FILE = """printf 'frontend web\\n  bind :8080\\n' >/etc/haproxy/web
echo 'EXTRAOPTS="-f /etc/haproxy/web"' >>/etc/default/haproxy; systemctl restart haproxy"""


@pytest.fixture(scope="module")
def lab(pytestconfig):
    with new_lab(pytestconfig, "install", systemd=True) as result:
        result.node("n1").run("tar -C /etc -cf /var/etc.tar redis haproxy keepalived")
        yield result


@pytest.fixture
def node(lab):
    """n1 as Debian's packages leave it."""
    lab.node("n1").run(RESET)
    return lab.node("n1")


def generate(node, address=None):
    address = address or f"{node.address}00/24"
    return node.run(f"cd {SETUP_DIR} && redis-ha setup --address {address} --profile fast >redis.sh").stderr


def install(node, check=True):
    return node.run(f"sh {SETUP_DIR}/files/install.sh", check=check, timeout=120)


def states(node, verb):
    return node.run(f"systemctl {verb} {UNITS}", check=False).stdout.split()


def test_an_address_that_was_copied_from_the_documentation_gets_a_warning(node):
    *_, warning, advice = generate(node, DOCUMENTED_VIP).splitlines()
    assert warning.startswith("Warning: No interface of this node is in the subnet of 192.0.2.10,")
    assert "nodes' network" in advice


def test_units_are_masked_and_the_remaining_nodes_are_named(node):
    output = generate(node)
    assert output.startswith("1. ") and output.endswith("#before-production\n") and output.count("\n") <= 10
    assert "## Before production" in node.read(output.split()[-1].partition("#")[0])
    result = install(node)
    assert (states(node, "is-enabled"), states(node, "is-active")) == (["masked"] * 4, ["inactive"] * 4)
    assert "Warning" not in result.stderr and result.stderr.endswith("Not yet run on n2.\nNot yet run on n3.\n")
    assert "Warning" not in install(node).stderr
    script = node.run(f"sh {SETUP_DIR}/redis.sh", check=False, timeout=120)  # It ends at the first DEVICE.
    assert [name for name in ("n1", "n2", "n3") if f"not completed on {name} " in script.stderr] == ["n2", "n3"]


@pytest.mark.parametrize(
    "fault, reason, repair",
    [
        ("redis-cli -n 3 SET key value", "has keys", ""),
        ("redis-cli CONFIG SET requirepass secret", "cannot be determined", ""),
        ("redis-cli CONFIG SET port 7000", "cannot be determined", ""),
        ("echo '# A web site' >>/etc/haproxy/haproxy.cfg", "haproxy.service uses an edited", ""),
        (f"setsid redis-cli BLPOP jobs 60 >/dev/null 2>&1 & {AWAIT_WORKER}", "has clients", ""),
        (SERVE_FROM_ANOTHER_FILE, "listens for clients", "sed -i '$d' /etc/default/haproxy"),
        ("mv /usr/sbin/redis-ha /var", "n1 lacks redis-ha", "mv /var/redis-ha /usr/sbin"),
        ("mv /usr/sbin/keepalived /var", "n1 lacks keepalived", "mv /var/keepalived /usr/sbin"),
    ],
)
def test_a_refusal_changes_nothing(node, fault, reason, repair):
    generate(node)
    node.run(fault)
    before, result = node.output(STATE, check=False), install(node, check=False)
    node.run(repair or "true")
    assert (result.returncode, result.stderr.count("\n")) == (1, 1) and reason in result.stderr, result
    assert node.output(STATE, check=False) == before


def test_a_changed_password_is_kept_and_named(node):
    generate(node)
    install(node)
    node.run("echo password rotated >/etc/redis-ha/auth")
    assert "/etc/redis-ha/auth had another password" in install(node).stderr
    assert node.output("stat -c %a /etc/redis-ha/auth~; cat /etc/redis-ha/auth~") == "600\npassword rotated"


def test_the_data_of_a_stopped_server_is_named(node):
    generate(node)
    node.run("redis-cli SET key value && systemctl stop redis-server")
    assert "Warning: /var/lib/redis/dump.rdb may have keys" in install(node).stderr


def test_replaced_settings_are_named_without_their_values(node):
    settings = {
        "loadmodule": "/opt/secret.so",
        "include": "/dev/null",
        "dir": "/var/tmp",
        "notify-keyspace-events": "Ex",
        "user": "app on >secret",
        "databases": "32",
        "rename-command": "KEYS secret",
        "requirepass": "secret",
    }
    node.run(f"echo 'maxmemory 3GB' >>{CONF}")  # setup keeps this one.
    generate(node)
    node.run(f"cat >>{CONF}", input="".join(f"  {name.title()} {value}\n" for name, value in settings.items()))
    old, result = node.read(CONF), install(node)
    assert f"{CONF}~ were not kept: {', '.join(settings)}.\n" in result.stderr and "secret" not in result.stderr
    install(node)
    assert node.read(f"{CONF}~") == old


@pytest.mark.parametrize("name, owner", [("redis.conf", "redis"), ("sentinel.conf", "redis"), ("redis.conf", "root")])
def test_a_link_of_the_redis_user_is_not_followed(node, name, owner):
    """The access time shows whether the file was read, because it is older than the modification time."""
    secret = "/etc/only-for-root"
    generate(node)
    node.write(secret, "bind of-root\n", 0o600)
    node.run(f"chown {owner}:redis /etc/redis && chmod 2770 /etc/redis")
    node.run(f"touch -a -d @0 {secret} && runuser -u redis -- ln -sfT {secret} /etc/redis/{name}")
    install(node)
    assert node.output(f"stat -c %X {secret}") == "0"


def test_the_redis_user_gets_neither_the_terminal_nor_the_environment_of_root(node):
    """That user could type commands into the terminal. A pipe in place of a file holds the reader for inspection."""
    generate(node)
    node.run("systemctl stop redis-sentinel && rm /etc/redis/sentinel.conf && mkfifo -m 666 /etc/redis/sentinel.conf")
    node.run(["touch", "/var/lib/redis/\033[2J\\033[2J.rdb"])
    in_terminal = ["script", "--quiet", "--command", f"sh {SETUP_DIR}/files/install.sh", "/dev/null"]
    with node.popen(in_terminal, env={"REDISCLI_AUTH": "of-root"}, stdout=subprocess.PIPE, text=True) as process:
        reader = node.lab.wait(lambda: node.output("pgrep -u redis -x cat"), 30, "the pipe is being read")
        terminal, environment = node.output(f"ps -o tty= -p {reader}"), node.read(f"/proc/{reader}/environ")
        descriptors = node.output(f"readlink /proc/{reader}/fd/*")
        output = process.communicate(timeout=120)[0]
    assert terminal == "?" and "/dev/pts" not in descriptors and "of-root" not in environment
    assert "Warning: /var/lib/redis/??2J?033?2J.rdb may have keys" in output


def test_units_of_other_services_are_left_alone(node):
    node.run(
        "systemctl stop redis-sentinel && echo 'sentinel monitor other 192.0.2.99 6379 2' >>/etc/redis/sentinel.conf"
    )
    node.run("systemctl start redis-sentinel && echo 'global_defs {}' >/etc/keepalived/keepalived.conf")
    node.run("pcs resource create web ocf:pacemaker:Dummy --disabled")
    generate(node)
    node.run("pcs resource delete web --force")
    install(node)
    assert states(node, "is-enabled") == ["masked", "enabled", "enabled", "enabled"]
    assert states(node, "is-active")[:3] == ["inactive", "active", "active"]


def test_only_a_voter_may_lack_redis(node):
    node.run("systemctl stop redis-server redis-sentinel && mv /usr/bin/redis-server /var")
    try:
        generate(node)
        assert "n1 lacks redis-server" in install(node, check=False).stderr
        node.run(f"cd {SETUP_DIR} && redis-ha setup --profile standard --voter n1 >redis.sh")
        install(node)
    finally:
        node.run("mv /var/redis-server /usr/bin")

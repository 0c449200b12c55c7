# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha setup` gives no directory or file of something else to Redis, and runs no other user's program."""

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import run_setup

BIN = "/var/own/bin"
SERVER = f"{BIN}/redis-server"


@pytest.fixture(scope="module")
def node(pytestconfig):
    with new_lab(pytestconfig, "setup-paths", nodes=1) as lab:
        run_setup(lab, "redis-ha setup --profile standard >redis.sh")
        yield lab.node("n1")


def try_setup(node, options):
    return node.run(
        f"rm -rf /tmp/try; mkdir /tmp/try; cd /tmp/try; redis-ha setup --profile standard {options}", check=False
    )


def assert_refused(node, options, reason):
    result = try_setup(node, options)
    assert (result.returncode, result.stdout, result.stderr.count("\n")) == (1, "", 1), result.stderr
    assert reason in result.stderr and node.output("ls -A /tmp/try") == ""


@pytest.mark.parametrize(
    "name, preparation, reason",
    [
        ("ha", "true", "/var/lib/redis-ha"),
        ("sentinel", "true", "Sentinel"),
        ("redis-server", "true", "log"),
        ("roots", "mkdir /var/lib/redis-roots", "/var/lib/redis-roots"),
        ("used", "install -d -o redis /var/lib/redis-used; touch /var/lib/redis-used/dump.rdb", "/var/lib/redis-used"),
        ("linked", "ln -s /var/lib/redis /var/lib/redis-linked", "/var/lib/redis-linked"),
        ("included", "echo 'maxmemory 1gb' >/etc/redis/included.conf", "/etc/redis/included.conf"),
        ("fence-lab", "true", "ID fence-lab"),
    ],
)
def test_second_refuses_a_name_that_is_in_use(node, name, preparation, reason):
    node.run(preparation)
    assert_refused(node, f"--second {name}:6390", reason)


def test_the_steps_for_a_second_redis_can_be_repeated(node):
    for _ in range(2):
        assert try_setup(node, "--second cache:6390").returncode == 0
        node.run("sh /tmp/try/files/install.sh")


def install_programs(node):
    node.run(
        f"rm -rf /var/own; mkdir -p {BIN}; cp /usr/bin/redis-server {SERVER}; ln -s redis-server {BIN}/redis-sentinel"
    )


@pytest.mark.parametrize(
    "fault, component",
    [
        (f"chown nobody {SERVER}", SERVER),
        (f"chmod g+w {SERVER}", SERVER),
        ("chmod 777 /var/own", "/var/own"),
        (f"chown nobody {BIN}", BIN),
        (
            f"install -d -o nobody /var/own/real; mv {SERVER} /var/own/real; ln -s ../real/redis-server {BIN}",
            "/var/own/real",
        ),
        (f"chown -h nobody {BIN}/redis-sentinel", f"{BIN}/redis-sentinel"),
    ],
)
def test_binary_must_be_controlled_by_root(node, fault, component):
    """The fault may also be on another node, where only install.sh can see it."""
    options = f"--second other:6391 --sentinel --binary {SERVER}"
    install_programs(node)
    assert try_setup(node, options).returncode == 0
    node.run(fault)
    assert "Nothing was changed" in node.run("sh /tmp/try/files/install.sh", check=False).stderr
    assert_refused(node, options, f"through {component};")


def test_install_sh_accepts_programs_of_root(node):
    install_programs(node)
    assert try_setup(node, f"--second other:6391 --sentinel --binary {SERVER}").returncode == 0
    assert node.output("sh /tmp/try/files/install.sh") == f"Installed the files on {node.name}."


def test_install_sh_keeps_an_existing_directory_of_another_node(node):
    assert try_setup(node, "--second late:6392").returncode == 0
    node.run("mkdir /var/lib/redis-late")
    assert "Nothing was changed" in node.run("sh /tmp/try/files/install.sh", check=False).stderr
    assert node.output("stat -c %U /var/lib/redis-late") == "root"

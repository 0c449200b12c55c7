# SPDX-License-Identifier: GPL-2.0-or-later
"""Migrates a cluster from ocf:heartbeat:redis and back, as docs/migration.md describes.

Clients write to the virtual IP throughout, and the same Redis processes run from step 2 to step 9.
"""

import re
import time
from contextlib import contextmanager

import pytest

from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.labs import new_lab, server_pids
from cluster.helpers.standalone import HAPROXY_CFG, HAPROXY_REDIS
from documents import TOP, commands, inline_command
from observer import Observer

GUIDE = "docs/migration.md"
(GUIDE_TITLE,) = re.findall(r"^## (Migrate from ocf:.*)$", (TOP / GUIDE).read_text(), re.M)
PASSWORD = "existing-password"
ENV = {"REDISCLI_AUTH": PASSWORD}
CREATE_VIP = "pcs resource create floating-ip ocf:heartbeat:IPaddr2 ip={address} cidr_netmask=24\n"
OLD_RESOURCES = (
    "pcs resource create redis ocf:heartbeat:redis config={config}"
    " promotable notify=true interleave=true\n" + CREATE_VIP
)
CONSTRAINTS = """pcs constraint colocation add floating-ip with Promoted redis-clone
pcs constraint order promote redis-clone then start floating-ip
"""
# https://github.com/ClusterLabs/pcs/issues/244
# Without notify=true, the old agent never points the replicas to the primary.
GROUPED = (
    "pcs resource create p_redis ocf:heartbeat:redis promotable\n"
    + CREATE_VIP
    + """\
pcs resource group add vip_group floating-ip
pcs constraint colocation add vip_group with Promoted p_redis-clone
pcs constraint order promote p_redis-clone then start vip_group
"""
)


@pytest.fixture
def lab(pytestconfig):
    with new_lab(pytestconfig, "heartbeat") as lab:
        for node in lab.nodes:
            node.run(
                f"sed -i 's/^bind .*/bind * -::*/' /etc/redis/redis.conf; "
                f"printf 'requirepass {PASSWORD}\\nmasterauth {PASSWORD}\\n' >>/etc/redis/redis.conf"
            )
        lab.address = lab.node("n1").address.removesuffix("1") + "100"
        yield lab


def deploy_old_agent(lab, script, config="/etc/redis/redis.conf", links=2):
    """Creates the resources of the old agent, and waits for `links` connected replicas."""
    resources = script.format(address=lab.address, config=config)
    # pcs replaces the whole configuration, which could erase the property in which the old agent records the primary.
    lab.node("n1").run(f"set -e\npcs property set stonith-enabled=false stop-all-resources=true\n{resources}")
    lab.node("n1").run("crm_attribute --name stop-all-resources --delete")
    lab.wait(
        lambda: crm_mon_shows(lab, "* Promoted: [", "IPaddr2):\t Started") and count_connected(lab) == links,
        90,
        f"{links} replicas are connected",
    )


def roles(lab):
    return {node.name: node.run(["redis-cli", "ROLE"], env=ENV, check=False).stdout.split() for node in lab.nodes}


def count_connected(lab):
    return sum("connected" in role for role in roles(lab).values())


def primary(lab):
    return next(name for name, role in roles(lab).items() if role[:1] == ["master"])


def run_section(node, title, overrides, part=slice(None), check=True):
    """Runs the commands under a heading. `overrides` assigns the user's own values to the guide's variables."""
    lines = ["set -e", *commands(GUIDE, "Set the variables"), overrides, *commands(GUIDE, title)[part]]
    return node.run("\n".join(lines), timeout=120, env=ENV, check=check).stdout


def status_of(node):
    return " ".join(node.run("redis-ha", check=False).stdout.split())


def crm_mon_shows(lab, *texts):
    output = lab.node("n1").output(["crm_mon", "-1r"])
    return all(text in output for text in texts)


@contextmanager
def writers(lab, directory, port=REDIS):
    """Lets clients write to the virtual IP, and verifies afterwards that no write was lost."""
    password = directory / "password"
    password.write_text(f"{PASSWORD}\n")
    nodes = {node.name: (node.address, REDIS) for node in lab.nodes}
    with Observer(lab.client, (lab.address, port), nodes, password, patience=lab.patience) as observer:
        lab.wait(lambda: observer.report()["writers"]["plain"]["acknowledged"], 30, "clients write")
        yield observer
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


def migrate(lab, observer, overrides=""):
    """Runs steps 2 to 5, and a switchover."""
    n1, before, old = lab.node("n1"), server_pids(lab), primary(lab)
    setup = n1.run("cd /root && redis-ha setup", check=False)
    assert setup.returncode == 1 and GUIDE_TITLE in setup.stderr and not setup.stdout, setup
    status = status_of(n1)
    assert "Finding resource-not-found" in status and GUIDE_TITLE in status, status
    assert "type=redis" in n1.output(inline_command(GUIDE, "pcs resource config"))
    run_section(n1, "2. Enter maintenance mode", overrides)
    run_section(n1, "3. Replace the resource", overrides)
    lab.wait(
        lambda: all(text in status_of(n1) for text in ("Clients can write", "Finding cluster-maintenance")),
        30,
        "redis-ha has found the servers",
    )
    run_section(n1, "4. Leave maintenance mode", overrides)
    lab.wait(
        lambda: n1.run("redis-ha", check=False).returncode == 0 and count_connected(lab) == 2, 60, "the status is OK"
    )
    assert primary(lab) == old and server_pids(lab) == before
    for command in commands(GUIDE, "5. Verify the result"):
        output = n1.run(command, check=False).stdout
        assert "0 errors" in output or command == "redis-ha", output
    n1.run("redis-ha switchover")
    observer.wait_writes_after(time.monotonic(), 30)


def roll_back(lab, overrides=""):
    """Runs steps 6 to 9."""
    n1, new = lab.node("n1"), primary(lab)
    run_section(n1, "6. Enter maintenance mode again", overrides)
    for node in lab.nodes:
        run_section(node, "7. Stop redis-watch", overrides)
    run_section(n1, "8. Restore the old configuration", overrides)

    def is_ready():
        if not crm_mon_shows(lab, "heartbeat:redis", f"Promoted {new} (unmanaged)"):
            return False
        history = run_section(n1, "9. Resume with the old agent", overrides, slice(1), check=False)
        if history:
            run_section(n1, "8. Restore the old configuration", overrides, slice(-1, None))
        return not history

    lab.wait(is_ready, 60, "the old agent has found the servers")
    run_section(n1, "9. Resume with the old agent", overrides, slice(1, None))
    lab.wait(
        lambda: crm_mon_shows(lab, f"Promoted: [ {new} ]") and count_connected(lab) == 2,
        60,
        "the old agent manages the servers",
    )


def test_custom_names_a_group_and_replicas_that_never_connected(lab, tmp_path):
    deploy_old_agent(lab, GROUPED, links=0)
    assert sum("no-such-master" in role for role in roles(lab).values()) == 2
    before, overrides = server_pids(lab), "name=p_redis clone=p_redis-clone"
    with writers(lab, tmp_path) as observer:
        migrate(lab, observer, overrides)
        roll_back(lab, overrides)
    assert server_pids(lab) == before


def test_virtual_ip_of_an_unmanaged_haproxy_is_not_colocated(lab, tmp_path):
    """No constraint ties the virtual IP to the primary, as in https://github.com/redhat-openstack/astapor/pull/545."""
    login = f'    tcp-check send "AUTH {PASSWORD}\\r\\n"'
    lines = "\n".join(
        f"    server {node.name} {node.address}:{REDIS} check inter 200ms" " on-marked-down shutdown-sessions"
        for node in lab.nodes
    )
    for node in lab.nodes:
        node.write(
            "/etc/haproxy/haproxy.cfg",
            HAPROXY_CFG + HAPROXY_REDIS.format(login=login, servers=lines).replace("${CLIENTS_PORT}", str(WRITES)),
        )
        node.run("mkdir -p /run/haproxy && systemctl start haproxy")
    deploy_old_agent(lab, OLD_RESOURCES)
    with writers(lab, tmp_path, WRITES) as observer:
        migrate(lab, observer)
        assert "floating-ip" not in lab.node("n1").output("cibadmin --query --scope constraints")
        roll_back(lab)


def test_custom_config_path_is_preserved(lab, tmp_path):
    """The distribution's redis.conf also exists, with a different `dir`.

    See https://github.com/ClusterLabs/resource-agents/issues/1646.
    """
    config, directory = "/etc/redis.conf", "/var/lib/sessions"
    for node in lab.nodes:
        node.run(f"install -d -o redis -g redis {directory}")
        text = node.read("/etc/redis/redis.conf").replace("\ndir /var/lib/redis\n", f"\ndir {directory}\n")
        node.write(config, text, 0o640, "root:redis")
    deploy_old_agent(lab, OLD_RESOURCES + CONSTRAINTS, config)
    overrides = f"config={config}"
    with writers(lab, tmp_path) as observer:
        migrate(lab, observer, overrides)
        before = server_pids(lab)
        for node in lab.nodes:
            run_section(node, "Prepare servers that were restarted", overrides, slice(1))
        run_section(lab.node("n1"), "Prepare servers that were restarted", overrides, slice(1, None))
        for node, old_pid, new_pid in zip(lab.nodes, before, server_pids(lab)):
            assert new_pid != old_pid
            assert node.output("redis-cli CONFIG GET dir", env=ENV).split() == ["dir", directory]
        roll_back(lab, overrides)

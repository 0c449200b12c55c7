# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/how-to/migrate-from-heartbeat.md, command by command: a cluster of `ocf:heartbeat:redis` gets these agents, and the old one
back, while clients write.

     client: writers all the time
        |
     the address, with the primary
        n1 Redis    n2 Redis    n3 Redis      the same processes from step 2 to step 9
"""

import time
from contextlib import contextmanager

import pytest

from cluster.conftest import new_lab
from cluster.example import REDIS, WRITES
from cluster.standalone import HAPROXY_CFG, HAPROXY_REDIS
from documents import commands, inline_command
from observer import Observer

GUIDE = "docs/how-to/migrate-from-heartbeat.md"
PASSWORD = "of-the-field"
ENV = {"REDISCLI_AUTH": PASSWORD}
ADDRESS = "pcs resource create floating-ip ocf:heartbeat:IPaddr2 ip={address} cidr_netmask=24\n"
OLD = "pcs resource create redis ocf:heartbeat:redis config={config} promotable notify=true interleave=true\n" + ADDRESS
TIED = """pcs constraint colocation add floating-ip with Promoted redis-clone
pcs constraint order promote redis-clone then start floating-ip
"""
# https://github.com/ClusterLabs/pcs/issues/244. Without notify=true the old agent tells no replica of the primary.
GROUPED = "pcs resource create p_redis ocf:heartbeat:redis promotable\n" + ADDRESS + """pcs resource group add vip_group floating-ip
pcs constraint colocation add vip_group with Promoted p_redis-clone
pcs constraint order promote p_redis-clone then start vip_group
"""


@pytest.fixture
def field(pytestconfig):
    with new_lab(pytestconfig, "heartbeat") as lab:
        for node in lab.nodes:
            node.run(f"sed -i 's/^bind .*/bind * -::*/' /etc/redis/redis.conf; "
                     f"printf 'requirepass {PASSWORD}\\nmasterauth {PASSWORD}\\n' >>/etc/redis/redis.conf")
        lab.address = lab.node("n1").address.removesuffix("1") + "100"
        yield lab


def begin(lab, script, config="/etc/redis/redis.conf", links=2):
    """The cluster of the old agent."""
    lab.node("n1").run("set -e\npcs property set stonith-enabled=false\n" + script.format(address=lab.address, config=config))
    lab.wait(lambda: shown(lab, "* Promoted: [", "IPaddr2):\t Started") and linked(lab) == links, 90,
             f"{links} replicas follow the primary")


def roles(lab):
    return {node.name: node.run(["redis-cli", "ROLE"], env=ENV, check=False).stdout.split() for node in lab.nodes}


def linked(lab):
    return sum("connected" in role for role in roles(lab).values())


def primary(lab):
    return next(name for name, role in roles(lab).items() if role[:1] == ["master"])


def servers(lab):
    return [node.output("pidof redis-server") for node in lab.nodes]


def typed(node, title, mine, part=slice(None)):
    """`mine`: the values that a user writes in the place of the page's."""
    lines = ["set -e", *commands(GUIDE, "Set the variables"), mine, *commands(GUIDE, title)[part]]
    return node.run("\n".join(lines), timeout=120, env=ENV).stdout


def said(node):
    return " ".join(node.run("redis-ha", check=False).stdout.split())


def shown(lab, *words):
    """Of crm_mon, as the page tells."""
    text = lab.node("n1").output(["crm_mon", "-1r"])
    return all(word in text for word in words)


@contextmanager
def writers(lab, folder, port=REDIS):
    """They write at the address. At the end no write is lost."""
    password = folder / "password"
    password.write_text(f"{PASSWORD}\n")
    nodes = {node.name: (node.address, REDIS) for node in lab.nodes}
    with Observer(lab.client, (lab.address, port), nodes, password, patience=lab.patience) as observer:
        lab.wait(lambda: observer.report()["writers"]["plain"]["acknowledged"], 30, "clients write")
        yield observer
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


def there(lab, observer, mine=""):
    """Steps 2 to 5, and a switchover."""
    n1, before, old = lab.node("n1"), servers(lab), primary(lab)
    refused = n1.run("cd /root && redis-ha setup", check=False)
    assert refused.returncode == 1 and GUIDE in refused.stderr and not refused.stdout, refused
    assert GUIDE in said(n1)
    assert "type=redis" in n1.output(inline_command(GUIDE, "pcs resource config"))
    typed(n1, "2. Enter maintenance mode", mine)
    typed(n1, "3. Replace the resource", mine)
    lab.wait(lambda: all(words in said(n1) for words in ("Clients can write", "maintenance mode")), 30, "redis-ha knows the servers")
    typed(n1, "4. Leave maintenance mode", mine)
    lab.wait(lambda: n1.run("redis-ha", check=False).returncode == 0 and linked(lab) == 2, 60, "all is well")
    assert primary(lab) == old and servers(lab) == before
    for command in commands(GUIDE, "5. Verify the result"):
        answer = n1.run(command, check=False).stdout
        assert "0 errors" in answer or command == "redis-ha", answer
    n1.run("redis-ha switchover")
    observer.wait_writes_after(time.monotonic(), 30)


def back(lab, mine=""):
    """Steps 6 to 9."""
    n1, new = lab.node("n1"), primary(lab)
    typed(n1, "6. Enter maintenance mode again", mine)
    for node in lab.nodes:
        typed(node, "7. Stop redis-watch", mine)
    typed(n1, "8. Restore the old configuration", mine)
    lab.wait(lambda: shown(lab, "heartbeat:redis", f"Promoted {new} (unmanaged)"), 60, "the old agent has found them")
    typed(n1, "9. Resume with the old agent", mine)
    lab.wait(lambda: shown(lab, f"Promoted: [ {new} ]") and linked(lab) == 2, 60, "the old agent manages them")


def test_there_and_back_while_clients_write(field, tmp_path):
    begin(field, OLD + TIED)
    before = servers(field)
    with writers(field, tmp_path) as observer:
        there(field, observer)
        back(field)
    assert servers(field) == before


def test_other_names_a_group_and_replicas_that_never_linked(field, tmp_path):
    begin(field, GROUPED, links=0)
    assert sum("no-such-master" in role for role in roles(field).values()) == 2
    before, mine = servers(field), "name=p_redis clone=p_redis-clone"
    with writers(field, tmp_path) as observer:
        there(field, observer, mine)
        back(field, mine)
    assert servers(field) == before


def test_an_address_in_front_of_their_own_haproxy_stays(field, tmp_path):
    """https://github.com/redhat-openstack/astapor/pull/545: no constraint ties the address to the role."""
    lines = "\n".join(f"    server {node.name} {node.address}:{REDIS} check inter 200ms on-marked-down shutdown-sessions"
                      for node in field.nodes)
    for node in field.nodes:
        node.write("/etc/haproxy/haproxy.cfg", HAPROXY_CFG + HAPROXY_REDIS.format(password=PASSWORD, servers=lines)
                   .replace("${CLIENTS_PORT}", str(WRITES)))
        node.run("mkdir -p /run/haproxy && systemctl start haproxy")
    begin(field, OLD)
    with writers(field, tmp_path, WRITES) as observer:
        there(field, observer)
        assert "floating-ip" not in field.node("n1").output("cibadmin --query --scope constraints")
        back(field)


def test_another_redis_conf_is_carried_over(field, tmp_path):
    """https://github.com/ClusterLabs/resource-agents/issues/1646. The distribution's file is there too, with its own `dir`."""
    config, folder = "/etc/redis.conf", "/var/lib/sessions"
    for node in field.nodes:
        node.run(f"install -d -o redis -g redis {folder}")
        node.write(config, node.read("/etc/redis/redis.conf").replace("\ndir /var/lib/redis\n", f"\ndir {folder}\n"), 0o640, "root:redis")
    begin(field, OLD + TIED, config)
    mine = f"config={config}"
    with writers(field, tmp_path) as observer:
        there(field, observer, mine)
        before = servers(field)
        for node in field.nodes:
            typed(node, "Prepare servers that were restarted", mine, slice(1))
        typed(field.node("n1"), "Prepare servers that were restarted", mine, slice(1, None))
        for node, former in zip(field.nodes, before):
            assert node.output("pidof redis-server") != former
            assert node.output("redis-cli CONFIG GET dir", env=ENV).split() == ["dir", folder]
        back(field, mine)

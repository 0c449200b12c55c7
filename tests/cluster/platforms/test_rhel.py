# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes with the paths of RHEL 10 and only Valkey: by hand, by the tutorial, and with the Ansible role."""

import json
from contextlib import contextmanager

import pytest

from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.package import install
from cluster.helpers.playbook import COROSYNC_CONF, PASSWORD, Playbook
from cluster.helpers.rhel import CONDA, PROGRAMS, become_rhel, enable_repositories, start_firewalld
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.tutorial import on_all_nodes, run_documented
from documents import commands, inline_command

TUTORIAL = "docs/tutorial.md"
LINKS = "; ".join(f"ln -s valkey-{name} /usr/bin/redis-{name}" for name in PROGRAMS)
# A migration leaves the user and the files of Redis behind, which must not be taken for Valkey's.
LEFTOVERS = "useradd --system redis; mkdir /etc/redis; echo 'port 1' >/etc/redis/redis.conf"
LAYOUTS = {
    "links": LINKS,
    "a copy and leftovers": f"cp /usr/bin/valkey-server /usr/bin/redis-server; {LEFTOVERS}",
}


def wait_ok(lab, other_than=None):
    """Returns the primary."""

    def primary():
        name = json.loads(lab.node("n1").output("redis-ha --json"))["primary"]
        return name != other_than and name

    return lab.wait(primary, 120, "redis-ha reports OK", every=0.5)


def errors(lab):
    return [finding for finding in report(lab, "n1", "check")["findings"] if finding["severity"] == "error"]


@pytest.mark.parametrize("layout", LAYOUTS)
def test_setup_crash_backup_and_restore(pytestconfig, repositories, layout):
    with new_lab(pytestconfig, "rhel", token=TOKEN) as lab:
        for node in lab.nodes:
            become_rhel(node, repositories)
            node.run(f"dnf install --assumeyes valkey && {LAYOUTS[layout]}", timeout=300)
        cluster = ProfileCluster(lab, "fast")
        old, first = cluster.wait_healthy(), lab.node("n1")
        wait_ok(lab)
        assert errors(lab) == []
        assert first.output(f"ps -o user= -p {cluster.pid('n1')}") == "valkey"
        assert cluster.redis("n1", "CONFIG", "GET", "dir").split() == ["dir", "/var/lib/valkey"]

        cluster.via_vip_retrying("SET", "state", "good")
        cluster.wait_replicated()
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old)
        wait_ok(lab)
        assert "not verified" not in first.output("redis-ha backup /var/backups/redis", timeout=300)
        cluster.via_vip_retrying("SET", "state", "modified")
        assert "not verified" not in first.output(
            "redis-ha restore /var/backups/redis/*.rdb", input="restore\n", timeout=600
        )
        cluster.wait_healthy()
        assert [cluster.redis(name, "GET", "state") for name in cluster.names] == ["good"] * 3

        cluster.redis("n1", "CONFIG", "SET", "save", "")
        remedy = remedy_commands(wait_finding(lab, "n1", "persistence-disabled", "check", on="n1"))
        assert " valkey-cli --user redis-ha CONFIG SET " in remedy[0]
        first.run(" && ".join(remedy))
        assert cluster.redis("n1", "CONFIG", "GET", "save").endswith("60 10000")
        assert first.read("/etc/valkey/valkey.conf").endswith("save 60 10000\n")


def test_valkey_stays_when_redis_is_installed_later(pytestconfig, repositories):
    """An operator may install RHEL 9's package for its client."""
    with new_lab(pytestconfig, "rhel", token=TOKEN) as lab:
        for node in lab.nodes:
            become_rhel(node, repositories)
            node.run("dnf install --assumeyes valkey", timeout=300)
        cluster = ProfileCluster(lab, "fast")
        cluster.wait_healthy()
        cluster.via_vip_retrying("SET", "state", "good")
        for node in lab.nodes:
            node.run(
                f"install {CONDA}/redis-6/bin/redis-server /usr/bin; ln -s redis-server /usr/bin/redis-sentinel; {LEFTOVERS}"
            )
        cluster.pcs("resource", "restart", "redis-clone", timeout=300)
        cluster.pcs("resource", "restart", "sentinel-clone", timeout=300)
        wait_ok(lab)
        assert cluster.via_vip_retrying("GET", "state") == "good"
        assert errors(lab) == [] and not lab.node("n1").run("pgrep '^redis-se[rn]'", check=False).stdout


@pytest.mark.parametrize(
    "preparation, user",
    [
        (LINKS, "valkey"),
        (f"cp /usr/bin/valkey-server /usr/bin/redis-server; {LEFTOVERS}", "valkey"),
        (f"{LINKS}; {LEFTOVERS}; rm /etc/valkey/valkey.conf", "redis"),
        (f"install {CONDA}/redis-6/bin/redis-server /usr/bin/valkey-server; {LEFTOVERS}", "redis"),
    ],
    ids=["links", "a copy and leftovers", "only the configuration of Redis", "Redis as valkey-server"],
)
def test_defaults_of_the_agent(pytestconfig, repositories, preparation, user):
    """Without parameters, the user, the configuration and the run directory belong together."""
    with new_lab(pytestconfig, "rhel", nodes=1, bare=True) as lab:
        node = lab.node("n1")
        become_rhel(node, repositories)
        node.run(f"dnf install --assumeyes valkey && {preparation}", timeout=300)
        node.write(f"/etc/{user}/{user}.conf", f'save ""\nunixsocket /run/{user}/socket\n', 0o640, f"root:{user}")
        node.run("OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=redis /usr/lib/ocf/resource.d/redis-ha/redis start")
        assert node.output(f"stat --format=%U /run/{user}/socket") == user


@contextmanager
def new_installations(config, repositories):
    """Yields a lab whose nodes have systemd and firewalld, but no cluster."""
    with new_lab(config, "rhel", bare=True, systemd=True, install_dir=None) as lab:
        on_all_nodes(
            lab, lambda node: (start_firewalld(node), become_rhel(node, repositories), node.run(f"rm {COROSYNC_CONF}"))
        )
        yield lab


def test_tutorial_with_dnf(pytestconfig, repositories, rpm):
    def follow(heading, node, **options):
        script = "\n".join(["set -e", *commands(TUTORIAL, heading, "dnf")])
        return node.output(script.replace("192.0.2.10", setup.address), **options)

    def prepare(node):
        for command in commands(TUTORIAL, "1. Install the cluster stack and Redis", "dnf"):
            run_documented(node, command)
        install(node, rpm, commands(TUTORIAL, "2. Install the agents", "dnf")[1])

    with new_installations(pytestconfig, repositories) as lab:
        first = lab.node("n1")
        on_all_nodes(lab, prepare)
        for command in commands(TUTORIAL, "3. Create the cluster"):
            run_documented(first, command)
        lab.wait_online()
        setup = run_setup(lab, *commands(TUTORIAL, "4. Configure Redis"))
        wait_ok(lab)
        assert follow("5. Write a key", first).split() == ["OK", "hello"]
        assert errors(lab) == []
        old = wait_ok(lab)
        follow("7. Trigger a failover", lab.node(old))
        wait_ok(lab, other_than=old)
        assert follow("8. Verify the result", first, env={"REDISCLI_AUTH": setup.password}).startswith("hello")

        remove = inline_command("docs/platforms.md", "dnf remove --assumeyes redis-ha-agents")
        assert first.run(remove, check=False, timeout=300).returncode != 0
        first.run(f"pcs cluster stop && {remove} && ! test -e /usr/sbin/redis-ha", timeout=300)


def test_role_with_dnf_and_firewalld(pytestconfig, repositories, rpm, package, tmp_path):
    """The interface of n2 is not in the default zone."""
    with new_installations(pytestconfig, repositories) as lab:
        on_all_nodes(lab, lambda node: (enable_repositories(node), node.run("rm -r /var/log/corosync")))
        lab.node("n2").run("firewall-cmd --permanent --zone=internal --change-interface=eth0 && firewall-cmd --reload")
        playbook = Playbook(lab, tmp_path, package)
        playbook.variables.update(
            redis_ha_package_file=str(rpm), redis_ha_profile="durable", redis_ha_backup_schedule="daily"
        )
        assert playbook.preview() > 0
        assert "redis-ha" not in "".join(playbook.on_all("firewall-cmd --list-all-zones"))
        assert playbook.run() > 0
        assert (
            lab.client.output(["redis-cli", "-h", playbook.vip, "SET", "key", "1"], env={"REDISCLI_AUTH": PASSWORD})
            == "OK"
        )
        assert playbook.run() == 0

        assert "redis-ha" not in lab.node("n2").output("firewall-cmd --permanent --zone=public --list-services")
        old = lab.node(wait_ok(lab))
        old.power_off()
        lab.wait(lambda: old.is_on, 120, f"{old.name} has been fenced")
        lab.wait_online()
        wait_ok(lab)
        assert errors(lab) == []

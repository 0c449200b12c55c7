# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys three servers and two proxy nodes with the role, and changes those nodes under writers.

Neither kind of machine has, or could install, the packages of the other. test_membership_plan.py has more layouts.
"""

import pytest

from certificates import Authority, renewal
from cluster.helpers.node_guide import exchange_nodes, prepare_node
from cluster.helpers.package import install
from cluster.helpers.role_cluster import NEW_NAMES, assert_refused, role_cluster, with_profile
from cluster.helpers.users import ADMIN_CLI
from documents import commands


@pytest.fixture
def machines(role_clusters, request):
    return role_clusters.get(getattr(request, "param", "fast"), proxies=3)


def holder(machines):
    (name,) = (proxy["name"] for proxy in machines.status()["proxies"] if proxy["virtual_ips"])
    return name


def redis_state(machines):
    """Returns what no change of a proxy node may change."""
    return machines.primary(), [
        machine.output("pgrep --oldest redis-server") for machine in machines.hosts.values() if not machine.is_proxy
    ]


def apply_under_writers(machines, report_figure, what):
    before = redis_state(machines)
    with machines.writers() as observer:
        machines.apply()
    report_figure(
        f"role, {machines.variables['redis_ha_profile']}, {what}: {observer.verdict.longest_gap('plain'):.2f} s without writes"
    )
    assert (redis_state(machines), observer.verdict.lost_acknowledged) == (before, [])
    assert machines.member().crm_mon().findall("failures/failure") == []


def test_a_second_run_changes_nothing_and_no_proxy_has_the_settings_of_redis(machines):
    assert machines.run() == 0
    for machine in machines.hosts.values():
        assert (machine.run("ls /etc/redis /etc/redis-ha/ansible.conf", check=False).stdout == "") == machine.is_proxy


def test_an_inventory_that_misplaces_the_proxies_is_refused(machines):
    assert_refused(machines, "must be in the inventory's group of proxy nodes", redis_ha_proxy_group="none")
    assert_refused(machines, "redis_ha_haproxy is false", redis_ha_haproxy=False)
    assert_refused(machines, "No proxy node would remain", redis_ha_removed_nodes=machines.proxies())


def test_a_proxy_is_added_and_the_active_one_is_removed(machines, report_figure):
    machines.hosts[next(NEW_NAMES)] = machines.spare(is_proxy=True)
    machines.write_inventory()
    assert machines.playbook.preview() > 0
    apply_under_writers(machines, report_figure, "a proxy is added")
    machines.remove(holder(machines))
    apply_under_writers(machines, report_figure, "the active proxy is removed")


def test_a_dead_proxy_is_replaced_under_its_name_by_interrupted_runs(machines, report_figure):
    machines.kill(name := holder(machines))
    machines.hosts[name] = machines.reinstall(machines.hosts[name])
    machines.variables["redis_ha_replaced_nodes"] = [name]
    machines.write_inventory()
    machines.playbook.interrupt(f"Delete the old {name} from Pacemaker")
    apply_under_writers(machines, report_figure, "a dead proxy is replaced")
    del machines.variables["redis_ha_replaced_nodes"]


def test_a_dead_primary_and_a_proxy_are_replaced_in_one_run(machines):
    with machines.writers():
        machines.kill(dead := machines.primary())
        for old in (holder(machines), dead):
            machines.hosts[next(NEW_NAMES)] = machines.spare(machines.hosts[old].is_proxy)
            machines.remove(old)
        machines.apply()
    assert machines.member().crm_mon().findall("failures/failure") == []
    assert machines.run() == 0


def test_the_settings_and_the_password_are_changed(machines):
    variables = machines.variables
    variables.update(redis_ha_settings=["maxmemory 100mb"], redis_ha_backup_schedule="daily")
    with machines.writers():
        machines.apply()
    assert str(100 << 20) in "".join(machines.playbook.on_all(f"{ADMIN_CLI} CONFIG GET maxmemory"))
    for machine in machines.hosts.values():
        assert (
            machine.run("systemctl is-enabled redis-ha-backup.timer", check=False).returncode == 0
        ) != machine.is_proxy
    variables.update(
        redis_ha_old_password=variables["redis_ha_password"], redis_ha_password=variables["redis_ha_password"] + "2"
    )
    machines.apply()
    with machines.writers():
        del variables["redis_ha_old_password"]
        machines.apply()
    assert machines.run() == 0


def test_the_manual_guide_adds_a_proxy(machines, package):
    name, machine, members = next(NEW_NAMES), machines.spare(is_proxy=True), list(machines.hosts.values())
    ban, _ = commands("docs/setup.md", "Add a node")
    with machines.writers():
        install(machine, package)
        machines.member().run(ban.replace("p3", name))
        prepare_node(machines.hosts[holder(machines)], machine)
        machines.member().run(f"pcs stonith create fence-{name} fence_lab plug={machine.name} pcmk_host_list={name}")
        exchange_nodes(members, new=(name, machine))
        machines.hosts[name] = machine
        machines.lab.wait(
            lambda: [proxy["state"] for proxy in machines.status()["proxies"]] == ["up"] * 3,
            120,
            "three proxies are up",
        )
        machines.member().run("crm_resource --wait --timeout=60", timeout=90)
    machines.assert_matches_inventory()


@with_profile("standard")
def test_the_active_proxy_is_replaced_while_it_runs(machines, report_figure):
    machines.hosts[next(NEW_NAMES)] = machines.spare(is_proxy=True)
    machines.remove(holder(machines))
    apply_under_writers(machines, report_figure, "the active proxy is replaced")


def test_a_proxy_is_replaced_with_tls_in_synchronous_mode(
    pytestconfig, role_clusters, package, tmp_path, report_figure
):
    role_clusters.close()
    with role_cluster(pytestconfig, tmp_path, package, "durable", machines=3, proxies=3) as machines:
        directory = machines.playbook.directory / "tls"
        directory.mkdir()
        for name, text in zip(("redis.crt", "redis.crt.key"), renewal(Authority(directory), None)):
            (directory / name).write_text(text)
        machines.certificates = machines.variables["redis_ha_tls_dir"] = str(directory)
        machines.apply()
        machines.hosts[next(NEW_NAMES)] = machines.spare(is_proxy=True)
        machines.remove(holder(machines))
        apply_under_writers(machines, report_figure, "the active proxy is replaced, with TLS")
        assert machines.run() == 0

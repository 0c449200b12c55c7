# SPDX-License-Identifier: GPL-2.0-or-later
"""Adds, replaces and removes nodes by editing the inventory. test_membership_plan.py has more layouts."""

import re
import time

import pytest

from cluster.helpers.node_guide import exchange_nodes, prepare_node, remove_live_node
from cluster.helpers.package import install
from cluster.helpers.role_cluster import NEW_NAMES, assert_refused, with_profile


@pytest.fixture
def machines(role_clusters, request):
    return role_clusters.get(getattr(request, "param", "durable"), machines=5)


def server_processes(machines):
    return {name: machine.output("pgrep --oldest redis-server") for name, machine in machines.hosts.items()}


def crash_server(machines, name, observer):
    machine = machines.hosts[name]
    old = machine.output("pgrep --oldest redis-server")
    machine.run(["kill", "-KILL", old])
    machines.lab.wait(lambda: machine.output("pgrep --oldest redis-server") != old, 120, f"Redis on {name} runs again")
    observer.wait_writes_after(time.monotonic(), 120)


def assert_harmless(machines, machine):
    """Boots a removed node that still has its old configuration, and waits until it has elected itself DC."""
    machine.power_on()
    machines.lab.wait(machine.dc, 120, "the removed node has formed a cluster of its own")
    machine.run("crm_resource --wait --timeout=60", timeout=90)
    assert machine.online() == []
    assert machine.run("pidof redis-server haproxy keepalived", check=False).stdout == ""
    machines.assert_matches_inventory()
    machine.power_off()


def test_a_node_is_removed_only_on_request_and_only_if_that_is_safe(machines):
    *_, name = machines.hosts
    machine = machines.hosts.pop(name)
    assert_refused(machines, f"the inventory lacks: {name}.")
    assert_refused(machines, "Too few Redis servers would remain", redis_ha_removed_nodes=[name])
    machines.hosts[name] = machine
    assert_refused(machines, f"differs in {name}.", options=f"--limit 'all:!{name}'")


def test_a_dead_primary_is_replaced_once_it_is_known_to_be_off(machines):
    name, ids = machines.primary(), machines.node_ids()
    with machines.writers():
        machines.lab.set_fencing(fails=True)
        machines.hosts[name].power_off()
        machines.lab.wait(
            lambda: machines.member().crm_mon().find("nodes/node[@unclean='true']") is not None,
            60,
            "the node is unclean",
        )
        assert_refused(machines, f"differs in {name}.")
        machines.hosts[new := next(NEW_NAMES)] = machines.spare()
        old = machines.remove(name)
        assert_refused(machines, f"{name} may still be running")
        machines.member().run(re.search(r"`(pcs stonith confirm \w+)`", machines.playbook.output)[1] + " --force")
        machines.lab.set_fencing()
        machines.member().run("stonith_admin --cleanup --history '*'")
        machines.write_inventory()
        assert machines.playbook.preview() > 0
        machines.apply()
        assert_harmless(machines, old)
    assert machines.node_ids()[new] > max(ids.values())
    assert machines.run() == 0


@pytest.mark.parametrize("has_same_address", [True, False])
def test_a_node_is_replaced_under_its_name(machines, has_same_address):
    name, ids = machines.primary(), machines.node_ids()
    with machines.writers():
        machines.kill(name)
        machines.hosts[name] = machines.reinstall(machines.hosts[name]) if has_same_address else machines.spare()
        assert_refused(machines, "list it in redis_ha_replaced_nodes")
        machines.variables["redis_ha_replaced_nodes"] = [name]
        machines.apply()
        machines.member().run(["redis-ha", "switchover", name], timeout=180)
    assert machines.node_ids()[name] > max(ids.values())
    assert machines.hosts[name].read("/etc/sysctl.d/redis-ha-memory.conf") == "vm.overcommit_memory=1\n"
    assert machines.run() == 0
    del machines.variables["redis_ha_replaced_nodes"]


def test_a_running_primary_stays_fenceable_while_it_is_replaced_under_its_name(machines):
    def devices():
        return machines.member().output("pcs stonith config")

    name, before = machines.primary(), devices()
    machines.write_inventory()
    mistyped = {
        **machines.variables["redis_ha_fence_devices"],
        f"fence-{name}": f"fence_mistyped pcmk_host_list={name}",
    }
    machines.playbook.run(failure="fence_mistyped", redis_ha_fence_devices=mistyped)
    assert devices() == before
    with machines.writers():
        machines.hosts[name] = machines.spare()
        machines.variables["redis_ha_replaced_nodes"] = [name]
        machines.write_inventory()
        machines.playbook.interrupt(f"Move the primary away from {name}")
        assert (machines.primary(), devices()) == (name, before)
        machines.apply()
    del machines.variables["redis_ha_replaced_nodes"]


def test_an_interrupted_replacement_is_completed_by_the_next_run(machines):
    """Each run gets further than the last. The reboot makes a node load a list that the other has not yet received."""
    with machines.writers() as observer:
        machines.kill(dead := machines.primary())
        machines.hosts[new := next(NEW_NAMES)] = machines.spare()
        machines.remove(dead)
        machines.write_inventory()
        first, second, _ = machines.hosts

        machines.playbook.interrupt(f"Write the node list on {second}")
        rebooted = machines.hosts[first]
        rebooted.cluster_stop(300)
        rebooted.power_off()
        rebooted.power_on()
        observer.wait_writes_after(time.monotonic(), 300)
        machines.hosts[new].power_on()  # Pacemaker may fence a listed node that it has never seen.
        machines.hosts[new].wait_booted()

        machines.playbook.interrupt(f"Delete the old {dead} from Pacemaker")
        crash_server(machines, machines.primary(), observer)

        machines.playbook.interrupt(f"Start {new}")
        crash_server(machines, machines.primary(), observer)

        machines.apply()
    assert machines.run() == 0


def test_the_manual_guide_works_without_pcsd(machines, package):
    with machines.writers():
        machines.kill(dead := machines.primary())
        machines.hosts.pop(dead)
        for name, old in ((next(NEW_NAMES), dead), (extra := next(NEW_NAMES), None)):
            machine = machines.spare()
            install(machine, package)
            members = list(machines.hosts.values())
            prepare_node(members[0], machine)
            members[0].run(f"pcs stonith create fence-{name} fence_lab plug={machine.name} pcmk_host_list={name}")
            exchange_nodes(members, old=old, new=(name, machine))
            machines.hosts[name] = machine
            wait_complete(machines)
        removed = machines.hosts.pop(extra)
        remove_live_node(list(machines.hosts.values()), extra, removed)
        wait_complete(machines)
    machines.assert_matches_inventory()


def wait_complete(machines):
    def is_complete():
        status, count = machines.status(), len(machines.hosts)
        return (status["state"], status["replicas_linked"], status["replicas_required"]) == (
            "ok",
            count - 1,
            count // 2,
        )

    machines.lab.wait(is_complete, 180, "all servers count", every=1)


def add_two_servers(machines):
    with machines.writers():
        for _ in range(2):
            machines.hosts[next(NEW_NAMES)] = machines.spare()
        machines.apply()


def test_two_servers_join_in_one_run(machines):
    """This leaves no spare machine, so only the next test may follow on this cluster."""
    add_two_servers(machines)


def test_the_primary_and_another_server_leave_in_one_run(machines):
    if len(machines.hosts) == 3:  # The previous test has not run.
        add_two_servers(machines)
    earlier = machines.observer_keys()
    with machines.writers():
        machines.remove(machines.primary())
        machines.remove(next(iter(machines.hosts)))
        machines.apply()
    assert earlier < machines.observer_keys()


@with_profile("standard")
def test_a_running_primary_that_holds_the_virtual_ip_is_replaced_without_a_restart_of_the_others(machines):
    name = machines.member().crm_mon().find(".//resource[@id='floating-ip']/node").get("name")
    if machines.primary() != name:
        machines.member().run(["redis-ha", "switchover", name], timeout=180)
    machines.hosts[new := next(NEW_NAMES)] = machines.spare()
    old = machines.remove(name)
    before = {
        name: machine.output("pgrep --oldest redis-server") for name, machine in machines.hosts.items() if name != new
    }
    with machines.writers() as observer:
        machines.apply()
    assert observer.verdict.lost_acknowledged == []
    assert before.items() <= server_processes(machines).items()
    assert (
        old.run("systemctl is-enabled corosync pacemaker; pidof corosync redis-server", check=False).stdout
        == "disabled\n" * 2
    )


@with_profile("standard")
def test_a_cluster_shrinks_to_two_nodes_and_gains_a_voter(machines):
    """The removed node stays in the inventory."""
    *_, name = machines.hosts
    machines.variables["redis_ha_removed_nodes"].append(name)
    with machines.writers():
        assert machines.run() > 0
        assert machines.run() == 0
        del machines.hosts[name]
        machines.assert_matches_inventory()
        machines.hosts[voter := next(NEW_NAMES)] = machines.spare()
        machines.variables["redis_ha_voters"] = [voter]
        machines.apply()
    assert machines.hosts[voter].run("pidof redis-server", check=False).stdout == ""

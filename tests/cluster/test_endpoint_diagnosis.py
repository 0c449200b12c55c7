# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary is well, and clients do not come to it. redis-ha names the cause, and what it says to type ends it.

        n1 --- n2 --- n3      the example's floating address leads to HAProxy
"""

import re
from contextlib import contextmanager

from .example import REDIS, WRITES
from .harness import HAPROXY_CFG
from .test_diagnosis import wait_for_status
from .test_cli_operations import Operator

HOLD = """import signal, socket, sys
held = [socket.create_connection(sys.argv[1:3]) for _ in range(int(sys.argv[3]))]
signal.pause()"""


@contextmanager
def held(cluster, host, port, count):
    """So many connections are open."""
    client = cluster.lab.client.popen(["python3", "-c", HOLD, host, str(port), str(count)])
    try:
        yield
    finally:
        client.kill()


def changed(cluster, old, new):
    text = cluster.example.text("haproxy.cfg")
    assert old in text
    return text.replace(old, new)


def type_it(cluster, name, said, begin):
    """What it prints."""
    return cluster.node(name).output(re.search(rf"({begin}.*)", said)[1], timeout=90)


def test_the_checks_of_all_haproxies_fail(cluster):
    with cluster.haproxy_config(changed(cluster, "string role:master", "string role:primary"), "blind"):
        for name in ("n1", "n3"):
            wait_for_status(cluster, name, "no HAProxy lets clients through.", f"HAProxy on {name} takes the primary for down.",
                       "'role:primary'", "Mend the check", "reload_token=")
        assert "no HAProxy lets clients through." in " ".join(cluster.node("n1").run("redis-ha check", check=False).stdout.split())


def test_the_checks_send_another_password(cluster):
    with cluster.haproxy_config(changed(cluster, "str(password),map(/etc/redis-ha/auth)", "str(yesterday)"), "stale"):
        said = wait_for_status(cluster, "n1", "no HAProxy lets clients through.", "is the password right?", f"in {HAPROXY_CFG},")
        assert "yesterday" not in said


def test_all_haproxies_have_a_port_where_no_redis_is(cluster):
    with cluster.haproxy_config(changed(cluster, ":6379 ", ":6399 "), "astray"):
        wait_for_status(cluster, "n1", "no HAProxy lets clients through.", f"see whether {HAPROXY_CFG} has the primary")


def test_bans_of_the_role_are_named_before_they_are_in_the_way(cluster):
    first, second = cluster.replicas()
    cluster.pcs("resource", "ban", "redis-clone", first, "--promoted")
    wait_for_status(cluster, "n1", "OK Clients can write.")
    cluster.pcs("resource", "ban", "redis-clone", second, "--promoted")
    said = wait_for_status(cluster, "n1", "DEGRADED", "constraints would let nobody take over.")
    type_it(cluster, "n1", said, "pcs constraint delete")
    wait_for_status(cluster, "n1", "OK Clients can write.")
    cluster.pcs("resource", "clear", "redis-clone")


def test_a_disabled_fence_device_is_named_before_and_after_a_node_is_lost(cluster):
    old, asked = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.pcs("stonith", "disable", "fence-lab")
    wait_for_status(cluster, asked, "DEGRADED", "nothing would fence", "Somebody has disabled fence-lab")
    cluster.node(old).power_off()
    cluster.wait(lambda: cluster.crm_mon().find(".//fence_event[@status='failed']") is not None, 60, "fencing has failed")
    said = wait_for_status(cluster, asked, f"{old} cannot be fenced.", f"disabled fence-lab, the fence device of {old}.")
    type_it(cluster, asked, said, "pcs stonith enable")
    wait_for_status(cluster, asked, "Clients can write.")
    cluster.lab.wait_online()


def test_haproxy_has_reached_its_maxconn(cluster):
    """The address stays, and with it all who are served."""
    with cluster.haproxy_config(changed(cluster, "maxconn 4096", "maxconn 20"), "few"):
        holder = cluster.vip_node()
        for node in cluster.lab.nodes:
            cluster.wait(lambda node=node: "now on" in (said := Operator(cluster).query(node.name)) and "Whether" not in said,
                         90, "all came through")
        with held(cluster, cluster.example.vip, WRITES, 25):
            said = wait_for_status(cluster, "n1", "DOWN", f"HAProxy on {holder}: all its connections are taken", "`maxconn 20`")
            assert "firewall" not in said
            assert cluster.vip_node() == holder
        wait_for_status(cluster, "n1", "OK Clients can write.")


def test_haproxy_binds_an_address_that_comes_after_it(cluster):
    cluster.pcs("resource", "disable", "haproxy-clone", "--wait=80")
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, changed(cluster, ":::6380 v4v6 transparent", f"{cluster.example.vip}:6380"), 0o644)
    cluster.pcs("resource", "enable", "haproxy-clone")
    cluster.settle()
    said = wait_for_status(cluster, "n1", "no HAProxy lets clients through.", f"{HAPROXY_CFG}:", "add `transparent`")
    for node in cluster.lab.nodes:
        cluster.example.install(node)
    type_it(cluster, "n1", said, "pcs resource cleanup")


def test_the_primary_has_reached_its_maxclients(cluster):
    primary = cluster.wait_healthy()
    cluster.redis(primary, "CONFIG", "SET", "maxclients", "40")
    with held(cluster, cluster.node(primary).address, REDIS, 60):
        wait_for_status(cluster, "n1", "DOWN", f"Redis on {primary} has reached `maxclients`", "End some of its clients.")
    cluster.wait(lambda: cluster.redis(primary, "CONFIG", "SET", "maxclients", "10000") == "OK", 30, "the limit is raised")


def test_the_address_is_for_an_interface_that_no_node_has(cluster):
    cluster.pcs("resource", "update", "floating-ip", "nic=eth9")
    said = wait_for_status(cluster, "n1", "floating-ip is stopped.", "No interface there fits its `nic`", "pcs resource cleanup")
    assert "eth9" in type_it(cluster, "n1", said, "pcs resource config")
    cluster.pcs("resource", "update", "floating-ip", "nic=")
    type_it(cluster, "n1", said, "pcs resource cleanup")


def test_the_address_is_banned_from_all_nodes(cluster):
    for node in cluster.lab.nodes:
        cluster.pcs("resource", "ban", "floating-ip", node.name)
    said = wait_for_status(cluster, "n1", "floating-ip is stopped.", "Constraints keep floating-ip off", "delete cli-ban-floating-ip")
    type_it(cluster, "n1", said, "pcs constraint delete")
    cluster.wait_healthy()
    cluster.pcs("resource", "clear", "floating-ip")


def test_the_address_needs_what_a_colleague_has_switched_off(cluster):
    cluster.pcs("resource", "create", "shop", "ocf:pacemaker:Dummy", "--disabled")
    cluster.pcs(*"constraint order start shop then start floating-ip".split())
    said = wait_for_status(cluster, "n1", "By a constraint floating-ip needs shop, and that is switched off.")
    type_it(cluster, "n1", said, "pcs constraint delete")
    cluster.wait_healthy()
    cluster.pcs("resource", "delete", "shop")


def test_an_address_is_tied_to_the_role_as_a_guide_had_it(cluster):
    """That rule places only an address that is promoted, and none ever is."""
    address, replica = cluster.example.vip.removesuffix("100") + "121", cluster.replicas()[0]
    cluster.pcs("resource", "create", "vip", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24",
                "meta", "resource-stickiness=100")
    cluster.settle()
    if cluster.crm_mon().find(f".//resource[@id='vip']/node[@name='{replica}']") is None:
        cluster.pcs("resource", "move", "vip", replica)
    cluster.node("n1").run(["cibadmin", "--create", "--scope", "constraints", "--xml-text",
                            '<rsc_colocation id="guide" rsc="vip" rsc-role="Promoted" with-rsc="redis-clone" '
                            'with-rsc-role="Promoted" score="INFINITY"/>'])
    said = wait_for_status(cluster, "n1", f"{address} is on {replica}.", "No constraint makes vip follow the primary.")
    type_it(cluster, "n1", said, "pcs constraint colocation add")
    wait_for_status(cluster, "n1", f"Clients connect to {address}, now on {cluster.promoted()}.")
    cluster.pcs("resource", "delete", "vip", "--force")


def test_a_node_whose_health_is_red(cluster):
    replica = cluster.replicas()[0]
    cluster.pcs("property", "set", "node-health-strategy=migrate-on-red")
    cluster.node(replica).run("attrd_updater --name '#health-disk' --update red")
    said = wait_for_status(cluster, "n1", f"The health of {replica} is red")
    assert "#health-disk" in type_it(cluster, "n1", said, "cibadmin")
    cluster.node(replica).run("attrd_updater --name '#health-disk' --delete")
    cluster.wait_healthy()
    cluster.pcs("property", "set", "node-health-strategy=")


def test_shutdown_lock_keeps_the_address_for_a_node_that_was_stopped(cluster):
    primary, holder = cluster.wait_healthy(), cluster.replicas()[-1]
    cluster.move_vip_to(holder)
    cluster.pcs("property", "set", "shutdown-lock=true")
    cluster.node(holder).cluster_stop()
    said = wait_for_status(cluster, primary, "DOWN", f"shutdown-lock keeps floating-ip for {holder}")
    type_it(cluster, primary, said, "crm_resource --refresh")
    wait_for_status(cluster, primary, "Clients can write.")
    cluster.node(primary).run("pcs property set shutdown-lock=")
    cluster.node(holder).cluster_start()

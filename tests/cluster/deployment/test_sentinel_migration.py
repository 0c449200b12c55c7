# SPDX-License-Identifier: GPL-2.0-or-later
"""Migrates a Sentinel installation with two HAProxy hosts: in place and back, and by moving in to a new cluster.

Clients write throughout, always to the same address and without a password.
"""

import re
import time
from concurrent.futures import ThreadPoolExecutor

from cluster.helpers.example import WRITES, with_fencing
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import SETUP_DIR, run_setup
from cluster.helpers.standalone import HAPROXY_REDIS_FILE, MASTER, SERVER_UNITS, Standalone
from cluster.helpers.tutorial import CIB
from documents import blocks, commands, inline_command, sample_output
from lab import LabError
from lab.corosync import first_cib
from observer import Observer, Visits

GUIDE, RUNBOOK = "docs/migration.md", "docs/migration.md"
PRIORITIES = {"n1": "100", "n2": "150", "n3": "200"}
PERSISTENT_CLIENTS = 20


def deploy_after_failover(lab, directory):
    """Deploys an installation in which Sentinel has failed over from n1, and has rewritten every redis.conf."""
    site = Standalone(lab, directory, lab.servers, lab.proxies)
    site.deploy_standalone()
    for node in site.proxies:
        # The guide's prerequisites ask for this option.
        node.run(f"sed -i '/^ *bind /s/$/ transparent/' {HAPROXY_REDIS_FILE}")
        node.run("systemctl stop haproxy && systemctl start haproxy")
    site.speed_up_sentinels()
    site.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)
    site.wait(lambda: site.is_healthy("n2"), 90, "Sentinel has promoted n2")
    assert "replicaof" in site.node("n1").read("/etc/redis/redis.conf")
    site.node("n2").run(f"echo 'slaveof {site.host_of('n1')} 6379' >>/etc/redis/redis.conf")  # This is a stale line.
    return site


def blocks_of(title, document=GUIDE):
    return [block for heading, _, block in blocks(document) if heading == title]


def run_lines(node, lines, **options):
    return node.run("\n".join(["set -eu", *lines]), timeout=300, **options).stdout


def run_section(node, title):
    """Runs the commands under a heading of the guide on a node, and returns their output."""
    return run_lines(node, commands(GUIDE, title))


def run_section_on(nodes, title):
    for node in nodes:
        run_section(node, title)


def run_section_by_kind(site, title):
    """Runs the first block of a section on the servers, and the second on the proxies."""
    for nodes, block in zip((site.servers, site.proxies), blocks_of(title), strict=True):
        for node in nodes:
            run_lines(node, block)


def parse_priorities(output):
    """Returns the replica priorities that three Sentinels report. Raises LabError unless there are six."""
    numbers = [line for line in output.splitlines() if line.isdigit()]
    if len(numbers) != 6:
        raise LabError(f"expected six priorities: {numbers}")
    return set(numbers)


def wait_for_priorities(site, title, is_expected):
    """Repeats the last command of a section until the Sentinels report the expected priorities."""
    query = commands(GUIDE, title)[-1]
    site.wait(
        lambda: is_expected(parse_priorities(site.node("n1").run(query).stdout)),
        30,
        f"Sentinel has seen the priorities: {title}",
    )


def prepare(site, enter_maintenance):
    """Runs steps 1 to 5. The cluster of step 2 already exists, and may be in maintenance mode."""
    n1 = site.node("n1")
    assert run_section(n1, "1. Verify the current state").count("OK 3 usable Sentinels") == 3
    run_section_by_kind(site, "3. Disable restarts by systemd")
    assert n1.output(["systemctl", "is-active", *SERVER_UNITS]).split() == ["active"] * 2
    assert site.node("n4").output("systemctl is-active haproxy") == "active"
    if enter_maintenance:
        run_section(n1, "4. Enter maintenance mode")
    run_section(n1, "5. Disable Sentinel failover")
    wait_for_priorities(site, "5. Disable Sentinel failover", lambda seen: seen == {"0"})
    assert "NOGOODSLAVE" in site.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)


def migrate(site):
    """Runs steps 1 to 8."""
    n1, script = site.node("n1"), f"{SETUP_DIR}/redis.sh"
    prepare(site, True)
    (setup, *edits), load, (status_command,) = blocks_of("6. Create the resources")
    setup = setup.replace("192.0.2.10", site.example.vip).replace("p1", "n4").replace("p2", "n5")
    run_lines(n1, [f"mkdir {SETUP_DIR}", f"cd {SETUP_DIR}", setup, *edits])
    n1.write(script, with_fencing(n1.read(script), "cluster.pcs.sh", ["n4", "n5"]))
    run_lines(n1, [f"cd {SETUP_DIR}", *load])
    finish_migration(site, status_command, "n2")


def replace_haproxy(site):
    """Runs step 8. The guide's p1 is the proxy that has the virtual IP."""
    *steps, _ = blocks_of("8. Hand over HAProxy and the virtual IP")
    vip_node = site.vip_node()
    (idle,) = {node.name for node in site.proxies} - {vip_node}
    endpoint = site.example.vip, WRITES
    with Visits(site.lab.client, endpoint, endpoint, site.example.password_file, guests=PERSISTENT_CLIENTS) as clients:
        clients.wait_served()
        for name, step in zip((idle, idle, vip_node), steps, strict=True):
            run_lines(site.node(name), [line.replace("p1", vip_node) for line in step])
            clients.wait_served()
        counts = clients.finish()["guests"]
    # Each client reconnects once, and none hangs or misses the reply to a command that Redis has executed.
    assert counts["cut"] <= PERSISTENT_CLIENTS and not {"silence", "lost"} & set(counts), counts
    assert site.vip_node() != vip_node


def wait_adopted(site, status_command, primary):
    """Repeats the status command of step 6 until Redis is adopted, and the other two clones are not running yet."""

    def is_adopted():
        output = site.node("n1").run(status_command).stdout
        assert site.failures() == [], output
        return (
            f"Promoted {primary} (unmanaged)" in output
            and output.count("Unpromoted n") == 2
            and output.count("Stopped: [ n1 n2 n3 n4 n5 ]") == 2
            and sorted(site.attributes("redis-status").values()) == ["primary", "replica", "replica"]
            and site.attributes("master-redis")[primary] == "1000"
        )

    site.wait(is_adopted, 60, "Pacemaker and redis-watch have adopted all servers")


def finish_migration(site, status_command, primary):
    """Runs the status command of step 6, and steps 7 and 8."""
    n1 = site.node("n1")
    wait_adopted(site, status_command, primary)
    run_section(n1, "7. Leave maintenance mode")
    replace_haproxy(site)
    verification = blocks_of("8. Hand over HAProxy and the virtual IP")[-1]
    site.wait(
        lambda: run_lines(n1, verification).count("OK 3 usable Sentinels") == 3,
        60,
        "the status is OK, and the cluster's Sentinels have discovered each other",
    )
    site.wait_healthy()
    assert site.failures() == []


def migrate_again(site):
    """Runs steps 1, 3, 5 and 17, and continues at the end of step 6. Sentinel has promoted n1 in the meantime."""
    prepare(site, enter_maintenance=False)
    with ThreadPoolExecutor(5) as pool:
        list(pool.map(lambda node: run_section(node, "17. Start the cluster"), site.lab.nodes))
    site.lab.wait_online()
    finish_migration(site, commands(GUIDE, "6. Create the resources")[-1], "n1")


def roll_back(site):
    """Runs steps 9 to 16."""
    n1 = site.node("n1")
    run_section(n1, "9. Enter maintenance mode again")
    run_section_on(site.lab.nodes, "10. Stop the helper daemons")
    run_section_on(site.servers, "11. Restore the server settings")
    wait_for_priorities(
        site, "12. Wait for Sentinel to see the priorities", lambda seen: seen <= set(PRIORITIES.values())
    )
    run_section_on(site.lab.nodes, "13. Stop the cluster")
    run_section_by_kind(site, "14. Return the services to systemd")
    for node in site.servers:
        run_section(node, "15. Start your own Sentinels")
        status_command = commands(GUIDE, "15. Start your own Sentinels")[-1]
        site.wait(
            lambda node=node: node.output(status_command).split() == [site.host_of("n3"), "6379"],
            30,
            f"the Sentinel of {node.name} announces the primary",
        )
    site.wait(
        lambda: run_section(n1, "16. Verify the standalone installation").count("OK 3 usable Sentinels") == 3,
        60,
        "the standalone Sentinels have discovered each other",
    )


def sentinel_log_lines(site, text):
    return [
        line
        for node in site.servers
        for line in node.output(["cat", "/var/log/redis/redis-sentinel.log"]).splitlines()
        if text in line
    ]


def server_identities(site):
    """Returns the PID and run ID of each Redis server, which a migration must not change."""
    return {name: identity["redis"] for name, identity in site.identities().items()}


def configured_primaries(site, name):
    """Returns the hosts that redis.conf would make a server replicate from after a reboot."""
    directives = [line.split() for line in site.node(name).read("/etc/redis/redis.conf").splitlines()]
    return [line[1] for line in directives if line[:1] in (["replicaof"], ["slaveof"])]


def verify_moves(site):
    """Moves the primary to n3, after the attempts that the guide to switchovers says do not work."""
    move = inline_command("docs/runbooks/operations.md", "pcs resource move redis-clone n3 --promoted")
    assert site.node("n1").run(move.replace(" n3", ""), check=False, timeout=90).returncode == 1
    refusal = site.node("n4").run("redis-ha switchover n3", check=False)
    assert refusal.returncode == 1 and re.search("on a server|node that runs Redis", refusal.stderr), refusal
    assert site.move_primary_to("n3") == "n3"


def verify_migration_and_rollback(site):
    before, promotions = server_identities(site), sentinel_log_lines(site, "+promoted-slave")
    with site.observer() as observer:
        observer.wait_writes_after(0, 30)
        migrate(site)
        observer.wait_writes_after(time.monotonic(), 30)
        assert server_identities(site) == before, "the servers were adopted without a restart"

        verify_moves(site)
        observer.wait_writes_after(time.monotonic(), 30)

        roll_back(site)
        assert server_identities(site) == before
        site.wait(lambda: site.is_healthy("n3"), 60, "the standalone installation is healthy")
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert sentinel_log_lines(site, "+promoted-slave") == promotions, "Sentinel has promoted no server"
    assert {name: configured_primaries(site, name) for name in PRIORITIES} == {
        "n1": [site.host_of("n3")],
        "n2": [site.host_of("n3")],
        "n3": [],
    }

    site.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)
    site.wait(lambda: site.is_healthy("n1"), 90, "Sentinel has promoted the replica with the lowest priority value")
    with site.observer() as observer:
        observer.wait_writes_after(0, 30)
        migrate_again(site)
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert server_identities(site) == before
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


def verify_adopted_services_are_managed(site):
    """The resource's parameters apply to Sentinel, and the agents restart what systemd had started."""
    identity, old = site.sentinel_command("n1", "SENTINEL", "MYID"), site.wait_healthy()
    site.node("n1").run("redis-ha prepare-reload sentinel", timeout=90)
    site.node("n1").run(inline_command(GUIDE, "crm_resource -r sentinel -p down_after -v 1000"))
    site.wait(
        lambda: {site.sentinel_master(name)["down-after-milliseconds"] for name in PRIORITIES} == {"1000"},
        30,
        "every Sentinel has the new value",
    )

    with site.observer() as observer:
        observer.wait_writes_after(0, 30)
        site.kill_redis(old)
        site.wait_promoted_elsewhere(old)
        observer.wait_writes_after(time.monotonic(), 30)
        site.signal("n1", "redis-sentinel")
        site.wait(
            lambda: site.sentinel_master("n1")["num-other-sentinels"] == "2"
            and site.sentinel_command("n1", "SENTINEL", "MYID") == identity,
            60,
            "the agent has restarted Sentinel with the same ID and peers",
        )
        before = set(site.processes("n4", "haproxy"))
        site.signal("n4", "haproxy")
        site.wait(
            lambda: not before & {*site.processes("n4", "haproxy")} and site.accepts_write_via("n4"),
            60,
            "a new HAProxy runs with both configuration files and the environment variable",
        )
        site.wait_healthy()
        observer.wait_writes_after(time.monotonic(), 60)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    for name, unit in ((old, "redis-server"), ("n1", "redis-sentinel")):
        assert site.node(name).run(["systemctl", "is-active", unit], check=False).stdout != "active\n"
        site.wait(lambda name=name, unit=unit: len(site.processes(name, unit)) == 1, 30, f"{unit} runs on {name}")


def test_migration_rollback_and_second_migration_while_clients_write(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "in-place", proxies=2) as lab:
        site = deploy_after_failover(lab, tmp_path)
        verify_migration_and_rollback(site)
        verify_adopted_services_are_managed(site)
        # `redis-ha check` suggests this, because the operator's haproxy.cfg has its own backends.
        steps = site.node("n4").run(f"mkdir {SETUP_DIR} && cd {SETUP_DIR} && redis-ha setup --haproxy").stderr
        assert "On this node, run: sh files/install.sh" in steps, steps


def start_cluster(nodes):
    """Starts a cluster of the first three nodes of a bare lab."""
    conf = "/etc/corosync/corosync.conf"
    for node in nodes:
        node.write(conf, re.sub(r" *node \{\s*name: n[4-9][^}]*\}\n", "", node.read(conf)))
        node.write(CIB, first_cib(), 0o600, "hacluster:haclient")
        node.run("systemctl start pacemaker")
    nodes[0].lab.wait_online([node.name for node in nodes])


def test_clients_of_the_old_haproxy_move_in_to_a_new_cluster(pytestconfig, tmp_path, report_figure):
    with new_lab(pytestconfig, "move-in", nodes=8, bare=True, systemd=True) as lab:
        new, n1 = lab.nodes[:3], lab.node("n1")
        site = Standalone(lab, tmp_path, lab.nodes[3:6], lab.nodes[6:])
        site.deploy_standalone()
        start_cluster(new)
        vip = run_setup(lab, *commands(RUNBOOK, "Before you begin"), reuses_result=True, nodes=new).address
        lab.wait(lambda: n1.run("redis-ha"), 90, "the new cluster is OK")

        def run(node, lines, answer=""):
            return run_lines(node, [line.replace("198.51.100.11", site.host_of("n4")) for line in lines], input=answer)

        servers = {node.name: (node.address, 6379) for node in (*site.servers, *new)}
        (server_line,) = sample_output(RUNBOOK, "Add the cluster to your HAProxy")
        stop_sentinel, take_over = blocks_of("Take over", RUNBOOK)
        assert "STANDBY" in run(n1, commands(RUNBOOK, "Follow the old server"), "follow\nfollow\n")
        with Observer(lab.client, (site.example.vip, WRITES), servers, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            for node in site.proxies:
                node.run(f"cat >>{HAPROXY_REDIS_FILE}", input=server_line.replace("192.0.2.10", vip))
                run(node, commands(RUNBOOK, "Add the cluster to your HAProxy"))
            for node in site.servers:
                run(node, stop_sentinel)
            observer.wait_writes_after(time.monotonic(), 30)
            run(n1, take_over, "take-over\n")
            observer.wait_writes_after(time.monotonic(), 30)
            for node in site.servers:
                node.run("systemctl disable --now redis-server")
            n1.run("redis-ha switchover", timeout=90)
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        report_figure(f"moving in behind the old HAProxy: {verdict.longest_gap('plain'):.2f} s without writes")
        assert (verdict.lost_acknowledged, verdict.lost_confirmed, verdict.two_at_once) == ([], [], [])

# SPDX-License-Identifier: GPL-2.0-or-later
"""Migrates a Sentinel installation to Pacemaker and back, as docs/how-to/migrate-from-sentinel.md describes.

At the start, Debian's units run Redis, Sentinel and HAProxy on each node, the virtual IP is assigned
manually, and Pacemaker has no resources. Clients write throughout.
"""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.helpers.example import NODE_COPY, WRITES
from cluster.helpers.standalone import MASTER, SERVICES, Standalone
from documents import commands, inline_command
from lab import LabError
from observer import Visits

GUIDE = "docs/how-to/migrate-from-sentinel.md"
SCRIPT = "cluster.pcs.sh"
SHELL_SETUP = "Prepare the shell"
PRIORITIES = {"n1": "100", "n2": "150", "n3": "200"}
PERSISTENT_CLIENTS = 20


@pytest.fixture(scope="module")
def site(bare_cluster):
    return deploy_after_failover(bare_cluster)


def deploy_after_failover(bare):
    """Deploys an installation in which Sentinel has failed over from n1, and has rewritten every redis.conf."""
    site = Standalone(bare.lab, bare.example)
    site.deploy_standalone()
    for node in site.lab.nodes:
        node.write("/etc/redis-ha/auth", f"password {site.example.password}\n", 0o600)
        # The guide's prerequisites ask for this option.
        node.run("sed -i '/^ *bind /s/$/ transparent/' /etc/haproxy/conf.d/redis.cfg")
        node.run("systemctl stop haproxy && systemctl start haproxy")
    site.speed_up_sentinels()
    site.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)
    site.wait(lambda: site.is_healthy("n2"), 90, "Sentinel has promoted n2")
    assert "replicaof" in site.node("n1").read("/etc/redis/redis.conf")
    site.node("n2").run(f"echo 'slaveof {site.host_of('n1')} 6379' >>/etc/redis/redis.conf")  # This is a stale line.
    return site


def run_section(node, title, guide=GUIDE):
    """Runs the commands under a heading of the guide on a node, and returns their output."""
    lines = ["set -eu", *commands(guide, SHELL_SETUP), *commands(guide, title)]
    return node.run("\n".join(lines), timeout=300).stdout


def run_section_everywhere(site, title, guide=GUIDE):
    for node in site.lab.nodes:
        run_section(node, title, guide)


def parse_priorities(output):
    """Returns the replica priorities that three Sentinels report. Raises LabError unless there are six."""
    numbers = [line for line in output.splitlines() if line.isdigit()]
    if len(numbers) != 6:
        raise LabError(f"expected six priorities: {numbers}")
    return set(numbers)


def wait_for_priorities(site, title, is_expected):
    """Repeats the last command of a section until the Sentinels report the expected priorities."""
    query = commands(GUIDE, title)[-1:]
    lines = "\n".join([*commands(GUIDE, SHELL_SETUP), *query])
    site.wait(
        lambda: is_expected(parse_priorities(site.node("n1").run(lines).stdout)),
        30,
        f"Sentinel has seen the priorities: {title}",
    )


def prepare(site, enter_maintenance, guide=GUIDE):
    """Runs steps 1 to 5. The cluster of step 2 already exists, and may be in maintenance mode."""
    n1 = site.node("n1")
    assert run_section(n1, "1. Verify the current state", guide).count("OK 3 usable Sentinels") == 3
    run_section_everywhere(site, "3. Disable restarts by systemd", guide)
    assert n1.output(["systemctl", "is-active", *SERVICES]).split() == ["active"] * 3
    if enter_maintenance:
        run_section(n1, "4. Enter maintenance mode", guide)
    run_section(n1, "5. Disable Sentinel failover", guide)
    wait_for_priorities(site, "5. Disable Sentinel failover", lambda seen: seen == {"0"})
    assert "NOGOODSLAVE" in site.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)


def create_resources(site, guide=GUIDE):
    """Runs steps 1 to 6, except for the final status command, which it returns."""
    n1 = site.node("n1")
    prepare(site, True, guide)
    *lines, status_command = commands(guide, "6. Create the resources")
    n1.write(f"{NODE_COPY}/{SCRIPT}", site.example.text(SCRIPT))
    n1.run("\n".join(["set -eu", f"cd {NODE_COPY}", *lines]), timeout=900)
    return status_command


def migrate(site):
    """Runs steps 1 to 8."""
    finish_migration(site, create_resources(site), "n2")


def replace_haproxy(site):
    """Runs step 8, adapted to the node that has the virtual IP."""
    stop_command, *lines = commands(GUIDE, "8. Hand over HAProxy and the virtual IP")
    vip_node, second = site.vip_node(), lines.index(stop_command)
    for node in site.lab.nodes:
        if node.name != vip_node:
            node.run(stop_command)
    endpoint = site.example.vip, WRITES
    with Visits(site.lab.client, endpoint, endpoint, site.example.password_file, guests=PERSISTENT_CLIENTS) as clients:
        clients.wait_served()
        for name, step in (("n1", lines[:second]), (vip_node, [stop_command]), ("n1", lines[second + 1 :])):
            script = "\n".join(["set -eu", *commands(GUIDE, SHELL_SETUP), *step])
            site.node(name).run(script.replace("haproxy-clone n1", f"haproxy-clone {vip_node}"), timeout=300)
            clients.wait_served()
        counts = clients.finish()["guests"]
    # Each client reconnects once, and none hangs or misses the reply to a command that Redis has executed.
    assert counts["cut"] <= PERSISTENT_CLIENTS and not {"silence", "lost"} & set(counts), counts
    assert site.vip_node() != vip_node


def wait_adopted(site, status_command, primary, stopped):
    """Repeats the status command of step 6 until Redis is adopted, and `stopped` clones are not running yet."""

    def is_adopted():
        output = site.node("n1").run(status_command).stdout
        assert site.failures() == [], output
        return (
            f"Promoted {primary} (unmanaged)" in output
            and output.count("Unpromoted n") == 2
            and output.count("Stopped: [") == stopped
            and sorted(site.attributes("redis-status").values()) == ["primary", "replica", "replica"]
            and site.attributes("master-redis")[primary] == "1000"
        )

    site.wait(is_adopted, 60, "Pacemaker and redis-watch have adopted all servers")


def finish_migration(site, status_command, primary):
    """Runs the status command of step 6, and steps 7 and 8."""
    n1 = site.node("n1")
    wait_adopted(site, status_command, primary, stopped=2)
    run_section(n1, "7. Leave maintenance mode")
    replace_haproxy(site)
    query = commands(GUIDE, "8. Hand over HAProxy and the virtual IP")[-1]
    script = "\n".join([*commands(GUIDE, SHELL_SETUP), query])
    site.wait(
        lambda: n1.run(script).stdout.count("OK 3 usable Sentinels") == 3,
        60,
        "the cluster's Sentinels have discovered each other",
    )
    site.wait_healthy()
    assert site.failures() == []


def migrate_again(site):
    """Runs steps 1, 3, 5 and 17, and continues at the end of step 6. Sentinel has promoted n1 in the meantime."""
    prepare(site, enter_maintenance=False)
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda node: run_section(node, "17. Start the cluster"), site.lab.nodes))
    site.lab.wait_online()
    finish_migration(site, commands(GUIDE, "6. Create the resources")[-1], "n1")


def roll_back(site):
    """Runs steps 9 to 16."""
    n1 = site.node("n1")
    run_section(n1, "9. Enter maintenance mode again")
    run_section_everywhere(site, "10. Stop the helper daemons")
    run_section_everywhere(site, "11. Restore the server settings")
    wait_for_priorities(
        site, "12. Wait for Sentinel to see the priorities", lambda seen: seen <= set(PRIORITIES.values())
    )
    run_section_everywhere(site, "13. Stop the cluster")
    run_section_everywhere(site, "14. Return the services to systemd")
    for node in site.lab.nodes:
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
        for node in site.lab.nodes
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


def verify_migration_and_rollback(site):
    before, promotions = server_identities(site), sentinel_log_lines(site, "+promoted-slave")
    with site.observer() as observer:
        observer.wait_writes_after(0, 30)
        migrate(site)
        observer.wait_writes_after(time.monotonic(), 30)
        assert server_identities(site) == before, "the servers were adopted without a restart"

        assert site.move_primary_to("n3") == "n3"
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
    site.node("n1").run(inline_command(GUIDE, "pcs resource update sentinel down_after=1000"))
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
        before = set(site.processes("n1", "haproxy"))
        site.signal("n1", "haproxy")
        site.wait(
            lambda: not before & {*site.processes("n1", "haproxy")} and site.accepts_write_via("n1"),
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


def test_migration_rollback_and_second_migration_while_clients_write(site):
    verify_migration_and_rollback(site)
    verify_adopted_services_are_managed(site)

# SPDX-License-Identifier: GPL-2.0-or-later
"""The role restarts updated programs and schedules backups, on nodes that were booted with systemd."""

import re
from types import SimpleNamespace

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.harness import Cluster
from cluster.helpers.playbook import PASSWORD
from cluster.helpers.standby import PlainServer
from cluster.helpers.updates import DAEMONS, LIBCRYPTO, outdated_processes, replace
from cluster.helpers.users import ADMIN_CLI
from documents import commands

BACKUP_GUIDE = "docs/runbooks/recovery.md"
TIMER, SERVICE = "redis-ha-backup.timer", "redis-ha-backup.service"


class RoleCluster(Cluster):
    writes_port, reads_port = REDIS, None


@pytest.fixture
def machines(role_clusters):
    return role_clusters.get("fast", lambda machines: machines.playbook.use_debian_defaults(), machines=3)


@pytest.fixture
def playbook(machines):
    return machines.playbook


@pytest.fixture
def cluster(playbook):
    password_file = playbook.lab.state_dir.path / "password"
    password_file.write_text(PASSWORD)
    return RoleCluster(playbook.lab, SimpleNamespace(vip=playbook.vip, password=PASSWORD, password_file=password_file))


def timer_state(node):
    return node.run(f"systemctl is-enabled {TIMER}; systemctl is-active {TIMER}", check=False).stdout.split()


def backups(node, directory):
    return [name for name in node.run(["ls", directory], check=False).stdout.split() if name.endswith(".rdb")]


def assert_unsaved_users_prevent_restarts(playbook):
    """Changed settings would restart the servers first, and updated programs afterwards."""
    playbook.on_all(f"{ADMIN_CLI} ACL SETUSER app on nopass")
    playbook.run(failure="users-not-saved", redis_ha_settings=["hz 20"])
    playbook.run(failure="users-not-saved")
    playbook.on_all(f"{ADMIN_CLI} ACL DELUSER app")


def test_updated_programs_are_restarted_one_node_at_a_time(playbook, cluster, report_figure):
    """This test comes first, so the counters are those of a new cluster."""
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        primary, nodes = cluster.promoted(), cluster.lab.nodes
        for node in nodes:
            replace(node, f"{LIBCRYPTO} {DAEMONS}")
        before = cluster.server_processes()
        assert_unsaved_users_prevent_restarts(playbook)
        assert playbook.preview() == 1
        assert all(f"{node.name} haproxy" in playbook.output for node in nodes)
        assert cluster.server_processes() == before

        # An earlier run was killed while a Sentinel or HAProxy was stopped, and has left its constraint.
        first = cluster.replicas()[0]
        banned = "cibadmin -Q --xpath \"//rsc_location[@id='redis-restart'][@rsc!='redis-clone']\""
        playbook.first.run(
            f"redis-ha restart --updated {first} & until {banned}; do kill -0 $! || exit; done; kill -KILL $!",
            timeout=300,
        )
        assert primary == cluster.promoted()
        restarted = cluster.run_id(first)

        assert playbook.run() > 0
        assert not any(map(outdated_processes, nodes))
        assert cluster.run_id(first) == restarted
        assert "restart" not in cluster.configuration()["constraints"]
        counters = re.findall(
            r"^redis_ha_(failovers|switchovers)_total\S+ (\d+)", playbook.first.output("redis-ha metrics"), re.M
        )
        assert counters == [("failovers", "0"), ("switchovers", "1")]
        verdict = observer.finish()
        assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
        report_figure(f"longest write gap during the restarts: {verdict.longest_gap('plain'):.2f} s")
        assert playbook.run() == 0


def test_backups_are_scheduled_and_survive_the_loss_of_a_node(machines, playbook, cluster):
    nodes, first, directory = cluster.lab.nodes, playbook.first, "/var/backups/of the shop"
    assert [timer_state(node) for node in nodes] == [["disabled", "inactive"]] * 3
    verified = first.run(["systemd-analyze", "verify", TIMER, SERVICE, "--man=no"])
    assert "redis-ha" not in verified.stdout + verified.stderr
    first.run("\n".join(commands(BACKUP_GUIDE, "Schedule backups")))
    assert timer_state(first) == ["enabled", "active"]
    first.run(
        f"systemctl start {SERVICE} || {{ journalctl -u {SERVICE} | tail -5 | tr '\\n' ' ' >&2; false; }}",
        timeout=120,
    )
    assert len(backups(first, "/var/backups/redis")) == 1

    playbook.variables.update(
        redis_ha_backup_schedule="*:*:0/20", redis_ha_backup_directory=directory, redis_ha_backup_keep=1
    )
    assert playbook.preview() > 0
    assert timer_state(nodes[1]) == ["disabled", "inactive"]
    assert playbook.run() > 0
    assert playbook.run() == 0
    cluster.wait(lambda: all(backups(node, directory) for node in nodes), 180, "every node has a backup")

    lost = cluster.node(cluster.promoted())
    others = [node for node in nodes if node != lost]
    lost.power_off()
    cluster.wait_promoted_elsewhere(lost.name, 90)
    machines.wait_fenced(lost.name)  # A fence device that acted later would leave the node off.
    for node in others:
        old = set(backups(node, directory))
        cluster.wait(
            lambda: len(names := backups(node, directory)) == 1 and not old & set(names),
            180,
            f"a new backup has replaced the old one on {node.name}",
        )
        assert "\nredis_ha_last_backup_time_seconds{" in node.output("redis-ha metrics")
    lost.power_on()
    lost.wait_booted()
    cluster.wait(lambda: first.output("redis-ha"), 180, "the cluster is OK")
    assert timer_state(lost) == ["enabled", "active"]

    del playbook.variables["redis_ha_backup_schedule"]
    assert playbook.run() == len(nodes)
    assert [timer_state(node) for node in nodes] == [["disabled", "inactive"]] * 3
    assert all(backups(node, directory) for node in nodes)


def test_a_standby_stays_one(role_clusters, playbook, cluster, tmp_path):
    with PlainServer(cluster.lab, tmp_path, password=PASSWORD) as upstream:
        playbook.first.run(f"redis-ha follow {upstream.address} --yes", timeout=120)
        assert playbook.run() == 0
        assert playbook.run(redis_ha_settings=["hz 20"]) > 0
        assert playbook.first.output("redis-ha").startswith("STANDBY")
    role_clusters.close()

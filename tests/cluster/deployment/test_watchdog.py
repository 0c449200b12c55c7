# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows the guide's steps for sbd. A lab has no watchdog, so sbd writes to /dev/null, and never resets a node."""

from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN
from cluster.helpers.setup_steps import run_setup
from cluster.helpers.tutorial import run_documented
from documents import commands
from valkey import named

# sbd must neither reset the host or a node, nor take the CPUs with real-time priority.
CONFINE = """set -e
[ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger
mkdir /etc/systemd/system/sbd.service.d
printf '[Service]\\nRestrictRealtime=yes\\nInaccessiblePaths=-/proc/sysrq-trigger\\n' >/etc/systemd/system/sbd.service.d/lab.conf
echo 'CapabilityBoundingSet=~CAP_SYS_BOOT' >>/etc/systemd/system/sbd.service.d/lab.conf
systemctl daemon-reload"""
WITHOUT_WATCHDOG = "sbd enable watchdog=/dev/null --no-watchdog-validation SBD_MOVE_TO_ROOT_CGROUP=no --force"


def test_fencing_and_a_shutdown_with_only_a_watchdog(pytestconfig):
    with new_lab(pytestconfig, "watchdog", token=TOKEN, systemd=True) as lab:
        first = lab.node("n1")
        for node in lab.nodes:
            node.run(f"{CONFINE}; echo PCSD_WORKER_COUNT=2 >>/etc/default/pcsd; systemctl start pcsd", timeout=120)
            run_documented(node, "passwd hacluster")
        run_documented(first, "pcs host auth -u hacluster n1 n2 n3")
        for command in commands("docs/setup.md", "Fence with a watchdog"):
            run_documented(first, command.replace("sbd enable", WITHOUT_WATCHDOG))
        assert all(node.output("systemctl is-active sbd") == "active" for node in lab.nodes)

        assert "DEVICE" not in run_setup(lab, "redis-ha setup --address 192.0.2.10/24 >redis.sh").output
        old = lab.wait(lambda: (status := report(lab, "n1"))["state"] == "ok" and status["primary"], 90, "it is OK")
        assert "0 errors" in first.run("redis-ha check", check=False).stdout
        lab.node(old).power_off()
        other = lab.nodes_on()[0].name
        lab.wait(lambda: report(lab, other)["primary"] not in (None, old), 90, "another server is promoted")

        # The last node is reset soon after it loses quorum, so the shutdown must have saved by then.
        disable, stop, _ = commands("docs/runbooks/operations.md", "Shut down the whole cluster")
        run_documented(lab.node(other), disable)
        for node in lab.nodes_on():
            assert "DB saved on disk" in node.output(named("tail /var/log/redis/redis-server.log"))
            assert node.run(named("pidof redis-server"), check=False).returncode == 1
            assert node.output("systemctl is-active sbd") == "active"
        for node in lab.nodes_on():
            node.run(f"{stop} --force", timeout=180)  # With one node gone, the first stop loses quorum.
            assert node.run("pidof pacemakerd corosync", check=False).returncode == 1

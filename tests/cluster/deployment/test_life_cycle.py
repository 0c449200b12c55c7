# SPDX-License-Identifier: GPL-2.0-or-later
"""The playbook alone runs a durable cluster with TLS for its whole life, on machines with systemd and fencing.

Each test continues with the cluster that the previous one has left, which has three servers again.
test_ansible_nodes.py grows a cluster to five servers, without TLS.
"""

import time
from contextlib import contextmanager

import pytest

from certificates import Authority, renewal
from cluster.helpers.package import with_higher_version
from cluster.helpers.role_cluster import NEW_NAMES
from cluster.helpers.updates import DAEMONS, LIBCRYPTO, outdated_processes, replace


def prepare(machines):
    directory = machines.playbook.directory / "tls"
    directory.mkdir()
    chain, key = renewal(Authority(directory))
    (directory / "redis.crt").write_text(chain)
    (directory / "redis.crt.key").write_text(key)
    machines.variables.update(redis_ha_tls_dir="tls", redis_ha_backup_schedule="daily")
    machines.certificates = directory


@pytest.fixture
def machines(role_clusters):
    return role_clusters.get("durable", prepare)


@contextmanager
def stage(machines, report_figure, name):
    """Runs writers during a stage. What was written in earlier stages must survive it too."""
    begun, earlier = time.monotonic(), machines.observer_keys()
    with machines.writers() as observer:
        yield
    gap = max((event["gap"] for event in observer.events if event.get("up") and event["t"] > begun), default=0)
    report_figure(f"{name}: {time.monotonic() - begun:.0f} s, longest write gap after an error {gap:.2f} s")
    present = machines.observer_keys()
    assert earlier <= present and len(present - earlier) >= observer.verdict.acknowledged


def test_a_dead_primary_is_replaced(machines, report_figure):
    with stage(machines, report_figure, "a dead primary is replaced"):
        machines.kill(dead := machines.primary())
        machines.hosts[next(NEW_NAMES)] = machines.spare()
        machines.remove(dead)
        machines.apply()


def test_a_running_primary_is_replaced(machines, report_figure):
    with stage(machines, report_figure, "a running primary is replaced"):
        machines.hosts[next(NEW_NAMES)] = machines.spare()
        machines.remove(machines.primary())
        machines.apply()


def test_the_password_is_changed(machines, report_figure):
    old = machines.variables["redis_ha_password"]
    with stage(machines, report_figure, "a password is added"):
        machines.variables.update(redis_ha_password=f"{old}-new", redis_ha_old_password=old)
        machines.apply()
    with stage(machines, report_figure, "the old password is removed"):
        del machines.variables["redis_ha_old_password"]
        machines.apply()
    for host in (machines.playbook.vip, *(machine.address for machine in machines.hosts.values())):
        assert "NOAUTH" in machines.redis("PING", host, old)


def test_the_packages_are_updated(machines, package, report_figure):
    """The lab has no mirror, so the files of Debian's packages are replaced as an update would."""
    with stage(machines, report_figure, "the packages are updated"):
        for machine in machines.hosts.values():
            replace(machine, f"{LIBCRYPTO} {DAEMONS}")
        machines.variables["redis_ha_package_file"] = str(with_higher_version(package, machines.home))
        machines.apply()
        for machine in machines.hosts.values():
            assert machine.output(["dpkg-query", "-W", "-f", "${Version}", "redis-ha-agents"]).startswith("1:")
            assert not outdated_processes(machine)
        assert machines.run() == 0

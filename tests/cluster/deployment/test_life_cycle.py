# SPDX-License-Identifier: GPL-2.0-or-later
"""The playbook alone runs a durable cluster with TLS for its whole life, on machines with systemd and fencing.

n1 n2 n3  ->  the primary dies, and n4 replaces it  ->  n5 and n6 join  ->  the primary and another leave
          ->  a new password  ->  new packages
"""

import time

import pytest

from certificates import Authority, renewal
from cluster.helpers.package import with_higher_version
from cluster.helpers.playbook import PASSWORD, SECRET
from cluster.helpers.role_cluster import role_cluster
from cluster.helpers.tls import FILES, TLS_DIR
from cluster.helpers.updates import DAEMONS, LIBCRYPTO, outdated_processes, replace

NEW_PASSWORD = f"{SECRET}-new"


@pytest.fixture
def machines(pytestconfig, tmp_path, package):
    with role_cluster(pytestconfig, tmp_path, package, "durable", machines=6) as cluster:
        yield cluster


def create(machines):
    directory = machines.playbook.directory / "tls"
    directory.mkdir()
    chain, key = renewal(Authority(directory))
    (directory / "redis.crt").write_text(chain)
    (directory / "redis.crt.key").write_text(key)
    machines.variables.update(redis_ha_tls_dir="tls", redis_ha_backup_schedule="daily")
    machines.certificates = directory
    machines.apply()


def replace_dead_primary(machines):
    machines.kill(dead := machines.primary())
    machines.remove(dead)
    machines.hosts["n4"] = machines.lab.node("n4")
    machines.apply()


def grow_to_five(machines):
    machines.hosts.update(n5=machines.lab.node("n5"), n6=machines.lab.node("n6"))
    machines.apply()


def shrink_to_three(machines):
    machines.remove(machines.primary())
    machines.remove(next(iter(machines.hosts)))
    machines.apply()


def add_password(machines):
    machines.variables.update(redis_ha_password=NEW_PASSWORD, redis_ha_old_password=PASSWORD)
    machines.apply()


def remove_old_password(machines):
    del machines.variables["redis_ha_old_password"]
    machines.apply()
    for host in (machines.playbook.vip, *(machine.address for machine in machines.hosts.values())):
        assert "NOAUTH" in redis(machines, "PING", host, PASSWORD)


def update_packages(machines, package):
    """The lab has no mirror, so the files of Debian's packages are replaced as an update would."""
    for machine in machines.hosts.values():
        replace(machine, f"{LIBCRYPTO} {DAEMONS}")
    machines.variables["redis_ha_package_file"] = str(with_higher_version(package, machines.home))
    machines.apply()
    for machine in machines.hosts.values():
        assert machine.output(["dpkg-query", "-W", "-f", "${Version}", "redis-ha-agents"]).startswith("1:")
        assert not outdated_processes(machine)


def redis(machines, command, host=None, password=None):
    files = " ".join(f"{option} {TLS_DIR}/{name}" for option, name in zip(("--cacert", "--cert", "--key"), FILES))
    return machines.member().output(
        f"redis-cli --tls {files} -h {host or machines.playbook.vip} {command}",
        env={"REDISCLI_AUTH": password or machines.variables["redis_ha_password"]},
    )


def test_life_cycle(machines, package, report_figure):
    def run_stage(stage, observer, *arguments):
        begun = time.monotonic()
        stage(machines, *arguments)
        observer.wait_writes_after(time.monotonic(), 60)
        gap = max((event["gap"] for event in observer.events if event.get("up") and event["t"] > begun), default=0)
        report_figure(
            f"{stage.__name__}: {time.monotonic() - begun:.0f} s, longest write gap after an error {gap:.2f} s"
        )

    create(machines)
    with machines.writers() as old_clients:
        for stage in (replace_dead_primary, grow_to_five, shrink_to_three, add_password):
            run_stage(stage, old_clients)
    # The old clients have read their writes back, which they cannot do again without their password.
    old_keys = set(redis(machines, "--scan --pattern 'observer:*'").split())
    with machines.writers() as new_clients:
        run_stage(remove_old_password, new_clients)
        run_stage(update_packages, new_clients, package)
        assert machines.run() == 0
    assert len(old_keys) >= old_clients.verdict.acknowledged
    assert old_keys <= set(redis(machines, "--scan --pattern 'observer:*'").split())
    report_figure(
        f"{old_clients.verdict.acknowledged + new_clients.verdict.acknowledged} acknowledged writes, none lost"
    )

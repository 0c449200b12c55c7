# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster whose nodes are changed only by editing the inventory and running the playbook.

Its machines boot with systemd, and have neither pcsd nor name resolution. A machine is a node of the
lab, and need not have the name that the cluster knows it by. Each has a fence device that switches it
off, so a node that is fenced by mistake does not go unnoticed.
"""

import itertools
import json
import re
import time
from contextlib import ExitStack, contextmanager

import pytest

from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.labs import new_lab
from cluster.helpers.playbook import COROSYNC_CONF, GUIDE, Playbook, spare_apt
from cluster.helpers.tls import TLS_DIR, cli_options
from documents import TOP
from observer import Observer

NEW_NAMES = (f"new{number}" for number in itertools.count(1))


class RoleCluster:
    """`hosts` has the machine of each node name in the inventory. A machine without Redis is a proxy node."""

    def __init__(self, lab, home, package, profile):
        self.lab, self.home = lab, home
        for machine in lab.nodes:
            self._make_bare(machine)
        self.playbook = Playbook(lab, home, package)
        self.variables = self.playbook.variables
        self.variables.update(redis_ha_profile=profile, redis_ha_settings=[], redis_ha_removed_nodes=[])
        self.hosts = {machine.name: machine for machine in lab.servers[:3] + lab.proxies[:2]}
        self.certificates = None  # The directory with the client's files, if the cluster uses TLS

    @staticmethod
    def _make_bare(machine):
        machine.run(f"rm {COROSYNC_CONF}; echo 127.0.0.1 localhost {machine.name} >/etc/hosts")

    def reinstall(self, machine):
        """Boots a machine from a new disk, and returns it."""
        machine.power_off()
        machine.erase()
        machine.power_on()
        machine.wait_booted()
        self._make_bare(machine)
        spare_apt(machine)
        return machine

    def spare(self, is_proxy=False):
        """Returns a new machine that is not in the inventory."""
        machines = self.lab.proxies if is_proxy else self.lab.servers
        return self.reinstall(next(machine for machine in machines if machine not in self.hosts.values()))

    # The inventory

    def proxies(self):
        return sorted(name for name, machine in self.hosts.items() if machine.is_proxy)

    def write_inventory(self):
        """The proxy nodes come first, so that a task which runs once would run on one of them."""
        path = self.playbook.directory / "inventory.yml"
        hosts = "".join(
            f"    {name}: {{ansible_host: {machine.address}}}\n"
            for name, machine in sorted(self.hosts.items(), key=lambda host: not host[1].is_proxy)
        )
        if self.proxies():
            hosts += re.search(r"^  children:\n.*\n +hosts:\n", (TOP / GUIDE).read_text(), re.M)[0]
            hosts += "".join(f"        {name}:\n" for name in self.proxies())
        path.write_text(re.sub(r"(?s)(?<=  hosts:\n).*?(?=  vars:)", hosts, path.read_text()))
        self.variables["redis_ha_fence_devices"] = {
            f"fence-{name}": f"fence_lab plug={machine.name} pcmk_host_list={name} pcmk_reboot_action=off"
            for name, machine in self.hosts.items()
        }

    def remove(self, name):
        """Takes a node out of the inventory, and returns its machine."""
        self.variables["redis_ha_removed_nodes"].append(name)
        return self.hosts.pop(name)

    def run(self, **options):
        self.write_inventory()
        return self.playbook.run(**options)

    def apply(self):
        """Runs the playbook, which must leave a complete cluster of exactly the nodes in the inventory."""
        assert self.run() > 0
        self.assert_matches_inventory()

    # The cluster

    def member(self):
        return next(
            machine
            for machine in self.hosts.values()
            if machine.is_on and not machine.is_proxy and machine.run("pidof redis-watch", check=False).stdout
        )

    def status(self):
        return json.loads(self.member().run("redis-ha --json", check=False).stdout)

    def primary(self):
        return self.lab.wait(lambda: self.status()["primary"], 120, "there is a primary")

    def node_ids(self):
        return {
            name: int(id) for id, name in re.findall(r"^(\d+) (\S+)", self.member().output("crm_node --list"), re.M)
        }

    def kill(self, name):
        """Cuts the power of a node, and waits until it has been fenced and another node is the primary."""
        self.hosts[name].power_off()
        self.wait_fenced(name)
        self.lab.wait(lambda: self.status()["primary"] not in (None, name), 120, "another node is the primary")

    def wait_fenced(self, name):
        self.lab.wait(
            lambda: self.member().crm_mon().find(f"nodes/node[@name='{name}'][@online='false'][@unclean='false']")
            is not None,
            120,
            f"{name} has been fenced",
        )

    def assert_matches_inventory(self):
        names, status = sorted(self.hosts), self.status()
        voting = set(names) - set(self.proxies())
        servers = sorted(voting - set(self.variables.get("redis_ha_voters", [])))
        assert [(proxy["name"], proxy["state"]) for proxy in status["proxies"]] == [
            (name, "up") for name in self.proxies()
        ]
        assert (status["state"], status["replicas_linked"]) == ("ok", len(servers) - 1), status
        assert sorted(node["name"] for node in status["nodes"]) == servers
        assert not status["synchronous"] or status["replicas_required"] == len(servers) // 2
        for machine in self.hosts.values():
            assert machine.online() == names
            assert sorted(re.findall(r"^ +name: (\S+)", machine.read(COROSYNC_CONF), re.M)) == names
            quorum = machine.output("corosync-quorumtool -s")
            assert f"Expected votes:   {len(voting)}\n" in quorum and ("2Node" in quorum) == (len(names) == 2)
        cib = self.member().output("cibadmin --query --scope configuration")
        assert sorted(re.findall(r'<node id="\d+" uname="([^"]+)"', cib)) == names
        assert sorted(re.findall(r'name="plug" value="([^"]+)"', cib)) == sorted(
            each.name for each in self.hosts.values()
        )

    # Clients

    def redis(self, arguments, host=None, password=None):
        """Runs redis-cli on a member, by default with the virtual IP and the present password."""
        tls = " ".join(cli_options(TLS_DIR)) if self.certificates else ""
        return self.member().output(
            f"redis-cli {tls} -h {host or self.playbook.vip} {arguments}",
            env={"REDISCLI_AUTH": password or self.variables["redis_ha_password"]},
        )

    def observer_keys(self):
        return set(self.redis("--scan --pattern 'observer:*'").split())

    def observer(self):
        """Returns an observer with the present password that is not started yet."""
        password_file = self.home / f"password-{time.monotonic_ns()}"
        password_file.write_text(self.variables["redis_ha_password"] + "\n")
        observer = Observer(
            self.lab.client,
            (self.playbook.vip, WRITES),
            {machine.name: (machine.address, REDIS) for machine in self.lab.servers},
            password_file,
            patience=self.lab.patience,
        )
        observer.argv += ["--tls", str(self.certificates)] if self.certificates else []
        return observer

    @contextmanager
    def writers(self):
        """Yields a running observer. No write may be lost that synchronous mode or WAIT has confirmed."""
        with self.observer() as observer:
            observer.wait_writes_after(0, 30)
            yield observer
            observer.wait_writes_after(time.monotonic(), 60)
            verdict = observer.finish()
        assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
        assert not self.status()["synchronous"] or verdict.lost_acknowledged == []


@contextmanager
def role_cluster(config, home, package, profile, machines=4, proxies=0):
    """Yields a RoleCluster with three servers in its inventory, and two proxy nodes if there are machines for them.

    The playbook has not run yet.
    """
    with new_lab(
        config, "role", nodes=machines + proxies, proxies=proxies, bare=True, install_dir=None, systemd=True
    ) as lab:
        yield RoleCluster(lab, home, package, profile)


class RoleClusters(ExitStack):
    """Runs one deployed cluster at a time, and keeps it for the next test with the same profile if `has_passed()`."""

    def __init__(self, config, package, directories, has_passed):
        super().__init__()
        self.config, self.package, self.directories, self.has_passed = config, package, directories, has_passed
        self.cluster = self.profile = None

    def close(self):
        self.profile = None
        super().close()

    def get(self, profile, prepare=lambda cluster: None, **options):
        """`prepare` is called before the first run of the playbook."""
        if profile != self.profile or not self.has_passed():
            self.close()
            self.cluster = self.enter_context(
                role_cluster(self.config, self.directories.mktemp("ansible"), self.package, profile, **options)
            )
            prepare(self.cluster)
            self.cluster.apply()
            self.profile = profile
        return self.cluster


def with_profile(name):
    """Passes a profile to the module's fixture `machines`."""
    return pytest.mark.parametrize("machines", [name], indirect=True)


def assert_refused(machines, failure, **options):
    before = machines.playbook.snapshot()
    assert machines.run(failure=failure, **options) == 0
    assert machines.playbook.output.count("FAILED!") == 1
    assert machines.playbook.snapshot() == before

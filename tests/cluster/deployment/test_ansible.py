# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the example playbook against three nodes."""

import json
import re
from contextlib import ExitStack

import pytest

from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.playbook import RUN_TIMEOUT, SECRET, Playbook
from cluster.helpers.users import ADMIN_CLI
from documents import commands


class Machines:
    """Runs one lab at a time. Tests share it for as long as they leave it in the state that was last kept."""

    def __init__(self, config, package, directories, stack):
        self.config, self.package, self.directories, self.stack = config, package, directories, stack
        self.playbook = self.baseline = None
        self.is_deployed = False

    def new(self):
        self.stack.close()
        self.playbook, self.baseline, self.is_deployed = None, None, False
        options = {"bare": True, "install_dir": None, "memory_mb": 4096}
        machines = self.stack.enter_context(undeployed_cluster(self.config, "ansible", **options))
        machines.lab.node("n2").limit_memory(1512)
        self.playbook = Playbook(machines.lab, self.directories.mktemp("ansible"), self.package)
        return self.playbook

    def bare(self):
        if self.is_deployed or self.baseline != self._state():
            self.new().use_debian_defaults()
            self.keep()
        return self.playbook

    def deployed(self):
        if not self.is_deployed or self.baseline != self._state():
            self.bare()
            self.deploy()
        return self.playbook

    def deploy(self):
        assert self.playbook.run() > 0
        assert self.playbook.redis("SET greeting hello") == "OK"
        self.is_deployed = True
        self.keep()

    def keep(self):
        """Lets the next test begin with the present state."""
        self.baseline = self._state()

    def _state(self):
        return (self.playbook.snapshot(), dict(self.playbook.variables)) if self.playbook else ()


@pytest.fixture(scope="module")
def hosts(pytestconfig, package, tmp_path_factory):
    with ExitStack() as stack:
        yield Machines(pytestconfig, package, tmp_path_factory, stack)


@pytest.fixture
def playbook(hosts):
    """The playbook, after it has created the cluster of the example inventory."""
    return hosts.deployed()


def test_a_stopped_cluster_is_left_alone(hosts):
    """The lab has written a corosync.conf of its own."""
    assert hosts.new().run(failure="Pacemaker is not running") == 0


def test_check_mode_on_bare_machines(hosts):
    assert hosts.bare().preview() > 0


@pytest.mark.parametrize(
    "failure, arguments",
    [
        ("--limit", {"options": "--limit n1"}),
        ("must be one of", {"redis_ha_profile": "quick"}),
        ("redis_ha_password is not a string", {"redis_ha_password": 1234}),
        ("the user app has no password", {"redis_ha_settings": ["user app on"]}),
        ("the user app has no password", {"redis_ha_settings": ["user other on nopass", "USER app on ~* +@all"]}),
        ("must not contain dir,", {"redis_ha_settings": ["hz 10\n DIR\t/tmp"]}),
        ("must not contain user default,", {"redis_ha_settings": [f"user  default on >{SECRET}"]}),
        ("expected a future calendar event", {"redis_ha_backup_schedule": "often"}),
    ],
)
def test_bad_input_is_refused_before_anything_is_installed(hosts, failure, arguments):
    assert hosts.bare().run(failure=failure, **arguments) == 0


def test_existing_data_stops_the_run_on_all_nodes(hosts):
    playbook = hosts.bare()
    node = playbook.lab.node("n2")
    node.run("systemctl start redis-server && redis-cli SET old data && systemctl stop redis-server")
    assert playbook.run(failure="contains data") == 0
    # The empty dataset that remains must not stop the next run.
    node.run("systemctl start redis-server && redis-cli FLUSHALL && systemctl stop redis-server")
    hosts.deploy()


def test_one_run_creates_the_cluster_and_a_second_changes_nothing(playbook):
    """An existing resource keeps its server, even if the inventory names another."""
    assert playbook.has_profile("fast")
    assert playbook.on_all(f"{ADMIN_CLI} CONFIG GET appendonly") == ["appendonly\nyes\n"] * 3
    before = playbook.snapshot()
    assert playbook.run(redis_ha_server="valkey") == 0
    assert playbook.preview() == 0
    assert playbook.snapshot() == before
    assert playbook.on_all(f"grep -rls {SECRET} /var/log /var/lib/pacemaker /tmp /run/ansible-redis-ha") == [""] * 3


def test_maxmemory_suits_the_smallest_server(playbook):
    assert playbook.on_all(f"{ADMIN_CLI} CONFIG GET maxmemory") == [f"maxmemory\n{400 << 20}\n"] * 3


@pytest.mark.parametrize(
    "failure, arguments",
    [
        ("differs from", {"redis_ha_password": SECRET}),
        ("existing address", {"redis_ha_vip": "192.0.2.99/24"}),
        ("cannot be renamed", {"redis_ha_node_name": "other-{{ inventory_hostname }}"}),
        ("must be a memory value", {"redis_ha_settings": ["maxmemory plenty"]}),
    ],
)
def test_input_that_does_not_fit_the_cluster_changes_nothing(playbook, failure, arguments):
    assert playbook.run(failure=failure, **arguments) == 0


def test_a_setting_that_redis_conf_overrides_is_refused(playbook):
    playbook.first.run("echo 'appendonly no' >>/etc/redis/redis.conf")
    changes = playbook.run(failure="overrides appendonly")
    playbook.first.run("sed -i '$d' /etc/redis/redis.conf")
    assert changes == 0


def test_a_password_that_is_removed_from_the_settings_is_not_shown(playbook):
    playbook.first.run("cat >>/etc/redis-ha/ansible.conf", input=f"user old on >{SECRET}\n")
    changes = playbook.preview()
    playbook.first.run("sed -i '$d' /etc/redis-ha/ansible.conf")
    assert changes > 0


def test_changed_settings_are_applied(hosts, playbook):
    playbook.variables["redis_ha_settings"] = ["appendonly yes", "databases 20"]
    assert playbook.preview() > 0
    assert "+databases 20" in playbook.output
    playbook.run()
    assert playbook.on_all(f"{ADMIN_CLI} CONFIG GET databases") == ["databases\n20\n"] * 3
    assert playbook.redis("GET greeting") == "hello"
    hosts.keep()


def test_settings_that_keep_a_server_from_starting_are_rolled_back(playbook):
    settings = "cat /etc/redis-ha/ansible.conf; stat -c %U:%G:%a /etc/redis-ha/ansible.conf"
    before = playbook.on_all(settings)
    playbook.run(failure="has the previous settings", redis_ha_settings=["logfile /missing/redis.log"])
    assert playbook.on_all(settings) == before
    playbook.first.run(re.findall(r"run `(pcs resource cleanup \w+)` before", playbook.output)[-1])
    playbook.lab.wait(lambda: playbook.first.output("redis-ha"), 120, "the cluster is OK")


def test_an_option_is_added_without_a_restart_and_then_the_durable_profile(playbook):
    before = playbook.servers()
    playbook.variables.update(redis_ha_synchronous=True)
    assert playbook.preview() > 0
    playbook.run(failure="gate_only")
    playbook.first.run(commands("docs/setup.md", "Close Redis's own port")[0], timeout=120)
    playbook.run()
    assert json.loads(playbook.first.output("redis-ha --json"))["synchronous"]
    assert playbook.servers() == before

    assert not playbook.has_profile("durable")
    playbook.run(redis_ha_profile="durable", redis_ha_settings=[])
    assert playbook.has_profile("durable")
    assert playbook.on_all(f"{ADMIN_CLI} CONFIG GET appendonly") == ["appendonly\nyes\n"] * 3
    assert playbook.redis("GET greeting") == "hello"

    assert playbook.run(failure="crm_resource -r redis -p synchronous -v false", redis_ha_profile="fast") == 0


def test_other_resources_of_an_existing_cluster_are_untouched(playbook):
    """Replaces Redis with another service, and then lets the role add Redis again."""
    playbook.first.run(
        "pcs resource disable floating-ip-clone haproxy-clone sentinel-clone redis-clone --wait=120"
        " && for id in floating-ip haproxy sentinel redis; do pcs resource delete $id-clone; done"
        " && pcs resource create other ocf:heartbeat:Dummy meta resource-stickiness=100 --wait=60",
        timeout=RUN_TIMEOUT,
    )
    playbook.on_all(
        "rm -rf /var/lib/redis/* /var/lib/redis-ha/* /run/redis-ha/* /etc/redis-ha;"
        "crm_attribute --node $(hostname) --name redis-epoch --delete"
    )
    others = (
        "cibadmin -Q --xpath \"//primitive[@id='other']\"; cibadmin -Q -o crm_config; pidof corosync;"
        "stat -c '%n %y' /etc/corosync/* /etc/haproxy/haproxy.cfg /run/resource-agents/Dummy-*"
    )
    before = playbook.on_all(others)
    assert "Dummy-other" in "".join(before)
    playbook.variables.update(redis_ha_vrrp=False, redis_ha_voters=["n1"])
    assert playbook.preview() > 0
    playbook.run()
    assert playbook.redis("SET greeting again") == "OK"
    playbook.run(redis_ha_settings=[])  # The restart must also work if the first node is a voter.
    assert playbook.on_all(others) == before

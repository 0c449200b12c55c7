# SPDX-License-Identifier: GPL-2.0-or-later
"""Changes the password with the example playbook."""

import json
from contextlib import contextmanager

import pytest

from cluster.helpers.labs import undeployed_cluster
from cluster.helpers.playbook import PASSWORD, SECRET, Playbook
from cluster.helpers.users import ADMIN_CLI
from observer.handle import Visits

# Contains the characters that are special to the shell, redis.conf and HAProxy, and resembles an auth file.
NEW = f"password {SECRET}" + r"""-2 &$HOME 'it' \x41 %[x];#,)+ "é"""
USE = "Use the new password for replication, Sentinel, HAProxy and the helper daemons"
RETIRE = "Remove the passwords that the inventory no longer has"


class Rotation:
    """A cluster that the playbook has created, and that is to change from the password `old` to NEW."""

    def __init__(self, playbook):
        self.playbook, self.lab = playbook, playbook.lab
        playbook.use_debian_defaults()
        playbook.run()
        self.old = playbook.first.run("sed -n 's/^password //p' /etc/redis-ha/auth").stdout.rstrip("\n")

    def name_both(self):
        self.playbook.variables.update(redis_ha_password=NEW, redis_ha_old_password=self.old)

    def remove_old(self):
        del self.playbook.variables["redis_ha_old_password"]

    def cli(self, password, host, *command):
        return self.lab.client.run(
            ["redis-cli", "-h", host, *command], env={"REDISCLI_AUTH": password}, check=False
        ).stdout

    def answers(self, password):
        """Returns the set of answers to the question whether a server, or the virtual IP, accepts the password."""
        hosts = [self.playbook.vip, *(node.address for node in self.lab.nodes)]
        return {"PONG" in self.cli(password, host, "PING") for host in hosts}

    def status(self):
        return json.loads(self.playbook.first.run("redis-ha --json", check=False).stdout)

    def run_id(self, name):
        return self.info(name, "run_id")

    def info(self, name, field):
        replies = (self.cli(password, self.lab.node(name).address, "INFO", "server") for password in (self.old, NEW))
        return next(
            (line.partition(":")[2] for reply in replies for line in reply.split() if line.startswith(f"{field}:")),
            None,
        )

    def wait_ok(self):
        self.lab.wait(lambda: self.status()["state"] == "ok", 120, "the state is OK")

    def problems(self):
        """Returns the ID and the node of each warning and error."""
        return [(one["id"], one["node"]) for one in self.status()["findings"] if one["severity"] != "note"]

    def replica(self):
        return next(name for name in ("n2", "n3") if name != self.status()["primary"])

    def kill_and_await_restart(self, name):
        before = self.run_id(name)
        self.lab.node(name).run(["kill", "-KILL", self.info(name, "process_id")])
        self.lab.wait(lambda: self.run_id(name) not in (None, before), 120, f"Redis on {name} has restarted")

    def crash(self, name):
        self.kill_and_await_restart(name)
        self.wait_ok()

    @contextmanager
    def undisturbed_clients(self, password):
        """Fails if a client with this password sees any error, or a server restarts."""
        file = self.playbook.directory / "client-password"
        file.write_text(f"{password}\n")
        servers = [self.run_id(node.name) for node in self.lab.nodes]
        with Visits(
            self.lab.client, (self.playbook.vip, 6380), (self.playbook.vip, 6381), file, visitors=1, guests=1
        ) as visits:
            visits.wait_served()
            yield
            visits.wait_served()
            report = visits.finish()
        assert [list(report[kind]) for kind in ("visitors", "guests", "reader")] == [
            ["served"],
            ["answered"],
            ["read"],
        ], report
        assert [self.run_id(node.name) for node in self.lab.nodes] == servers

    def assert_old_is_gone(self):
        assert (self.answers(self.old), self.answers(NEW)) == ({False}, {True})
        places = "/etc/redis /etc/redis-ha /var/lib/redis-ha /var/log /var/lib/pacemaker /tmp"
        for node in self.lab.nodes:
            assert node.run(f"grep -rlsFf - {places}", input=self.old, check=False).stdout == ""
        assert set(self.playbook.on_all(f"grep -rls {SECRET} /var/log /var/lib/pacemaker /tmp")) == {""}


@contextmanager
def deployed(config, package, directory, **variables):
    with undeployed_cluster(config, "rotation", bare=True, install_dir=None) as cluster:
        playbook = Playbook(cluster.lab, directory, package)
        playbook.variables.update(variables)
        yield Rotation(playbook)


@pytest.fixture
def rotation(pytestconfig, package, tmp_path, profile):
    with deployed(pytestconfig, package, tmp_path, redis_ha_profile=profile, redis_ha_password="") as result:
        yield result


class TestInterruptedChange:
    """Each test continues with the cluster that the previous one has left, and can also run alone."""

    @pytest.fixture(scope="class")
    def rotation(self, pytestconfig, package, tmp_path_factory):
        with deployed(pytestconfig, package, tmp_path_factory.mktemp("ansible"), redis_ha_profile="fast") as result:
            yield result

    def test_a_wrong_old_password_and_a_preview_change_nothing(self, rotation):
        playbook = rotation.playbook
        wrong = {"redis_ha_password": NEW, "redis_ha_old_password": PASSWORD + "x"}
        assert playbook.run(failure="redis_ha_old_password", **wrong) == 0
        rotation.name_both()
        assert playbook.preview() > 0
        assert rotation.answers(NEW) == {False}

    def test_the_addition_is_completed_although_servers_restart(self, rotation):
        playbook = rotation.playbook
        rotation.name_both()
        playbook.interrupt(USE)
        rotation.crash(rotation.status()["primary"])
        assert rotation.answers(rotation.old) == rotation.answers(NEW) == {True}
        assert playbook.run(failure="redis_ha_old_password", redis_ha_old_password="") == 0

        playbook.interrupt(RETIRE)
        node = rotation.lab.node(rotation.replica())
        node.power_off()
        rotation.lab.wait(lambda: node.is_on, 120, "fencing has rebooted the node")
        rotation.lab.wait(lambda: rotation.run_id(node.name), 120, "Redis has started")
        rotation.wait_ok()
        playbook.run()
        assert rotation.answers(rotation.old) == rotation.answers(NEW) == {True}
        assert playbook.run() == 0

    def test_the_removal_is_completed_although_servers_restart(self, rotation):
        playbook = rotation.playbook
        rotation.name_both()
        if rotation.answers(NEW) != {True}:
            playbook.run()
        rotation.remove_old()
        playbook.interrupt(RETIRE)
        # The run has reached only one replica, which then lacks a password that the primary still accepts.
        reached, other = sorted({"n1", "n2", "n3"} - {rotation.status()["primary"]})
        rotation.lab.node(reached).run("redis-ha password finish", input=f"password {NEW}")
        rotation.kill_and_await_restart(other)
        expected = [("replica-users-differ", reached)]
        rotation.lab.wait(lambda: rotation.problems() == expected, 120, "only the users differ")
        assert playbook.run() > 0
        assert rotation.status()["state"] == "ok"
        rotation.assert_old_is_gone()
        rotation.crash(rotation.status()["primary"])
        assert playbook.run() == 0


@pytest.mark.parametrize("profile", ["standard", "durable"])
def test_a_generated_password_is_changed_without_disturbing_clients(rotation):
    playbook = rotation.playbook
    rotation.name_both()
    with rotation.undisturbed_clients(rotation.old):
        assert playbook.run() > 0
    assert rotation.old not in playbook.output
    # The daemons log in as the administrator, whose password stays.
    assert playbook.on_all("grep -c 'password has changed' /run/redis-ha/redis/redis/watch.log") == ["0\n"] * 3

    rotation.remove_old()
    with rotation.undisturbed_clients(NEW):
        assert playbook.run() > 0
    assert rotation.old not in playbook.output
    rotation.assert_old_is_gone()

    # Every component must authenticate again.
    for node in rotation.lab.nodes:
        for kind in ("normal", "pubsub", "replica"):
            node.run(f"{ADMIN_CLI} -e CLIENT KILL TYPE {kind}")
    rotation.crash(rotation.status()["primary"])
    assert rotation.cli(NEW, playbook.vip, "SET", "after", "1") == "OK\n"

# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters that are configured by running a documented `redis-ha setup` command."""

import json
import re
from contextlib import contextmanager

from cluster.helpers.example import REDIS, ConfigFiles
from cluster.helpers.harness import CLONES, GATE_OFFSET, HEALTHY_WITHIN, Cluster
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import DOCUMENTED_VIP, read_only_vip, run_setup
from cluster.helpers.users import ADMIN, ADMIN_AUTH, with_one_password
from documents import commands

GUIDE = "docs/setup.md"
WITH_HAPROXY, WITHOUT_HAPROXY = "With HAProxy", "Without HAProxy"
DEFAULT_PROFILE = "durable"
PROFILES = ("fast", "standard", "durable")
TOKEN = 3  # Corosync's token timeout in the tutorial, in seconds
CONF = "/etc/redis/redis.conf"
DATA = "/var/lib/redis"
STOP_TIMEOUT = "pcs resource update redis op stop timeout={}"


class SetupCluster(Cluster):
    """Runs the `setup` command under a heading of a document, and then the steps that it prints."""

    writes_port = REDIS
    reuses_result = True  # See run_setup().

    def __init__(self, lab, document, heading, replacements=None):
        (command,) = commands(document, heading)
        for documented, actual in (replacements or {}).items():
            command = command.replace(documented, actual)
        result = run_setup(lab, command, reuses_result=self.reuses_result)
        self.load_s = result.load_s
        directory = lab.state_dir.path / "files"
        directory.mkdir(mode=0o700)
        for name, text in result.files.items():
            (directory / name).write_text(text)
        super().__init__(lab, ConfigFiles(directory, result.address, result.password))
        self.gate_port = REDIS if "gate_port=6379" in result.script else REDIS + GATE_OFFSET
        self.address, self.password = result.address, result.password
        self.names = [node.name for node in lab.nodes]
        self.clones = tuple(clone.get("id") for clone in self.crm_mon().iter("clone") if clone.get("id") in CLONES)


class ProfileCluster(SetupCluster):
    """The unmodified output of `redis-ha setup --profile`. The lab should have the tutorial's TOKEN."""

    def __init__(self, lab, profile, vip=DOCUMENTED_VIP):
        """`vip` has a prefix length. The default stands for a free address in the lab's network."""
        super().__init__(
            lab, GUIDE, "Choose a profile", {"--profile fast": f"--profile {profile}", DOCUMENTED_VIP: vip}
        )
        self.profile = profile


class DefaultCluster(SetupCluster):
    """The unmodified output of `redis-ha setup --address`. The lab should have the tutorial's TOKEN."""

    profile = DEFAULT_PROFILE

    def __init__(self, lab):
        super().__init__(lab, GUIDE, "Create the default cluster")


class OnePasswordCluster(ProfileCluster):
    """A profile in which the cluster logs in like the applications."""

    def __init__(self, lab, profile):
        super().__init__(lab, profile)
        remove_admin(self)


def remove_admin(cluster):
    """Gives a cluster from `setup` files with one password, and restarts its servers."""
    files = cluster.example
    cluster.settle()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=120")
    (files.directory / "redis.conf").write_text(with_one_password(files.text("redis.conf"), cluster.password))
    (files.directory / "auth").write_text(f"password {cluster.password}\n")
    (files.directory / "admin-auth").unlink()
    for node in cluster.lab.nodes:
        files.install(node)
        node.run(["rm", ADMIN_AUTH])
    cluster.forget_admin()
    cluster.pcs("resource", "enable", "redis-clone", "--wait=120")
    cluster.cleanup()


class TutorialCluster(SetupCluster):
    """The nodes of the tutorial with an asynchronous profile, for tests of `redis-ha` itself.

    Its health check relies on `redis-ha --json` and writes no key, so tests can count keys.
    """

    def __init__(self, lab, fast=True):
        """Unless `fast`, the profile is `standard`: it uses IPaddr2 and waits for fencing."""
        super().__init__(lab, GUIDE, "Choose a profile" if fast else WITH_HAPROXY)
        self.conf = self.node("n1").read(CONF)
        self.maxmemory = self.info(self.wait_healthy(), "memory")["maxmemory"]

    def shell(self, name, command, check=True):
        """Runs a command as root on a node, with the password that redis-cli needs."""
        result = self.node(name).run(command, env={"REDISCLI_AUTH": self.password}, check=check, timeout=300)
        print(f"root@{name}:~# {command}\n{result.stdout}{result.stderr}exit code {result.returncode}")
        return result

    def redis(self, name, *args):
        """Sends a command to a node's server as the administrator, or to the virtual IP if `name` is None."""
        host, is_admin = self.node(name).address if name else self.address, name and self.admin_password
        user, password = (["--user", ADMIN], self.admin_password) if is_admin else ([], self.password)
        return self.lab.client.output(
            ["timeout", "20", "redis-cli", "-e", "-h", host, *user, *args], env={"REDISCLI_AUTH": password}
        )

    def info(self, name, section="default"):
        return super().info(name, section)

    def run_ids(self):
        return {name: self.info(name)["run_id"] for name in self.names}

    def status(self, name="n1"):
        return json.loads(self.node(name).run("redis-ha --json", check=False).stdout)

    def wait_healthy(self, deadline=HEALTHY_WITHIN):
        """Returns the primary once every other server replicates from it."""

        def primary():
            status = self.status()
            is_healthy = status["replicas_linked"] == len(self.names) - 1 and status["state"] != "down"
            return is_healthy and self.redis(None, "PING") == "PONG" and status["primary"]

        return self.wait(primary, deadline, "a primary with all replicas", every=0.5)

    def wait_ok(self):
        self.wait(lambda: self.status()["state"] == "ok", HEALTHY_WITHIN, "the state is OK", every=0.5)

    def make_primary(self, name):
        """Switches over to a node, unless it is the primary. The first attempt must succeed."""
        if self.wait_healthy() != name:
            self.settle()
            self.shell("n1", f"redis-ha switchover {name}")
        assert self.wait_healthy() == name

    def write(self, prefix, count):
        """Writes keys through the virtual IP, and waits until every server has them."""
        script = f"for i = 1, {count} do redis.call('SET', '{prefix}' .. i, i) end return 'OK'"
        self.wait(lambda: self.redis(None, "EVAL", script, "0") == "OK", 60, "the keys are written")
        self.wait(lambda: all(self.count(name, prefix) == count for name in self.names), 60, "the keys are replicated")

    def count(self, name, prefix):
        return int(self.redis(name, "EVAL", f"return #redis.call('KEYS', '{prefix}*')", "0"))

    def set_everywhere(self, setting, value):
        for name in self.names:
            self.redis(name, "CONFIG", "SET", setting, value)

    def configure(self, *lines):
        """Writes redis.conf on every node as `setup` generated it, followed by these lines."""
        for node in self.lab.nodes:
            node.write(CONF, "\n".join([self.conf, *lines, ""]), 0o640, "root:redis")

    def check(self, name="n1"):
        """Returns what `redis-ha check` prints, with its wrapped lines joined."""
        return re.sub(r"\n {15}(?! )", " ", self.shell(name, "redis-ha check", check=False).stdout)


@contextmanager
def tutorial_cluster(config, name, fast=True, **options):
    """Yields a healthy TutorialCluster in a new lab. The options are those of Lab."""
    with new_lab(config, name, **options) as lab:
        yield TutorialCluster(lab, fast)


@contextmanager
def cluster_from_setup(config, name, title=WITH_HAPROXY, **options):
    """Yields a healthy cluster in a new lab, set up as under that title of docs/setup.md."""
    with new_lab(config, name, **options) as lab:
        cluster = SetupCluster(lab, "docs/setup.md", title)
        cluster.wait_healthy()
        yield cluster


def output_of(cluster, node, command):
    """Returns the output of a command on one line, whatever its exit code."""
    return " ".join(cluster.node(node).run(command, check=False, timeout=60).stdout.split())


def status(lab):
    """Returns the output of `redis-ha --json`. Raises LabError unless the state is OK."""
    return json.loads(lab.node("n1").output("redis-ha --json"))


def role_at_read_only_vip(lab, password, port=REDIS):
    """Returns the role of the server behind the read-only virtual IP. Raises LabError if none responds."""
    return lab.client.output(
        [
            "timeout",
            "2",
            "redis-cli",
            "--no-auth-warning",
            "-a",
            password,
            "-h",
            read_only_vip(lab.node("n1")),
            "-p",
            str(port),
            "ROLE",
        ]
    ).split()[0]

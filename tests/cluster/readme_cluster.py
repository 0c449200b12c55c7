# SPDX-License-Identifier: GPL-2.0-or-later
"""The cluster that README builds with `redis-ha setup --address`, for tests of the commands."""

import json
import re
from contextlib import contextmanager

from cluster.conftest import new_lab
from cluster.follow import follow
from documents import commands
from observer.resp import fields

CONF = "/etc/redis/redis.conf"
DATA = "/var/lib/redis"
STOP_TIMEOUT = "pcs resource update redis op stop timeout={}"


class ReadmeCluster:
    def __init__(self, lab):
        [setup] = commands("docs/tutorial.md", "4. Configure Redis")
        made = follow(lab, setup)
        self.lab, self.node, self.wait = lab, lab.node, lab.wait
        self.address, self.password = made.address, made.password
        self.names = [node.name for node in lab.nodes]
        self.conf = self.node("n1").read(CONF)
        self.wait_healthy()

    def shell(self, name, command, check=True):
        """Runs a command as root on a node, with the password that redis-cli needs."""
        done = self.node(name).run(command, env={"REDISCLI_AUTH": self.password}, check=check, timeout=300)
        print(f"root@{name}:~# {command}\n{done.stdout}{done.stderr}exit code {done.returncode}")
        return done

    def redis(self, name, *words):
        """Sends a command to the server of a node, or to the virtual IP if `name` is None."""
        host = self.node(name).address if name else self.address
        return self.lab.client.output(["timeout", "20", "redis-cli", "-e", "-h", host, *words],
                                      env={"REDISCLI_AUTH": self.password})

    def info(self, name):
        return fields(self.redis(name, "INFO"))

    def run_ids(self):
        return {name: self.info(name)["run_id"] for name in self.names}

    def status(self, name="n1"):
        return json.loads(self.node(name).run("redis-ha --json", check=False).stdout)

    def wait_healthy(self):
        """Returns the primary once every other server replicates from it."""
        def primary():
            status = self.status()
            is_healthy = status["replicas_linked"] == len(self.names) - 1 and status["state"] != "down"
            return is_healthy and self.redis(None, "PING") == "PONG" and status["primary"]
        return self.wait(primary, 180, "a primary with all replicas", every=0.5)

    def make_primary(self, name):
        def is_primary():
            if self.wait_healthy() != name:
                self.shell("n1", f"redis-ha switchover {name}", check=False)
            return self.wait_healthy() == name
        self.wait(is_primary, 120, f"{name} is the primary")

    def write(self, prefix, count):
        """Writes keys through the virtual IP, and waits until every server has them."""
        script = f"for i = 1, {count} do redis.call('SET', '{prefix}' .. i, i) end return 'OK'"
        self.wait(lambda: self.redis(None, "EVAL", script, "0") == "OK", 60, "the keys are written")
        self.wait(lambda: all(self.count(name, prefix) == count for name in self.names), 60, "they are replicated")

    def count(self, name, prefix):
        return int(self.redis(name, "EVAL", f"return #redis.call('KEYS', '{prefix}*')", "0"))

    def set_everywhere(self, setting, value):
        for name in self.names:
            self.redis(name, "CONFIG", "SET", setting, value)

    def configure(self, *lines):
        """Writes redis.conf on every node as `setup` made it, followed by these lines."""
        for node in self.lab.nodes:
            node.write(CONF, "\n".join([self.conf, *lines, ""]), 0o640, "root:redis")

    def check(self, name="n1"):
        """Returns what `redis-ha check` prints, with its wrapped lines joined."""
        return re.sub(r"\n {15}(?! )", " ", self.shell(name, "redis-ha check", check=False).stdout)


@contextmanager
def readme_cluster(config, name):
    with new_lab(config, name) as lab:
        yield ReadmeCluster(lab)

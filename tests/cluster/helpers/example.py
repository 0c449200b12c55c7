# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys the files of the directory one-password in a lab.

They are the three-node example of release 3.1.0: asynchronous replication, one password, and Redis on
port 6379 of all addresses. Tests and benchmarks start from them if they need a cluster that was not
made by `redis-ha setup`.
"""

import json
import re
import secrets
import shutil
import sys
from base64 import b64encode
from hashlib import sha256
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

import documents  # noqa: E402 - the path must be known first
from valkey import SERVER  # noqa: E402

EXAMPLE_DIR = documents.TOP / "tests/cluster/helpers/one-password"
OWN_BACKENDS_CFG = documents.TOP / "tests/cluster/helpers/own-backends.cfg"
NODE_COPY = "/tmp/three-nodes"  # Copy of the example on the node that configures the cluster
PRIORITIES = {"n1": 100, "n2": 150, "n3": 200}
WRITES, READS, REDIS, SENTINEL = 6380, 6381, 6379, 26379
AGENT = "/usr/lib/ocf/resource.d/redis-ha/redis"
WATCH_LOG = "/run/redis-ha/redis/redis/watch.log"
EPOCHS = "/var/lib/redis-ha/redis/redis/epochs"
HAPROXY_LOG = "/run/redis-ha/haproxy/haproxy/watch.log"
FEED_LOG = "/run/redis-ha/sentinel/sentinel/feed.log"
SENTINEL_LOG = "/var/lib/redis-ha/sentinel/sentinel/sentinel.log"

DEVICES = re.compile(r"^(?:[^#\n].*\bDEVICE\b.*\n)+", re.M)  # Placeholder lines for the site's fence devices
FENCING = {
    "cluster.pcs.sh": 'pcs -f "$cib" stonith create fence-lab fence_lab'
    ' pcmk_host_list="{}" op monitor interval=60s\n',
    "cluster.crm": 'primitive fence-lab stonith:fence_lab params pcmk_host_list="{}"' " op monitor interval=60s\n",
}
LOAD_COMMANDS = {"pcs": "sh cluster.pcs.sh", "crmsh": "crm configure load update cluster.crm"}


def with_fencing(text, name, proxies=()):
    """Returns the text of the named cluster configuration file with the lab's fence device in it."""
    text, count = DEVICES.subn(FENCING[name].format(" ".join(["n1", "n2", "n3", *proxies])), text)
    if count != 1:
        raise ValueError(f"{name}: expected DEVICE in one block of consecutive lines")
    return text


def own_backends_config(lab, vip=None):
    """Returns an haproxy.cfg that lists a lab's servers. With `vip`, it also serves the port of Redis at that address."""
    text = re.sub(r"192\.0\.2\.1([123])", lambda found: lab.node(f"n{found[1]}").address, OWN_BACKENDS_CFG.read_text())
    return text.replace("#bind 192.0.2.10:", f"bind {vip}:") if vip else text


def login_checks_config(vip=None):
    """Returns the example's haproxy.cfg, with the health checks of OWN_BACKENDS_CFG, which log in.

    With `vip`, it also serves the port of Redis at that address.
    """
    text = (EXAMPLE_DIR / "haproxy.cfg").read_text()
    own_global, own_defaults, own_reads = re.split(r"(?m)^(?:defaults|listen reads)$", OWN_BACKENDS_CFG.read_text())
    for section, own in (("global", own_global), ("defaults common", own_defaults), ("defaults reads:", own_reads)):
        lines = "".join(re.findall(r"(?m)^ +(?:set-var|option tcp-check|tcp-check)\b.*\n", own))
        (heading,) = re.finditer(rf"(?m)^{section}.*\n", text)
        text = text[: heading.end()] + lines + text[heading.end() :]
    text = text.replace("#bind 192.0.2.10:", f"bind {vip}:") if vip else text
    return re.sub(r"(?m)^ *#.*\n", "", text)  # The comments describe checks that do not log in.


def password_hash(password):
    return sha256(password.encode()).hexdigest()


class ConfigFiles:
    """The virtual IP, password and configuration files of a cluster. The caller must remove `directory`."""

    def __init__(self, directory, vip, password):
        self.directory, self.vip, self.password = Path(directory), vip, password
        self.password_file = self.directory / "password"
        self.password_file.touch(mode=0o600)
        self.password_file.write_text(f"{password}\n")

    def change_password(self, new):
        """Sets the password for files that are installed later, and for all test clients."""
        for name, spell in (
            ("auth", str),
            ("password", str),
            ("redis.conf", json.dumps),
            ("redis.conf", password_hash),
        ):
            (self.directory / name).write_text(self.text(name).replace(spell(self.password), spell(new)))
        self.password = new

    def redis_conf(self, _node):
        """Returns the redis.conf for a node."""
        return self.text("redis.conf")

    def text(self, name):
        return (self.directory / name).read_text()

    def install(self, node):
        """Installs the configuration files on a node, with the owners and modes from the README."""
        if not node.is_proxy:
            node.write("/etc/redis/redis.conf", self.redis_conf(node.name), 0o640, "root:redis")
        if node.is_proxy or not node.lab.proxies:
            node.write("/etc/haproxy/haproxy.cfg", self.text("haproxy.cfg"), 0o644)
        for path in self.directory.glob("*auth"):
            node.write(f"/etc/redis-ha/{path.name}", path.read_text(), 0o600)


class Example(ConfigFiles):
    """A copy of the example with the addresses of a lab."""

    def __init__(self, lab, directory):
        super().__init__(directory, lab.node("n1").address.removesuffix("1") + "100", "change-me")
        self.lab = lab
        self._edit()

    def _edit(self):
        """Copies the files, and gives them the virtual IP, a password and the lab's fence device."""
        shutil.copytree(EXAMPLE_DIR, self.directory, dirs_exist_ok=True)
        for name in ("haproxy.cfg", *FENCING):
            text = self.text(name).replace("192.0.2.10", self.vip)
            if ":" in self.vip:
                text = text.replace("cidr_netmask=24", "cidr_netmask=64")
            (self.directory / name).write_text(with_fencing(text, name) if name in FENCING else text)
        self.change_password(b64encode(secrets.token_bytes(24)).decode())
        if SERVER == "valkey":
            conf = self.text("redis.conf").replace("/redis/redis", "/valkey/valkey")
            (self.directory / "redis.conf").write_text(conf.replace("lib/redis\n", "lib/valkey\n"))

    def change_password(self, new):
        """Sets the password for files that are installed later, and for all test clients."""
        auth = self.text("auth").replace(f"password {self.password}\n", f"password {new}\n")
        for path, text in ((self.directory / "auth", auth), (self.password_file, f"{new}\n")):
            path.touch(mode=0o600)
            path.write_text(text)
        self.password = new
        conf = re.sub(r"(?m)^(requirepass|masterauth) .*\n", "", self.text("redis.conf"))
        quoted = json.dumps(new, ensure_ascii=False)
        (self.directory / "redis.conf").write_text(f"{conf}requirepass {quoted}\nmasterauth {quoted}\n")

    def redis_conf(self, node):
        """Returns the redis.conf for a node."""
        text, count = re.subn(
            r"^replica-priority .*$", f"replica-priority {PRIORITIES[node]}", self.text("redis.conf"), flags=re.M
        )
        if count != 1:
            raise ValueError("redis.conf: expected exactly one replica-priority line")
        return text

    def deploy(self, tool):
        """Installs the files on every node, and configures the cluster from n1 with `pcs` or `crmsh`."""
        for node in self.lab.nodes:
            self.install(node)
        first = self.lab.node("n1")
        for name in FENCING:
            first.write(f"{NODE_COPY}/{name}", self.text(name))
        first.run(f"cd {NODE_COPY} && {LOAD_COMMANDS[tool]}", timeout=300)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Adapts and deploys crm-examples/three-nodes in a lab by following its README."""

import re
import shutil
import subprocess

import documents
from cluster.helpers.example import FENCING, REDIS, ConfigFiles, with_fencing
from cluster.helpers.harness import Cluster
from valkey import SERVER

GUIDE = "crm-examples/three-nodes/README.md"
NODE_COPY = "/tmp/example"  # On the node that configures the cluster


def new_password():
    command = documents.inline_command(GUIDE, "openssl rand -base64 24")
    return subprocess.check_output(command.split(), text=True).strip()


class ThreeNodeFiles(ConfigFiles):
    """A copy of the example with the addresses of a lab, new passwords and the lab's fence device."""

    def __init__(self, lab, directory):
        super().__init__(directory, lab.node("n1").address.removesuffix("1") + "100", new_password())
        shutil.copytree((documents.TOP / GUIDE).parent, directory, dirs_exist_ok=True)
        addresses = [self.vip, *(node.address for node in lab.servers)]
        table = re.sub(r"/192\.0\.2\.1(\d)/", lambda found: f"/{addresses[int(found[1])]}/", self.text("site.sed"))
        self.write("site.sed", table)
        self.write("auth", self.text("auth").replace("change-me", self.password))
        self.write("admin-auth", self.text("admin-auth").replace("change-me-too", new_password()))
        for name in FENCING:
            self.write(name, with_fencing(self.text(name), name))
        self.follow(GUIDE, "Adapt the files")
        if SERVER == "valkey":
            self.follow(GUIDE, "Use Valkey instead of Redis")

    def write(self, name, text):
        (self.directory / name).write_text(text)

    def follow(self, document, heading):
        """Runs the commands under a heading in the copy."""
        for command in documents.commands(document, heading):
            subprocess.run(command, shell=True, cwd=self.directory, check=True)


class ExampleCluster(Cluster):
    """A lab with a copy of the example, which is not installed yet."""

    writes_port = REDIS

    def __init__(self, lab, directory):
        super().__init__(lab, ThreeNodeFiles(lab, directory))

    def install(self):
        for node in self.lab.nodes:
            self.example.install(node)

    def deploy(self, guide, heading, tool):
        """Installs the files, and follows a section of a guide on n1, with `pcs` or `crmsh`."""
        self.install()
        for name in FENCING:
            self.node("n1").write(f"{NODE_COPY}/{name}", self.example.text(name))
        (command,) = {
            "pcs": documents.commands(guide, heading),
            "crmsh": [documents.inline_command(guide, "crm configure load update cluster.crm")],
        }[tool]
        self.node("n1").run(f"cd {NODE_COPY} && {command}", timeout=300)

    def wait_durable(self):
        """Waits until the status is OK, and names the profile."""
        self.wait(lambda: "profile durable" in self.node("n1").output("redis-ha"), 90, "the profile is durable")

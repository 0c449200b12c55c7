# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the documented upgrade from release 1.1.0, and provides that release's haproxy.cfg."""

import re
import shutil
import subprocess
from contextlib import contextmanager

from cluster.helpers.findings import remedy_commands
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.labs import new_lab
from cluster.helpers.package import install
from cluster.helpers.setup_cluster import GUIDE, TOKEN, SetupCluster
from cluster.helpers.setup_steps import STEP_COMMAND
from documents import TOP, commands

UPGRADE = "docs/how-to/upgrade.md"
DIRECTORY = "/tmp/upgrade"


@contextmanager
def cluster_of_1_1(config, package_1_1, options):
    """Yields a healthy cluster that release 1.1.0 has set up with these options."""
    with new_lab(config, "upgrade", token=TOKEN, install_dir=None) as lab:
        for node in lab.nodes:
            install(node, package_1_1)
        cluster = SetupCluster(lab, GUIDE, "Choose a profile", {"--profile fast": options})
        cluster.wait_healthy()
        yield cluster


def run_section(node, heading, package, check=True):
    """Runs the commands under a heading of the guide, in a directory that has no other package."""
    node.run(f"mkdir -p {DIRECTORY} && rm -f {DIRECTORY}/*.deb")
    shutil.copy(package, f"/proc/{node.pid}/root{DIRECTORY}")
    return node.run(" && ".join([f"cd {DIRECTORY}", *commands(UPGRADE, heading)]), check=check, timeout=300)


def generate_file(node, package):
    """Returns the instructions that `setup` has printed."""
    return run_section(node, "Generate the new haproxy.cfg", package).stderr


def upgrade(node, package):
    run_section(node, "Upgrade one node", package)


def go_back(node, package_1_1):
    run_section(node, "Go back to 1.1.0", package_1_1)


def with_addresses(cluster, text):
    addresses = {"0": cluster.example.vip, **{str(i): cluster.node(f"n{i}").address for i in (1, 2, 3)}}
    return re.sub(r"192\.0\.2\.1([0-3])", lambda match: addresses[match[1]], text)


def haproxy_cfg_of_1_1(cluster):
    return with_addresses(cluster, (TOP / "tests/compat/haproxy.cfg").read_text())


def use_haproxy_cfg_of(cluster, package):
    """Makes a cluster that is not deployed yet use the example file of an earlier release."""
    archive = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", package])
    text = subprocess.check_output(["tar", "-xO", "--wildcards", "*/three-nodes/haproxy.cfg"], input=archive).decode()
    (cluster.example.directory / "haproxy.cfg").write_text(with_addresses(cluster, text))


def replace_file_as_advised(node, finding, restart=True):
    """Runs the remedy of a finding, and then the steps that it prints."""
    (remedy,) = remedy_commands(finding)
    node.run(["mkdir", "-p", DIRECTORY])
    install_step, restart_step = STEP_COMMAND.findall(node.run(f"cd {DIRECTORY} && {remedy}").stderr)
    node.run(f"cd {DIRECTORY} && {install_step}")
    assert ":primary-of:redis" in node.read(HAPROXY_CFG)
    if restart:
        node.run(restart_step, timeout=180)

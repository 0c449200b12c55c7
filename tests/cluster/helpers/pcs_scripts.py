# SPDX-License-Identifier: GPL-2.0-or-later
"""Lets pcs run each script of `redis-ha setup` only once for each installation of the agents.

A script calls pcs about 20 times, and each call needs a second to start. Its only effect is a patch to the CIB, which
depends on the script, the agents and the configuration that it finds. Later labs with the same three get that patch.
"""

import re
from pathlib import Path

from cluster.helpers.cache import cached

# The script keeps both versions of the CIB until its shell exits. crm_diff exits with 1 if they differ.
RUN_AND_PRINT_PATCH = '. "$0" >&2; crm_diff --no-version --original "$cib.before" --new "$cib" || [ $? = 1 ]'
NETWORK = "@NETWORK@"  # It stands for the first two bytes of a lab's addresses.
TIMEOUT = 300.0


def apply_script(node, path):
    """Has the effect of `sh PATH` on a node."""
    lab, has_run = node.lab, False
    if not lab.settings["install_dir"]:  # Any package may be installed, so nothing is reused.
        node.run(["sh", path], timeout=TIMEOUT)
        return
    network = lab.client.address.rsplit(".", 2)[0]
    configuration = node.output(["cibadmin", "--query", "--scope", "configuration"]).replace(lab.name, "")
    inputs = (
        node.read(path).replace(network, NETWORK),
        max(file.lstat().st_mtime_ns for file in Path(lab.settings["install_dir"]).rglob("*")),
        sorted(re.findall("<.*?>", configuration)),  # The nodes are listed in the order in which they have joined.
    )

    def run_script(directory):
        nonlocal has_run
        patch, has_run = node.output(["sh", "-c", RUN_AND_PRINT_PATCH, path], timeout=TIMEOUT), True
        (directory / "patch.xml").write_text(patch.replace(network, NETWORK))

    patch = (cached("pcs", inputs, run_script) / "patch.xml").read_text()
    if not has_run:
        node.run(["cibadmin", "--patch", "--xml-pipe"], input=patch.replace(NETWORK, network))

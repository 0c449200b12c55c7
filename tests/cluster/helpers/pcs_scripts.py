# SPDX-License-Identifier: GPL-2.0-or-later
"""Lets pcs run each script of `redis-ha setup` only once in a test run.

A script calls pcs about 20 times, and each call needs a second to start. Its only effect is a patch to the CIB, which
depends on the script, the agents and the configuration that it finds. Later labs with the same three get that patch.
"""

import re

# The script keeps both versions of the CIB until its shell exits. crm_diff exits with 1 if they differ.
RUN_AND_PRINT_PATCH = '. "$0" >&2; crm_diff --no-version --original "$cib.before" --new "$cib" || [ $? = 1 ]'
NETWORK = "@NETWORK@"  # It stands for the first two bytes of a lab's addresses.
TIMEOUT = 300.0

_patches = {}


def apply_script(node, path):
    """Has the effect of `sh PATH` on a node."""
    lab = node.lab
    network = lab.client.address.rsplit(".", 2)[0]
    configuration = node.output(["cibadmin", "--query", "--scope", "configuration"]).replace(lab.name, "")
    key = (
        node.read(path).replace(network, NETWORK),
        lab.settings["install_dir"] or object(),  # Any package may be installed, so nothing is reused.
        frozenset(re.findall("<.*?>", configuration)),  # The nodes are listed in the order in which they have joined.
    )
    if key in _patches:
        node.run(["cibadmin", "--patch", "--xml-pipe"], input=_patches[key].replace(NETWORK, network))
    else:
        _patches[key] = node.output(["sh", "-c", RUN_AND_PRINT_PATCH, path], timeout=TIMEOUT).replace(network, NETWORK)

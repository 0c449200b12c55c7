# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates the resources with the shortest commands, as the README shows them."""

import re

from cluster.helpers.labs import new_lab
from cluster.helpers.three_nodes import ExampleCluster
from documents import TOP, commands, sample_output


def generalized(text):
    """Returns the set of lines, without the names and addresses of nodes."""
    return {re.sub(r"\bn\d\b|\d+(\.\d+){3}", "X", " ".join(line.split())) for line in text.splitlines()} - {"..."}


def test_the_resources_of_the_readme_work_and_show_its_output(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "readme") as lab:
        cluster, first = ExampleCluster(lab, tmp_path), lab.node("n1")
        cluster.install()
        first.run("pcs stonith create fence-lab fence_lab pcmk_host_list='n1 n2 n3'")
        *creations, monitor = commands("README.md", "The agents")
        for command in creations:
            first.run(command)
        (sample,) = sample_output("README.md", "The agents")
        lab.wait(lambda: generalized(sample) <= generalized(first.output(monitor)), 90, "crm_mon shows the sample")
        print(first.output(monitor))
        cluster.wait_durable()
        primary = cluster.promoted()
        cluster.kill_redis(primary)
        lab.wait(lambda: cluster.promoted() not in (None, primary), 90, "a replica is promoted")


def test_the_readme_shows_the_documented_ocf_tester_command():
    """test_guides.py runs it."""
    assert f"\n$ sudo {commands('docs/setup.md', 'Run the tests')[0]}\n" in (TOP / "README.md").read_text()

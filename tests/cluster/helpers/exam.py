# SPDX-License-Identifier: GPL-2.0-or-later
"""Judges `redis-ha status` as an operator would: by its first finding, and by whether the printed action helps."""

import re

from cluster.helpers.findings import report
from cluster.helpers.setup_cluster import CONF
from cluster.helpers.status_screen import ACTION, finding_ids, read_screen, remedy, unwrapped
from cluster.helpers.users import ADMIN_AUTH

SCREEN_LINES = 30
CUT_REASON = re.compile(r"(?<!; see) \.\.\.( |$)")  # Only the name of a log may be missing.
READINGS = 3  # So many screens in a row must agree.


def use_another_password(node):
    """Changes the cluster's password in all files of one node, as a typo or a second run of `setup` would."""
    node.run(["sed", "-i", "s/^password .*/password typo/", ADMIN_AUTH])
    node.run(["sed", "-i", "-E", r"s/^(user redis-ha on .*)#\w+/\1>typo/; s/^masterauth .*/masterauth typo/", CONF])


def first_block(screen):
    """Returns the lines of the first finding."""
    found = re.search(r"^  Finding .*?(?=\n\n|\n  Finding |\Z)", screen, re.M | re.S)
    return found[0] if found else ""


class Exam:
    """`faulty` is a replica for the test to break, and `witness` the other one, where the operator is."""

    def __init__(self, cluster, witness=None, faulty=None):
        self.cluster, self.prompt, self.screen = cluster, "", ""
        if witness:
            self.witness, self.faulty = cluster.node(witness), cluster.node(faulty)
        else:
            self.primary = cluster.node(cluster.wait_healthy())
            self.witness, self.faulty = map(cluster.node, cluster.replicas())

    def _read(self, node):
        self.prompt, self.screen = f"root@{node.name}:~# redis-ha", read_screen(node)
        assert len(self.screen.splitlines()) <= SCREEN_LINES, self.screen
        return self.screen

    def expect(self, finding, *texts, seen_on=None, is_alone=True, readings=READINGS):
        """Waits until the first finding is this one and has the texts. It must then stay the first.

        `seen_on` is the operator's node, or a function that chooses it for each reading.
        """
        choose = seen_on if callable(seen_on) else lambda: seen_on or self.witness

        def is_first():
            block = first_block(self._read(choose()))
            return finding_ids(block) == [finding] and all(text in unwrapped(block) for text in texts)

        try:
            self.cluster.wait(is_first, 90, f"the first finding is {finding}, with {texts}", every=1)
            for _ in range(readings - 1):
                assert finding_ids(self._read(choose()))[:1] == [finding]
            others = set(finding_ids(self.screen)[1:]) - {"recent-failover"}
            assert not is_alone or not (others or "\n  More " in self.screen)
            assert not CUT_REASON.search(unwrapped(first_block(self.screen)))
        finally:
            print(f"{self.prompt}\n{self.screen}")

    def follow(self, on=None, label=ACTION):
        """Runs the commands of the first finding as they are printed."""
        commands = remedy(first_block(self.screen), label)
        (on or self.witness).run("\n".join(["set -e", *commands]), timeout=200)

    def expect_repaired(self):
        def is_ok():
            self._read(self.witness)
            return report(self.cluster, self.witness.name)["state"] == "ok"

        try:
            self.cluster.wait(is_ok, 90, "the state is OK", every=1)
        finally:
            print(f"{self.prompt}\n{self.screen}")

    def follow_to_repair(self, on=None):
        self.follow(on)
        self.expect_repaired()

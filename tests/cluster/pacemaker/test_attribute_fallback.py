# SPDX-License-Identifier: GPL-2.0-or-later
"""The helper daemons set node attributes with attrd_updater if their own connection to attrd fails."""

import base64
from pathlib import Path

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import Layout, write_confirmed
from compiler import shared_library

LIBRARY = "/usr/lib/broken_attrd_ipc.so"


def break_ipc(lab, function, directory):
    built = directory / "library.so"
    shared_library(built, Path(__file__).with_name("broken_attrd_ipc.c"), "-D_GNU_SOURCE", f'-DBROKEN="{function}"')
    for node in lab.nodes:
        node.run(f"base64 -d >{LIBRARY}", input=base64.encodebytes(built.read_bytes()).decode())
        node.write("/etc/ld.so.preload", f"{LIBRARY}\n", 0o644)


def status_of(lab, name):
    return lab.node(name).run(["attrd_updater", "--query", "--name", "redis-status"], check=False).stdout


def test_the_values_of_other_nodes_do_not_cause_the_fallback(pytestconfig):
    with new_lab(pytestconfig, "attrd") as lab:
        layout = Layout(lab, 3)
        write_confirmed(lab, layout, "kept")
        for node in lab.nodes:  # The first batch of each new daemon is read back.
            written = node.read(WATCH_LOG).count("redis-status=")
            node.run("pkill -x redis-watch")
            lab.wait(
                lambda node=node, written=written: node.read(WATCH_LOG).count("redis-status=") > written,
                60,
                f"{node.name} has published its status again",
            )
            assert "using attrd_updater" not in node.read(WATCH_LOG)


@pytest.mark.parametrize("function", ["crm_ipc_connect", "crm_ipc_send", "effect"])
def test_scores_and_statuses_reach_pacemaker_without_the_private_ipc(pytestconfig, tmp_path, function):
    with new_lab(pytestconfig, "attrd") as lab:
        break_ipc(lab, function, tmp_path)
        for node in lab.nodes:  # A value that attrd had before is no proof that a request has worked.
            node.run("for name in master-redis redis-status; do attrd_updater --name $name --update=-1; done")
        layout = Layout(lab, 3)
        old = write_confirmed(lab, layout, "kept")
        lab.node(old).run("kill -KILL $(pidof redis-server)")
        new = lab.wait(lambda: (name := layout.writable()) != old and name, 60, "another server accepts writes")
        lab.wait(lambda: 'value="primary"' in status_of(lab, new), 30, "its status is published")
        assert "using attrd_updater" in lab.node(new).read(WATCH_LOG)

        lab.node(new).run("attrd_updater --name redis-status --delete")
        lab.wait(lambda: 'value="primary"' in status_of(lab, new), 30, "a lost attribute is written again")

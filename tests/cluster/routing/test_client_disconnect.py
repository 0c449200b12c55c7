# SPDX-License-Identifier: GPL-2.0-or-later
"""Every planned change of the primary disconnects the clients of a colocated virtual IP.

Subscribers, blocked clients and idle clients send nothing, so they would not notice it otherwise.
"""

import time

from cluster.helpers.example import REDIS
from cluster.helpers.labs import new_lab
from cluster.helpers.passive_clients import PassiveClients
from cluster.helpers.setup_cluster import GUIDE, WITHOUT_HAPROXY, status
from cluster.helpers.setup_steps import run_setup
from documents import commands
from observer import Observer


def test_planned_change_disconnects_all_clients(pytestconfig, tmp_path, report_figure):
    (command,) = commands(GUIDE, WITHOUT_HAPROXY)
    with new_lab(pytestconfig, "disconnect") as lab:
        setup = run_setup(lab, command)
        password = tmp_path / "password"
        password.write_text(f"{setup.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        for move in (
            "redis-ha switchover",
            "pcs node standby {old}",
            "pcs resource move redis-clone {other} --promoted",
        ):
            old = lab.wait(lambda: status(lab)["primary"], 90, "the status is OK")
            clients = PassiveClients(lab, setup.address, setup.password)
            with Observer(lab.client, (setup.address, REDIS), servers, password, patience=lab.patience) as observer:
                observer.wait_writes_after(0, 30)
                began = time.monotonic()
                lab.node("n1").run(move.format(old=old, other="n2" if old == "n1" else "n1"))
                observer.wait_writes_after(time.monotonic(), 30)
                lab.wait(lambda: not clients.still_connected(), 5, f"{move}: all clients are disconnected")
                verdict = observer.finish()
            delays = ", ".join(f"{kind} {when - began:.2f} s" for kind, when in clients.disconnect_times().items())
            report_figure(f"{move}: write downtime {verdict.longest_gap('plain'):.2f} s, disconnected after: {delays}")
            assert verdict.lost_acknowledged == []
            lab.node("n1").run("pcs node unstandby --all")

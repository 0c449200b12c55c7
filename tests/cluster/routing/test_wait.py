# SPDX-License-Identifier: GPL-2.0-or-later
"""WAIT confirms only the writes of its own connection. The recipe in docs/clients.md must be safe in cases where
repeating only the WAIT is not.

     client --- virtual IP --- n1 - - n2 - - n3      replication is blocked while the client writes
"""

import re

import pytest

from cluster.helpers.faults import block_replication
from documents import TOP

pytestmark = pytest.mark.profiles("standard")


def start_recipe(cluster, key):
    """Runs the documented recipe on the client's machine. It exits with 0 once the write is confirmed."""
    section = (TOP / "docs/clients.md").read_text().split("\n## Confirm writes with WAIT\n")[1].split("\n## ")[0]
    [recipe] = re.findall(r"^```python\n(.*?)^```$", section, re.M | re.S)
    client = f"redis.Redis({cluster.example.vip!r}, {cluster.writes_port}, password=input(), socket_timeout=5)"
    program = f"{recipe}\nset_confirmed({client}, {key!r}, 'confirmed', timeout=120)"
    with cluster.example.password_file.open() as password:
        return cluster.lab.client.popen(["/usr/bin/python3", "-c", program], stdin=password)


@pytest.mark.parametrize("reconnects_first", [False, True], ids=["crash", "broken connection, then crash"])
def test_the_documented_recipe_is_safe_where_a_repeated_wait_is_not(cluster, reconnects_first):
    old = cluster.wait_healthy()
    cluster.move_vip_to(old)  # The HAProxy there still reaches the primary when the other nodes do not.
    cluster.via_vip_retrying("DEL", "naive", "recipe")
    cluster.wait_replicated()
    block_replication(cluster)
    assert cluster.via_vip_retrying("SET", "naive", "acknowledged") == "OK"
    with start_recipe(cluster, "recipe") as client:
        cluster.wait(lambda: cluster.redis(old, "GET", "recipe"), 30, "the recipe has written")
        if reconnects_first:
            pattern = re.compile(r"^id=(\d+) .* cmd=wait ", re.M)
            waiting = cluster.wait(
                lambda: pattern.search(cluster.redis(old, "CLIENT", "LIST")), 30, "the client waits for a replica"
            )
            cluster.redis(old, "CLIENT", "KILL", "ID", waiting[1])
        assert client.poll() is None
        cluster.kill_redis(old)
        cluster.wait_promoted_elsewhere(old, 60)
        cluster.lab.clear()
        assert client.wait(150) == 0
    cluster.wait_healthy()
    assert cluster.via_vip_retrying("GET", "recipe") == "confirmed"
    assert int(cluster.via_vip_retrying("WAIT", 1, 10000)) >= 1 and cluster.via_vip_retrying("GET", "naive") == ""


@pytest.mark.parametrize("document", ["README.md", "docs/guarantees.md", "docs/clients.md"])
def test_the_guarantee_is_stated_with_its_conditions(document):
    text = " ".join((TOP / document).read_text().split())
    assert "the connection that made the write" in text and "`WAIT 2`" in text

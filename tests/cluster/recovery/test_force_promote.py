# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha force-promote` after a power failure of all nodes in which the newest data file was lost. The command, and
the advice to run it, must keep as much data as possible, and must not discard any without confirmation.

        n1 --- n2 --- n3      n1 saves last, and comes back without that file; fencing is off
"""

import re

import pytest

from cluster.helpers.outages import NODES, assert_serves, grow_to, power_cycle_all, save, start_empty
from cluster.helpers.status_screen import ALTERNATIVE, remedy, wait_for_screen
from cluster.helpers.terminal import GIVE_UP, Terminal, confirm_all

DUMP = "/var/lib/redis/dump.rdb"


def lose_newest_file(cluster, replacement, keys_on_n3=200):
    """Leaves 200 keys in the file of n2. The file of n1 had 300; `replacement` is the shell command that damages it."""
    start_empty(cluster)
    grow_to(cluster, 100)
    cluster.redis("n1", "SAVE")
    cluster.node("n1").run(f"cp -p {DUMP} {DUMP}.old")
    grow_to(cluster, 200)
    save(cluster, "n2")
    if keys_on_n3 == 200:
        cluster.node("n3").write(f"{DUMP}.base64", cluster.node("n2").output(f"base64 {DUMP}"))
        cluster.node("n3").run(f"base64 -d {DUMP}.base64 >{DUMP} && rm {DUMP}.base64")
    else:
        grow_to(cluster, keys_on_n3)
        save(cluster, "n3")
    grow_to(cluster, 300)
    save(cluster, "n1")
    cluster.node("n1").run(f"{replacement}; rm -f {DUMP}.old")
    power_cycle_all(cluster)


def wait_for_advice(cluster, name="n1"):
    """Returns the status once it shows the datasets of all three servers, and the command that it advises."""

    def advice():
        screen = wait_for_screen(cluster, name, "data-files-missing", "redis-ha force-promote")
        return len(re.findall(r"^. n\d +waiting +\d", screen, re.M)) == len(NODES) and screen

    screen = cluster.wait(advice, 90, "all servers have reported their datasets")
    [command] = remedy(screen, ALTERNATIVE)
    return screen, command


def keys_by_node(cluster):
    return {name: int(cluster.redis(name, "DBSIZE")) for name in NODES}


@pytest.mark.gate
def test_an_empty_server_is_neither_suggested_nor_promoted_without_confirmation(unfenced):
    lose_newest_file(unfenced, f"rm {DUMP}")
    status, command = wait_for_advice(unfenced)
    assert command == "redis-ha force-promote n2"
    assert re.findall(r"^. (n\d) +waiting +(\d+) ", status, re.M) == [("n1", "0"), ("n2", "200"), ("n3", "200")]

    for piped_input in (None, "n2\nn3\n"):
        refused = unfenced.node("n1").run("redis-ha force-promote n1", input=piped_input, check=False)
        assert refused.returncode == 1 and "force-promote n1 --give-up n2 --give-up n3" in refused.stderr, refused
        assert "EMPTY" in refused.stdout and command in refused.stdout
    assert unfenced.node("n1").run("redis-ha force-promote n1 --give-up n1 --give-up n2", check=False).returncode == 1
    with Terminal(unfenced.node("n1"), "redis-ha force-promote n1") as terminal:
        for answer in ("n2", "yes"):
            assert terminal.expect(GIVE_UP)
            terminal.type(answer)
        assert terminal.wait() == 1
    assert (unfenced.promoted(), keys_by_node(unfenced)) == (None, {"n1": 0, "n2": 200, "n3": 200})

    code, text, given_up = confirm_all(unfenced.node("n1"), command)
    assert (code, given_up) == (0, ["n1"]) and "promotes n2 with 200 keys" in text
    assert_serves(unfenced, 200)


def test_an_older_file_is_ranked_by_its_contents(unfenced):
    """n1 loads 100 keys of the 300 that it had saved. The operator overrides the advice, and gets what was shown."""
    lose_newest_file(unfenced, f"mv {DUMP}.old {DUMP}", keys_on_n3=250)
    status, command = wait_for_advice(unfenced, "n2")
    assert command == "redis-ha force-promote n3"
    offsets = [int(offset) for offset in re.findall(r"^. n\d +waiting +\d+ +\d+:(\d+)", status, re.M)]
    assert len(offsets) == 3 and offsets == sorted(set(offsets))
    unfenced.wait(
        lambda: "[data-files-missing" in (unfenced.exit_reason("n2", "monitor") or ""),
        90,
        "crm_mon gives the same cause",
    )

    refused = unfenced.node("n2").run("redis-ha force-promote n2 --give-up n1", check=False)
    assert refused.returncode == 1 and "n3 has 250 keys" in refused.stdout, refused
    done = unfenced.node("n2").run(refused.stderr.splitlines()[-1], timeout=90)
    assert "promotes n2 with 200 keys" in done.stdout
    assert_serves(unfenced, 200)

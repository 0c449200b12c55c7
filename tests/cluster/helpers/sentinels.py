# SPDX-License-Identifier: GPL-2.0-or-later
"""Injects faults into Sentinel, and compares its state with the node attributes."""

import re

from cluster.helpers.example import SENTINEL
from cluster.helpers.findings import finding_ids, remedy_commands, wait_finding
from lab import LabError

FINDING = "sentinel-out-of-sync"
NODES = ("n1", "n2", "n3")


def expected_attributes(cluster, name):
    """Queries the Sentinel of a node for the values of the attributes. Returns None if it does not respond."""
    cli = ["redis-cli", "-p", "26379"]
    try:
        master = cluster.sentinel_master(name)
        quorum = cluster.node(name).output([*cli, "SENTINEL", "CKQUORUM", "mymaster"])
        info = cluster.node(name).output([*cli, "INFO", "sentinel"])
    except LabError:
        return None
    if not master or not info.startswith("# Sentinel"):
        return None
    flags, usable = master["flags"].split(","), re.search(r"(\d+) usable", quorum)
    status = next(
        status
        for status, applies in (
            ("tilt", "sentinel_tilt:1" in info),
            ("no-quorum", not quorum.startswith("OK")),
            ("odown", "o_down" in flags),
            ("sdown", "s_down" in flags),
            ("ok", True),
        )
        if applies
    )
    return {"status": status, "master": f"{master['ip']}:{master['port']}", "sentinels": usable and usable[1]}


def compare_attributes(cluster):
    """Raises LabError unless the attributes match Sentinel's replies both before and after they were read."""
    for node in cluster.lab.nodes_on():
        before = expected_attributes(cluster, node.name)
        actual = {
            suffix: cluster.attributes(f"sentinel-{suffix}").get(node.name)
            for suffix in ("status", "master", "sentinels")
        }
        after = expected_attributes(cluster, node.name)
        if after is None or after != before or after != actual:
            raise LabError(f"{node.name}: Sentinel reports {after}, but the attributes are {actual}")
    return True


def wait_attributes_match_sentinels(cluster):
    cluster.wait(lambda: compare_attributes(cluster), 60, "the attributes match the Sentinels")


def sentinel_killed(cluster, name):
    cluster.signal(name, "redis-sentinel")


def sentinel_stopped(cluster, name):
    """Suspends Sentinel until it is reported as unreachable. It enters TILT mode when it resumes."""
    cluster.signal(name, "redis-sentinel", "STOP")
    cluster.wait(
        lambda: cluster.attributes("sentinel-status").get(name) == "unreachable",
        30,
        f"the Sentinel of {name} is reported as unreachable",
    )
    cluster.signal(name, "redis-sentinel", "CONT")


def identity(cluster, name):
    """Returns the ID of a node's Sentinel, and the password that the agent uses there."""
    return cluster.node(name).read("/var/lib/redis-ha/sentinel/sentinel/identity").split()[:2]


def as_agent(cluster, name, *args):
    cluster.lab.client.run(
        ["redis-cli", "-e", "-h", cluster.node(name).address, "-p", SENTINEL, "--user", "redis-ha", *args],
        env={"REDISCLI_AUTH": identity(cluster, name)[1]},
    )


def wait_in_sync(cluster):
    cluster.wait_sentinels_report(cluster.wait_healthy())
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 90)
    cluster.wait_attributes("sentinel-out-of-sync", {}, 90)


def apply_remedy(cluster, finding, tool):
    (command,) = remedy_commands(finding, tool=tool)
    cluster.node("n1").run(command, timeout=300)
    wait_in_sync(cluster)
    assert FINDING not in finding_ids(cluster, "n1", "check")


def verify_ignored_hellos_are_reported(cluster):
    """The Sentinel of n3 has the right primary and epoch, and still receives the hellos of its peers."""
    wait_in_sync(cluster)
    as_agent(cluster, "n3", "ACL", "SETUSER", "redis-ha", "-publish")
    finding = wait_finding(cluster, "n1", FINDING, "check", on="n3")
    assert "which is not the primary" not in finding["text"]
    assert cluster.attributes("sentinel-out-of-sync") == {"n3": "true"}
    apply_remedy(cluster, finding, "pcs")

# SPDX-License-Identifier: GPL-2.0-or-later
"""The documented settings for Node.js work with the current and the previous major version of each client."""

import pytest

from apps.applications import PROGRAMS, SENTINEL, VIRTUAL_IP, Application
from apps.campaign import Campaign, table
from apps.systems import endpoint_of

# The npm packages that run the settings of each framework. package.json has their versions.
PACKAGES = {
    "ioredis": ("ioredis", "ioredis-5", "iovalkey"),
    "node-redis": ("redis", "redis-5"),
    "bullmq": ("ioredis-5",),
    "redlock": ("ioredis-5",),
}
CLIENTS = [
    Application(
        f"{package} {framework} {route}",
        framework,
        {"worker": ["node", PROGRAMS / "lagging_app.js", package]},
        is_pubsub=True,
        heading=heading,
    )
    for framework, packages in PACKAGES.items()
    for package in packages
    for route, heading in (("vip", VIRTUAL_IP), ("sentinel", SENTINEL))
]


def failures(campaign):
    return [
        f"{each.application.name}: {kind} ({value})"
        for each in campaign.running
        for kind in ("hang", "exit")
        for value in each.values(kind)
    ]


@pytest.mark.release
def test_documented_settings_survive_with_a_lagging_event_loop(system, tmp_path, request):
    """The clients ask the Sentinel on n1 first, so they lose it with the first node. The second is fenced slowly."""
    request.addfinalizer(system.lab.set_fencing)
    with Campaign(system, endpoint_of(system, is_documented=True), tmp_path, CLIENTS) as campaign:
        for event in ("switchover", "switchover", "switchover", "crash"):
            campaign.run(event)
            assert failures(campaign) == []
        for name, fencing_s in (("n1", 0), ("n3", 20)):
            if system.primary() != name:
                system.lab.node(name).run(["redis-ha", "switchover", name])
            system.move_vip(name)
            campaign.require_work()
            system.lab.set_fencing(delay=fencing_s)
            campaign.run("node-loss")
            assert failures(campaign) == []
        print(table(campaign.results()))

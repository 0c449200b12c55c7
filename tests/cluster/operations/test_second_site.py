# SPDX-License-Identifier: GPL-2.0-or-later
"""Follows the runbook for a second site. The lab's client host stands for the second site."""

import subprocess
from contextlib import contextmanager

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from documents import commands, sample_output

SECOND_SITE = "docs/runbooks/second-site.md"


@pytest.fixture(params=["fast", "durable"])
def site(request, pytestconfig):
    with new_lab(pytestconfig, "site", token=TOKEN) as lab:
        cluster = ProfileCluster(lab, request.param)
        cluster.wait_healthy()
        yield cluster


def localized(site, text):
    return text.replace("192.0.2.10", site.address).replace("198.51.100.11", site.lab.client.address)


def run(site, host, *lines):
    return host.output(localized(site, "\n".join(["set -e", *lines])), env={"REDISCLI_AUTH": site.password}, timeout=300)


def remote(site, command):
    return run(site, site.lab.client, f"redis-cli -h 198.51.100.11 {command}")


@contextmanager
def remote_server(site, config):
    with site.lab.client.popen(["redis-server", str(config)], stdout=subprocess.DEVNULL) as server:
        try:
            yield
        finally:
            server.terminate()


def assert_replicates(site, value):
    site.via_vip_retrying("SET", "key", value)
    site.wait(lambda: remote(site, "GET key") == value, 60, "the second site has the write")
    assert run(site, site.lab.client, *commands(SECOND_SITE, "Set up the replica")) == "master_link_status:up"


def test_a_second_site_takes_over_and_hands_back(site, tmp_path):
    (settings,) = sample_output(SECOND_SITE, "Set up the replica")
    config = tmp_path / "redis.conf"
    config.write_text(f"dir {tmp_path}\n" + localized(site, settings).replace("PASSWORD", site.password))
    with remote_server(site, config):
        assert_replicates(site, "first")
        for turn in range(2):
            site.kill_redis(failed := site.promoted())
            site.wait_promoted_elsewhere(failed)
            assert_replicates(site, f"after failover {turn}")
            site.wait(lambda: site.node("n1").output("redis-ha"), 90, "the state is OK")
        for node in site.lab.nodes:
            node.power_off()
        assert run(site, site.lab.client, *commands(SECOND_SITE, "Take over")).split() == ["OK", "OK"]
        assert remote(site, "SET taken over") == "OK"
    with remote_server(site, config):
        for node in site.lab.nodes:
            node.power_on()
        site.lab.wait_online()
        site.wait_healthy()
        assert remote(site, "GET taken") == "over"
        copy, restore, *replicate = commands(SECOND_SITE, "Return to the first site")
        assert "Restore complete" in run(site, site.node("n1"), copy, f"echo restore | {restore}")
        assert site.via_vip_retrying("GET", "taken") == "over"
        assert run(site, site.node("n1"), *replicate).split() == ["OK", "OK"]
        assert_replicates(site, "back")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for a shared cluster that follows a plain server."""

import pytest

from cluster.helpers.standby import OLD_PASSWORD, PlainServer, follow, share_password


@pytest.fixture
def old(cluster, tmp_path):
    """A plain server with 100 keys. Its key `origin` differs from that of the cluster."""
    share_password(cluster, OLD_PASSWORD)
    cluster.via_vip_retrying("SET", "origin", "cluster")
    with PlainServer(cluster.lab, tmp_path, "--repl-diskless-sync-delay", 0) as server:
        server.call("MSET", "origin", "upstream", *(part for number in range(99) for part in (f"key:{number}", number)))
        yield server


@pytest.fixture
def standby(cluster, old):
    """The test must end standby mode itself."""
    follow(cluster, old.address)
    return cluster

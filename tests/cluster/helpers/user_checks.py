# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks what the applications' user may do in a running cluster, and whether a login has failed."""

import pytest

from cluster.helpers.findings import finding_ids
from cluster.helpers.load import connect
from observer.resp import Refused

WARNING = "clients-are-administrators"


def assert_applications_are_restricted(cluster):
    with connect(cluster) as application:
        for command in ("CONFIG SET appendfsync no", "CONFIG GET masterauth", "ACL SETUSER x", "REPLICAOF NO ONE"):
            with pytest.raises(Refused, match="NOPERM"):
                application.call(*command.split())
        assert application.call("EVAL", "return redis.call('SET', 'key', 'value')", 0) == "OK"
    assert WARNING not in finding_ids(cluster, "n1", "check")


def refused_logins(cluster):
    return [name for name in cluster.names if "\nreason\nauth\n" in cluster.redis(name, "ACL", "LOG", "100")]

# SPDX-License-Identifier: GPL-2.0-or-later
"""No reload of HAProxy and no death of haproxy-watch lets a connection reach a server that the route does not name."""

import inspect
import json
import sys

import pytest

from certificates import Authority
from cluster.helpers import route_race
from cluster.helpers.example import EXAMPLE_DIR, login_checks_config
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.labs import new_lab
from cluster.helpers.tls import CONVERT, EDIT, GUIDE, TLS_DIR
from documents import commands

CHANGES = 200


def enable_tls(node, directory):
    authority = Authority(directory)
    for name, path in zip(("ca.crt", "redis.crt", "redis.crt.key"), (authority.file, *authority.sign("redis"))):
        node.write(f"{TLS_DIR}/{name}", path.read_text())
    node.run(commands(GUIDE, CONVERT)[EDIT][-1])


@pytest.mark.release
@pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])
def test_routes_race_with_reloads_and_kills(pytestconfig, tmp_path, report_figure, uses_tls):
    with new_lab(pytestconfig, "race", nodes=1) as lab:
        node = lab.node("n1")
        node.write(HAPROXY_CFG, login_checks_config() if uses_tls else (EXAMPLE_DIR / "haproxy.cfg").read_text())
        node.write("/etc/redis-ha/auth", "password race\n", 0o600)
        if uses_tls:
            enable_tls(node, tmp_path)
        script = inspect.getsource(route_race)
        result = json.loads(node.output([sys.executable, "-c", script, CHANGES, *[TLS_DIR] * uses_tls], timeout=900))
        version = node.output("haproxy -v").split()[2]
    report_figure(
        f"HAProxy {version}{' with TLS' * uses_tls}: {result['changes']} routes, {result['reloads']} reloads,"
        f" {result['kills']} kills, {len(result['misrouted'])} of {result['connections']} connections misrouted"
    )
    assert (result["changes"], result["misrouted"], result["problems"]) == (CHANGES, [], [])

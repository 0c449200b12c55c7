# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the test write of `redis-ha status` against real servers. A stub provides the reports of redis-watch.
There is no cluster, so the state is degraded at best. `status` has short timeouts, so a loaded machine may need several
attempts."""

import json
import socketserver
import subprocess
import threading
from contextlib import suppress

import pytest

import ocf
from redis_kit import promoted, stub_watch


def format_report(primary, ports, presence="present", is_hung=False):
    """Returns the report of n0 from its state on. `ports` has the port of each other node."""
    lines = [f"state=has-primary primary={primary} down-since-exact=1"]
    for name, port in ports.items():
        state = (presence, "primary", int(is_hung)) if name == primary else ("present", "replica", 0)
        lines.append(
            "node name={} presence={} status={} since=1 epoch=1 offset=1 priority=100 hung={} "
            "host=127.0.0.1 port={}".format(name, *state, port)
        )
    return "\n".join([*lines, "end"])


@pytest.fixture
def status():
    """status(REDIS, REPORT) returns the JSON of `status`, with that resource's credentials. REPORT is a function that
    is called for each request to redis-watch."""

    def run(one, report):
        instance = one.agent.instance
        with stub_watch(one, lambda: f"redis-ha-report 2 resource={instance} node=n0 {report()}"):
            return json.loads(
                subprocess.run(
                    [ocf.INSTALLED / "usr/sbin/redis-ha", "status", "--json", "--resource", instance],
                    capture_output=True,
                    timeout=60,
                    check=False,
                ).stdout
            )

    return run


def finding_ids(result):
    return {finding["id"] for finding in result["findings"]}


def test_write_that_spans_a_switchover_is_repeated_on_the_new_primary(redis, status, until):
    old, new = redis(), promoted(redis)
    old.must("start")
    ports = {"n1": old.port, "n2": new.port}

    def report():
        return format_report("n2" if "errorstat_READONLY" in old.info() else "n1", ports)

    def new_primary_is_tested():
        for one in (old, new):
            one.call("CONFIG", "RESETSTAT")
        state = status(old, report)["state"]
        return state == "degraded" and "cmdstat_setrange:calls=1," in str(new.call("INFO", "commandstats"))

    until(new_primary_is_tested, "a single run tests the new primary, and reports no outage")


def wait_for_finding(until, status, one, finding_id):
    """Returns the first result with that finding. No monitor runs, so only the test write can cause it."""

    def attempt():
        result = status(one, lambda: format_report("n1", {"n1": one.port}))
        return result if finding_id in finding_ids(result) else None

    return until(attempt, f"status reports {finding_id}")


def test_primary_that_stays_read_only_is_down(redis, status, until):
    one = redis()
    one.must("start")
    assert wait_for_finding(until, status, one, "writes-rejected")["state"] == "down"


def test_primary_at_maxclients_is_reported_at_once(redis, full, status, until):
    one = promoted(redis)
    release = full(one)
    result = wait_for_finding(until, status, one, "maxclients-reached")
    release()
    assert result["state"] == "degraded"
    assert result["says"].startswith("New clients cannot")


@pytest.mark.parametrize("doubt", [{"presence": "silent"}, {"is_hung": True}], ids=["silent", "hung"])
def test_password_is_not_sent_to_a_primary_that_its_node_does_not_confirm(redis, status, until, doubt):
    """Any user of that node could be listening on the port."""
    one, received = redis("requirepass secret"), []

    class Impostor(socketserver.BaseRequestHandler):
        def handle(self):
            with suppress(OSError):
                while request := self.request.recv(4096):
                    received.append(request)
                    self.request.sendall(b"+PONG\r\n")

    with socketserver.TCPServer(("127.0.0.1", 0), Impostor) as impostor:
        threading.Thread(target=impostor.serve_forever, args=(0.05,)).start()
        try:
            report = format_report("n1", {"n1": impostor.server_address[1]}, **doubt)
            until(lambda: status(one, lambda: report) and received, "the port has been probed")
        finally:
            impostor.shutdown()
    assert b"secret" not in b"".join(received)

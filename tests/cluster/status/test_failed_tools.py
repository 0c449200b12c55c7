# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that the verbs need no environment, and never take a failed tool for a fact about the cluster."""

import json
import re
from contextlib import contextmanager

import pytest

from cluster.helpers.findings import report
from cluster.helpers.standby import PlainServer

BACKUPS = "/var/backups/redis"
ENVIRONMENTS = {"cron": ["PATH=/usr/bin:/bin"]}
# The commands that turn the program $tool into a faulty one, after the original has been moved away
FAULTS = {
    "missing": "true",
    "not executable": "touch $tool",
    "killed": "printf '#!/bin/sh\\nkill -9 $$\\n' >$tool && chmod +x $tool",
    "failing": "printf '#!/bin/sh\\necho libcib is missing >&2; exit 127\\n' >$tool && chmod +x $tool",
    "unparsable": "printf '#!/bin/sh\\necho nonsense\\n' >$tool && chmod +x $tool",
}
HANGING = "printf '#!/bin/sh\\nexec sleep 60\\n' >$tool && chmod +x $tool"
FALSE_CLAIMS = re.compile("not running|not managed|no such|does not respond")


@contextmanager
def broken(node, tool, fault):
    path = node.output(f"command -v {tool}").strip()
    node.run(f"tool={path}; mv $tool $tool.real && {fault}")
    try:
        yield
    finally:
        node.run(["mv", f"{path}.real", path])


def run(node, *args, environment=(), answer=""):
    result = node.run(["env", "-i", *environment, "/usr/sbin/redis-ha", *args], input=answer, check=False, timeout=300)
    print(f"{node.name}# redis-ha {' '.join(args)}\n{result.stdout}{result.stderr}exit code {result.returncode}")
    return result


def backup_time(node):
    found = re.search(r"^redis_ha_last_backup_time_seconds\S+ (\d+)$", node.output("redis-ha metrics"), re.M)
    return found and int(found[1])


def wait_ok(cluster):
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the status is OK")


@pytest.mark.parametrize("environment", ENVIRONMENTS.values(), ids=ENVIRONMENTS)
def test_every_verb_works_without_the_usual_environment(cluster, environment, tmp_path):
    node, tested = cluster.node("n1"), set()

    def verb(*args, code=0, answer=""):
        result = run(node, *args, environment=environment, answer=answer)
        assert code is None or result.returncode == code, result
        assert not re.search("cannot be run|not running|could not be recorded|not known", result.stdout + result.stderr)
        tested.add(args[0])
        return result.stdout + result.stderr

    wait_ok(cluster)
    verb("status")
    findings = json.loads(verb("check", "--json", code=None))["findings"]
    assert not {"tool-failed", "node-check-failed", "start-not-verified"} & {each["id"] for each in findings}
    verb("findings")
    verb("history")
    verb("node-info")
    verb("password", "finish", answer=cluster.password)
    verb("sync", "--dry-run")
    assert "nothing to add" in verb("setup", "--profile", "fast", code=None)
    node.write("/tmp/appended.conf", "")
    verb("append-config", "hz 10", "--file", "/tmp/appended.conf")
    assert "primary" in verb("force-promote", cluster.replicas()[0], code=1)
    backup = re.search(r"^/.*\.rdb$", verb("backup", BACKUPS), re.M)[0]
    assert "\nredis_ha_last_backup_time_seconds{" in verb("metrics")
    verb("switchover")
    # The nodes have no sshd. Like ssh, this stand-in is found through PATH, and runs the command in a shell.
    with broken(node, "ssh", "printf '#!/bin/sh\\nexec sh -c \"$5\"\\n' >$tool && chmod +x $tool"):
        verb("restart", cluster.replicas()[0], "--run", "crm_mon --version")
    verb("restore", backup, answer="restore\n")
    wait_ok(cluster)
    with PlainServer(cluster.lab, tmp_path, password=cluster.password) as upstream:
        upstream.call("SET", "origin", "upstream")
        verb("follow", upstream.address, "--yes")
        verb("take-over", "--yes")
    assert tested == set(re.findall(r"^## redis-ha (\S+)$", node.output("redis-ha help --markdown"), re.M))


@pytest.mark.parametrize("tool", ["crm_mon", "/usr/libexec/redis-ha/redis-ha-cib"])
def test_a_failed_tool_is_named_and_the_state_is_unknown(cluster, tool):
    node = cluster.node(cluster.replicas()[0])
    backup = re.search(r"^/.*\.rdb$", run(node, "backup", BACKUPS).stdout, re.M)[0]
    for name, fault in FAULTS.items():
        with broken(node, tool, fault):
            status = report(cluster, node.name)
            assert (status["state"], status["findings"][0]["id"]) == ("unknown", "tool-failed"), name
            for args in (["status"], ["check"], ["restart"], ["restore", backup], ["setup", "--sentinel"]):
                result = run(node, *args)
                output = result.stdout + result.stderr
                assert result.returncode != 0 and tool in output and not FALSE_CLAIMS.search(output), name
    with broken(node, tool, HANGING):
        result = run(node, "status")
        assert result.returncode != 0 and f"{tool} did not finish in time" in " ".join(result.stdout.split())


@pytest.mark.parametrize("tool, finding", [("crm_simulate", "tool-failed"), ("systemctl", "node-check-failed")])
def test_check_does_not_pass_what_it_could_not_test(cluster, tool, finding):
    node = cluster.node("n1")
    for name in ("not executable", "killed", "unparsable"):
        with broken(node, tool, FAULTS[name]):
            texts = [each["text"] for each in report(cluster, "n1", "check")["findings"] if each["id"] == finding]
        assert texts and tool in texts[0], name


def test_a_backup_that_is_not_recorded_says_why(cluster):
    node = cluster.node("n1")
    with broken(node, "crm_attribute", FAULTS["killed"]):
        result = run(node, "backup", BACKUPS)
    assert "Verified backup" in result.stdout
    assert re.search("could not be recorded.*crm_attribute was killed", result.stderr)


def test_the_record_of_a_backup_outlives_the_node_that_took_it(cluster):
    cluster.discard_after_test()
    cluster.move_primary_to("n1")
    first, last = cluster.node("n1"), cluster.node("n3")
    first.run("for node in n1 n2 n3; do crm_attribute --node $node --name redis-backup --delete; done")
    assert run(last, "backup", BACKUPS).returncode == 0
    recorded = backup_time(last)
    assert recorded

    last.run("systemctl stop pacemaker corosync", timeout=180)
    assert backup_time(first) == recorded
    # This is what the removal of a node does to the CIB.
    configuration = first.output("cibadmin --query --xpath \"//nodes/node[@uname='n3']\"")
    first.run("cibadmin --delete --xpath \"//nodes/node[@uname='n3']\"")
    assert backup_time(first) == recorded
    first.run(["cibadmin", "--modify", "--allow-create", "--scope", "nodes", "--xml-text", configuration])
    last.run("systemctl start corosync pacemaker")

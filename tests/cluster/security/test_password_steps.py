# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the steps of `redis-ha password` out of order, with faults, and on a node that only votes.

Until the last test, the cluster has one password, so that all programs depend on it.
"""

import json
from contextlib import contextmanager

import pytest

from cluster.helpers.findings import finding_ids
from cluster.helpers.labs import new_lab
from cluster.helpers.passwords import NEW_PASSWORD, NODES, accepting
from cluster.helpers.setup_cluster import CONF, GUIDE, SetupCluster, remove_admin
from cluster.helpers.updates import outdated_processes, replace

SERVERS, VOTER = ["n1", "n2"], "n3"
AUTH = "/etc/redis-ha/auth"
OTHER = "another-pässword"


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    with new_lab(pytestconfig, "steps") as lab:
        cluster = SetupCluster(
            lab, GUIDE, "Choose a profile", {"--profile fast": f"--profile standard --voter {VOTER}"}
        )
        remove_admin(cluster)
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    wait_ok(shared_cluster)
    return shared_cluster


def wait_ok(cluster):
    cluster.wait(lambda: cluster.node("n1").output("redis-ha"), 120, "the state is OK", every=1)


def snapshot(cluster, name):
    return cluster.node(name).output(
        f"find /etc/redis /etc/redis-ha -type f | sort | xargs md5sum; stat -c '%U %G %a' {CONF};"
        "cibadmin -Q -o nodes | grep password || true"
    )


def step(cluster, name, which, password, code=0):
    """`which` may be followed by options."""
    result = cluster.node(name).run(f"redis-ha password {which} --json", input=password, check=False, timeout=180)
    assert result.returncode == code, result
    assert password not in result.stdout + result.stderr
    return result.stderr if code else json.loads(result.stdout)


def refusal(cluster, name, which, password):
    before = snapshot(cluster, name)
    text = step(cluster, name, which, password, code=1)
    assert snapshot(cluster, name) == before
    return text


def take(cluster, names, which, password):
    for name in names:
        assert step(cluster, name, which, password)["changed"]
        assert not step(cluster, name, which, password)["changed"]


@contextmanager
def irreplaceable(node, path):
    """Nothing can be renamed over a mount point."""
    node.run(["mount", "--bind", path, path])
    try:
        yield
    finally:
        node.run(["umount", path])


def test_steps_out_of_order_are_refused(cluster):
    old = cluster.password
    assert "password add" in refusal(cluster, "n1", "use", NEW_PASSWORD)
    take(cluster, SERVERS, "add", NEW_PASSWORD)
    assert f"{VOTER} does not have both" in refusal(cluster, "n1", "use", NEW_PASSWORD)
    assert "another change" in refusal(cluster, "n1", "add", OTHER)
    assert "password use" in refusal(cluster, "n1", "finish", NEW_PASSWORD)

    take(cluster, [VOTER], "add", OTHER)  # This stands for a typing error.
    assert "n1 rejects" in refusal(cluster, VOTER, "use", OTHER)
    take(cluster, ["n1"], "use", NEW_PASSWORD)
    assert "n2 does not use" in refusal(cluster, "n1", "finish", NEW_PASSWORD)
    assert "n1 does not use" in refusal(cluster, "n2", "finish", old)
    take(cluster, ["n2"], "use", NEW_PASSWORD)
    assert f"{VOTER} does not use" in refusal(cluster, "n1", "finish", NEW_PASSWORD)
    take(cluster, [VOTER], "add", NEW_PASSWORD)
    take(cluster, [VOTER], "use", NEW_PASSWORD)

    take(cluster, ["n1"], "finish", NEW_PASSWORD)
    assert "n1 does not have both" in refusal(cluster, "n2", "use", old)
    assert "another change" in refusal(cluster, "n1", "add", OTHER)
    take(cluster, ["n2", VOTER], "finish", NEW_PASSWORD)
    cluster.password = NEW_PASSWORD
    assert (accepting(cluster, old), accepting(cluster, NEW_PASSWORD)) == ([], SERVERS)
    wait_ok(cluster)
    for node in cluster.lab.nodes:
        for password, places in ((old, "/etc/redis /etc/redis-ha /var/lib/redis-ha"), (NEW_PASSWORD[:8], "")):
            found = node.run(
                f"grep -rlsFf - {places} /run/redis-ha /var/log /var/lib/pacemaker", input=password, check=False
            )
            assert found.stdout == ""


def test_incomplete_steps_are_resumed_and_a_change_is_canceled(cluster):
    node, before = cluster.node("n2"), [snapshot(cluster, name) for name in NODES]
    take(cluster, ["n1", VOTER], "add", OTHER)
    with irreplaceable(node, CONF):
        assert CONF in step(cluster, "n2", "add", OTHER, code=2)
    assert "n2 does not have both" in refusal(cluster, "n1", "use", OTHER)
    take(cluster, ["n2"], "add", OTHER)

    take(cluster, ["n1", VOTER], "use", OTHER)
    with irreplaceable(node, AUTH):
        assert AUTH in step(cluster, "n2", "use", OTHER, code=2)
    assert "n2 does not use" in refusal(cluster, "n1", "finish", OTHER)
    node.run("pcs resource meta sentinel-clone maintenance=true && crm_resource --wait", timeout=120)
    assert "Sentinel is not known to have" in step(cluster, "n2", "use", OTHER, code=2)
    assert "n2 does not use" in refusal(cluster, "n1", "finish", OTHER)
    node.run("pcs resource meta sentinel-clone maintenance=")
    take(cluster, ["n2"], "use", OTHER)

    take(cluster, NODES, "use", cluster.password)
    with irreplaceable(node, CONF):
        assert CONF in step(cluster, "n2", "finish", cluster.password, code=2)
    assert "n2 does not have both" in refusal(cluster, "n1", "use", OTHER)
    take(cluster, NODES, "finish", cluster.password)
    assert accepting(cluster, OTHER) == []
    assert [snapshot(cluster, name) for name in NODES] == before


def test_a_node_without_the_password_does_not_block_a_change(cluster):
    voter = cluster.node(VOTER)
    files = f"{CONF} {AUTH} /etc/haproxy/haproxy.cfg"
    voter.run(f"pcs node standby {VOTER} --wait && tar --remove-files -cPf /run/files.tar {files}", timeout=120)
    take(cluster, NODES, "add", OTHER)
    take(cluster, ["n1"], "use", OTHER)
    take(cluster, ["n1"], "use", cluster.password)
    take(cluster, NODES, "finish", cluster.password)
    voter.run(f"tar -xPf /run/files.tar && rm /run/files.tar && pcs node unstandby {VOTER} --wait", timeout=120)


def test_a_node_that_has_missed_a_change_catches_up_alone(cluster):
    voter = cluster.node(VOTER)
    voter.run(f"sed -Ei 's/^(requirepass|masterauth|password) .*/\\1 retired/' {CONF} {AUTH}")
    for which in ("add", "use", "finish"):
        take(cluster, [VOTER], which, cluster.password)
    assert "retired" not in voter.read(CONF) + voter.read(AUTH)


@pytest.mark.parametrize(
    "edit, reason",
    [
        (f"grep ^requirepass {CONF} >/etc/redis/extra && echo include /etc/redis/extra >>{CONF}", "included file"),
        (f"mv {CONF} /etc/redis/extra && ln -s extra {CONF}", "symbolic link"),
        (f"printf '# \\0\\n\\nhz 20\\n' >>{CONF}", "NUL byte"),
        (f"echo masteruser copy >>{CONF}", "ACL users"),
        (f"echo masterauth different >>{CONF}", "different passwords"),
        ("echo tcp-check send AUTH secret >>/etc/haproxy/haproxy.cfg", "health checks"),
    ],
    ids=lambda text: text[:20],
)
def test_files_that_cannot_be_changed_completely_are_left_alone(cluster, edit, reason):
    node = cluster.node("n1")
    node.run(f"tar -cPf /run/files.tar {CONF} /etc/haproxy/haproxy.cfg && {edit}")
    try:
        assert reason in refusal(cluster, "n1", "add", OTHER)
        assert step(cluster, "n1", "check", cluster.password)["in_use"]
    finally:
        node.run("tar -xPf /run/files.tar && rm -f /run/files.tar /etc/redis/extra")


def test_a_conversion_that_the_server_could_not_finish_does_not_begin(cluster):
    """The command sees a server without MIGRATE. Like Redis 6.2, that exits on the default user's restrictions."""
    node, before = cluster.node("n1"), snapshot(cluster, "n1")
    node.run(r"LC_ALL=C sed 's/migrate\x00/xigrate\x00/g' /usr/bin/redis-server >/tmp/old; chmod 755 /tmp/old")
    command = "mount --bind /tmp/old /usr/bin/redis-server && redis-ha password add --admin"
    result = node.run(["unshare", "--mount", "sh", "-c", command], input=OTHER, check=False, timeout=180)
    node.run("rm /tmp/old")
    assert result.returncode == 1 and "could not start" in result.stderr and "nknown command" in result.stderr, result
    assert OTHER not in result.stderr and snapshot(cluster, "n1") == before


def test_a_voter_that_restarts_its_updated_programs_can_log_in(cluster):
    voter = cluster.node(VOTER)
    replace(voter, "/usr/bin/redis-server /usr/sbin/haproxy")
    command = cluster.node("n1").run("redis-ha restart --updated").stderr.partition("Run this there: ")[2].strip()
    assert voter.run(f"{command} --dry-run").stdout == f"{VOTER} sentinel\n{VOTER} haproxy\n"
    voter.run(command, timeout=300)
    assert outdated_processes(voter) == set()
    assert "redis-restart" not in voter.output("cibadmin -Q -o constraints")
    wait_ok(cluster)


def test_a_conversion_with_mistakes_and_a_change_afterwards(cluster):
    """The setting makes Redis reject a user whose channels are not reset first."""
    admin, cluster.example.password = "of the administrator", cluster.password
    for name in SERVERS:
        cluster.node(name).run("redis-ha append-config 'acl-pubsub-default allchannels'")
        cluster.redis(name, "CONFIG", "SET", "acl-pubsub-default", "allchannels")
    take(cluster, ["n1"], "add --admin", admin)
    take(cluster, ["n2"], "add --admin", "mistyped")
    assert "with --admin is in progress" in refusal(cluster, "n1", "add", OTHER)
    assert "n2 rejects" in refusal(cluster, "n1", "use --admin", admin)
    take(cluster, ["n2"], "add --admin", admin)
    assert f"{VOTER} does not have both" in refusal(cluster, "n1", "use --admin", admin)
    take(cluster, [VOTER], "add --admin", admin)
    take(cluster, ["n1", VOTER], "use --admin", admin)
    assert "n2 does not use" in refusal(cluster, "n1", "finish --admin", admin)
    with irreplaceable(cluster.node("n2"), CONF):
        assert CONF in step(cluster, "n2", "use --admin", admin, code=2)
    cluster.kill_redis("n2")
    wait_ok(cluster)
    take(cluster, ["n2"], "use --admin", admin)
    take(cluster, NODES, "finish --admin", admin)
    cluster.forget_admin()
    cluster.node("n1").run("redis-ha restart", timeout=300)
    assert "clients-are-administrators" not in finding_ids(cluster, "n1", "check")

    old = cluster.password
    for which in ("add", "use", "finish"):
        take(cluster, NODES, which, "the last one")
    assert (accepting(cluster, old), accepting(cluster, "the last one")) == ([], SERVERS)
    wait_ok(cluster)

# SPDX-License-Identifier: GPL-2.0-or-later
"""The ACL permissions in docs/security.md are sufficient, and each of them is needed.

Clients use the user `default`, the agent and redis-watch `ha`, replicas `copy`, HAProxy's health
checks `haproxy`, and Sentinel and its agent `sentinel`.
"""

import re
import secrets
from hashlib import sha256

import pytest

from cluster.helpers.acl_guide import ACL_LINES, AUTH, DOCUMENT, HAPROXY_EDIT, user_line
from cluster.helpers.backup_kit import assert_round_trip
from cluster.helpers.example import WATCH_LOG, login_checks_config
from documents import commands

NODES = ("n1", "n2", "n3")
PERMISSIONS = {fields[1]: fields[4:] for fields in map(str.split, ACL_LINES.splitlines()) if fields[0] == "user"}


@pytest.fixture(scope="module")
def _acl_cluster(bare_cluster):
    """Deploys the example with the guide's changes. No component has the password of the clients."""
    example, password = bare_cluster.example, secrets.token_hex(16)

    def edit(name, old, new):
        text = example.text(name)
        assert old in text, f"{name}: expected {old}"
        (example.directory / name).write_text(text.replace(old, new))

    acl_lines = ACL_LINES.replace("PASSWORD", password).replace("HASH", sha256(password.encode()).hexdigest())
    edit("redis.conf", f'masterauth "{example.password}"\n', acl_lines)
    edit("auth", f"password {example.password}\n", f"username sentinel\npassword {password}\n")
    (example.directory / "haproxy.cfg").write_text(login_checks_config())
    edit("haproxy.cfg", *HAPROXY_EDIT)
    edit("cluster.pcs.sh", "ocf:redis-ha:redis", f"ocf:redis-ha:redis auth_file={AUTH}")
    for node in bare_cluster.lab.nodes:
        node.write(AUTH, f"username ha\npassword {password}\n", 0o600)
    example.deploy("pcs")
    bare_cluster.wait_healthy()
    return bare_cluster


@pytest.fixture
def acl_cluster(_acl_cluster):
    """The denials and failures that a test provokes are cleared after it."""
    yield _acl_cluster
    _acl_cluster.wait_healthy()
    on_all_servers(_acl_cluster, "ACL", "LOG", "RESET")
    _acl_cluster.cleanup()


def denied_requests(cluster):
    """Returns the pairs of user and command or channel in the ACL LOG of all servers."""
    found = set()
    for node in cluster.lab.nodes_on():
        fields = cluster.redis(node.name, "ACL", "LOG").splitlines()
        pairs = list(zip(fields, fields[1:]))
        objects = [value for key, value in pairs if key == "object"]
        found |= set(zip([value for key, value in pairs if key == "username"], objects))
    return found


def on_all_servers(cluster, *args):
    for node in cluster.lab.nodes_on():
        cluster.redis(node.name, *args)


@pytest.mark.release
def test_permissions_suffice_for_a_switchover_and_a_failover(acl_cluster):
    primary = acl_cluster.wait_healthy()
    primary = acl_cluster.move_primary_to("n2" if primary != "n2" else "n3")
    acl_cluster.kill_redis(primary)
    new = acl_cluster.wait_promoted_elsewhere(primary)
    assert acl_cluster.wait_healthy() == new
    acl_cluster.wait_sentinels_report(new)
    acl_cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    acl_cluster.settle()
    assert (denied_requests(acl_cluster), acl_cluster.failures_except_crashes()) == (set(), [])


def test_permissions_suffice_for_backup_and_restore(acl_cluster):
    assert_round_trip(acl_cluster)


@pytest.mark.release
def test_only_root_can_reconfigure_sentinel(acl_cluster):
    primary = acl_cluster.wait_healthy()
    [command] = commands("docs/security.md", "Run administrative Sentinel commands")
    for node in acl_cluster.lab.nodes:
        assert "NOPERM" in acl_cluster.sentinel(node.name, "REMOVE", "mymaster")
        assert node.output(command) == "1"
    acl_cluster.wait_sentinels_report(primary)
    acl_cluster.wait_attributes("sentinel-sentinels", dict.fromkeys(NODES, "3"), 60)


def test_application_user_can_write_and_publish_but_not_flush_or_spoof_sentinel(acl_cluster):
    some_channels, all_channels = re.search(r"write\s+`(&\S+)`\s+for\s+`(&\S+)`", DOCUMENT).groups()
    rules = user_line("app").replace(all_channels, some_channels).replace("HASH", 64 * "a").split()[1:]
    on_all_servers(acl_cluster, "ACL", "SETUSER", *rules)
    assert acl_cluster.via_vip_retrying("ACL", "DRYRUN", "app", "SET", "any:key", "1") == "OK"
    assert acl_cluster.via_vip_retrying("ACL", "DRYRUN", "app", "PUBLISH", "news", "1") == "OK"
    for command in (("FLUSHALL",), ("PUBLISH", "__sentinel__:hello", "1")):
        assert "no permissions" in acl_cluster.via_vip_retrying("ACL", "DRYRUN", "app", *command)


@pytest.mark.parametrize("user", ["sentinel", "haproxy"])
def test_every_documented_permission_is_used(acl_cluster, user):
    """The agent tests cover the users `ha` and `copy`."""

    def revoke(revocation, prefix):
        expected = {(user, rule[1:]) for rule in PERMISSIONS[user] if rule[0] == prefix}
        on_all_servers(acl_cluster, "ACL", "SETUSER", user, revocation)
        on_all_servers(acl_cluster, "CLIENT", "KILL", "USER", user)
        acl_cluster.wait(lambda: expected <= denied_requests(acl_cluster), 60, f"{expected} were all denied")

    # Channels come first, because Redis does not check the channel of a command that is denied.
    revoke("resetchannels", "&")
    revoke("-@all", "+")
    on_all_servers(acl_cluster, "ACL", "SETUSER", user, *PERMISSIONS[user])


def test_replica_that_lacks_a_permission_is_not_promoted_and_logs_it_once(acl_cluster):
    """The permission is revoked at run time on the replica that would be promoted next."""
    old = acl_cluster.wait_healthy()
    restricted, successor = sorted(acl_cluster.replicas())
    acl_cluster.redis(restricted, "ACL", "SETUSER", "ha", "-client|pause")
    acl_cluster.kill_redis(old)
    acl_cluster.wait(lambda: acl_cluster.promoted() == successor, 60, f"{successor} is promoted")
    reason = acl_cluster.wait(
        lambda: acl_cluster.exit_reason(restricted, "monitor"), 30, "the monitor reports the denial"
    )
    assert "NOPERM" in reason and "client|pause" in reason
    assert len(acl_cluster.log_lines(restricted, WATCH_LOG, "Redis rejects a required command")) == 1
    acl_cluster.redis(restricted, "ACL", "SETUSER", "ha", "+client|pause")
    acl_cluster.wait(
        lambda: acl_cluster.attributes("master-redis").get(restricted) not in (None, "-INFINITY"),
        90,
        f"{restricted} is eligible for promotion again",
    )

# SPDX-License-Identifier: GPL-2.0-or-later
"""Each part of the cluster is a user of Redis with the rights that docs/how-to/acl-users.md gives it, and no others.

     clients       default      redis-watch, agent   ha         replicas   copy
     HAProxy's checks  haproxy  Sentinel, its agent  sentinel
"""

import re
import secrets
from hashlib import sha256

import pytest

from cluster.backup_kit import assert_round_trip
from cluster.example import WATCH_LOG
from documents import TOP, commands

NODES = ("n1", "n2", "n3")
DOCUMENT = (TOP / "docs/how-to/acl-users.md").read_text()
LINES = re.search(r"^```\n(user .*?)^```$", DOCUMENT, re.M | re.S)[1]
RIGHTS = {words[1]: words[4:] for words in map(str.split, LINES.splitlines()) if words[0] == "user"}
AS_HAPROXY = re.search(r"replace `(.*?)` with `(.*?)`", DOCUMENT).groups()
AUTH = "/etc/redis-ha/auth-of-redis"


@pytest.fixture(scope="module")
def users(bare_cluster):
    """The example, changed as the document says; the clients' password is in none of these places."""
    example, password = bare_cluster.example, secrets.token_hex(16)

    def edit(name, old, new):
        text = example.text(name)
        assert old in text, f"{name}: expected {old}"
        (example.directory / name).write_text(text.replace(old, new))
    edit("redis.conf", f'masterauth "{example.password}"\n', LINES.replace("PASSWORD", password).replace("HASH", sha256(password.encode()).hexdigest()))
    edit("auth", f"password {example.password}\n", f"username sentinel\npassword {password}\n")
    edit("haproxy.cfg", *AS_HAPROXY)
    edit("cluster.pcs.sh", "ocf:redis-ha:redis", f"ocf:redis-ha:redis auth_file={AUTH}")
    for node in bare_cluster.lab.nodes:
        node.write(AUTH, f"username ha\npassword {password}\n", 0o600)
    example.deploy("pcs")
    bare_cluster.wait_healthy()
    return bare_cluster


def refused(cluster):
    """(user, what) that a server has refused, by the servers' own lists."""
    found = set()
    for node in cluster.lab.nodes_on():
        words = cluster.redis(node.name, "ACL", "LOG").splitlines()
        pairs = list(zip(words, words[1:]))
        whats = [value for key, value in pairs if key == "object"]
        found |= set(zip([value for key, value in pairs if key == "username"], whats))
    return found


def everywhere(cluster, *words):
    for node in cluster.lab.nodes_on():
        cluster.redis(node.name, *words)


def test_the_rights_suffice_for_a_move_and_a_crash(users):
    primary = users.wait_healthy()
    primary = users.move_primary_to("n2" if primary != "n2" else "n3")
    users.kill_redis(primary)
    new = users.wait_promoted_elsewhere(primary)
    assert users.wait_healthy() == new
    users.wait_sentinels_report(new)
    users.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    users.settle()
    assert (refused(users), users.failures_except_crashes()) == (set(), [])


def test_the_permissions_suffice_for_backup_and_restore(users):
    assert_round_trip(users)


def test_root_may_change_sentinel(users):
    primary = users.wait_healthy()
    [command] = commands("docs/how-to/acl-users.md", "Run administrative Sentinel commands")
    for node in users.lab.nodes:
        assert "NOPERM" in users.sentinel(node.name, "REMOVE", "mymaster")
        assert node.output(command) == "1"
    users.wait_sentinels_report(primary)
    users.wait_attributes("sentinel-sentinels", dict.fromkeys(NODES, "3"), 60)


def test_an_application_may_write_and_publish_but_do_no_harm(users):
    everywhere(users, "ACL", "SETUSER", *re.search(r"`user (app on .*)`", DOCUMENT)[1].replace("HASH", 64 * "a").split())
    assert users.via_vip_retrying("ACL", "DRYRUN", "app", "SET", "any:key", "1") == "OK"
    assert users.via_vip_retrying("ACL", "DRYRUN", "app", "PUBLISH", "news", "1") == "OK"
    for harm in (("FLUSHALL",), ("PUBLISH", "__sentinel__:hello", "1")):
        assert "no permissions" in users.via_vip_retrying("ACL", "DRYRUN", "app", *harm)


@pytest.mark.parametrize("user", ["sentinel", "haproxy"])
def test_each_right_is_asked_for(users, user):
    """tests/agent/test_redis_conf.py has those of the others."""
    def take_away(rule, sign):
        """Whom no command is left is not asked for a channel, so these go first."""
        wanted = {(user, right[1:]) for right in RIGHTS[user] if right[0] == sign}
        everywhere(users, "ACL", "SETUSER", user, rule)
        everywhere(users, "CLIENT", "KILL", "USER", user)
        users.wait(lambda: wanted <= refused(users), 60, f"each of {wanted} was asked for")
    take_away("resetchannels", "&")
    take_away("-@all", "+")
    everywhere(users, "ACL", "SETUSER", user, *RIGHTS[user])


def test_a_server_that_refuses_its_watch_is_passed_over_and_says_so_once(users):
    """The rights are taken away under the running watch of the replica that would lead."""
    old = users.wait_healthy()
    barred, heir = sorted(users.replicas())
    users.redis(barred, "ACL", "SETUSER", "ha", "-client|pause")
    users.kill_redis(old)
    users.wait(lambda: users.promoted() == heir, 60, f"{heir} leads")
    reason = users.wait(lambda: users.exit_reason(barred, "monitor"), 30, f"crm_mon tells of {barred}")
    assert "NOPERM" in reason and "client|pause" in reason
    assert len(users.log_lines(barred, WATCH_LOG, "refuses an order for good")) == 1
    users.redis(barred, "ACL", "SETUSER", "ha", "+client|pause")
    users.wait(lambda: users.attributes("master-redis").get(barred) not in (None, "-INFINITY"), 90, "it may lead again")

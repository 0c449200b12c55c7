# SPDX-License-Identifier: GPL-2.0-or-later
"""Root never follows a symlink owned by the user `redis`: in a verb, in install.sh, in a printed remedy, or in a
command of the documentation. The agent tests have the cases that need no cluster."""

import re

import pytest

from cluster.helpers.setup_cluster import CONF, tutorial_cluster
from cluster.helpers.setup_steps import SETUP_DIR
from documents import commands

ROOT_ONLY_DIR = "/etc/only-for-root"
SECRET = f"{ROOT_ONLY_DIR}/secret"
# The access time shows whether the file was read, because it is older than the modification time.
STATE = f"find {ROOT_ONLY_DIR} -type f -printf '%p %u %g %m %s %A@ %C@\\n'"

DOCUMENTED = [
    ("docs/runbooks/operations.md", "Prepare a new node"),
    ("docs/security.md", "Convert a running cluster"),
    ("docs/migration.md", "Prepare servers that were restarted"),
]


@pytest.fixture(scope="module")
def shared_cluster(pytestconfig):
    with tutorial_cluster(pytestconfig, "untrusted") as deployed:
        deployed.make_primary("n2")
        yield deployed


@pytest.fixture
def tutorial(shared_cluster):
    """The test fails if root's directory on n1 has changed or its file was read."""
    node = shared_cluster.node("n1")
    node.run(f"rm -rf {ROOT_ONLY_DIR}")
    node.write(SECRET, "bind of-root\nrequirepass of-root\n", 0o600)
    node.run(f"touch -a -d @0 {SECRET}")
    shared_cluster.before = node.output(STATE)
    yield shared_cluster
    node.run(f"rm -f {CONF} /etc/redis/cache.conf /var/lib/redis/link-*")
    shared_cluster.configure()


def link_as_redis(tutorial, path, target):
    tutorial.shell("n1", f"runuser -u redis -- ln -sfT {target} {path}")


def assert_untouched(tutorial):
    assert tutorial.node("n1").output(STATE) == tutorial.before


def test_a_remedy_of_check_does_not_append_through_a_link(tutorial):
    tutorial.redis("n1", "CONFIG", "SET", "save", "")
    remedy = re.findall(r"^ {17}(.*save .*)$", tutorial.check(), re.M)
    assert len(remedy) == 4  # CONFIG SET, and one line for each save point
    link_as_redis(tutorial, CONF, SECRET)
    for command in remedy:
        tutorial.shell("n1", command, check=False)
    assert_untouched(tutorial)


def test_the_remedy_appends_to_the_real_file(tutorial):
    tutorial.redis("n1", "CONFIG", "SET", "save", "")
    for command in re.findall(r"^ {17}(.*save .*)$", tutorial.check(), re.M):
        tutorial.shell("n1", command)
    assert tutorial.node("n1").read(CONF).endswith("\nsave 900 1\nsave 300 10\nsave 60 10000\n")
    assert tutorial.node("n1").output(f"stat -c '%U %a' {CONF}") == "root 640"


@pytest.mark.parametrize("target", [ROOT_ONLY_DIR, SECRET])
def test_install_sh_replaces_a_link(tutorial, target):
    tutorial.shell(
        "n1", f"cd {SETUP_DIR} && redis-ha setup --second cache:6390 --profile standard --no-haproxy >second.sh"
    )
    link_as_redis(tutorial, "/etc/redis/cache.conf", target)
    tutorial.shell("n1", f"sh {SETUP_DIR}/files/install.sh")
    assert_untouched(tutorial)
    assert tutorial.node("n1").output("stat -c '%F %U %a' /etc/redis/cache.conf") == "regular file root 640"


@pytest.mark.parametrize("document, heading", DOCUMENTED)
def test_documented_edits_of_redis_conf_follow_no_link(tutorial, document, heading):
    edits = [
        command
        for command in commands(document, heading)
        if re.search(r"redis\.conf|append-config|\$config", command) and "ssh" not in command
    ]
    assert edits
    for command in edits:
        link_as_redis(tutorial, CONF, SECRET)
        tutorial.shell("n1", f"config={CONF}; {command}", check=False)
    assert_untouched(tutorial)


@pytest.mark.parametrize("step", ["check", "add", "use", "finish"])
def test_a_password_change_follows_no_link(tutorial, step):
    link_as_redis(tutorial, CONF, SECRET)
    result = tutorial.shell("n1", f"echo new | redis-ha password {step}", check=False)
    assert result.returncode == 1 and "Permission denied" in result.stderr
    assert_untouched(tutorial)


@pytest.mark.parametrize("setting", [None, "include", "aclfile", "logfile", "pidfile", "dir", "tls-cert-file"])
def test_no_verb_reads_what_redis_conf_names(tutorial, setting):
    """Without a setting, redis.conf itself is the link."""
    path = f"/var/lib/redis/link-{setting}" if setting else CONF
    link_as_redis(tutorial, path, ROOT_ONLY_DIR if setting == "dir" else SECRET)
    if setting:
        tutorial.node("n1").write(CONF, f"{tutorial.conf}\n{setting} {path}\n", 0o640, "root:redis")
    for verb in (
        "status --all",
        "status --json",
        "check --all",
        "history",
        "metrics",
        "switchover --dry-run",
        "node-info",
        "restart n1 --run true",
        "setup --second other:6391",
    ):
        result = tutorial.shell("n1", f"cd {SETUP_DIR} && redis-ha {verb}", check=False)
        assert "of-root" not in result.stdout + result.stderr
    assert_untouched(tutorial)

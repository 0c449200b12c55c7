# SPDX-License-Identifier: GPL-2.0-or-later
"""Root follows no link of the user `redis`: in a verb, in install.sh, in a printed remedy, or in a
command of the documentation. tests/agent/test_rights.py has the cases that need no cluster."""

import re

import pytest

from cluster.setup_steps import SETUP_DIR
from cluster.setup_cluster import CONF, tutorial_cluster
from documents import commands

ROOTS = "/etc/only-for-root"
SECRET = f"{ROOTS}/secret"
# The access time shows whether the file was read, because it is older than the modification time.
STATE = f"find {ROOTS} -type f -printf '%p %u %g %m %s %A@ %C@\\n'"

DOCUMENTED = [
    ("docs/how-to/nodes.md", "Add a node"),
    ("docs/how-to/passwords.md", "3. Update the files"),
    ("docs/how-to/tls.md", "3. Update the configuration files"),
    ("docs/how-to/migrate-from-heartbeat.md", "Prepare servers that were restarted"),
]


@pytest.fixture(scope="module")
def shared(pytestconfig):
    with tutorial_cluster(pytestconfig, "untrusted") as made:
        made.make_primary("n2")
        yield made


@pytest.fixture
def readme(shared):
    """The test fails if root's directory on n1 has changed or its file was read."""
    node = shared.node("n1")
    node.run(f"rm -rf {ROOTS}")
    node.write(SECRET, "bind of-root\nrequirepass of-root\n", 0o600)
    node.run(f"touch -a -d @0 {SECRET}")
    shared.before = node.output(STATE)
    yield shared
    node.run(f"rm -f {CONF} /etc/redis/cache.conf /var/lib/redis/link-*")
    shared.configure()


def link_as_redis(readme, path, target):
    readme.shell("n1", f"runuser -u redis -- ln -sfT {target} {path}")


def assert_untouched(readme):
    assert readme.node("n1").output(STATE) == readme.before


def test_a_remedy_of_check_does_not_append_through_a_link(readme):
    readme.redis("n1", "CONFIG", "SET", "save", "")
    remedy = re.findall(r"^ {17}(.*save .*)$", readme.check(), re.M)
    assert len(remedy) == 2
    link_as_redis(readme, CONF, SECRET)
    for command in remedy:
        readme.shell("n1", command, check=False)
    assert_untouched(readme)


def test_the_remedy_appends_to_the_real_file(readme):
    readme.redis("n1", "CONFIG", "SET", "save", "")
    for command in re.findall(r"^ {17}(.*save .*)$", readme.check(), re.M):
        readme.shell("n1", command)
    assert readme.node("n1").read(CONF).endswith("\nsave 3600 1 300 100 60 10000\n")
    assert readme.node("n1").output(f"stat -c '%U %a' {CONF}") == "root 640"


@pytest.mark.parametrize("target", [ROOTS, SECRET])
def test_install_sh_replaces_a_link(readme, target):
    readme.shell("n1", f"cd {SETUP_DIR} && redis-ha setup --second cache:6390 >second.sh")
    link_as_redis(readme, "/etc/redis/cache.conf", target)
    readme.shell("n1", f"sh {SETUP_DIR}/files/install.sh")
    assert_untouched(readme)
    assert readme.node("n1").output("stat -c '%F %U %a' /etc/redis/cache.conf") == "regular file root 640"


@pytest.mark.parametrize("document, heading", DOCUMENTED)
def test_documented_edits_of_redis_conf_follow_no_link(readme, document, heading):
    edits = [command for command in commands(document, heading)
             if re.search(r"redis\.conf|append-config|\$config", command) and "ssh" not in command]
    assert edits
    for command in edits:
        link_as_redis(readme, CONF, SECRET)
        readme.shell("n1", f"config={CONF}; {command}", check=False)
    assert_untouched(readme)


@pytest.mark.parametrize("setting", [None, "include", "aclfile", "logfile", "pidfile", "dir", "tls-cert-file"])
def test_no_verb_reads_what_redis_conf_names(readme, setting):
    """Without a setting, redis.conf itself is the link."""
    path = f"/var/lib/redis/link-{setting}" if setting else CONF
    link_as_redis(readme, path, ROOTS if setting == "dir" else SECRET)
    if setting:
        readme.node("n1").write(CONF, f"{readme.conf}\n{setting} {path}\n", 0o640, "root:redis")
    for verb in ("status --all", "status --json", "check --all", "history", "metrics", "switchover --dry-run",
                 "restart n1 --run true", "setup --second other:6391"):
        done = readme.shell("n1", f"cd {SETUP_DIR} && redis-ha {verb}", check=False)
        assert "of-root" not in done.stdout + done.stderr
    assert_untouched(readme)

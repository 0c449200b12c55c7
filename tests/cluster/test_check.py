# SPDX-License-Identifier: GPL-2.0-or-later
"""redis-ha check: each fault is made for real, found from another node, and gone once its remedy was typed as printed.

        n1 --- n2 --- n3      a lab of its own, with Redis and fencing alone: much of this stays on its disks

What cannot be made here has its words in tests/unit/test_cli_check.c: another clock, other versions, management boards.
"""

from collections import namedtuple

import pytest

from documents import commands

from .conftest import new_lab

Finding = namedtuple("Finding", "where level text remedy")
CONF = "/etc/redis/redis.conf"
REDIS_CONF = "bind * -::*\ndir /var/lib/redis\nrequirepass secret\nmasterauth secret\n"
AUTH = "/etc/redis-ha/auth"
OWN_FILE = "f=$(mktemp); echo {value} >$f; mount --bind $f {path}"  # the kernel's file is the whole machine's
CLUSTER = """
pcs stonith create fence-lab fence_lab pcmk_host_list="{names}"
pcs resource create redis ocf:redis-ha:redis auth_file=/etc/redis-ha/auth \\
    op monitor interval=3s role=Promoted op monitor interval=10s role=Unpromoted promotable
"""

# As a small cluster on Debian has it.
STANDING = ("vm.overcommit_memory is 0", "If a promotion fails")

# What is typed on which nodes, and a part of what is found then.
FAULTS = (
    ("n3", "systemctl enable redis-server", "systemd may start or restart redis-server"),
    ("n2", f"chmod 644 {AUTH}", "Redis would not start again. n2 says: 'auth_file:"),
    ("n3", f"echo 'bind 127.0.0.1' >>{CONF}", "Redis would not start again. n3 says: 'config:"),
    ("n1", f"echo 'dbfilename other.rdb' >>{CONF}", "A restart of Redis would change a setting"),
    ("n2", "redis-cli ACL SETUSER default -setrange", "Redis refuses what a failover needs"),
    ("n2", f"echo 'min-replicas-to-write 2' >>{CONF}", "min-replicas-to-write is 2"),
    ("n3", "redis-cli CONFIG SET save ''", "Redis saves nothing"),
    ("n3", "redis-cli CONFIG SET maxmemory 1000gb", "maxmemory is 1073 GB"),
    ("n2", f"echo 'databases 32' >>{CONF}", "databases is 32 here, and 16 on other nodes"),
    ("n2 n3", f"echo 'replica-priority 0' >>{CONF}", "replica-priority is 0 on all nodes but one"),
    ("n3", "pkill -KILL redis-server", "Pacemaker remembers that Redis failed here"),
    ("n1", "pcs node standby n3 --wait=60", "n3 is in standby"),
    ("n1", "pcs node maintenance n3 --wait=60", "n3 is in maintenance"),
    ("n1", "pcs property set maintenance-mode=true", "Pacemaker does not manage Redis"),
    ("n1", "pcs resource unmanage redis-clone", "Pacemaker does not manage Redis"),
    ("n1", "pcs property set stonith-enabled=false", "There is no fencing"),
    ("n1", "pcs property set no-quorum-policy=ignore", "no-quorum-policy=ignore"),
    ("n1", "pcs stonith disable fence-lab --wait=60", "The fence device fence-lab does not run"),
    ("n1", "pcs resource update redis authority=pacemaker --force", "authority is no parameter of redis any more"),
    ("n1", "pcs resource ban redis-clone n2 --promoted --wait=60", "A move by hand has left a rule"),
)


class Checker:
    """Asks as the document says."""

    (command,) = commands("docs/how-to/status.md", "Find latent problems")

    def __init__(self, lab):
        self.lab = lab
        for node in lab.nodes:
            node.write(CONF, REDIS_CONF, 0o640, "root:redis")
            node.write(AUTH, "password secret\n", 0o600)
            node.run(OWN_FILE.format(value=0, path="/proc/sys/vm/overcommit_memory"))
        self.type_in("n1", CLUSTER.format(names=" ".join(node.name for node in lab.nodes)))
        self.wait_ok()
        self.type_in("n1", "redis-ha switchover n1 || true")  # whichever started first leads; n2 and n3 are to be replicas
        self.wait_ok()

    def wait_ok(self):
        self.lab.wait(lambda: self.lab.node("n1").run("redis-ha", check=False).returncode == 0, 120, "redis-ha says OK")

    def type_in(self, name, command):
        return self.lab.node(name).run(command, env={"REDISCLI_AUTH": "secret"}, timeout=120)

    def findings(self, name="n1"):
        """In a terminal's 80 columns: where, how bad, what, and commands further in."""
        done = self.lab.node(name).run(self.command, check=False)
        found, where = [], None
        for line in done.stdout.splitlines()[:-1]:
            assert len(line) <= 80 and line.isascii(), line
            where = line[:6].strip() or where
            level, text = line[6:15].strip(), line[15:]
            if level:
                found.append(Finding(where, level, text, ""))
            elif text.startswith("  "):
                found[-1] = found[-1]._replace(remedy=f"{found[-1].remedy}{text.strip()}\n")
            else:
                found[-1] = found[-1]._replace(text=f"{found[-1].text} {text}")
        found = [finding for finding in found if finding.level != "ok"]
        assert done.returncode == bool(found), done
        return found

    def about(self, part, name="n1"):
        return [finding for finding in self.findings(name) if part in finding.text]

    def mend(self, part):
        """Types each remedy where it is to be typed, until it is gone."""
        def is_gone():
            found = self.about(part)
            for finding in found:
                print(*finding, sep="\n")
                self.type_in("n1" if finding.where == "all" else finding.where, finding.remedy)
            return not found
        self.lab.wait(lambda: self.about(part), 60, f"it is found: {part}")
        self.lab.wait(is_gone, 60, f"it is gone: {part}")


@pytest.fixture(scope="module")
def checker(pytestconfig):
    with new_lab(pytestconfig, "check") as lab:
        yield Checker(lab)


def test_every_remedy_mends_its_fault(checker):
    for part in STANDING:
        checker.mend(part)
    for names, command, part in FAULTS:
        assert not checker.about(part), part
        for name in names.split():
            checker.type_in(name, command)
        checker.mend(part)
        checker.wait_ok()


def test_a_firewall_and_a_wrong_password_are_found(checker):
    """Their remedies are no command."""
    checker.lab.node("n3").drop(6379)
    found = checker.lab.wait(lambda: checker.about("gives no answer here"), 60, "it is found")
    checker.lab.clear()
    assert "PONG" in checker.type_in(found[0].where, found[0].remedy).stdout
    checker.lab.wait(lambda: not checker.about("gives no answer here"), 60, "it is gone")

    checker.type_in("n2", f"cp {CONF} /tmp/kept; echo 'masterauth other' >>{CONF}")
    assert [finding.where for finding in checker.about("refuses the password")] == ["n2"]
    checker.type_in("n2", f"cat /tmp/kept >{CONF}")
    assert not checker.about("refuses the password")


def test_it_tells_all_to_a_reader_who_takes_his_time(checker):
    """This node's answer comes twice: from its redis-watch, and later by a thread, when all else is over."""
    said = checker.type_in("n1", "(head -c 64K /dev/zero; redis-ha check --all) | (sleep 6; tail -c +65537)").stdout
    assert said.endswith(" checks passed\n")


def test_a_full_disk_is_found(checker):
    checker.type_in("n3", "mount -t tmpfs -o size=1M none /var/lib/redis; head -c 1M /dev/zero >/var/lib/redis/large")
    (found,) = checker.about("has 0 B left")
    assert "/var/lib/redis/large" in checker.type_in("n3", found.remedy).stdout
    checker.type_in("n3", "umount /var/lib/redis")
    assert not checker.about("B left")


def test_a_server_that_cannot_start_tells_why_and_starts_by_what_is_typed(checker):
    """No redis-watch runs there, so the other nodes have Pacemaker's word alone."""
    checker.type_in("n1", "pcs node standby n3 --wait=60")
    checker.type_in("n3", f"echo 'bind 127.0.0.1' >>{CONF}")
    checker.type_in("n1", "pcs node unstandby n3")
    (found,) = checker.lab.wait(lambda: checker.about("Redis does not run here: config:"), 60, "the others see it")
    assert found.where == "n3"
    assert [finding.remedy for finding in checker.about("n3 gave no answer")] == ["ssh n3 redis-ha check\n"]
    for part in ("Redis would not start again", "Redis does not run here"):
        (found,) = checker.about(part, "n3")
        checker.type_in("n3", found.remedy)
    checker.wait_ok()
    checker.lab.wait(lambda: "ERROR" not in [finding.level for finding in checker.findings("n3")], 60, "no error is left")


def test_the_token_is_made_longer_for_virtual_machines(checker):
    """By pcsd, as in a cluster that pcs has set up."""
    for node in checker.lab.nodes:
        checker.type_in(node.name, OWN_FILE.format(value="'flags : fpu hypervisor'", path="/proc/cpuinfo"))
        checker.type_in(node.name, "echo hacluster:secret | chpasswd; systemctl enable --now pcsd")
    checker.type_in("n1", "pcs host auth -u hacluster -p secret n1 n2 n3")
    checker.mend("corosync's token is 1000 ms")


def test_two_nodes_without_fencing_are_found(pytestconfig):
    with new_lab(pytestconfig, "check-two", nodes=2) as lab:
        checker = Checker(lab)
        checker.type_in("n1", "pcs property set stonith-enabled=false")
        checker.mend("Two nodes without fencing: after a cut both may take writes")


def test_an_haproxy_without_checks_is_found(cluster):
    text, port = cluster.example.text("haproxy.cfg"), cluster.redis_port

    def says():
        return cluster.node("n1").run(Checker.command, check=False).stdout.count("leads to replicas too") == 3
    with cluster.haproxy_config(text.replace(f":{port} check", f":{port}"), "unchecked"):
        cluster.wait(says, 60, "it is found on each node")
    cluster.wait(lambda: not says(), 60, "it is gone")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Real faults and mistakes. The first finding names the cause, the status fits one screen, and its action repairs it.

Where no command can repair a fault, the test does by hand what the text asks for, and then runs the printed commands.
A skewed clock is in operations/test_switchover_report.py, and the history of a restore in backup/test_backup.py.
"""

import re
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster.helpers.exam import Exam, use_another_password
from cluster.helpers.example import READS, REDIS, SENTINEL
from cluster.helpers.faults import block_replication
from cluster.helpers.findings import finding_ids, report
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import CONF, DATA, TOKEN, ProfileCluster
from cluster.helpers.status_screen import ALTERNATIVE, read_screen, unwrapped
from cluster.helpers.users import ADMIN_AUTH
from valkey import named

SAVED = "/var/tmp/exam.tar"
FILES = (CONF, HAPROXY_CFG, "/etc/redis-ha")
LOSE_PACKETS = """
table inet loss {
  chain in { type filter hook input priority 0; iifname eth0 numgen random mod 100 < 10 drop; }
  chain out { type filter hook output priority 0; oifname eth0 numgen random mod 100 < 10 drop; }
}
"""
DROP_LARGE_PACKETS = """
table inet mtu { chain in { type filter hook input priority 0; iifname eth0 tcp sport 6379 meta length > 1400 drop; }; }
"""
ANNOUNCE = """
import socket, sys, time
ip, mac = socket.inet_aton(sys.argv[1]), bytes.fromhex(sys.argv[2].replace(":", ""))
arp = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
arp.bind(("eth0", 0))
for _ in range(1000):
    arp.send(b"\\xff" * 6 + mac + bytes.fromhex("08060001080006040001") + mac + ip + bytes(6) + ip)
    time.sleep(0.2)
"""
SHUT_DOWN_DISK = "import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587D, b'\\2\\0\\0\\0')"


@pytest.fixture
def exam(cluster):
    result = Exam(cluster)
    result.expect_repaired()
    for node in cluster.lab.nodes:
        node.run(["tar", "--create", "--absolute-names", "--file", SAVED, *FILES])
    return result


def restore_files(node):
    node.run(["tar", "--extract", "--absolute-names", "--file", SAVED])


@contextmanager
def services_stopped(node):
    node.run("crm_standby --update on && crm_resource --wait", timeout=120)
    yield
    node.run("crm_standby --delete")


def use_distribution_file(node, path):
    node.run(["tee", path], input=Path(path).read_text())


def occupy(node, port):
    return node.output(f"setsid socat TCP-LISTEN:{port},reuseaddr,fork /dev/null >/dev/null 2>&1 & echo $!")


# A step of the installation was forgotten.


@pytest.mark.profiles("fast", "durable")
def test_install_script_was_not_run(exam):
    with services_stopped(exam.faulty):
        use_distribution_file(exam.faulty, CONF)
        use_distribution_file(exam.faulty, HAPROXY_CFG)
        exam.faulty.run("rm -r /etc/redis-ha")
    exam.expect("node-not-set-up", f"{exam.faulty.name} is not set up", "install.sh", "reload_token")
    restore_files(exam.faulty)
    exam.expect("node-not-set-up", "reload_token")
    exam.follow_to_repair()


def test_agents_are_not_installed(exam):
    agents = "/usr/lib/ocf/resource.d/redis-ha"
    exam.faulty.cluster_stop()
    exam.faulty.run(f"mv {agents} /usr/lib/ocf/absent")
    exam.faulty.cluster_start()
    exam.expect("node-not-set-up", exam.faulty.name, "redis-ha-agents is not installed")
    exam.faulty.run(f"mv /usr/lib/ocf/absent {agents}")
    exam.follow_to_repair()


def test_haproxy_is_not_installed(exam):
    with services_stopped(exam.faulty):
        exam.faulty.run("mv /usr/sbin/haproxy /usr/sbin/absent")
    exam.expect("node-not-set-up", exam.faulty.name, "haproxy")
    exam.faulty.run("mv /usr/sbin/absent /usr/sbin/haproxy")
    exam.follow_to_repair()


def test_no_fence_device(exam):
    devices = exam.witness.output("cibadmin --query --xpath \"//primitive[@class='stonith']\"")
    exam.witness.run("pcs resource disable redis-clone --wait=60")
    exam.witness.run("cibadmin --delete-all --force --xpath \"//primitive[@class='stonith']\"")
    exam.witness.run("pcs resource enable redis-clone")
    exam.expect("no-fence-device")
    assert exam.screen.startswith("DOWN") and "not known" not in exam.screen
    primitives = "".join(re.findall(r"<primitive.*?</primitive>", devices, re.S))
    exam.witness.run("cibadmin --modify --scope resources --xml-pipe", input=f"<resources>{primitives}</resources>")
    exam.expect_repaired()


def test_server_of_the_distribution_is_running(pytestconfig):
    with new_lab(pytestconfig, "exam", token=TOKEN) as lab:
        cluster = ProfileCluster(lab, "standard")
        exam = Exam(cluster)
        with services_stopped(exam.faulty):
            unit = named("redis-server")
            exam.faulty.run(f"cp -p {CONF} {SAVED} && systemctl unmask {unit}")
            use_distribution_file(exam.faulty, CONF)
            exam.faulty.run(f"systemctl daemon-reload && systemctl start {unit} && cp -p {SAVED} {CONF}")
        exam.expect("port-in-use", unit)
        exam.follow_to_repair(on=exam.faulty)


def test_new_cluster_has_nothing_to_repeat_or_to_guess(exam):
    text = exam.witness.run("redis-ha check", check=False).stdout
    ids = re.findall(r"\[([a-z-]+)\]$", text, re.M)
    assert len(ids) == len(set(ids)), text
    assert "would have been safe" not in exam.witness.run("redis-ha check --all", check=False).stdout
    assert re.search(r"Cluster \S+, profile fast: \w+ \d[\d.]+ with .+ keys? in [\d.]+ .B", unwrapped(exam.screen))


# A file has a mistake.


@pytest.mark.profiles("fast", "durable")
def test_one_node_has_another_password(exam):
    use_another_password(exam.faulty)
    exam.cluster.signal(exam.faulty.name, "redis-server", "TERM")
    exam.expect("replica-auth-failed", f"The password of {exam.faulty.name} differs")
    assert exam.witness.run("redis-ha check", check=False).stdout.count("ERROR") == 1
    restore_files(exam.faulty)
    exam.follow_to_repair()


@pytest.mark.parametrize(
    "mistake, texts",
    [
        (f"sed -i 's/^password /password x/' {ADMIN_AUTH}", (ADMIN_AUTH, "does not match")),
        (f"echo masterauth typo >>{CONF}", ("masterauth must match",)),
        (f"echo maxmemroy 1gb >>{CONF}", (f"{CONF} line", "Bad directive")),
        (
            f"echo bind 127.0.0.1 >>{CONF}",
            (
                "`bind 127.0.0.1`",
                "expected it to include",
            ),
        ),
        (f"echo loadmodule /usr/lib/absent.so >>{CONF}", ("absent.so",)),
        (f"echo logfile /var/log/absent/redis.log >>{CONF}", ("log file", "No such file")),
        (f"chmod 644 {ADMIN_AUTH}", (ADMIN_AUTH, "0600")),
    ],
    ids=["admin-auth", "masterauth", "directive", "bind", "module", "logfile", "mode"],
)
def test_redis_does_not_start(exam, mistake, texts):
    exam.faulty.run(mistake)
    exam.cluster.signal(exam.faulty.name, "redis-server", "TERM")
    exam.expect("redis-failed", exam.faulty.name, *texts)
    restore_files(exam.faulty)
    exam.follow_to_repair()


def test_package_has_replaced_redis_conf(exam):
    use_distribution_file(exam.faulty, CONF)
    exam.cluster.signal(exam.faulty.name, "redis-server", "TERM")
    exam.expect("node-not-set-up", "`bind`", "protected mode", CONF)
    restore_files(exam.faulty)
    exam.follow_to_repair()


def test_haproxy_cfg_has_a_typo(exam):
    with services_stopped(exam.faulty):
        exam.faulty.run(f"echo '    bnid :80' >>{HAPROXY_CFG}")
    exam.expect("haproxy-down", f"{HAPROXY_CFG}:", "unknown keyword")
    restore_files(exam.faulty)
    exam.follow_to_repair()


def test_haproxy_cfg_was_edited_on_all_nodes_but_not_loaded(exam):
    for node in exam.cluster.lab.nodes:
        node.run(f"echo '# A comment' >>{HAPROXY_CFG}")
    exam.cluster.discard_after_test()
    exam.expect("haproxy-degraded", "n1, n2 and n3", "has changed on disk")
    assert finding_ids(exam.cluster, exam.witness.name).count("haproxy-degraded") == 3
    assert read_screen(exam.witness, "--all").count("haproxy-degraded") == 3
    exam.follow_to_repair()


@pytest.mark.parametrize(
    "port, finding", [(READS, "haproxy-down"), (SENTINEL, "sentinel-down"), (REDIS, "port-in-use")]
)
def test_port_is_in_use(exam, port, finding):
    with services_stopped(exam.faulty):
        pid = occupy(exam.faulty, port)
    exam.expect(finding, str(port), pid)
    exam.faulty.run(["kill", pid])
    exam.follow_to_repair(on=exam.faulty)


# The machine or the network fails.


@pytest.mark.parametrize("role", ["primary", "faulty"])
def test_packets_are_lost(exam, role):
    lossy = getattr(exam, role)
    lossy.run("nft -f -", input=LOSE_PACKETS)
    exam.expect("packet-loss", f"to or from {lossy.name}:", is_alone=False, readings=15)
    assert report(exam.cluster, exam.witness.name, "check")["findings"][0]["id"] == "packet-loss"
    lossy.run("nft delete table inet loss", check=False)
    exam.expect_repaired()


def test_firewall_blocks_redis_on_all_nodes(exam):
    block_replication(exam.cluster)
    exam.expect("node-unreachable", "n1, n2 and n3", f"port {REDIS}", "replica-link-down")
    exam.cluster.lab.clear()
    exam.expect_repaired()


def test_firewall_blocks_one_replica(exam):
    exam.faulty.drop(REDIS)
    exam.expect("node-unreachable", f"{exam.faulty.name} is online", "replica-link-down")
    exam.cluster.lab.clear()
    exam.expect_repaired()


def test_another_machine_has_the_virtual_ip(exam):
    """The cluster may move the address, and its holder never resolves it."""
    cluster, client = exam.cluster, exam.cluster.lab.client

    def observer():
        holder = cluster.vip_node()
        return next(node for node in cluster.lab.nodes if node.name != holder)

    mac = client.output("ip -brief link show eth0").split()[2]
    client.run(f"ip address add {cluster.address}/32 dev eth0")
    with client.popen(["python3", "-c", ANNOUNCE, cluster.address, mac]) as announcer:
        try:
            exam.expect(
                "endpoint-unreachable",
                f"Another machine answers for {cluster.address}",
                mac,
                seen_on=observer,
                readings=1,
            )
        finally:
            announcer.terminate()
    client.run(f"ip address delete {cluster.address}/32 dev eth0")
    exam.expect_repaired()


def test_large_packets_are_dropped(exam):
    exam.faulty.run("nft -f -", input=DROP_LARGE_PACKETS)
    exam.cluster.via_vip("SET", "large", "x" * 20000)
    exam.expect("replica-lagging", exam.faulty.name, "The cause is not known", "MTU", is_alone=False, readings=1)
    exam.faulty.run("nft delete table inet mtu")
    exam.cluster.via_vip("DEL", "large")
    exam.expect_repaired()


def test_disks_are_dead(pytestconfig):
    with new_lab(pytestconfig, "exam", token=TOKEN, data_disks=True) as lab:
        exam = Exam(ProfileCluster(lab, "fast"))
        for directory in (DATA, "/var/lib/redis-ha"):
            exam.faulty.run(["python3", "-c", SHUT_DOWN_DISK, directory])
        assert report(exam.cluster, exam.witness.name, "check")["findings"][0]["id"] == "storage-failed"
        exam.expect("storage-failed", exam.faulty.name, "/var/lib/redis-ha", "Input/output error")
        exam.cluster.signal(exam.faulty.name, "redis-server")
        exam.expect("storage-failed", "/var/lib/redis-ha", "Input/output error", "redis-failed")
        assert "/run/" not in exam.screen


def test_state_directory_is_read_only(exam):
    with services_stopped(exam.faulty):
        exam.faulty.run("mount --bind -o ro /var/lib/redis-ha /var/lib/redis-ha")
    exam.expect("storage-failed", exam.faulty.name, "Read-only file system")
    exam.faulty.run("umount /var/lib/redis-ha")
    exam.follow_to_repair()


def test_data_file_is_damaged(exam):
    with services_stopped(exam.faulty):
        exam.faulty.run(f"truncate --size=-20 {DATA}/dump.rdb")
    exam.expect("data-files-damaged", f"{DATA}/dump.rdb")
    exam.follow_to_repair(on=exam.faulty)


# An operator has left something behind.


@pytest.mark.parametrize(
    "command, finding",
    [
        ("pcs property set maintenance-mode=true", "cluster-maintenance"),
        ("pcs node standby {faulty}", "node-standby"),
        ("pcs resource disable redis-clone", "redis-disabled"),
        ("pcs resource disable haproxy-clone", "haproxy-disabled"),
        ("pcs resource disable sentinel-clone", "sentinel-down"),
        ("pcs resource ban redis-clone {faulty}", "placement-constrained"),
        ("pcs resource meta redis-clone clone-max=2", "redis-stopped"),
        ("pcs resource ban haproxy-clone {faulty}", "placement-constrained"),
        ("pcs resource ban floating-ip-clone {faulty}", "placement-constrained"),
    ],
    ids=["maintenance", "standby", "redis", "haproxy", "sentinel", "ban", "clone-max", "haproxy-ban", "vrrp-ban"],
)
def test_command_was_not_undone(exam, command, finding):
    exam.witness.run(command.format(faulty=exam.faulty.name))
    exam.expect(finding)
    if finding == "redis-stopped":  # Pacemaker chooses which server stops, and its node has no redis-watch.
        exam.expect(finding, seen_on=exam.faulty)
    exam.follow_to_repair()


def test_virtual_ip_depends_on_a_stopped_resource(exam):
    exam.witness.run("pcs resource create app ocf:pacemaker:Dummy --disabled")
    exam.witness.run("pcs constraint colocation add floating-ip-clone with app INFINITY")
    exam.expect("dependency-stopped", "depend on app")
    exam.follow(label=ALTERNATIVE)
    exam.expect_repaired()


def test_frontend_was_disabled(exam):
    exam.cluster.discard_after_test()
    exam.cluster.haproxy_command(exam.faulty.name, "disable frontend write-port")
    exam.expect("haproxy-degraded", "the frontend write-port is PAUSED")
    exam.follow_to_repair()


def test_script_never_ends(exam):
    script = ["redis-cli", "-h", exam.cluster.address, "EVAL", "while true do end", "0"]
    with exam.cluster.lab.client.popen(script, env={"REDISCLI_AUTH": exam.cluster.password}) as client:
        try:
            exam.expect("primary-busy", "replies BUSY")
            exam.follow_to_repair(on=exam.primary)
        finally:
            client.terminate()


def test_pacemaker_was_stopped(exam):
    exam.faulty.run("systemctl stop pacemaker", timeout=120)
    exam.expect("node-without-pacemaker", exam.faulty.name)
    exam.follow_to_repair(on=exam.faulty)


@pytest.mark.parametrize(
    "command, finding",
    [
        ("CLIENT PAUSE 600000 WRITE", "primary-paused"),
        ("CONFIG SET min-replicas-to-write 3", "writes-rejected-noreplicas"),
        ("ACL SETUSER default -@write", "writes-rejected"),
        ("ACL SETUSER default off", "writes-rejected"),
    ],
    ids=["pause", "min-replicas", "acl", "acl-off"],
)
def test_administrator_has_stopped_writes(exam, command, finding):
    exam.cluster.discard_after_test()
    exam.cluster.redis(exam.primary.name, *command.split())
    exam.expect(finding, f"on {exam.primary.name}", "redis-cli")
    exam.follow_to_repair(on=exam.primary)
    assert exam.cluster.via_vip("SET", "key", "value") == "OK"


def test_applications_confined_to_their_keys_are_no_outage(exam):
    exam.cluster.discard_after_test()
    for name in exam.cluster.names:
        exam.cluster.redis(name, "ACL", "SETUSER", "default", "resetkeys", "~probe:*")
    assert report(exam.cluster, exam.witness.name)["state"] != "down"


@pytest.mark.profiles("durable")
def test_both_replicas_have_the_same_mistake(exam):
    for node in (exam.faulty, exam.witness):
        node.run(f"echo maxmemroy 1gb >>{CONF}")
        exam.cluster.signal(node.name, "redis-server", "TERM")
    exam.expect("redis-failed", " and ", "Bad directive", seen_on=exam.primary, is_alone=False)
    assert exam.screen.startswith("DOWN") and ALTERNATIVE in exam.screen
    for node in (exam.faulty, exam.witness):
        restore_files(node)
    exam.follow_to_repair()

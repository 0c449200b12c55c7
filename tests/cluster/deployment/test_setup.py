# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates the clusters of docs/setup.md by following the output of `redis-ha setup`, with pcs and crmsh.

client: continuous writers
   |
virtual IP, port 6379 -- on the primary's node, or on a node whose HAProxy can reach the primary
   n1 Redis    n2 Redis    n3 Redis, or only a quorum vote
"""

import re
import subprocess
import time
from xml.etree import ElementTree

import pytest

from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.labs import new_lab, server_pids
from cluster.helpers.setup_cluster import GUIDE, WITHOUT_HAPROXY, WITH_HAPROXY, role_at_read_only_vip, status
from cluster.helpers.setup_steps import DOCUMENTED_VIP, SETUP_DIR, extend_setup, read_only_vip, run_setup, setup_refusal
from documents import TOP, commands
from observer import Observer


def wait_haproxies_up(lab):
    """Waits until the state is OK with HAProxy on all three nodes."""
    lab.wait(
        lambda: "HAProxy is up on 3 nodes" in " ".join(lab.node("n1").output("redis-ha").split()),
        90,
        "redis-ha reports OK with three HAProxies",
    )


@pytest.mark.parametrize(
    "title, nodes, crmsh",
    [
        (WITH_HAPROXY, 2, True),
        (WITHOUT_HAPROXY, 2, False),
        (WITHOUT_HAPROXY, 3, True),
        ("Two Redis servers", 3, False),
    ],
)
def test_new_cluster_accepts_writes_and_survives_a_crash(pytestconfig, tmp_path, report_figure, title, nodes, crmsh):
    (command,) = commands(GUIDE, title)
    with new_lab(pytestconfig, "setup", nodes=nodes) as lab:
        created = run_setup(lab, command.replace(" setup ", " setup --crmsh ") if crmsh else command)
        password = tmp_path / "password"
        password.write_text(f"{created.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes if f"--voter {node.name}" not in command}
        old = lab.wait(lambda: status(lab)["primary"], 90, "redis-ha reports OK")
        with Observer(lab.client, (created.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            lab.node(old).run("kill -KILL $(pidof redis-server)")
            lab.wait(lambda: status(lab)["primary"] not in (None, old), 60, "redis-ha reports OK with a new primary")
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        report_figure(f"{title}, {nodes} nodes: write downtime {verdict.longest_gap('plain'):.2f} s after a crash")
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


@pytest.mark.parametrize(
    ("nodes", "options", "reason"),
    [(2, "", "three Redis servers"), (3, "--voter n3", "three Redis servers"), (3, "--no-haproxy", "includes HAProxy")],
)
def test_the_default_is_refused_with_a_command_that_works(pytestconfig, nodes, options, reason):
    with new_lab(pytestconfig, "setup", nodes=nodes) as lab:
        node = lab.node("n1")
        node.run(f"mkdir {SETUP_DIR}")
        refusal = node.run(f"cd {SETUP_DIR} && redis-ha setup --address {DOCUMENTED_VIP} {options}", check=False)
        cause, loss, command = refusal.stderr.splitlines()
        assert (refusal.returncode, refusal.stdout, node.output(f"ls -A {SETUP_DIR}")) == (1, "", "")
        assert reason in cause and "can lose acknowledged writes" in loss and options in command
        node.run(f"cd {SETUP_DIR} && {command}")
        script = node.read(f"{SETUP_DIR}/redis.sh")
        assert "ocf:redis-ha:sentinel" in script and "synchronous" not in script


def test_the_default_is_refused_while_a_server_has_the_port_of_the_gate(pytestconfig):
    with new_lab(pytestconfig, "setup") as lab:
        node = lab.node("n1")
        node.run("redis-server --daemonize yes --save '' --dir /tmp")
        lab.wait(lambda: node.output("redis-cli SET key 1"), 30, "the server has a key")
        refusal = node.run(f"cd $(mktemp -d) && redis-ha setup --address {DOCUMENTED_VIP}", check=False)
        assert (refusal.returncode, refusal.stdout) == (1, "") and "needs port 6379 for redis-gate" in refusal.stderr


def test_a_virtual_ip_must_be_free(pytestconfig):
    with new_lab(pytestconfig, "setup") as lab:
        node, used = lab.node("n1"), lab.client.address
        network = node.address.rsplit(".", 1)[0]
        assert f"already answers on {used}" in setup_refusal(node, f"--address {used}/24")
        assert "--readers: a machine" in setup_refusal(node, f"--profile standard --no-haproxy --readers {used}")
        assert "the first address" in setup_refusal(node, f"--address {network}.0/24")
        assert "the last address of its /24" in setup_refusal(node, f"--address {network}.255")

        setup = run_setup(lab, f"redis-ha setup --address {DOCUMENTED_VIP} >redis.sh", reuses_result=True)
        wait_haproxies_up(lab)
        lab.wait(lambda: not node.run(f"redis-cli -h {setup.address} PING", check=False).returncode, 30, "it answers")
        assert "nothing to add" in setup_refusal(node, f"--address {setup.address}/24")


def test_a_cluster_in_maintenance_mode_adopts_an_address_and_its_script_shows_progress(pytestconfig):
    with new_lab(pytestconfig, "setup") as lab:
        node = lab.node("n1")
        node.run("pcs property set maintenance-mode=true stonith-enabled=false")
        script = node.output(f"cd $(mktemp -d) && redis-ha setup --address {lab.client.address}/24")
        calls = sum(line.startswith("pcs ") for line in script.splitlines())
        progress = node.run(["sh", "-c", script], timeout=300).stderr
        assert progress.count("Configuring the cluster: step ") == calls > 10


def test_crmsh_finds_no_timeout_below_our_own_advice(pytestconfig):
    with new_lab(pytestconfig, "setup") as lab:
        run_setup(lab, f"redis-ha setup --crmsh --address {DOCUMENTED_VIP} >redis.crm")
        assert "advised" not in lab.node("n1").output("crm configure verify 2>&1", check=False)


@pytest.mark.parametrize("option", ["", "--crmsh"], ids=["pcs", "crmsh"])
def test_cluster_for_testing_starts_without_a_fence_device(pytestconfig, option):
    (command,) = commands(GUIDE, WITHOUT_HAPROXY)
    with new_lab(pytestconfig, "setup") as lab:
        run_setup(lab, command.replace(" setup ", f" setup {option} "), has_fence_device=False)
        lab.wait(lambda: "Clients can write" in lab.node("n1").run("redis-ha", check=False).stdout, 90, "Redis runs")
        for name, value in (("stonith-enabled", "false"), ("no-quorum-policy", "demote")):
            assert lab.node("n1").output(["crm_attribute", "--query", "--quiet", "--name", name]) == value


def assert_untrusted_directories_are_refused(node):
    """Root runs the files that setup writes, so no other user may be able to replace them."""
    node.run("mkdir -p /tmp/open /tmp/theirs /tmp/taken /tmp/linked; chmod 777 /tmp/open; chown nobody /tmp/theirs")
    node.run("runuser -u nobody -- mkdir /tmp/files; ln -s /root /tmp/linked/files; mkdir -m 777 /tmp/taken/files")
    node.run("mkdir /tmp/open/roots /tmp/theirs/roots")
    for directory in (
        "/tmp",
        "/tmp/open",
        "/tmp/open/roots",
        "/tmp/theirs",
        "/tmp/theirs/roots",
        "/tmp/taken",
        "/tmp/linked",
    ):
        result = node.run(f"cd {directory} && redis-ha setup --profile standard", check=False)
        assert result.returncode == 1 and result.stderr.startswith("Not done: ") and not result.stdout, result
    node.run("! ls /root/auth /root/install.sh && ! find /tmp -path '*/files/*' | grep .")


def test_haproxy_and_sentinel_are_added_while_clients_write(pytestconfig, tmp_path):
    """Clients keep using port 6379 of the virtual IP, which finally is no longer on the primary's node."""
    (smallest,) = commands(GUIDE, WITHOUT_HAPROXY)
    (add_components,) = commands(GUIDE, "Add components to a running cluster")
    with new_lab(pytestconfig, "setup") as lab:
        assert_untrusted_directories_are_refused(lab.node("n1"))
        created = run_setup(lab, smallest)
        password = tmp_path / "password"
        password.write_text(f"{created.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        lab.wait(lambda: status(lab)["primary"], 90, "redis-ha reports OK")
        before = server_pids(lab)
        with Observer(lab.client, (created.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            extend_setup(lab, add_components)
            wait_haproxies_up(lab)
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        assert (verdict.lost_acknowledged, verdict.errors) == ([], {"plain": {}, "confirmed": {}})
        with Observer(lab.client, (created.address, WRITES), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            extend_setup(lab, add_components)
            lab.node("n1").run(["redis-ha", "switchover"], timeout=60)
            observer.wait_writes_after(time.monotonic(), 30)
            assert observer.finish().lost_acknowledged == []
        assert server_pids(lab) == before
        repeated = lab.node("n1").run(f"cd {SETUP_DIR} && redis-ha setup --haproxy --sentinel", check=False)
        assert repeated.returncode == 1 and "nothing to add" in repeated.stderr
        assert lab.node("n1").output(f"cd {SETUP_DIR} && redis-ha setup --haproxy --sentinel --if-needed 2>&1") == ""


@pytest.mark.parametrize("crmsh", [False, True], ids=["new-by-pcs", "added-by-crmsh"])
def test_read_only_vip_prefers_a_replica_and_falls_back_to_the_primary(pytestconfig, crmsh):
    (smallest,), (command,) = commands(GUIDE, WITHOUT_HAPROXY), commands(GUIDE, "With a read-only virtual IP")
    with new_lab(pytestconfig, "readers") as lab:
        first = lab.node("n1")
        created = run_setup(lab, smallest if crmsh else command)
        if crmsh:
            extend_setup(lab, command.replace(" setup ", " setup --crmsh "))
        primary = lab.wait(lambda: status(lab)["primary"], 90, "redis-ha reports OK")
        replicas = [node.name for node in lab.nodes if node.name != primary]
        lab.wait(lambda: role_at_read_only_vip(lab, created.password) == "slave", 60, "reads go to a replica")
        first.run(["pcs", "node", "standby", *replicas])
        lab.wait(lambda: role_at_read_only_vip(lab, created.password) == "master", 60, "reads go to the primary")
        first.run(["pcs", "node", "unstandby", *replicas])
        lab.wait(lambda: role_at_read_only_vip(lab, created.password) == "slave", 60, "reads go to a replica again")
        assert lab.wait(lambda: status(lab)["primary"], 90, "redis-ha reports OK") == primary
        assert "readers-ip" not in first.run("redis-ha check", check=False).stdout
        assert "nothing to add" in setup_refusal(first, f"--readers {read_only_vip(first)}/24")
        assert "has the prefix length 24" in setup_refusal(first, f"--readers {read_only_vip(first)}/25")
        assert "another resource uses" in setup_refusal(first, f"--readers {created.address}/24")
        assert "port 6381" in setup_refusal(first, "--haproxy --readers 192.0.2.20/24")


OTHER_SERVICES = """
pcs stonith create fence-lab fence_lab pcmk_host_list="n1 n2 n3"
pcs property set no-quorum-policy=freeze
pcs resource defaults update resource-stickiness=1000 migration-threshold=1
pcs resource create database ocf:pacemaker:Dummy --disabled
pcs constraint location database prefers n2=500
pcs resource enable database
pcs resource create haproxy ocf:pacemaker:Dummy
pcs resource create floating-ip ocf:pacemaker:Dummy
pcs constraint colocation add floating-ip with haproxy
crm_resource --wait --timeout=60
pcs constraint delete location-database-n2-500
pcs constraint location database prefers n1=500
crm_resource --wait --timeout=60
"""


def cib_snapshot(lab):
    """Returns the elements of each CIB section by ID, and the operation history of the resources that are not clones."""
    cib = ElementTree.fromstring(lab.node("n1").output(["cibadmin", "--query"]))
    paths = {
        "properties": "configuration/crm_config//nvpair",
        "defaults": "configuration/rsc_defaults//nvpair",
        "resources": "configuration/resources/primitive",
        "constraints": "configuration/constraints/*",
    }
    snapshot = {
        section: {element.get("id"): ElementTree.tostring(element).strip() for element in cib.iterfind(path)}
        for section, path in paths.items()
    }
    snapshot["actions"] = {
        (node.get("uname"), operation.get("id"), operation.get("call-id")): b""
        for node in cib.iterfind("status/node_state")
        for name in snapshot["resources"]
        for operation in node.iterfind(f".//lrm_resource[@id='{name}']/lrm_rsc_op")
    }
    return snapshot


@pytest.mark.parametrize("crmsh", [False, True])
def test_setup_does_not_affect_other_services(pytestconfig, tmp_path, crmsh):
    """Only stickiness keeps the database on its node, and two existing resources have the IDs that setup prefers."""
    (command,) = commands(GUIDE, WITH_HAPROXY)
    with new_lab(pytestconfig, "guest") as lab:
        lab.node("n1").run(f"set -e{OTHER_SERVICES}", timeout=180)
        before = cib_snapshot(lab)
        created = run_setup(lab, command.replace(" setup ", " setup --crmsh ") if crmsh else command)
        password = tmp_path / "password"
        password.write_text(f"{created.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        wait_haproxies_up(lab)
        with Observer(lab.client, (created.address, WRITES), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            lab.node("n1").run(["redis-ha", "switchover"], timeout=60)
            observer.wait_writes_after(time.monotonic(), 30)
            assert observer.finish().lost_acknowledged == []
        shown = lab.node("n1").output("pcs resource config")
        assert "Resource: haproxy-2 " in shown and "config=/etc/haproxy/redis.cfg" in shown
        after = cib_snapshot(lab)
        assert before == {section: {key: after[section].get(key) for key in keys} for section, keys in before.items()}
        assert (after["properties"].keys(), after["defaults"]) == (before["properties"].keys(), before["defaults"])
        repeated = lab.node("n1").run(f"cd {SETUP_DIR} && redis-ha setup --haproxy --sentinel", check=False)
        assert repeated.returncode == 1 and "nothing to add" in repeated.stderr


def without_comments(script):
    return re.sub(r"^#.*\n", "", script, flags=re.M)


@pytest.mark.release
def test_guide_shows_the_smallest_example():
    page = (TOP / GUIDE).read_text()
    script = (TOP / "crm-examples/smallest/redis.sh").read_text()
    shown = next(block for block in page.split("```\n") if block.startswith("pcs -f "))
    assert without_comments(shown) in without_comments(script)


def test_fence_agents_accept_the_documented_parameters(tmp_path):
    text = (TOP / "docs/setup.md").read_text()
    devices = re.findall(r"\| `(fence_\w+ [^`]*)` \|$", text, re.M)
    assert len(devices) > 5
    for device in devices:
        cib = tmp_path / f"{device.split()[0]}.xml"
        subprocess.run(["cibadmin", "--empty"], stdout=cib.open("w"), check=True)
        argv = ["pcs", "-f", cib, "stonith", "create", "fence-n1", *device.split(), "pcmk_host_list=n1"]
        result = subprocess.run(argv, capture_output=True, text=True)
        assert (result.returncode, result.stderr) == (0, ""), device

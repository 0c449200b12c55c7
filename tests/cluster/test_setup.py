# SPDX-License-Identifier: GPL-2.0-or-later
"""The clusters of docs/how-to/setup.md, made as `redis-ha setup` says, for pcs and for crmsh.

     client: writers all the time
        |
     the address, port 6379 -- on the primary's node, or where an HAProxy sees the primary
        n1 Redis    n2 Redis    n3 Redis, or none: it only votes
"""

import json
import re
import subprocess
import time
from xml.etree import ElementTree

import pytest

from cluster.conftest import new_lab
from cluster.example import REDIS, WRITES
from cluster.setup_steps import SETUP_DIR, extend_setup, run_setup, read_only_vip
from documents import TOP, commands
from observer import Observer

GUIDE = "docs/how-to/setup.md"
WITH_HAPROXY, WITHOUT_HAPROXY = "With HAProxy", "Without HAProxy"


def status(lab):
    """What redis-ha says; LabError as long as clients cannot write, or something needs a look."""
    return json.loads(lab.node("n1").output("redis-ha --json"))


@pytest.mark.parametrize("title, nodes, crmsh", [
    (WITH_HAPROXY, 2, True), (WITH_HAPROXY, 3, False), (WITHOUT_HAPROXY, 2, False), (WITHOUT_HAPROXY, 3, True), ("With Sentinel", 3, False), ("Two Redis servers", 3, False)])
def test_what_setup_prints_takes_writes_and_survives_a_crash(pytestconfig, tmp_path, report_figure, title, nodes, crmsh):
    (command,) = commands(GUIDE, title)
    with new_lab(pytestconfig, "setup", nodes=nodes) as lab:
        made = run_setup(lab, command.replace(" setup ", " setup --crmsh ") if crmsh else command)
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes if f"--voter {node.name}" not in command}
        old = lab.wait(lambda: status(lab)["primary"], 90, "clients can write, and all is well")
        with Observer(lab.client, (made.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            lab.node(old).run("kill -KILL $(pidof redis-server)")
            lab.wait(lambda: status(lab)["primary"] not in (None, old), 60, "another node leads, and all is well")
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        report_figure(f"{title}, {nodes} nodes: no write for {verdict.longest_gap('plain'):.2f} s after a crash")
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def refuses_folders_of_others(node):
    """Root is to run what setup writes there."""
    node.run("mkdir -p /tmp/open /tmp/theirs /tmp/taken /tmp/linked; chmod 777 /tmp/open; chown nobody /tmp/theirs")
    node.run("runuser -u nobody -- mkdir /tmp/files; ln -s /root /tmp/linked/files; mkdir -m 777 /tmp/taken/files")
    node.run("mkdir /tmp/open/roots /tmp/theirs/roots")
    for folder in ("/tmp", "/tmp/open", "/tmp/open/roots", "/tmp/theirs", "/tmp/theirs/roots", "/tmp/taken", "/tmp/linked"):
        done = node.run(f"cd {folder} && redis-ha setup", check=False)
        assert done.returncode == 1 and done.stderr.startswith("Not done: ") and not done.stdout, done
    node.run("! ls /root/auth /root/install.sh && ! find /tmp -path '*/files/*' | grep .")


def test_haproxy_and_sentinel_are_added_while_clients_write(pytestconfig, tmp_path):
    """At port 6379 of the address. In the end it has left the primary's node."""
    (smallest,), (more,) = commands(GUIDE, WITHOUT_HAPROXY), commands(GUIDE, "Add components to a running cluster")
    with new_lab(pytestconfig, "setup") as lab:
        refuses_folders_of_others(lab.node("n1"))
        made = run_setup(lab, smallest)
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        lab.wait(lambda: status(lab)["primary"], 90, "clients can write, and all is well")
        before = lab.node("n1").output("pidof redis-server")
        with Observer(lab.client, (made.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            extend_setup(lab, more)
            lab.wait(lambda: "3 HAProxies are up" in " ".join(lab.node("n1").output("redis-ha").split()), 90, "they are there")
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        assert (verdict.lost_acknowledged, verdict.errors) == ([], {"plain": {}, "confirmed": {}})
        with Observer(lab.client, (made.address, WRITES), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            extend_setup(lab, more)
            lab.node("n1").run(["redis-ha", "switchover"], timeout=60)
            observer.wait_writes_after(time.monotonic(), 30)
            assert observer.finish().lost_acknowledged == []
        assert lab.node("n1").output("pidof redis-server") == before
        again = lab.node("n1").run(f"cd {SETUP_DIR} && redis-ha setup --haproxy --sentinel", check=False)
        assert again.returncode == 1 and "nothing to add" in again.stderr


def role_at_read_only_vip(lab, password, port=REDIS):
    """The role of the server that answers a client at the readers' address; LabError if none does."""
    return lab.client.output(["timeout", "2", "redis-cli", "--no-auth-warning", "-a", password, "-h", read_only_vip(lab.node("n1")),
                              "-p", str(port), "ROLE"]).split()[0]


@pytest.mark.parametrize("crmsh", [False, True], ids=["new-by-pcs", "added-by-crmsh"])
def test_reads_come_to_a_replica_and_else_to_the_primary(pytestconfig, crmsh):
    (smallest,), (command,) = commands(GUIDE, WITHOUT_HAPROXY), commands(GUIDE, "With a read-only address")
    with new_lab(pytestconfig, "readers") as lab:
        first = lab.node("n1")

        def refusal(options):
            done = first.run(f"cd {SETUP_DIR} && redis-ha setup {options}", check=False)
            assert (done.returncode, done.stdout, done.stderr.count("\n")) == (1, "", 1), done
            return done.stderr
        made = run_setup(lab, smallest if crmsh else command)
        if crmsh:
            extend_setup(lab, command.replace(" setup ", " setup --crmsh "))
        primary = lab.wait(lambda: status(lab)["primary"], 90, "clients can write, and all is well")
        replicas = [node.name for node in lab.nodes if node.name != primary]
        lab.wait(lambda: role_at_read_only_vip(lab, made.password) == "slave", 60, "reads come to a replica")
        first.run(["pcs", "node", "standby", *replicas])
        lab.wait(lambda: role_at_read_only_vip(lab, made.password) == "master", 60, "reads come to the primary")
        first.run(["pcs", "node", "unstandby", *replicas])
        lab.wait(lambda: role_at_read_only_vip(lab, made.password) == "slave", 60, "reads come to a replica again")
        assert lab.wait(lambda: status(lab)["primary"], 90, "all is well") == primary
        assert "readers-ip" not in first.run("redis-ha check", check=False).stdout
        assert "nothing to add" in refusal(f"--readers {read_only_vip(first)}/24")
        assert "another resource uses" in refusal(f"--readers {made.address}/24")
        assert "port 6381" in refusal("--haproxy --readers 192.0.2.20/24")


OTHERS = """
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


def configured(lab):
    """section -> what others have there, by id; and the actions that were ever done with their resources."""
    cib = ElementTree.fromstring(lab.node("n1").output(["cibadmin", "--query"]))
    found = {part: {one.get("id"): ElementTree.tostring(one).strip() for one in cib.iterfind(path)} for part, path in {
        "properties": "configuration/crm_config//nvpair", "defaults": "configuration/rsc_defaults//nvpair",
        "resources": "configuration/resources/primitive", "constraints": "configuration/constraints/*"}.items()}
    found["actions"] = {(node.get("uname"), one.get("id"), one.get("call-id")): b"" for node in cib.iterfind("status/node_state")
                        for name in found["resources"] for one in node.iterfind(f".//lrm_resource[@id='{name}']/lrm_rsc_op")}
    return found


@pytest.mark.parametrize("crmsh", [False, True])
def test_others_in_the_cluster_notice_nothing(pytestconfig, tmp_path, crmsh):
    """Their database stays where its stickiness holds it. Two of them have names that the examples have."""
    (command,) = commands(GUIDE, "With Sentinel")
    with new_lab(pytestconfig, "guest") as lab:
        lab.node("n1").run(f"set -e{OTHERS}", timeout=180)
        before = configured(lab)
        made = run_setup(lab, command.replace(" setup ", " setup --crmsh ") if crmsh else command)
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        lab.wait(lambda: "3 HAProxies are up" in lab.node("n1").output("redis-ha"), 90, "all is well")
        with Observer(lab.client, (made.address, WRITES), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            lab.node("n1").run(["redis-ha", "switchover"], timeout=60)
            observer.wait_writes_after(time.monotonic(), 30)
            assert observer.finish().lost_acknowledged == []
        shown = lab.node("n1").output("pcs resource config")
        assert "Resource: haproxy-2 " in shown and "config=/etc/haproxy/redis.cfg" in shown
        after = configured(lab)
        assert before == {part: {name: after[part].get(name) for name in of} for part, of in before.items()}
        assert (after["properties"].keys(), after["defaults"]) == (before["properties"].keys(), before["defaults"])
        again = lab.node("n1").run(f"cd {SETUP_DIR} && redis-ha setup --haproxy --sentinel", check=False)
        assert again.returncode == 1 and "nothing to add" in again.stderr


def without_comments(script):
    return re.sub(r"^#.*\n", "", script, flags=re.M)


def test_the_page_shows_the_smallest_example():
    page = (TOP / GUIDE).read_text()
    script = (TOP / "crm-examples/smallest/redis.sh").read_text()
    shown = next(block for block in page.split("```\n") if block.startswith("pcs -f "))
    assert without_comments(shown) in without_comments(script)


def test_fence_agents_know_the_parameters_that_the_page_gives_them(tmp_path):
    text = (TOP / "docs/how-to/fencing.md").read_text()
    devices = re.findall(r"\| `(fence_\w+ [^`]*)` \|$", text, re.M)
    assert len(devices) > 5
    for device in devices:
        cib = tmp_path / f"{device.split()[0]}.xml"
        subprocess.run(["cibadmin", "--empty"], stdout=cib.open("w"), check=True)
        done = subprocess.run(["pcs", "-f", cib, "stonith", "create", "fence-n1", *device.split(), "pcmk_host_list=n1"],
                              capture_output=True, text=True)
        assert (done.returncode, done.stderr) == (0, ""), device

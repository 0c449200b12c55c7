# SPDX-License-Identifier: GPL-2.0-or-later
"""Adds Redis, as the tutorial describes, to clusters that public guides have built for other services.

The commands are those of the guides, adapted to the lab's names and addresses and to current pcs.
`{existing_vip}` stands for the virtual IP of the other service.
"""

import json
import time
from xml.etree import ElementTree

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import role_at_read_only_vip
from cluster.helpers.setup_steps import DOCUMENTED_READ_ONLY_VIP, extend_setup, run_setup
from documents import commands
from observer import Observer

POSTGRESQL = r"""
cd /etc/postgresql/*/main
cat <<EOP >>postgresql.conf
listen_addresses = '*'
hot_standby_feedback = on
logging_collector = on
primary_conninfo = 'host={existing_vip} application_name=$(hostname -s)'
EOP
cat <<EOP >>pg_hba.conf
host replication postgres {existing_vip}/32 reject
host replication postgres $(hostname -s) reject
host replication postgres 0.0.0.0/0 trust
EOP
version=$(basename $(dirname $PWD))
if [ $(hostname -s) = n1 ]; then
    pg_ctlcluster $version main start
    ip addr add {existing_vip}/24 dev eth0
else
    rm -rf /var/lib/postgresql/$version/main
    su postgres -c "pg_basebackup -h {existing_vip} -D /var/lib/postgresql/$version/main -X stream"
    su postgres -c "touch /var/lib/postgresql/$version/main/standby.signal"
fi
"""

PAF = r"""
version=$(basename /etc/postgresql/*)
pg_ctlcluster $version main stop
ip addr del {existing_vip}/24 dev eth0
pcs resource defaults update migration-threshold=5
pcs resource defaults update resource-stickiness=10
pcs cluster cib fencing.xml
for node in n1 n2 n3; do
    pcs -f fencing.xml stonith create fence_vm_$node fence_lab pcmk_host_check="static-list" pcmk_host_list="$node"
    pcs -f fencing.xml constraint location fence_vm_$node avoids $node=INFINITY
done
pcs cluster cib-push scope=configuration fencing.xml
pcs cluster cib cluster1.xml
pcs -f cluster1.xml resource create pgsqld ocf:heartbeat:pgsqlms \
    bindir="/usr/lib/postgresql/$version/bin" pgdata="/etc/postgresql/$version/main" \
    datadir="/var/lib/postgresql/$version/main" \
    op start timeout=60s op stop timeout=60s op promote timeout=30s op demote timeout=120s \
    op monitor interval=15s timeout=10s role="Promoted" op monitor interval=16s timeout=10s role="Unpromoted" \
    op notify timeout=60s promotable notify=true
pcs -f cluster1.xml resource create pgsql-pri-ip ocf:heartbeat:IPaddr2 ip={existing_vip} cidr_netmask=24 \
    op monitor interval=10s
pcs -f cluster1.xml constraint colocation add pgsql-pri-ip with Promoted pgsqld-clone INFINITY
pcs -f cluster1.xml constraint order promote pgsqld-clone then start pgsql-pri-ip symmetrical=false kind=Mandatory
pcs -f cluster1.xml constraint order demote pgsqld-clone then stop pgsql-pri-ip symmetrical=false kind=Mandatory
pcs cluster cib-push scope=configuration cluster1.xml
"""

HAPROXY = r"""
cat <<END >/etc/haproxy/haproxy.cfg
global
  chroot  /var/lib/haproxy
  daemon
  group  haproxy
  maxconn  4000
  pidfile  /var/run/haproxy.pid
  user  haproxy
defaults
  maxconn  4000
  option  redispatch
  retries  3
  timeout  connect 10s
  timeout  client 1m
  timeout  server 1m
listen galera_cluster
  bind {existing_vip}:3306
  balance  source
  server n1 n1:3306 check port 9200 inter 2000 rise 2 fall 5
  server n2 n2:3306 backup check port 9200 inter 2000 rise 2 fall 5
  server n3 n3:3306 backup check port 9200 inter 2000 rise 2 fall 5
END
sysctl net.ipv4.ip_nonlocal_bind=1
"""

OPENSTACK = r"""
crm configure property pe-warn-series-max="1000" pe-input-series-max="1000" pe-error-series-max="1000" \
    cluster-recheck-interval="5min"
crm configure property stonith-enabled=false
crm configure primitive vip ocf:heartbeat:IPaddr2 params ip="{existing_vip}" cidr_netmask="24" \
    op monitor interval="30s"
crm configure primitive haproxy lsb:haproxy op monitor interval="1s"
crm configure clone haproxy-clone haproxy
crm configure colocation vip-with-haproxy inf: vip haproxy-clone
crm configure order haproxy-after-vip mandatory: vip haproxy-clone
"""

DB2 = r"""
cat <<END >/tmp/db2.crm
primitive db2_db2inst1_db2inst1_SAMPLE ocf:pacemaker:Stateful \
    op demote interval=0s timeout=900s \
    op monitor interval=9s role=Promoted timeout=60s \
    op monitor interval=10s role=Unpromoted timeout=60s \
    op promote interval=0s timeout=900s \
    op start interval=0s timeout=900s \
    op stop interval=0s timeout=900s \
    meta resource-stickiness=5000 migration-threshold=0
primitive db2_db2inst1_db2inst1_SAMPLE-primary-VIP IPaddr2 \
    params ip={existing_vip} cidr_netmask=24 op monitor interval=30s meta is-managed=true
primitive db2_n1_db2inst1_0 ocf:pacemaker:Dummy op monitor timeout=120s interval=10s on-fail=restart \
    meta migration-threshold=0 is-managed=true
primitive db2_n1_eth0 ocf:pacemaker:Dummy op monitor timeout=30s interval=4 meta is-managed=true
primitive db2_n2_db2inst1_0 ocf:pacemaker:Dummy op monitor timeout=120s interval=10s on-fail=restart \
    meta migration-threshold=0 is-managed=true
primitive db2_n2_eth0 ocf:pacemaker:Dummy op monitor timeout=30s interval=4 meta is-managed=true
clone db2_db2inst1_db2inst1_SAMPLE-clone db2_db2inst1_db2inst1_SAMPLE \
    meta resource-stickiness=5000 migration-threshold=0 ordered=true promotable=true is-managed=true
colocation db2_db2inst1_db2inst1_SAMPLE-primary-VIP-colocation inf: \
    db2_db2inst1_db2inst1_SAMPLE-primary-VIP:Started db2_db2inst1_db2inst1_SAMPLE-clone:Promoted
location loc-rule-db2_db2inst1_db2inst1_SAMPLE-eth0-n1 db2_db2inst1_db2inst1_SAMPLE-clone rule -inf: db2ethmon-eth0 eq 0
location loc-rule-db2_db2inst1_db2inst1_SAMPLE-node-n1 db2_db2inst1_db2inst1_SAMPLE-clone \
    rule -inf: db2inst-n1_db2inst1_0 eq 0
location no-probe-db2_n1_db2inst1_0 db2_n1_db2inst1_0 resource-discovery=never -inf: n2
location no-probe-db2_n1_eth0 db2_n1_eth0 resource-discovery=never -inf: n2
location no-probe-db2_n2_db2inst1_0 db2_n2_db2inst1_0 resource-discovery=never -inf: n1
location no-probe-db2_n2_eth0 db2_n2_eth0 resource-discovery=never -inf: n1
order order-rule-db2_db2inst1_db2inst1_SAMPLE-then-primary-VIP Mandatory: \
    db2_db2inst1_db2inst1_SAMPLE-clone:start db2_db2inst1_db2inst1_SAMPLE-primary-VIP:start
location prefer-db2_n1_db2inst1_0 db2_n1_db2inst1_0 100: n1
location prefer-db2_n1_eth0 db2_n1_eth0 100: n1
location prefer-db2_n2_db2inst1_0 db2_n2_db2inst1_0 100: n2
location prefer-db2_n2_eth0 db2_n2_eth0 100: n2
location prefer-db2inst1-n1-SAMPLE-primary-VIP db2_db2inst1_db2inst1_SAMPLE-primary-VIP 100: n1
location prefer-db2inst1-n2-SAMPLE-primary-VIP db2_db2inst1_db2inst1_SAMPLE-primary-VIP 100: n2
location prefer-n1-db2inst1-db2_db2inst1_db2inst1_SAMPLE-clone db2_db2inst1_db2inst1_SAMPLE-clone 100: n1
location prefer-n2-db2inst1-db2_db2inst1_db2inst1_SAMPLE-clone db2_db2inst1_db2inst1_SAMPLE-clone 100: n2
property stonith-enabled=false no-quorum-policy=ignore stop-all-resources=false cluster-recheck-interval=60 \
    symmetric-cluster=false
rsc_defaults rsc-options: failure-timeout=60
rsc_defaults rsc_defaults-options: is-managed=false
END
crm configure load update /tmp/db2.crm
"""
DB2_ERRORS = {"quorum-ignored"}

# Each guide has a script for every node, a script for one node, and the errors that its settings cause.
GUIDES = {
    # https://clusterlabs.github.io/PAF/Quick_Start-Debian-10-pcs.html
    "PostgreSQL": (POSTGRESQL, PAF, set()),
    # https://github.com/openstack/openstack-manuals, doc/ha-guide/source/controller-ha-{pacemaker,vip,haproxy}.rst
    "OpenStack": (HAPROXY, OPENSTACK, set()),
    # https://github.com/junsulee75/db2pcmkconfig, docs/hadr_pacemaker_manual_conf_V1155.md
    # This is what IBM's db2cm creates. Db2 is not available here, so Stateful and Dummy replace its agents.
    "Db2": ("", DB2, DB2_ERRORS),
}
CONFIG_PATHS = ("crm_config//nvpair", "rsc_defaults//nvpair", "op_defaults//nvpair", "resources/*", "constraints/*")


def snapshot(node, names=None):
    """Returns the configuration by element ID, the names of the resources, and the history of their actions.

    An action is a tuple of node, operation and call ID. `names` selects the resources.
    """
    cib = ElementTree.fromstring(node.output(["cibadmin", "--query"]))
    config = {
        element.get("id"): ElementTree.tostring(element).strip()
        for path in CONFIG_PATHS
        for element in cib.iterfind(f"configuration/{path}")
    }
    names = names or {
        primitive.get("id")
        for primitive in cib.iterfind("configuration/resources//primitive")
        if primitive.get("class") != "stonith"
    }
    actions = {
        (member.get("uname"), operation.get("id"), operation.get("call-id"))
        for member in cib.iterfind("status/node_state")
        for resource in member.iterfind(".//lrm_resource")
        if resource.get("id").split(":")[0] in names
        for operation in resource.iterfind("lrm_rsc_op")
    }
    return config, names, actions


def read_status(lab):
    return json.loads(lab.nodes_on()[0].run("redis-ha --json", check=False).stdout)


def healthy_primary(lab, errors):
    """Returns the primary's name if the status is OK, or is degraded by exactly the findings in `errors`."""
    status = read_status(lab)
    problems = {finding["id"] for finding in status["findings"] if finding["severity"] != "note"}
    is_healthy = status["state"] == "degraded" and problems == errors if errors else status["state"] == "ok"
    return is_healthy and status["primary"]


def run_script(node, script, existing_vip):
    node.run(f"set -e; cd /tmp{script}".replace("{existing_vip}", existing_vip), timeout=180)


@pytest.mark.parametrize("guide", GUIDES)
def test_existing_services_are_not_disturbed(pytestconfig, tmp_path, guide):
    """The other services are neither moved nor restarted, and their configuration does not change."""
    node_script, cluster_script, expected_errors = GUIDES[guide]
    (setup_command,) = commands("docs/setup.md", "With HAProxy")
    status, check, switchover = commands("docs/tutorial.md", "6. Check the cluster and switch over")
    with new_lab(pytestconfig, "neighbours") as lab:
        first = lab.node("n1")
        address = first.address.removesuffix("1") + "50"
        for node in lab.nodes:
            run_script(node, node_script, address)
        run_script(first, f"{cluster_script}crm_resource --wait --timeout=60", address)
        before, names, actions = snapshot(first)
        read_config = "cat /etc/haproxy/haproxy.cfg" if node_script is HAPROXY else "true"
        files = [node.output(read_config) for node in lab.nodes]

        setup = run_setup(lab, setup_command)
        lab.wait(lambda: healthy_primary(lab, expected_errors), 90, "Redis is healthy")
        result = first.run(status, check=False)
        assert (result.returncode, result.stdout.split()[0]) == ((1, "DEGRADED") if expected_errors else (0, "OK"))
        report = json.loads(first.run(f"{check} --json", check=False).stdout)
        errors = {finding["id"] for finding in report["findings"] if finding["severity"] == "error"}
        assert errors == expected_errors, report
        password = tmp_path / "password"
        password.write_text(f"{setup.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        with Observer(lab.client, (setup.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            first.run(switchover)
            old = lab.wait(lambda: healthy_primary(lab, expected_errors), 60, "the switchover is complete")
            lab.node(old).run("kill -KILL $(pidof redis-server)")
            new = lab.wait(
                lambda: (name := healthy_primary(lab, expected_errors)) != old and name, 60, "the failover is complete"
            )
            victim = next(node for node in lab.nodes if f" {address}/" not in node.output("ip -brief address"))
            if new != victim.name:
                first.run(f"{switchover} {victim.name}")
            after, _, actions_after = snapshot(first, names)
            assert (before, actions) == ({name: after.get(name) for name in before}, actions_after)
            assert [node.output(read_config) for node in lab.nodes] == files
            victim.power_off()
            observer.wait_writes_after(time.monotonic(), 60)
            verdict = observer.finish()
        assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
        after, _, actions_after = snapshot(next(node for node in lab.nodes if node != victim), names)
        assert before == {name: after.get(name) for name in before}
        assert {node for node, _, _ in actions ^ actions_after} <= {victim.name}


def test_second_resource_in_an_opt_in_cluster(pytestconfig):
    """Db2's defaults make the cluster opt-in. n3 runs the first resource, but is only a voter for the second."""
    (setup_command,) = commands("docs/setup.md", "With HAProxy")
    (command,) = commands("docs/setup.md", "Add a second Redis instance")
    with new_lab(pytestconfig, "opt-in") as lab:
        first = lab.node("n1")
        run_script(first, DB2, first.address.removesuffix("1") + "50")
        setup = run_setup(lab, setup_command.replace(" >", " --vrrp >"))
        lab.wait(lambda: healthy_primary(lab, DB2_ERRORS), 90, "Redis is healthy")
        before, _, _ = snapshot(first)
        assert "port 6381" in first.run(f"redis-ha setup --readers {DOCUMENTED_READ_ONLY_VIP}", check=False).stderr
        extend_setup(lab, command.replace(" >", f" --voter n3 --readers {DOCUMENTED_READ_ONLY_VIP} >"))

        def connected_replicas(name):
            resources = read_status(lab)["resources"]
            (resource,) = (resource for resource in resources if resource["resource"] == name)
            return resource["primary"] and resource["replicas_linked"]

        lab.wait(lambda: connected_replicas("second") == 1, 90, "the second resource has a primary and a replica")
        assert connected_replicas("redis") == 2
        lab.wait(
            lambda: role_at_read_only_vip(lab, setup.password, 6390) == "slave",
            60,
            "the read-only virtual IP runs on that replica",
        )
        after, _, _ = snapshot(first)
        assert before == {name: after.get(name) for name in before}

# SPDX-License-Identifier: GPL-2.0-or-later
"""README's steps 4 and 5 in clusters that others have built for something else, by public guides.

    their address          that of Redis
         |                       |
        n1 theirs, Redis    n2 theirs, Redis    n3 theirs, Redis
         +--------- one corosync, one Pacemaker ---------+

The commands are those of the guides, with the lab's names and addresses, and the words that pcs has today.
"""

import json
import time
from xml.etree import ElementTree

import pytest

from cluster.conftest import new_lab
from cluster.example import REDIS
from cluster.setup_steps import DOCUMENTED_READ_ONLY_VIP, extend_setup, run_setup
from cluster.test_setup import role_at_read_only_vip
from documents import commands
from observer import Observer

POSTGRESQL = r"""
cd /etc/postgresql/*/main
cat <<EOP >>postgresql.conf
listen_addresses = '*'
hot_standby_feedback = on
logging_collector = on
primary_conninfo = 'host={theirs} application_name=$(hostname -s)'
EOP
cat <<EOP >>pg_hba.conf
host replication postgres {theirs}/32 reject
host replication postgres $(hostname -s) reject
host replication postgres 0.0.0.0/0 trust
EOP
version=$(basename $(dirname $PWD))
if [ $(hostname -s) = n1 ]; then
    pg_ctlcluster $version main start
    ip addr add {theirs}/24 dev eth0
else
    rm -rf /var/lib/postgresql/$version/main
    su postgres -c "pg_basebackup -h {theirs} -D /var/lib/postgresql/$version/main -X stream"
    su postgres -c "touch /var/lib/postgresql/$version/main/standby.signal"
fi
"""

PAF = r"""
version=$(basename /etc/postgresql/*)
pg_ctlcluster $version main stop
ip addr del {theirs}/24 dev eth0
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
    bindir="/usr/lib/postgresql/$version/bin" pgdata="/etc/postgresql/$version/main" datadir="/var/lib/postgresql/$version/main" \
    op start timeout=60s op stop timeout=60s op promote timeout=30s op demote timeout=120s \
    op monitor interval=15s timeout=10s role="Promoted" op monitor interval=16s timeout=10s role="Unpromoted" \
    op notify timeout=60s promotable notify=true
pcs -f cluster1.xml resource create pgsql-pri-ip ocf:heartbeat:IPaddr2 ip={theirs} cidr_netmask=24 op monitor interval=10s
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
  bind {theirs}:3306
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
crm configure primitive vip ocf:heartbeat:IPaddr2 params ip="{theirs}" cidr_netmask="24" op monitor interval="30s"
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
    params ip={theirs} cidr_netmask=24 op monitor interval=30s meta is-managed=true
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

GUIDES = {
    # https://clusterlabs.github.io/PAF/Quick_Start-Debian-10-pcs.html
    "PostgreSQL": (POSTGRESQL, PAF, []),
    # https://github.com/openstack/openstack-manuals, doc/ha-guide/source/controller-ha-{pacemaker,vip,haproxy}.rst
    "OpenStack": (HAPROXY, OPENSTACK, []),
    # https://github.com/junsulee75/db2pcmkconfig, docs/hadr_pacemaker_manual_conf_V1155.md: what IBM's db2cm has made. Db2
    # cannot be had here: Stateful and Dummy stand for its agents.
    "Db2": ("", DB2, ["no-quorum-policy=ignore"]),
}
PARTS = ("crm_config//nvpair", "rsc_defaults//nvpair", "op_defaults//nvpair", "resources/*", "constraints/*")


def configured(node, known=None):
    """What the cluster is told, by id; its resources' names; what was ever done with them: node, action, its number there."""
    cib = ElementTree.fromstring(node.output(["cibadmin", "--query"]))
    found = {one.get("id"): ElementTree.tostring(one).strip() for part in PARTS for one in cib.iterfind(f"configuration/{part}")}
    names = known or {one.get("id") for one in cib.iterfind("configuration/resources//primitive") if one.get("class") != "stonith"}
    return found, names, {(member.get("uname"), done.get("id"), done.get("call-id")) for member in cib.iterfind("status/node_state")
                          for one in member.iterfind(".//lrm_resource") if one.get("id").split(":")[0] in names
                          for done in one.iterfind("lrm_rsc_op")}


def led_by(lab):
    """The primary's node, if clients can write and all is well; LabError otherwise."""
    return json.loads(lab.nodes_on()[0].output("redis-ha --json"))["primary"]


@pytest.mark.parametrize("guide", GUIDES)
def test_redis_joins_a_cluster_that_serves_others(pytestconfig, tmp_path, guide):
    """Their services stay where they are, without a restart, and all that they have set stays as it is."""
    on_each, on_one, complaints = GUIDES[guide]
    (readme,), (look, check, switchover) = (commands("docs/tutorial.md", title) for title in ("4. Configure Redis", "6. Check the cluster and switch over"))
    with new_lab(pytestconfig, "neighbours") as lab:
        first = lab.node("n1")
        address = first.address.removesuffix("1") + "50"
        for node in lab.nodes:
            node.run(f"set -e{on_each}".replace("{theirs}", address))
        first.run(f"set -e; cd /tmp{on_one}crm_resource --wait --timeout=60".replace("{theirs}", address), timeout=180)
        before, names, actions = configured(first)
        written = "cat /etc/haproxy/haproxy.cfg" if on_each is HAPROXY else "true"
        files = [node.output(written) for node in lab.nodes]

        made = run_setup(lab, readme)
        lab.wait(lambda: led_by(lab), 90, "clients can write, and all is well")
        assert first.output(look).startswith("OK")
        found = first.run(check, check=False).stdout
        errors = [line for line in found.splitlines() if "ERROR" in line]
        assert [line for line in errors if not any(one in line for one in complaints)] == [], found
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        with Observer(lab.client, (made.address, REDIS), servers, password, patience=lab.patience) as observer:
            observer.wait_writes_after(0, 30)
            first.run(switchover)
            old = lab.wait(lambda: led_by(lab), 60, "it is over")
            lab.node(old).run("kill -KILL $(pidof redis-server)")
            new = lab.wait(lambda: (led_by(lab) or old) != old and led_by(lab), 60, "another node leads, and all is well")
            away = next(node for node in lab.nodes if f" {address}/" not in node.output("ip -brief address"))
            if new != away.name:
                first.run(f"{switchover} {away.name}")
            after, _, done = configured(first, names)
            assert (before, actions) == ({name: after.get(name) for name in before}, done)
            assert [node.output(written) for node in lab.nodes] == files
            away.power_off()
            observer.wait_writes_after(time.monotonic(), 60)
            verdict = observer.finish()
        assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
        after, _, done = configured(next(node for node in lab.nodes if node != away), names)
        assert before == {name: after.get(name) for name in before}
        assert {one for one in actions if one[0] != away.name} == {one for one in done if one[0] != away.name}


def test_a_second_redis_runs_where_nothing_runs_untold(pytestconfig):
    """By Db2's defaults. One node only votes, for the second Redis, and runs the first as before."""
    (readme,), (command,) = commands("docs/tutorial.md", "4. Configure Redis"), commands("docs/how-to/setup.md", "Add a second Redis instance")
    with new_lab(pytestconfig, "untold") as lab:
        first = lab.node("n1")
        first.run(f"set -e; cd /tmp{DB2}".replace("{theirs}", first.address.removesuffix("1") + "50"), timeout=180)
        made = run_setup(lab, readme)
        lab.wait(lambda: led_by(lab), 90, "clients can write, and all is well")
        before, _, _ = configured(first)
        assert "port 6381" in first.run(f"redis-ha setup --readers {DOCUMENTED_READ_ONLY_VIP}", check=False).stderr
        extend_setup(lab, command.replace(" >", f" --voter n3 --readers {DOCUMENTED_READ_ONLY_VIP} >"))

        def linked(name):
            (found,) = (one for one in json.loads(first.output("redis-ha --json"))["resources"] if one["resource"] == name)
            return found["primary"] and found["replicas_linked"]
        lab.wait(lambda: linked("second") == 1, 90, "the second has a primary and a replica")
        assert linked("redis") == 2
        lab.wait(lambda: role_at_read_only_vip(lab, made.password, 6390) == "slave", 60, "its readers come to that replica")
        after, _, _ = configured(first)
        assert before == {name: after.get(name) for name in before}

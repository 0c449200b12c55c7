# Run this script on one node: sh FILE. The cluster is not changed until its last line.
set -eu
# Each call of pcs takes a moment, so this shows the progress.
step=0
pcs() {
    step=$((step + 1))
    echo "Configuring the cluster: step $step" >&2
    command pcs "$@"
}
cib=$(mktemp)
trap 'rm -f "$cib" "$cib.before"' EXIT
pcs cluster cib "$cib"
cp "$cib" "$cib.before"

# Fencing (STONITH). Replace each DEVICE with a fence agent and its parameters, for example:
#   fence_ipmilan ip=192.0.2.21 username=fencing password_script=/etc/ipmi-password lanplus=1
# `pcs stonith list` shows the available agents. The password script is a program that prints the
# password. If one device can fence all nodes, keep one line and list them all in pcmk_host_list.
# For a test cluster without a fence device, replace these lines with:
#   pcs -f "$cib" property set stonith-enabled=false
pcs -f "$cib" stonith create fence-n1 DEVICE pcmk_host_list=n1
pcs -f "$cib" stonith create fence-n2 DEVICE pcmk_host_list=n2
pcs -f "$cib" stonith create fence-n3 DEVICE pcmk_host_list=n3

# These properties apply to all resources, so omit them if the cluster runs other services. A primary
# that loses quorum is demoted. The transition delay lets Pacemaker fence a lost node immediately;
# without it, Pacemaker often waits for a second first.
pcs -f "$cib" property set no-quorum-policy=demote start-failure-is-fatal=false cluster-delay=10s
CIB_file="$cib" crm_attribute --name transition-delay --update 50ms
# On a busy node, Pacemaker would run one action at a time, and the virtual IP would wait for fencing.
CIB_file="$cib" crm_attribute --name load-threshold --update 1000%

# Fast failover: with requires=quorum, a resource is recovered without waiting until a lost node has
# been fenced. Never use it with two nodes or with no-quorum-policy=ignore.

# Redis runs on every node, and Pacemaker promotes one instance to primary.
# Every client passes redis-gate, and gets a reply only after a majority of the servers have the write.
pcs -f "$cib" resource create redis ocf:redis-ha:redis down_after=1000 node_down_after=1000 synchronous=true gate_only=true gate_port=6379 meta requires=quorum \
    op promote timeout=30s on-fail=demote \
    op monitor interval=1s role=Promoted timeout=20s on-fail=demote \
    op monitor interval=3s role=Unpromoted timeout=20s \
    op monitor interval=15s role=Promoted on-fail=demote OCF_CHECK_LEVEL=10 \
    op monitor interval=17s role=Unpromoted OCF_CHECK_LEVEL=10
pcs -f "$cib" resource promotable redis redis-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min

# Sentinel lets clients discover the primary. It never performs a failover itself.
pcs -f "$cib" resource create sentinel ocf:redis-ha:sentinel auth_file=/etc/redis-ha/auth down_after=1000 meta requires=quorum
pcs -f "$cib" resource clone sentinel sentinel-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min
pcs -f "$cib" constraint order promote redis-clone then start sentinel-clone kind=Optional symmetrical=false
pcs -f "$cib" constraint order stop redis-clone then stop sentinel-clone kind=Optional symmetrical=false

# HAProxy runs on every node and routes writes to the primary.
pcs -f "$cib" resource create haproxy ocf:redis-ha:haproxy backend=primary-in-sight meta requires=quorum
pcs -f "$cib" resource clone haproxy haproxy-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min

# keepalived runs next to HAProxy, and one of its instances holds the virtual IP for clients.
pcs -f "$cib" resource create floating-ip ocf:redis-ha:vrrp ip=192.0.2.10 cidr_netmask=24 haproxy=haproxy meta requires=quorum
pcs -f "$cib" resource clone floating-ip floating-ip-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min
pcs -f "$cib" constraint colocation add floating-ip-clone with haproxy-clone id=floating-ip-place
pcs -f "$cib" constraint order start haproxy-clone then start floating-ip-clone id=floating-ip-order

pcs cluster cib-push "$cib" diff-against="$cib.before"

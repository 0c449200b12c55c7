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

# Redis runs on every node, and Pacemaker promotes one instance to primary.
# After an outage of all servers, a majority of them waits startup_wait seconds for the others. It then
# resumes without the writes that only those have. With 0 it waits until they return.
pcs -f "$cib" resource create redis ocf:redis-ha:redis startup_wait=300 \
    op promote timeout=30s on-fail=demote \
    op monitor interval=1s role=Promoted timeout=20s on-fail=demote \
    op monitor interval=3s role=Unpromoted timeout=20s \
    op monitor interval=15s role=Promoted on-fail=demote OCF_CHECK_LEVEL=10 \
    op monitor interval=17s role=Unpromoted OCF_CHECK_LEVEL=10
pcs -f "$cib" resource promotable redis redis-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min

# The virtual IP for clients runs on the primary. The order is not symmetrical, because stopping the
# virtual IP before the promotion would rule out early promotion.
pcs -f "$cib" resource create floating-ip ocf:heartbeat:IPaddr2 ip=192.0.2.10 cidr_netmask=24 \
    meta resource-stickiness=100 migration-threshold=5 failure-timeout=5min
pcs -f "$cib" constraint colocation add floating-ip with Promoted redis-clone id=floating-ip-place
pcs -f "$cib" constraint order promote redis-clone then start floating-ip symmetrical=false id=floating-ip-order

pcs cluster cib-push "$cib" diff-against="$cib.before"

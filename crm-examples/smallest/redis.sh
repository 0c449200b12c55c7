# Run this on one node: sh FILE. Nothing changes before its last line.
set -eu
cib=$(mktemp)
trap 'rm -f "$cib" "$cib.before"' EXIT
pcs cluster cib "$cib"
cp "$cib" "$cib.before"

# Fencing. `pcs stonith list` has the kinds of devices. Write in the place of each DEVICE, say:
# fence_ipmilan ip=192.0.2.21 username=fencing password_script=/etc/ipmi-password lanplus=1
# That script is a program which prints the password. One line is enough for a device that serves all
# nodes: name them all in pcmk_host_list. No device, as for a test? Delete these lines, and write:
# pcs -f "$cib" property set stonith-enabled=false
pcs -f "$cib" stonith create fence-n1 DEVICE pcmk_host_list=n1
pcs -f "$cib" stonith create fence-n2 DEVICE pcmk_host_list=n2
pcs -f "$cib" stonith create fence-n3 DEVICE pcmk_host_list=n3

# Properties hold for all resources: leave these lines out where other services run. Without quorum a
# primary gives up its role. A lost node is fenced at once: without transition-delay Pacemaker often
# sleeps for a second first.
pcs -f "$cib" property set no-quorum-policy=demote start-failure-is-fatal=false cluster-delay=10s
CIB_file="$cib" crm_attribute --name transition-delay --update 50ms

# Redis: a server on each node. Pacemaker promotes one of them.
pcs -f "$cib" resource create redis ocf:redis-ha:redis \
    op promote timeout=30s on-fail=demote \
    op monitor interval=1s role=Promoted timeout=10s on-fail=demote \
    op monitor interval=3s role=Unpromoted timeout=10s \
    op monitor interval=15s role=Promoted on-fail=demote OCF_CHECK_LEVEL=10 \
    op monitor interval=17s role=Unpromoted OCF_CHECK_LEVEL=10
pcs -f "$cib" resource promotable redis redis-clone meta interleave=true \
    resource-stickiness=100 migration-threshold=5 failure-timeout=5min

# The address for clients: it follows the primary. A symmetrical order would put its stop before
# the promotion, which rules out early promotion.
pcs -f "$cib" resource create floating-ip ocf:heartbeat:IPaddr2 ip=192.0.2.10 cidr_netmask=24 \
    meta resource-stickiness=100 migration-threshold=5 failure-timeout=5min
pcs -f "$cib" constraint colocation add floating-ip with Promoted redis-clone id=floating-ip-place
pcs -f "$cib" constraint order promote redis-clone then start floating-ip symmetrical=false id=floating-ip-order

pcs cluster cib-push "$cib" diff-against="$cib.before"

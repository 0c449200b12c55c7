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

# The read-only virtual IP runs on a connected replica, or on the primary if there is none.
pcs -f "$cib" resource create readers-ip ocf:heartbeat:IPaddr2 ip=192.0.2.20 cidr_netmask=24 \
    meta resource-stickiness=100 migration-threshold=5 failure-timeout=5min
pcs -f "$cib" constraint location readers-ip rule constraint-id=readers-ip-on-servers score=-INFINITY \
    redis-status ne replica and redis-status ne primary and redis-status ne paused
pcs -f "$cib" constraint location readers-ip rule constraint-id=readers-ip-on-replicas score=1000 \
    redis-status eq replica

pcs cluster cib-push "$cib" diff-against="$cib.before"

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Adds one virtual IP per node to the cluster of ../three-nodes. README.md explains what that means for
# clients. Run this script as root on one node. It edits a copy of the CIB and pushes that at the end,
# so the cluster is unchanged if any command fails.
#
# In this script, `then` is an argument of pcs and not a shell keyword.
# shellcheck disable=SC1010
set -eu

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cib=$work/cib.xml
pcs cluster cib "$cib"
cp "$cib" "$work/before.xml"

for n in 1 2 3; do
	pcs -f "$cib" resource create "ip-n$n" ocf:heartbeat:IPaddr2 \
		ip="192.0.2.3$n" cidr_netmask=24 \
		op monitor interval=5s timeout=20s

	# The virtual IP runs only where HAProxy runs, and starts after it.
	pcs -f "$cib" constraint colocation add "ip-n$n" with haproxy-clone score=INFINITY
	pcs -f "$cib" constraint order start haproxy-clone then start "ip-n$n"

	# Prefer a node whose HAProxy is up and can reach the primary.
	pcs -f "$cib" constraint location "ip-n$n" rule score=1000 haproxy-status eq up

	# Among healthy nodes, prefer its own. 200 outweighs the stickiness of 100, so the address moves back.
	pcs -f "$cib" constraint location "ip-n$n" prefers "n$n=200"
done

pcs cluster cib-push "$cib" diff-against="$work/before.xml"

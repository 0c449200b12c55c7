#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Adds two location rules based on node attributes to the cluster of ../three-nodes. README.md explains
# them. Run this script as root on one node. It edits a copy of the CIB and pushes that at the end, so
# the cluster is unchanged if any command fails.
set -eu

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cib=$work/cib.xml
pcs cluster cib "$cib"
cp "$cib" "$work/before.xml"

# Prefer a primary on a node whose Sentinel has quorum. The score of 2000 outweighs the 1000 that
# redis-watch gives the current primary, so the role moves to a node with a healthy Sentinel. Unlike a
# ban with -INFINITY, this leaves the primary in place if no Sentinel is healthy.
pcs -f "$cib" constraint location redis-clone rule role=Promoted score=2000 \
	sentinel-status eq ok

# A read-only virtual IP, which runs only on a connected replica.
pcs -f "$cib" resource create read-ip ocf:heartbeat:IPaddr2 \
	ip=192.0.2.20 cidr_netmask=24 \
	op monitor interval=5s timeout=20s
pcs -f "$cib" constraint location read-ip rule score=-INFINITY \
	redis-status ne replica

pcs cluster cib-push "$cib" diff-against="$work/before.xml"

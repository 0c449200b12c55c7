#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Prints the state of this node as JSON, and changes nothing. It also works on a bare machine.
# SERVER is redis or valkey, BINARY is redis_ha_binary, and PACKAGES lists the required packages.
set -u

cib_file=/var/lib/pacemaker/cib/cib.xml
corosync_conf=/etc/corosync/corosync.conf
default_config=/etc/$SERVER/$SERVER.conf
redis="(//primitive[@provider='redis-ha' and @type='redis'])[1]"

# Succeeds if the file exists and differs from what a package installed.
is_customized() {
    [ -e "$1" ] && ! dpkg-query -W -f '${Conffiles}\n' | grep -qF " $1 $(md5sum <"$1" | cut -c-32)"
}

# Prints an attribute of all matching elements of the CIB, separated by spaces.
cib_values() { # XPATH ATTRIBUTE
    timeout 30 cibadmin --query --no-children --xpath "$1" 2>/dev/null |
        sed -n "s/.* $2=\"\([^\"]*\)\".*/\1/p" | paste -sd ' '
}

# The empty cluster of Debian's packages counts as "none". A node is "prepared" if an interrupted
# run configured it, but did not start it.
cluster_state() {
    if ! is_customized $corosync_conf && ! grep -qs '<primitive' $cib_file; then
        echo none
    elif timeout 30 cibadmin --query >/dev/null 2>&1; then
        echo running
    elif [ ! -e $cib_file ] && grep -qs 'Ansible role redis_ha' $corosync_conf; then
        echo prepared
    else
        echo stopped
    fi
}

# Debian's server saves an empty dataset when it is stopped, which does not count.
has_data() {
    for file in /var/lib/"$SERVER"/*.rdb /var/lib/"$SERVER"/appendonly*; do
        [ -e "$file" ] || continue
        runuser -u "$SERVER" -- "$SERVER-check-rdb" "$file" 2>&1 |
            grep -A 9 'RDB looks OK' | grep -q ' 0 keys read' || return 0
    done
    return 1
}

# Prints why a new Redis resource could harm an existing installation, if it could.
conflict() {
    if systemctl is-active "$SERVER-server" >/dev/null 2>&1; then
        echo "$SERVER-server.service is running"
    elif [ -n "$(ss -Hltn 'sport = :6379 or sport = :26379')" ]; then
        echo "port 6379 or 26379 is in use"
    elif has_data; then
        echo "/var/lib/$SERVER contains data"
    elif is_customized "$default_config" && ! grep -q /etc/redis-ha/auth "$default_config"; then
        echo "$default_config has been edited"
    elif [ "$SERVER" = valkey ] && [ -z "$BINARY" ] && [ -x /usr/bin/redis-server ]; then
        echo "Redis is installed, and would be used instead of Valkey"
    fi
}

missing_packages() {
    for package in $PACKAGES; do
        dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed ||
            printf '%s ' "$package"
    done
}

resource=$(cib_values "$redis" id)
config=$(cib_values "$redis/instance_attributes/nvpair[@name='config']" value)
cat <<END
{
  "cluster": "$(cluster_state)",
  "members": "$(cib_values "//nodes/node[not(@type='remote')]" uname)",
  "fence_devices": "$(cib_values "//primitive[@class='stonith']" id)",
  "vips": "$(cib_values "//primitive[@class='ocf']//nvpair[@name='ip']" value)",
  "resource": "$resource",
  "config": "${config:-$default_config}",
  "conflict": "$([ -n "$resource" ] || conflict)",
  "haproxy_unit": "$(systemctl is-active haproxy 2>/dev/null)",
  "missing_packages": "$(missing_packages)"
}
END

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Prints the state of this node as JSON, and changes nothing. It also works on a bare machine.
# SERVER, BINARY, SENTINEL, IS_PROXY and IS_BEHIND_PROXIES are the role's variables of those names.
# FORMAT, SERVER_PACKAGE and SENTINEL_PACKAGE describe the platform, as in redis_ha_platforms.
# PACKAGES lists the required packages apart from those of the server, and SETTINGS_FILE is the file
# for redis_ha_settings. SECRET_PATTERN matches the settings that must not be shown.
set -u
: "${SERVER?}" "${BINARY?}" "${IS_PROXY?}" "${FORMAT?}" "${SERVER_PACKAGE?}" "${SENTINEL_PACKAGE?}"

cib_file=/var/lib/pacemaker/cib/cib.xml
corosync_conf=/etc/corosync/corosync.conf
redis="(//primitive[@provider='redis-ha' and @type='redis'])[1]"

is_installed() { # PACKAGE
    case $FORMAT in
    deb) dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null | grep -qx installed ;;
    rpm) rpm --quiet --query --whatprovides "$1" ;;
    esac
}

# The Redis user can replace its files with a link or a pipe. Those read as empty, and count as edited.
print_file() { # FILE
    timeout 10 dd if="$1" iflag=nofollow,nonblock status=none 2>/dev/null
}

is_as_packaged() { # FILE
    case $FORMAT in
    deb) dpkg-query -W -f '${Conffiles}\n' | grep -qF " $1 $(print_file "$1" | md5sum | cut -c-32)" ;;
    rpm) rpm --query --file --dump "$1" | grep -q "^$1 .* $(print_file "$1" | sha256sum | cut -c-64) " ;;
    esac
}

# Succeeds if the file exists and differs from what a package installed.
is_customized() {
    [ -e "$1" ] && ! is_as_packaged "$1"
}

# Succeeds if the file is neither a package's nor one that `redis-ha setup` generated.
is_foreign() {
    is_customized "$1" && ! print_file "$1" | grep -Eq '^# Install this file (unchanged )?on every '
}

# Prints an attribute of all matching elements of the CIB, separated by spaces.
cib_values() { # XPATH ATTRIBUTE
    timeout 30 cibadmin --query --no-children --xpath "$1" 2>/dev/null |
        sed -n "s/.* $2=\"\([^\"]*\)\".*/\1/p" | paste -sd ' '
}

redis_parameter() { # NAME
    cib_values "$redis/instance_attributes/nvpair[@name='$1']" value
}

# Prints the server that the agent runs by default, if one is installed.
default_program() (
    PATH=/usr/bin:/usr/sbin:/usr/local/bin:/usr/local/sbin
    command -v redis-server || command -v valkey-server
)

# Like the agents, this goes by the contents, because redis-server may be a link to Valkey.
product_of() { # PROGRAM
    if grep -qsF ValkeyModule_OnLoad "$1"; then echo valkey; else echo redis; fi
}

# Prints redis or valkey, after which the default user and directories are named. An existing
# resource follows the rules of the agent, and a new one those of `redis-ha setup`.
server_name() {
    if [ -n "$resource" ] && [ -n "$binary" ]; then
        product_of "$binary"
    elif [ -n "$installed" ]; then
        product_of "$installed"
    elif [ -n "$binary" ]; then
        echo redis
    else
        echo "$SERVER"
    fi
}

# The agent falls back to other names if the server's own configuration or user does not exist.
agent_config() {
    for name in "$server" redis; do
        for file in "/etc/$name/$name.conf" "/etc/$name.conf" "/usr/local/etc/$name/$name.conf"; do
            [ -e "$file" ] && echo "$file" && return
        done
    done
}

agent_user() {
    own=$(basename "$(agent_config)" .conf)
    getent passwd "${own:-$server}" redis valkey | sed 's/:.*//; q'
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

# Prints the first program of redis_ha_binary that a user other than root can replace, if any.
untrusted_program() {
    [ -n "$BINARY" ] && ! $IS_PROXY || return 0
    for file in "$BINARY" "${BINARY%server}sentinel" "${BINARY%server}check-rdb"; do
        [ -e "$file" ] || continue
        namei -l "$file" | grep -qEv '^f:|^ *([-d]....[^w]..[^w].|d........t|l.{9}) root ' && echo "$file" && return
    done
}

# Debian's server saves an empty dataset when it is stopped, which does not count.
has_data() {
    for file in /var/lib/"$server"/*.rdb /var/lib/"$server"/appendonly*; do
        [ -e "$file" ] || continue
        setsid -w timeout 10 runuser -u "$server" -- "${program%server}check-rdb" "$file" </dev/null 2>&1 |
            grep -A 9 'RDB looks OK' | grep -q ' 0 keys read' || return 0
    done
    return 1
}

# Prints why a new Redis resource could harm an existing installation, if it could.
conflict() {
    for unit in "$server-server" "$server"; do
        systemctl is-active "$unit" >/dev/null 2>&1 && echo "$unit.service is running" && return
    done
    if [ -n "$(ss -Hltn 'sport = :6379 or sport = :16379 or sport = :26379')" ]; then
        echo "port 6379, 16379 or 26379 is in use"
    elif $IS_PROXY; then
        return
    elif has_data; then
        echo "/var/lib/$server contains data"
    elif is_foreign "$config"; then
        echo "$config has been edited"
    elif [ -z "$binary" ] && [ "$server" != "$SERVER" ]; then
        echo "$installed is installed, but redis_ha_server is $SERVER"
    fi
}

# Succeeds if the cluster's HAProxy would replace another one on this node.
has_own_haproxy() {
    ! $IS_BEHIND_PROXIES || return
    systemctl is-active haproxy >/dev/null 2>&1 || is_foreign /etc/haproxy/haproxy.cfg
}

# Another server's package could change which program an existing resource runs. `redis-ha setup`
# names the distribution's Valkey in the resource.
server_packages() {
    [ -z "${binary#/usr/bin/valkey-server}" ] && ! $IS_PROXY || return 0
    [ -n "$resource" ] || echo "$server${SERVER_PACKAGE#NAME}"
    [ "$SENTINEL" = true ] || [ -z "$resource" ] || return 0
    [ -x "${program%server}sentinel" ] || echo "$server${SENTINEL_PACKAGE#NAME}"
}

# A running cluster has its own profile, and its nodes have what that needs.
default_packages() {
    ! $HAS_DEFAULT_PROFILE || $IS_BEHIND_PROXIES || [ -n "$resource" ] || echo keepalived
}

missing_packages() {
    for package in $PACKAGES $(server_packages | uniq) $(default_packages); do
        is_installed "$package" || printf '%s ' "$package"
    done
}

# Prints the group that may read the key for TLS. A server's group may not have been created yet.
server_group() {
    id -gn "$user" 2>/dev/null && return
    if $IS_PROXY; then echo root; else echo "$user"; fi
}

node_info() {
    [ -n "$resource" ] && redis-ha node-info --resource "$resource" || echo '{}'
}

resource=$(cib_values "$redis" id)
binary=$BINARY
[ -z "$resource" ] || binary=$(redis_parameter binary)
installed=$(default_program)
server=$(server_name)
program=${binary:-${installed:-/usr/bin/$server-server}}
config=$(redis_parameter config)
user=$(redis_parameter user)
if [ -n "$resource" ]; then
    config=${config:-$(agent_config)}
    user=${user:-$(agent_user)}
fi
config=${config:-/etc/$server/$server.conf}
user=${user:-$server}
cat <<END
{
  "cluster": "$(cluster_state)",
  "vips": "$(cib_values "//primitive[@class='ocf']//nvpair[@name='ip']" value)",
  "resource": "$resource",
  "server": "$server",
  "program": "$program",
  "user": "$user",
  "group": "$(server_group)",
  "config": "$config",
  "has_secret_settings": $(grep -qsiE "$SECRET_PATTERN" "$SETTINGS_FILE" && echo true || echo false),
  "is_synchronous": $(redis_parameter synchronous | grep -qixE 'true|yes|y|on|1' && echo true || echo false),
  "has_agents": $(command -v redis-ha >/dev/null && echo true || echo false),
  "info": $(node_info),
  "password_stages": "$(cib_values "//nodes//nvpair[@name='$resource-password']" value)",
  "conflict": "$([ -n "$resource$(untrusted_program)" ] || conflict)",
  "untrusted_program": "$(untrusted_program)",
  "has_own_haproxy": $(has_own_haproxy && echo true || echo false),
  "missing_packages": "$(missing_packages)"
}
END

# Prints the resources on this node whose programs an update has replaced. If ACTION is "restart", it
# also restarts them, and verifies the result. RESOURCE is the ID of Redis, and NODE this node's name.
set -eu
ban=redis-ha-ansible-restart

fail() {
    echo "$NODE: $*" >&2
    exit 1
}

# Takes a description, and a command that must succeed within three minutes.
wait_until() {
    description=$1 end=$(($(date +%s) + 180))
    shift
    until "$@"; do
        [ "$(date +%s)" -lt $end ] || fail "timed out waiting until $description. See redis-ha status."
        sleep 1
    done
}

# Prints the IDs of the elements that an XPath selects. cibadmin exits with 105 if there are none.
ids() {
    xml=$(cibadmin --query --no-children --xpath "$1" 2>&1) || [ $? = 105 ] || fail "cibadmin failed: $xml"
    echo "$xml" | sed -n 's/.* id="\([^"]*\)".*/\1/p'
}

clone_of() {
    ids "//clone[primitive/@id='$1']"
}

# A resource that is not cloned is left to the operator, because its restart would be an outage.
find_outdated() {
    facts=$(timeout 30 /usr/libexec/redis-ha/redis-selfcheck "$RESOURCE" "$NODE" --background) || fail "redis-selfcheck failed."
    ! echo "$facts" | grep '^outdated\.[^=]*=[^/]' >&2 || fail "it is not known what needs a restart."
    outdated=
    for id in $(echo "$facts" | sed -n 's|^outdated\.[^.]*\.\([^=]*\)=/.*|\1|p' | uniq); do
        clone=$(clone_of "$id") || exit
        outdated="$outdated${clone:+ $id}"
    done
}

is_outdated() {
    find_outdated
    case "$outdated " in *" $1 "*) ;; *) return 1 ;; esac
}

# A `redis-ha restart` that was killed leaves its lock, which expires within a minute.
is_ready() {
    now=$(date -u +%Y%m%d%H%M%S)
    lock=$(ids "//rsc_location[@id='$RESOURCE-restart']//date_expression[translate(@end, '-:TZ', '') >= $now]") || exit
    redis-ha status --resource "$RESOURCE" >/dev/null || [ $? = 1 ] && [ -z "$lock" ]
}

# This selects the status attributes of the Sentinel, HAProxy and VRRP instances that are working.
working="nvpair[substring-before(@name, '-status') = //clone/primitive[@provider='redis-ha']/@id]"
working="$working[@value='ok' or @value='up' or @value='holder' or @value='backup']"
here="//node_state[@uname='$NODE']//$working"

is_dispensable() {
    needed=$(ids "$here[not(@name = //node_state[@uname!='$NODE'][@crmd='online' or @crmd>0]//$working/@name)]") || exit
    [ -z "$needed" ]
}

works_as_before() {
    [ "$(ids "$here" | wc -l)" -ge "$1" ]
}

# `redis-ha restart` would refuse only the last copy of a user, after the other servers have lost theirs.
require_saved_users() {
    facts=$(timeout 30 /usr/libexec/redis-ha/redis-selfcheck "$RESOURCE" "$NODE") || fail "redis-selfcheck failed."
    ! echo "$facts" | grep '^users-failed=' >&2 || fail "it is not known whether a restart would delete ACL users."
    users=$(echo "$facts" | sed -n 's/^unsaved-users=//p')
    [ -z "$users" ] || fail "a restart would delete these ACL users: $users. See redis-ha findings users-not-saved."
}

remove_ban() {
    cibadmin --delete --xpath "//rsc_location[@id='$ban']"
}

# Unlike that of `crm_resource --restart`, this constraint expires if the run is killed, and the next
# run can tell it from the operator's.
restart_service() {
    wait_until "another node can take over from $1" is_dispensable
    before=$(ids "$here" | wc -l)
    trap remove_ban EXIT
    cibadmin --create --scope constraints --xml-text "
        <rsc_location id='$ban' rsc='$(clone_of "$1")'><rule id='$ban-rule' score='-INFINITY'>
          <expression id='$ban-node' attribute='#uname' operation='eq' value='$NODE'/>
          <date_expression id='$ban-end' operation='lt' end='$(date -u -d '5 min' +%FT%TZ)'/>
        </rule></rsc_location>"
    crm_resource --wait --timeout=180 >&2
    remove_ban
    trap - EXIT
    crm_resource --wait --timeout=180 >&2
    wait_until "$1 works again" works_as_before "$before"
}

find_outdated
for resource in $outdated; do
    if [ "$ACTION" = restart ]; then
        wait_until "clients can write, and no other restart is in progress" is_ready
        is_outdated "$resource" || continue # keepalived is restarted together with HAProxy.
        if [ "$resource" = "$RESOURCE" ]; then
            require_saved_users
            redis-ha restart "$NODE" --resource "$RESOURCE" >&2
        else
            restart_service "$resource"
        fi
        ! is_outdated "$resource" || fail "$resource still runs a replaced file after its restart."
    fi
    echo "$resource"
done

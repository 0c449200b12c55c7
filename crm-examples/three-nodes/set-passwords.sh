#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Run this script in your copy of the example. It reads the two passwords from auth and admin-auth,
# and writes what depends on them: Sentinel's password in auth, and the users in redis.conf.
set -eu

password_in() { # FILE
    sed -n 's/^password *//p' "$1"
}

sha256() { # TEXT
    printf %s "$1" | sha256sum | cut -c-64
}

client=$(password_in auth)
admin=$(password_in admin-auth)
case :$client:$admin: in
*::* | *:change-me:* | *:change-me-too:* | ":$client:$client:")
    echo "Put two different passwords of your own into auth and admin-auth. Nothing was changed." >&2
    exit 1
    ;;
esac

# `redis-ha password` derives this password in the same way.
monitor=$(sha256 "redis-ha-monitor $admin")

# The edits are on standard input, because other users can see a command's arguments.
sed -i -f - auth redis.conf <<EDITS
s/^monitor_password .*/monitor_password $monitor/
/^user default /s/#.*/#$(sha256 "$client")/
/^user redis-ha /s/#.*/#$(sha256 "$admin")/
/^user redis-ha-monitor /s/#.*/#$(sha256 "$monitor")/
/^masterauth /d
EDITS
password_in admin-auth | sed 's/[\\"]/\\&/g; s/.*/masterauth "&"/' >>redis.conf

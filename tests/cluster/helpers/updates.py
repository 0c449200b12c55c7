# SPDX-License-Identifier: GPL-2.0-or-later
"""Replaces the files of running programs, and finds the processes that still use the previous ones."""

LIBCRYPTO = "/usr/lib/*/libcrypto.so.3"
DAEMONS = "/usr/libexec/redis-ha/*"
PROGRAMS = (
    "redis-server|redis-sentinel|redis-watch|redis-gate|sentinel-feed|haproxy|haproxy-watch|keepalived|vrrp-watch"
)


def replace(node, paths):
    """Renames a copy over each file, as dpkg does. `paths` is expanded by the shell."""
    node.run(f"for file in $(realpath {paths}); do cp -p $file $file.new && mv $file.new $file || exit; done")


def outdated_processes(node):
    """Returns the names of the servers and helper daemons that run deleted code."""
    return set(
        node.output(
            f"for pid in $(pgrep -x '{PROGRAMS}'); do"
            " if grep -qs ' r-xp .*(deleted)' /proc/$pid/maps; then cat /proc/$pid/comm; fi; done"
        ).split()
    )

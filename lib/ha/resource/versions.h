// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The oldest versions of other programs that work, for `redis-ha setup` and `redis-ha check`.
 * docs/platforms.md lists the same.
 */
#ifndef RHA_LIB_HA_RESOURCE_VERSIONS_H
#define RHA_LIB_HA_RESOURCE_VERSIONS_H

#include "lib/base/privileges.h"

enum software {
    SOFTWARE_REDIS, /* This includes Valkey, whose first release is newer than any minimum. */
    SOFTWARE_HAPROXY,
    SOFTWARE_KEEPALIVED,
    SOFTWARE_PACEMAKER,
    SOFTWARE_COUNT
};

/* Returns a name such as "HAProxy". */
const char *software_name(enum software software);

/*
 * Asks a program for its version, which takes two seconds at most. `program` is NULL for the one
 * that is installed, and `user` is NULL for the current one. Returns a text such as "2.4.22", which
 * the caller frees, or NULL if the version is unknown.
 */
char *software_query_version(enum software software, const char *program,
                             const struct privileges *user);

/* Returns the oldest version with which everything works. */
const char *software_minimum(enum software software);

/* Returns a clause that says what fails with this version, or NULL if it is recent or unknown. */
const char *software_shortcoming(enum software software, const char *version);

/*
 * Returns true if a server of the version `replica` is sure to understand one of the version
 * `primary`. Both have the form "Redis 7.0.15" or "Valkey 8.1.1".
 */
bool version_can_replicate(const char *replica, const char *primary);

#endif

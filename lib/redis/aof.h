// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the append-only files (AOF) of Redis 7 and later, which are untrusted input.
 */
#ifndef RHA_LIB_REDIS_AOF_H
#define RHA_LIB_REDIS_AOF_H

#include "lib/base/strlist.h"
#include <stdint.h>

struct aof_manifest {
    uint64_t base;        /* The sequence number of the base file. Each rewrite raises it. */
    uint64_t last;        /* That of the last file. */
    struct strlist paths; /* The files, in the order in which they are loaded. */
};

/* Returns a manifest that the caller clears. It is all zero if the file cannot be read. */
struct aof_manifest aof_manifest_read(const char *path);
void aof_manifest_clear(struct aof_manifest *manifest);
#define cleanup_aof_manifest __attribute__((cleanup(aof_manifest_clear)))

/* A command, or an annotation such as a timestamp. */
struct aof_entry {
    const char *name; /* That of a command, which has no NUL at its end. NULL for an annotation. */
    size_t name_length;
    int64_t time_s; /* The Unix time of the commands that follow a timestamp, and otherwise 0. */
};

/* Returns the size of the entry with which the bytes begin, or 0 if it is incomplete or malformed.
 */
size_t aof_read_entry(const char *bytes, size_t length, struct aof_entry *entry);
/* Ignores case. */
bool aof_entry_is(const struct aof_entry *entry, const char *command);

/*
 * Returns how many of these bytes of an incremental file are complete commands and transactions.
 * They must begin with a command, outside a transaction.
 */
size_t aof_complete_length(const char *bytes, size_t length);

#endif

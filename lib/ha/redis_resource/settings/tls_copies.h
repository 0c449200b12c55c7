// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps copies of the client certificate files that the running server is known to accept.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_TLS_COPIES_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_TLS_COPIES_H

#include "lib/ocf/ocf.h"

struct redis_server;
struct redis_tls_files;

/* Returns true if copies of these files were saved while the current server process was running. */
bool redis_tls_has_copies(const struct ocf_context *context, const struct redis_tls_files *files);

/* Returns the path of the copy of the CAs, or NULL if there is none. The caller frees it. */
char *redis_tls_ca_copy(const struct ocf_context *context, const struct redis_tls_files *files);

/* The contents of the files, between reading and saving them. */
struct redis_tls_copies {
    char *origin, *authorities, *identity;
};

/* Replaces *copies with the contents of the files. It is left empty if one cannot be read. */
void redis_tls_copies_read(const struct ocf_context *context, const struct redis_tls_files *files,
                           struct redis_tls_copies *copies);

/* Saves copies that the server is known to accept. Returns 0, -ENOKEY if empty, or -errno. */
[[nodiscard]] int redis_tls_copies_save(const struct ocf_context *context,
                                        const struct redis_tls_copies *copies);
void redis_tls_copies_clear(struct redis_tls_copies *copies);

/* Saves copies unless there are some. The server must have loaded the files that are on disk. */
void redis_tls_ensure_copies(const struct ocf_context *context,
                             const struct redis_tls_files *files);

/* Returns true if the running server is known to have loaded what these files contain now. */
bool redis_tls_copies_are_current(const struct ocf_context *context,
                                  const struct redis_tls_files *files);

/* Points server->tls_files to the copies of those files, if there are any. */
void redis_tls_use_copies(struct redis_server *server);

#endif

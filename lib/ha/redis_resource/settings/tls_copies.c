// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent, redis-watch and redis-ha connect with the server's own certificates. If they read a
 * faulty renewal from disk, the server would reject them, and no failover would be possible. So
 * redis-watch keeps a root-only copy of the accepted files in the run directory, and they use that.
 */
#include "lib/ha/redis_resource/settings/tls_copies.h"

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <inttypes.h>

#define CA_COPY       "tls-ca.pem"
#define IDENTITY_COPY "tls-client.pem" /* This has the certificate chain and the key. */
#define ORIGIN_FILE   "tls-origin"

/* Copies are valid for one server process and one set of paths. The caller frees the text. */
static char *describe_origin(const struct ocf_context *context, const struct redis_tls_files *files)
{
    struct proc_id process;

    if (server_recorded(context, &process) != PROC_ALIVE || !files->cert_file || !files->key_file)
        return nullptr;
    return xasprintf("%d %" PRIu64 "\n%s\n%s\n%s\n%s\n", (int)process.pid, process.start_ticks,
                     files->cert_file, files->key_file, files->ca_file ? files->ca_file : "",
                     files->ca_dir ? files->ca_dir : "");
}

bool redis_tls_has_copies(const struct ocf_context *context, const struct redis_tls_files *files)
{
    cleanup_free char *saved = state_file_read(context->run_dir, ORIGIN_FILE);
    cleanup_free char *origin = saved ? describe_origin(context, files) : nullptr;

    return origin && str_eq(origin, saved);
}

char *redis_tls_ca_copy(const struct ocf_context *context, const struct redis_tls_files *files)
{
    bool has_authorities = files->ca_file || files->ca_dir;

    if (!has_authorities || !redis_tls_has_copies(context, files))
        return nullptr;
    return xasprintf("%s/" CA_COPY, context->run_dir);
}

void redis_tls_copies_clear(struct redis_tls_copies *copies)
{
    free(copies->origin);
    free(copies->authorities);
    secret_free(copies->identity);
    *copies = (struct redis_tls_copies){};
}

void redis_tls_copies_read(const struct ocf_context *context, const struct redis_tls_files *files,
                           struct redis_tls_copies *copies)
{
    redis_tls_copies_clear(copies);
    copies->origin = describe_origin(context, files);
    copies->authorities = redis_tls_read(files->ca_user, files->ca_file, files->ca_dir);
    copies->identity = redis_tls_read_identity(files);
    if (!copies->origin || !copies->authorities || !copies->identity)
        redis_tls_copies_clear(copies);
}

int redis_tls_copies_save(const struct ocf_context *context, const struct redis_tls_copies *copies)
{
    int rc;

    if (!copies->origin)
        return -ENOKEY;
    rc = state_file_write(context->run_dir, CA_COPY, copies->authorities);
    if (rc)
        return rc;
    rc = state_file_write(context->run_dir, IDENTITY_COPY, copies->identity);
    if (rc)
        return rc;
    return state_file_write(context->run_dir, ORIGIN_FILE, copies->origin);
}

void redis_tls_ensure_copies(const struct ocf_context *context, const struct redis_tls_files *files)
{
    struct redis_tls_copies copies = {};

    if (redis_tls_has_copies(context, files))
        return;
    redis_tls_copies_read(context, files, &copies);
    (void)redis_tls_copies_save(context, &copies);
    redis_tls_copies_clear(&copies);
}

bool redis_tls_copies_are_current(const struct ocf_context *context,
                                  const struct redis_tls_files *files)
{
    cleanup_free char *authorities = state_file_read(context->run_dir, CA_COPY);
    cleanup_secret char *identity = state_file_read(context->run_dir, IDENTITY_COPY);
    __attribute__((cleanup(redis_tls_copies_clear))) struct redis_tls_copies on_disk = {};

    redis_tls_copies_read(context, files, &on_disk);
    if (!on_disk.origin || !redis_tls_has_copies(context, files))
        return false;
    return str_eq(on_disk.authorities, authorities) && str_eq(on_disk.identity, identity);
}

void redis_tls_use_copies(struct redis_server *server)
{
    struct redis_tls_files *files = &server->tls_files;
    const char *run_dir = server->context->run_dir;
    bool has_authorities = files->ca_file || files->ca_dir;
    char *password;

    if (!redis_tls_has_copies(server->context, files))
        return;
    password = steal_pointer(&files->key_password);
    redis_tls_files_clear(files);
    files->ca_file = has_authorities ? xasprintf("%s/" CA_COPY, run_dir) : nullptr;
    files->cert_file = xasprintf("%s/" IDENTITY_COPY, run_dir);
    files->key_file = xstrdup(files->cert_file);
    files->key_password = password;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What Sentinel needs to know of the redis resource: its password, TLS, its primary, and the
 * default of down_after. redis.conf belongs to the user of the server, and is read with that user's
 * rights.
 */
#include "sentinel/sentinel.h"

#include "common/redis/report.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/process/sockets.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define REDIS_PORT    6379
#define DOWN_AFTER_MS 1000
#define WATCH_MS      200 /* the watch never blocks */
#define ASK_MS        500

static char *read_note(const struct sentinel_server *server, const char *name)
{
    cleanup_free char *directory = xasprintf(RHA_RUN_DIR "/redis/%s", server->redis);

    return state_file_read(directory, name);
}

/* Called before the file is read, so that a change during the reading is noticed later. */
static void mark_file(struct sentinel_redis *redis, const char *path)
{
    cleanup_free char *before = redis->marks;
    struct stat st = {0};

    (void)stat(path, &st);
    redis->marks =
        xasprintf("%s%s %ju %jd.%09ld %jd\n", before ? before : "", path, (uintmax_t)st.st_ino,
                  (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec, (intmax_t)st.st_size);
}

static struct privileges redis_privileges(const struct sentinel_server *server)
{
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/redis/%s/rights", server->redis);
    struct privileges privileges;

    return privileges_load(path, &privileges) == 0 ? privileges : server->privileges;
}

static void read_conf(const struct sentinel_server *server, const char *path,
                      struct sentinel_redis *redis)
{
    const struct privileges privileges = redis_privileges(server);
    cleanup_free char *problem = NULL;

    mark_file(redis, path);
    if (redis_conf_read(path, &privileges, &redis->conf, &problem) < 0)
        log_debug("the redis resource's config: %s", problem);
}

/* The redis agent's note `auth` has the path of its auth_file, which may be empty, and that of its
 * redis.conf. */
static void read_resource(const struct sentinel_server *server, struct sentinel_redis *redis)
{
    cleanup_free char *note = read_note(server, "auth");
    cleanup_free char *problem = NULL;
    struct credentials *own = &redis->credentials, theirs = {0};
    char *rest = note;
    const char *auth_file = strsep(&rest, "\n"), *config = strsep(&rest, "\n");

    if (!str_is_empty(config))
        read_conf(server, config, redis);
    if (own->username || own->password)
        return;
    if (!str_is_empty(auth_file)) {
        mark_file(redis, auth_file);
        if (credentials_read(auth_file, &theirs, &problem) < 0)
            log_debug("the redis resource's %s", problem);
    }
    if (!theirs.password)
        credentials_complete(&theirs, redis->conf);
    own->username = steal_pointer(&theirs.username);
    own->password = steal_pointer(&theirs.password);
    credentials_clear(&theirs);
}

void sentinel_redis_read(const struct sentinel_server *server, struct sentinel_redis *redis)
{
    const char *auth_file = server->params->auth_file;
    cleanup_free char *tls = read_note(server, "tls");

    *redis = (struct sentinel_redis){.speaks_tls = tls};
    if (auth_file) {
        mark_file(redis, auth_file);
        redis->error = credentials_read(auth_file, &redis->credentials, &redis->problem);
    }
    read_resource(server, redis);
}

void sentinel_redis_clear(struct sentinel_redis *redis)
{
    credentials_clear(&redis->credentials);
    redis_conf_free(&redis->conf);
    free(redis->problem);
    free(redis->marks);
}

int64_t sentinel_derived_down_after_ms(const struct sentinel_server *server)
{
    cleanup_free char *params = read_note(server, "watch.params");
    const char *line = params ? strstr(params, "down_after ") : NULL;
    int ms;

    return line && sscanf(line, "down_after %d", &ms) == 1 && ms > 1 ? ms / 2 : DOWN_AFTER_MS;
}

void sentinel_find_primary(const struct sentinel_server *server, const char *address,
                           char node[256], char host[256], int *port)
{
    cleanup_free char *endpoint = read_note(server, "endpoint");
    const struct report_node *primary = NULL;
    struct report report;

    if (report_query(server->redis, REPORT_NOW, deadline_in(WATCH_MS), &report) == 0)
        primary = report_find(&report, report.primary);
    if (primary && *primary->host) {
        snprintf(node, 256, "%s", primary->name);
        snprintf(host, 256, "%s", primary->host);
        *port = primary->port;
        return;
    }
    snprintf(node, 256, "%s", server->context->node ? server->context->node : "");
    if (endpoint && sscanf(endpoint, "%255s %d", host, port) == 2)
        return;
    snprintf(host, 256, "%s", address);
    *port = REDIS_PORT;
}

bool sentinel_is_refused(const struct sentinel_server *server, const struct sentinel_redis *redis,
                         const char *host, int port)
{
    static const struct redis_tls_files no_files;
    const struct privileges privileges = redis_privileges(server);
    const struct redis_endpoint endpoint = {
        .host = host,
        .port = port,
        .username = redis->credentials.username,
        .password = redis->credentials.password,
        .tls = redis->speaks_tls ? &no_files : NULL,
        .user = address_is_local(host) ? &privileges : NULL,
    };
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(ASK_MS));
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;

    return redis_client_open(&endpoint, deadline, &client, &problem) == -EACCES;
}

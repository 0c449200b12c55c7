// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Applies the settings that can change while Sentinel runs: the quorum, down-after-milliseconds,
 * failover-timeout and the passwords. Sentinel does not reveal passwords, so changes are detected
 * from the time stamps of the files that they came from.
 */
#include "agents/sentinel/server/applied.h"
#include "agents/sentinel/server/sentinel.h"

#include "lib/base/file.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

constexpr int COMMAND_MS = 2000; /* The timeout of each command. */

/*
 * Sentinel does not start a failover until twice the failover-timeout has passed since the previous
 * one, which is dated 1970 if there was none. This value therefore prevents all failovers by
 * Sentinel and leaves promotions to Pacemaker. The priority 0 of our servers is not enough, because
 * a replica outside the cluster has its own.
 */
#define FAILOVER_TIMEOUT "17592186224416" /* This is 2^44 ms plus three minutes. */

/*
 * Clients may query and subscribe, but not change anything or request a vote. The queries are
 * listed, because a release may add a subcommand, or another name for one. Redis 6.2 counts all of
 * CLIENT as dangerous.
 */
#define CLIENT_ACL                                                                                 \
    "ACL SETUSER default reset on &* +@connection +@pubsub -@dangerous -publish +info +role "      \
    "+client|id +client|getname +client|setname +sentinel|ckquorum "                               \
    "+sentinel|get-master-addr-by-name +sentinel|help +sentinel|info-cache +sentinel|master "      \
    "+sentinel|masters +sentinel|myid +sentinel|pending-scripts +sentinel|replicas "               \
    "+sentinel|sentinels +sentinel|slaves"
/* Valkey has these names since version 8.0. Other servers reject a name that they lack. */
#define VALKEY_CLIENT_ACL                                                                          \
    CLIENT_ACL " +sentinel|get-primary-addr-by-name +sentinel|primaries +sentinel|primary"

/* Returns 0, or -errno with *problem set. */
static int send_command(struct redis_client *client, const struct strlist *command, char **problem)
{
    int rc =
        redis_command(client, deadline_in(COMMAND_MS), nullptr, (const char *const *)command->item);

    if (rc)
        *problem = xasprintf("%s %s failed: %s", command->item[0], command->item[1],
                             redis_client_failure(client, rc));
    return rc;
}

static int set_user(struct redis_client *client, const char *acl, const char *password,
                    char **problem)
{
    cleanup_secrets struct strlist command = {};

    strlist_split(acl, &command);
    strlist_add(&command, password ? xasprintf(">%s", password) : xstrdup("nopass"));
    return send_command(client, &command, problem);
}

/* Sets up the ACL user for clients. A user that sentinel_username names has all permissions. */
static int configure_clients(const struct credentials *credentials, struct redis_client *client,
                             char **problem)
{
    const char *password = credentials->sentinel_password;
    const char *name = password ? credentials->sentinel_username : nullptr;
    cleanup_free char *named_user_acl =
        name ? xasprintf("ACL SETUSER %s reset on +@all &*", name) : nullptr;
    int rc = set_user(client, name ? named_user_acl : VALKEY_CLIENT_ACL, password, problem);

    if (rc != -EREMOTEIO || !strstr(redis_client_error_text(client), "'+sentinel|"))
        return rc;
    free(steal_pointer(problem));
    return set_user(client, CLIENT_ACL, password, problem);
}

/*
 * Has Sentinel write its file from scratch. It writes auth-pass without quotes, and keeps any line
 * that it cannot parse as a comment, so a retired password could otherwise stay there.
 */
static int renew_file(const struct sentinel_server *server, struct redis_client *client,
                      char **problem)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_strlist struct strlist command = {};
    int rc = file_remove(server->conf_path);

    if (rc) {
        *problem = xasprintf("cannot remove %s: %s", server->conf_path, strerror(-rc));
        return rc;
    }
    strlist_append(&command, "SENTINEL", "FLUSHCONFIG", nullptr);
    return send_command(client, &command, problem);
}

/* Returns the options of SENTINEL SET that can change. The caller frees the text. */
static char *format_values(const struct sentinel_server *server, int other_sentinels)
{
    const struct sentinel_params *params = server->params;
    /* The minimum is 2, so that a Sentinel that has not found its peers yet cannot decide alone. */
    int64_t majority = other_sentinels > 2 ? (other_sentinels + 1) / 2 + 1 : 2;
    int64_t quorum = params->quorum ? params->quorum : majority;
    int64_t down_after_ms =
        params->down_after_ms ? params->down_after_ms : sentinel_derived_down_after_ms(server);

    return xasprintf("quorum %" PRId64 " down-after-milliseconds %" PRId64, quorum, down_after_ms);
}

void sentinel_format_settings(const struct sentinel_server *server,
                              const struct sentinel_redis *redis, int other_sentinels,
                              struct strlist *command)
{
    cleanup_free char *values = format_values(server, other_sentinels);
    cleanup_free char *set = xasprintf("SENTINEL SET %s failover-timeout " FAILOVER_TIMEOUT
                                       " " SENTINEL_NO_DEMOTION " %s",
                                       server->params->master_name, values);

    strlist_split(set, command);
    /* An empty name replaces that of a user who has been removed from the file. */
    if (redis->credentials.username || redis->credentials.password)
        strlist_add_pair(command, "auth-user",
                         redis->credentials.username ? redis->credentials.username : "");
    strlist_add_pair(command, "auth-pass", redis->credentials.password);
}

int sentinel_configure(const struct sentinel_server *server, const struct sentinel_redis *redis,
                       struct redis_client *client, int other_sentinels, char **problem)
{
    cleanup_free char *values = format_values(server, other_sentinels);
    /* With the checksum, a running Sentinel gets the permissions of a new release too. */
    cleanup_free char *state =
        xasprintf("%s acl %" PRIx64 "\n%s", values, str_hash(STR_HASH_START, VALKEY_CLIENT_ACL),
                  redis->file_stamps ? redis->file_stamps : "");
    cleanup_secrets struct strlist settings = {};
    cleanup_sentinel_applied struct sentinel_applied applied =
        sentinel_applied_read(server->context->run_dir);
    int rc;

    if (other_sentinels >= 0 && str_eq(applied.settings, state))
        return 0;
    sentinel_format_settings(server, redis, other_sentinels, &settings);
    rc = configure_clients(&redis->credentials, client, problem);
    if (!rc)
        rc = send_command(client, &settings, problem);
    if (!rc && other_sentinels >= 0)
        rc = renew_file(server, client, problem);
    if (!rc)
        sentinel_applied_set_settings(server->context->run_dir, state);
    return rc;
}

bool sentinel_has_credentials(const struct sentinel_server *server,
                              const struct sentinel_redis *redis)
{
    cleanup_sentinel_applied struct sentinel_applied applied =
        sentinel_applied_read(server->context->run_dir);
    const char *stamps = applied.settings ? strchr(applied.settings, '\n') : nullptr;

    return stamps && str_eq(stamps + 1, redis->file_stamps);
}

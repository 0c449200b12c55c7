// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What Sentinel is told once it runs: quorum, down-after, failover-timeout, passwords. Sentinel
 * does not show a password that it has, so the agent notes from which files it told it last.
 *
 * Clients of Sentinel are its user `default`, who may ask and subscribe.
 */
#include "sentinel/sentinel.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define TELL_MS 2000 /* for each command */

/*
 * Sentinel begins no failover until twice its failover-timeout after the last one began; the last
 * one of a Sentinel that never did is at 1970. So this one is out of reach, and Pacemaker alone
 * promotes.
 */
#define NEVER "17592186224416" /* 2^44 ms and three minutes */

/* A vote is a change, too. */
#define CLIENTS_MAY                                                                                \
    "ACL SETUSER default reset on &* +@connection +@pubsub -@dangerous -publish +info +role "      \
    "+sentinel -sentinel|config -sentinel|debug -sentinel|failover -sentinel|flushconfig "         \
    "-sentinel|is-master-down-by-addr -sentinel|monitor -sentinel|remove -sentinel|reset "         \
    "-sentinel|set -sentinel|simulate-failure"

/* 0, or -errno with *problem. */
static int tell(struct redis_client *client, const struct strlist *words, char **problem)
{
    int rc = redis_command(client, deadline_in(TELL_MS), NULL, (const char *const *)words->item);

    if (rc)
        *problem = xasprintf("%s %s was answered: %s", words->item[0], words->item[1],
                             rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc));
    return rc;
}

/* With a sentinel_username that user is for everybody, as it always was. */
static int tell_users(const struct credentials *credentials, struct redis_client *client,
                      char **problem)
{
    const char *wanted = credentials->sentinel_password;
    const char *name = wanted ? credentials->sentinel_username : NULL;
    cleanup_free char *named = name ? xasprintf("ACL SETUSER %s reset on +@all &*", name) : NULL;
    cleanup_strlist struct strlist words = {0};

    strlist_split(name ? named : CLIENTS_MAY, &words);
    strlist_add(&words, wanted ? xasprintf(">%s", wanted) : xstrdup("nopass"));
    return tell(client, &words, problem);
}

int sentinel_settle(const struct sentinel_server *server, const struct sentinel_redis *redis,
                    struct redis_client *client, int others, char **problem)
{
    const struct sentinel_params *params = server->params;
    /* One Sentinel alone never decides, also while the others have yet to be found. */
    int64_t majority = others > 2 ? (others + 1) / 2 + 1 : 2;
    int64_t quorum = params->quorum ? params->quorum : majority;
    int64_t down_after_ms =
        params->down_after_ms ? params->down_after_ms : sentinel_derived_down_after_ms(server);
    cleanup_free char *now =
        xasprintf("quorum %" PRId64 " down-after-milliseconds %" PRId64, quorum, down_after_ms);
    cleanup_free char *all = xasprintf("%s\n%s", now, redis->marks ? redis->marks : "");
    cleanup_free char *set =
        xasprintf("SENTINEL SET %s failover-timeout " NEVER " %s", params->master_name, now);
    cleanup_strlist struct strlist settings = {0};
    cleanup_free char *told = state_file_read(server->context->run_dir, "told");
    int rc;

    if (others >= 0 && str_eq(told, all))
        return 0;
    strlist_split(set, &settings);
    strlist_add_pair(&settings, "auth-user", redis->credentials.username);
    strlist_add_pair(&settings, "auth-pass", redis->credentials.password);
    rc = tell_users(&redis->credentials, client, problem);
    if (!rc)
        rc = tell(client, &settings, problem);
    if (!rc)
        (void)state_file_write(server->context->run_dir, "told", all);
    return rc;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The local cluster and its upstream, as `follow` and `take-over` see them. A function that returns
 * an exit code has printed the reason unless that is CLI_DONE.
 */
#ifndef RHA_CLI_VERBS_STANDBY_SITE_H
#define RHA_CLI_VERBS_STANDBY_SITE_H

#include "agents/cli/support/cli.h"
#include "agents/cli/support/write_pause.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/scratch/dump.h"

#define SITE_POLL_MS    5
#define SITE_CLUSTER_MS 60000 /* The time for Pacemaker to act on a changed parameter. */

struct site {
    const char *resource;
    const char *upstream, *auth_file; /* The parameters in the CIB, or NULL. */
    bool is_confirmed;                /* --yes was given. */
    bool is_prepared;                 /* site_prepare_reload() has run. */
    struct dump dump;
    struct report report;
    struct upstream_login login;   /* These two are from the last site_test(). */
    struct upstream_status tested; /* The result on this node. */
    struct unprivileged inspector; /* Nothing else talks to the upstream. */
    int lock_fd;
};

/* Fills a zeroed site, and verifies that Pacemaker would act. The caller always closes it. */
int site_open(struct site *site, const struct cli_args *args);
void site_close(struct site *site);
#define cleanup_site __attribute__((cleanup(site_close)))

/* Returns true if the node's server runs, and its redis-watch reports. */
bool site_runs(const struct report_node *node);

/* Lets every running node test an upstream, and refreshes the report. Returns an exit code. */
int site_test(struct site *site, const char *address, const char *auth_file);

/* Returns an exit code, which is CLI_DONE if the tested dataset fits all running servers. */
int site_check_memory(const struct site *site);

/* Asks the operator to type `word`, unless --yes was given. Returns an exit code. */
int site_confirm(const struct site *site, const char *word);

/*
 * Keeps the change of a parameter from restarting the servers. site_set_parameter() does this too,
 * but the first call may take seconds, so make it before writes are stopped.
 */
void site_prepare_reload(struct site *site);
/* Sets a parameter, or deletes it if `value` is NULL. Returns NULL or the problem. */
const char *site_set_parameter(struct site *site, const char *name, const char *value);

/*
 * Sends a command to the tested upstream. Returns NULL or the problem. *reply, unless `reply` is
 * NULL, gets the text of the reply. Both are printable, and need not be freed.
 */
const char *site_command(struct site *site, const char *const *command, const char **reply);

/* Queries one of our servers, or `login.endpoint`. Returns 0 or a negative errno value. */
[[nodiscard]] int site_query_info(struct site *site, const struct redis_endpoint *server,
                                  struct redis_info *info);

/* Returns true if such a server has all of the stream that `source` describes. */
bool site_has_stream(struct site *site, const struct redis_endpoint *server,
                     const struct redis_info *source);

/*
 * Pauses the writes of `primary` once its replicas are close, and waits until they have all of
 * them, which `has_caught_up` decides. Returns the pause, or NULL with *problem set. Writes then
 * resume within three seconds.
 */
typedef bool site_catch_up_fn(struct site *site, const struct redis_info *source);
struct write_pause *site_pause(struct site *site, const struct redis_endpoint *primary,
                               site_catch_up_fn *has_caught_up, const char **problem);

#endif

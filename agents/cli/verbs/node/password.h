// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parts of `redis-ha password`. Unless noted otherwise, a function that returns a string
 * returns NULL on success, and otherwise the problem: a clause without any secret, which need not
 * be freed.
 */
#ifndef RHA_CLI_VERBS_NODE_PASSWORD_H
#define RHA_CLI_VERBS_NODE_PASSWORD_H

#include "agents/cli/verbs/node/local_node.h"

#define PASSWORD_REPLY_MS 5000

/*
 * The administrator's password on a node that does not log in as that user yet. A change from this
 * value converts the cluster: it creates our users, and finally restricts the default user.
 */
#define PASSWORD_UNCONVERTED ""

/* Whose password changes. */
enum password_owner {
    OWNER_SHARED,  /* The default user, as whom the cluster logs in too. */
    OWNER_CLIENTS, /* The default user, which only applications use. */
    OWNER_ADMIN,   /* ADMIN_USER, and with it MONITOR_USER. */
};

/* The values of the node attribute <redis>-password, which exists only during a change. */
#define STAGE_OLD       "old"
#define STAGE_SWITCHING "switching"
#define STAGE_NEW       "new"
#define STAGE_NONE      "none" /* The node has neither a server nor a password. */

/* Both passwords are NULL unless a change is in progress on this node. */
struct password_change {
    char *old, *new;
    bool is_admin;
};

/* The "#HASH" rules that a server is to have. */
struct password_rules {
    struct strlist owner;
    struct strlist monitor; /* These matter only for OWNER_ADMIN. */
};

struct password_run {
    struct local_node node;
    char *given; /* The password from standard input. */
    enum password_owner owner;
    struct password_change change;
    bool has_config;           /* redis.conf has the password. A voter may have no such file. */
    struct strlist auth_files; /* The paths of the other files that have it. */
    /* The distinct passwords that these files had for logging in. That of redis.conf is first. */
    struct strlist in_use;
    const char *obstacle; /* Why the password in these files cannot be changed, or NULL. */
    const char *stage;    /* This node's attribute, or NULL. */
    bool has_changed;     /* Something was changed, or may have been. */
};

/* ---- password_files.c ---- */

/* Sets the fields from `change` to `obstacle`, and may turn OWNER_SHARED into OWNER_CLIENTS. */
const char *password_read_files(struct password_run *run);
/* Records a change durably, or deletes the record if both passwords are NULL. */
const char *password_write_change(struct password_run *run, const char *old, const char *new);
/*
 * Checks that Redis would start after password_write_config(), and if `restricts` is set, after
 * password_restrict_config() too. This changes nothing.
 */
const char *password_try_config(const struct password_run *run, const char *own,
                                const struct password_rules *rules, bool restricts);
/* Makes redis.conf log in with `own`, and accept exactly these passwords. */
const char *password_write_config(struct password_run *run, const char *own,
                                  const struct password_rules *rules);
/* Takes the administrative commands away from the default user in redis.conf. */
const char *password_restrict_config(struct password_run *run);
/* Puts the given password into all other files. */
const char *password_write_auth_files(struct password_run *run);

/* ---- password_order.c ---- */

/* Returns the attribute of a node as it was when the command began, or NULL if it had none. */
const char *password_stage_of(const struct password_run *run, const struct facts_node *node);
/* Sets this node's attribute, or deletes it if `stage` is NULL. */
const char *password_publish_stage(struct password_run *run, const char *stage);

/* These decide whether the cluster is ready for a step with the given password on this node. */
const char *password_may_add(const struct password_run *run);
const char *password_may_use(const struct password_run *run);
/* `stage` is the one in which a node uses that password, or NULL if no change is in progress. */
const char *password_may_finish(const struct password_run *run, const char *stage);

/* ---- password_programs.c ---- */

/* Returns true unless the server would log in to the others with another password of the owner. */
bool password_is_used(const struct password_run *run, struct redis_client *client,
                      const char *password);
/* Appends a "#HASH" rule for each password of the local server. A voter has none. */
const char *password_query_server(const struct password_run *run, struct strlist *rules);
/* Does to the running server what password_write_config() does to its file. */
const char *password_update_server(struct password_run *run, const char *own,
                                   const struct password_rules *rules);
/* Makes the local server open its replication link again, with the login that it has now. */
const char *password_relink_server(const struct password_run *run);
/* Returns true if the local server confirms that the default user may administer it. */
bool password_default_is_admin(const struct password_run *run);
/* Checks that no replica of the local server is logged in as the default user. */
const char *password_check_replicas(const struct password_run *run);
/* Does to the running server what password_restrict_config() does to its file. */
const char *password_restrict_server(struct password_run *run);
/* Checks that HAProxy's health checks, if they log in, take the password from `auth_files`. */
const char *password_check_haproxy(const struct password_run *run);
/*
 * Fills in the TLS files of HAProxy's health checks, or else those that `setup` installs. The
 * caller clears them. Returns false if there are none.
 */
bool password_find_proxy_tls(const struct password_run *run, struct redis_tls_files *files);
/* Waits until redis-watch, redis-gate, Sentinel and HAProxy have the given password. */
const char *password_update_daemons(struct password_run *run);

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares what a replica and its primary are running: versions, modules, ACL users and roles, and
 * settings. Redis replicates none of these. A struct running_config contains passwords and their
 * hashes, so it never leaves the process. The text of a difference contains neither.
 *
 * This code parses what clients have stored in a server, so only redis-inspect may call it.
 *
 * Nothing tells which server is right, so what would be harmful on a replica is a surplus if the
 * primary lacks it. A surplus does not bar a switchover. Versions are compared by release and not
 * by RDB format, because a later release may also send new commands. The election ignores them,
 * since the newest data matter more than redundancy.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DIFFERENCES_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DIFFERENCES_H

#include "lib/ha/redis_resource/messages/report.h"
#include "lib/redis/client.h"

struct running_config {
    unsigned unknown;  /* The bits of enum report_unknown for the parts that could not be read. */
    const char *label; /* What texts call this server when it is the reference, or NULL. */
    bool has_refused_login;
    bool is_of_files; /* This is what the files of the server that it is compared with would start.
                       */
    char version[64];
    int64_t memory_used;      /* The bytes that count towards maxmemory. */
    struct strlist modules;   /* NAME=VERSION, sorted. */
    struct strlist users;     /* "NAME RULES", sorted. */
    struct strlist roles;     /* The same for the ACL roles of Valkey 9.2. */
    struct strlist other_acl; /* The lines of ACL LIST that are neither. */
    struct strlist settings;  /* NAME=VALUE, sorted. */
};

/*
 * Connects to a server and reads its configuration into `config`, which must be zeroed. A part that
 * the server refuses to show is marked as unknown. Returns 0, or -errno if the server cannot be
 * queried at the moment. The caller clears `config` in either case.
 */
[[nodiscard]] int running_config_read(const struct redis_endpoint *endpoint,
                                      struct deadline deadline, struct running_config *config);
/* Reads the version and the modules from the reply to INFO, which is modified. */
void running_config_parse_info(struct strlist *reply, struct running_config *config);
/* Reads the users and roles from the reply to ACL LIST. */
void running_config_parse_users(struct strlist *reply, struct running_config *config);
void running_config_clear(struct running_config *config);
#define cleanup_running_config __attribute__((cleanup(running_config_clear)))

/* Returns the rules of a user as ACL LIST shows them, or NULL if there is no such user. */
const char *running_config_user(const struct running_config *config, const char *name);
const char *running_config_role(const struct running_config *config, const char *name);

enum difference_subject {
    DIFFERENCE_VERSION,
    DIFFERENCE_MODULE,
    DIFFERENCE_USER,
    DIFFERENCE_ROLE,
    DIFFERENCE_OTHER_ACL,
    DIFFERENCE_SETTING,
};

struct difference {
    enum difference_subject subject;
    bool is_harmful; /* Promoting the replica would lose data or lock clients out. */
    bool is_surplus; /* The primary lacks a user, password, permission or limit of the replica. */
    char *name;      /* The module, user, role or setting. */
    char *text;      /* A printable clause about the replica, such as "user app is missing". */
    struct difference *next;
};

struct differences {
    struct difference *first, *last;
    unsigned unknown; /* The parts that were not compared. */
};

#define for_each_difference(difference, list)                                                      \
    for (const struct difference *difference = (list)->first; difference;                          \
         difference = difference->next)

/*
 * Fills `list`, which must be zeroed, in an order in which the differences can be removed. `login`
 * is the user that read both, or NULL for `default`.
 */
void differences_find(const struct running_config *replica, const struct running_config *primary,
                      const char *login, struct differences *list);
bool differences_have_harmful_setting(const struct differences *list, const char *name);
void differences_clear(struct differences *list);
#define cleanup_differences __attribute__((cleanup(differences_clear)))

/* Sets `unknown` and `groups` of a comparison, which has room for the first few texts only. */
void differences_summarize(const struct differences *list, struct report_comparison *comparison);

/* Returns true for Redis 7.0 and older. */
bool running_config_has_old_acl(const struct running_config *config);

/*
 * Returns true if both servers print the same command rules for the same ACL user. Redis 7.0 and
 * older recompute them from their own list of commands, and later versions keep them as given.
 */
bool running_config_prints_same_rules(const struct running_config *a,
                                      const struct running_config *b);

/* ---- user_rules.c ---- */

/*
 * Compares two definitions of an ACL user. Returns NULL if they are equivalent, and otherwise a
 * phrase such as "lacks a password". Unless `prints_same_rules`, differing command rules are
 * reported as not comparable, and do not count as harmful.
 */
const char *user_rules_compare(const char *replica, const char *primary, bool prints_same_rules,
                               bool *is_harmful);
/* Returns true if both definitions have the same passwords, and are both enabled or disabled. */
bool user_rules_have_same_login(const char *a, const char *b);
/* Returns true if the user, whose `rules` may be NULL, has this role. */
bool user_rules_have_role(const char *rules, const char *role);

/* ---- setting_rules.c ---- */

/* Returns true if this server shows the setting under its canonical name as well. */
bool setting_is_alias(const char *name, const struct running_config *config);
/* Returns true if redis-watch chooses the value, whatever the files say. */
bool setting_is_set_by_watch(const char *name);
/* Returns true if redis-watch chooses the value unless the files do. */
bool setting_has_cluster_default(const char *name);
/* Returns true for a setting of one node that is neither an address, a path nor a login. */
bool setting_is_of_process(const char *name);
/* Returns false for a setting that belongs to one node or to redis-watch. */
bool setting_is_shared(const char *name);
/* Returns true if the replica's value of this setting, which differs, is worse for clients. */
bool setting_is_harmful(const char *name, const struct running_config *replica,
                        const struct running_config *primary);
/* Returns true if this value is certainly no secret. */
bool setting_is_printable(const char *name, const char *value);

#endif

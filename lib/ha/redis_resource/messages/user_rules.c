// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares two definitions of an ACL user, as ACL LIST prints them. Command categories are not
 * expanded, so a replica counts as having fewer permissions unless its rules plainly include the
 * primary's.
 */
#include "lib/ha/redis_resource/messages/differences.h"

#include <string.h>

struct user {
    bool is_enabled;
    struct strlist passwords; /* Hashes, or `nopass`. */
    struct strlist patterns;  /* Keys and channels. */
    bool has_database_list;   /* Otherwise it may use all databases. */
    struct strlist databases;
    struct strlist roles;
    struct strlist unknown;   /* The rules that may grant or restrict anything. */
    struct strlist commands;  /* In order, because a later rule overrides an earlier one. */
    struct strlist selectors; /* The tokens of all selectors, in order. */
};

static void user_clear(struct user *user)
{
    strlist_clear(&user->passwords);
    strlist_clear(&user->patterns);
    strlist_clear(&user->databases);
    strlist_clear(&user->roles);
    strlist_clear(&user->unknown);
    strlist_clear(&user->commands);
    strlist_clear(&user->selectors);
}
#define cleanup_user __attribute__((cleanup(user_clear)))

/* Returns true for a token that restricts nothing, and that only some versions print. */
static bool is_implied(const char *token)
{
    return str_eq(token, "resetchannels") || str_eq(token, "alldbs") || str_eq(token, "-@all") ||
           str_eq(token, "sanitize-payload") || str_eq(token, "skip-sanitize-payload");
}

/* Returns true for a rule such as +get or -client|list, but not for a category. */
static bool is_command_rule(const char *token)
{
    return (token[0] == '+' || token[0] == '-') && token[1] != '@';
}

/* Returns true if a rule for the command `name` also applies to `other`. */
static bool command_includes(const char *name, const char *other)
{
    size_t length = strlen(name);

    return str_starts(other, name) && (other[length] == '\0' || other[length] == '|');
}

/* Returns true if two adjacent rules are not sorted by name, and their order has no effect. */
static bool should_swap(const char *first, const char *second)
{
    if (!is_command_rule(first) || !is_command_rule(second))
        return false;
    return strcmp(first + 1, second + 1) > 0 && !command_includes(second + 1, first + 1);
}

/*
 * Sorts rules as far as that preserves their meaning. Up to version 7.0, Redis prints the rules for
 * single commands in the order of a hash table, which differs from one process to the next.
 */
static void sort_rules(struct strlist *rules)
{
    for (size_t i = 1; i < rules->count; i++) {
        char *rule = rules->item[i];
        size_t position = i;

        for (; position > 0 && should_swap(rules->item[position - 1], rule); position--)
            rules->item[position] = rules->item[position - 1];
        rules->item[position] = rule;
    }
}

/* Adds a token of a selector. A parenthesis after the last rule becomes a token of its own. */
static void add_selector_token(struct strlist *selectors, const char *token)
{
    int length = (int)strlen(token);

    if (!is_command_rule(token) || token[length - 1] != ')') {
        strlist_add(selectors, xstrdup(token));
        return;
    }
    strlist_add(selectors, xasprintf("%.*s", length - 1, token));
    strlist_add(selectors, xstrdup(")"));
}

/* Adds the items of a rule such as "db=0,1". */
static void add_items(struct strlist *list, char *rule)
{
    strsep(&rule, "=");
    while (rule)
        strlist_add(list, xstrdup(strsep(&rule, ",")));
}

static void add_rule(struct user *user, char *token)
{
    /* The roles follow the selectors. */
    if (str_starts(token, "role=")) {
        add_items(&user->roles, token);
    } else if (user->selectors.count || *token == '(') {
        add_selector_token(&user->selectors, token);
    } else if (str_eq(token, "on") || str_eq(token, "off")) {
        user->is_enabled = str_eq(token, "on");
    } else if (*token == '#' || str_eq(token, "nopass")) {
        strlist_add(&user->passwords, xstrdup(token));
    } else if (*token == '+' || *token == '-') {
        strlist_add(&user->commands, xstrdup(token));
    } else if (str_starts(token, "db=") || str_eq(token, "resetdbs")) {
        user->has_database_list = true;
        add_items(&user->databases, token);
    } else {
        strlist_add(strchr("~%&", *token) ? &user->patterns : &user->unknown, xstrdup(token));
    }
}

static void user_parse(const char *rules, struct user *user)
{
    cleanup_secret char *copy = xstrdup(rules);
    char *state = nullptr;

    for (char *token = strtok_r(copy, " ", &state); token; token = strtok_r(nullptr, " ", &state)) {
        if (!is_implied(token))
            add_rule(user, token);
    }
    sort_rules(&user->selectors);
}

static bool includes(const struct strlist *list, const struct strlist *subset)
{
    for (size_t i = 0; i < subset->count; i++) {
        if (!strlist_contains(list, subset->item[i]))
            return false;
    }
    return true;
}

static bool is_same_sequence(const struct strlist *a, const struct strlist *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++) {
        if (!str_eq(a->item[i], b->item[i]))
            return false;
    }
    return a->count == b->count;
}

static bool covers_patterns(const struct user *user, const struct user *other)
{
    for (size_t i = 0; i < other->patterns.count; i++) {
        const char *pattern = other->patterns.item[i];
        const char *wildcard = *pattern == '&' ? "&*" : "~*";

        if (!strlist_contains(&user->patterns, pattern) &&
            !strlist_contains(&user->patterns, wildcard))
            return false;
    }
    return true;
}

/*
 * Returns true if `other` has the rules of `user`, in the same order, and otherwise only denials.
 */
static bool only_adds_denials(const struct strlist *other, const struct strlist *user)
{
    size_t matched = 0;

    for (size_t i = 0; i < other->count; i++) {
        if (matched < user->count && str_eq(other->item[i], user->item[matched]))
            matched++;
        else if (*other->item[i] != '-')
            return false;
    }
    return matched == user->count;
}

static struct strlist sorted_copy(const struct strlist *rules)
{
    struct strlist copy = {};

    for (size_t i = 0; i < rules->count; i++)
        strlist_add(&copy, xstrdup(rules->item[i]));
    sort_rules(&copy);
    return copy;
}

static bool covers_commands(const struct strlist *user, const struct strlist *other)
{
    cleanup_strlist struct strlist sorted_user = sorted_copy(user);
    cleanup_strlist struct strlist sorted_other = sorted_copy(other);

    /* A category that only one list has makes the two sort differently, so both orders count. */
    if (only_adds_denials(other, user) || only_adds_denials(&sorted_other, &sorted_user))
        return true;
    for (size_t i = 0; i < user->count; i++) {
        if (*user->item[i] == '-')
            return false;
    }
    for (size_t i = 0; i < other->count; i++) {
        if (*other->item[i] == '+' && !strlist_contains(user, other->item[i]))
            return strlist_contains(user, "+@all");
    }
    return true;
}

static bool covers_databases(const struct user *user, const struct user *other)
{
    if (!user->has_database_list)
        return true;
    return other->has_database_list && includes(&user->databases, &other->databases);
}

/* Returns true if `user` may certainly do everything that `other` may. */
static bool covers(const struct user *user, const struct user *other)
{
    if (other->selectors.count && !is_same_sequence(&user->selectors, &other->selectors))
        return false;
    if (!is_same_sequence(&user->unknown, &other->unknown))
        return false;
    if (!covers_patterns(user, other) || !covers_databases(user, other))
        return false;
    if (!includes(&user->roles, &other->roles))
        return false;
    return covers_commands(&user->commands, &other->commands);
}

/* Removes the command rules of both users. Returns true if they were the same, in any order. */
static bool discard_commands(struct user *a, struct user *b)
{
    bool are_same = includes(&a->commands, &b->commands) && includes(&b->commands, &a->commands);

    strlist_clear(&a->commands);
    strlist_clear(&b->commands);
    return are_same;
}

const char *user_rules_compare(const char *replica, const char *primary, bool prints_same_rules,
                               bool *is_harmful)
{
    cleanup_user struct user actual = {}, wanted = {};

    if (str_eq(replica, primary))
        return nullptr;
    user_parse(replica, &actual);
    user_parse(primary, &wanted);

    bool is_comparable = prints_same_rules || discard_commands(&actual, &wanted);

    /* No client can depend on a user that is disabled on the primary. */
    *is_harmful = wanted.is_enabled;
    if (wanted.is_enabled && !actual.is_enabled)
        return "is disabled";
    if (!includes(&actual.passwords, &wanted.passwords))
        return includes(&wanted.passwords, &actual.passwords) ? "lacks a password"
                                                              : "has a different password";
    if (!covers(&actual, &wanted))
        return covers(&wanted, &actual) ? "lacks permissions" : "has other permissions";

    *is_harmful = false;
    if (actual.is_enabled != wanted.is_enabled)
        return "is enabled";
    if (!includes(&wanted.passwords, &actual.passwords))
        return "has an additional password";
    if (!covers(&wanted, &actual))
        return "has additional permissions";
    return is_comparable ? nullptr : "has command rules that cannot be compared across versions";
}

bool user_rules_have_same_login(const char *a, const char *b)
{
    cleanup_user struct user first = {}, second = {};

    user_parse(a, &first);
    user_parse(b, &second);
    return first.is_enabled == second.is_enabled && includes(&first.passwords, &second.passwords) &&
           includes(&second.passwords, &first.passwords);
}

bool user_rules_have_role(const char *rules, const char *role)
{
    cleanup_user struct user user = {};

    if (!rules || !strstr(rules, " role="))
        return false;
    user_parse(rules, &user);
    return strlist_contains(&user.roles, role);
}

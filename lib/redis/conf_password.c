// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `requirepass` can name only one password. A `user default` line overrides it and can have
 * several, so such a line exists for as long as two are valid.
 */
#include "lib/redis/conf_password.h"

#include <hiredis/sds.h>
#include <openssl/sha.h>
#include <string.h>

#define UNRESTRICTED_USER "user default on ~* &* +@all"

char *redis_password_rule(const char *password)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char *rule = xcalloc(2 * sizeof(hash) + 2, 1);

    if (!SHA256((const unsigned char *)password, strlen(password), hash))
        abort();
    rule[0] = '#';
    for (size_t i = 0; i < sizeof(hash); i++)
        snprintf(rule + 1 + 2 * i, 3, "%02x", hash[i]);
    return rule;
}

void redis_conf_password_rules(const struct redis_conf *conf, struct strlist *rules)
{
    const char *rule, *password = redis_conf_value(conf, "requirepass");

    if (password && !redis_conf_value(conf, "user"))
        strlist_add(rules, redis_password_rule(password));
    for (size_t i = 1; (rule = redis_conf_argument(conf, "user", i)); i++) {
        if (*rule == '#')
            strlist_add(rules, xstrdup(rule));
        else if (*rule == '>')
            strlist_add(rules, redis_password_rule(rule + 1));
    }
}

static bool is_password_line(const char *line)
{
    static const char *const names[] = {"requirepass", "masterauth", "primaryauth"};
    int count = 0;
    sds *tokens = sdssplitargs(line, &count);
    bool matches = count > 1 && !strcasecmp(tokens[0], "user") && str_eq(tokens[1], "default");

    for (size_t i = 0; count && i < ARRAY_SIZE(names); i++)
        matches |= !strcasecmp(tokens[0], names[i]);
    for (int i = 0; i < count; i++)
        explicit_bzero(tokens[i], sdslen(tokens[i]));
    sdsfreesplitres(tokens, count);
    return matches;
}

/* Returns the default user's line without its passwords. The caller frees it. */
static char *format_permissions(const struct redis_conf *conf)
{
    cleanup_strlist struct strlist words = {0};
    const char *rule;

    if (!redis_conf_value(conf, "user"))
        return xstrdup(UNRESTRICTED_USER);
    strlist_append(&words, "user", "default", NULL);
    for (size_t i = 1; (rule = redis_conf_argument(conf, "user", i)); i++) {
        bool needs_quotes = strpbrk(rule, " \t\r\n\"'");

        if (!strchr("><#!", *rule))
            strlist_add(&words, needs_quotes ? redis_conf_quote(rule) : xstrdup(rule));
    }
    return strlist_join((const char *const *)words.item, " ", " ");
}

static void add_password_lines(const struct redis_conf *conf, const char *own,
                               const struct strlist *rules, struct strlist *lines)
{
    cleanup_secret char *quoted = redis_conf_quote(own);
    cleanup_secret char *hashes = strlist_join((const char *const *)rules->item, " ", " ");
    cleanup_free char *permissions = format_permissions(conf);
    bool has_cleartext = redis_conf_default_password(conf);

    if (has_cleartext)
        strlist_add(lines, xasprintf("requirepass %s", quoted));
    if (redis_conf_value(conf, "masterauth"))
        strlist_add(lines, xasprintf("masterauth %s", quoted));
    if (!has_cleartext || rules->count > 1 || !str_eq(permissions, UNRESTRICTED_USER))
        strlist_add(lines, xasprintf("%s %s", permissions, hashes));
}

/* The new lines take the place of the last old one, so they override the same included files. */
char *redis_conf_with_passwords(const char *text, const struct redis_conf *conf, const char *own,
                                const struct strlist *rules)
{
    cleanup_secrets struct strlist before = {0}, after = {0};
    size_t last = 0;

    for (const char *line = text, *end; line; line = *end ? end + 1 : NULL) {
        end = strchrnul(line, '\n');
        strlist_add(&before, xasprintf("%.*s", (int)(end - line), line));
        if (is_password_line(before.item[before.count - 1]))
            last = before.count - 1;
    }
    for (size_t i = 0; i < before.count; i++) {
        if (!is_password_line(before.item[i]))
            strlist_add(&after, xstrdup(before.item[i]));
        else if (i == last)
            add_password_lines(conf, own, rules, &after);
    }
    return strlist_join((const char *const *)after.item, "\n", "\n");
}

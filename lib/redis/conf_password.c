// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `requirepass` can name only one password. A `user default` line overrides it and can have
 * several, so such a line exists for as long as two are valid.
 */
#include "lib/redis/conf_password.h"

#include "lib/base/str.h"
#include "lib/redis/conf_text.h"
#include "lib/redis/credentials.h"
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

char *redis_monitor_password(const char *admin_password)
{
    cleanup_secret char *input = xasprintf(MONITOR_USER " %s", admin_password);
    cleanup_secret char *rule = redis_password_rule(input);

    return xstrdup(rule + strlen("#"));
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

/* ---- Lines ---- */

/* The lines that a change replaces: those that define a user, and those with certain keys. */
struct selector {
    const char *user;    /* This may be NULL. */
    const char *keys[6]; /* Terminated by NULL. */
};

static void split_lines(const char *text, struct strlist *lines)
{
    for (const char *line = text, *end; line; line = *end ? end + 1 : nullptr) {
        end = strchrnul(line, '\n');
        strlist_add(lines, xasprintf("%.*s", (int)(end - line), line));
    }
}

static bool is_selected(const struct selector *selector, const char *line)
{
    cleanup_secrets struct strlist words = {};

    redis_conf_split_line(line, &words);
    for (size_t i = 0; words.count && selector->keys[i]; i++) {
        if (!strcasecmp(words.item[0], selector->keys[i]))
            return true;
    }
    return words.count > 1 && !strcasecmp(words.item[0], "user") &&
           str_eq(words.item[1], selector->user);
}

/* Returns the index of the last selected line, or the number of lines if there is none. */
static size_t find_last(const struct strlist *lines, const struct selector *selector)
{
    for (size_t i = lines->count; i > 0; i--) {
        if (is_selected(selector, lines->item[i - 1]))
            return i - 1;
    }
    return lines->count;
}

/*
 * The new lines take the place of the last old one, so they override the same included files.
 * Without an old one, they are appended.
 */
static char *replace_lines(const char *text, const struct selector *selector, const char *new_lines)
{
    cleanup_secrets struct strlist before = {}, after = {};
    size_t last;

    split_lines(text, &before);
    last = find_last(&before, selector);
    if (last == before.count) {
        bool lacks_newline = *text && text[strlen(text) - 1] != '\n';

        return xasprintf("%s%s%s\n", text, lacks_newline ? "\n" : "", new_lines);
    }
    for (size_t i = 0; i < before.count; i++) {
        if (!is_selected(selector, before.item[i]))
            strlist_add(&after, xstrdup(before.item[i]));
        else if (i == last)
            strlist_add(&after, xstrdup(new_lines));
    }
    return strlist_join((const char *const *)after.item, "\n", "\n");
}

/* Returns the line that defines a user, or NULL. The caller frees it with secret_free(). */
static char *find_user(const char *text, const char *name)
{
    cleanup_secrets struct strlist lines = {};
    size_t index;

    split_lines(text, &lines);
    index = find_last(&lines, &(struct selector){.user = name});
    return index < lines.count ? xstrdup(lines.item[index]) : nullptr;
}

bool redis_conf_text_has_user(const char *text, const char *name)
{
    cleanup_secret char *line = find_user(text, name);

    return line;
}

/* Returns a user's line without its passwords. The caller frees it. */
static char *remove_passwords(const char *line)
{
    cleanup_secrets struct strlist words = {};
    cleanup_strlist struct strlist kept = {};

    redis_conf_split_line(line, &words);
    strlist_append(&kept, "user", words.item[1], nullptr);
    for (size_t i = 2; i < words.count; i++) {
        const char *rule = words.item[i];
        bool needs_quotes = strpbrk(rule, " \t\r\n\"'");

        if (!strchr("><#!", *rule))
            strlist_add(&kept, needs_quotes ? redis_conf_quote(rule) : xstrdup(rule));
    }
    return strlist_join((const char *const *)kept.item, " ", " ");
}

/* ---- Changes ---- */

char *redis_conf_with_passwords(const char *text, const struct redis_conf *conf, const char *own,
                                const struct strlist *rules)
{
    static const struct selector login = {"default", {"requirepass"}};
    static const struct selector all = {"default", {"requirepass", "masterauth", "primaryauth"}};
    cleanup_secret char *quoted = redis_conf_quote(own), *user = find_user(text, "default");
    cleanup_secret char *hashes = strlist_join((const char *const *)rules->item, " ", " ");
    cleanup_free char *permissions = remove_passwords(user ? user : UNRESTRICTED_USER);
    cleanup_secret char *joined = nullptr;
    cleanup_secrets struct strlist lines = {};
    bool has_cleartext = redis_conf_default_password(conf);
    bool replicates_as_default = !redis_conf_value(conf, "masteruser");

    if (has_cleartext)
        strlist_add(&lines, xasprintf("requirepass %s", quoted));
    if (replicates_as_default && redis_conf_value(conf, "masterauth"))
        strlist_add(&lines, xasprintf("masterauth %s", quoted));
    if (!has_cleartext || rules->count > 1 || !str_eq(permissions, UNRESTRICTED_USER))
        strlist_add(&lines, xasprintf("%s %s", permissions, hashes));
    joined = strlist_join((const char *const *)lines.item, "\n", "\n");
    return replace_lines(text, replicates_as_default ? &all : &login, joined);
}

char *redis_conf_with_user(const char *text, const char *name, const char *permissions,
                           const struct strlist *rules)
{
    cleanup_secret char *old = find_user(text, name);
    cleanup_free char *start =
        old ? remove_passwords(old) : xasprintf("user %s on %s", name, permissions);
    cleanup_secret char *hashes = strlist_join((const char *const *)rules->item, " ", " ");
    cleanup_secret char *line = xasprintf("%s %s", start, hashes);

    return replace_lines(text, &(struct selector){.user = name}, line);
}

char *redis_conf_with_replication_login(const char *text, const char *name, const char *password)
{
    static const struct selector login = {
        .keys = {"masteruser", "primaryuser", "masterauth", "primaryauth"}};
    cleanup_secret char *quoted = redis_conf_quote(password);
    cleanup_secret char *lines = xasprintf("masteruser %s\nmasterauth %s", name, quoted);

    return replace_lines(text, &login, lines);
}

char *redis_conf_with_restricted_default(const char *text, const struct redis_conf *conf)
{
    const char *password = redis_conf_value(conf, "requirepass");
    cleanup_secret char *old = find_user(text, "default"), *login = nullptr, *line = nullptr;
    cleanup_free char *permissions = old ? remove_passwords(old) : nullptr;
    const char *restrictions = old ? strstr(permissions, CLIENT_RESTRICTIONS) : nullptr;

    /* A later rule overrides an earlier one. */
    while (restrictions && !str_eq(restrictions, CLIENT_RESTRICTIONS))
        restrictions = strstr(restrictions + 1, CLIENT_RESTRICTIONS);
    if (restrictions)
        return xstrdup(text);
    login = password ? redis_password_rule(password) : xstrdup("nopass");
    if (old)
        line = xasprintf("%.*s " CLIENT_RESTRICTIONS, (int)strcspn(old, "\r"), old);
    else
        line = xasprintf(UNRESTRICTED_USER " " CLIENT_RESTRICTIONS " %s", login);
    return replace_lines(text, &(struct selector){.user = "default"}, line);
}

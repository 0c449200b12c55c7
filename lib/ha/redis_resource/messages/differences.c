// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and compares the configuration of running servers. Modules are read from INFO rather than
 * from MODULE LIST, so that only the users need an ACL permission that a failover does not.
 */
#include "lib/ha/redis_resource/messages/differences.h"

#include "lib/redis/info.h"
#include <errno.h>
#include <string.h>

#define MORE_SIZE sizeof("; and 4294967295 more")

/* ---- Reading ---- */

/* Sorts items that consist of a name, a separator and a value, and keeps one for each name. */
static void sort(struct strlist *list, const char *separator)
{
    size_t kept = 1;

    if (!list->count)
        return;
    strlist_sort(list);
    for (size_t i = 1; i < list->count; i++) {
        char *item = steal_pointer(&list->item[i]);

        if (strncmp(item, list->item[kept - 1], strcspn(item, separator) + 1) == 0)
            secret_free(item);
        else
            list->item[kept++] = item;
    }
    list->count = kept;
}

void running_config_parse_info(struct strlist *reply, struct running_config *config)
{
    char *state = nullptr, name[128], version[32];
    struct redis_info info;

    if (redis_info_parse(reply->item[0], &info) < 0)
        return;
    if (info.memory_not_counted >= 0 && info.memory_used >= info.memory_not_counted)
        config->memory_used = info.memory_used - info.memory_not_counted;
    for (char *line = strtok_r(reply->item[0], "\r\n", &state); line;
         line = strtok_r(nullptr, "\r\n", &state)) {
        /* Valkey reports its own version after the Redis version that it is compatible with. */
        if (sscanf(line, "redis_version:%31s", version) == 1)
            snprintf(config->version, sizeof(config->version), "Redis %s", version);
        if (sscanf(line, "valkey_version:%31s", version) == 1)
            snprintf(config->version, sizeof(config->version), "Valkey %s", version);
        /* Valkey 9 lists its Lua engine as a module. Other servers have it built in. */
        if (sscanf(line, "module:name=%127[^,=],ver=%31[^,]", name, version) == 2 &&
            !str_eq(name, "lua"))
            strlist_add(&config->modules, xasprintf("%s=%s", name, version));
    }
    sort(&config->modules, "=");
}

void running_config_parse_users(struct strlist *reply, struct running_config *config)
{
    for (size_t i = 0; i < reply->count; i++) {
        const char *line = reply->item[i], *name = line ? strchr(line, ' ') : nullptr;
        bool has_rules = name && strchr(++name, ' ');

        if (has_rules && str_starts(line, "user "))
            strlist_add(&config->users, xstrdup(name));
        else if (has_rules && str_starts(line, "role "))
            strlist_add(&config->roles, xstrdup(name));
        else if (line)
            strlist_add(&config->other_acl, xstrdup(line));
    }
    sort(&config->users, " ");
    sort(&config->roles, " ");
}

static void parse_settings(struct strlist *reply, struct running_config *config)
{
    for (size_t i = 0; i + 1 < reply->count; i += 2) {
        const char *name = reply->item[i], *value = reply->item[i + 1];

        if (name && !strchr(name, '='))
            strlist_add(&config->settings, xasprintf("%s=%s", name, value ? value : ""));
    }
    sort(&config->settings, "=");
}

static int query_users(struct redis_client *client, struct deadline deadline, struct strlist *reply)
{
    return redis_command_args(client, deadline, reply, "ACL", "LIST");
}

static int query_settings(struct redis_client *client, struct deadline deadline,
                          struct strlist *reply)
{
    return redis_command_args(client, deadline, reply, "CONFIG", "GET", "*");
}

static const struct part {
    enum report_unknown bit;
    int (*query)(struct redis_client *client, struct deadline deadline, struct strlist *reply);
    void (*parse)(struct strlist *reply, struct running_config *config);
} parts[] = {
    {REPORT_UNKNOWN_MODULES, redis_command_info, running_config_parse_info},
    {REPORT_UNKNOWN_USERS, query_users, running_config_parse_users},
    {REPORT_UNKNOWN_SETTINGS, query_settings, parse_settings},
};

int running_config_read(const struct redis_endpoint *endpoint, struct deadline deadline,
                        struct running_config *config)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);

    config->unknown = REPORT_UNKNOWN_ALL;
    config->has_refused_login = rc == -EACCES;
    if (rc)
        return config->has_refused_login ? 0 : rc;
    for (const struct part *part = parts; part < parts + ARRAY_SIZE(parts); part++) {
        cleanup_secrets struct strlist reply = {};

        rc = part->query(client, deadline, &reply);
        if (rc == -EREMOTEIO && redis_error_is_permanent(redis_client_error_text(client)))
            continue;
        if (rc)
            return rc;
        part->parse(&reply, config);
        config->unknown &= ~(unsigned)part->bit;
    }
    return 0;
}

void running_config_clear(struct running_config *config)
{
    strlist_clear(&config->modules);
    strlist_wipe(&config->users);
    strlist_clear(&config->roles);
    strlist_wipe(&config->other_acl);
    strlist_wipe(&config->settings);
}

static int compare_prefix(const void *prefix, const void *item)
{
    return strncmp(prefix, *(char *const *)item, strlen(prefix));
}

static const char *find_rules(const struct strlist *list, const char *name)
{
    cleanup_free char *prefix = xasprintf("%s ", name);
    char **found;

    if (!list->count)
        return nullptr;
    found = bsearch(prefix, list->item, list->count, sizeof(*list->item), compare_prefix);
    return found ? *found + strlen(prefix) : nullptr;
}

const char *running_config_user(const struct running_config *config, const char *name)
{
    return find_rules(&config->users, name);
}

const char *running_config_role(const struct running_config *config, const char *name)
{
    return find_rules(&config->roles, name);
}

/* ---- Comparing ---- */

/* Appends a difference, and takes ownership of `text`. */
static void add(struct differences *list, enum difference_subject subject, bool is_harmful,
                const char *name, char *text)
{
    struct difference *difference = xcalloc(1, sizeof(*difference));

    /* Clients choose the names of users, and the text ends up on terminals and in JSON. */
    for (char *c = text; *c; c++) {
        if (*c < ' ' || *c > '~')
            *c = '?';
    }
    *difference = (struct difference){
        .subject = subject, .is_harmful = is_harmful, .name = xstrdup(name), .text = text};
    *(list->last ? &list->last->next : &list->first) = difference;
    list->last = difference;
}

/* Returns the part of `item` before the separator. The caller frees it. */
static char *name_of(const char *item, const char *separator)
{
    return xasprintf("%.*s", (int)strcspn(item, separator), item);
}

static char *describe_extra(const char *kind, const char *name,
                            const struct running_config *primary)
{
    return xasprintf("%s %s is not on %s", kind, name,
                     primary->label ? primary->label : "the primary");
}

static void compare_modules(const struct running_config *replica,
                            const struct running_config *primary, struct differences *list)
{
    for (size_t i = 0; i < primary->modules.count; i++) {
        cleanup_free char *name = name_of(primary->modules.item[i], "=");
        const char *wanted = strlist_lookup(&primary->modules, name);
        const char *actual = strlist_lookup(&replica->modules, name);

        if (!actual)
            add(list, DIFFERENCE_MODULE, true, name, xasprintf("module %s is missing", name));
        else if (!str_eq(actual, wanted))
            add(list, DIFFERENCE_MODULE,
                parse_leading(actual, INT64_MAX) < parse_leading(wanted, INT64_MAX), name,
                xasprintf("module %s has version %s instead of %s", name, actual, wanted));
    }
    for (size_t i = 0; i < replica->modules.count; i++) {
        cleanup_free char *name = name_of(replica->modules.item[i], "=");

        if (!strlist_lookup(&primary->modules, name))
            add(list, DIFFERENCE_MODULE, false, name, describe_extra("module", name, primary));
    }
}

bool running_config_has_old_acl(const struct running_config *config)
{
    return str_starts(config->version, "Redis 6.") || str_starts(config->version, "Redis 7.0.");
}

bool running_config_prints_same_rules(const struct running_config *a,
                                      const struct running_config *b)
{
    if (str_eq(a->version, b->version))
        return true;
    return !running_config_has_old_acl(a) && !running_config_has_old_acl(b);
}

static void compare_users(const struct running_config *replica,
                          const struct running_config *primary, struct differences *list)
{
    bool prints_same_rules = running_config_prints_same_rules(replica, primary);

    for (size_t i = 0; i < primary->users.count; i++) {
        cleanup_free char *name = name_of(primary->users.item[i], " ");
        const char *wanted = running_config_user(primary, name);
        const char *actual = running_config_user(replica, name);
        const char *phrase = "is missing";
        bool is_harmful = !str_starts(wanted, "off");

        if (actual && wanted)
            phrase = user_rules_compare(actual, wanted, prints_same_rules, &is_harmful);
        if (!phrase)
            continue;
        add(list, DIFFERENCE_USER, is_harmful, name, xasprintf("user %s %s", name, phrase));
        if (actual && wanted)
            (void)user_rules_compare(wanted, actual, prints_same_rules, &list->last->is_surplus);
    }
    for (size_t i = 0; i < replica->users.count; i++) {
        cleanup_free char *name = name_of(replica->users.item[i], " ");

        if (running_config_user(primary, name))
            continue;
        add(list, DIFFERENCE_USER, false, name, describe_extra("user", name, primary));
        list->last->is_surplus = !str_starts(replica->users.item[i] + strlen(name), " off");
    }
}

/* A role matters only while an enabled user has it. */
static bool is_role_in_use(const struct running_config *config, const char *role)
{
    for (size_t i = 0; i < config->users.count; i++) {
        const char *rules = strchr(config->users.item[i], ' ') + 1;

        if (!str_starts(rules, "off") && user_rules_have_role(rules, role))
            return true;
    }
    return false;
}

/* Compares two roles as the permissions of a user, who is enabled if `is_in_use`. */
static const char *compare_role(const char *actual, const char *wanted, bool is_in_use,
                                bool *is_harmful)
{
    cleanup_free char *first = xasprintf("%s %s", is_in_use ? "on" : "off", actual);
    cleanup_free char *second = xasprintf("%s %s", is_in_use ? "on" : "off", wanted);

    return user_rules_compare(first, second, true, is_harmful);
}

static void compare_roles(const struct running_config *replica,
                          const struct running_config *primary, struct differences *list)
{
    for (size_t i = 0; i < primary->roles.count; i++) {
        cleanup_free char *name = name_of(primary->roles.item[i], " ");
        const char *wanted = running_config_role(primary, name);
        const char *actual = running_config_role(replica, name);
        const char *phrase = "is missing";
        bool is_harmful;

        if (str_eq(actual, wanted))
            continue;
        is_harmful = is_role_in_use(primary, name);
        if (actual)
            phrase = compare_role(actual, wanted, is_harmful, &is_harmful);
        if (!phrase)
            continue;
        add(list, DIFFERENCE_ROLE, is_harmful, name, xasprintf("role %s %s", name, phrase));
        if (actual)
            compare_role(wanted, actual, is_role_in_use(replica, name), &list->last->is_surplus);
    }
}

static void find_extra_roles(const struct running_config *replica,
                             const struct running_config *primary, struct differences *list)
{
    for (size_t i = 0; i < replica->roles.count; i++) {
        cleanup_free char *name = name_of(replica->roles.item[i], " ");

        if (running_config_role(primary, name))
            continue;
        add(list, DIFFERENCE_ROLE, false, name, describe_extra("role", name, primary));
        list->last->is_surplus = is_role_in_use(replica, name);
    }
}

/* A user can only be given a role that exists, and only a role without users can be deleted. */
static void compare_acl(const struct running_config *replica, const struct running_config *primary,
                        struct differences *list)
{
    cleanup_secret char *actual =
        strlist_join((const char *const *)replica->other_acl.item, "\n", "\n");
    cleanup_secret char *wanted =
        strlist_join((const char *const *)primary->other_acl.item, "\n", "\n");

    compare_roles(replica, primary, list);
    compare_users(replica, primary, list);
    find_extra_roles(replica, primary, list);
    if (!str_eq(actual, wanted))
        add(list, DIFFERENCE_OTHER_ACL, false, "aclfile",
            xstrdup("ACL LIST differs in lines that were not understood"));
}

static char *describe_setting(const char *name, const char *actual, const char *wanted)
{
    if (!setting_is_printable(name, actual) || !setting_is_printable(name, wanted))
        return xasprintf("%s has a different value", name);
    return xasprintf("%s is %s instead of %s", name, *actual ? actual : "\"\"",
                     *wanted ? wanted : "\"\"");
}

static void compare_settings(const struct running_config *replica,
                             const struct running_config *primary, struct differences *list)
{
    bool has_users = !(list->unknown & REPORT_UNKNOWN_USERS);

    for (size_t i = 0; i < primary->settings.count; i++) {
        cleanup_free char *name = name_of(primary->settings.item[i], "=");
        const char *wanted = primary->settings.item[i] + strlen(name) + 1;
        const char *actual = strlist_lookup(&replica->settings, name);

        /* A setting that only one server has belongs to its version or to a module. */
        if (!actual || str_eq(actual, wanted) || setting_is_alias(name, primary))
            continue;
        if (!replica->is_of_files && !setting_is_shared(name))
            continue;
        /* The user `default` shows the passwords that are in effect, which this may not. */
        if (has_users && str_eq(name, "requirepass"))
            continue;
        add(list, DIFFERENCE_SETTING, setting_is_harmful(name, replica, primary), name,
            describe_setting(name, actual, wanted));
        list->last->is_surplus = setting_is_harmful(name, primary, replica);
    }
}

void differences_find(const struct running_config *replica, const struct running_config *primary,
                      const char *login, struct differences *list)
{
    const char *user = login ? login : "default";

    list->unknown = replica->unknown | primary->unknown;
    if (replica->has_refused_login != primary->has_refused_login)
        add(list, DIFFERENCE_USER, true, user, xasprintf("user %s has a different password", user));
    if (!(list->unknown & REPORT_UNKNOWN_MODULES)) {
        if (!str_eq(replica->version, primary->version))
            add(list, DIFFERENCE_VERSION, false, "version",
                xasprintf("the version is %s instead of %s", replica->version, primary->version));
        compare_modules(replica, primary, list);
    }
    if (!(list->unknown & REPORT_UNKNOWN_USERS))
        compare_acl(replica, primary, list);
    if (!(list->unknown & REPORT_UNKNOWN_SETTINGS))
        compare_settings(replica, primary, list);
}

bool differences_have_harmful_setting(const struct differences *list, const char *name)
{
    for_each_difference(difference, list)
    {
        if (difference->subject == DIFFERENCE_SETTING && str_eq(difference->name, name))
            return difference->is_harmful;
    }
    return false;
}

void differences_clear(struct differences *list)
{
    while (list->first) {
        struct difference *difference = list->first;

        list->first = difference->next;
        free(difference->name);
        free(difference->text);
        free(difference);
    }
    *list = (struct differences){};
}

/* ---- The summary ---- */

static enum report_group group_of(const struct difference *difference)
{
    if (!difference->is_harmful)
        return difference->is_surplus ? REPORT_GROUP_SURPLUS : REPORT_GROUP_HARMLESS;
    if (difference->subject == DIFFERENCE_MODULE)
        return REPORT_GROUP_MODULES;
    return difference->subject == DIFFERENCE_SETTING ? REPORT_GROUP_SETTINGS : REPORT_GROUP_USERS;
}

static void summarize_group(const struct differences *list, enum report_group group,
                            struct report_differences *summary)
{
    const size_t room = sizeof(summary->text) - MORE_SIZE;
    uint32_t omitted = 0;
    size_t length = 0;

    *summary = (struct report_differences){};
    for_each_difference(difference, list)
    {
        if (group_of(difference) != group)
            continue;
        summary->count++;
        if (length && length + strlen("; ") + strlen(difference->text) >= room) {
            omitted++;
            continue;
        }
        snprintf(summary->text + length, room - length, "%s%s", length ? "; " : "",
                 difference->text);
        length = strlen(summary->text);
    }
    if (omitted)
        snprintf(summary->text + length, MORE_SIZE, "; and %u more", omitted);
}

void differences_summarize(const struct differences *list, struct report_comparison *comparison)
{
    comparison->unknown = list->unknown;
    for (enum report_group group = 0; group < REPORT_GROUPS; group++)
        summarize_group(list, group, &comparison->groups[group]);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The server that the files would start takes the place of a replica that is to be promoted: the
 * same rules say what differs, and whether clients would suffer.
 */
#include "agents/redis/inspect/files.h"

#include "agents/redis/inspect/lines.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/running/config_history.h"
#include <string.h>

constexpr int USERS_MAX = 20;
constexpr int USER_NAME_MAX = 100;  /* Longer names are cut in a list. */
constexpr int DIFFERENCE_MAX = 200; /* Longer texts are cut in a list. */
constexpr int SUMMARY_MAX = 700;    /* All facts of a self-check have to fit in one message. */

struct comparison {
    const struct running_config *running;
    struct running_config files;
    struct config_history *history;
    const char *tracked; /* The setting that the caller reports itself, or NULL. */
    bool is_tracked_unsaved;
    struct strlist harmful, harmless, pending; /* The texts of the differences. */
    struct strlist unsaved_users, changed_users;
};

/* ---- What the next start would result in ---- */

/* Returns true if `running` only adds optional addresses, as redis-watch does for a virtual IP. */
static bool has_same_addresses(const char *configured, const char *running)
{
    cleanup_strlist struct strlist added = {};

    if (!str_starts(running, configured))
        return false;
    strlist_split(running + strlen(configured), &added);
    for (size_t i = 0; i < added.count; i++) {
        if (*added.item[i] != '-')
            return false;
    }
    return true;
}

/* Returns true if the cluster would give a restarted server its present value again. */
static bool is_restored(const char *name, const char *configured, const char *running)
{
    int64_t count;

    if (str_eq(name, "bind"))
        return has_same_addresses(configured, running);
    /* A server whose directory has been deleted shows none, and a restart is its remedy. */
    if (str_eq(name, "dir"))
        return !*running;
    /* See keep_database_count() in data_files.c. */
    return str_eq(name, "databases") && parse_int64(configured, 1, INT32_MAX, &count) == 0 &&
           count < parse_leading(running, INT32_MAX);
}

static void read_files(const struct strlist *request, struct comparison *comparison)
{
    struct running_config *files = &comparison->files;
    cleanup_strlist struct strlist info = {}, alternatives = {};
    cleanup_secrets struct strlist users = {}, settings = {};

    strlist_lookup_all(request, INSPECT_FILES_INFO, &info);
    strlist_lookup_all(request, INSPECT_FILES_USER, &users);
    strlist_lookup_all(request, INSPECT_FILES_SETTING, &settings);
    strlist_lookup_all(request, INSPECT_FILES_ALTERNATIVE, &alternatives);
    files->is_of_files = true;
    files->unknown = (info.count ? 0 : REPORT_UNKNOWN_MODULES) |
                     (users.count ? 0 : REPORT_UNKNOWN_USERS) |
                     (settings.count ? 0 : REPORT_UNKNOWN_SETTINGS);
    if (info.count)
        running_config_parse_info(&info, files);
    running_config_parse_users(&users, files);
    for (size_t i = 0; i < settings.count; i++) {
        char *value = settings.item[i];
        const char *name = strsep(&value, "=");
        const char *running = strlist_lookup(&comparison->running->settings, name);
        cleanup_secret char *pair = nullptr;

        if (!running || !value)
            continue;
        pair = xasprintf("%s=%s", name, running);
        if (strlist_contains(&alternatives, pair) || is_restored(name, value, running))
            strlist_add(&files->settings, steal_pointer(&pair));
        else
            strlist_add(&files->settings, xasprintf("%s=%s", name, value));
    }
}

/* ---- Who has changed what ---- */

static struct config_history *open_history(const struct strlist *request)
{
    cleanup_strlist struct strlist lines = {}, checksums = {};

    strlist_lookup_all(request, INSPECT_FILES_HISTORY, &lines);
    strlist_lookup_all(request, INSPECT_FILES_CHECKSUM, &checksums);
    return config_history_open(&lines, &checksums);
}

static enum config_change observe_modules(const struct comparison *comparison, bool differs)
{
    cleanup_free char *modules =
        strlist_join((const char *const *)comparison->running->modules.item, " ", " ");

    return config_history_observe_setting(comparison->history, "loadmodule", modules, differs);
}

static enum config_change observe_difference(const struct comparison *comparison,
                                             const struct difference *difference)
{
    const struct running_config *running = comparison->running;
    const char *name = difference->name;

    if (difference->subject == DIFFERENCE_MODULE)
        return observe_modules(comparison, true);
    if (difference->subject == DIFFERENCE_USER)
        return config_history_observe_user(comparison->history, name,
                                           running_config_user(running, name), true);
    if (difference->subject == DIFFERENCE_ROLE)
        return config_history_observe_role(comparison->history, name,
                                           running_config_role(running, name), true);
    if (difference->subject == DIFFERENCE_OTHER_ACL)
        return CONFIG_CHANGE_UNKNOWN;
    return config_history_observe_setting(comparison->history, name,
                                          strlist_lookup(&running->settings, name), true);
}

/*
 * Observes all users and roles. Without `changed`, they agree with the files. Otherwise they may
 * differ, and it gets those that were not last changed in the files.
 */
static void observe_acl(const struct comparison *comparison, struct strlist *changed)
{
    const struct {
        const char *kind;
        const struct strlist *list;
        typeof(config_history_observe_user) *observe;
    } parts[] = {{"user", &comparison->running->users, config_history_observe_user},
                 {"role", &comparison->running->roles, config_history_observe_role}};

    for (size_t part = 0; part < ARRAY_SIZE(parts); part++) {
        for (size_t i = 0; i < parts[part].list->count; i++) {
            cleanup_secret char *name = xstrdup(parts[part].list->item[i]);
            char *rules = name;
            enum config_change change;

            strsep(&rules, " ");
            change = parts[part].observe(comparison->history, name, rules, changed != nullptr);
            if (changed && change != CONFIG_CHANGE_IN_FILES)
                strlist_add(changed, xasprintf("%s %s", parts[part].kind, name));
        }
    }
}

/* Records that the server agrees with the files in all that has not been observed to differ. */
static void observe_the_rest(const struct comparison *comparison)
{
    const struct running_config *running = comparison->running;

    observe_modules(comparison, false);
    observe_acl(comparison, nullptr);
    for (size_t i = 0; i < running->settings.count; i++) {
        cleanup_secret char *name = xstrdup(running->settings.item[i]);
        char *value = name;

        strsep(&value, "=");
        if (strlist_lookup(&comparison->files.settings, name) && !setting_is_alias(name, running))
            config_history_observe_setting(comparison->history, name, value, false);
        else
            config_history_keep_setting(comparison->history, name);
    }
}

/* An update of the program has a finding of its own, and may change how rules are printed. */
static bool is_due_to_update(const struct comparison *comparison,
                             const struct difference *difference)
{
    const char *name = difference->name;
    const char *running = running_config_user(comparison->running, name);
    const char *configured = running_config_user(&comparison->files, name);

    if (difference->subject != DIFFERENCE_USER)
        return difference->subject == DIFFERENCE_VERSION;
    if (!running || !configured || difference->is_harmful || difference->is_surplus)
        return false;
    return !running_config_prints_same_rules(comparison->running, &comparison->files);
}

static void add_harmful(struct comparison *comparison, const struct difference *difference)
{
    const char *name = difference->name;

    if (difference->subject == DIFFERENCE_USER && !running_config_user(&comparison->files, name))
        strlist_append(&comparison->unsaved_users, name, nullptr);
    else
        strlist_append(&comparison->harmful, difference->text, nullptr);
}

static void classify(struct comparison *comparison, const struct difference *difference)
{
    enum config_change change = observe_difference(comparison, difference);
    const char *rules = running_config_user(comparison->running, difference->name);
    bool is_tracked =
        difference->subject == DIFFERENCE_SETTING && str_eq(difference->name, comparison->tracked);

    if (difference->subject == DIFFERENCE_USER && rules && !str_starts(rules, "off"))
        strlist_append(&comparison->changed_users, difference->name, nullptr);
    if (is_tracked && change != CONFIG_CHANGE_UNKNOWN)
        comparison->is_tracked_unsaved = change == CONFIG_CHANGE_IN_SERVER;
    else if (change == CONFIG_CHANGE_IN_FILES)
        strlist_append(&comparison->pending, difference->text, nullptr);
    else if (difference->is_harmful)
        add_harmful(comparison, difference);
    else
        strlist_append(&comparison->harmless, difference->text, nullptr);
}

/* ---- The reply ---- */

/* The next two functions clear their list. The caller frees the result. */
static char *summarize(struct strlist *texts)
{
    cleanup_strlist struct strlist all = *texts, shown = {};
    size_t length = 0;

    for (size_t i = 0; i < all.count && length < SUMMARY_MAX - DIFFERENCE_MAX; i++) {
        strlist_add(&shown, xasprintf("%.*s", DIFFERENCE_MAX, all.item[i]));
        length += strlen(shown.item[i]) + strlen("; ");
    }
    if (shown.count < all.count)
        strlist_add(&shown, xasprintf("and %zu more", all.count - shown.count));
    return strlist_join((const char *const *)shown.item, "; ", "; ");
}

static char *list_users(struct strlist *names)
{
    cleanup_strlist struct strlist all = *names, shown = {};
    uint64_t hash = STR_HASH_START;

    for (size_t i = 0; i < all.count; i++) {
        if (i < USERS_MAX)
            strlist_add(&shown, xasprintf("%.*s", USER_NAME_MAX, all.item[i]));
        else
            hash = str_hash(str_hash(hash, all.item[i]), " ");
    }
    if (all.count > USERS_MAX)
        strlist_add(&shown, xasprintf("+%zu:%08x", all.count - USERS_MAX, (unsigned)(hash >> 32)));
    return strlist_join((const char *const *)shown.item, " ", " ");
}

static void write_reply(struct comparison *comparison, unsigned unknown, struct strlist *reply)
{
    cleanup_strlist struct strlist history = {};
    struct inspect_files_result result = {
        .unknown = unknown,
        .harmful = summarize(&comparison->harmful),
        .harmless = summarize(&comparison->harmless),
        .pending = summarize(&comparison->pending),
        .unsaved_users = list_users(&comparison->unsaved_users),
        .changed_users = list_users(&comparison->changed_users),
        .is_tracked_unsaved = comparison->is_tracked_unsaved,
    };

    fields_to_list(inspect_files_fields, &result, reply);
    fields_free(inspect_files_fields, &result);
    config_history_close(comparison->history, &history);
    for (size_t i = 0; i < history.count; i++)
        strlist_add_value(reply, INSPECT_FILES_HISTORY, history.item[i]);
}

void files_compare(const struct strlist *request, const struct running_config *running,
                   struct strlist *reply)
{
    struct comparison comparison = {.running = running,
                                    .history = open_history(request),
                                    .tracked = strlist_lookup(request, INSPECT_FILES_TRACKED)};
    cleanup_differences struct differences list = {};

    read_files(request, &comparison);
    differences_find(&comparison.files, running, nullptr, &list);
    for_each_difference(difference, &list)
    {
        if (!is_due_to_update(&comparison, difference))
            classify(&comparison, difference);
    }
    observe_the_rest(&comparison);
    write_reply(&comparison, list.unknown, reply);
    running_config_clear(&comparison.files);
}

/* ---- The edits that remove the differences ---- */

/* Returns true if `redis-ha sync` has nothing to copy for the subject of this difference. */
static bool is_in_sync(const struct running_config *running, const struct running_config *source,
                       const struct difference *difference)
{
    const char *name = difference->name, *own, *wanted;
    bool is_harmful;

    if (difference->subject == DIFFERENCE_SETTING)
        return str_eq(strlist_lookup(&running->settings, name),
                      strlist_lookup(&source->settings, name));
    if (difference->subject == DIFFERENCE_ROLE)
        return str_eq(running_config_role(running, name), running_config_role(source, name));
    own = running_config_user(running, name);
    wanted = running_config_user(source, name);
    return own && wanted ? !user_rules_compare(own, wanted, true, &is_harmful) : own == wanted;
}

static bool can_be_saved(const struct difference *difference)
{
    if (difference->subject == DIFFERENCE_SETTING)
        return setting_is_shared(difference->name);
    return difference->subject == DIFFERENCE_USER || difference->subject == DIFFERENCE_ROLE;
}

static void add_left(const struct difference *difference, const char *why, struct strlist *reply)
{
    strlist_add(reply, xasprintf(INSPECT_FILES_LEFT "=in the files, %s: not changed, because %s",
                                 difference->text, why));
}

static void add_subject(const char *list, const struct difference *difference,
                        struct strlist *reply)
{
    const char *kind = difference->subject == DIFFERENCE_ROLE ? "role " : "user ";

    strlist_add(reply,
                xasprintf("%s=%s%s", list, difference->subject == DIFFERENCE_SETTING ? "" : kind,
                          difference->name));
}

/* Handles what only the local server has. A server must not choose its next address or files. */
static void plan_own_edits(const struct comparison *own, struct strlist *reply)
{
    cleanup_differences struct differences list = {};

    differences_find(&own->files, own->running, nullptr, &list);
    for_each_difference(difference, &list)
    {
        if (can_be_saved(difference) || is_due_to_update(own, difference) ||
            observe_difference(own, difference) == CONFIG_CHANGE_IN_FILES)
            continue;
        if (difference->subject == DIFFERENCE_SETTING && setting_is_of_process(difference->name)) {
            add_subject(INSPECT_FILES_EDITED, difference, reply);
            lines_add_edit(own->running, difference, reply);
        } else {
            add_left(difference, "that has to be edited on each node", reply);
        }
    }
}

void files_plan_edits(const struct strlist *request, const struct running_config *running,
                      const struct running_config *source, struct strlist *reply)
{
    struct comparison own = {.running = running, .history = open_history(request)};
    struct comparison wanted = {.running = source};
    cleanup_differences struct differences list = {};
    cleanup_strlist struct strlist unused = {};

    read_files(request, &own);
    read_files(request, &wanted);
    differences_find(&wanted.files, source, nullptr, &list);
    for_each_difference(difference, &list)
    {
        if (!can_be_saved(difference) || is_due_to_update(&wanted, difference))
            continue;
        if (is_in_sync(running, source, difference) &&
            observe_difference(&own, difference) == CONFIG_CHANGE_IN_FILES) {
            add_subject(INSPECT_FILES_PENDING, difference, reply);
            add_left(difference, "that edit awaits a restart", reply);
        } else {
            add_subject(INSPECT_FILES_EDITED, difference, reply);
            lines_add_edit(source, difference, reply);
        }
    }
    plan_own_edits(&own, reply);
    config_history_close(own.history, &unused);
    running_config_clear(&own.files);
    running_config_clear(&wanted.files);
}

/* ---- Files with which Redis cannot start ---- */

/* Returns false if no setting has ever been compared. Those that the cluster sets never are. */
static bool list_changed_settings(const struct comparison *comparison, struct strlist *changed)
{
    const struct running_config *running = comparison->running;
    bool was_compared = false;

    for (size_t i = 0; i < running->settings.count; i++) {
        cleanup_secret char *name = xstrdup(running->settings.item[i]);
        char *value = name;

        strsep(&value, "=");
        if (setting_is_alias(name, running) ||
            !config_history_has_seen_setting(comparison->history, name))
            continue;
        was_compared = true;
        if (config_history_observe_setting(comparison->history, name, value, true) !=
            CONFIG_CHANGE_IN_FILES)
            strlist_append(changed, name, nullptr);
    }
    return was_compared;
}

void files_find_changes(const struct strlist *request, const struct running_config *running,
                        struct strlist *reply)
{
    struct comparison comparison = {.running = running, .history = open_history(request)};
    bool was_compared;

    observe_acl(&comparison, &comparison.harmful);
    was_compared = list_changed_settings(&comparison, &comparison.harmful);
    if (observe_modules(&comparison, true) != CONFIG_CHANGE_IN_FILES)
        strlist_append(&comparison.harmful, "the modules", nullptr);
    write_reply(&comparison, was_compared ? 0 : REPORT_UNKNOWN_SETTINGS, reply);
}

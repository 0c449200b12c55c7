// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An item describes the last moment at which the server was seen to change, or to agree with its
 * files. Lines that differ from those of that moment were edited later. An edit that is taken back
 * therefore leaves no trace.
 */
#include "lib/ha/redis_resource/running/config_history.h"

#include "lib/base/file.h"
#include "lib/ha/resource/state_file.h"
#include <inttypes.h>
#include <search.h>
#include <string.h>

#define HISTORY_FILE "settings"
constexpr int HISTORY_MAX = 16 << 20; /* In bytes. */
constexpr int NOT_SEEN = 0;

struct item {
    uint64_t id;
    uint64_t lines;            /* The checksum of the lines at that moment, or 0 without any. */
    uint64_t value;            /* The checksum of the server's value, or NOT_SEEN. */
    uint64_t lines_now;        /* The checksum of the present lines. This is not stored. */
    enum config_change change; /* The cause of a difference, unless the lines were edited since. */
    bool is_recorded, is_observed, is_kept;
};

struct config_history {
    void *items; /* This is a tsearch(3) tree. */
    bool has_record;
};

static const char *const change_names[] = {
    [CONFIG_CHANGE_UNKNOWN] = "unknown",
    [CONFIG_CHANGE_IN_SERVER] = "server",
    [CONFIG_CHANGE_IN_FILES] = "files",
};

static const struct field item_fields[] = {
    FIELD("id", struct item, id, .is_required = true),
    FIELD("lines", struct item, lines, .omits_zero = true),
    FIELD("value", struct item, value, .omits_zero = true),
    FIELD("changed", struct item, change, FIELD_KEYWORDS(change_names), .is_required = true),
    {},
};

static int compare_ids(const void *a, const void *b)
{
    uint64_t first = ((const struct item *)a)->id, second = ((const struct item *)b)->id;

    return (first > second) - (first < second);
}

/* Adds the item if necessary. A server that has not been seen yet was as its files at first. */
static struct item *item_of(struct config_history *history, uint64_t id)
{
    struct item **slot = tfind(&(struct item){.id = id}, &history->items, compare_ids);
    struct item *item;

    if (slot)
        return *slot;
    item = xcalloc(1, sizeof(*item));
    item->id = id;
    item->change = history->has_record ? CONFIG_CHANGE_IN_SERVER : CONFIG_CHANGE_UNKNOWN;
    if (!tsearch(item, &history->items, compare_ids))
        abort();
    return item;
}

struct config_history *config_history_open(const struct strlist *lines,
                                           const struct strlist *checksums)
{
    struct config_history *history = xcalloc(1, sizeof(*history));

    for (size_t i = 0; i < lines->count; i++) {
        struct item item = {.is_recorded = true};

        if (fields_parse(lines->item[i], item_fields, &item))
            continue;
        item.lines_now = checksums->count ? 0 : item.lines;
        *item_of(history, item.id) = item;
        history->has_record = true;
    }
    for (size_t i = 0; i < checksums->count; i++) {
        uint64_t id, checksum;
        struct item *item;

        if (sscanf(checksums->item[i], "%" SCNu64 " %" SCNu64, &id, &checksum) != 2)
            continue;
        item = item_of(history, id);
        item->lines_now = checksum;
        if (!history->has_record)
            item->lines = checksum;
    }
    return history;
}

static enum config_change observe(struct item *item, const char *value, bool differs)
{
    uint64_t checksum = str_hash(STR_HASH_START, value);
    bool has_server_changed = item->value != NOT_SEEN && item->value != checksum;
    bool were_lines_edited = item->lines != item->lines_now;

    if (!item->is_observed && (!differs || has_server_changed)) {
        if (!differs)
            item->change = CONFIG_CHANGE_IN_FILES;
        else
            item->change = were_lines_edited ? CONFIG_CHANGE_UNKNOWN : CONFIG_CHANGE_IN_SERVER;
        item->lines = item->lines_now;
    }
    item->value = checksum;
    item->is_observed = item->is_kept = true;
    return item->lines != item->lines_now ? CONFIG_CHANGE_IN_FILES : item->change;
}

enum config_change config_history_observe_setting(struct config_history *history, const char *name,
                                                  const char *value, bool differs)
{
    return observe(item_of(history, redis_conf_setting_id(name)), value, differs);
}

static enum config_change observe_rules(struct config_history *history, uint64_t id,
                                        const char *rules, bool differs)
{
    struct item *item = item_of(history, id);

    /* A user or role that the record lacks was neither in the files nor in the server. */
    if (history->has_record && !item->is_recorded && !item->is_observed)
        item->value = str_hash(STR_HASH_START, "");
    return observe(item, rules ? rules : "", differs);
}

enum config_change config_history_observe_user(struct config_history *history, const char *name,
                                               const char *rules, bool differs)
{
    return observe_rules(history, redis_conf_user_id(name), rules, differs);
}

enum config_change config_history_observe_role(struct config_history *history, const char *name,
                                               const char *rules, bool differs)
{
    return observe_rules(history, redis_conf_role_id(name), rules, differs);
}

bool config_history_has_seen_setting(struct config_history *history, const char *name)
{
    return item_of(history, redis_conf_setting_id(name))->value != NOT_SEEN;
}

void config_history_keep_setting(struct config_history *history, const char *name)
{
    item_of(history, redis_conf_setting_id(name))->is_kept = true;
}

static void add_line(const void *node, VISIT visit, void *lines)
{
    const struct item *item = *(struct item *const *)node;

    if ((visit == postorder || visit == leaf) && item->is_kept)
        strlist_add(lines, fields_format(item_fields, item));
}

void config_history_close(struct config_history *history, struct strlist *lines)
{
    twalk_r(history->items, add_line, lines);
    tdestroy(history->items, free);
    free(history);
}

/* ---- The file ---- */

void config_history_begin(const struct redis_server *server)
{
    cleanup_strlist struct strlist checksums = {}, lines = {};

    redis_conf_checksums(server->conf, &checksums);
    for (size_t i = 0; i < checksums.count; i++) {
        struct item item = {.change = CONFIG_CHANGE_IN_SERVER};

        if (sscanf(checksums.item[i], "%" SCNu64 " %" SCNu64, &item.id, &item.lines) == 2)
            strlist_add(&lines, fields_format(item_fields, &item));
    }
    /* The history of the previous server would be worse than none. */
    if (state_file_write_pairs(server->context->run_dir, HISTORY_FILE, &lines))
        (void)state_file_write(server->context->run_dir, HISTORY_FILE, nullptr);
}

void config_history_load(const struct ocf_context *context, struct strlist *lines)
{
    cleanup_free char *path = xasprintf("%s/" HISTORY_FILE, context->run_dir), *text = nullptr;

    if (file_read(path, HISTORY_MAX, &text))
        return;
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        strlist_append(lines, line, nullptr);
}

void config_history_replace(const struct ocf_context *context, const struct strlist *loaded,
                            const struct strlist *lines)
{
    cleanup_strlist struct strlist present = {};

    config_history_load(context, &present);
    if (present.count != loaded->count)
        return;
    for (size_t i = 0; i < present.count; i++) {
        if (!str_eq(present.item[i], loaded->item[i]))
            return;
    }
    (void)state_file_write_pairs(context->run_dir, HISTORY_FILE, lines);
}

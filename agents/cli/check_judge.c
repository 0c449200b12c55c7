// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Goes through the two lists of checks, and prints what came of it: a block for each node, then the
 * cluster.
 */
#include "cli/check.h"

#include "cli/judge.h"
#include "common/redis/server.h"
#include <string.h>

#define LEVEL_WIDTH 9

static struct check_block *block_of(struct check *check, const struct facts_node *node)
{
    return &check->blocks[node ? node - check->facts->nodes : FACTS_NODES_MAX];
}

/* What can be pasted stands further in, and is never wrapped. */
static void print_remedy(FILE *out, const char *remedy, int indent)
{
    while (*remedy) {
        int length = (int)strcspn(remedy, "\n");

        fprintf(out, "%*s%.*s\n", indent + 2, "", length, remedy);
        remedy += length + (remedy[length] == '\n');
    }
}

void check_tell(struct check *check, const struct facts_node *node, enum check_level level,
                const char *remedy, const char *text)
{
    static const char *const levels[] = {"ok", "note", "WARNING", "ERROR"};
    struct check_block *block = block_of(check, node);
    int width = facts_names_width(check->facts) + 2;

    check->count++;
    check->counts[level]++;
    if (!block->out && !(block->out = open_memstream(&block->text, &block->size)))
        abort();
    if (level == CHECK_PASSED && !check->all)
        return;
    fprintf(block->out, "%-*s%-*s", width,
            ftell(block->out) ? ""
            : node            ? node->name
                              : "all",
            LEVEL_WIDTH, levels[level]);
    print_wrapped(block->out, text, width + LEVEL_WIDTH);
    if (remedy)
        print_remedy(block->out, remedy, width + LEVEL_WIDTH);
}

const char *check_told(const struct check *check, const struct facts_node *node, const char *name)
{
    return strlist_lookup(&check->told[node - check->facts->nodes], name);
}

int64_t check_number(const struct check *check, const struct facts_node *node, const char *name)
{
    const char *text = check_told(check, node, name);

    return text ? strtoll(text, NULL, 10) : -1;
}

bool check_is_used(const struct facts_node *node)
{
    return node->has_redis && node->online && !node->standby;
}

const char *check_setting_line(const struct check *check, const struct facts_node *node,
                               const char *line)
{
    const char *resource = check->facts->resource;
    const char *path = pacemaker_param(check->monitor, resource, "config");
    const char *reported = check_told(check, node, "config");
    const char *command = text_format("redis-ha append-config %s", shell_quoted(line));

    /* With another binary the default file may differ. A node must not name an arbitrary one. */
    if (!path && pacemaker_param(check->monitor, resource, "binary"))
        path = redis_config_is_usual(reported) ? reported : "redis.conf";
    return path ? text_format("%s --file %s", command, shell_quoted(path)) : command;
}

static void go_through(struct check *check, const struct facts_node *node,
                       const struct check_item *items)
{
    for (; items->title; items++) {
        size_t before = check->count;

        if (items->look(check, node) && check->count == before)
            check_add(check, node, CHECK_PASSED, NULL, "%s", items->title);
    }
}

static void print_block(FILE *out, struct check *check, const struct facts_node *node)
{
    struct check_block *block = block_of(check, node);

    if (!block->out)
        return;
    if (fclose(block->out))
        abort();
    if (!*block->text)
        fprintf(out, "%-*sok\n", facts_names_width(check->facts) + 2, node ? node->name : "all");
    fputs(block->text, out);
    free(block->text);
}

static const char *count_of(const struct check *check, enum check_level level, const char *what)
{
    size_t count = check->counts[level];

    return text_format("%zu %s%s", count, what, count == 1 ? "" : "s");
}

bool check_judge(struct check *check, const struct check_item *of_node,
                 const struct check_item *of_cluster, FILE *out)
{
    for_each_node (node, check->facts)
        go_through(check, node, of_node);
    go_through(check, CHECK_ALL, of_cluster);
    for_each_node (node, check->facts)
        print_block(out, check, node);
    print_block(out, check, CHECK_ALL);
    fprintf(out, "%s, %s, %s passed%s\n", count_of(check, CHECK_ERROR, "error"),
            count_of(check, CHECK_WARNING, "warning"), count_of(check, CHECK_PASSED, "check"),
            check->all ? "" : " (--all lists them)");
    return check->counts[CHECK_ERROR] || check->counts[CHECK_WARNING];
}

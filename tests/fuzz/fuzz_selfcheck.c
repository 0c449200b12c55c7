// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what another node tells `redis-ha check`: root may paste each command that comes of
 * it.
 */
#include "replay.h"

#include "cli/check.h"
#include "common/redis/report.h"

static const char status[] =
    "<pacemaker-result><nodes><node name='n1' online='true'/><node name='n2' "
    "online='true'/></nodes>"
    "<resources><resource id='redis' active='true'><node name='n1'/><node name='n2'/></resource>"
    "</resources></pacemaker-result>";
static const char configuration[] =
    "<configuration><resources><primitive id='redis' provider='redis-ha' type='redis'/>"
    "<primitive id='haproxy' provider='redis-ha' type='haproxy'/></resources></configuration>";

static void refuse(const char *line)
{
    fprintf(stderr, "%s\n", line);
    abort();
}

/* Outside of single quotes there is nothing that a shell acts on, but where it was meant. */
static void check_line(char *line)
{
    static const char du[] = " | sort -h | tail";
    char *into = strstr(line, " >>"), *end = str_starts(line, "runuser ") ? strstr(line, du) : NULL;
    bool quoted = false;

    if (str_eq(line, "echo vm.overcommit_memory=1 >/etc/sysctl.d/redis.conf"))
        return; /* the same whatever was told */
    for (char *c = line; *c; c++) {
        bool is_meant = (into && c >= into && c < into + 3) || (end && c >= end);

        if (!quoted && *c == '\\' && c[1] == '\'') {
            c++;
            continue;
        }
        if (*c == '\'')
            quoted = !quoted;
        else if (!quoted && !is_meant && strchr("`$()&|;<>*?[]{}~#!\"\\\t", *c))
            refuse(line);
        else if (quoted && *c == '\\' && str_starts(line, "echo "))
            refuse(line); /* some shells make two lines of it */
    }
    if (quoted)
        refuse(line);
}

/* They stand further in than the words for them. */
static void check_remedies(char *text)
{
    static const char before[] = "                 ";

    for (char *line; (line = strsep(&text, "\n"));)
        if (str_starts(line, before))
            check_line(line + strlen(before));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct cluster_status *monitor;
    static struct facts facts = {
        .resource = "redis",
        .managed = true,
        .node_count = 2,
        .nodes = {{.name = "n1", .has_redis = true, .online = true, .runs = true},
                  {.name = "n2", .has_redis = true, .online = true, .runs = true}},
    };
    static struct check check;
    char node[SELFCHECK_NODE_SIZE];
    cleanup_free char *text = NULL;
    size_t length;

    if (!monitor && cluster_status_parse(status, configuration, &monitor))
        abort();
    check = (struct check){.facts = &facts, .monitor = monitor};
    if (selfcheck_read(data, size, "redis", node, &check.told[0])) {
        FILE *out = open_memstream(&text, &length);

        if (!out)
            abort();
        (void)check_judge(&check, check_of_node, check_of_cluster, out);
        fclose(out);
        check_remedies(text);
    }
    for (size_t i = 0; i < FACTS_NODES_MAX; i++)
        strlist_clear(&check.told[i]);
    text_free_all();
    return 0;
}

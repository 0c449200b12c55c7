// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Feeds arbitrary bytes to `redis-ha check` as the self-check of another node. Every command that
 * results must be safe for root to paste.
 */
#include "fuzz.h"

#include "agents/cli/render/render.h"
#include "agents/cli/rules/rules.h"

static void reject(const char *line)
{
    fprintf(stderr, "%s\n", line);
    abort();
}

/* Returns where the fixed end of one of the table's commands begins, or NULL. */
static const char *find_fixed_end(const char *line)
{
    if (str_starts(line, "du "))
        return strstr(line, " | sort -h | tail | cat -v");
    return str_starts(line, "runuser ") ? strstr(line, " </dev/null") : nullptr;
}

/* Outside single quotes, only the shell syntax that the table itself contains may appear. */
static void check_line(char *line)
{
    const char *into = strstr(line, " >>"), *end = find_fixed_end(line);
    bool quoted = false;

    if (str_eq(line, "echo vm.overcommit_memory=1 >/etc/sysctl.d/redis-ha-memory.conf") ||
        str_eq(line, "echo net.ipv4.tcp_tw_reuse=1 >/etc/sysctl.d/redis-ha.conf"))
        return; /* These commands have no argument. */
    for (char *c = line; *c; c++) {
        bool is_intended = (into && c >= into && c < into + 3) || (end && c >= end);

        if (!quoted && *c == '\\' && c[1] == '\'') {
            c++;
            continue;
        }
        if (*c == '\'')
            quoted = !quoted;
        else if (!quoted && !is_intended && strchr("`$()&|;<>*?[]{}~#!\"\\\t", *c))
            reject(line);
        else if (quoted && *c == '\\' && str_starts(line, "echo "))
            reject(line); /* Some shells expand escapes in echo. */
    }
    if (quoted)
        reject(line);
}

static void check_remedy(const char *remedy)
{
    cleanup_free char *copy = xstrdup(remedy);
    char *rest = copy;

    for (char *line; (line = strsep(&rest, "\n"));) {
        if (str_starts(line, "#   "))
            check_line(line + 1);
        else if (*line != '#')
            check_line(line);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct facts facts = {
        .resource = "redis",
        .managed = true,
        .config = {.is_known = true,
                   .has_haproxy = true,
                   .has_stop_op = true,
                   .has_promote_op = true},
        .node_count = 2,
        .nodes = {{.name = "n1", .has_redis = true, .online = true, .runs = true},
                  {.name = "n2", .has_redis = true, .online = true, .runs = true}},
    };
    cleanup_findings struct findings findings = {};
    cleanup_strlist struct strlist lines = {};
    char node[NODE_NAME_SIZE];

    if (accepted("selfcheck", selfcheck_read(data, size, "redis", node, &lines))) {
        facts.nodes[0].selfcheck = selfcheck_parse(&lines);
        rules_evaluate(&facts, &findings);
        for_each_finding (finding, &findings) {
            check_remedy(finding_remedy(finding, TOOL_PCS));
            check_remedy(finding_remedy(finding, TOOL_CRMSH));
        }
    }
    facts_clear(&facts);
    text_free_all();
    return 0;
}

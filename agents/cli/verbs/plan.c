// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes what `setup` prints and writes: the files of crm-examples/ for this cluster's nodes, and
 * install.sh. In an example a line of the node n1 stands for all nodes, and those of n2 and n3 are
 * left out. An empty line parts its paragraphs. Each begins with a comment, by which it is known
 * here.
 */
#include "cli/verbs/plan.h"

#include "lib/redis/conf.h"
#include <string.h>

#define ADDRESS "# The address for clients"
#define READERS "# The address for readers"

bool plan_adds_haproxy(const struct plan *plan)
{
    return plan->haproxy && !plan->has.haproxy;
}

bool plan_adds_readers(const struct plan *plan)
{
    return *plan->readers && !plan->has.readers;
}

/* HAProxy runs everywhere by now, so the address may leave the primary's node. */
static bool frees_address(const struct plan *plan)
{
    return plan->haproxy && plan->has.haproxy && *plan->address && plan->has.follows_primary;
}

bool plan_lacks_fencing(const struct plan *plan)
{
    return !plan->has.redis && !plan->has.fencing;
}

bool plan_is_needed(const struct plan *plan)
{
    return !plan->has.redis || (plan->sentinel && !plan->has.sentinel) || plan_adds_haproxy(plan) ||
           (*plan->address && !plan->has.address) || frees_address(plan) || plan_adds_readers(plan);
}

/* ---- an example with other nodes ---- */

/* `words`: behind each the one that takes its place. */
static void print_line(const char *line, const struct strlist *words, FILE *out)
{
    while (*line && *line != '\n') {
        size_t i = 0;

        while (i < words->count && !str_starts(line, words->item[i]))
            i += 2;
        if (i < words->count)
            fputs(words->item[i + 1], out);
        else
            fputc(*line, out);
        line += i < words->count ? strlen(words->item[i]) : 1;
    }
    fputc('\n', out);
}

/* Its fence device, or the server that HAProxy has there. False: the line is of no node. */
static bool print_for_nodes(const struct plan *plan, const char *line, FILE *out)
{
    static const char server[] = "    server n";
    bool is_server = str_starts(line, server);
    const char *fence = memmem(line, strcspn(line, "\n"), "fence-n", strlen("fence-n"));
    char number = is_server ? line[strlen(server)] : fence ? fence[strlen("fence-n")] : '\0';

    for (size_t i = 0; number == '1' && i < plan->nodes.count; i++) {
        const struct node *node = &plan->nodes.node[i];
        cleanup_strlist struct strlist own = {0};

        strlist_append(&own, "n1", is_server ? node->name : shell_quoted(node->name), "192.0.2.11",
                       node->address, NULL);
        if (!is_server || !plan->only_votes[i])
            print_line(line, &own, out);
    }
    return number;
}

static void print_text(const struct plan *plan, const char *text, const struct strlist *words,
                       FILE *out)
{
    for (; *text; text += strcspn(text, "\n") + 1)
        if (!print_for_nodes(plan, text, out))
            print_line(text, words, out);
}

/* Clients come to port 6379 of the address, so Redis listens at its node's own address. */
static void give_port(const struct plan *plan, struct strlist *words)
{
    cleanup_strlist struct strlist own = {0};

    strlist_add(&own, xstrdup("bind 127.0.0.1 -::1"));
    for (size_t i = 0; i < plan->nodes.count; i++) /* Redis passes over those of other nodes */
        if (!plan->only_votes[i])
            strlist_add(&own, xasprintf("-%s", plan->nodes.node[i].address));
    strlist_add_pair(words, "bind * -::*",
                     text_own(strlist_join((const char *const *)own.item, " ", " ")));
    strlist_add_pair(words, "#bind 192.0.2.10:6379", text_format("bind %s:6379", plan->address));
}

void plan_print_file(const struct plan *plan, const char *example, const char *password, FILE *out)
{
    const char *kind = plan->valkey ? "valkey" : "redis";
    cleanup_strlist struct strlist words = {0};
    size_t servers = 0;

    for (size_t i = 0; i < plan->nodes.count; i++)
        servers += !plan->only_votes[i];
    strlist_add_pair(&words, "\"change-me\"", text_own(redis_conf_quote(password)));
    strlist_add_pair(&words, "change-me", password);
    strlist_add_pair(&words, "nbsrv(reads) lt 3", text_format("nbsrv(reads) lt %zu", servers));
    if (plan_adds_haproxy(plan) && *plan->address && !plan->has.redis)
        give_port(plan, &words);
    if (plan->has.services) {
        strlist_add_pair(&words, "haproxy/haproxy.cfg", "haproxy/redis.cfg");
        strlist_add_pair(&words, "haproxy/admin.sock", "haproxy/redis.sock");
    }
    if (*plan->second) {
        strlist_add_pair(&words, "port 6379", text_format("port %d", plan->port));
        strlist_add_pair(&words, "lib/redis", text_format("lib/%s-%s", kind, plan->second));
        strlist_add_pair(&words, "/redis/redis-server", text_format("/%s/%s", kind, plan->second));
    }
    strlist_add_pair(&words, "/redis/redis", text_format("/%s/%s", kind, kind));
    strlist_add_pair(&words, "lib/redis", text_format("lib/%s", kind));
    print_text(plan, example, &words, out);
}

/* ---- the configuration of Pacemaker ---- */

/* What takes the place of a word. */
static const char *name_here(const struct plan *plan, const char *word)
{
    for (size_t i = 0; i < plan->words.count; i += 2)
        if (str_eq(plan->words.item[i], word))
            return plan->words.item[i + 1];
    return word;
}

static bool is_wanted(const struct plan *plan, const char *paragraph)
{
    if (str_starts(paragraph, "# Fencing"))
        return plan_lacks_fencing(plan);
    if (str_starts(paragraph, "# Properties"))
        return !plan->has.redis && !plan->has.others;
    if (str_starts(paragraph, "# Redis"))
        return !plan->has.redis;
    if (str_starts(paragraph, "# Sentinel"))
        return plan->sentinel && !plan->has.sentinel;
    if (str_starts(paragraph, "# HAProxy"))
        return plan_adds_haproxy(plan);
    if (str_starts(paragraph, ADDRESS))
        return (*plan->address && !plan->has.address) || frees_address(plan);
    return true; /* the first, and for pcs the last */
}

/* Where a cluster has to be told: all nodes, those that come later too, but no remote ones. */
static void print_places(const struct plan *plan, const char *paragraph, FILE *out)
{
    static const char *const names[][2] = {{"# Redis", " redis-clone"},
                                           {"# Sentinel", " sentinel-clone"},
                                           {"# HAProxy", " haproxy-clone"},
                                           {ADDRESS, " floating-ip"},
                                           {READERS, " readers-ip"}};

    for (size_t i = 0; plan->has.opt_in && i < ARRAY_SIZE(names); i++)
        if (str_starts(paragraph, names[i][0]))
            fprintf(out,
                    plan->crmsh ? "location places-of-%s%s rule 0: #kind eq cluster\n"
                                : "pcs -f \"$cib\" constraint location%2$s rule id=places-of-%1$s "
                                  "score=0 '#kind' eq cluster\n",
                    name_here(plan, names[i][1]) + 1, name_here(plan, names[i][1]));
}

static void print_voters(const struct plan *plan, FILE *out)
{
    const char *clone = name_here(plan, " redis-clone");

    for (size_t i = 0; i < plan->nodes.count; i++) {
        const char *name = shell_quoted(plan->nodes.node[i].name);

        if (plan->only_votes[i] && plan->crmsh)
            fprintf(out, "location%s-not-on-%s%s -inf: %s\n", name_here(plan, " redis"), name,
                    clone, name);
        else if (plan->only_votes[i])
            fprintf(out, "pcs -f \"$cib\" constraint location%s avoids %s\n", clone, name);
    }
}

/* It is there already. What is loaded into crmsh replaces what has the same id. */
static void print_freed_address(const struct plan *plan, const char *paragraph, FILE *out)
{
    const char *place =
        strstr(paragraph, plan->crmsh ? "colocation " : "pcs -f \"$cib\" constraint");

    fputs("# The address leaves the primary's node: clients use ports 6380 and 6381.\n", out);
    if (!plan->crmsh)
        print_text(plan, "pcs -f \"$cib\" constraint delete floating-ip-place floating-ip-order\n",
                   &plan->words, out);
    print_text(plan, place ? place : "", &plan->words, out);
}

static void print_readers(const struct plan *plan, const char *example, FILE *out)
{
    const char *from = strstr(example, READERS);
    const char *paragraph = from ? text_own(str_paragraph(&from)) : "";

    fputc('\n', out);
    print_text(plan, paragraph, &plan->words, out);
    print_places(plan, paragraph, out);
}

void plan_print(const struct plan *plan, const char *whole, const char *smallest,
                const char *readers, FILE *out)
{
    const char *follows = strstr(smallest, ADDRESS), *gap = "";
    const char *paragraph;

    while ((paragraph = text_own(str_paragraph(&whole)))) {
        if (str_starts(paragraph, ADDRESS) && plan_adds_readers(plan))
            print_readers(plan, readers, out);
        if (!is_wanted(plan, paragraph))
            continue;
        if (str_starts(paragraph, ADDRESS) && !plan->haproxy && follows)
            paragraph = text_own(str_paragraph(&follows));
        fputs(gap, out);
        gap = "\n";
        if (str_starts(paragraph, ADDRESS) && frees_address(plan)) {
            print_freed_address(plan, paragraph, out);
            continue;
        }
        print_text(plan, paragraph, &plan->words, out);
        print_places(plan, paragraph, out);
        if (str_starts(paragraph, "# Redis"))
            print_voters(plan, out);
    }
}

/*
 * `install` sets the mode and the group by path, and copies into a directory that a link leads to.
 * Neither is safe in a directory of Redis's user. A rename follows no link.
 */
static const char install_config[] =
    "\n"
    "# Redis's user can create links in the target directory. So the file is prepared in /etc and\n"
    "# then renamed, which replaces a link instead of following it.\n"
    "new=$(mktemp /etc/redis-ha.XXXXXX)\n"
    "trap 'rm -f \"$new\"' EXIT\n"
    "install -g %s -m 640 redis.conf \"$new\"\n"
    "mv -b -T -Z \"$new\" /etc/%s/%s.conf\n";

void plan_print_install(const struct plan *plan, FILE *out)
{
    const char *name = plan->valkey ? "valkey" : "redis";

    fputs("# Run this on each node, as root. A file that it replaces is kept, with a ~ behind its "
          "name.\n"
          "set -eu\n"
          "cd \"$(dirname \"$0\")\"\n",
          out);
    if (plan_adds_haproxy(plan))
        fprintf(out, "install -b -m 644 haproxy.cfg /etc/haproxy/%s.cfg\n",
                plan->has.services ? "redis" : "haproxy");
    if (*plan->second) {
        fprintf(out, "install -d -o %s -g %s -m 750 /var/lib/%s-%s\n", name, name, name,
                plan->second);
        fprintf(out, install_config, name, name, plan->second);
    } else if (!plan->has.redis) {
        fputs("install -D -m 600 auth /etc/redis-ha/auth\n", out);
        fprintf(out, install_config, name, name, name);
    }
}

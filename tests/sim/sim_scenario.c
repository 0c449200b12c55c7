// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and prints scenarios. A scenario is a cluster and its faults as text, so it does not depend
 * on how schedules are drawn. scenarios/README.md describes the format.
 */
#include "sim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LENGTH_OF(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define SECONDS_MAX      120

static const char *const persistence_names[] = {"rdb", "aof", "none"};
static const char *const layout_names[LAYOUTS] = {"direct", "ipaddr2", "vrrp"};
static const char *const fence_device_names[] = {"quick", "slow", "failing"};

/* ---- Reading ---- */

/* The NAME=VALUE fields of a line. Reading a field blanks it, so only invalid ones remain. */
struct fields {
    char text[SIM_LINE + 1];
};

/* Returns the value of a field, which ends at a space, or NULL. */
static char *find_value(struct fields *fields, const char *name)
{
    char key[32];
    int length = snprintf(key, sizeof(key), " %s=", name);
    char *found = strstr(fields->text, key);

    return found ? found + length : nullptr;
}

static void blank_field(const char *name, char *value)
{
    memset(value - strlen(name) - 1, ' ', strlen(name) + 1 + strcspn(value, " "));
}

static double take_number(struct fields *fields, const char *name, double fallback, double min,
                          double max)
{
    char *value = find_value(fields, name), *end;

    if (!value)
        return fallback;
    double number = strtod(value, &end);
    bool is_in_range = number >= min && number <= max;
    if (end == value || end != value + strcspn(value, " ") || !is_in_range)
        return fallback;
    blank_field(name, value);
    return number;
}

static int take_int(struct fields *fields, const char *name, int fallback, int min, int max)
{
    return (int)take_number(fields, name, fallback, min, max);
}

static uint64_t take_time(struct fields *fields, const char *name, double fallback)
{
    return (uint64_t)(take_number(fields, name, fallback, 0, SECONDS_MAX) * SECOND);
}

/* Returns the index of the field's value in `names`. The first name is the default. */
static int take_name(struct fields *fields, const char *name, const char *const *names, int count)
{
    char *value = find_value(fields, name);
    int index = value ? sim_find_name(value, strcspn(value, " "), names, count) : -1;

    if (index < 0)
        return 0;
    blank_field(name, value);
    return index;
}

static bool take_flag(struct fields *fields, const char *name)
{
    return take_int(fields, name, 0, 0, 1);
}

static void read_cluster(struct sim *sim, struct fields *fields)
{
    sim->nodes = sim->options.nodes = take_int(fields, "nodes", 3, 1, SIM_NODES);
    sim->options.voters = take_int(fields, "voters", 0, 0, sim->nodes - 1);
    sim->options.proxies = take_int(fields, "proxies", 0, 0, sim->nodes - 1 - sim->options.voters);
    sim->persistence = (enum sim_persistence)take_name(fields, "persistence", persistence_names,
                                                       LENGTH_OF(persistence_names));
    sim->fence_device = (enum sim_fence_device)take_name(fields, "fence_device", fence_device_names,
                                                         LENGTH_OF(fence_device_names));
    sim->token = take_time(fields, "token", 1);
    sim->ring_change = sim->token * 22 / 10;
    sim->node_down_after = take_time(fields, "node_down_after", 0);
    sim->startup_wait = take_time(fields, "startup_wait", 0);
    sim->aof_delay = take_time(fields, "aof_delay", 0);
    sim->score_delay = take_time(fields, "score_delay", 0);
    sim->heal_at = take_time(fields, "heal_at", 0);
    sim->healthy_by = take_time(fields, "healthy_by", 0);
    sim->max_outage = take_time(fields, "max_outage", 0);
    sim->resumes_by = take_time(fields, "resumes_by", 0);
    sim->backlog = (uint32_t)take_int(fields, "backlog", SIM_WRITES, 1, SIM_WRITES);
    sim->fencing = take_flag(fields, "fencing");
    sim->device = take_flag(fields, "quorum_device");
    sim->requires_quorum = take_flag(fields, "requires_quorum");
    sim->demote_without_quorum = take_flag(fields, "demote_without_quorum");
    sim->stale_cib = take_flag(fields, "stale_cib");
    sim->lossless = take_flag(fields, "lossless");
    sim->limit = (enum sim_limit)take_name(fields, "limit", limit_names, LIMITS);
    sim->options.checks_only_proofs |= take_flag(fields, "only_proofs");
    sim->syncs_every_write = take_flag(fields, "fsync");
    sim->udpu = take_flag(fields, "udpu");
    sim->vip.layout = (enum sim_layout)take_name(fields, "layout", layout_names, LAYOUTS);
    sim->vip.uses_gate = take_flag(fields, "synchronous") ||
                         (sim->options.profile != PROFILE_ASYNCHRONOUS && sim_servers(sim) >= 3);
    sim->has_client_network = take_flag(fields, "client_network");
    sim->keeps_servers = take_flag(fields, "keeps_servers");
    sim->keeps_primary = take_flag(fields, "keeps_primary");
    sim->checks_vip = take_flag(fields, "checks_vip");
    sim->sentinel = take_flag(fields, "sentinel");
    sim->impatient_operator = take_flag(fields, "impatient_operator");
    sim_list_nodes(sim, sim_voting(sim));
    sim_reset_nodes(sim);
}

static void read_server(struct sim *sim, struct fields *fields)
{
    int node = take_int(fields, "node", 1, 1, sim_servers(sim)) - 1;
    struct sim_server *server = &sim->node[node].server;

    server->priority = (uint32_t)take_int(fields, "priority", SIM_PRIORITY, 0, 1000);
    server->maxmemory = (uint64_t)take_int(fields, "maxmemory", SIM_MAXMEMORY, 1, 1000);
    server->rejects_aof_until = take_time(fields, "rejects_aof_until", 0);
    sim->node[node].wall_clock_ahead = take_time(fields, "clock_ahead", 0);
    if (take_flag(fields, "no_heartbeats"))
        sim->no_heartbeats |= 1U << node;
    if (take_flag(fields, "external_replica")) {
        sim->external_replica = true;
        sim->external_replica_of = node;
    }
}

static void read_fault(struct sim *sim, enum sim_fault_kind kind, struct fields *fields)
{
    struct sim_fault *fault = &sim->fault[sim->fault_count++];

    fault->kind = kind;
    fault->at = take_time(fields, "at", 0);
    fault->awaits_promotion = take_flag(fields, "on_promotion");
    fault->stays_off = take_flag(fields, "stays_off");
    fault->bans = take_int(fields, "bans", 0, 1, sim_servers(sim));
    fault->length = take_time(fields, "for", 0);
    fault->lag = take_time(fields, "lag", 0);
    fault->node = take_int(fields, "node", 1, 1, sim->nodes) - 1;
    fault->other = take_int(fields, "other", 1, 1, sim->nodes) - 1;
    if (fault->other > fault->node) /* Until the fault begins, it counts only the other nodes. */
        fault->other--;
    fault->mask = (unsigned)take_int(fields, "mask", 0, 0, SLOW_DISK);
}

/* Applies a line of the form "KIND: NAME=VALUE ...". Returns false if it is invalid. */
static bool read_line(struct sim *sim, const char *line)
{
    size_t length = strcspn(line, ":");
    int kind = sim_find_name(line, length, fault_names, FAULT_KINDS);
    struct fields fields;

    if (!line[length])
        return false;
    snprintf(fields.text, sizeof(fields.text), " %s", line + length + 1);
    if (!sim->nodes && strncmp(line, "cluster:", length + 1) == 0)
        read_cluster(sim, &fields);
    else if (sim->nodes && strncmp(line, "server:", length + 1) == 0)
        read_server(sim, &fields);
    else if (sim->nodes && kind >= 0 && sim->fault_count < SIM_FAULTS)
        read_fault(sim, (enum sim_fault_kind)kind, &fields);
    else
        return false;
    return !fields.text[strspn(fields.text, " ")];
}

/* Sets up the cluster and the faults of a scenario that scenario_load() has returned. */
void scenario_apply(struct sim *sim, const struct sim_scenario *scenario)
{
    for (int i = 0; i < scenario->count; i++)
        read_line(sim, scenario->line[i]);
}

/* Reads and validates a file. Prints an error and returns false if that fails. */
bool scenario_load(const char *path, struct sim_scenario *scenario)
{
    static struct sim scratch;
    FILE *file = fopen(path, "r");
    char line[SIM_LINE] = "";
    bool is_valid = true;

    if (!file) {
        perror(path);
        return false;
    }
    while (is_valid && fgets(line, sizeof(line), file)) {
        line[strcspn(line, "#\n")] = '\0';
        if (!line[0])
            continue;
        is_valid = scenario->count < LENGTH_OF(scenario->line) && read_line(&scratch, line);
        if (is_valid)
            memcpy(scenario->line[scenario->count++], line, sizeof(line));
    }
    fclose(file);
    if (!is_valid)
        fprintf(stderr, "%s: invalid line '%s'\n", path, line);
    else if (!scratch.nodes)
        fprintf(stderr, "%s: the line 'cluster:' is missing\n", path);
    return is_valid && scratch.nodes;
}

/* ---- Printing ---- */

/* Prints a field unless it has its default value. */
static void print_field(const char *name, double value, double fallback)
{
    if (value != fallback)
        printf(" %s=%g", name, value);
}

static void print_cluster(const struct sim *sim)
{
    printf("cluster: nodes=%d", sim->nodes);
    print_field("voters", sim->options.voters, 0);
    print_field("proxies", sim->options.proxies, 0);
    printf(" persistence=%s token=%g", persistence_names[sim->persistence],
           (double)sim->token / SECOND);
    print_field("node_down_after", (double)sim->node_down_after / SECOND, 0);
    print_field("startup_wait", (double)sim->startup_wait / SECOND, 0);
    print_field("aof_delay", (double)sim->aof_delay / SECOND, 0);
    print_field("score_delay", (double)sim->score_delay / SECOND, 0);
    print_field("heal_at", (double)sim->heal_at / SECOND, 0);
    print_field("max_outage", (double)sim->max_outage / SECOND, 0);
    print_field("resumes_by", (double)sim->resumes_by / SECOND, 0);
    print_field("backlog", sim->backlog, SIM_WRITES);
    if (sim->fencing)
        printf(" fencing=1 fence_device=%s", fence_device_names[sim->fence_device]);
    print_field("quorum_device", sim->device, 0);
    print_field("requires_quorum", sim->requires_quorum, 0);
    print_field("demote_without_quorum", sim->demote_without_quorum, 0);
    print_field("lossless", sim->lossless, 0);
    if (sim->limit)
        printf(" limit=%s", limit_names[sim->limit]);
    if (sim->vip.layout != LAYOUT_DIRECT)
        printf(" layout=%s", layout_names[sim->vip.layout]);
    print_field("synchronous", sim->vip.uses_gate, 0);
    print_field("client_network", sim->has_client_network, 0);
    print_field("keeps_servers", sim->keeps_servers, 0);
    print_field("keeps_primary", sim->keeps_primary, 0);
    print_field("checks_vip", sim->checks_vip, 0);
    print_field("fsync", sim->syncs_every_write, 0);
    print_field("udpu", sim->udpu, 0);
    print_field("sentinel", sim->sentinel, 0);
    print_field("stale_cib", sim->stale_cib, 0);
    print_field("impatient_operator", sim->impatient_operator, 0);
    putchar('\n');
}

/* Prints a schedule that has run, in the format of a scenario. */
void scenario_print(const struct sim *sim)
{
    print_cluster(sim);
    for (int i = 0; i < sim_servers(sim); i++) {
        printf("server: node=%d priority=%u", i + 1, sim->node[i].server.priority);
        print_field("maxmemory", (double)sim->node[i].server.maxmemory, SIM_MAXMEMORY);
        print_field("clock_ahead", (int)(sim->node[i].wall_clock_ahead / SECOND), 0);
        print_field("no_heartbeats", sim->no_heartbeats >> i & 1, 0);
        print_field("external_replica", sim->external_replica && sim->external_replica_of == i, 0);
        putchar('\n');
    }
    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++) {
        if (f->dropped)
            continue;
        printf("%s: node=%d at=%.3f for=%.3f other=%d mask=%#x", fault_names[f->kind], f->node + 1,
               (double)f->at / SECOND, (double)f->length / SECOND, f->other + 1, f->mask);
        print_field("lag", (double)f->lag / SECOND, 0);
        print_field("stays_off", f->stays_off, 0);
        print_field("bans", f->bans, 0);
        putchar('\n');
    }
}

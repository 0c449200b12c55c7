// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The running processes say what needs a restart, so an interrupted run needs no record. An
 * instance is stopped with the maintenance lock. Unlike the constraint of `crm_resource --restart`,
 * that expires if the command is killed.
 */
#include "agents/cli/verbs/maintenance/updates.h"

#include "lib/ha/routing/vrrp.h"
#include "lib/pacemaker/cib.h"

/* A redis-watch that has just started may miss the first request. */
constexpr int EXAMINE_MS = 10000;
constexpr int SERVICE_MS = 180000;
constexpr int POLL_MS = 250;

/* ---- Finding them ---- */

void updates_clear(struct updates *updates)
{
    gathered_clear(&updates->gathered);
    strlist_clear(&updates->nodes);
    strlist_clear(&updates->resources);
    strlist_clear(&updates->notes);
}

bool updates_include(const struct updates *updates, const char *node, const char *resource)
{
    for (size_t i = 0; i < updates->nodes.count; i++) {
        if (str_eq(updates->nodes.item[i], node) && str_eq(updates->resources.item[i], resource))
            return true;
    }
    return false;
}

void updates_print_notes(const struct updates *updates)
{
    fflush(stdout);
    for (size_t i = 0; i < updates->notes.count; i++)
        fprintf(stderr, "Note: %s\n", updates->notes.item[i]);
}

static void add_note(struct updates *updates, const char *note)
{
    if (!strlist_contains(&updates->notes, note))
        strlist_add(&updates->notes, xstrdup(note));
}

/* Returns the IDs of the cloned resources, other than Redis, that run on the node. */
static struct strlist find_services(const struct gathered *gathered, const char *node)
{
    const struct facts *facts = gathered->facts[0];
    cleanup_strlist struct strlist all = {};
    struct strlist running = {};

    strlist_append(&all, facts->sentinel.id, facts->haproxy.id, nullptr);
    for_each_endpoint (endpoint, facts) {
        if (*endpoint->vrrp.clone)
            strlist_append(&all, endpoint->id, nullptr);
    }
    for (size_t i = 0; i < all.count; i++) {
        bool is_cloned = !str_eq(pacemaker_clone(gathered->cluster, all.item[i]), all.item[i]);

        if (is_cloned && pacemaker_is_active_on(gathered->cluster, all.item[i], node))
            strlist_append(&running, all.item[i], nullptr);
    }
    return running;
}

/* Such a node has no redis-watch that could run its self-check. */
static bool only_votes(const struct facts_node *node)
{
    return !node->has_redis && !node->is_proxy;
}

/* The self-check lists HAProxy before keepalived, which Pacemaker restarts together with it. */
static const char *examine_node(struct updates *updates, const struct facts_node *node)
{
    const struct facts *facts = updates->gathered.facts[0];
    cleanup_strlist struct strlist services = find_services(&updates->gathered, node->name);

    if (!node->runs && !services.count)
        return nullptr;
    if (only_votes(node) && !updates->is_voter) {
        add_note(updates, text_format("%s only votes, and was not examined. Run this there: "
                                      "redis-ha restart --updated --resource %s",
                                      node->name, shell_quoted(facts->resource)));
        return nullptr;
    }
    if (!facts_selfcheck(node)->has_all_programs)
        return text_format("it is not known which programs on %s need a restart, because that node "
                           "has not checked itself. See redis-ha status.",
                           node->name);
    for (struct facts_program program = {}; facts_next_program(facts, node, &program);) {
        if (!program.is_known)
            return text_format("it is not known whether %s on %s needs a restart: %s.",
                               program.name, node->name, program.detail);
        if (!program.is_outdated || updates_include(updates, node->name, program.resource))
            continue;
        if (str_eq(program.clone, program.resource)) {
            add_note(updates, text_format("%s was updated, but is not cloned, so its restart would "
                                          "be an outage. See redis-ha check.",
                                          program.resource));
            continue;
        }
        strlist_append(&updates->nodes, node->name, nullptr);
        strlist_append(&updates->resources, program.resource, nullptr);
    }
    return nullptr;
}

/* The holder of the virtual IP comes last, so that its clients reconnect only once. */
static const char *examine_nodes(struct updates *updates, const char *only)
{
    const struct facts *facts = updates->gathered.facts[0];
    const char *problem = nullptr;

    for (int wants_holder = 0; wants_holder <= 1; wants_holder++) {
        for_each_node (node, facts) {
            bool is_selected = node->online && (!only || str_eq(only, node->name));
            const char *unknown;

            if (!is_selected || facts_has_endpoint(facts, node) != wants_holder)
                continue;
            unknown = examine_node(updates, node);
            if (unknown)
                problem = unknown;
        }
    }
    return problem;
}

const char *updates_find(const char *resource, const char *only, struct updates *updates)
{
    struct deadline deadline = deadline_in(EXAMINE_MS);
    const char *problem;

    do {
        struct facts_node *self;
        struct facts *facts;

        updates_clear(updates);
        gather(resource, CLI_PACEMAKER_MS, CLI_PACEMAKER_MS, &updates->gathered);
        facts = updates->gathered.facts[0];
        if (!updates->gathered.cluster)
            return text_format("%s.", facts_pacemaker_problem(facts));
        if (!*facts->resource)
            return text_format("%s.", cli_no_such_resource());
        self = gather_local_node(facts);
        if (!self)
            return text_format("the name of this node is not known: %s.", tool_failure());
        if (only && !facts_find(facts, only))
            return text_format("%s is not a node of this cluster.", only);
        if (only && !facts_find(facts, only)->online)
            return text_format("%s is offline.", only);
        updates->is_voter = !self->has_redis;
        if (only && !str_eq(only, self->name) &&
            (updates->is_voter || only_votes(facts_find(facts, only))))
            return text_format("run this command on %s itself.", only);
        if (updates->is_voter)
            gather_local_selfcheck(facts, self);
        else
            gather_selfchecks(facts);
        problem = examine_nodes(updates, updates->is_voter ? self->name : only);
    } while (problem && deadline_sleep(deadline, POLL_MS));
    return problem;
}

/* ---- Restarting one instance ---- */

struct instance {
    struct maintenance_lock *lock;
    const struct facts *facts;
    const char *node, *resource;
    /*
     * This resource and those that work on the node, since Pacemaker may stop them along with it.
     */
    struct strlist affected;
};

static bool works_on(const struct cluster_status *cluster, const char *resource, const char *node)
{
    static const char *const healthy[] = {"ok", "up", VRRP_HOLDER, VRRP_BACKUP};
    const char *status = pacemaker_settled_status(cluster, resource, node);

    for (size_t i = 0; i < ARRAY_SIZE(healthy); i++) {
        if (str_eq(status, healthy[i]))
            return true;
    }
    return false;
}

static bool is_dispensable(const struct instance *instance, const struct cluster_status *cluster)
{
    for (size_t i = 0; i < instance->affected.count; i++) {
        const char *resource = instance->affected.item[i];
        bool is_needed = works_on(cluster, resource, instance->node);

        for_each_node (node, instance->facts) {
            if (!str_eq(node->name, instance->node) && works_on(cluster, resource, node->name))
                is_needed = false;
        }
        if (is_needed)
            return false;
    }
    return cli_wait_writable(instance->facts->resource, 0);
}

static bool works_again(const struct instance *instance, const struct cluster_status *cluster)
{
    for (size_t i = 0; i < instance->affected.count; i++) {
        if (!works_on(cluster, instance->affected.item[i], instance->node))
            return false;
    }
    return true;
}

static bool wait_until(const struct instance *instance,
                       bool (*condition)(const struct instance *, const struct cluster_status *))
{
    struct deadline deadline = deadline_in(SERVICE_MS);

    while (lock_keep_alive(instance->lock)) {
        cleanup_cluster_status struct cluster_status *cluster = nullptr;

        if (!cluster_status_query(deadline_in(CLI_PACEMAKER_MS), &cluster) &&
            condition(instance, cluster))
            return true;
        if (!deadline_sleep(deadline, POLL_MS))
            break;
    }
    return false;
}

static const char *stop_and_start(const struct instance *instance, const char *clone, bool *changed)
{
    const char *node = instance->node, *resource = instance->resource;
    struct maintenance_lock *lock = instance->lock;
    int64_t begun_ms = clock_ms();

    if (!wait_until(instance, is_dispensable))
        return text_format("%s was not stopped on %s, because clients cannot write or no other "
                           "node can take over.",
                           resource, node);
    *changed = true;
    lock->service = (struct lock_service){resource, clone};
    if (!lock_stop_servers(lock, LOCK_BAN_NODE, node))
        return text_format("%s.", unless_tool_failed(text_format("Pacemaker did not stop %s on %s",
                                                                 resource, node)));
    lock->service = (struct lock_service){};
    if (!lock_ban(lock, LOCK_BAN_NODE, nullptr) || !wait_until(instance, works_again))
        return text_format("%s does not work on %s after its restart.", resource, node);
    printf("%s: %s restarted after an update (%s)\n", node, resource,
           format_duration((uint64_t)(clock_ms() - begun_ms)));
    fflush(stdout);
    return nullptr;
}

static const char *restart_instance(struct maintenance_lock *lock, const struct gathered *gathered,
                                    const char *node, const char *resource, bool *changed)
{
    cleanup_strlist struct strlist services = find_services(gathered, node);
    struct instance instance = {lock, gathered->facts[0], node, resource, {}};
    const char *problem;

    if (pacemaker_is_unmanaged_on(gathered->cluster, resource, node))
        return text_format("%s on %s was updated, but Pacemaker does not manage it now.", resource,
                           node);
    strlist_append(&instance.affected, resource, nullptr);
    for (size_t i = 0; i < services.count; i++) {
        if (works_on(gathered->cluster, services.item[i], node))
            strlist_append(&instance.affected, services.item[i], nullptr);
    }
    problem = stop_and_start(&instance, pacemaker_clone(gathered->cluster, resource), changed);
    strlist_clear(&instance.affected);
    return problem;
}

const char *updates_restart_services(struct maintenance_lock *lock, const char *only,
                                     bool is_forced, struct updates *updates, bool *changed)
{
    const char *redis = lock->report.resource, *node = nullptr, *resource = nullptr;

    for (;;) {
        const char *problem = updates_find(redis, only, updates);
        size_t next = 0;

        if (!lock_keep_alive(lock))
            return "the command was interrupted.";
        if (problem && !is_forced)
            return problem;
        if (problem)
            add_note(updates, problem);
        if (node && updates_include(updates, node, resource))
            return text_format("%s on %s still runs a replaced file after its restart.", resource,
                               node);
        while (next < updates->nodes.count && str_eq(updates->resources.item[next], redis))
            next++;
        if (next == updates->nodes.count)
            break;
        node = text_format("%s", updates->nodes.item[next]);
        resource = text_format("%s", updates->resources.item[next]);
        problem = restart_instance(lock, &updates->gathered, node, resource, changed);
        if (problem)
            return problem;
    }
    updates_print_notes(updates);
    return nullptr;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A worker thread reads the CIB over a persistent connection, edits a copy of it to describe the
 * situation in question, and passes that copy to crm_simulate.
 */
#include "lib/pacemaker/scheduler.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include "lib/pacemaker/transition.h"
#include <inttypes.h>
#include <string.h>

constexpr int POLL_MS = 1000; /* The CIB is quiet if two consecutive polls find the same version. */
constexpr int SIMULATE_MS = 10000;
/*
 * After a simulation, polling pauses for this multiple of its duration. That limits the load from a
 * large CIB that changes often.
 */
constexpr int BACKOFF_FACTOR = 5;
constexpr int VERSION_SIZE = 64;

#define SCHEDULER_UNAVAILABLE "Pacemaker's scheduler could not be queried"

struct scheduler {
    struct scheduler_query query;
    struct scheduler_events events;
    void *data;
    struct worker *worker;
    struct loop_timer *poll_timer;
    enum scheduler_topic prepared_topic;
    bool promotion_pending, failure_pending;
    uint64_t number; /* The number of the last promotion query. */
    struct scheduler_absent_nodes absent;

    /* The remaining fields belong to the thread while a job runs. */
    struct {
        enum scheduler_topic topic;
        bool is_query;              /* A caller is waiting for the result. */
        bool is_urgent;             /* It does not wait for the CIB to be quiet. */
        char version[VERSION_SIZE]; /* CIB version, or "" if it could not be read. */
        int64_t duration_ms; /* Computation time, or 0 if the cached result was still valid. */
    } job;
    struct {
        char version[VERSION_SIZE]; /* The CIB version for which the result is valid. */
        char *input;                /* Input of the last successful simulation, or NULL. */
        struct scheduler_absent_nodes absent; /* The nodes that the result treats as lost. */
        char *obstacle;                       /* NULL if early promotion is allowed */
        bool is_barred;
    } promotion;
    struct {
        char version[VERSION_SIZE];
        char *input;       /* The configuration behind rules.monitors, or NULL. */
        char *constraints; /* The constraints behind rules.role_is_urgent, or NULL. */
        struct failure_rules rules;
    } failure;
};

/* ---- Functions that run on the worker thread ---- */

/* Formats the version of a CIB, or "" if `root` is NULL. */
static void get_version(xmlNode *root, char version[VERSION_SIZE])
{
    static const char *const names[] = {"admin_epoch", "epoch", "num_updates"};
    size_t length = 0;

    version[0] = '\0';
    for (size_t i = 0; root && i < ARRAY_SIZE(names) && length < VERSION_SIZE; i++) {
        const char *value = element_get(root, names[i]);

        length +=
            (size_t)snprintf(version + length, VERSION_SIZE - length, "%s.", value ? value : "");
    }
}

/*
 * Sets the promotion scores to their values after a failover to this node. Returns false if the
 * local instance has no score.
 */
static bool move_scores(const struct scheduler *scheduler, xmlDoc *document)
{
    cleanup_free char *promoted = xasprintf(
        "//node_state/transient_attributes/*/nvpair[@name='master-%s'][@value='%s' or @value='%s']",
        scheduler->query.resource, scheduler->query.best_score, scheduler->query.step_down_score);
    cleanup_free char *own = xasprintf("//node_state[@uname='%s']//nvpair[@name='master-%s']",
                                       scheduler->query.node, scheduler->query.resource);

    xml_find(document, promoted, xml_set_value, "-INFINITY");
    return xml_find(document, own, xml_set_value, (void *)scheduler->query.best_score) > 0;
}

/* Records the loss of a node as the DC would. This is a visitor for xml_find(). */
static void mark_as_lost(xmlNode *node_state, void *data)
{
    element_set(node_state, "in_ccm", "false");
    element_set(node_state, "crmd", "offline");
    element_set(node_state, "join", "down");
}

static void mark_absent_nodes(const struct scheduler_absent_nodes *absent, xmlDoc *document)
{
    for (size_t i = 0; i < ARRAY_SIZE(absent->id) && absent->id[i]; i++) {
        cleanup_free char *path = xasprintf("//node_state[@id='%" PRIu32 "']", absent->id[i]);

        xml_find(document, path, mark_as_lost, nullptr);
    }
}

/*
 * Returns the CIB as it will be after the primary has failed, or NULL if the local instance has no
 * score. num_updates is zeroed, so that the cached result stays valid when the real scores change
 * to these values during a failover. The caller frees the result.
 */
static char *build_failover_cib(const struct scheduler *scheduler, xmlDoc *document)
{
    if (!move_scores(scheduler, document))
        return nullptr;
    mark_absent_nodes(&scheduler->promotion.absent, document);
    element_set(xmlDocGetRootElement(document), "num_updates", "0");
    return xml_format(document, "/*");
}

/* Returns the parts of the configuration that can set on-fail. The caller frees the text. */
static char *operation_settings(xmlDoc *cib)
{
    return xml_format(cib, "/cib/configuration/resources | /cib/configuration/op_defaults");
}

/*
 * Stores the monitors of the Promoted role. A graph without a Promoted monitor proves nothing about
 * on-fail, so it is not cached.
 */
static void cache_monitors(struct scheduler *scheduler, const struct promoted_monitors *monitors,
                           const char *settings)
{
    scheduler->failure.rules.monitors = *monitors;
    free(scheduler->failure.input);
    scheduler->failure.input = monitors->on_fail == ON_FAIL_UNKNOWN ? nullptr : xstrdup(settings);
}

static bool is_barred(const struct scheduler *scheduler, const struct cluster_status *plan)
{
    const char *id = scheduler->query.resource, *node = scheduler->query.node;

    return !cluster_status_has(plan, SIMULATED_PROMOTED, id, id) &&
           cluster_status_has(plan,
                              SIMULATED "[@role='Unpromoted' or @role='Slave']"
                                        "[@managed='true' and @blocked='false']/node[@name='%s']",
                              id, id, node);
}

/* Returns why the local instance must wait for Pacemaker, or NULL. The caller frees the text. */
static char *find_obstacle(struct scheduler *scheduler, xmlDoc *cib,
                           const struct cluster_status *plan, xmlDoc *graph)
{
    const char *id = scheduler->query.resource, *node = scheduler->query.node;
    struct promoted_monitors monitors = transition_promoted_monitors(graph, id);
    cleanup_free char *settings = operation_settings(cib);
    char *obstacle;

    if (!cluster_status_has(plan, SIMULATED_PROMOTED "/node[@name='%s']", id, id, node))
        return xstrdup("Pacemaker would not promote this server");
    obstacle = transition_promotion_obstacle(graph, id, node);
    if (obstacle)
        return obstacle;
    /*
     * A graph that has the promotion also starts all Promoted monitors. Keeping them saves a
     * simulation once the local instance is the primary.
     */
    cache_monitors(scheduler, &monitors, settings);
    if (monitors.any_other)
        return xstrdup("on-fail of a Promoted monitor is neither demote nor restart");
    if (xml_find(cib, "//date_expression", nullptr, nullptr))
        return xstrdup("the configuration has a time-based rule");
    return nullptr;
}

static void update_promotion(struct scheduler *scheduler, xmlDoc *cib)
{
    cleanup_free char *input = build_failover_cib(scheduler, cib);
    cleanup_cluster_status struct cluster_status *plan = nullptr;
    xmlDoc *graph = nullptr;

    if (input && str_eq(input, scheduler->promotion.input))
        return;
    free(steal_pointer(&scheduler->promotion.input));
    free(scheduler->promotion.obstacle);
    scheduler->promotion.is_barred = false;
    if (!input ||
        simulate(scheduler->query.directory, input, deadline_in(SIMULATE_MS), &plan, &graph)) {
        scheduler->promotion.obstacle = xstrdup(SCHEDULER_UNAVAILABLE);
        return;
    }
    scheduler->promotion.obstacle = find_obstacle(scheduler, cib, plan, graph);
    scheduler->promotion.is_barred = is_barred(scheduler, plan);
    scheduler->promotion.input = steal_pointer(&input);
    xmlFreeDoc(graph);
}

/*
 * Simulates the move of the role to any other instance that may be promoted. Returns true unless
 * the move succeeds and involves no other resource. A wrong result costs time but not safety.
 */
static bool is_role_urgent(const struct scheduler *scheduler, xmlDoc *cib)
{
    const struct scheduler_query *query = &scheduler->query;
    cleanup_free char *own = xasprintf("//node_state[@uname='%s']//nvpair[@name='master-%s']",
                                       query->node, query->resource);
    cleanup_free char *others =
        xasprintf("//node_state/transient_attributes/*/nvpair"
                  "[@name='master-%s'][@value!='-INFINITY'][@value!='-1000000']",
                  query->resource);
    cleanup_free char *input = nullptr;
    cleanup_cluster_status struct cluster_status *plan = nullptr;
    xmlDoc *copy, *graph = nullptr;
    bool is_urgent;

    /* Such a rule prevents early promotion. */
    if (xml_find(cib, "//date_expression", nullptr, nullptr))
        return true;
    copy = xmlCopyDoc(cib, 1);
    xml_find(copy, others, xml_set_value, (void *)query->best_score);
    xml_find(copy, own, xml_set_value, "-INFINITY");
    input = xml_format(copy, "/*");
    xmlFreeDoc(copy);
    if (simulate(query->directory, input, deadline_in(SIMULATE_MS), &plan, &graph))
        return true;
    is_urgent = !transition_only_moves_role(graph, query->resource);
    xmlFreeDoc(graph);
    return is_urgent;
}

/*
 * Recomputes role_is_urgent. After a failure the prepared result is used, unless the constraints
 * have changed since.
 */
static void update_urgency(struct scheduler *scheduler, xmlDoc *cib)
{
    cleanup_free char *constraints = xml_format(cib, "/cib/configuration/constraints");

    if (scheduler->job.is_query && str_eq(constraints, scheduler->failure.constraints))
        return;
    scheduler->failure.rules.role_is_urgent = is_role_urgent(scheduler, cib);
    free(scheduler->failure.constraints);
    scheduler->failure.constraints = steal_pointer(&constraints);
}

static void remove_node(xmlNode *node, void *data)
{
    xmlUnlinkNode(node);
    xmlFreeNode(node);
}

/*
 * Determines how Pacemaker would handle a failure of the primary. Pacemaker resolves on-fail for
 * each monitor that it starts. To see the result, the history of the running monitors is removed,
 * and any setting that would keep them from being started is reversed. Removing such a setting
 * would break the references to it.
 */
static void update_failure(struct scheduler *scheduler, xmlDoc *cib)
{
    const char *id = scheduler->query.resource;
    cleanup_free char *settings = operation_settings(cib);
    cleanup_free char *removed =
        xasprintf("//lrm_resource[@id='%s']/lrm_rsc_op[@interval!='0']", id);
    cleanup_free char *input = nullptr;
    cleanup_cluster_status struct cluster_status *plan = nullptr;
    struct promoted_monitors monitors;
    xmlDoc *graph = nullptr;

    update_urgency(scheduler, cib);
    if (str_eq(settings, scheduler->failure.input))
        return;
    xml_find(cib, removed, remove_node, nullptr);
    xml_find(cib, "//nvpair[@name='maintenance-mode' or @name='maintenance']", xml_set_value,
             "false");
    xml_find(cib, "//nvpair[@name='is-managed']", xml_set_value, "true");
    input = xml_format(cib, "/*");
    if (simulate(scheduler->query.directory, input, deadline_in(SIMULATE_MS), &plan, &graph))
        return;
    monitors = transition_promoted_monitors(graph, id);
    cache_monitors(scheduler, &monitors, settings);
    xmlFreeDoc(graph);
}

static int job_run(void *data)
{
    struct scheduler *scheduler = data;
    bool is_promotion = scheduler->job.topic == SCHEDULER_PROMOTION;
    char *cached_version = is_promotion ? scheduler->promotion.version : scheduler->failure.version;
    char *version = scheduler->job.version;
    cleanup_free char *previous = xstrdup(version);
    xmlNode *root = cib_connection_read(nullptr, false);
    int64_t start_ms;

    scheduler->job.duration_ms = 0;
    get_version(root, version);
    xmlFreeDoc(root ? root->doc : nullptr);
    if (str_eq(version, cached_version))
        return 0;
    if (!scheduler->job.is_urgent && !str_eq(version, previous))
        return 0; /* The CIB is not quiet yet. */
    root = cib_connection_read(nullptr, true);
    get_version(root, version);
    if (!root)
        return 0;
    start_ms = clock_ms();
    if (is_promotion)
        update_promotion(scheduler, root->doc);
    else
        update_failure(scheduler, root->doc);
    scheduler->job.duration_ms = clock_ms() - start_ms + 1;
    memcpy(cached_version, version, VERSION_SIZE);
    xmlFreeDoc(root->doc);
    return 0;
}

/* ---- Functions that run on the event loop ---- */

static void start_next_job(struct scheduler *scheduler, enum scheduler_topic idle_topic);

/* Returns true if the nodes in the ring have changed since the promotion result was computed. */
static bool absent_nodes_have_changed(const struct scheduler *scheduler)
{
    return memcmp(&scheduler->absent, &scheduler->promotion.absent, sizeof(scheduler->absent)) != 0;
}

static void report_promotion(struct scheduler *scheduler, int rc)
{
    const char *version = scheduler->job.version;
    bool is_valid = !rc && *version && str_eq(version, scheduler->promotion.version);
    /* The callback may start a job, which frees the original. */
    cleanup_free char *obstacle =
        xstrdup(is_valid ? scheduler->promotion.obstacle : SCHEDULER_UNAVAILABLE);

    scheduler->promotion_pending = false;
    scheduler->events.promotion(scheduler->data, scheduler->number, obstacle);
}

static void report_prepared(struct scheduler *scheduler)
{
    /* The callback may start a job, which frees the original. */
    cleanup_free char *obstacle = xstrdup(scheduler->promotion.obstacle);

    scheduler->events.prepared(scheduler->data, scheduler->promotion.is_barred, obstacle);
}

static void report_failure(struct scheduler *scheduler)
{
    struct failure_rules rules = scheduler->failure.rules;

    scheduler->failure_pending = false;
    scheduler->events.failure(scheduler->data, &rules);
}

static void job_done(void *data, int rc)
{
    struct scheduler *scheduler = data;
    bool is_promotion = scheduler->job.topic == SCHEDULER_PROMOTION;
    int64_t duration_ms = scheduler->job.duration_ms;

    if (duration_ms && loop_timer_is_running(scheduler->poll_timer))
        loop_timer_start(scheduler->poll_timer, POLL_MS + BACKOFF_FACTOR * duration_ms);
    if (is_promotion && absent_nodes_have_changed(scheduler)) {
        /* The result is for another ring. A pending query is run again. */
        start_next_job(scheduler, SCHEDULER_NOTHING);
        return;
    }
    if (scheduler->job.is_query && is_promotion)
        report_promotion(scheduler, rc);
    else if (scheduler->job.is_query)
        report_failure(scheduler);
    else if (is_promotion && duration_ms && !scheduler->promotion_pending)
        report_prepared(scheduler);
    start_next_job(scheduler, SCHEDULER_NOTHING);
}

/* Returns true if a node has just been lost, so that a promotion query is likely to follow. */
static bool expects_promotion_query(const struct scheduler *scheduler)
{
    if (scheduler->prepared_topic != SCHEDULER_PROMOTION)
        return false;
    return scheduler->absent.id[0] && absent_nodes_have_changed(scheduler);
}

/*
 * Starts a job for a pending query if there is one, and otherwise prepares the result for
 * `idle_topic`.
 */
static void start_next_job(struct scheduler *scheduler, enum scheduler_topic idle_topic)
{
    bool expects_query = expects_promotion_query(scheduler);
    enum scheduler_topic topic = expects_query ? SCHEDULER_PROMOTION : idle_topic;

    if (scheduler->promotion_pending)
        topic = SCHEDULER_PROMOTION;
    else if (scheduler->failure_pending)
        topic = SCHEDULER_FAILURE;
    if (topic == SCHEDULER_NOTHING || worker_busy(scheduler->worker))
        return;
    if (absent_nodes_have_changed(scheduler)) {
        scheduler->promotion.absent = scheduler->absent;
        scheduler->promotion.version[0] = '\0';
    }
    scheduler->job.topic = topic;
    scheduler->job.is_query = scheduler->promotion_pending || scheduler->failure_pending;
    scheduler->job.is_urgent = scheduler->job.is_query || expects_query;
    (void)worker_start(scheduler->worker, job_run, job_done);
}

static void on_poll_timer(void *data)
{
    struct scheduler *scheduler = data;

    start_next_job(scheduler, scheduler->prepared_topic);
    loop_timer_start(scheduler->poll_timer, POLL_MS);
}

void scheduler_prepare(struct scheduler *scheduler, enum scheduler_topic topic)
{
    scheduler->prepared_topic = topic;
    if (topic == SCHEDULER_NOTHING)
        loop_timer_stop(scheduler->poll_timer);
    else if (!loop_timer_is_running(scheduler->poll_timer))
        loop_timer_start(scheduler->poll_timer, POLL_MS);
}

void scheduler_set_absent_nodes(struct scheduler *scheduler,
                                const struct scheduler_absent_nodes *absent)
{
    scheduler->absent = *absent;
    if (expects_promotion_query(scheduler))
        start_next_job(scheduler, SCHEDULER_NOTHING);
}

void scheduler_query_promotion(struct scheduler *scheduler, uint64_t number)
{
    scheduler->promotion_pending = true;
    scheduler->number = number;
    start_next_job(scheduler, SCHEDULER_NOTHING);
}

void scheduler_query_failure(struct scheduler *scheduler)
{
    scheduler->failure_pending = true;
    start_next_job(scheduler, SCHEDULER_NOTHING);
}

struct scheduler *scheduler_open(struct loop *loop, const struct scheduler_query *query,
                                 const struct scheduler_events *events, void *data)
{
    struct scheduler *scheduler = xcalloc(1, sizeof(*scheduler));

    pacemaker_prepare();
    scheduler->query = *query;
    scheduler->events = *events;
    scheduler->data = data;
    scheduler->poll_timer = loop_timer_new(loop, on_poll_timer, scheduler);
    scheduler->worker = worker_new(loop, scheduler);
    return scheduler;
}

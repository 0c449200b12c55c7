// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Would Pacemaker promote this node's server if the primary were lost? The CIB comes over a lasting
 * connection, which a thread uses. crm_simulate gets a copy of it with the scores of the moment
 * after the loss, and shows who has the role in the end.
 */
#include "lib/pacemaker/scheduler.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/util.h"
#include "lib/pacemaker/private.h"
#include <crm/cib.h>
#include <string.h>

#define LOOK_MS      1000 /* between two looks at the version; quiet is what two have found alike */
#define SIMULATE_MS  10000
#define REST         5 /* times as long as it took: a large CIB that changes often is never quiet */
#define VERSION_SIZE 64

struct scheduler {
    struct scheduler_question question;
    struct worker *worker;
    struct loop_timer *look;
    bool is_asked;
    uint64_t number;
    scheduler_fn answer;
    void *data;

    /* The thread's during a job. */
    cib_t *cib;                 /* NULL: not connected */
    bool is_question;           /* this job answers one */
    char version[VERSION_SIZE]; /* by the last job; "": not known */
    char planned[VERSION_SIZE]; /* for which these two hold: */
    bool promotes, bars;
    char *simulated; /* what the scheduler was asked last; NULL: nothing */
    int64_t took_ms; /* for that, by this job; 0: it was not asked */
};

/* --- on the thread --- */

static void disconnect(struct scheduler *scheduler)
{
    cib_t *cib = steal_pointer(&scheduler->cib);

    if (!cib)
        return;
    cib->cmds->signoff(cib);
    cib_delete(cib);
}

/* The CIB, or with `options` cib_no_children its head alone. NULL: it cannot be had. The caller
 * frees its document. */
static xmlNode *read_cib(struct scheduler *scheduler, int options)
{
    bool is_new = !scheduler->cib;
    cib_t *cib = is_new ? cib_new() : scheduler->cib;
    xmlNode *root = NULL;

    scheduler->cib = cib;
    if (cib && (!is_new || cib->cmds->signon(cib, PACEMAKER_CLIENT, cib_query) == pcmk_ok))
        (void)cib->cmds->query(cib, NULL, &root, cib_sync_call | options);
    if (!root)
        disconnect(scheduler);
    return root;
}

/* "" without a CIB. */
static void get_version(xmlNode *root, char version[VERSION_SIZE])
{
    static const char *const names[] = {"admin_epoch", "epoch", "num_updates"};
    size_t length = 0;

    version[0] = '\0';
    for (size_t i = 0; root && i < ARRAY_SIZE(names) && length < VERSION_SIZE; i++) {
        xmlChar *value = xmlGetProp(root, (const xmlChar *)names[i]);

        length += (size_t)snprintf(version + length, VERSION_SIZE - length, "%s.",
                                   value ? (const char *)value : "");
        xmlFree(value);
    }
}

/* The scores as they will be. false: this node's instance has none. */
static bool move_scores(const struct scheduler *scheduler, xmlDoc *document)
{
    cleanup_free char *promoted =
        xasprintf("//node_state//nvpair[@name='master-%s'][@value='%s' or @value='%s']",
                  scheduler->question.resource, scheduler->question.best_score,
                  scheduler->question.yielding_score);
    cleanup_free char *own = xasprintf("//node_state[@uname='%s']//nvpair[@name='master-%s']",
                                       scheduler->question.node, scheduler->question.resource);

    xml_find(document, promoted, xml_set_value, "-INFINITY");
    return xml_find(document, own, xml_set_value, (void *)scheduler->question.best_score) > 0;
}

/* Who has the role when all that the scheduler wants is done. The role does not come early where a
 * node has to be fenced first, which may fail. */
static void read_plan(struct scheduler *scheduler, const struct monitor *plan)
{
    const char *id = scheduler->question.resource, *node = scheduler->question.node;

    scheduler->promotes = monitor_has(plan, SIMULATED_PROMOTED "/node[@name='%s']", id, id, node) &&
                          !monitor_has(plan, "//transition/fencing_action");
    scheduler->bars =
        !monitor_has(plan, SIMULATED_PROMOTED, id, id) &&
        monitor_has(plan,
                    SIMULATED "[@role='Unpromoted' or @role='Slave']"
                              "[@managed='true' and @blocked='false']/node[@name='%s']",
                    id, id, node);
}

/* The CIB as it will be after the loss. The number of its updates is left out: in those very
 * milliseconds the scores change, to what they are here. NULL: this node's instance has no score.
 * Caller frees. */
static char *write_question(const struct scheduler *scheduler, xmlDoc *document)
{
    if (!move_scores(scheduler, document))
        return NULL;
    xmlSetProp(xmlDocGetRootElement(document), (const xmlChar *)"num_updates",
               (const xmlChar *)"0");
    return simulate_text(document);
}

static void ask_scheduler(struct scheduler *scheduler, xmlDoc *document)
{
    cleanup_free char *question = write_question(scheduler, document);
    cleanup_monitor struct monitor *plan = NULL;

    if (question && str_eq(question, scheduler->simulated))
        return;
    free(steal_pointer(&scheduler->simulated));
    scheduler->promotes = scheduler->bars = false;
    if (!question)
        return;
    if (simulate(scheduler->question.folder, question, deadline_in(SIMULATE_MS), &plan) == 0) {
        read_plan(scheduler, plan);
        scheduler->simulated = steal_pointer(&question);
    }
    /* What holds now may not hold when it matters, though the CIB is the same. */
    if (xml_find(document, "//date_expression", NULL, NULL))
        scheduler->promotes = false;
}

static int job_run(void *data)
{
    struct scheduler *scheduler = data;
    cleanup_free char *seen = xstrdup(scheduler->version);
    xmlNode *root = read_cib(scheduler, cib_no_children);

    scheduler->took_ms = 0;
    get_version(root, scheduler->version);
    xmlFreeDoc(root ? root->doc : NULL);
    if (str_eq(scheduler->version, scheduler->planned) ||
        !(scheduler->is_question || str_eq(scheduler->version, seen)))
        return 0;
    root = read_cib(scheduler, 0);
    get_version(root, scheduler->version);
    if (!root)
        return 0;
    scheduler->took_ms = -clock_ms();
    ask_scheduler(scheduler, root->doc);
    scheduler->took_ms += clock_ms() + 1;
    memcpy(scheduler->planned, scheduler->version, VERSION_SIZE);
    xmlFreeDoc(root->doc);
    return 0;
}

/* --- on the loop --- */

static void start_job(struct scheduler *scheduler, bool is_question);

static void job_done(void *data, int rc)
{
    struct scheduler *scheduler = data;
    bool holds = !rc && *scheduler->version && str_eq(scheduler->version, scheduler->planned);

    if (scheduler->took_ms && loop_timer_runs(scheduler->look))
        loop_timer_start(scheduler->look, LOOK_MS + REST * scheduler->took_ms);
    if (scheduler->is_question && scheduler->is_asked) {
        scheduler->is_asked = false;
        scheduler->answer(scheduler->data, scheduler->number, holds && scheduler->promotes, false);
    } else if (scheduler->is_asked) {
        start_job(scheduler, true);
    } else if (scheduler->took_ms) {
        scheduler->answer(scheduler->data, 0, false, scheduler->bars);
    }
}

static void start_job(struct scheduler *scheduler, bool is_question)
{
    if (worker_busy(scheduler->worker))
        return; /* job_done begins what is due */
    scheduler->is_question = is_question;
    (void)worker_start(scheduler->worker, job_run, job_done);
}

static void look(void *data)
{
    struct scheduler *scheduler = data;

    start_job(scheduler, false);
    loop_timer_start(scheduler->look, LOOK_MS);
}

void scheduler_prepare(struct scheduler *scheduler, bool wanted)
{
    if (wanted == loop_timer_runs(scheduler->look))
        return;
    if (wanted)
        loop_timer_start(scheduler->look, LOOK_MS);
    else
        loop_timer_stop(scheduler->look);
}

void scheduler_ask(struct scheduler *scheduler, uint64_t number)
{
    scheduler->is_asked = true;
    scheduler->number = number;
    start_job(scheduler, true);
}

struct scheduler *scheduler_open(struct loop *loop, const struct scheduler_question *question,
                                 scheduler_fn answer, void *data)
{
    struct scheduler *scheduler = xcalloc(1, sizeof(*scheduler));

    pacemaker_prepare();
    scheduler->question = *question;
    scheduler->answer = answer;
    scheduler->data = data;
    scheduler->look = loop_timer_new(loop, look, scheduler);
    scheduler->worker = worker_new(loop, scheduler);
    return scheduler;
}

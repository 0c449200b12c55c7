// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Has Pacemaker stop and start servers for `restart` and `restore`, and waits until each is off,
 * back, and follows again. cibadmin makes or changes the constraint for that in one step. The
 * maker's node stands in the id of the date, since Pacemaker's schema has no place for a remark.
 */
#include "cli/verbs/maintenance_lock.h"

#include "cli/save_fit.h"
#include "config.h"
#include "lib/process/run.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#define LOOK_MS      50
#define PACEMAKER_MS 10000
#define STOP_MS      (10 * 60 * 1000) /* This is allowed on top of the stop timeout. */
#define BACK_MS      20000            /* without a sign of life */
#define SYNC_MS      (60 * 60 * 1000) /* with one: it loads its data, and copies what it lacks */
#define LASTS_S      60
#define RENEW_MS     20000
#define ANOTHER      "somebody else restarts Redis now."
#define EXISTS       108 /* cibadmin's exit code: an element of that id is there */

static volatile sig_atomic_t is_interrupted;

static void interrupt(int signal)
{
    is_interrupted = true;
}

/* ---- the constraint ---- */

int run_pacemaker_tool(const char *const *argv)
{
    cleanup_run struct run_result result = {0};
    int rc = run_program(argv, deadline_in(PACEMAKER_MS), &result);

    return rc ? rc : result.exit_code;
}

static int change(const char *action, const char *where, const char *what, const char *xml)
{
    return run_pacemaker_tool((const char *const[]){"cibadmin", action, where, what,
                                                    xml ? "--xml-text" : NULL, xml, NULL});
}

/* No node is called "-". */
static const char *write_constraint(const struct maintenance_lock *hold)
{
    const char *id = hold->report.resource;
    const char *role = hold->bans_promotion_only ? " role=\"Promoted\"" : "";
    const char *expression =
        hold->expression_id ? hold->expression_id : text_format("%s-restart-node", id);

    return text_format("<rsc_location id=\"%s-restart\" rsc=\"%s\">"
                       "<rule id=\"%s-restart-rule\" score=\"-INFINITY\" boolean-op=\"and\"%s>"
                       "<expression id=\"%s\" attribute=\"#uname\" operation=\"%s\" value=\"%s\"/>"
                       "<date_expression id=\"" LOCK_OWNER_ID "%s\" operation=\"lt\" end=\"%s\"/>"
                       "</rule></rsc_location>",
                       id, hold->clone, id, role, expression, hold->on_others ? "ne" : "eq",
                       hold->node ? hold->node : "-", id, hold->report.node,
                       format_utc((uint64_t)time(NULL) + LASTS_S));
}

/* That of this node, or any for which `more` is true. */
static const char *write_path(const struct maintenance_lock *hold, const char *more)
{
    const char *id = hold->report.resource;

    return text_format("//rsc_location[@id='%s-restart']"
                       "[.//date_expression[@id='" LOCK_OWNER_ID "%s'%s]]",
                       id, id, hold->report.node, more);
}

/* What a process that is dead has left on this node goes, and all whose time is over. The lock
 * lasts as long as this process. As change(). */
static int take_hold(struct maintenance_lock *hold)
{
    const char *lock = text_format(RHA_STATE_DIR "/redis/%s/restart.lock", hold->report.resource);
    const char *over = text_format(" or translate(@end, '-:TZ', '') < translate('%s', '-:TZ', '')",
                                   format_utc((uint64_t)time(NULL)));
    int fd = open(lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600), rc;

    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? EXISTS : -errno;
    rc = change("--delete", "--xpath", write_path(hold, over), NULL);
    rc = rc ? rc : change("--create", "--scope", "constraints", write_constraint(hold));
    if (!rc)
        hold->renewed_ms = clock_ms();
    return rc;
}

bool lock_ban(struct maintenance_lock *hold, bool on_others, const char *node)
{
    bool done;

    hold->on_others = on_others;
    hold->node = node;
    done = change("--replace", "--xpath", write_path(hold, ""), write_constraint(hold)) == 0;
    if (done)
        hold->renewed_ms = clock_ms();
    return done;
}

bool lock_keep_alive(struct maintenance_lock *hold)
{
    if (hold->renewed_ms && clock_ms() - hold->renewed_ms > RENEW_MS)
        (void)lock_ban(hold, hold->on_others, hold->node); /* else it is tried again */
    return !is_interrupted || hold->ignores_signals;
}

bool lock_keep_alive_callback(void *hold)
{
    return lock_keep_alive(hold);
}

/* ---- the servers ---- */

/* Where it is not to run. */
static bool any_runs(const struct maintenance_lock *hold)
{
    const char *id = hold->report.resource;
    cleanup_cluster_status struct cluster_status *monitor = NULL;

    return cluster_status_query(deadline_in(PACEMAKER_MS), &monitor) ||
           cluster_status_has(
               monitor,
               "/all/pacemaker-result/resources//resource[@id='%s' or starts-with(@id, "
               "'%s:')][@active='true']/node[@name%s'%s']",
               id, id, hold->on_others ? "!=" : "=", hold->node ? hold->node : "-");
}

/* A large dataset may have a stop timeout of any length. */
static struct deadline stop_deadline(const struct maintenance_lock *hold)
{
    cleanup_cluster_status struct cluster_status *monitor = NULL;

    if (cluster_status_query(deadline_in(PACEMAKER_MS), &monitor) < 0)
        return deadline_in(STOP_MS);
    return deadline_in(STOP_MS + save_fit_stop_timeout_ms(monitor, hold->report.resource));
}

bool lock_stop_servers(struct maintenance_lock *hold, bool on_others, const char *node)
{
    struct deadline deadline;

    if (!lock_ban(hold, on_others, node))
        return false;
    deadline = stop_deadline(hold);
    while (any_runs(hold)) {
        if (!lock_keep_alive(hold) || !deadline_sleep(deadline, LOOK_MS))
            return false;
    }
    return true;
}

bool lock_wait_replicating(struct maintenance_lock *hold, const char *name)
{
    struct deadline last = deadline_in(SYNC_MS), deadline = deadline_in(BACK_MS);
    struct report *report = &hold->report;

    do {
        const struct report_node *node =
            report_query(report->resource, REPORT_NOW, deadline, report)
                ? NULL
                : report_find(report, name);
        /* A read-only interim primary hands its role to the first replica that catches up. */
        bool is_back = node && (cli_is_replicating(report, node) || str_eq(report->primary, name));

        if (is_back && (hold->tolerates_paused_primary || cli_accepts_writes(report)))
            return true;
        if (node &&
            (node->status == PROTOCOL_STATUS_LOADING || node->status == PROTOCOL_STATUS_SYNCING))
            deadline = deadline_min(last, deadline_in(BACK_MS));
    } while (lock_keep_alive(hold) && deadline_sleep(deadline, LOOK_MS));
    return false;
}

/* ---- all ---- */

void catch_interrupts(void)
{
    const struct sigaction action = {.sa_handler = interrupt};
    struct sigaction hangup = {0};

    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    /* Under nohup, the signal must stay ignored. */
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        (void)sigaction(SIGHUP, &action, NULL);
}

int lock_acquire(struct maintenance_lock *hold, const struct facts *facts)
{
    int rc;

    memcpy(hold->report.resource, facts->resource, sizeof(hold->report.resource));
    memcpy(hold->report.node, facts->here, sizeof(hold->report.node));
    memcpy(hold->clone, facts->clone, sizeof(hold->clone));
    rc = take_hold(hold);
    if (rc)
        return cli_refuse("%s", rc == EXISTS ? ANOTHER : "Pacemaker takes no constraint.");
    return CLI_DONE;
}

int lock_begin(struct maintenance_lock *hold, const char *resource)
{
    cleanup_gathered struct gathered gathered = {0};
    int rc;

    if (geteuid() != 0)
        return cli_refuse("ask as root.");
    gather(resource, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    /* Another operator may stop the server here at any time, and with it its watch. */
    if (gathered.facts[0]->watch == FACTS_ANSWERS)
        hold->report = gathered.facts[0]->report;
    else if (gathered.monitor &&
             cluster_status_has(gathered.monitor,
                                "/all/configuration//rsc_location[@id='%s-restart']", resource))
        return cli_refuse(ANOTHER);
    else if (!cli_query_report(resource, &hold->report))
        return cli_refuse("this command needs Redis to run on this node. Use another node or, if "
                          "Redis failed to start here, fix the cause and run:\n"
                          "pcs resource cleanup %s",
                          shell_quoted(gathered.facts[0]->clone));
    if (!gathered.facts[0]->managed)
        return cli_refuse("Pacemaker does not manage Redis now. See redis-ha status.");
    rc = lock_acquire(hold, gathered.facts[0]);
    if (!rc)
        catch_interrupts();
    return rc;
}

void lock_release(struct maintenance_lock *hold)
{
    if (hold->renewed_ms)
        (void)change("--delete", "--xpath", write_path(hold, ""), NULL);
    hold->renewed_ms = 0;
}

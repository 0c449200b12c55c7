// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * cibadmin creates or replaces the constraint atomically, which is what makes it a lock. The
 * owner's node is encoded in the ID of the date expression, because Pacemaker's schema has no place
 * for a comment.
 */
#include "agents/cli/verbs/safeguards/maintenance_lock.h"

#include "agents/cli/facts/facts.h"
#include "agents/cli/render/render.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/text/progress.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/xml.h"
#include "lib/process/run.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

constexpr int POLL_MS = 50;
constexpr int STOP_MS = 10 * 60 * 1000; /* This is allowed on top of the stop timeout. */
constexpr int IDLE_MS = 20000;          /* A replica gets this long without any sign of progress. */
constexpr int SYNC_MS = 60 * 60 * 1000; /* It gets this long while it loads or synchronizes. */
constexpr int LIFETIME_S = 60;
constexpr int RENEW_MS = 20000;

#define NO_NODE        "-" /* No node can have this name. */
#define ALREADY_LOCKED "another restart or restore is in progress."
/* cibadmin exits with this if an element with that ID exists. */
constexpr int CIBADMIN_EXISTS = 108;

static volatile sig_atomic_t is_interrupted;

static void on_interrupt(int signal)
{
    is_interrupted = true;
}

/* ---- The constraint ---- */

int run_pacemaker_tool(const char *const *argv)
{
    cleanup_run struct run_result result = {};
    int rc = run_tool_program(&(struct run_options){.deadline = deadline_in(CLI_PACEMAKER_MS)},
                              argv, &result);

    return rc ? rc : result.exit_code;
}

const char *unless_tool_failed(const char *conclusion)
{
    return *tool_failure() ? text_format("%s", tool_failure()) : conclusion;
}

/* Runs `cibadmin ACTION OPTION VALUE`, with `xml` as input unless that is NULL. */
static int run_cibadmin(const char *action, const char *option, const char *value, const char *xml)
{
    return run_pacemaker_tool((const char *const[]){"cibadmin", action, option, value,
                                                    xml ? "--xml-text" : nullptr, xml, nullptr});
}

static const char *constraint_xml(const struct maintenance_lock *lock)
{
    const char *id = lock->report.resource;
    const char *clone = lock->service.id ? lock->service.clone : lock->clone;
    const char *expression =
        lock->expression_id ? lock->expression_id : text_format("%s-restart-node", id);
    const char *owner = text_format(LOCK_OWNER_ID "%s", id, lock->report.node);
    xmlDoc *document = xmlNewDoc(nullptr);
    xmlNode *location = element_add((xmlNode *)document, "rsc_location", "id",
                                    text_format("%s-restart", id), "rsc", clone, nullptr);
    xmlNode *rule = element_add(location, "rule", "id", text_format("%s-restart-rule", id), "score",
                                "-INFINITY", "boolean-op", "and", "role",
                                lock->bans_promotion_only ? "Promoted" : nullptr, nullptr);
    const char *xml;

    element_add(rule, "expression", "id", expression, "attribute", "#uname", "operation",
                lock->scope == LOCK_BAN_ALL_EXCEPT ? "ne" : "eq", "value",
                lock->node ? lock->node : NO_NODE, nullptr);
    if (lock->is_indefinite)
        element_add(rule, "date_expression", "id", owner, "operation", "gt", "start", "2000-01-01",
                    nullptr);
    else
        element_add(rule, "date_expression", "id", owner, "operation", "lt", "end",
                    format_utc((uint64_t)time(nullptr) + LIFETIME_S), nullptr);
    xml = text_own(xml_format(document, "/*"));
    xmlFreeDoc(document);
    return xml;
}

/* Selects the constraint if this node owns it. `clauses` is "", or continues that condition. */
static const char *constraint_xpath(const struct maintenance_lock *lock, const char *clauses)
{
    const char *id = lock->report.resource;

    return text_format("//rsc_location[@id='%s-restart']"
                       "[.//date_expression[@id='" LOCK_OWNER_ID "%s'%s]]",
                       id, id, lock->report.node, clauses);
}

/*
 * Creates the constraint, after deleting one that has expired or that a dead process on this node
 * left behind. The file lock proves that no such process is alive; its descriptor deliberately
 * stays open until this process exits. Returns 0, -errno, or the exit code of cibadmin.
 */
static int create_constraint(struct maintenance_lock *lock)
{
    const char *path = text_format(RHA_STATE_DIR "/redis/%s/restart.lock", lock->report.resource);
    const char *is_obsolete =
        text_format(" and @end or translate(@end, '-:TZ', '') < translate('%s', '-:TZ', '')",
                    format_utc((uint64_t)time(nullptr)));
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    int rc;

    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? CIBADMIN_EXISTS : -errno;
    rc = run_cibadmin("--delete", "--xpath", constraint_xpath(lock, is_obsolete), nullptr);
    if (rc)
        return rc;
    rc = run_cibadmin("--create", "--scope", "constraints", constraint_xml(lock));
    if (rc)
        return rc;
    lock->renewed_ms = clock_ms();
    return 0;
}

bool lock_ban(struct maintenance_lock *lock, enum lock_scope scope, const char *node)
{
    lock->scope = scope;
    lock->node = node;
    if (run_cibadmin("--replace", "--xpath", constraint_xpath(lock, ""), constraint_xml(lock)))
        return false;
    lock->renewed_ms = clock_ms();
    return true;
}

bool lock_set_indefinite(struct maintenance_lock *lock, bool is_indefinite)
{
    lock->is_indefinite = is_indefinite;
    return lock_ban(lock, lock->scope, lock->node);
}

const char *lock_indefinite_advice(const char *resource, const char *node)
{
    return text_format(
        "Redis stays stopped on %s, because the command of `restart --run` may still "
        "be running there. When it has ended, run:\n%s %s",
        node, for_default_tool("pcs constraint delete", "crm configure delete"),
        shell_quoted(text_format("%s-restart", resource)));
}

static bool must_be_maintained(const struct maintenance_lock *lock)
{
    return lock->renewed_ms && !lock->is_indefinite;
}

bool lock_keep_alive(struct maintenance_lock *lock)
{
    if (must_be_maintained(lock) && clock_ms() - lock->renewed_ms > RENEW_MS)
        (void)lock_ban(lock, lock->scope, lock->node); /* The next call retries a failure. */
    return !is_interrupted || lock->ignores_signals;
}

bool lock_keep_alive_callback(void *lock)
{
    return lock_keep_alive(lock);
}

/* ---- The servers ---- */

static const char *banned_resource(const struct maintenance_lock *lock)
{
    return lock->service.id ? lock->service.id : lock->report.resource;
}

/* Returns true if it still runs on a banned node, or if Pacemaker does not respond. */
static bool is_banned_server_running(const struct maintenance_lock *lock)
{
    const char *id = banned_resource(lock);
    cleanup_cluster_status struct cluster_status *monitor = nullptr;

    if (cluster_status_query(deadline_in(CLI_PACEMAKER_MS), &monitor))
        return true;
    return cluster_status_has(
        monitor,
        "/all/pacemaker-result/resources//resource[@id='%s' or starts-with(@id, "
        "'%s:')][@active='true']/node[@name%s'%s']",
        id, id, lock->scope == LOCK_BAN_ALL_EXCEPT ? "!=" : "=", lock->node ? lock->node : NO_NODE);
}

/*
 * Returns the deadline for stopping a server. A large dataset may have a stop timeout of any
 * length.
 */
static struct deadline stop_deadline(const struct maintenance_lock *lock)
{
    cleanup_cluster_status struct cluster_status *monitor = nullptr;

    if (cluster_status_query(deadline_in(CLI_PACEMAKER_MS), &monitor) < 0)
        return deadline_in(STOP_MS);
    return deadline_in(STOP_MS + pacemaker_stop_timeout_ms(monitor, banned_resource(lock)));
}

bool lock_stop_servers(struct maintenance_lock *lock, enum lock_scope scope, const char *node)
{
    struct progress progress = progress_start();
    struct deadline deadline;

    if (!lock_ban(lock, scope, node))
        return false;
    deadline = stop_deadline(lock);
    while (is_banned_server_running(lock)) {
        if (!lock_keep_alive(lock) || !deadline_sleep(deadline, POLL_MS))
            return false;
        progress_update(&progress, -1, -1);
    }
    return true;
}

static bool has_rejoined(const struct maintenance_lock *lock, const struct report_node *node)
{
    const struct report *report = &lock->report;
    /* A read-only interim primary passes its role to the first replica that catches up. */
    bool was_promoted = str_eq(report->primary, node->name);

    if (!was_promoted && !cli_is_replicating(report, node))
        return false;
    /* A restarted server that had rejected writes is about to get a full sync. */
    if (!was_promoted && node->comparison.has_rejected_writes)
        return false;
    if (node->vote == REPORT_VOTE_JOINING || node->vote == REPORT_VOTE_WRITING_AOF)
        return false;
    return lock->tolerates_paused_primary || report->state == REPORT_STANDBY ||
           cli_accepts_writes(report);
}

static bool is_making_progress(const struct report_node *node)
{
    if (node->vote == REPORT_VOTE_WRITING_AOF && node->status == PROTOCOL_STATUS_REPLICA)
        return true;
    return node->status == PROTOCOL_STATUS_LOADING || node->status == PROTOCOL_STATUS_SYNCING;
}

bool lock_wait_replicating(struct maintenance_lock *lock, const char *name)
{
    struct deadline limit = deadline_in(SYNC_MS), deadline = deadline_in(IDLE_MS);
    struct report *report = &lock->report;
    struct progress progress = progress_start();

    do {
        const struct report_node *node;

        if (report_query(report->resource, REPORT_NOW, deadline, report))
            continue;
        node = report_find(report, name);
        if (!node)
            continue;
        if (has_rejoined(lock, node))
            return true;
        if (is_making_progress(node))
            deadline = deadline_min(limit, deadline_in(IDLE_MS));
        progress_update(&progress, node->progress.total ? (int64_t)node->progress.done : -1,
                        (int64_t)node->progress.total);
    } while (lock_keep_alive(lock) && deadline_sleep(deadline, POLL_MS));
    return false;
}

/* ---- Acquiring and releasing the lock ---- */

void catch_interrupts(void)
{
    const struct sigaction action = {.sa_handler = on_interrupt};
    struct sigaction hangup = {};

    (void)sigaction(SIGINT, &action, nullptr);
    (void)sigaction(SIGTERM, &action, nullptr);
    /* Under nohup, the signal must stay ignored. */
    if (sigaction(SIGHUP, nullptr, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        (void)sigaction(SIGHUP, &action, nullptr);
}

static int refuse_locked(const struct facts *facts)
{
    if (!*facts->command_node)
        return cli_refuse(ALREADY_LOCKED);
    return cli_refuse(ALREADY_LOCKED "\n%s",
                      lock_indefinite_advice(facts->resource, facts->command_node));
}

int lock_acquire(struct maintenance_lock *lock, const struct facts *facts)
{
    int rc;

    memcpy(lock->report.resource, facts->resource, sizeof(lock->report.resource));
    memcpy(lock->report.node, facts->here, sizeof(lock->report.node));
    memcpy(lock->clone, facts->clone, sizeof(lock->clone));
    /* A node that only votes may lack the directory of the lock file. */
    (void)dir_make(text_format(RHA_STATE_DIR "/redis/%s", facts->resource), 0700);
    rc = create_constraint(lock);
    if (rc == CIBADMIN_EXISTS)
        return refuse_locked(facts);
    if (rc)
        return cli_refuse("the maintenance lock could not be created in the CIB: %s.",
                          *tool_failure() ? tool_failure() : strerror(-rc));
    return CLI_DONE;
}

int lock_begin(struct maintenance_lock *lock, const char *resource)
{
    cleanup_gathered struct gathered gathered = {};
    int rc;

    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    gather(resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    /* Another operator may stop the local server, and its redis-watch, at any time. */
    if (gathered.facts[0]->watch == FACTS_RESPONDED)
        lock->report = gathered.facts[0]->report;
    else if (gathered.cluster &&
             cluster_status_has(gathered.cluster,
                                "/all/configuration//rsc_location[@id='%s-restart']", resource))
        return refuse_locked(gathered.facts[0]);
    else if (!cli_query_report(resource, &lock->report))
        return cli_refuse("this command needs Redis to run on this node. Use another node or, if "
                          "Redis failed to start here, fix the cause and run:\n"
                          "%s resource cleanup %s",
                          for_default_tool("pcs", "crm"), shell_quoted(gathered.facts[0]->clone));
    if (!gathered.cluster)
        return cli_refuse("%s.", facts_pacemaker_problem(gathered.facts[0]));
    if (!gathered.facts[0]->managed)
        return cli_refuse("Redis is currently not managed by Pacemaker. See redis-ha status.");
    rc = lock_acquire(lock, gathered.facts[0]);
    if (!rc)
        catch_interrupts();
    return rc;
}

void lock_release(struct maintenance_lock *lock)
{
    if (must_be_maintained(lock) &&
        run_cibadmin("--delete", "--xpath", constraint_xpath(lock, ""), nullptr))
        fprintf(stderr, "Warning: the maintenance lock stays until it expires in a minute: %s.\n",
                tool_failure());
    lock->renewed_ms = 0;
}

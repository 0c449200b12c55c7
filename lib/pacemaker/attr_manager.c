// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes a helper daemon's node attributes, and detects restarts of Pacemaker's controller.
 *
 * Workaround for all versions: no public function sets an attribute, so the request is built here
 * in the format of attrd_updater 2.1 and 3.0. crm_ipc_send() spins while attrd does not read, and
 * then waits for the reply. It therefore runs on the reconnector's thread, with all pending changes
 * in one batch.
 *
 * The request format is private to Pacemaker. If the connection cannot be made, or a request fails,
 * is refused or has no effect, a worker thread runs attrd_updater instead, which takes about 20 ms
 * per value.
 */
#include "config.h"

#include "lib/pacemaker/attr_manager.h"

#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include <crm/common/ipc.h>
#include <crm/common/xml.h>
#include <crm/crm.h>
#include <errno.h>
#include <libxml/parser.h>
#include <string.h>
/* Since 3.0.0, crm_ipc_connect() is deprecated, and only this separate header declares it. */
#ifdef __has_include
#if __has_include(<crm/common/ipc_client_compat.h>)
#include <crm/common/ipc_client_compat.h>
#endif
#endif

/* Per request. crm_ipc counts whole seconds, so it may take 3 s. */
constexpr int REPLY_TIMEOUT_MS = 2000;

constexpr int TOOL_MS = 3000;       /* Timeout for one run of attrd_updater. */
constexpr int TOOL_RETRY_MS = 1000; /* Delay after attrd_updater has failed too. */
constexpr int REWRITE_MS = 10000;   /* Without a connection, a restart of attrd goes unnoticed. */
constexpr int IPC_RETRY_MS = 60000; /* How long attrd_updater is used after a request has failed. */
constexpr int VERIFY_MS = 1500;
constexpr int VERIFY_POLL_MS = 200;
/* A new value normally reaches the CIB within this time after its dampening. */
constexpr int TRANSIT_MS = 250;

/*
 * Successful crm_exit_t values in a reply. CRM_EX_INDETERMINATE means that the value was accepted
 * but has not reached all nodes yet.
 */
#define STATUS_OK            "0"
#define STATUS_INDETERMINATE "112"

void pacemaker_prepare(void)
{
    static char name[] = PACEMAKER_CLIENT;

    xmlInitParser(); /* libxml2 is thread-safe once the main thread has called this. */
    if (!crm_system_name)
        crm_system_name = name;
}

/* ---- Connections ---- */

/* This must be the first member of any struct that owns a reconnector. */
struct daemon {
    const char *name;
    crm_ipc_t *ipc;
};

static int open_daemon(void *owner)
{
    struct daemon *daemon = owner;

    daemon->ipc = crm_ipc_new(daemon->name, 0);
    errno = 0;
#ifdef HAVE_CRM_IPC_CONNECT
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    if (daemon->ipc && crm_ipc_connect(daemon->ipc))
        return crm_ipc_get_fd(daemon->ipc);
#pragma GCC diagnostic pop
#endif
    return errno == EACCES || errno == EPERM ? -EACCES : -ENOTCONN;
}

static void close_daemon(void *owner)
{
    crm_ipc_t *ipc = steal_pointer(&((struct daemon *)owner)->ipc);

    if (!ipc)
        return;
    crm_ipc_close(ipc);
    crm_ipc_destroy(ipc);
}

/* Discards unsolicited messages. Reading only serves to detect a closed connection. */
static int read_daemon(void *owner)
{
    crm_ipc_t *ipc = ((const struct daemon *)owner)->ipc;

    if (crm_ipc_ready(ipc) > 0)
        crm_ipc_read(ipc);
    return crm_ipc_connected(ipc) ? 0 : -ENOTCONN;
}

/* ---- The controller ---- */

struct controller {
    struct daemon daemon;
    void (*on_restart)(void *data);
    void *data;
    bool was_down;
};

static void controller_up(void *owner)
{
    const struct controller *controller = owner;

    if (controller->was_down)
        controller->on_restart(controller->data);
}

static void controller_down(void *owner, int rc)
{
    ((struct controller *)owner)->was_down = true;
}

void controller_open(struct loop *loop, void (*on_restart)(void *data), void *data)
{
    static const struct reconnector_ops ops = {.open = open_daemon,
                                               .close = close_daemon,
                                               .read = read_daemon,
                                               .up = controller_up,
                                               .down = controller_down};
    struct controller *controller = xcalloc(1, sizeof(*controller));

    pacemaker_prepare();
    *controller =
        (struct controller){.daemon.name = "crmd", .on_restart = on_restart, .data = data};
    (void)reconnector_new(loop, &ops, controller);
}

/* ---- Attributes ---- */

struct attribute {
    char *name, *value;
    unsigned dampening_ms;
    bool is_pending;            /* `value` still has to be written. */
    bool is_forced;             /* It has to be written to the CIB even if attrd already has it. */
    struct deadline in_transit; /* The CIB is not expected to have it before this time. */
    bool reported;              /* The `written` event was delivered for this value. */
    struct attribute *next;
};

/* A copy of an attribute that the thread writes while the original may change. */
struct update {
    struct attribute *original;
    char *name, *value;
    unsigned dampening_ms;
    bool is_forced;
    int rc;
};

struct attr_manager {
    struct daemon daemon;
    struct reconnector *reconnector;
    struct worker *tool;
    struct loop_timer *rewrite;
    struct attr_manager_events events;
    void *data;
    struct attribute *attributes;
    bool needs_refresh; /* A refresh of the CIB is pending. */
    bool is_writing;
    bool is_unreachable;         /* The connection has failed and is not back yet. */
    struct deadline ipc_backoff; /* After a failed request, IPC is not used until this time. */
    bool tool_has_failed;

    /*
     * The thread owns these fields while it writes. Only one batch is in progress at a time, so an
     * older value can never overtake a newer one.
     */
    struct update *updates;
    size_t update_count;
    bool batch_has_refresh;
    bool is_verified; /* The effect of a batch has been checked. */
};

/* Builds a request. `attribute` is NULL for a task that does not concern a single attribute. */
static xmlDoc *build_request(const char *task, const struct update *attribute)
{
    cleanup_free char *dampening = attribute ? xasprintf("%ums", attribute->dampening_ms) : nullptr;
    xmlDoc *document = xmlNewDoc(nullptr);
    xmlNode *root =
        element_add((xmlNode *)document, "request", "t", "attrd", "src", PACEMAKER_CLIENT, "task",
                    task, "attr_is_remote", "0", "attr_is_private", "0", nullptr);

    if (attribute) {
        element_set(root, "attr_name", attribute->name);
        element_set(root, "attr_value", attribute->value); /* Omitting the value deletes it. */
        element_set(root, "attr_dampening", dampening);
    }
    return document;
}

static bool is_refusal(xmlNode *reply)
{
    const char *status = element_get(reply, "status");

    return status && !str_eq(status, STATUS_OK) && !str_eq(status, STATUS_INDETERMINATE);
}

/*
 * Sends an update, or a refresh if `update` is NULL. Returns 0, -EIO if it was refused, or another
 * negative errno value.
 */
static int send_request(const struct attr_manager *manager, const struct update *update)
{
    xmlDoc *request = build_request(update ? "update-both" : "refresh", update);
    xmlNode *reply = nullptr;
    int rc = crm_ipc_send(manager->daemon.ipc, xmlDocGetRootElement(request),
                          crm_ipc_client_response, REPLY_TIMEOUT_MS, &reply);

    if (rc == 0)
        rc = -ETIMEDOUT;
    else if (rc > 0)
        rc = is_refusal(reply) ? -EIO : 0;
    free_xml(reply); /* It has Pacemaker's private data. */
    xmlFreeDoc(request);
    return rc;
}

/* Works like send_request(), but runs attrd_updater. Returns the result of run_tool(). */
static int run_updater(const struct attr_manager *manager, const struct update *update)
{
    cleanup_strlist struct strlist argv = {};
    cleanup_free char *output = nullptr;

    strlist_append(&argv, "attrd_updater", nullptr);
    if (update) {
        strlist_add(&argv, xasprintf("--name=%s", update->name));
        strlist_add(&argv, update->value ? xasprintf("--update-both=%s", update->value)
                                         : xstrdup("--delete"));
        strlist_add(&argv, xasprintf("--delay=%ums", update->dampening_ms));
    } else {
        strlist_append(&argv, "--refresh", nullptr);
    }
    return run_tool((const char *const *)argv.item, deadline_in(TOOL_MS), &output);
}

typedef int (*send_fn)(const struct attr_manager *manager, const struct update *update);

/*
 * attrd ignores a value that it already has, but its elected writer writes an attribute whenever
 * the dampening changes. A forced update is therefore sent with another dampening first.
 */
static int write_update(const struct attr_manager *manager, const struct update *update,
                        send_fn send)
{
    if (update->is_forced) {
        struct update altered = *update;
        int rc;

        altered.dampening_ms++;
        rc = send(manager, &altered);
        if (rc)
            return rc;
    }
    return send(manager, update);
}

/*
 * Writes the batch. A value that attrd_updater refuses is skipped. Any other error stops the batch
 * and is returned.
 */
static int write_batch(const struct attr_manager *manager, send_fn send)
{
    int rc = 0;

    for (size_t i = 0; i < manager->update_count; i++) {
        struct update *update = &manager->updates[i];

        update->rc = write_update(manager, update, send);
        if (update->rc && update->rc != -EREMOTEIO)
            return update->rc;
    }
    if (manager->batch_has_refresh)
        rc = send(manager, nullptr);
    return rc == -EREMOTEIO ? 0 : rc;
}

/*
 * attrd acknowledges a request before it reads it. Returns false if it is seen to lack the value,
 * and true if it has it or cannot be asked.
 */
static bool has_taken_effect(const struct update *update)
{
    struct deadline deadline = deadline_in(VERIFY_MS);
    bool is_missing = false;

    do {
        cleanup_strlist struct strlist values = {};
        /* Workaround for 2.1: outside an agent, a query without a node lists all nodes. */
        int rc = attrd_query("--node=localhost", update->name, deadline, &values);

        if (rc && rc != -ENODATA)
            break;
        is_missing = !values.count || !str_eq(values.item[0], update->value);
    } while (is_missing && deadline_sleep(deadline, VERIFY_POLL_MS));
    return !is_missing;
}

/*
 * Only the first batch is read back. A later one may meet a stalled ring, in which attrd applies
 * nothing, and the wait would delay a failover.
 */
static int ipc_run(void *data)
{
    struct attr_manager *manager = data;
    int rc = write_batch(manager, send_request);
    bool has_value = false;

    if (rc || manager->is_verified)
        return rc;
    for (size_t i = 0; i < manager->update_count; i++) {
        if (str_is_empty(manager->updates[i].value))
            continue;
        if (!has_taken_effect(&manager->updates[i]))
            return -EIO;
        has_value = true;
    }
    manager->is_verified = has_value;
    return 0;
}

static int tool_run(void *manager)
{
    return write_batch(manager, run_updater);
}

/* Moves all pending changes into a batch. Returns false if there is nothing to write. */
static bool begin_batch(struct attr_manager *manager)
{
    size_t count = 0;

    for (const struct attribute *attribute = manager->attributes; attribute;
         attribute = attribute->next)
        count += attribute->is_pending;
    if (!count && !manager->needs_refresh)
        return false;
    manager->updates = xcalloc(count + 1, sizeof(*manager->updates));
    manager->update_count = 0;
    for (struct attribute *attribute = manager->attributes; attribute;
         attribute = attribute->next) {
        if (!attribute->is_pending)
            continue;
        manager->updates[manager->update_count++] =
            (struct update){.original = attribute,
                            .name = attribute->name,
                            .value = xstrdup(attribute->value),
                            .dampening_ms = attribute->dampening_ms,
                            .is_forced = attribute->is_forced,
                            .rc = -ECANCELED};
        attribute->is_pending = attribute->is_forced = false;
    }
    manager->batch_has_refresh = manager->needs_refresh;
    manager->needs_refresh = false;
    manager->is_writing = true;
    return true;
}

/* Reports the values that were written or refused, and marks the rest as pending again. */
static void end_batch(struct attr_manager *manager, int rc)
{
    for (size_t i = 0; i < manager->update_count; i++) {
        struct update *update = &manager->updates[i];
        struct attribute *attribute = update->original;

        if (update->rc && update->rc != -EREMOTEIO)
            attribute->is_pending = true;
        if (!attribute->is_pending && !attribute->reported) {
            attribute->reported = true;
            manager->events.written(manager->data, attribute->name, attribute->value, update->rc);
        }
        free(update->value);
    }
    free(steal_pointer(&manager->updates));
    if (rc && manager->batch_has_refresh)
        manager->needs_refresh = true;
    manager->is_writing = false;
}

static void write_pending(struct attr_manager *manager);

static void ipc_done(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    end_batch(manager, rc);
    if (rc)
        manager->ipc_backoff = deadline_in(IPC_RETRY_MS);
    write_pending(manager);
}

static void tool_done(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    if (rc && !manager->tool_has_failed)
        log_warning("attrd_updater also failed (%s); will retry writing node attributes",
                    strerror(-rc));
    manager->tool_has_failed = rc != 0;
    end_batch(manager, rc);
    if (rc || !loop_timer_is_running(manager->rewrite))
        loop_timer_start(manager->rewrite, rc ? TOOL_RETRY_MS : REWRITE_MS);
    write_pending(manager);
}

static void write_pending(struct attr_manager *manager)
{
    bool avoids_ipc = !deadline_passed(manager->ipc_backoff);
    bool is_tool_in_backoff = manager->tool_has_failed && loop_timer_is_running(manager->rewrite);

    if (manager->is_writing)
        return;
    if (reconnector_is_open(manager->reconnector) && !avoids_ipc) {
        if (begin_batch(manager))
            reconnector_call(manager->reconnector, ipc_run, ipc_done);
    } else if ((manager->is_unreachable || avoids_ipc) && !is_tool_in_backoff) {
        if (begin_batch(manager))
            (void)worker_start(manager->tool, tool_run, tool_done);
    }
}

/*
 * Writes all attributes again. attrd ignores a value that it already has, so this does not change
 * the CIB.
 */
static void rewrite_all(void *owner)
{
    struct attr_manager *manager = owner;

    for (struct attribute *attribute = manager->attributes; attribute; attribute = attribute->next)
        attribute->is_pending = true;
    write_pending(manager);
}

static void manager_up(void *owner)
{
    struct attr_manager *manager = owner;

    manager->is_unreachable = manager->tool_has_failed = false;
    for (struct attribute *attribute = manager->attributes; attribute; attribute = attribute->next)
        attribute->reported = false;
    rewrite_all(manager);
}

static void manager_down(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    manager->is_unreachable = true;
    manager->events.down(manager->data, rc);
    rewrite_all(manager);
}

struct attr_manager *attr_manager_open(struct loop *loop, const struct attr_manager_events *events,
                                       void *data)
{
    static const struct reconnector_ops ops = {.open = open_daemon,
                                               .close = close_daemon,
                                               .read = read_daemon,
                                               .up = manager_up,
                                               .down = manager_down};
    struct attr_manager *manager = xcalloc(1, sizeof(*manager));

    pacemaker_prepare();
    *manager = (struct attr_manager){.daemon.name = "attrd", .events = *events, .data = data};
    manager->tool = worker_new(loop, manager);
    manager->rewrite = loop_timer_new(loop, rewrite_all, manager);
    manager->reconnector = reconnector_new(loop, &ops, manager);
    return manager;
}

void attr_manager_set(struct attr_manager *manager, const char *name, const char *value,
                      unsigned dampening_ms)
{
    struct attribute *attribute = manager->attributes;

    while (attribute && !str_eq(attribute->name, name))
        attribute = attribute->next;
    if (attribute && str_eq(attribute->value, value))
        return;
    if (!attribute) {
        attribute = xcalloc(1, sizeof(*attribute));
        *attribute = (struct attribute){.name = xstrdup(name), .next = manager->attributes};
        manager->attributes = attribute;
    }
    str_replace(&attribute->value, value);
    attribute->dampening_ms = dampening_ms;
    attribute->in_transit = deadline_in(dampening_ms + TRANSIT_MS);
    attribute->is_pending = true;
    attribute->reported = false;
    write_pending(manager);
}

static bool is_outdated(const struct attribute *attribute, const struct strlist *in_cib)
{
    return !str_eq(attribute->value, strlist_lookup(in_cib, attribute->name)) &&
           deadline_passed(attribute->in_transit);
}

bool attr_manager_agrees(const struct attr_manager *manager, const struct strlist *in_cib)
{
    for (const struct attribute *attribute = manager->attributes; attribute;
         attribute = attribute->next) {
        if (is_outdated(attribute, in_cib))
            return false;
    }
    return true;
}

void attr_manager_correct(struct attr_manager *manager, const struct strlist *in_cib)
{
    for (struct attribute *attribute = manager->attributes; attribute;
         attribute = attribute->next) {
        if (is_outdated(attribute, in_cib))
            attribute->is_pending = attribute->is_forced = true;
    }
    write_pending(manager);
}

void attr_manager_refresh(struct attr_manager *manager)
{
    manager->needs_refresh = true;
    write_pending(manager);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A companion's node attributes, and word that Pacemaker's controller is back. No public function
 * of Pacemaker sets an attribute, so the request is written here, as attrd_updater 2.1 and 3.0
 * write it, and sent by crm_ipc. crm_ipc_send spins while the daemon does not read and waits for
 * its answer, so it runs on the seat's thread, with all that changed meanwhile in one go.
 *
 * That request format is private to Pacemaker. Whenever the connection cannot be made, or a request
 * fails or is refused, a worker thread runs attrd_updater instead. It takes about 20 ms a value.
 */
#include "config.h"

#include "lib/pacemaker/attr_manager.h"

#include "lib/base/log.h"
#include "lib/base/util.h"
#include "lib/pacemaker/private.h"
#include <crm/common/ipc.h>
#include <crm/crm.h>
#include <errno.h>
#include <libxml/parser.h>
#include <string.h>
/* From 3.0.0 on crm_ipc_connect is declared here only, and no other header includes it. */
#ifdef __has_include
#if __has_include(<crm/common/ipc_client_compat.h>)
#include <crm/common/ipc_client_compat.h>
#endif
#endif

#define ANSWER_MS 2000 /* for one request; crm_ipc counts whole seconds, so up to 3 s */

#define TOOL_MS       3000  /* for one run of attrd_updater */
#define TOOL_RETRY_MS 1000  /* after attrd_updater has failed too */
#define REWRITE_MS    10000 /* Without a connection, a restart of attrd goes unnoticed. */
#define IPC_RETRY_MS  60000 /* How long attrd_updater is used after a request has failed. */

/* crm_exit_t in an answer: taken in; CRM_EX_INDETERMINATE: taken in, not yet seen by all. */
#define ANSWER_OK       "0"
#define ANSWER_TAKEN_IN "112"

void pacemaker_prepare(void)
{
    static char name[] = PACEMAKER_CLIENT;

    xmlInitParser(); /* libxml2 is safe with threads after this, called in the first one */
    if (!crm_system_name)
        crm_system_name = name;
}

/* ---- connections ---- */

/* The first thing in the owner of a seat. */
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

/* What comes unasked is dropped; what counts is that the connection ends. */
static int read_daemon(void *owner)
{
    crm_ipc_t *ipc = ((const struct daemon *)owner)->ipc;

    if (crm_ipc_ready(ipc) > 0)
        crm_ipc_read(ipc);
    return crm_ipc_connected(ipc) ? 0 : -ENOTCONN;
}

/* ---- the controller ---- */

struct controller {
    struct daemon daemon;
    void (*back)(void *data);
    void *data;
    bool was_gone;
};

static void controller_up(void *owner)
{
    const struct controller *controller = owner;

    if (controller->was_gone)
        controller->back(controller->data);
}

static void controller_down(void *owner, int rc)
{
    ((struct controller *)owner)->was_gone = true;
}

void controller_open(struct loop *loop, void (*back)(void *data), void *data)
{
    static const struct reconnector_ops kind = {.open = open_daemon,
                                                .close = close_daemon,
                                                .read = read_daemon,
                                                .up = controller_up,
                                                .down = controller_down};
    struct controller *controller = xcalloc(1, sizeof(*controller));

    pacemaker_prepare();
    *controller = (struct controller){.daemon.name = "crmd", .back = back, .data = data};
    (void)reconnector_new(loop, &kind, controller);
}

/* ---- attributes ---- */

struct attribute {
    char *name, *value;
    unsigned gather_ms;
    bool is_due; /* `value` is to be written */
    bool told;   /* that it was */
    struct attribute *next;
};

/* A copy of an attribute that the thread writes while the original may change. */
struct update {
    struct attribute *original;
    char *name, *value;
    unsigned gather_ms;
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
    bool repeat; /* wanted */
    bool is_writing;
    bool is_unreachable;        /* The connection has failed, and is not back yet. */
    struct deadline avoids_ipc; /* until then, because a request has failed */
    bool tool_has_failed;

    /* These belong to the thread while it writes. Only one batch is under way at a time, so an
     * older value can never overtake a newer one. */
    struct update *updates;
    size_t update_count;
    bool repeats;
};

/* `attribute` NULL: it is about none. */
static xmlDoc *write_request(const char *task, const struct update *attribute)
{
    cleanup_free char *gather = attribute ? xasprintf("%ums", attribute->gather_ms) : NULL;
    xmlDoc *document = xmlNewDoc((const xmlChar *)"1.0");
    xmlNode *root = xmlNewDocNode(document, NULL, (const xmlChar *)"request", NULL);
    const char *const fields[][2] = {
        {"t", "attrd"},
        {"src", PACEMAKER_CLIENT},
        {"task", task},
        {"attr_name", attribute ? attribute->name : NULL},
        {"attr_value", attribute ? attribute->value : NULL}, /* none: remove it */
        {"attr_dampening", gather},
        {"attr_is_remote", "0"},
        {"attr_is_private", "0"},
    };

    xmlDocSetRootElement(document, root);
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        if (fields[i][1])
            xmlSetProp(root, (const xmlChar *)fields[i][0], (const xmlChar *)fields[i][1]);
    }
    return document;
}

static bool is_refusal(xmlNode *answer)
{
    xmlChar *status = answer ? xmlGetProp(answer, (const xmlChar *)"status") : NULL;
    bool is_ok = !status || str_eq((const char *)status, ANSWER_OK) ||
                 str_eq((const char *)status, ANSWER_TAKEN_IN);

    xmlFree(status);
    return !is_ok;
}

/* Sends an update, or a refresh if `update` is NULL. Returns 0, -EIO if it was refused, or another
 * negative errno value. */
static int ask_manager(const struct attr_manager *manager, const struct update *update)
{
    xmlDoc *request = write_request(update ? "update-both" : "refresh", update);
    xmlNode *answer = NULL;
    int rc = crm_ipc_send(manager->daemon.ipc, xmlDocGetRootElement(request),
                          crm_ipc_client_response, ANSWER_MS, &answer);

    if (rc >= 0)
        rc = !rc ? -ETIMEDOUT : is_refusal(answer) ? -EIO : 0;
    xmlFreeDoc(answer ? answer->doc : NULL);
    xmlFreeDoc(request);
    return rc;
}

/* Does the same as ask_manager() by running attrd_updater. Returns as run_tool(). */
static int run_updater(const struct attr_manager *manager, const struct update *update)
{
    cleanup_strlist struct strlist argv = {0};
    cleanup_free char *output = NULL;

    strlist_append(&argv, "attrd_updater", NULL);
    if (update) {
        strlist_add(&argv, xasprintf("--name=%s", update->name));
        strlist_add(&argv, update->value ? xasprintf("--update-both=%s", update->value)
                                         : xstrdup("--delete"));
        strlist_add(&argv, xasprintf("--delay=%ums", update->gather_ms));
    } else {
        strlist_append(&argv, "--refresh", NULL);
    }
    return run_tool((const char *const *)argv.item, deadline_in(TOOL_MS), &output);
}

/* Writes the batch. It goes on after attrd_updater has refused a value, and stops at any other
 * error, which it returns. */
static int write_batch(const struct attr_manager *manager,
                       int (*send)(const struct attr_manager *, const struct update *))
{
    int rc = 0;

    for (size_t i = 0; i < manager->update_count; i++) {
        struct update *update = &manager->updates[i];

        update->rc = send(manager, update);
        if (update->rc && update->rc != -EREMOTEIO)
            return update->rc;
    }
    if (manager->repeats)
        rc = send(manager, NULL);
    return rc == -EREMOTEIO ? 0 : rc;
}

static int ipc_run(void *manager)
{
    return write_batch(manager, ask_manager);
}

static int tool_run(void *manager)
{
    return write_batch(manager, run_updater);
}

/* Moves everything that is due into a batch. Returns false if there is nothing to write. */
static bool begin_batch(struct attr_manager *manager)
{
    size_t count = 0;

    for (const struct attribute *a = manager->attributes; a; a = a->next)
        count += a->is_due;
    if (!count && !manager->repeat)
        return false;
    manager->updates = xcalloc(count + 1, sizeof(*manager->updates));
    manager->update_count = 0;
    for (struct attribute *a = manager->attributes; a; a = a->next) {
        if (!a->is_due)
            continue;
        manager->updates[manager->update_count++] = (struct update){.original = a,
                                                                    .name = a->name,
                                                                    .value = xstrdup(a->value),
                                                                    .gather_ms = a->gather_ms,
                                                                    .rc = -ECANCELED};
        a->is_due = false;
    }
    manager->repeats = manager->repeat;
    manager->repeat = false;
    manager->is_writing = true;
    return true;
}

/* Reports what was written or refused, and makes the rest due again. */
static void end_batch(struct attr_manager *manager, int rc)
{
    for (size_t i = 0; i < manager->update_count; i++) {
        struct update *update = &manager->updates[i];
        struct attribute *a = update->original;

        if (update->rc && update->rc != -EREMOTEIO)
            a->is_due = true;
        if (!a->is_due && !a->told) {
            a->told = true;
            manager->events.written(manager->data, a->name, a->value, update->rc);
        }
        free(update->value);
    }
    free(steal_pointer(&manager->updates));
    if (rc && manager->repeats)
        manager->repeat = true;
    manager->is_writing = false;
}

static void write_wanted(struct attr_manager *manager);

static void ipc_done(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    end_batch(manager, rc);
    if (rc)
        manager->avoids_ipc = deadline_in(IPC_RETRY_MS);
    write_wanted(manager);
}

static void tool_done(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    if (rc && !manager->tool_has_failed)
        log_warning("attrd_updater failed too (%s); node attributes are written later",
                    strerror(-rc));
    manager->tool_has_failed = rc != 0;
    end_batch(manager, rc);
    if (rc || !loop_timer_is_running(manager->rewrite))
        loop_timer_start(manager->rewrite, rc ? TOOL_RETRY_MS : REWRITE_MS);
    write_wanted(manager);
}

static void write_wanted(struct attr_manager *manager)
{
    bool avoids_ipc = !deadline_passed(manager->avoids_ipc);
    bool tool_rests = manager->tool_has_failed && loop_timer_is_running(manager->rewrite);

    if (manager->is_writing)
        return;
    if (reconnector_is_open(manager->reconnector) && !avoids_ipc) {
        if (begin_batch(manager))
            reconnector_call(manager->reconnector, ipc_run, ipc_done);
    } else if ((manager->is_unreachable || avoids_ipc) && !tool_rests) {
        if (begin_batch(manager))
            (void)worker_start(manager->tool, tool_run, tool_done);
    }
}

/* attrd ignores a value that it already has, so this does not change the CIB. */
static void rewrite_all(void *owner)
{
    struct attr_manager *manager = owner;

    for (struct attribute *a = manager->attributes; a; a = a->next)
        a->is_due = true;
    write_wanted(manager);
}

/* If no connection can be made, the one that reports a restart of the controller may be missing
 * too. The CIB is therefore refreshed as well; see controller_open(). */
static void rewrite_is_due(void *owner)
{
    struct attr_manager *manager = owner;

    if (manager->is_unreachable)
        manager->repeat = true;
    rewrite_all(manager);
}

static void manager_up(void *owner)
{
    struct attr_manager *manager = owner;

    manager->is_unreachable = manager->tool_has_failed = false;
    for (struct attribute *a = manager->attributes; a; a = a->next)
        a->told = false;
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
    static const struct reconnector_ops kind = {.open = open_daemon,
                                                .close = close_daemon,
                                                .read = read_daemon,
                                                .up = manager_up,
                                                .down = manager_down};
    struct attr_manager *manager = xcalloc(1, sizeof(*manager));

    pacemaker_prepare();
    *manager = (struct attr_manager){.daemon.name = "attrd", .events = *events, .data = data};
    manager->tool = worker_new(loop, manager);
    manager->rewrite = loop_timer_new(loop, rewrite_is_due, manager);
    manager->reconnector = reconnector_new(loop, &kind, manager);
    return manager;
}

void attr_manager_set(struct attr_manager *manager, const char *name, const char *value,
                      unsigned gather_ms)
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
    free(attribute->value);
    attribute->value = xstrdup(value);
    attribute->gather_ms = gather_ms;
    attribute->is_due = true;
    attribute->told = false;
    write_wanted(manager);
}

void attr_manager_repeat(struct attr_manager *manager)
{
    manager->repeat = true;
    rewrite_all(manager);
}

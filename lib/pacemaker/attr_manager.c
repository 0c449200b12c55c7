// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A companion's node attributes, and word that Pacemaker's controller is back. No public function
 * of Pacemaker sets an attribute, so the request is written here, as attrd_updater 2.1 and 3.0
 * write it, and sent by crm_ipc. crm_ipc_send spins while the daemon does not read and waits for
 * its answer, so it runs on the seat's thread, with all that changed meanwhile in one go.
 */
#include "lib/pacemaker/attr_manager.h"

#include "lib/base/util.h"
#include "lib/pacemaker/private.h"
#include <crm/common/ipc.h>
#include <crm/crm.h>
#include <errno.h>
#include <libxml/parser.h>
/* From 3.0.0 on crm_ipc_connect is declared here only, and no other header includes it. */
#ifdef __has_include
#if __has_include(<crm/common/ipc_client_compat.h>)
#include <crm/common/ipc_client_compat.h>
#endif
#endif

#define ANSWER_MS 2000 /* for one request; crm_ipc counts whole seconds, so up to 3 s */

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
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    if (daemon->ipc && crm_ipc_connect(daemon->ipc))
        return crm_ipc_get_fd(daemon->ipc);
#pragma GCC diagnostic pop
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
    static const struct seat_kind kind = {.open = open_daemon,
                                          .close = close_daemon,
                                          .read = read_daemon,
                                          .up = controller_up,
                                          .down = controller_down};
    struct controller *controller = xcalloc(1, sizeof(*controller));

    pacemaker_prepare();
    *controller = (struct controller){.daemon.name = "crmd", .back = back, .data = data};
    (void)seat_new(loop, &kind, controller);
}

/* ---- attributes ---- */

struct attribute {
    char *name, *value;
    unsigned gather_ms;
    bool is_due; /* `value` is to be written */
    bool told;   /* that it was */
    struct attribute *next;

    /* The thread's during a call. */
    xmlDoc *request; /* NULL: this one is not written now */
    int rc;
};

struct attr_manager {
    struct daemon daemon;
    struct seat *seat;
    struct attr_manager_events events;
    void *data;
    struct attribute *attributes;
    bool repeat; /* wanted */
    bool calls;

    /* The thread's during a call. */
    struct attribute *first; /* new ones come before it */
    bool repeats;
};

/* `attribute` NULL: it is about none. */
static xmlDoc *write_request(const char *task, const struct attribute *attribute)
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

/* 0; -EIO: it was refused; else the connection is of no more use. */
static int ask_manager(const struct attr_manager *manager, const xmlDoc *request)
{
    xmlNode *answer = NULL;
    int rc = crm_ipc_send(manager->daemon.ipc, xmlDocGetRootElement(request),
                          crm_ipc_client_response, ANSWER_MS, &answer);

    if (rc >= 0)
        rc = !rc ? -ETIMEDOUT : is_refusal(answer) ? -EIO : 0;
    xmlFreeDoc(answer ? answer->doc : NULL);
    return rc;
}

static int write_run(void *owner)
{
    const struct attr_manager *manager = owner;
    xmlDoc *refresh = manager->repeats ? write_request("refresh", NULL) : NULL;
    int rc = 0;

    for (struct attribute *a = manager->first; a; a = a->next) {
        if (a->request && (!rc || rc == -EIO))
            rc = ask_manager(manager, a->request);
        a->rc = rc;
    }
    if (refresh && (!rc || rc == -EIO))
        rc = ask_manager(manager, refresh);
    xmlFreeDoc(refresh);
    return rc == -EIO ? 0 : rc;
}

static void write_wanted(struct attr_manager *manager);

static void write_done(void *owner, int rc)
{
    struct attr_manager *manager = owner;

    for (struct attribute *a = manager->first; a; a = a->next) {
        if (!a->request)
            continue;
        xmlFreeDoc(steal_pointer(&a->request));
        a->is_due = a->is_due || (a->rc && a->rc != -EIO);
        if (!a->is_due && !a->told)
            manager->events.written(manager->data, a->name, a->value, a->rc);
        a->told = a->told || !a->is_due;
    }
    manager->repeat |= rc && manager->repeats;
    manager->calls = false;
    write_wanted(manager);
}

/* Everything that is due, in one call. */
static void write_wanted(struct attr_manager *manager)
{
    if (!seat_is_open(manager->seat) || manager->calls)
        return;
    manager->first = manager->attributes;
    manager->calls = manager->repeats = manager->repeat;
    manager->repeat = false;
    for (struct attribute *a = manager->first; a; a = a->next) {
        a->request = a->is_due ? write_request("update-both", a) : NULL;
        a->is_due = false;
        manager->calls |= a->request != NULL;
    }
    if (manager->calls)
        seat_call(manager->seat, write_run, write_done);
}

static void manager_up(void *owner)
{
    struct attr_manager *manager = owner;

    for (struct attribute *a = manager->attributes; a; a = a->next) {
        a->is_due = true;
        a->told = false;
    }
    write_wanted(manager);
}

static void manager_down(void *owner, int rc)
{
    const struct attr_manager *manager = owner;

    manager->events.down(manager->data, rc);
}

struct attr_manager *attr_manager_open(struct loop *loop, const struct attr_manager_events *events,
                                       void *data)
{
    static const struct seat_kind kind = {.open = open_daemon,
                                          .close = close_daemon,
                                          .read = read_daemon,
                                          .up = manager_up,
                                          .down = manager_down};
    struct attr_manager *manager = xcalloc(1, sizeof(*manager));

    pacemaker_prepare();
    *manager = (struct attr_manager){.daemon.name = "attrd", .events = *events, .data = data};
    manager->seat = seat_new(loop, &kind, manager);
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
    for (struct attribute *a = manager->attributes; a; a = a->next)
        a->is_due = true;
    manager->repeat = true;
    write_wanted(manager);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What must outlive this node's processes: the epoch file, in two copies (lib/base/dual_file.c).
 * The node attribute `<redis>-epoch` tells which promotion the node's data are of: to people, to
 * rules, and to a watch that begins. Each write of it has Pacemaker calculate anew.
 */
#include "watch/core/watch.h"

#include "lib/base/dual_file.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define FILE_LATE_MS 5000
#define CIB_MS       20000
#define AGAIN_MS     500
#define BEGIN_MS     5000 /* a primary is guarded by then, with the file alone if need be */
#define LEADS_MS     500  /* an epoch lasts that long before a primary's is written to the CIB */
#define QUIET_MS     2000 /* and before a replica's is */

static struct {
    struct protocol_event begin; /* the file's content, and who else holds data by the attributes */
    struct worker *disk;         /* syncing a file takes as long as the disk likes */
    char *path;
    char *text; /* that is being written to the file */
    struct worker *cib;
    char *name;              /* <redis>-epoch */
    int64_t in_cib;          /* its value, or the one on its way there; -1: none, or not known */
    int64_t held[NODES_MAX]; /* all of its values, in the order of watch.nodes; -1: none */
    struct loop_timer *quiet, *again, *late, *slow;
    bool is_read;
} epochs;

/* ---- the file ---- */

static int write_file_run(void *data)
{
    return dual_file_write(epochs.path, epochs.text, 0600);
}

static void write_file_done(void *data, int rc)
{
    loop_timer_stop(epochs.slow);
    free(epochs.text);
    if (rc)
        log_error("%s could not be written: %s; no promotion here until it can", epochs.path,
                  strerror(-rc));
    watch_event(data, &(struct protocol_event){.kind = PROTOCOL_EVENT_FILE, .number = !rc});
}

static void write_is_slow(void *data)
{
    log_warning("writing %s takes more than %d ms; see the disk", epochs.path, FILE_LATE_MS);
}

void watch_epochs_write_file(const struct watch *watch)
{
    epochs.text = redis_record_format(&watch->protocol.record);
    loop_timer_start(epochs.slow, FILE_LATE_MS);
    /* It is free: the protocol asks for one at a time. */
    (void)worker_start(epochs.disk, write_file_run, write_file_done);
}

/* 0, also without a file: this is the first start here then. -errno: the file cannot be used, so
 * this server must not lead. */
static int read_epoch_file(struct protocol_record *record)
{
    cleanup_free char *text = NULL;
    int rc = dual_file_read(epochs.path, &text);

    if (rc == -ENOENT)
        return 0;
    if (!rc)
        rc = redis_record_parse(text, record);
    if (rc)
        log_error("%s cannot be used: %s; restore it, or remove it if this node's data may be "
                  "given up",
                  epochs.path, strerror(-rc));
    return rc;
}

/* ---- the CIB's copy ---- */

/* The file was not written while this node was off: the higher epoch is the later one. */
static void note_holder(struct protocol_record *record, uint32_t node, uint64_t epoch)
{
    struct redis_holder *held = protocol_holder_slot(record, node, epoch);

    if (held && epoch > held->epoch)
        *held = (struct redis_holder){.node = node, .epoch = epoch};
}

static void begin(struct watch *watch)
{
    if (!watch->protocol.file.loaded)
        watch_event(watch, &epochs.begin);
}

/* A primary that was found running must not be left alone because Pacemaker hangs. */
static void begin_without_cib(void *data)
{
    struct watch *watch = data;

    if (watch->protocol.config.was_primary)
        begin(watch);
}

static int read_run(void *data)
{
    const struct nodes *nodes = &((const struct watch *)data)->nodes;
    int rc = 0;

    for (size_t i = 0; !rc && i < nodes->count; i++) {
        cleanup_free char *value = NULL;

        rc = attr_get(nodes->node[i].name, epochs.name, deadline_in(CIB_MS), &value);
        if (!value || parse_int64(value, 0, INT64_MAX, &epochs.held[i]) < 0)
            epochs.held[i] = -1;
    }
    return rc;
}

/* The protocol begins when all were read. Without the CIB Pacemaker promotes nobody either. */
static void read_done(void *data, int rc)
{
    struct watch *watch = data;

    if (rc) {
        log_warning("%s could not be read from the CIB: %s", epochs.name, strerror(-rc));
        loop_timer_start(epochs.again, AGAIN_MS);
        return;
    }
    for (size_t i = 0; i < watch->nodes.count; i++) {
        if (epochs.held[i] >= 0)
            note_holder(&epochs.begin.record, watch->nodes.node[i].id, (uint64_t)epochs.held[i]);
    }
    epochs.in_cib = epochs.held[watch->nodes.local];
    epochs.is_read = true;
    begin(watch);
}

static void read_cib(void *data)
{
    (void)worker_start(epochs.cib, read_run, read_done); /* before anything is written */
}

/* The epoch of this node's data is settled, and the CIB may have another. */
static bool is_due(const struct protocol *p)
{
    return epochs.is_read && p->server.answered && p->server.state == MEMBER_SERVER_RESPONDING &&
           !p->election.in_progress && !protocol_role_is_moving(p) && !p->early.promoted &&
           protocol_is_idle(p) && p->server.snapshot.link != MEMBER_LINK_SYNCING &&
           (int64_t)p->outgoing.epoch != epochs.in_cib;
}

static int write_cib_run(void *data)
{
    const struct watch *watch = data;
    cleanup_free char *text = xasprintf("%" PRId64, epochs.in_cib);

    return attr_set_permanent(watch->context.node, epochs.name, text, deadline_in(CIB_MS));
}

static void write_cib_done(void *data, int rc)
{
    if (!rc)
        return;
    log_warning("%s could not be written to the CIB: %s", epochs.name, strerror(-rc));
    epochs.in_cib = -1; /* it is written again, a little later */
    loop_timer_start(epochs.quiet, QUIET_MS);
}

static void write_cib(void *data)
{
    const struct watch *watch = data;

    if (!is_due(&watch->protocol) || worker_busy(epochs.cib))
        return;
    epochs.in_cib = (int64_t)watch->protocol.outgoing.epoch;
    (void)worker_start(epochs.cib, write_cib_run, write_cib_done);
}

/* A primary's comes first: a node that was passed over has no other place to learn of it, should
 * this one be stopped soon. But Pacemaker plans anew then, and may have an address to start. */
void watch_epochs_update(const struct watch *watch)
{
    if (!is_due(&watch->protocol))
        loop_timer_stop(epochs.quiet);
    else if (!loop_timer_is_running(epochs.quiet))
        loop_timer_start(epochs.quiet, protocol_is_primary(&watch->protocol) ? LEADS_MS : QUIET_MS);
}

int watch_epochs_open(struct watch *watch)
{
    int rc;

    epochs.begin.kind = PROTOCOL_EVENT_RECORD;
    epochs.path = xasprintf("%s/%s", watch->context.state_dir, REDIS_WATCH_EPOCHS);
    epochs.name = xasprintf("%s-epoch", watch->context.instance);
    epochs.disk = worker_new(watch->loop, watch);
    epochs.cib = worker_new(watch->loop, watch);
    epochs.again = loop_timer_new(watch->loop, read_cib, watch);
    epochs.quiet = loop_timer_new(watch->loop, write_cib, watch);
    epochs.late = loop_timer_new(watch->loop, begin_without_cib, watch);
    epochs.slow = loop_timer_new(watch->loop, write_is_slow, NULL);
    loop_timer_start(epochs.late, BEGIN_MS);
    rc = read_epoch_file(&epochs.begin.record);
    if (!rc)
        read_cib(watch);
    return rc;
}

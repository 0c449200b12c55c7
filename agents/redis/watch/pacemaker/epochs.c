// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and writes the epoch file, which has two copies (lib/base/dual_file.c), and its summary in
 * the CIB. Each write to the CIB makes the scheduler run again, so those writes are delayed.
 */
#include "agents/redis/watch/pacemaker/epochs.h"

#include "agents/redis/watch/core/epoch_file.h"
#include "agents/redis/watch/core/stall.h"
#include "agents/redis/watch/pacemaker/attributes.h"
#include "agents/redis/watch/pacemaker/disconnected.h"
#include "lib/base/dual_file.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/watermark.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

constexpr int SLOW_WRITE_MS = 5000;
constexpr int CIB_RETRY_MS = 500;
constexpr int STARTUP_TIMEOUT_MS = 5000; /* After this, a primary's watch starts without the CIB. */
constexpr int PRIMARY_CIB_DELAY_MS = 500;
constexpr int REPLICA_CIB_DELAY_MS = 2000;
#define EPOCH_UNKNOWN (-1)

struct epoch_store {
    struct watch *watch;
    struct protocol_event initial_record; /* The file's contents, merged with the attributes. */
    struct loop_timer *startup_timer;

    /* The epoch file. */
    char *path;
    char *pending_text;               /* The contents that are being written. */
    struct protocol_record pending;   /* The record in those. */
    struct quorum_position watermark; /* What was read after that write. */
    int replaced_error;               /* Why the file was unusable before that write, or 0. */
    struct worker *disk_worker;       /* fsync() can take arbitrarily long. */
    struct loop_timer *slow_write_timer;

    /* The attribute. */
    char *attribute;
    struct worker *cib_worker;
    struct loop_timer *read_retry_timer, *write_timer;
    bool has_read_cib;
    struct protocol_disconnected disconnected; /* What the CIB had at startup. */
    int64_t node_epochs[NODES_MAX]; /* The values at startup, in the order of watch->nodes. */
    int64_t published_epoch;        /* The local value that was written or is being written. */
    int64_t scheduled_ms;           /* When the next write became necessary. */
};

/* ---- The epoch file ---- */

/* Shows the gate which epochs `record` has ended, and reads its watermark. Returns 0 or -errno. */
static int read_watermark(const struct epoch_store *store, const struct protocol_record *record,
                          struct quorum_position *position)
{
    const char *directory = store->watch->context.state_dir;
    bool is_durable =
        record->timeline_count && record->timelines[record->timeline_count - 1].is_durable;
    cleanup_close int fd = watermark_open(directory, is_durable);
    struct watermark mark = {};
    int rc = fd < 0 ? fd : watermark_end_epochs(fd, protocol_ended_in(record), &mark);

    position->epoch = rc ? 0 : mark.epoch;
    position->offset = rc ? 0 : mark.offset;
    /* Without a watermark, the vote stays open. The file monitor reports an unreadable one. */
    return rc == -ENOENT ? 0 : rc;
}

/* Writes the epoch file. This runs on the worker's thread. */
static int write_file(void *data)
{
    struct epoch_store *store = data;
    struct epoch_file replaced;
    int rc = epoch_file_load(store->path, &replaced);

    store->replaced_error = rc == -ENOENT ? 0 : rc;
    rc = dual_file_write(store->path, store->pending_text, 0600);
    return rc ? rc : read_watermark(store, &store->pending, &store->watermark);
}

static void on_file_written(void *data, int rc)
{
    struct epoch_store *store = data;

    loop_timer_stop(store->slow_write_timer);
    free(steal_pointer(&store->pending_text));
    /* The record in memory is complete, and without a write no server could be promoted. */
    if (!rc && store->replaced_error) {
        cleanup_free char *problem = state_file_problem(store->replaced_error);

        log_error("%s %s; it was written again from memory", store->path, problem);
    }
    if (rc)
        log_error("could not write %s: %s; this server cannot be promoted until that is fixed",
                  store->path, strerror(-rc));
    watch_event(store->watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_FILE,
                                                       .number = !rc,
                                                       .watermark = store->watermark});
}

static void on_slow_write(void *data)
{
    const struct epoch_store *store = data;

    log_warning("writing %s is taking more than %d ms; check the disk", store->path, SLOW_WRITE_MS);
}

void epoch_store_write(struct epoch_store *store)
{
    struct watch *watch = store->watch;
    const struct epoch_file file = {.protocol = watch->protocol->record,
                                    .history = watch->history.record,
                                    .names = watch->past_names};

    store->pending_text = epoch_file_write(&file);
    store->pending = file.protocol;
    watch->history.needs_write = false;
    loop_timer_start(store->slow_write_timer, SLOW_WRITE_MS);
    (void)worker_start(store->disk_worker, write_file, on_file_written);
}

static int read_file(struct epoch_store *store)
{
    struct epoch_file file;
    int rc = epoch_file_load(store->path, &file);

    /* This is the first start on this node. A watermark would be that of another cluster. */
    if (rc == -ENOENT)
        return state_file_write(store->watch->context.state_dir, WATERMARK_FILE, nullptr);
    if (rc) {
        cleanup_free char *problem = state_file_problem(rc);

        log_error("%s %s; see redis-ha status", store->path, problem);
        return rc;
    }
    store->initial_record.record = file.protocol;
    (void)read_watermark(store, &file.protocol, &store->initial_record.watermark);
    store->watch->history.record = file.history;
    store->watch->past_names = file.names;
    return 0;
}

/* ---- Startup ---- */

/*
 * Merges a node's epoch attribute into the record. The file was not updated while this node was
 * offline, so an attribute can be more recent.
 */
static void merge_node_epoch(struct protocol_record *record, uint32_t node, uint64_t epoch)
{
    struct redis_holder *holder = protocol_holder_slot(record, node, epoch);

    if (holder && epoch > holder->epoch)
        *holder = (struct redis_holder){.node = node, .epoch = epoch};
}

static void start_protocol(struct epoch_store *store)
{
    if (!store->watch->protocol->file.loaded)
        watch_event(store->watch, &store->initial_record);
}

/*
 * Starts the protocol without the CIB if the server was the primary. A primary that is already
 * running must not remain unsupervised because Pacemaker hangs.
 */
static void on_startup_timeout(void *data)
{
    struct epoch_store *store = data;

    if (store->watch->protocol->config.was_primary)
        start_protocol(store);
}

/* Reads the attributes of every node. This runs on the worker's thread. */
static int read_attributes(void *data)
{
    struct epoch_store *store = data;
    const struct nodes *nodes = &store->watch->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        cleanup_free char *value = nullptr;
        int rc =
            attr_get(nodes->node[i].name, store->attribute, deadline_in(CIB_PERMANENT_MS), &value);

        if (rc)
            return rc;
        if (!value || parse_int64(value, 0, INT64_MAX, &store->node_epochs[i]) < 0)
            store->node_epochs[i] = EPOCH_UNKNOWN;
    }
    return disconnected_read(store->watch->context.instance, &store->disconnected);
}

/*
 * Merges the epochs and starts the protocol, or retries. Waiting for the CIB costs nothing, because
 * Pacemaker cannot promote without it either.
 */
static void on_attributes_read(void *data, int rc)
{
    struct epoch_store *store = data;
    const struct nodes *nodes = &store->watch->nodes;

    if (rc) {
        log_warning("could not read %s from the CIB: %s", store->attribute, strerror(-rc));
        loop_timer_start(store->read_retry_timer, CIB_RETRY_MS);
        return;
    }
    for (size_t i = 0; i < nodes->count; i++) {
        if (store->node_epochs[i] != EPOCH_UNKNOWN)
            merge_node_epoch(&store->initial_record.record, nodes->node[i].id,
                             (uint64_t)store->node_epochs[i]);
    }
    protocol_merge_disconnected(&store->initial_record.record, &store->disconnected);
    store->published_epoch = store->node_epochs[nodes->local];
    store->has_read_cib = true;
    start_protocol(store);
}

/*
 * Starts the worker that reads the attributes. The worker is idle here, because nothing is written
 * until the attributes have been read.
 */
static void start_reading_attributes(void *data)
{
    struct epoch_store *store = data;

    (void)worker_start(store->cib_worker, read_attributes, on_attributes_read);
}

/* ---- The attribute ---- */

static bool needs_attribute_write(const struct epoch_store *store)
{
    const struct protocol *p = store->watch->protocol;

    if (!store->has_read_cib || !protocol_may_publish_epoch(p) || stall_is_in_progress(p))
        return false;
    return (int64_t)p->outgoing.epoch != store->published_epoch;
}

/* Writes the epoch attribute. This runs on the worker's thread. */
static int write_attribute(void *data)
{
    const struct epoch_store *store = data;
    cleanup_free char *value = xasprintf("%" PRId64, store->published_epoch);

    return attr_set_permanent(store->watch->context.node, store->attribute, value,
                              deadline_in(CIB_PERMANENT_MS));
}

static void on_attribute_written(void *data, int rc)
{
    struct epoch_store *store = data;

    if (!rc)
        return;
    log_warning("could not write %s to the CIB: %s", store->attribute, strerror(-rc));
    store->published_epoch = EPOCH_UNKNOWN;
    loop_timer_start(store->write_timer, REPLICA_CIB_DELAY_MS);
}

/*
 * The attributes keep older data from being promoted. A replica's may wait, because the primary's
 * already shows that the epoch exists.
 */
static bool must_wait(const struct epoch_store *store)
{
    if (protocol_is_primary(store->watch->protocol))
        return false;
    return attributes_must_wait(store->watch->attributes, store->scheduled_ms);
}

static void on_write_timer(void *data)
{
    struct epoch_store *store = data;

    if (!needs_attribute_write(store) || worker_busy(store->cib_worker))
        return;
    if (must_wait(store)) {
        loop_timer_start(store->write_timer, CIB_RETRY_MS);
        return;
    }
    store->published_epoch = (int64_t)store->watch->protocol->outgoing.epoch;
    (void)worker_start(store->cib_worker, write_attribute, on_attribute_written);
}

/*
 * A primary writes sooner than a replica. If it is stopped shortly afterwards, the attribute is the
 * only way for a node that missed the promotion to learn of it. It does not write at once, because
 * that would abort a transition that may still have to start the virtual IP.
 */
void epoch_store_update(struct epoch_store *store)
{
    bool is_primary = protocol_is_primary(store->watch->protocol);

    if (!needs_attribute_write(store)) {
        loop_timer_stop(store->write_timer);
        return;
    }
    if (loop_timer_is_running(store->write_timer))
        return;
    store->scheduled_ms = clock_ms();
    loop_timer_start(store->write_timer, is_primary ? PRIMARY_CIB_DELAY_MS : REPLICA_CIB_DELAY_MS);
}

int epoch_store_open(struct watch *watch, struct epoch_store **result)
{
    struct epoch_store *store = xcalloc(1, sizeof(*store));
    int rc;

    *result = store;
    store->watch = watch;
    store->initial_record.kind = PROTOCOL_EVENT_RECORD;
    store->path = xasprintf("%s/%s", watch->context.state_dir, REDIS_WATCH_EPOCHS);
    store->attribute = xasprintf("%s-epoch", watch->context.instance);
    store->disk_worker = worker_new(watch->loop, store);
    store->cib_worker = worker_new(watch->loop, store);
    store->read_retry_timer = loop_timer_new(watch->loop, start_reading_attributes, store);
    store->write_timer = loop_timer_new(watch->loop, on_write_timer, store);
    store->startup_timer = loop_timer_new(watch->loop, on_startup_timeout, store);
    store->slow_write_timer = loop_timer_new(watch->loop, on_slow_write, store);
    loop_timer_start(store->startup_timer, STARTUP_TIMEOUT_MS);
    rc = read_file(store);
    if (rc)
        return rc;
    start_reading_attributes(store);
    return 0;
}

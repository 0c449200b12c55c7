// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the gate's barrier against a model that takes each reply through both steps on its
 * own. Every two bytes are a call and its argument. The input is also parsed as a gate's status,
 * which must survive a round trip.
 */
#include "fuzz.h"

#include "agents/redis/gate/core/barrier.h"
#include "lib/base/str.h"
#include "lib/ha/redis_resource/messages/gate_status.h"

#define CALLS_MAX 2048
#define REPLICAS  4

/* The low three bits select the call, so the corpus spells these as the digits 0 to 7. */
enum call {
    CALL_HOLD,
    CALL_QUERY,
    CALL_PRIMARY,
    CALL_REPLICA,
    CALL_OTHER_PRIMARY,
    CALL_OTHER_REPLICA,
    CALL_REQUIRE,
    CALL_CLOSE,
    CALLS
};

struct reply {
    uint64_t ticket;
    bool is_queried; /* A query has been sent since it was read. */
    int64_t offset;  /* This is the result of step 1, or -1. */
    uint64_t query;  /* The number of the query that has given that result. */
    bool has_passed;
};

struct model {
    struct barrier barrier;
    bool has_query;
    char replid;        /* This is 0 without a session. */
    bool has_been_full; /* The barrier has merged batches, so it may release later. */
    int64_t offset, now_us;
    int64_t shown[REPLICAS];
    uint64_t queries, asked[REPLICAS], answered[REPLICAS]; /* These count queries to the primary. */
    size_t count;
    struct reply reply[CALLS_MAX];
};

static bool is_replicated(const struct model *model, const struct reply *reply)
{
    size_t count = 0, required = model->barrier.orders.required;

    for (size_t i = 0; i < REPLICAS; i++)
        count += model->shown[i] >= reply->offset && model->answered[i] >= reply->query;
    return reply->offset >= 0 && required && count >= required;
}

static void pass_replies(struct model *model)
{
    for (size_t i = 0; i < model->count; i++)
        model->reply[i].has_passed |= is_replicated(model, &model->reply[i]);
}

/* Sends a query. If one is outstanding, it counts as answered with BUSY. */
static void begin_query(struct model *model)
{
    barrier_ask_primary(&model->barrier);
    model->has_query = true;
    model->queries++;
    for (size_t i = 0; i < model->count; i++)
        model->reply[i].is_queried = true;
}

static void reset_session(struct model *model, char replid)
{
    model->replid = replid;
    model->count = 0;
    model->offset = 0;
    model->has_been_full = false;
    for (size_t i = 0; i < REPLICAS; i++) {
        model->shown[i] = -1;
        model->asked[i] = 0;
    }
}

static void on_primary(struct model *model, const struct barrier_position *position)
{
    bool is_primary = position && position->is_primary && position->replid[0] == 'a';
    bool ends = model->replid && !is_primary;

    if (position && !model->has_query)
        begin_query(model);
    model->has_query = false;
    model->has_been_full |= model->barrier.count == BARRIER_BATCHES_MAX;
    require(barrier_on_primary(&model->barrier, position, model->now_us) == ends);
    if (ends || !is_primary) {
        reset_session(model, 0);
        return;
    }
    if (!model->replid)
        reset_session(model, position->replid[0]);
    model->offset = position->offset;
    for (size_t i = 0; i < model->count; i++)
        if (model->reply[i].is_queried && model->reply[i].offset < 0) {
            model->reply[i].offset = position->offset;
            model->reply[i].query = model->queries;
        }
    pass_replies(model);
}

static void on_replica(struct model *model, size_t replica, const struct barrier_position *position)
{
    bool counts = position && position->is_linked && position->replid[0] == model->replid &&
                  position->offset >= 0;

    barrier_on_replica(&model->barrier, replica, position);
    model->shown[replica] = counts ? position->offset : -1;
    model->answered[replica] = model->asked[replica];
    if (counts)
        pass_replies(model);
    barrier_ask_replica(&model->barrier, replica);
    model->asked[replica] = model->queries;
}

/* Makes one call. A primary's offset never decreases within a session, but a replica's may. */
static void make_call(struct model *model, enum call call, uint8_t argument)
{
    struct barrier_position position = {.replid = "a"};
    bool has_role = true;

    if (call == CALL_OTHER_PRIMARY || call == CALL_OTHER_REPLICA) {
        position.replid[0] = argument & 32 ? 'a' : 'b';
        has_role = argument & 64;
    }
    if (call == CALL_HOLD && model->replid) {
        model->reply[model->count++] =
            (struct reply){.ticket = barrier_hold(&model->barrier), .offset = -1};
    } else if (call == CALL_QUERY) {
        begin_query(model);
    } else if (call == CALL_PRIMARY || call == CALL_OTHER_PRIMARY) {
        position.is_primary = has_role;
        position.offset = model->offset + argument % 4;
        on_primary(model, &position);
    } else if (call == CALL_REPLICA || call == CALL_OTHER_REPLICA) {
        position.is_linked = has_role;
        position.offset = model->offset + 1 - argument / REPLICAS % 8;
        on_replica(model, argument % REPLICAS, &position);
    } else if (call == CALL_REQUIRE) {
        model->barrier.orders.required = argument % REPLICAS;
    } else if (call == CALL_CLOSE && argument & REPLICAS) {
        on_primary(model, nullptr);
    } else if (call == CALL_CLOSE) {
        on_replica(model, argument % REPLICAS, nullptr);
    }
}

/* Checks that the barrier releases the same replies, and asks for the queries that others need. */
static void compare(const struct model *model)
{
    const struct barrier *barrier = &model->barrier;
    bool needs_primary = barrier_needs_primary(barrier), needs_replica = false;

    for (size_t i = 0; i < REPLICAS; i++)
        needs_replica |= barrier_needs_replica(barrier, i);
    require(barrier->has_session == (model->replid != 0));
    for (const struct reply *reply = model->reply; reply < model->reply + model->count; reply++) {
        if (reply->ticket <= barrier->released) {
            require(reply->has_passed && reply->offset <= barrier->released_offset);
        } else if (!model->has_been_full) {
            require(!reply->has_passed);
            if (reply->offset < 0)
                require(needs_primary);
            else if (barrier->orders.required && !is_replicated(model, reply))
                require(needs_replica);
        }
    }
}

static void check_status(const uint8_t *data, size_t size)
{
    cleanup_free char *line = xasprintf("%.*s", (int)size, size ? (const char *)data : "");
    cleanup_free char *first = nullptr, *second = nullptr;
    struct gate_status status;

    if (!accepted("status", gate_status_read(line, &status)))
        return;
    first = gate_status_write(&status);
    for (const char *c = first; *c; c++)
        require(*c >= ' ' && *c <= '~');
    require(gate_status_read(first, &status));
    second = gate_status_write(&status);
    require(str_eq(first, second));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct model model;

    model = (struct model){.barrier.orders = {.epoch = 1, .replid = "a", .required = 1}};
    for (size_t i = 0; i < size / 2 && i < CALLS_MAX; i++) {
        model.now_us += BARRIER_LIMIT_US / 16;
        make_call(&model, (enum call)(data[2 * i] % CALLS), data[2 * i + 1]);
        compare(&model);
    }
    accepted("release", model.barrier.released > 0);
    check_status(data, size);
    return 0;
}

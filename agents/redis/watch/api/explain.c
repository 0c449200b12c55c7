// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Turns the results of an election and the reasons for a write pause into text.
 */
#include "agents/redis/watch/api/explain.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/messages/dataset.h"

void explain_member(const struct protocol_member *member, const struct redis_state_message *state,
                    const struct display_record *display, struct report_node *node)
{
    /* An agent stops the daemon together with its server, so no later status arrives. */
    bool was_stopped = !member->in_group && state->server == MEMBER_SERVER_STOPPED;

    if (!member->in_ring)
        node->presence = REPORT_OFFLINE;
    else if (member->in_group && member->fresh)
        node->presence = REPORT_PRESENT;
    else
        node->presence = REPORT_SILENT;
    node->status = was_stopped ? PROTOCOL_STATUS_DOWN : display->status;
    node->epoch = state->epoch;
    node->offset = state->offset;
    node->priority = state->priority;
    node->keys = display->keys;
    node->is_interim = display->diagnostics.is_interim;
    node->is_hung = state->suspect == member->id || state->server == MEMBER_SERVER_HUNG;
    node->dataset = (struct report_dataset){
        .epoch = state->files_missing ? display->diagnostics.loaded_epoch : state->epoch,
        .offset = state->files_missing ? display->diagnostics.loaded_offset : state->offset,
        .is_exact = state->exact,
        /* A server that lacks its files is ineligible too, but its promotion can be forced. */
        .rejects_commands = !state->eligible && !state->files_missing,
        .files_missing = state->files_missing,
    };
}

const char *explain_successor(const struct watch *watch)
{
    const struct protocol *p = watch->protocol;
    struct report report = {};
    const struct report_node *best;

    for_each_member (p, m)
        explain_member(m, &m->last, &history_of(&watch->history, p, m)->display,
                       &report.nodes[report.node_count++]);
    best = report_find_most_data(&report);
    return best ? p->member[best - report.nodes].name : "";
}

/* Returns the argument for a suggested force-promote command. */
static const char *successor_or_placeholder(const struct watch *watch)
{
    const char *successor = explain_successor(watch);

    return *successor ? successor : "NODE";
}

/*
 * Returns the data directory of a node. Only the local one is known, so for other nodes it returns
 * the name of the setting.
 */
static const char *data_directory(const struct watch *watch, uint32_t node)
{
    const struct redis_conf *conf = watch->server.conf;

    if (node != watch->protocol->config.self || !conf)
        return "`dir`";
    return redis_conf_data_dir(conf);
}

void explain_absent_node(const struct watch *watch, uint32_t node, char *text, size_t size)
{
    const struct protocol_member *member = protocol_find_member(watch->protocol, node);
    bool is_online = member && member->in_ring;
    const char *name = node_map_name(watch->node_map, node);

    snprintf(text, size,
             "start %s%s, or if it is lost, run redis-ha force-promote %s. No primary: %s may have "
             "newer data%s",
             is_online ? "Redis on " : "", name, successor_or_placeholder(watch), name,
             watch->protocol->startup.left_s ? "; waiting for startup_wait" : "");
}

static void explain_missing_files(const struct watch *watch, uint32_t node, char *text, size_t size)
{
    cleanup_free char *reason =
        finding_reason(FINDING_DATA_FILES_MISSING, "dir", data_directory(watch, node), "node",
                       node_map_name(watch->node_map, node));

    snprintf(text, size, "%s", reason);
}

#define CHOOSE_DATA "choose the data to keep with redis-ha force-promote NODE. No primary: "

static const char *const reasons_to_choose[] = {
    [RANK_REASON_DIVERGED] = "servers have missed an unproven promotion",
    [RANK_REASON_UNRELATED_DATA] = "the datasets have different origins",
    [RANK_REASON_NO_POSITION] = "the AOF files do not show which is newest",
    [RANK_REASON_BEHIND_UPSTREAM] = "no server has all writes of the former upstream",
};

void explain_election(const struct watch *watch, char *text, size_t size)
{
    const struct rank_result *rank = &watch->protocol->election.rank;
    const char *node = rank->node ? node_map_name(watch->node_map, rank->node) : "another node";
    const char *successor = successor_or_placeholder(watch);

    switch (rank->reason) {
    case RANK_REASON_NONE:
        snprintf(text, size, "the servers have not been ranked yet");
        break;
    case RANK_REASON_NOT_FINAL:
        snprintf(text, size, "waiting until the replication offset of %s is final", node);
        break;
    case RANK_REASON_HOLDER_ABSENT:
        explain_absent_node(watch, rank->node, text, size);
        break;
    case RANK_REASON_AHEAD:
        snprintf(text, size,
                 "check why Redis on %s hangs or rejects commands, or run redis-ha force-promote "
                 "%s. No primary: %s has newer data",
                 node, successor, node);
        break;
    case RANK_REASON_NO_PROOF:
        snprintf(
            text, size,
            "bring Redis on %s back, or run redis-ha force-promote %s. No primary: only %s may "
            "have some acknowledged writes",
            node, successor, node);
        break;
    case RANK_REASON_AOF_INCOMPLETE:
        snprintf(text, size, "waiting until %s has written its AOF", node);
        break;
    case RANK_REASON_LAG:
        snprintf(text, size,
                 "to accept data loss, run redis-ha force-promote %s. No primary: the replication "
                 "lag of every replica exceeds max_lag",
                 successor);
        break;
    case RANK_REASON_FILES_MISSING:
        explain_missing_files(watch, rank->node, text, size);
        break;
    case RANK_REASON_LOAD_ERRORS:
        snprintf(text, size,
                 "see redis-ha status. No primary: Redis on %s has rejected commands of its AOF",
                 node);
        break;
    case RANK_REASON_DIVERGED:
    case RANK_REASON_UNRELATED_DATA:
    case RANK_REASON_NO_POSITION:
    case RANK_REASON_BEHIND_UPSTREAM:
        snprintf(text, size, CHOOSE_DATA "%s", reasons_to_choose[rank->reason]);
        break;
    case RANK_REASON_NO_CANDIDATE:
        snprintf(text, size,
                 "check replica-priority, or run redis-ha force-promote %s. No primary: no server "
                 "is eligible",
                 successor);
        break;
    }
}

void explain_pause(unsigned reasons, char *text, size_t size)
{
    /* These are in the order of the bits of enum protocol_pause. */
    static const char *const names[] = {"no lease", "not all nodes have reported", "a higher epoch",
                                        "promotion", "switchover"};
    size_t length = (size_t)snprintf(text, size, "%s", reasons ? "" : "none");

    for (size_t i = 0; i < ARRAY_SIZE(names) && length < size; i++) {
        if (reasons & (1U << i))
            length += (size_t)snprintf(text + length, size - length, "%s%s", length ? ", " : "",
                                       names[i]);
    }
}

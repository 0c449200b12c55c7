// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ties every field of the epoch file, the display record and the report to its text.
 */
#include "format_samples.h"

#include "agents/redis/watch/core/epoch_file.h"

// clang-format off
#define INFO_LINE(info) \
    FIXED("\ninfo"), \
    VALUE(" maxmemory=4096", info.maxmemory, "4096"), \
    VALUE(" redis_version=7.2.4", info.redis_version, "7.2.4"), \
    VALUE(" valkey_version=8.1.1", info.valkey_version, "8.1.1"), \
    VALUE(" used_memory=2048", info.used_memory, "2048"), \
    VALUE(" maxmemory_policy=noeviction", info.maxmemory_policy, "noeviction"), \
    VALUE(" rdb_last_save_time=1024", info.rdb_last_save_time, "1024"), \
    VALUE(" rdb_last_bgsave_status=err", info.rdb_last_bgsave_status, "err")

#define OOM_LINE(oom) \
    VALUE("\noom limit=6001", oom.limit, 6001), \
    VALUE(" server=6002", oom.server_s, 6002), \
    VALUE(" epoch=6003", oom.server_epoch, 6003), \
    VALUE(" fork=6004", oom.fork_s, 6004), \
    VALUE(" sync=6005", oom.sync_s, 6005), \
    VALUE(" stall=6007", oom.stall_s, 6007), \
    VALUE(" stalled=1", oom.is_stalled, true), \
    OR("", oom.is_stalled, false), \
    VALUE(" swapped=6008", oom.swapped, 6008)

#define LOST_LINE(loss) \
    VALUE("\nlost since=6101", loss.since_s, 6101), \
    VALUE(" file=aof", loss.file, LOST_FILE_AOF), \
    OR(" file=none", loss.file, LOST_FILE_NONE), \
    OR(" file=rdb", loss.file, LOST_FILE_RDB), \
    OR(" file=directory", loss.file, LOST_FILE_DIRECTORY), \
    OR(" file=watermark", loss.file, LOST_FILE_WATERMARK), \
    OR(" file=watermark-contents", loss.file, LOST_FILE_WATERMARK_CONTENTS), \
    BOOLEAN(" repaired=", loss.is_repaired)

#define STATUSES(prefix, name) \
    VALUE(prefix "primary", name, PROTOCOL_STATUS_PRIMARY), \
    OR(prefix "down", name, PROTOCOL_STATUS_DOWN), \
    OR(prefix "loading", name, PROTOCOL_STATUS_LOADING), \
    OR(prefix "paused", name, PROTOCOL_STATUS_PAUSED), \
    OR(prefix "replica", name, PROTOCOL_STATUS_REPLICA), \
    OR(prefix "syncing", name, PROTOCOL_STATUS_SYNCING), \
    OR(prefix "disconnected", name, PROTOCOL_STATUS_DISCONNECTED), \
    OR(prefix "waiting", name, PROTOCOL_STATUS_SEALED)

#define CAUSES(prefix, name) \
    VALUE(prefix "crashed", name, REDIS_CAUSE_CRASHED), \
    OR(prefix "first", name, REDIS_CAUSE_FIRST), \
    OR(prefix "started", name, REDIS_CAUSE_STARTED), \
    OR(prefix "moved", name, REDIS_CAUSE_MOVED), \
    OR(prefix "hung", name, REDIS_CAUSE_HUNG), \
    OR(prefix "lost", name, REDIS_CAUSE_LOST), \
    OR(prefix "forced", name, REDIS_CAUSE_FORCED), \
    OR(prefix "stayed", name, REDIS_CAUSE_STAYED), \
    OR(prefix "full", name, REDIS_CAUSE_FULL), \
    OR(prefix "detached", name, REDIS_CAUSE_DETACHED), \
    OR(prefix "unreached", name, REDIS_CAUSE_UNREACHABLE), \
    OR(prefix "killed", name, REDIS_CAUSE_KILLED), \
    OR(prefix "gate", name, REDIS_CAUSE_GATE), \
    OR(prefix "reconfigured", name, REDIS_CAUSE_RECONFIGURED), \
    OR(prefix "takeover", name, REDIS_CAUSE_TAKEOVER)

#define SPARSE_FLAG(text, name) VALUE(text "=1", name, true), OR("", name, false)

#define UPSTREAM_LINE(keyword, n, status) \
    VALUE("\n" keyword " address=" keyword ":6379", status.address, keyword ":6379"), \
    VALUE(" test=" #n "001", status.test_id, n##001), \
    VALUE(" state=ready", status.state, UPSTREAM_READY), \
    OR(" state=unknown", status.state, UPSTREAM_UNKNOWN), \
    OR(" state=unusable", status.state, UPSTREAM_UNUSABLE), \
    OR(" state=retired", status.state, UPSTREAM_RETIRED), \
    OR(" state=own-standby", status.state, UPSTREAM_OWN_STANDBY), \
    OR(" state=lost-data", status.state, UPSTREAM_LOST_DATA), \
    VALUE(" problem=" keyword, status.problem, keyword), \
    SPARSE_FLAG(" exceeds-memory", status.exceeds_memory), \
    SPARSE_FLAG(" responded", status.has_responded), \
    SPARSE_FLAG(" compatible", status.is_compatible), \
    SPARSE_FLAG(" cluster", status.is_cluster), \
    SPARSE_FLAG(" primary", status.is_primary), \
    SPARSE_FLAG(" lacks-history", status.lacks_history), \
    SPARSE_FLAG(" needs-password", status.needs_password), \
    VALUE(" server-port=" #n "002", status.server_port, n##002), \
    VALUE(" ping-period=" #n "003", status.ping_period_s, n##003), \
    VALUE(" run=" #n "004", status.run, n##004), \
    VALUE(" keys=" #n "005", status.keys, n##005), \
    VALUE(" memory=" #n "006", status.memory, n##006), \
    VALUE(" replid=" #n "100000000000000000000000000000000000000", status.replid.byte, 0x##n##1), \
    VALUE(" replid2=" #n "200000000000000000000000000000000000000", status.replid2.byte, 0x##n##2), \
    VALUE(" offset=" #n "007", status.offset, n##007), \
    VALUE(" replid2-offset=" #n "008", status.replid2_offset, n##008), \
    SPARSE_FLAG(" has-lag", status.has_lag), \
    VALUE(" lag-bytes=" #n "009", status.lag_bytes, n##009), \
    VALUE(" lag=" #n "010", status.lag_s, n##010)
// clang-format on

#define RECORD struct epoch_file
static const struct piece epochs_sample[] = {
    FIXED("redis-ha-epochs 2"),
    FIXED("\ngeneration"),
    VALUE(" 1001", protocol.generation, 1001),
    FIXED("\nover"),
    VALUE(" 1002", protocol.ended, 1002),
    FIXED("\nserved"),
    VALUE(" 1003", history.served_s, 1003),
    FIXED("\nstored"),
    VALUE(" 1004", protocol.stored.epoch, 1004),
    VALUE(" 1005", protocol.stored.offset, 1005),
    BOOLEAN(" ", protocol.stored.exact),
    FIXED(" 0"),
    VALUE(" ee000000000000000000000000000000000000ff",
          protocol.stored.replid.byte, [0] = 0xee, [19] = 0xff),
    IMPLIED(protocol.timeline_count, 1),
    IMPLIED(history.epochs[0].promotion.epoch, 281483566645249),
    FIXED("\ntimeline"),
    VALUE(" 281483566645249", protocol.timelines[0].epoch, 281483566645249),
    VALUE(" 1007", protocol.timelines[0].primary, 1007),
    VALUE(" 1008", protocol.timelines[0].begin, 1008),
    VALUE(" 1009", protocol.timelines[0].from, 1009),
    CAUSES(" ", history.epochs[0].promotion.cause),
    VALUE(" 1010", history.epochs[0].promotion.unix_s, 1010),
    VALUE(" f3000000000000000000000000000000000000ff",
          protocol.timelines[0].replid.byte, [0] = 0xf3, [19] = 0xff),
    VALUE(" 1012", history.epochs[0].promotion.downtime_ms, 1012),
    VALUE(" 1013", history.epochs[0].promotion.keys, 1013),
    VALUE(" 1014", history.epochs[0].promotion.until_s, 1014),
    VALUE(" 1015", history.epochs[0].last_offset.offset, 1015),
    VALUE(" 1016", history.epochs[0].last_offset.shared_s, 1016),
    VALUE(" 1017", history.epochs[0].last_offset.last_s, 1017),
    VALUE(" 1018", history.epochs[0].last_offset.keys, 1018),
    FIXED("\nquorum"),
    VALUE(" parent=1019", protocol.timelines[0].parent, 1019),
    BOOLEAN(" durable=", protocol.timelines[0].is_durable),
    VALUE(" proof=2", protocol.timelines[0].proof, REDIS_PROOF_MISSING),
    OR(" proof=1", protocol.timelines[0].proof, REDIS_PROOF_GIVEN),
    OR(" proof=0", protocol.timelines[0].proof, REDIS_PROOF_NOT_NEEDED),
    IMPLIED(protocol.timelines[0].servers.count, 2),
    VALUE(" server=1020", protocol.timelines[0].servers.node[0], 1020),
    VALUE(" server=1021", protocol.timelines[0].servers.node[1], 1021),
    SPARSE_FLAG(" retraction", protocol.timelines[0].trusts_retraction),
    VALUE(" given-up=1022", protocol.timelines[0].given_up, 1022),
    OR("", protocol.timelines[0].given_up, 0),
    FIXED("\nupstream"),
    VALUE(" id=1201", protocol.timelines[0].upstream, 1201),
    BOOLEAN(" final=", protocol.timelines[0].is_final),
    FIXED("\nresumption"),
    VALUE(" epoch=1101", protocol.timelines[0].resumption.epoch, 1101),
    VALUE(" from=1102", protocol.timelines[0].resumption.from.epoch, 1102),
    VALUE(" offset=1103", protocol.timelines[0].resumption.from.offset, 1103),
    BOOLEAN("\noutage unobserved=", history.epochs[0].promotion.is_unobserved),
    VALUE(" oom-limit=1104", history.epochs[0].promotion.oom_limit, 1104),
    OR("", history.epochs[0].promotion.oom_limit, 0),
    VALUE(" restore=1", history.epochs[0].promotion.is_restore, true),
    OR("", history.epochs[0].promotion.is_restore, false),
    IMPLIED(protocol.holder_count, 1),
    FIXED("\nheld"),
    VALUE(" 1023", protocol.holders[0].node, 1023),
    VALUE(" 1024", protocol.holders[0].epoch, 1024),
    BOOLEAN(" ", protocol.holders[0].written_off),
    FIXED("\ndisconnected"),
    VALUE(" epoch=1104", protocol.disconnected_epoch, 1104),
    VALUE(" offset=1105", protocol.disconnected.offset, 1105),
    VALUE(" holders=1106", protocol.disconnected.holders, 1106),
    FIXED("\ntotals"),
    VALUE(" 1025", history.totals.epoch, 1025),
    VALUE(" 1026", history.totals.failovers, 1026),
    VALUE(" 1027", history.totals.switchovers, 1027),
    VALUE(" 1028", history.totals.downtime_ms, 1028),
    IMPLIED(protocol.vote.is_valid, true),
    FIXED("\nvote"),
    VALUE(" epoch=1029", protocol.vote.accepted.epoch, 1029),
    VALUE(" offset=1030", protocol.vote.accepted.offset, 1030),
    OR(" offset=18446744073709551615", protocol.vote.accepted.offset, QUORUM_ALL),
    VALUE(" unmarked=1031", protocol.vote.unmarked, 1031),
    FIXED("\nend"),
    IMPLIED(names.count, 1),
    FIXED("\nnames"),
    VALUE(" epoch=1032", names.promotions[0].epoch, 1032),
    VALUE(" primary=n1", names.promotions[0].primary, "n1"),
    VALUE(" from=n2", names.promotions[0].from, "n2"),
    OR(" from=-", names.promotions[0].from, ""),
    FIXED("\n"),
    {},
};
#undef RECORD

static char *write_epochs(const void *record)
{
    return epoch_file_write(record);
}

static bool read_epochs(const char *wire, void *record)
{
    return epoch_file_read(wire, record) == 0;
}

#define RECORD struct display_record
static const struct piece display_sample[] = {
    FIXED("server"),
    STATUSES(" status=", status),
    VALUE(" since=2001", since_s, 2001),
    VALUE(" served=2002", served_s, 2002),
    VALUE(" until=2003", until_s, 2003),
    VALUE(" keys=2004", keys, 2004),
    VALUE(" killed=1", killed, true),
    OR("", killed, false),
    VALUE(" loaded-epoch=2005", diagnostics.loaded_epoch, 2005),
    VALUE(" loaded-offset=2006", diagnostics.loaded_offset, 2006),
    VALUE(" unreachable=2007", diagnostics.unreachable_ms, 2007),
    VALUE(" unheard=2008", diagnostics.unheard_node, 2008),
    VALUE(" longest-silence=2009", diagnostics.longest_silence_ms, 2009),
    VALUE(" interim=1", diagnostics.is_interim, true),
    OR("", diagnostics.is_interim, false),
    VALUE(" last-copy=1", diagnostics.is_last_copy, true),
    OR("", diagnostics.is_last_copy, false),
    VALUE(" tls=1", uses_tls, true),
    OR("", uses_tls, false),
    VALUE(" haproxy=proxy", haproxy, "proxy"),
    VALUE(" startup-wait=applies", diagnostics.startup_wait, STARTUP_WAIT_APPLIES),
    OR(" startup-wait=off", diagnostics.startup_wait, STARTUP_WAIT_OFF),
    OR(" startup-wait=minority", diagnostics.startup_wait, STARTUP_WAIT_MINORITY),
    OR(" startup-wait=loading", diagnostics.startup_wait, STARTUP_WAIT_LOADING),
    OR(" startup-wait=empty", diagnostics.startup_wait, STARTUP_WAIT_EMPTY),
    OR(" startup-wait=superseded", diagnostics.startup_wait, STARTUP_WAIT_SUPERSEDED),
    OR(" startup-wait=disconnected", diagnostics.startup_wait, STARTUP_WAIT_DISCONNECTED),
    VALUE(" wait-left=2101", diagnostics.wait_left_s, 2101),
    VALUE(" set-aside=2102", set_aside_epoch, 2102),
    VALUE(" damaged=2201", damaged, 2201),
    VALUE(" load-done=2202", progress.done, 2202),
    VALUE(" load-total=2203", progress.total, 2203),
    VALUE(" maxclients=2204", max_clients, 2204),
    VALUE(" gate-wait=2205", gate_wait_ms, 2205),
    VALUE(" loss=2291", loss.percent, 2291),
    VALUE(" loss-at=2292", loss.suspect, 2292),
    VALUE(" repairs=2293", failing_repairs, 2293),
    FIXED("\npromotion"),
    VALUE(" epoch=2010", promotion.epoch, 2010),
    VALUE(" time=2011", promotion.unix_s, 2011),
    CAUSES(" cause=", promotion.cause),
    VALUE(" downtime=2012", promotion.downtime_ms, 2012),
    VALUE(" unobserved=1", promotion.is_unobserved, true),
    OR("", promotion.is_unobserved, false),
    VALUE(" keys=2013", promotion.keys, 2013),
    VALUE(" until=2014", promotion.until_s, 2014),
    VALUE(" oom-limit=2206", promotion.oom_limit, 2206),
    VALUE(" restore=1", promotion.is_restore, true),
    OR("", promotion.is_restore, false),
    FIXED("\nended"),
    VALUE(" epoch=2015", primary_epoch, 2015),
    VALUE(" offset=2016", last_offset.offset, 2016),
    VALUE(" keys=2017", last_offset.keys, 2017),
    VALUE(" shared=2018", last_offset.shared_s, 2018),
    VALUE(" last=2019", last_offset.last_s, 2019),
    OOM_LINE(oom),
    LOST_LINE(file_loss),
    FIXED("\ntotals"),
    VALUE(" epoch=2020", totals.epoch, 2020),
    VALUE(" failovers=2021", totals.failovers, 2021),
    VALUE(" switchovers=2022", totals.switchovers, 2022),
    VALUE(" downtime=2023", totals.downtime_ms, 2023),
    UPSTREAM_LINE("upstream", 4, upstream),
    UPSTREAM_LINE("tested", 5, tested),
    INFO_LINE(info),
    FIXED("\n"),
    {},
};
#undef RECORD

static char *write_display(const void *record)
{
    char text[SAMPLE_SIZE];

    return strndup(text, display_write(record, text, sizeof(text)));
}

static bool read_display(const char *wire, void *record)
{
    return display_read(wire, strlen(wire), record);
}

#define RECORD struct report
static const struct piece report_sample[] = {
    FIXED("redis-ha-report 2"),
    VALUE(" resource=redis", resource, "redis"),
    NODE_NAME(" ", "node", node, "n1"),
    VALUE(" state=blocked", state, REPORT_BLOCKED),
    OR(" state=has-primary", state, REPORT_HAS_PRIMARY),
    OR(" state=electing", state, REPORT_ELECTING),
    OR(" state=no-quorum", state, REPORT_NO_QUORUM),
    OR(" state=standby", state, REPORT_STANDBY),
    VALUE(" reason=ahead", reason, RANK_REASON_AHEAD),
    OR(" reason=none", reason, RANK_REASON_NONE),
    OR(" reason=not-final", reason, RANK_REASON_NOT_FINAL),
    OR(" reason=holder-absent", reason, RANK_REASON_HOLDER_ABSENT),
    OR(" reason=lag", reason, RANK_REASON_LAG),
    OR(" reason=unrelated-data", reason, RANK_REASON_UNRELATED_DATA),
    OR(" reason=no-position", reason, RANK_REASON_NO_POSITION),
    OR(" reason=no-candidate", reason, RANK_REASON_NO_CANDIDATE),
    OR(" reason=files-missing", reason, RANK_REASON_FILES_MISSING),
    OR(" reason=no-proof", reason, RANK_REASON_NO_PROOF),
    OR(" reason=aof-incomplete", reason, RANK_REASON_AOF_INCOMPLETE),
    OR(" reason=diverged", reason, RANK_REASON_DIVERGED),
    OR(" reason=load-errors", reason, RANK_REASON_LOAD_ERRORS),
    OR(" reason=behind-upstream", reason, RANK_REASON_BEHIND_UPSTREAM),
    NODE_NAME(" ", "primary", primary, "n2"),
    NODE_NAME(" ", "successor", successor, "n3"),
    VALUE(" down-since=3001", down_since_s, 3001),
    BOOLEAN(" down-since-exact=", is_down_since_exact),
    VALUE(" canceled-switchovers=3002", canceled_switchovers, 3002),
    BOOLEAN(" awaits-promote=", awaits_promote),
    VALUE(" quorum-servers=3003", quorum_servers, 3003),
    BOOLEAN(" durable=", is_durable),
    IMPLIED(has_totals, true),
    VALUE(" failovers=3004", totals.failovers, 3004),
    VALUE(" switchovers=3005", totals.switchovers, 3005),
    VALUE(" downtime=3006", totals.downtime_ms, 3006),
    VALUE(" write-rate=3204", write_rate, 3204),
    VALUE(" ticks-since=3007", ticks_since_s, 3007),
    VALUE(" ticks-late=3008", late_ms, 3008),
    VALUE(" certificate=/etc/redis.crt", certificate, "/etc/redis.crt"),
    VALUE(" certificate-until=3009", certificate_s, 3009),
    VALUE(" haproxy=proxy", haproxy, "proxy"),
    IMPLIED(foreign_count, 2),
    VALUE(" foreign=192.0.2.30", foreign[0], "192.0.2.30"),
    VALUE(" foreign=192.0.2.31", foreign[1], "192.0.2.31"),
    VALUE(" obstacle=\"a constraint\"", obstacle, "a constraint"),
    VALUE(" startup-wait=applies", startup_wait, STARTUP_WAIT_APPLIES),
    OR(" startup-wait=off", startup_wait, STARTUP_WAIT_OFF),
    OR(" startup-wait=minority", startup_wait, STARTUP_WAIT_MINORITY),
    OR(" startup-wait=loading", startup_wait, STARTUP_WAIT_LOADING),
    OR(" startup-wait=empty", startup_wait, STARTUP_WAIT_EMPTY),
    OR(" startup-wait=superseded", startup_wait, STARTUP_WAIT_SUPERSEDED),
    OR(" startup-wait=disconnected", startup_wait, STARTUP_WAIT_DISCONNECTED),
    VALUE(" wait-left=3101", wait_left_s, 3101),
    VALUE(" upstream-epoch=3301", standby.epoch, 3301),
    VALUE(" retired=a300000000000000000000000000000000000000", standby.retired.byte, 0xa3),
    VALUE(" replacing-epoch=3302", standby.replacing_epoch, 3302),
    IMPLIED(heartbeats.is_known, true),
    FIXED("\nheartbeats"),
    VALUE(" node-down-after=3010", heartbeats.node_down_after_ms, 3010),
    BOOLEAN(" early-promotion=", heartbeats.early_promotion),
    BOOLEAN(" can-bind=", heartbeats.can_bind),
    BOOLEAN(" needs-majority=", heartbeats.needs_majority),
    BOOLEAN(" equal-votes=", heartbeats.has_equal_votes),
    IMPLIED(node_count, 1),
    FIXED("\nnode"),
    NODE_NAME(" ", "name", nodes[0].name, "n4"),
    VALUE(" presence=present", nodes[0].presence, REPORT_PRESENT),
    OR(" presence=offline", nodes[0].presence, REPORT_OFFLINE),
    OR(" presence=silent", nodes[0].presence, REPORT_SILENT),
    STATUSES(" status=", nodes[0].status),
    VALUE(" since=3011", nodes[0].since_s, 3011),
    VALUE(" until=3012", nodes[0].until_s, 3012),
    VALUE(" epoch=3013", nodes[0].epoch, 3013),
    VALUE(" offset=3014", nodes[0].offset, 3014),
    VALUE(" priority=3015", nodes[0].priority, 3015),
    VALUE(" host=192.0.2.14", nodes[0].host, "192.0.2.14"),
    VALUE(" port=3016", nodes[0].port, 3016),
    VALUE(" keys=3017", nodes[0].keys, 3017),
    VALUE(" lag=3018", nodes[0].lag_s, 3018),
    OR(" lag=-1", nodes[0].lag_s, -1),
    VALUE(" vote=joining", nodes[0].vote, REPORT_VOTE_JOINING),
    OR(" vote=counts", nodes[0].vote, REPORT_VOTE_COUNTS),
    OR(" vote=missing", nodes[0].vote, REPORT_VOTE_MISSING),
    OR(" vote=writing-aof", nodes[0].vote, REPORT_VOTE_WRITING_AOF),
    OR(" vote=no-fsync", nodes[0].vote, REPORT_VOTE_NO_FSYNC),
    OR(" vote=incomplete", nodes[0].vote, REPORT_VOTE_INCOMPLETE),
    VALUE(" no-fsync=1", nodes[0].lacks_fsync, true),
    VALUE(" no-aof=1", nodes[0].lacks_aof, true),
    OR("", nodes[0].lacks_aof, false),
    BOOLEAN(" hung=", nodes[0].is_hung),
    BOOLEAN(" awaited=", nodes[0].awaited),
    BOOLEAN(" interim=", nodes[0].is_interim),
    BOOLEAN(" busy=", nodes[0].is_busy),
    BOOLEAN(" disk-wait=", nodes[0].awaits_disk),
    BOOLEAN(" last-copy=", nodes[0].is_last_copy),
    VALUE(" set-aside=3102", nodes[0].set_aside_epoch, 3102),
    VALUE(" damaged=3201", nodes[0].damaged, 3201),
    VALUE(" repairs=3294", nodes[0].failing_repairs, 3294),
    VALUE(" load-done=3292", nodes[0].progress.done, 3292),
    VALUE(" load-total=3293", nodes[0].progress.total, 3293),
    FIXED("\ndataset"),
    VALUE(" epoch=3019", nodes[0].dataset.epoch, 3019),
    VALUE(" offset=3020", nodes[0].dataset.offset, 3020),
    BOOLEAN(" exact=", nodes[0].dataset.is_exact),
    BOOLEAN(" files-missing=", nodes[0].dataset.files_missing),
    BOOLEAN(" rejects-commands=", nodes[0].dataset.rejects_commands),
    FIXED("\npeer"),
    BOOLEAN(" sends-heartbeats=", nodes[0].peer.sends_heartbeats),
    BOOLEAN(" stalls-ring=", nodes[0].peer.stalls_ring),
    VALUE(" longest-silence=3021", nodes[0].peer.longest_silence_ms, 3021),
    NODE_NAME(" ", "unheard", nodes[0].peer.unheard, "n5"),
    NODE_NAME(" ", "broken-link", nodes[0].peer.broken_link, "p6"),
    BOOLEAN(" resigned=", nodes[0].peer.has_resigned),
    VALUE(" loss=3391", nodes[0].peer.loss_percent, 3391),
    NODE_NAME(" ", "loss-at", nodes[0].peer.loss_suspect, "n7"),
    INFO_LINE(nodes[0].info),
    OOM_LINE(nodes[0].oom),
    LOST_LINE(nodes[0].file_loss),
    FIXED("\npath"),
    VALUE(" blocked=3022", nodes[0].path.blocked, 3022),
    VALUE(" unfit=3023", nodes[0].path.unfit, 3023),
    BOOLEAN(" as-primary=", nodes[0].path.is_unfit_as_primary),
    BOOLEAN(" inbound=", nodes[0].path.is_inbound),
    BOOLEAN(" outbound=", nodes[0].path.is_outbound),
    VALUE(" host=192.0.2.24", nodes[0].path.host, "192.0.2.24"),
    VALUE(" port=3024", nodes[0].path.port, 3024),
    UPSTREAM_LINE("upstream", 4, nodes[0].upstream),
    UPSTREAM_LINE("tested", 5, nodes[0].tested),
    FIXED("\ngate"),
    VALUE(" state=open", nodes[0].gate.state, GATE_OPEN),
    OR(" state=off", nodes[0].gate.state, GATE_OFF),
    OR(" state=refused", nodes[0].gate.state, GATE_REFUSED),
    OR(" state=starting", nodes[0].gate.state, GATE_STARTING),
    OR(" state=failed", nodes[0].gate.state, GATE_FAILED),
    OR(" state=standby", nodes[0].gate.state, GATE_STANDBY),
    OR(" state=stalled", nodes[0].gate.state, GATE_STALLED),
    VALUE(" port=3025", nodes[0].gate.port, 3025),
    VALUE(" required=3026", nodes[0].gate.required, 3026),
    VALUE(" linked=3027", nodes[0].gate.linked, 3027),
    VALUE(" clients=3028", nodes[0].gate.clients, 3028),
    VALUE(" oldest-held-us=3029", nodes[0].gate.oldest_held_us, 3029),
    VALUE(" holds=3030", nodes[0].gate.holds, 3030),
    VALUE(" held-us=3031", nodes[0].gate.held_us, 3031),
    VALUE(" unanswered=3032", nodes[0].gate.unanswered, 3032),
    VALUE(" age-ms=3033", nodes[0].gate.age_ms, 3033),
    BOOLEAN(" misses-primary=", nodes[0].gate.misses_primary),
    VALUE(" ended=3034", nodes[0].gate.ended, 3034),
    VALUE(" released-epoch=3035", nodes[0].gate.released_epoch, 3035),
    VALUE(" released-offset=3036", nodes[0].gate.released_offset, 3036),
    VALUE(" watermark-epoch=3202", nodes[0].gate.watermark_epoch, 3202),
    BOOLEAN(" syncs-aof=", nodes[0].gate.syncs_aof),
    VALUE(" syncing-ms=3211", nodes[0].gate.syncing_ms, 3211),
    VALUE(" syncing-bytes=3212", nodes[0].gate.syncing_bytes, 3212),
    VALUE(" syncs=3213", nodes[0].gate.syncs, 3213),
    VALUE(" synced-us=3214", nodes[0].gate.synced_us, 3214),
    VALUE(" recent-sync-us=3215", nodes[0].gate.recent_sync_us, 3215),
    VALUE(" passes-through=1", nodes[0].gate.passes_through, true),
    OR("", nodes[0].gate.passes_through, false),
    VALUE(" filtered=1", nodes[0].gate.is_filtered, true),
    OR("", nodes[0].gate.is_filtered, false),
    VALUE(" filter-error=3216", nodes[0].gate.filter_error, 3216),
    VALUE(" problem=\"no reply\"", nodes[0].gate.problem, "no reply"),
    FIXED("\ncompared"),
    BOOLEAN(" rejected-writes=", nodes[0].comparison.has_rejected_writes),
    NODE_NAME(" ", "primary", nodes[0].comparison.primary, "n6"),
    VALUE(" unknown=1", nodes[0].comparison.unknown, REPORT_UNKNOWN_MODULES),
    OR(" unknown=2", nodes[0].comparison.unknown, REPORT_UNKNOWN_USERS),
    OR(" unknown=4", nodes[0].comparison.unknown, REPORT_UNKNOWN_SETTINGS),
    FIXED("\ndiffers group=modules"),
    VALUE(" count=3037", nodes[0].comparison.groups[REPORT_GROUP_MODULES].count, 3037),
    VALUE(" text=modules", nodes[0].comparison.groups[REPORT_GROUP_MODULES].text, "modules"),
    FIXED("\ndiffers group=users"),
    VALUE(" count=3038", nodes[0].comparison.groups[REPORT_GROUP_USERS].count, 3038),
    VALUE(" text=users", nodes[0].comparison.groups[REPORT_GROUP_USERS].text, "users"),
    FIXED("\ndiffers group=settings"),
    VALUE(" count=3039", nodes[0].comparison.groups[REPORT_GROUP_SETTINGS].count, 3039),
    VALUE(" text=settings", nodes[0].comparison.groups[REPORT_GROUP_SETTINGS].text, "settings"),
    FIXED("\ndiffers group=harmless"),
    VALUE(" count=3040", nodes[0].comparison.groups[REPORT_GROUP_HARMLESS].count, 3040),
    VALUE(" text=harmless", nodes[0].comparison.groups[REPORT_GROUP_HARMLESS].text, "harmless"),
    FIXED("\ndiffers group=surplus"),
    VALUE(" count=3041", nodes[0].comparison.groups[REPORT_GROUP_SURPLUS].count, 3041),
    VALUE(" text=surplus", nodes[0].comparison.groups[REPORT_GROUP_SURPLUS].text, "surplus"),
    IMPLIED(promotion_count, 1),
    FIXED("\npromotion"),
    VALUE(" time=3042", promotions[0].when_s, 3042),
    NODE_NAME(" ", "from", promotions[0].from, "n7"),
    NODE_NAME(" ", "to", promotions[0].to, "n8"),
    CAUSES(" cause=", promotions[0].cause),
    VALUE(" proof=given", promotions[0].proof, REDIS_PROOF_GIVEN),
    OR(" proof=not-needed", promotions[0].proof, REDIS_PROOF_NOT_NEEDED),
    OR(" proof=missing", promotions[0].proof, REDIS_PROOF_MISSING),
    VALUE(" downtime=3043", promotions[0].downtime_ms, 3043),
    BOOLEAN(" unobserved=", promotions[0].is_unobserved),
    VALUE(" lost=3044", promotions[0].lost, 3044),
    OR(" lost=-1", promotions[0].lost, -1),
    VALUE(" keys=3045", promotions[0].keys, 3045),
    VALUE(" keys-before=3046", promotions[0].keys_before, 3046),
    VALUE(" until=3047", promotions[0].until_s, 3047),
    VALUE(" last=3048", promotions[0].last_s, 3048),
    VALUE(" oom-limit=6006", promotions[0].oom_limit, 6006),
    VALUE(" restore=1", promotions[0].is_restore, true),
    OR("", promotions[0].is_restore, false),
    IMPLIED(endpoint_count, 1),
    FIXED("\nprobe"),
    NODE_NAME(" ", "node", endpoints[0].node, "n9"),
    VALUE(" host=192.0.2.10", endpoints[0].host, "192.0.2.10"),
    VALUE(" port=3049", endpoints[0].port, 3049),
    VALUE(" error=3050", endpoints[0].error, 3050),
    VALUE(" last-success=3051", endpoints[0].last_success_s, 3051),
    VALUE(" use=writes", endpoints[0].use, REPORT_PORT_WRITES),
    OR(" use=reads", endpoints[0].use, REPORT_PORT_READS),
    OR("", endpoints[0].use, REPORT_PORT_UNKNOWN),
    FIXED("\nend"),
    {},
};
#undef RECORD

static char *write_report(const void *record)
{
    return report_write(record);
}

static bool read_report(const char *wire, void *record)
{
    return report_read(wire, record) == 0;
}

static void missing_info_value_is_unknown(void **unused)
{
    struct info_values values;

    info_values_extract("# Memory\r\nmaxmemory_human:4K\r\nmaxmemory:4096\r\n", &values);
    assert_string_equal(values.maxmemory, "4096");
    info_values_extract("# Memory\r\nmaxmemory_human:4K\r\nold_maxmemory:1\r\n", &values);
    assert_string_equal(values.maxmemory, "");
}

static void display_record_is_never_cut_within_a_line(void **unused)
{
    struct display_record record = {}, read;
    char whole[SAMPLE_SIZE], text[SAMPLE_SIZE];

    assemble(display_sample, nullptr, &record, whole);
    for (size_t room = 0; room < strlen(whole); room++) {
        size_t length = display_write(&record, text, room);

        assert_true(length <= room && (!length || whole[length - 1] == '\n'));
        assert_int_equal(display_read(text, length, &read), room > strcspn(whole, "\n"));
        assert_string_equal(read.info.maxmemory, "");
    }
}

static void proxy_nodes_are_not_mixed_up_with_servers(void **state)
{
    static struct report report = {
        .resource = "redis",
        .node = "n1",
        .node_count = 1,
        .nodes = {{.name = "n1", .path = {.unfit = 1, .port = 6379}}},
        .proxy_count = 2,
        .proxies = {{.name = "p1"}, {.name = "p2", .path = {.unfit = 4, .port = 6380}}},
    };
    static struct report decoded;
    cleanup_free char *text = report_write(&report);

    assert_non_null(strstr(text, "\nproxy name=p2 "));
    assert_int_equal(report_read(text, &decoded), 0);
    assert_int_equal(decoded.node_count, 1);
    assert_int_equal(decoded.proxy_count, 2);
    assert_int_equal(decoded.nodes[0].path.port, 6379);
    assert_int_equal(decoded.proxies[1].path.port, 6380);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEXT_TEST(epochs, struct epoch_file),
        TEXT_TEST(display, struct display_record),
        TEXT_TEST(report, struct report),
        cmocka_unit_test(proxy_nodes_are_not_mixed_up_with_servers),
        cmocka_unit_test(missing_info_value_is_unknown),
        cmocka_unit_test(display_record_is_never_cut_within_a_line),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

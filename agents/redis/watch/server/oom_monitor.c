// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The kernel counts the victims of its OOM killer for each cgroup, but names them only in its log,
 * which a container cannot read. A process counts as the victim if it fails right after the count
 * of its cgroup has risen.
 */
#include "agents/redis/watch/server/oom_monitor.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/process/memory.h"
#include <inttypes.h>
#include <time.h>

/* Redis has reaped even a large fork within this time after the kill. */
constexpr int REAP_MS = 3000;
constexpr int LOCATE_MS = 3000; /* The interval at which a move to another cgroup is looked for. */
constexpr int STALL_MS = 1000;  /* A shorter silence is no stall, and a shorter relief ends none. */

struct oom_monitor {
    struct watch *watch;
    struct memory_group group;
    int64_t located_ms;
    int64_t count;   /* The kills in that cgroup, or -1 if it is unknown. */
    int64_t rose_ms; /* When it rose without a known victim, or 0. */
    /* These are as of the end of the last fork. */
    int64_t ended_forks, full_syncs;
    size_t online; /* The replicas that had completed their sync, in the previous reply. */
    /* These are about the server's present silence. */
    struct memory_sample sample;
    int64_t awaited_ms; /* When it was last seen to wait for memory, or 0. */
};

static void locate(struct oom_monitor *monitor)
{
    struct memory_group group;

    monitor->located_ms = clock_ms();
    memory_find_group(monitor->watch->local.process.pid, &group);
    if (monitor->count >= 0 && str_eq(group.directory, monitor->group.directory))
        return;
    monitor->group = group;
    monitor->count = memory_group_oom_kills(&group);
}

/* Returns true if the count has risen since the last call. */
static bool has_risen(struct oom_monitor *monitor)
{
    int64_t before = monitor->count;

    monitor->count = memory_group_oom_kills(&monitor->group);
    return before >= 0 && monitor->count > before;
}

static void record(struct oom_monitor *monitor, const char *victim)
{
    struct oom_kills *kills = &monitor->watch->history.display.oom;

    kills->limit = (uint64_t)memory_group_limit(&monitor->group);
    log_error("the kernel has killed %s for lack of memory; the limit is %" PRIu64 " MB", victim,
              kills->limit / 1000000);
    oom_kills_save(&monitor->watch->context, kills);
    monitor->rose_ms = 0;
}

static void end_silence(struct oom_monitor *monitor)
{
    monitor->sample = (struct memory_sample){};
    monitor->awaited_ms = 0;
    monitor->watch->history.display.oom.is_stalled = false;
}

bool oom_monitor_on_silence(struct oom_monitor *monitor, int64_t silent_ms)
{
    struct watch *watch = monitor->watch;
    struct oom_kills *kills = &watch->history.display.oom;
    bool was_stalled = kills->is_stalled;
    bool is_awaited;

    if (!monitor->sample.taken_ms)
        locate(monitor);
    is_awaited = memory_is_awaited(&watch->local.process, &monitor->group, &monitor->sample);
    if (is_awaited)
        monitor->awaited_ms = clock_ms();
    kills->is_stalled = silent_ms >= STALL_MS && clock_ms() < monitor->awaited_ms + STALL_MS;
    if (kills->is_stalled && !was_stalled) {
        int64_t swapped = memory_swapped(watch->local.process.pid);

        kills->stall_s = (uint64_t)time(nullptr);
        kills->swapped = swapped > 0 ? (uint64_t)swapped : 0;
        kills->limit = (uint64_t)memory_group_limit(&monitor->group);
        log_error("the server is waiting for memory; the limit is %" PRIu64 " MB",
                  kills->limit / 1000000);
        oom_kills_save(&watch->context, kills);
    }
    return is_awaited;
}

void oom_monitor_on_attach(struct oom_monitor *monitor)
{
    *monitor = (struct oom_monitor){.watch = monitor->watch, .count = -1};
    end_silence(monitor);
    locate(monitor);
}

static size_t count_online(const struct redis_info *info)
{
    size_t count = 0;

    for (size_t i = 0; i < info->replica_count; i++)
        count += info->replicas[i].online;
    return count;
}

/* A fork has ended right after a kill. INFO has no status for a sync that bypasses the disk. */
static void judge_fork(struct oom_monitor *monitor, const struct redis_info *info)
{
    struct oom_kills *kills = &monitor->watch->history.display.oom;
    bool lost_sync =
        info->full_syncs != monitor->full_syncs && count_online(info) <= monitor->online;
    bool lost_save =
        str_eq(info->rdb_save_status, "err") || str_eq(info->aof_rewrite_status, "err");

    if (!lost_sync && !lost_save)
        return;
    kills->fork_s = (uint64_t)time(nullptr);
    if (lost_sync)
        kills->sync_s = kills->fork_s;
    record(monitor, "a fork of Redis");
}

void oom_monitor_on_info(struct oom_monitor *monitor, const struct redis_info *info)
{
    int64_t ended_forks = info->forks - (info->rdb_saving || info->aof_rewriting ? 1 : 0);

    if (has_risen(monitor))
        monitor->rose_ms = clock_ms();
    end_silence(monitor);
    if (clock_ms() >= monitor->located_ms + LOCATE_MS)
        locate(monitor);
    if (ended_forks != monitor->ended_forks) {
        if (monitor->rose_ms && clock_ms() < monitor->rose_ms + REAP_MS)
            judge_fork(monitor, info);
        monitor->ended_forks = ended_forks;
        monitor->full_syncs = info->full_syncs;
    }
    monitor->online = count_online(info);
}

/* A server that has replied after a rise was not its victim, so only a new rise counts. */
void oom_monitor_on_exit(struct oom_monitor *monitor)
{
    struct oom_kills *kills = &monitor->watch->history.display.oom;

    end_silence(monitor);
    if (!has_risen(monitor))
        return;
    kills->server_s = (uint64_t)time(nullptr);
    kills->server_epoch = monitor->watch->protocol->own.epoch;
    record(monitor, "Redis");
}

struct oom_monitor *oom_monitor_open(struct watch *watch)
{
    struct oom_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->count = -1;
    watch->history.display.oom = oom_kills_load(&watch->context);
    end_silence(monitor);
    return monitor;
}

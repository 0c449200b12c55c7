// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * If the files lack the server's position, nothing is confirmed until a later reply matches them.
 */
#include "agents/redis/gate/writer.h"

#include "agents/redis/gate/job.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/ha/redis_resource/data/watermark.h"
#include <errno.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

constexpr int AVERAGED_SYNCS = 8;
/* A server that takes longer to be asked again is busy, whatever its disk does. */
constexpr int RETRY_US = 100000;

struct gate_writer {
    struct recorder recorder;
    const _Atomic uint64_t *ended;
    struct aof_sync_request request; /* The settings, and the server's last reply. */
    struct recorder_mark unloaded;
    bool needs_position, lacks_files;
    int error;

    /* One sync can take several jobs, while the server postpones its write. */
    int64_t began_us, ended_us; /* Those of the last job. */
    int64_t waited_us;          /* The duration of the sync's earlier jobs. */
    struct barrier_position synced;
    uint64_t syncing_bytes, syncs, synced_us, recent_sync_us;

    int socket;
    struct event *finished;
    struct job job;
};

static void record_duration(struct gate_writer *writer, int rc)
{
    uint64_t duration_us;

    writer->ended_us = clock_us();
    duration_us = (uint64_t)(writer->waited_us + writer->ended_us - writer->began_us);
    writer->waited_us = rc == -EAGAIN ? (int64_t)duration_us : 0;
    if (rc)
        return;
    writer->synced = writer->job.request.position;
    writer->syncs++;
    writer->synced_us += duration_us;

    uint64_t weight = MIN(writer->syncs, AVERAGED_SYNCS);

    writer->recent_sync_us = (writer->recent_sync_us * (weight - 1) + duration_us) / weight;
}

static uint64_t bytes_between(int64_t from, int64_t to)
{
    return to > from ? (uint64_t)to - (uint64_t)from : 0;
}

/*
 * Returns the bytes that the next sync may have to wait for. A rewrite syncs what it writes, but
 * the first sync after it closes the old files, and the disk then frees them.
 */
static uint64_t count_syncing(const struct gate_writer *writer)
{
    const struct barrier_position *position = &writer->request.position, *synced = &writer->synced;

    if (position->aof_base_size == synced->aof_base_size && position->aof_size >= synced->aof_size)
        return bytes_between(synced->aof_size, position->aof_size);
    return bytes_between(position->aof_base_size, position->aof_size) +
           bytes_between(0, synced->aof_size);
}

static void on_finished(evutil_socket_t fd, short what, void *data)
{
    struct gate_writer *writer = data;
    int rc;

    if (recv(fd, &rc, sizeof(rc), MSG_DONTWAIT) != sizeof(rc))
        return;
    record_duration(writer, rc);
    recorder_on_written(&writer->recorder, rc == 0);
    if (rc == -EAGAIN) {
        writer->needs_position = true;
        return;
    }
    if (rc == -ENODATA && !writer->lacks_files)
        log_error("the AOF lacks writes of the server; this node confirms none until it has them");
    writer->lacks_files = rc == -ENODATA;
    if (writer->lacks_files)
        recorder_on_position(&writer->recorder, nullptr);
    else
        writer->error = rc;
}

int gate_writer_update(struct gate_writer *writer)
{
    struct job *job = &writer->job;

    if (writer->error || writer->needs_position || !recorder_begin_write(&writer->recorder))
        return writer->error;
    if (!writer->ended)
        return -EBADF;
    writer->began_us = clock_us();
    if (writer->began_us > writer->ended_us + RETRY_US)
        writer->waited_us = 0;
    writer->syncing_bytes = count_syncing(writer);
    job->request = writer->request;
    job->unloaded = writer->unloaded;
    job->next = writer->recorder.written;
    job->may_overtake = writer->recorder.may_overtake;
    return send(writer->socket, "", 1, 0) == 1 ? 0 : -errno;
}

/* A redis-watch that has just started does not know the values yet. */
void gate_writer_configure(struct gate_writer *writer, const struct gate_settings *settings)
{
    writer->request.needs_sync = settings->needs_sync;
    if (*settings->manifest)
        snprintf(writer->request.path, sizeof(writer->request.path), "%s", settings->manifest);
    if (!settings->server_pid)
        return;
    writer->request.server_pid = settings->server_pid;
    writer->unloaded =
        (struct recorder_mark){settings->unloaded_epoch, (int64_t)settings->unloaded_offset};
}

void gate_writer_request(struct gate_writer *writer, int64_t offset)
{
    const struct recorder *recorder = &writer->recorder;

    recorder_request(&writer->recorder, offset);
    if (recorder->on_disk.epoch != recorder->requested.epoch || recorder->on_disk.offset < offset)
        writer->needs_position = true;
}

void gate_writer_request_known(struct gate_writer *writer, int64_t offset)
{
    recorder_request(&writer->recorder, offset);
}

bool gate_writer_needs_position(const struct gate_writer *writer)
{
    return writer->needs_position;
}

void gate_writer_on_position(struct gate_writer *writer, const struct barrier_position *position,
                             int64_t asked_us)
{
    /* The server keeps what it could not write, and a rewrite would then have that twice. */
    if (position && position->has_aof_error && writer->recorder.orders->is_durable) {
        aof_sync_kill_server(writer->request.server_pid);
        position = nullptr;
    }
    recorder_on_position(&writer->recorder, position);
    if (position)
        writer->request.position = *position;
    writer->request.asked_us = asked_us;
    writer->needs_position = false;
}

bool gate_writer_is_busy(const struct gate_writer *writer)
{
    return writer->needs_position || writer->recorder.is_writing;
}

int64_t gate_writer_confirm(const struct gate_writer *writer)
{
    return recorder_confirm(&writer->recorder, writer->ended ? *writer->ended : UINT64_MAX);
}

void gate_writer_describe(const struct gate_writer *writer, struct gate_status *status)
{
    int64_t now_us = clock_us(), syncing_us = 0;

    if (writer->recorder.is_writing)
        syncing_us = writer->waited_us + now_us - writer->began_us;
    else if (now_us <= writer->ended_us + RETRY_US)
        syncing_us = writer->waited_us;
    status->watermark_epoch = writer->recorder.synced.epoch;
    status->syncs_aof = true;
    status->syncing_ms = (uint64_t)syncing_us / 1000;
    status->syncing_bytes = status->syncing_ms ? writer->syncing_bytes : 0;
    status->syncs = writer->syncs;
    status->synced_us = writer->synced_us;
    status->recent_sync_us = writer->recent_sync_us;
}

struct gate_writer *gate_writer_open(struct event_base *base, const struct barrier_orders *orders,
                                     int fd)
{
    struct gate_writer *writer = xcalloc(1, sizeof(*writer));
    struct watermark mark = watermark_read(fd);

    writer->recorder =
        (struct recorder){.orders = orders, .written = {mark.epoch, (int64_t)mark.offset}};
    writer->ended = watermark_map_ended(fd);
    writer->socket = job_open(&writer->job, fd);
    writer->finished = event_new(base, writer->socket, EV_READ | EV_PERSIST, on_finished, writer);
    if (!writer->finished || event_add(writer->finished, nullptr))
        abort();
    return writer;
}

void gate_writer_close(struct gate_writer *writer)
{
    event_free(writer->finished);
    close(writer->socket);
    job_close(&writer->job);
    free(writer);
}

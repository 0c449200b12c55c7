// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The first watermark of an epoch, a file or a process follows the sync of the AOF. Later ones are
 * tentative, and are synced at the same time as the AOF. A disk that lost the last synced writes
 * would get such a one retracted, so it is replaced by a firm one when the writes pause.
 */
#include "agents/redis/gate/job.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

constexpr int PAUSE_MS = 200;

/*
 * Returns true if the files must still have the last watermark. A forced promotion can begin an
 * epoch without it, and an AOF that replaces a damaged one can have the same base number.
 */
static bool is_mark_binding(const struct job *job)
{
    const struct watermark *mark = &job->mark;

    if (job->marked_pid && job->marked_pid == job->request.server_pid)
        return true;
    if (mark->epoch == job->unloaded.epoch && mark->offset == (uint64_t)job->unloaded.offset)
        return false;
    return mark->epoch == job->next.epoch;
}

static void *sync_aof_on_request(void *data)
{
    struct job *job = data;

    while (TEMP_FAILURE_RETRY(sem_wait(&job->aof_begin)) == 0 && !job->is_closing) {
        job->aof_error = aof_sync_finish(&job->aof, job->request.server_pid);
        (void)sem_post(&job->aof_end);
    }
    return nullptr;
}

/* Returns 0 or -errno. */
static int sync_both(struct job *job)
{
    int rc;

    if (!job->mark.is_tentative) {
        rc = aof_sync_finish(&job->aof, job->request.server_pid);
        return rc ? rc : watermark_write(job->fd, &job->mark);
    }
    (void)sem_post(&job->aof_begin);
    rc = watermark_write(job->fd, &job->mark);
    (void)TEMP_FAILURE_RETRY(sem_wait(&job->aof_end));
    return job->aof_error ? job->aof_error : rc;
}

static int run_job(struct job *job)
{
    struct watermark mark = {.sequence = job->mark.sequence + 1,
                             .epoch = job->next.epoch,
                             .offset = (uint64_t)job->next.offset};
    struct watermark previous = {};
    int rc;

    /* Whatever has overwritten the file may have changed `ended` too, so a new one is needed. */
    if (watermark_read(job->fd).is_unreadable)
        return -EBADMSG;
    /* A killed gate may have left its last watermark unsynced. The other slot must outlast that. */
    if (!job->has_synced_file && fdatasync(job->fd))
        return aof_sync_as_failure(-errno);
    job->has_synced_file = true;
    if (is_mark_binding(job))
        previous = job->mark;
    rc = aof_sync_begin(&job->aof, &job->request, &previous, &mark);
    if (rc)
        return rc;
    mark.is_tentative = job->may_overtake && aof_sync_is_due(&job->aof) &&
                        job->marked_pid == job->request.server_pid;
    job->mark = mark;
    job->marked_pid = job->request.server_pid;
    return aof_sync_as_failure(sync_both(job));
}

/* An earlier gate may have been killed before it had synced the AOF, so its watermark stays. */
static void settle_if_idle(struct job *job)
{
    struct pollfd request = {.fd = job->socket, .events = POLLIN};

    if (!job->mark.is_tentative || !job->marked_pid || aof_sync_is_due(&job->aof))
        return;
    if (TEMP_FAILURE_RETRY(poll(&request, 1, PAUSE_MS)) != 0)
        return;
    job->mark.sequence++;
    job->mark.is_tentative = false;
    job->error = aof_sync_as_failure(watermark_write(job->fd, &job->mark));
}

static void *run_jobs(void *data)
{
    struct job *job = data;
    char request;

    while (TEMP_FAILURE_RETRY(recv(job->socket, &request, 1, 0)) == 1) {
        int rc = job->error ? job->error : run_job(job);

        (void)send(job->socket, &rc, sizeof(rc), MSG_NOSIGNAL);
        if (!rc || rc == -EAGAIN || rc == -ENODATA)
            settle_if_idle(job);
    }
    return nullptr;
}

int job_open(struct job *job, int fd)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
        abort();
    (void)flock(fd, LOCK_SH | LOCK_NB); /* See aof_check_after_boot(). */
    *job = (struct job){
        .fd = fd, .socket = ends[1], .aof = AOF_SYNC_CLOSED, .mark = watermark_read(fd)};
    if (sem_init(&job->aof_begin, 0, 0) || sem_init(&job->aof_end, 0, 0))
        abort();
    if (pthread_create(&job->aof_thread, nullptr, sync_aof_on_request, job) ||
        pthread_create(&job->thread, nullptr, run_jobs, job))
        abort();
    return ends[0];
}

void job_close(struct job *job)
{
    (void)pthread_join(job->thread, nullptr);
    job->is_closing = true;
    (void)sem_post(&job->aof_begin);
    (void)pthread_join(job->aof_thread, nullptr);
    close(job->socket);
    aof_sync_close(&job->aof);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Syncs the AOF and a watermark that vouches for it, on threads of its own.
 */
#ifndef RHA_REDIS_GATE_JOB_H
#define RHA_REDIS_GATE_JOB_H

#include "agents/redis/gate/aof_sync.h"
#include "agents/redis/gate/core/recorder.h"
#include <pthread.h>
#include <semaphore.h>

struct job {
    /* The owner sets these before each job, and may read them while it runs. */
    struct aof_sync_request request;
    struct recorder_mark next;     /* The position of the watermark. */
    struct recorder_mark unloaded; /* As in struct gate_settings. */
    bool may_overtake;             /* As in struct recorder. */

    /* The rest is private. */
    int fd, socket;
    struct aof_sync aof;
    struct watermark mark; /* The last one in the file. */
    pid_t marked_pid;      /* The server process that it is about, or 0 if that is unknown. */
    bool has_synced_file;
    int error; /* That of a write between two jobs. */

    pthread_t thread, aof_thread;
    sem_t aof_begin, aof_end;
    int aof_error;
    bool is_closing;
};

/*
 * `fd` is the watermark file. Returns a socket, on which a byte begins a job. The reply is an int:
 * 0, an error of aof_sync_begin(), or another -errno. *job must not be moved afterwards.
 */
int job_open(struct job *job, int fd);

/* Waits for a job that is in progress. The caller must have closed the socket. */
void job_close(struct job *job);

#endif

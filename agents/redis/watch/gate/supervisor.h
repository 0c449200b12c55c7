// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps redis-gate running. The functions block, so they must run on a worker's thread.
 */
#ifndef RHA_REDIS_WATCH_GATE_SUPERVISOR_H
#define RHA_REDIS_WATCH_GATE_SUPERVISOR_H

#include "lib/ha/redis_resource/messages/gate_control.h"

#define GATE_STARTS_MAX 5 /* The number of starts that are allowed within 30 seconds. */

/* What the event loop knows, copied for the worker. */
struct gate_task {
    struct strlist settings;
    int port, server_port;
    pid_t server_pid; /* 0 unless the server accepts connections. */
    uid_t uid;
    gid_t gid;
    size_t nodes;        /* The size of Corosync's node list. */
    bool is_in_use;      /* Some node has reported that the mode is on. */
    bool passes_through; /* The mode is off, so the gate is to hold no replies. */
    bool is_gate_only;   /* Clients have no other way to the server. */
};

struct gate_supervisor {
    const struct ocf_context *context;
    struct gate_status status; /* The result of the last call. */
    pid_t pid;                 /* The gate that the last call has polled or started, or 0. */
    bool passes_through;       /* As in the last task. */
    int reservation;           /* The socket that keeps other users off the port, or -1. */
    int64_t retry_ms;          /* No gate is started before this time. */
    int64_t begin_ms;          /* The mode does not begin before this time. */
    int failed_polls;          /* Consecutive failures. */
    uint64_t cpu_time_ns;      /* The gate's CPU time at the last of them. */
    struct rate_limit starts;
};

void gate_supervisor_open(struct gate_supervisor *supervisor, const struct ocf_context *context);

/* Adopts, starts or restarts the gate as necessary, sends it the settings, and sets `status`. */
void gate_supervisor_check(struct gate_supervisor *supervisor, const struct gate_task *task);

/* Stops the gate and frees its port. Returns 0 or -errno. */
[[nodiscard]] int gate_supervisor_stop(struct gate_supervisor *supervisor);

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parts of redis-selfcheck that main.c calls. Each prints its facts to standard output.
 */
#ifndef RHA_REDIS_SELFCHECK_PRIVATE_H
#define RHA_REDIS_SELFCHECK_PRIVATE_H

#include "lib/ha/redis_resource/messages/report.h"
#include "lib/ha/redis_resource/messages/selfcheck.h"
#include "lib/ha/scratch/scratch.h"

constexpr int RESPONSE_MS = 500; /* The time limit of one query on this node. */
constexpr int FILES_REPLY_MAX = 16
                                << 20; /* Such a reply of redis-inspect has a line for each user. */

/* What the self-check has learned about the running server before it tests the files. */
struct server_state {
    bool responds;
    const char *drift_reason; /* The result of redis_data_changes(). */
    struct strlist history;   /* The result of config_history_load(). */
};

/* Returns a numeric kernel setting, such as "vm/overcommit_memory", or -1 if it is unknown. */
int64_t kernel_setting(const char *name);

/* Prints what the save at the next stop needs. cli/facts/save_fit.c evaluates these facts. */
void report_save(const struct redis_server *server, struct redis_client *client,
                 const struct redis_info *info);
/*
 * Takes its place for a server that cannot be queried. A server may refuse us, for example because
 * redis.conf already has a new password. A restart is the remedy for that, so the size of its
 * process stands in for the size of the dataset.
 */
void report_save_without_login(const struct redis_server *server);

/*
 * Prints what would keep the next start from succeeding. Returns true if it has also reported on
 * the comparison of a running server with its files.
 */
bool report_start(struct dump *dump, const struct server_state *state);
/* Prints that the next start could not be tested, and why. */
void report_start_unverified(const char *reason);

/* These add to a request of inspect_request_files(). A scratch server has just read the files. */
void describe_next_start(const struct redis_server *server, const struct scratch_config *scratch,
                         struct strlist *request);
void describe_history(const struct redis_conf *conf, const struct strlist *history,
                      struct strlist *request);

/* Prints how the running server differs from the files that a scratch server has just read. */
void report_file_differences(const struct redis_server *server,
                             const struct scratch_config *scratch,
                             const struct server_state *state);
/*
 * Takes its place if no scratch server can start. The comparison then counts as failed, unless the
 * history shows that a restart would revert nothing.
 */
void report_run_time_changes(const struct redis_server *server, const struct server_state *state);

/*
 * Prints "subnet.IP" for each virtual IP of the cluster. Its value is "address" if an interface has
 * another address in that subnet, "route" if there is only a route without a gateway, and otherwise
 * "none". For each parameter `nic`, "interface.NAME" is 1 if that interface exists, or else 0.
 */
void report_addresses(struct deadline deadline);

/* Prints the number and addresses of the clients that bypass the gate, if they are known. */
void report_direct_clients(const struct redis_server *server, struct redis_client *client,
                           struct deadline deadline);

/* Prints the first other node whose running gate accepts no connection within the timeout. */
void report_gate_ports(const struct report *report, int timeout_ms);

/* Prints which output of the server is not understood. `info` is its reply to INFO. */
void report_misread_output(struct redis_client *client, const char *info, struct deadline deadline);

/* Prints "setting.NAME" for each setting that can clash, as far as the server responds in time. */
void report_running_settings(struct redis_client *client, struct deadline deadline);

/* Prints "haproxy.*" and "ports.*" for the Redis `resource`, if the HAProxy `id` runs here. */
void report_haproxy_limits(const char *id, const char *resource);

/*
 * Prints "outdated.PROGRAM.RESOURCE" for each running program of the Redis resource, and of every
 * Sentinel, HAProxy and VRRP resource on this node. The value is the absolute path of the first
 * file that the program has loaded and that was replaced or deleted since. It is empty if there is
 * none, and otherwise says why that is not known. The fact "outdated-end" completes the list.
 * This only reads /proc and the run directories.
 */
void report_outdated_programs(const char *redis_resource);

#endif

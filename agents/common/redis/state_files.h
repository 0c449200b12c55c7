// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the agent writes down between its actions, a file for each fact.
 *
 * In the run folder, which a boot empties:
 *   endpoint   "HOST PORT HERE" of this node's server, HERE being where this node reaches it;
 *              Sentinel's agent and sentinel-feed read it too
 *   auth       where the passwords are: the paths of auth_file and redis.conf, for Sentinel's agent
 *   tls        exists if the server speaks TLS: files that parameters name, for Sentinel's agent
 *   promoted   exists if the agent's last change of role was a promotion
 *   crashes    when the server crashed
 *   crash-reported  the pid of the last primary whose failure a monitor has reported
 *   crash-pending   the pid of a primary whose crash is not in Pacemaker's fail count yet
 *   restart    exists if a crashed server is to be started again as soon as its port is free
 *   appendonly exists until the server, which loads its data first, has redis.conf's `appendonly`
 *   early      exists while the server leads and Pacemaker has not given it the role; redis-watch's
 *   mute       exists beside `early` while that server only hands its data on; redis-watch's
 *   stored     until when the data on the disk had every write
 *   last-save  the duration of the last background save (last_save.h)
 *   watch.params  redis-watch's parameters; Sentinel's agent takes its down_after from there
 * In the state folder, which lasts:
 *   priority      the user's replica-priority
 *   min-replicas  the user's min-replicas-to-write
 *   data          where the data were when the server last ran, and what else is its own: a line
 *                 KEY=VALUE for each setting. Only compared, since the user redis can choose it
 *   set-aside     the ID of the last request of `redis-ha restore` that was carried out here
 * The server's process is noted by server_record() (common/process.h).
 */
#ifndef RHA_COMMON_REDIS_STATE_FILES_H
#define RHA_COMMON_REDIS_STATE_FILES_H

#include "common/redis/probe.h"
#include "common/state_file.h"
#include "protocol/protocol.h"
#include <time.h>

/* Notes where this server is, and what else the programs above read. 0 or -errno, logged. */
int redis_save_endpoint(const struct redis_server *server);
/* False for a server that was adopted: redis_save_endpoint() has not been called for it. */
bool redis_has_saved_endpoint(const struct redis_server *server);
/* Fills in the address that was noted, and, from the server's start until `stop`, where it listens.
 */
void redis_load_endpoint(struct redis_server *server);

/* Notes that say something by being there: `promoted`, `restart`, `appendonly`, `early`, `mute`,
 * `tls`. */
bool redis_flag_is_set(const struct redis_server *server, const char *note);
void redis_flag_set(const struct redis_server *server, const char *note, bool applies);
/* For redis-watch alone: whether the server leads, and Pacemaker has not given it the role. One
 * that only hands its data on (`mute`) may have to go on doing so after a promotion. */
bool redis_was_promoted_early(const struct redis_server *server);
/* Whether `promoted` or `early` is true of the process that runs now: a demotion starts a dead
 * primary again before it changes the notes. */
bool redis_process_was_primary(const struct redis_server *server);

/* The process was started before the last server of this resource had saved its data and ended: it
 * has older ones, and would save them over those. */
bool redis_process_is_outdated(const struct ocf_context *context, const struct proc_id *id);

/* Fills in replica-priority as the user set it in redis.conf (100, Redis's default, if it is not
 * set), and min-replicas-to-write in the same way (0: the user wants none). */
void redis_user_settings(struct redis_server *server);

/*
 * Returns how often the server has crashed in the last ten minutes. After repeated crashes a
 * demotion no longer restarts it, and leaves the recovery to Pacemaker.
 */
size_t redis_crashes_count(const struct redis_server *server);
/* Notes a crash that was just found; returns the count with it. */
size_t redis_crashes_add(const struct redis_server *server);
/* The exit reason if there were that many crashes; NULL: too few to tell. Caller frees. */
char *redis_crashes_reason(size_t crashes);

/*
 * Pacemaker records a recurring monitor's reason only along with another exit code. True: it was
 * given another reason with the code before, so this one needs a success in between. `reason` NULL:
 * there is none.
 */
bool redis_reason_is_stale(const struct redis_server *server, const char *reason);

/* ---- stored.c: until when the data on this node's disk have every write, by the day's clock. It
 * says which file a server is to load, and tells an operator what there is when all servers wait
 * after an outage ---- */

/* By the file of that kind to which the settings lead (data.c), in milliseconds. 0: there is
 * none. */
uint64_t redis_stored_in_aof(const struct redis_server *server, const struct strlist *settings);
uint64_t redis_stored_in_rdb(const struct redis_server *server, const struct strlist *settings);

/* How far the append only files go. All 0: there are none. */
struct redis_extent {
    uint64_t base, last; /* numbers of the base file and of the last one after it */
    uint64_t size;       /* bytes of all of them, which are on the disk */
};
/* Waits for the disk. */
struct redis_extent redis_stored_extent(const struct redis_server *server,
                                        const struct strlist *settings);

/* What the agent finds before it starts a server, which then writes anew. */
struct redis_stored {
    bool is_noted;
    uint64_t until_s; /* its data have every write until then; 0: there are none */
    enum protocol_files files;
    bool from_aof; /* the server loads them */
};
/* A note in the run folder, for redis-watch. A server that no agent has started has none: all is 0.
 */
void redis_stored_save(const struct ocf_context *context, const struct redis_stored *stored);
struct redis_stored redis_stored_load(const struct ocf_context *context);

/* ---- data.c: which data a restart would load ---- */

/*
 * What a start has to find out before Redis runs: nobody else has the same files, no data stay
 * behind in another place, and which file is to be loaded. Adds to *options what the server's
 * command line has to say for that. OCF_SUCCESS, else the reason names the line of redis.conf.
 */
enum ocf_exit redis_data_prepare(const struct redis_server *server, struct strlist *options);
/* Gives a server that has loaded its data the `appendonly` of redis.conf, if that is due. A failure
 * is logged, and the next monitor tries again. */
void redis_data_complete(const struct redis_server *server, const struct redis_view *view);
/* Notes for the next start that the server runs, and where it keeps its data, which CONFIG SET may
 * have changed. To be called before it is asked to end. */
void redis_data_record(const struct redis_server *server, const struct redis_view *view);
/* The same of a server that was asked to end after `began`, and did. `view` is from before. */
void redis_data_record_shutdown(const struct redis_server *server, const struct redis_view *view,
                                time_t began);
/*
 * The first line of redis.conf by which a restart would change where the server listens, or where
 * and how it keeps its data, and what it has now; NULL: none, or it could not be found out. Also
 * notes that. Caller frees.
 */
char *redis_data_changes(const struct redis_server *server, const struct redis_view *view);
/* What redis.conf says of files, as KEY=VALUE. Adds to *next. */
void redis_data_configured(const struct redis_server *server, struct strlist *next);
/* redis_owned_by_other() of what redis.conf says now. */
char *redis_data_owner(const struct redis_server *server, bool may_be_shared);

/* ---- owned.c: what two Redis resources of a node must not share ---- */

/* Adds what redis.conf says of such files besides the data: KEY=PATH. */
void redis_owned_configured(const struct redis_server *server, struct strlist *next);
/*
 * Names the resource that has one of these files already, and the line to change: its server runs
 * here, or did and Pacemaker still has the resource; or a server of no resource. NULL: none has.
 * `may_be_shared`: a log or pid file, else the others. Caller frees.
 */
char *redis_owned_by_other(const struct redis_server *server, const struct strlist *next,
                           bool may_be_shared);
/* Keeps the other resources of this node from a start between the check and the note. Returns a
 * descriptor, which the caller closes; -errno: it goes on without. */
int redis_owned_lock(const struct ocf_context *context);

#endif

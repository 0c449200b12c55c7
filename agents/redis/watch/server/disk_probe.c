// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The writes run on a worker's thread, and leave no file behind.
 */
#include "agents/redis/watch/server/disk_probe.h"

#include "lib/base/fd.h"
#include <errno.h>
#include <fcntl.h>

struct disk_probe {
    struct watch *watch;
    struct worker *worker;

    /* These belong to the worker while it is busy. */
    struct privileges user;
    char *data_dir;
};

/* Writes as `user`, or as root if that is NULL. Returns 0 or -errno. */
static int sync_write(const char *directory, const struct privileges *user)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
    cleanup_free char *path = xasprintf("%s/.redis-ha-probe-XXXXXX", directory);
    cleanup_close int fd = mkostemp(path, O_CLOEXEC);

    if (fd < 0 || unlink(path) < 0)
        return -errno;
    return write(fd, "", 1) < 0 || fdatasync(fd) < 0 ? -errno : 0;
}

static int run_probe(void *data)
{
    const struct disk_probe *probe = data;
    int rc = sync_write(probe->watch->context.state_dir, nullptr);

    return rc ? rc : sync_write(probe->data_dir, &probe->user);
}

static void on_probed(void *data, int rc)
{
    const struct disk_probe *probe = data;

    watch_event(probe->watch,
                &(struct protocol_event){.kind = PROTOCOL_EVENT_DISK_PROBED, .number = !rc});
}

void disk_probe_start(struct disk_probe *probe)
{
    probe->user = probe->watch->server.privileges;
    str_replace(&probe->data_dir, redis_conf_data_dir(probe->watch->server.conf));
    (void)worker_start(probe->worker, run_probe, on_probed);
}

struct disk_probe *disk_probe_open(struct watch *watch)
{
    struct disk_probe *probe = xcalloc(1, sizeof(*probe));

    probe->watch = watch;
    probe->worker = worker_new(watch->loop, probe);
    return probe;
}

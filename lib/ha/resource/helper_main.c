// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The startup code that all helper daemons share: logging, signal handling, the event loop and the
 * connection to the attribute manager.
 */
#include "lib/ha/resource/helper.h"

#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

bool helper_init(int argc, char **argv, const char *agent, struct ocf_context *context)
{
    if (argc != 3) {
        fprintf(stderr,
                "usage: %s INSTANCE NODE\nThis helper daemon is started by the resource agent "
                "ocf:redis-ha:%s.\n",
                program_invocation_short_name, agent);
        return false;
    }
    log_open_daemon(program_invocation_short_name);
    /* A server may exit while the helper is writing to it. */
    signal(SIGPIPE, SIG_IGN);
    *context = helper_context(agent, argv[1], argv[2]);
    return true;
}

static void on_stop_signal(void *loop)
{
    log_info("exiting on a signal");
    loop_stop(loop);
}

int helper_run(struct loop **loop, int (*open)(void *data), void *data)
{
    int rc;

    *loop = loop_new();
    loop_on_signal(*loop, SIGTERM, on_stop_signal, *loop);
    loop_on_signal(*loop, SIGINT, on_stop_signal, *loop);
    rc = open(data);
    if (!rc)
        loop_run(*loop);
    return rc;
}

static void handle_request(void *data, struct request *request, const char *line)
{
    request_reply(request, str_starts(line, "ping") ? "done" : "refused unknown request");
}

int helper_serve_pings(struct loop *loop, const struct ocf_context *context)
{
    cleanup_free char *path = helper_path(context, "sock");
    struct request_server *server;
    int rc = request_server_open(loop, path, handle_request, nullptr, &server);

    if (rc)
        log_error("%s cannot open its request socket: %s", program_invocation_short_name,
                  strerror(-rc));
    return rc;
}

static void log_manager_down(void *data, int rc)
{
    const char *description = data;

    log_warning("the connection to pacemaker-attrd failed (%s); using attrd_updater for %s",
                strerror(-rc), description);
}

static void log_written(void *data, const char *name, const char *value, int rc)
{
    if (rc)
        log_warning("cannot set %s=%s: %s", name, value ? value : "", strerror(-rc));
    else
        log_info("%s=%s", name, value ? value : "");
}

struct attr_manager *helper_attributes_open(struct loop *loop, const char *description)
{
    static const struct attr_manager_events events = {.down = log_manager_down,
                                                      .written = log_written};

    return attr_manager_open(loop, &events, (void *)description);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The program prints what it has changed first, so that neither a timeout nor the limit on the size
 * of a message hides that.
 */
#include "lib/ha/redis_resource/messages/config_save.h"

#include "lib/base/str.h"
#include "lib/ha/redis_resource/messages/selfcheck.h"
#include "lib/process/run.h"
#include <string.h>

#define REPLY_HEADER "redis-ha-saved 1 %s %s "

char *config_save_write_request(const char *resource, const struct config_save_request *request)
{
    return xasprintf(CONFIG_SAVE_COMMAND " 1 %s %s %s %s\n", resource, request->id, request->step,
                     request->source);
}

bool config_save_read_request(const char *text, const char *resource,
                              struct config_save_request *request)
{
    return request_matches(text, CONFIG_SAVE_COMMAND, resource) &&
           sscanf(text, "%*s %*s %*s %16s %7s " NODE_NAME_SCAN, request->id, request->step,
                  request->source) == 3;
}

char *config_save_run(const char *resource, const char *node,
                      const struct config_save_request *request)
{
    const char *const argv[] = {SELFCHECK_PROGRAM, resource,        node,   CONFIG_SAVE_OPTION,
                                request->step,     request->source, nullptr};
    cleanup_run struct run_result result = {};

    (void)run_program(argv, deadline_in(CONFIG_SAVE_MS), &result);
    return xasprintf(REPLY_HEADER "%s\n%.*s", resource, request->id, node, SELFCHECK_OUTPUT_MAX,
                     result.output ? result.output : "");
}

bool config_save_read_reply(const char *text, const char *resource,
                            const struct config_save_request *request, char node[NODE_NAME_SIZE],
                            struct strlist *pairs)
{
    cleanup_free char *copy = xstrdup(text);
    cleanup_free char *header = xasprintf(REPLY_HEADER, resource, request->id);
    char *rest = copy, *line = strsep(&rest, "\n");

    if (!str_starts(line, header) || sscanf(line + strlen(header), NODE_NAME_SCAN, node) != 1)
        return false;
    while ((line = strsep(&rest, "\n"))) {
        str_one_line(line);
        strlist_append(pairs, line, nullptr);
    }
    return true;
}

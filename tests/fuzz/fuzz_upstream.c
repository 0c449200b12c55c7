// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the examination of a standby's upstream. The input has the replies of the upstream, of the
 * local server, and of the upstream to a replica. Root must accept the status that results.
 *
 * A reply that begins with "#" is the text of INFO. It gets its length here, so that a mutation can
 * change that.
 */
#include "fuzz.h"

#include "agents/redis/inspect/upstream.c"
#include "scripted_server.h"

/* Returns the script, which the caller frees. */
static char *frame_replies(const uint8_t *data, size_t size)
{
    static const char pause[] = {SCRIPT_PAUSE, '\0'};
    cleanup_free char *text = strndup((const char *)data, size);
    char *rest = text, *framed = nullptr;
    size_t length;
    FILE *out = open_memstream(&framed, &length);

    for (const char *reply; (reply = strsep(&rest, pause));) {
        if (*reply == '#')
            fprintf(out, "$%zu\r\n%s\r\n%s", strlen(reply), reply, pause);
        else
            fprintf(out, "%s%s", reply, pause);
    }
    require(fclose(out) == 0);
    return framed;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct redis_endpoint endpoint = {.unix_path = "server", .password = "secret"};
    cleanup_free char *replies = frame_replies(data, size);
    cleanup_strlist struct strlist reply = {};
    struct upstream_status status = {}, read = {};

    script.next = replies;
    script.left = strlen(replies);
    upstream_examine(&endpoint, &endpoint, &endpoint, deadline_in(60000), &status);
    accepted("replies", status.has_responded);
    if (accepted("ready", status.state == UPSTREAM_READY))
        require(status.is_compatible && !*status.problem);
    fields_to_list(upstream_status_fields, &status, &reply);
    require(fields_from_list(&reply, upstream_status_fields, &read) == 0);
    return 0;
}

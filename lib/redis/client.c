// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A client that waits for each answer. Each wait ends with the deadline of the call, also where a
 * server sends a byte at a time.
 */
#include "lib/redis/client.h"

#include "lib/redis/wire.h"
#include <errno.h>

#define UNIX_WAIT_MS 5 /* between attempts while the socket's backlog is full */

struct redis_client {
    struct redis_wire wire;
    bool broken;      /* takes no more commands: the reply to an earlier one may still come */
    char *error_text; /* NULL: the last reply was none */
};

/* ---- asking ---- */

const char *redis_field(const struct strlist *reply, const char *field)
{
    for (size_t i = 0; i + 1 < reply->count; i += 2)
        if (str_eq(reply->item[i], field))
            return reply->item[i + 1];
    return NULL;
}

enum redis_error redis_client_error(const struct redis_client *client)
{
    return redis_error_of(client ? client->error_text : NULL);
}

const char *redis_client_error_text(const struct redis_client *client)
{
    return client && client->error_text ? client->error_text : "";
}

/* Once the deadline has passed it reads once more, and no longer: bytes may come without end. */
static int receive(struct redis_client *client, struct deadline deadline, struct strlist *reply)
{
    struct redis_wire *wire = &client->wire;
    int rc;

    do {
        bool late = deadline_passed(deadline);

        rc = fd_wait(wire->fd, redis_wire_events(wire), deadline);
        if (!rc)
            rc = redis_wire_pump(wire);
        if (!rc)
            rc = redis_wire_reply(wire, reply);
        if (!rc && !reply->count && late)
            rc = -ETIMEDOUT;
    } while (!rc && !reply->count);
    client->broken = rc && !reply->count;
    if (rc && reply->count)
        client->error_text = steal_pointer(&reply->item[0]);
    return rc;
}

int redis_command(struct redis_client *client, struct deadline deadline, struct strlist *reply,
                  const char *const *words)
{
    cleanup_strlist struct strlist unread = {0};

    if (!client)
        return -ENOTCONN;
    free(steal_pointer(&client->error_text));
    if (client->broken)
        return -ECONNRESET;
    redis_wire_queue(&client->wire, words);
    return receive(client, deadline, reply ? reply : &unread);
}

/* ---- opening ---- */

static int client_open(struct redis_client *client, const struct redis_endpoint *endpoint,
                       struct deadline deadline)
{
    cleanup_strlist struct strlist reply = {0};
    int rc;

    while ((rc = redis_wire_open(&client->wire, endpoint, true)) == -EAGAIN) {
        redis_wire_close(&client->wire);
        if (!deadline_sleep(deadline, UNIX_WAIT_MS))
            return -ETIMEDOUT;
    }
    if (!rc)
        rc = receive(client, deadline, &reply);
    return rc == -EREMOTEIO ? redis_wire_check_greeting(endpoint->password, client->error_text)
                            : rc;
}

int redis_client_open(const struct redis_endpoint *endpoint, struct deadline deadline,
                      struct redis_client **client, char **problem)
{
    struct redis_client *opened = xcalloc(1, sizeof(*opened));
    int rc = client_open(opened, endpoint, deadline);

    *problem = NULL;
    *client = rc ? NULL : opened;
    if (!rc)
        return 0;
    cleanup_free char *where =
        endpoint->unix_path
            ? xstrdup(endpoint->unix_path)
            : xasprintf("%s:%d", endpoint->host ? endpoint->host : "?", endpoint->port);
    *problem =
        xasprintf("%s: %s", where,
                  opened->error_text ? opened->error_text : redis_wire_problem(&opened->wire, rc));
    redis_client_close(&opened);
    return rc;
}

bool redis_client_was_refused(int rc)
{
    return rc == -EACCES || rc == -EUSERS || rc == -EKEYREJECTED;
}

void redis_client_close(struct redis_client **client)
{
    if (!*client)
        return;
    redis_wire_close(&(*client)->wire);
    free((*client)->error_text);
    free(steal_pointer(client));
}

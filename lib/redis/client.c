// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The blocking client. The deadline applies to a call as a whole, even if the server sends one byte
 * at a time.
 */
#include "lib/redis/client.h"

#include "lib/base/fd.h"
#include "lib/redis/info.h"
#include "lib/redis/wire.h"
#include <errno.h>
#include <string.h>

constexpr int BACKLOG_RETRY_MS = 5; /* Retry interval while the socket's backlog is full. */

struct redis_client {
    struct redis_wire wire;
    bool broken;      /* No more commands are allowed, because an earlier reply may still arrive. */
    char *error_text; /* NULL if the last reply was not an error. */
};

/* ---- Commands ---- */

const char *redis_field(const struct strlist *reply, const char *field)
{
    for (size_t i = 0; i + 1 < reply->count; i += 2)
        if (str_eq(reply->item[i], field))
            return reply->item[i + 1];
    return nullptr;
}

enum redis_error redis_client_error(const struct redis_client *client)
{
    return redis_error_of(client ? client->error_text : nullptr);
}

const char *redis_client_error_text(const struct redis_client *client)
{
    return client && client->error_text ? client->error_text : "";
}

const char *redis_client_failure(const struct redis_client *client, int rc)
{
    return rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc);
}

/*
 * Waits for one reply. After the deadline it reads only once more, because data might keep arriving
 * forever.
 */
static int wait_for_reply(struct redis_wire *wire, struct deadline deadline, struct strlist *reply)
{
    for (;;) {
        bool is_last_read = deadline_passed(deadline);
        int rc = fd_wait(wire->fd, redis_wire_events(wire), deadline);

        if (rc)
            return rc;
        rc = redis_wire_pump(wire);
        if (rc)
            return rc;
        rc = redis_wire_reply(wire, reply);
        if (rc || reply->count)
            return rc;
        if (is_last_read)
            return -ETIMEDOUT;
    }
}

static int receive(struct redis_client *client, struct deadline deadline, struct strlist *reply)
{
    /* The reply may have arrived together with the previous one. */
    int rc = redis_wire_reply(&client->wire, reply);

    if (!rc && !reply->count)
        rc = wait_for_reply(&client->wire, deadline, reply);
    client->broken = rc && !reply->count;
    if (rc && reply->count) {
        free(client->error_text);
        client->error_text = steal_pointer(&reply->item[0]);
    }
    return rc;
}

int redis_command(struct redis_client *client, struct deadline deadline, struct strlist *reply,
                  const char *const *argv)
{
    cleanup_strlist struct strlist discarded = {};

    if (!client)
        return -ENOTCONN;
    free(steal_pointer(&client->error_text));
    if (client->broken)
        return -ECONNRESET;
    redis_wire_queue(&client->wire, argv);
    return receive(client, deadline, reply ? reply : &discarded);
}

int redis_command_after(struct redis_client *client, struct deadline deadline,
                        const char *const *first, const char *const *argv)
{
    cleanup_strlist struct strlist reply = {};
    int rc;

    if (client && !client->broken)
        redis_wire_queue(&client->wire, first);
    rc = redis_command(client, deadline, nullptr, argv);
    if (rc && rc != -EREMOTEIO)
        return rc;
    free(steal_pointer(&client->error_text));
    return receive(client, deadline, &reply);
}

int redis_command_even_if_detached(struct redis_client *client, struct deadline deadline,
                                   struct strlist *reply, const char *const *argv)
{
    static const char *const allow[] = {"CONFIG", "SET", REDIS_SERVE_STALE, "yes", nullptr};
    static const char *const forbid[] = {"CONFIG", "SET", REDIS_SERVE_STALE, "no", nullptr};
    cleanup_strlist struct strlist allowed = {}, discarded = {}, forbidden = {};
    int rc = redis_command(client, deadline, reply, argv), last;

    if (rc != -EREMOTEIO || !redis_error_is_stale(client->error_text))
        return rc;
    if (reply)
        strlist_clear(reply);
    redis_wire_queue(&client->wire, allow);
    redis_wire_queue(&client->wire, argv);
    redis_wire_queue(&client->wire, forbid);
    rc = receive(client, deadline, &allowed);
    if (client->broken)
        return rc;
    free(steal_pointer(&client->error_text));
    rc = receive(client, deadline, reply ? reply : &discarded);
    if (client->broken)
        return rc;
    last = receive(client, deadline, &forbidden);
    return last ? last : rc;
}

/* All replies are read even after an error reply, so that the connection remains usable. */
static int query_single_sections(struct redis_client *client, struct deadline deadline,
                                 struct strlist *reply)
{
    static const char *const sections[] = {REDIS_INFO_SINGLE_SECTIONS};
    cleanup_free char *text = nullptr;
    int result = 0;

    free(steal_pointer(&client->error_text));
    for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
        redis_wire_queue(&client->wire, (const char *const[]){"INFO", sections[i], nullptr});
    for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
        cleanup_strlist struct strlist section = {};
        int rc = receive(client, deadline, &section);

        if (client->broken)
            return rc;
        if (rc)
            result = rc;
        else
            redis_info_append(&text, section.item[0]);
    }
    if (!result)
        strlist_add(reply, steal_pointer(&text));
    return result;
}

int redis_command_info(struct redis_client *client, struct deadline deadline, struct strlist *reply)
{
    int rc = redis_command_args(client, deadline, reply, REDIS_INFO_COMMAND);

    if (rc != -EREMOTEIO || !str_eq(client->error_text, REDIS_INFO_REJECTION))
        return rc;
    strlist_clear(reply);
    return query_single_sections(client, deadline, reply);
}

/* ---- Opening and closing ---- */

static int client_open(struct redis_client *client, const struct redis_endpoint *endpoint,
                       struct deadline deadline)
{
    cleanup_strlist struct strlist reply = {};
    int rc;

    while ((rc = redis_wire_open(&client->wire, endpoint, true)) == -EAGAIN) {
        redis_wire_close(&client->wire);
        if (!deadline_sleep(deadline, BACKLOG_RETRY_MS))
            return -ETIMEDOUT;
    }
    if (!rc)
        rc = receive(client, deadline, &reply);
    if (rc == -EREMOTEIO)
        return redis_wire_check_greeting(endpoint->password, client->error_text);
    return rc;
}

static char *format_endpoint(const struct redis_endpoint *endpoint)
{
    if (endpoint->unix_path)
        return xstrdup(endpoint->unix_path);
    return xasprintf("%s:%d", endpoint->host ? endpoint->host : "?", endpoint->port);
}

int redis_client_open(const struct redis_endpoint *endpoint, struct deadline deadline,
                      struct redis_client **client, char **problem)
{
    struct redis_client *opened = xcalloc(1, sizeof(*opened));
    int rc = client_open(opened, endpoint, deadline);

    *problem = nullptr;
    *client = rc ? nullptr : opened;
    if (!rc)
        return 0;
    cleanup_free char *address = format_endpoint(endpoint);
    *problem =
        xasprintf("%s: %s", address,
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

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server may have taken redis-inspect over, so every value of a reply is checked for its range.
 */
#include "lib/ha/redis_resource/inspect.h"

#include "lib/ha/redis_resource/login.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define ERRNO_MAX 4095
#define MARGIN_MS 1000 /* The program has this long to start, and to evaluate what it has read. */

static void begin_request(const char *task, int64_t timeout_ms, struct strlist *request)
{
    strlist_add(request, xasprintf(INSPECT_TASK "=%s", task));
    strlist_add(request, xasprintf(INSPECT_TIMEOUT "=%" PRId64, timeout_ms));
}

static int call(struct unprivileged *inspector, const struct strlist *request,
                struct strlist *reply)
{
    int64_t timeout_ms = atoll(strlist_lookup(request, INSPECT_TIMEOUT));

    return unprivileged_call(inspector, request, deadline_in(timeout_ms + MARGIN_MS), reply);
}

static int reject_reply(struct unprivileged *inspector)
{
    unprivileged_close(inspector);
    return -EBADMSG;
}

static const char *lookup_indexed(const struct strlist *reply, const char *name, size_t index)
{
    cleanup_free char *indexed = xasprintf("%s%zu", name, index);

    return strlist_lookup(reply, indexed);
}

static bool read_number(const char *text, int64_t max, int64_t *number)
{
    return text && parse_int64(text, 0, max, number) == 0;
}

/* ---- Comparing ---- */

static void add_servers(const struct redis_endpoint *replica, const char *primary_host,
                        int primary_port, struct strlist *request)
{
    strlist_add(request, xasprintf(INSPECT_PRIMARY "=%s %d", primary_host, primary_port));
    strlist_add(request, xasprintf(INSPECT_REPLICA "=%s %d", replica->host, replica->port));
    login_export(replica, request);
}

void inspect_request_comparison(const struct redis_endpoint *replica, const char *primary_host,
                                int primary_port, int64_t timeout_ms, struct strlist *request)
{
    begin_request(INSPECT_TASK_COMPARE, timeout_ms, request);
    add_servers(replica, primary_host, primary_port, request);
}

void inspect_request_sync(const struct redis_endpoint *target, const char *source_host,
                          int source_port, const char *step, struct strlist *request)
{
    strlist_append(request, INSPECT_TASK "=" INSPECT_TASK_SYNC, NULL);
    strlist_add(request, xasprintf(INSPECT_SYNC_STEP "=%s", step));
    add_servers(target, source_host, source_port, request);
}

void inspect_write_comparison(const struct inspect_comparison *result, struct strlist *reply)
{
    strlist_add(reply, xasprintf(INSPECT_ERROR "=%d", -result->error));
    strlist_add(reply, xasprintf("unknown=%u", result->summary.unknown));
    strlist_add(reply, xasprintf("can-load=%d", result->can_load_dataset));
    strlist_add(reply, xasprintf("too-small=%d", result->is_too_small));
    strlist_add(reply, xasprintf("users=%" PRIu32, result->users_checksum));
    for (int group = 0; group < REPORT_GROUPS; group++) {
        const struct report_differences *found = &result->summary.groups[group];

        strlist_add(reply, xasprintf("count%d=%" PRIu32, group, found->count));
        strlist_add(reply, xasprintf("text%d=%s", group, found->text));
    }
}

static bool read_group(const struct strlist *reply, size_t group, struct report_differences *found)
{
    const char *text = lookup_indexed(reply, "text", group);
    int64_t count;

    if (!read_number(lookup_indexed(reply, "count", group), INT32_MAX, &count))
        return false;
    if (!text || strlen(text) >= sizeof(found->text) || (count == 0) != (*text == '\0'))
        return false;
    found->count = (uint32_t)count;
    strcpy(found->text, text);
    return true;
}

bool inspect_read_comparison(const struct strlist *reply, struct inspect_comparison *result)
{
    int64_t error, unknown, can_load, is_too_small, users;

    if (!read_number(strlist_lookup(reply, INSPECT_ERROR), ERRNO_MAX, &error) ||
        !read_number(strlist_lookup(reply, "unknown"), REPORT_UNKNOWN_ALL, &unknown))
        return false;
    if (!read_number(strlist_lookup(reply, "can-load"), 1, &can_load) ||
        !read_number(strlist_lookup(reply, "too-small"), 1, &is_too_small) ||
        !read_number(strlist_lookup(reply, "users"), UINT32_MAX, &users))
        return false;
    *result = (struct inspect_comparison){.error = (int)-error,
                                          .summary.unknown = (unsigned)unknown,
                                          .can_load_dataset = can_load,
                                          .is_too_small = is_too_small,
                                          .users_checksum = (uint32_t)users};
    for (size_t group = 0; group < REPORT_GROUPS; group++) {
        if (!read_group(reply, group, &result->summary.groups[group]))
            return false;
    }
    return true;
}

int inspect_compare(struct unprivileged *inspector, const struct strlist *request,
                    struct inspect_comparison *result)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    return inspect_read_comparison(&reply, result) ? 0 : reject_reply(inspector);
}

/* ---- Finding users ---- */

int inspect_find_users(struct unprivileged *inspector, const struct redis_endpoint *server,
                       const struct strlist *known, int64_t timeout_ms, char **names)
{
    cleanup_secrets struct strlist request = {0};
    cleanup_strlist struct strlist reply = {0};
    int64_t error;
    int rc;

    begin_request(INSPECT_TASK_USERS, timeout_ms, &request);
    strlist_add(&request, xasprintf(INSPECT_SERVER "=%s %d", server->host, server->port));
    login_export(server, &request);
    for (size_t i = 0; i < known->count; i++)
        strlist_add(&request, xasprintf(INSPECT_KNOWN_USER "=%s", known->item[i]));
    rc = call(inspector, &request, &reply);
    if (rc)
        return rc;
    if (!read_number(strlist_lookup(&reply, INSPECT_ERROR), ERRNO_MAX, &error))
        return reject_reply(inspector);
    if (error)
        return (int)-error;
    *names = xstrdup(strlist_lookup(&reply, INSPECT_USERS));
    return *names ? 0 : -ENODATA;
}

/* ---- Probing ---- */

void inspect_request_probes(const struct inspect_target *targets, size_t count,
                            const struct redis_tls_files *tls, int64_t timeout_ms,
                            struct strlist *request)
{
    bool needs_certificates = false;

    begin_request(INSPECT_TASK_PROBE, timeout_ms, request);
    for (size_t i = 0; i < count; i++) {
        strlist_add(request, xasprintf(INSPECT_TARGET "%zu=%s %d %d", i, targets[i].host,
                                       targets[i].port, (int)targets[i].transport));
        needs_certificates |= targets[i].transport == INSPECT_TLS;
    }
    if (needs_certificates)
        login_export(&(struct redis_endpoint){.tls = tls}, request);
}

int inspect_probe(struct unprivileged *inspector, const struct strlist *request, size_t count,
                  int *results)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = call(inspector, request, &reply);
    int64_t error;

    if (rc)
        return rc;
    for (size_t i = 0; i < count; i++) {
        if (!read_number(lookup_indexed(&reply, INSPECT_ERROR, i), ERRNO_MAX, &error))
            return reject_reply(inspector);
        results[i] = (int)-error;
    }
    return 0;
}

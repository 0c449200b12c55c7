// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server may have taken redis-inspect over, so every value of a reply is checked for its range.
 */
#include "lib/ha/redis_resource/messages/inspect.h"

#include "lib/base/fields.h"
#include "lib/ha/redis_resource/settings/login.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

constexpr int ERRNO_MAX = 4095;
/* The program has this long to start, and to evaluate what it has read. */
constexpr int MARGIN_MS = 1000;

static void begin_request(const char *task, int64_t timeout_ms, struct strlist *request)
{
    strlist_add(request, xasprintf(INSPECT_TASK "=%s", task));
    strlist_add(request, xasprintf(INSPECT_TIMEOUT "=%" PRId64, timeout_ms));
}

static int call(struct unprivileged *inspector, const struct strlist *request,
                struct strlist *reply)
{
    int64_t timeout_ms = parse_leading(strlist_lookup(request, INSPECT_TIMEOUT), INT64_MAX);

    return unprivileged_call(inspector, request, deadline_in(timeout_ms + MARGIN_MS), reply);
}

static int reject_reply(struct unprivileged *inspector)
{
    unprivileged_close(inspector);
    return -EBADMSG;
}

/* A reply has a positive errno value, or 0, for each server that the request has named. */
struct errors {
    int error[INSPECT_TARGETS_MAX];
    size_t count;
};

static const struct field error_fields[] = {
    FIELD_LIST(INSPECT_ERROR, struct errors, error, count, .max = ERRNO_MAX),
    {},
};

/* Stores 0 or -errno for each server. Returns false unless the reply has exactly `count` values. */
static bool read_errors(const struct strlist *reply, size_t count, int *results)
{
    struct errors errors = {};

    if (fields_from_list(reply, error_fields, &errors) || errors.count != count)
        return false;
    for (size_t i = 0; i < count; i++)
        results[i] = -errors.error[i];
    return true;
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
    strlist_append(request, INSPECT_TASK "=" INSPECT_TASK_SYNC, nullptr);
    strlist_add(request, xasprintf(INSPECT_SYNC_STEP "=%s", step));
    add_servers(target, source_host, source_port, request);
}

#define RESULT(name, member, ...)                                                                  \
    FIELD(name, struct inspect_comparison, member, .is_required = true, __VA_ARGS__)
#define GROUP(i)                                                                                   \
    RESULT("count" #i, summary.groups[i].count, .max = INT32_MAX),                                 \
        RESULT("text" #i, summary.groups[i].text)

static const struct field comparison_fields[] = {
    RESULT("unknown", summary.unknown, .max = REPORT_UNKNOWN_ALL),
    RESULT("can-load", can_load_dataset),
    RESULT("too-small", is_too_small),
    RESULT("users", users_checksum),
    GROUP(0),
    GROUP(1),
    GROUP(2),
    GROUP(3),
    GROUP(4),
    {},
};
static_assert(REPORT_GROUPS == 5, "The table has the fields of each group.");

void inspect_write_comparison(const struct inspect_comparison *result, struct strlist *reply)
{
    strlist_add(reply, xasprintf(INSPECT_ERROR "=%d", -result->error));
    fields_to_list(comparison_fields, result, reply);
}

bool inspect_read_comparison(const struct strlist *reply, struct inspect_comparison *result)
{
    *result = (struct inspect_comparison){};
    if (!read_errors(reply, 1, &result->error) ||
        fields_from_list(reply, comparison_fields, result))
        return false;
    for (size_t group = 0; group < REPORT_GROUPS; group++) {
        const struct report_differences *found = &result->summary.groups[group];

        if ((found->count == 0) != (*found->text == '\0'))
            return false;
    }
    return true;
}

int inspect_compare(struct unprivileged *inspector, const struct strlist *request,
                    struct inspect_comparison *result)
{
    cleanup_strlist struct strlist reply = {};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    return inspect_read_comparison(&reply, result) ? 0 : reject_reply(inspector);
}

/* ---- Examining an upstream ---- */

void inspect_request_upstream(const struct redis_endpoint *local,
                              const struct upstream_login *login, bool is_test, int64_t timeout_ms,
                              struct strlist *request)
{
    begin_request(INSPECT_TASK_UPSTREAM, timeout_ms, request);
    add_servers(local, login->host, login->endpoint.port, request);
    strlist_add_value(request, INSPECT_UPSTREAM_USER, login->credentials.username);
    strlist_add_value(request, INSPECT_UPSTREAM_PASSWORD, login->credentials.password);
    if (!is_test)
        return;
    strlist_add_value(request, INSPECT_TEST, "1");
    strlist_add_value(request, INSPECT_REPLICATION_USER, login->credentials.replication_username);
    strlist_add_value(request, INSPECT_REPLICATION_PASSWORD,
                      login->credentials.replication_password);
}

int inspect_upstream(struct unprivileged *inspector, const struct strlist *request,
                     struct upstream_status *status)
{
    cleanup_strlist struct strlist reply = {};
    struct upstream_status found = {};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    if (fields_from_list(&reply, upstream_status_fields, &found))
        return reject_reply(inspector);
    memcpy(found.address, status->address, sizeof(found.address));
    found.test_id = status->test_id;
    *status = found;
    return 0;
}

/* ---- Commands ---- */

static char *join_lines(const struct strlist *reply, const char *separator)
{
    cleanup_strlist struct strlist lines = {};

    strlist_lookup_all(reply, INSPECT_LINE, &lines);
    return strlist_join((const char *const *)lines.item, separator, separator);
}

int inspect_command(struct unprivileged *inspector, const struct redis_endpoint *server,
                    const char *const *command, bool keeps_connection, int64_t timeout_ms,
                    char **text)
{
    cleanup_secrets struct strlist request = {};
    cleanup_strlist struct strlist reply = {};
    int rc, result = 0;

    begin_request(INSPECT_TASK_COMMAND, timeout_ms, &request);
    strlist_add(&request, xasprintf(INSPECT_SERVER "=%s %d", server->host, server->port));
    login_export(server, &request);
    strlist_add_value(&request, INSPECT_KEEPS, keeps_connection ? "1" : nullptr);
    for (size_t i = 0; command && command[i]; i++)
        strlist_add_value(&request, INSPECT_ARGUMENT, command[i]);
    rc = call(inspector, &request, &reply);
    if (!rc && !read_errors(&reply, 1, &result))
        rc = reject_reply(inspector);
    if (rc) {
        *text = xasprintf("redis-inspect has failed: %s", strerror(-rc));
        return rc;
    }
    *text = join_lines(&reply, result ? " " : "\r\n");
    return result;
}

/* ---- Comparing the local server with its files ---- */

#define FILES_RESULT(name, member, ...)                                                            \
    FIELD(name, struct inspect_files_result, member, .is_required = true, __VA_ARGS__)

const struct field inspect_files_fields[] = {
    FILES_RESULT("unknown", unknown, .max = REPORT_UNKNOWN_ALL),
    FILES_RESULT("pending", pending),
    FILES_RESULT("harmful", harmful),
    FILES_RESULT("harmless", harmless),
    FILES_RESULT("unsaved-users", unsaved_users),
    FILES_RESULT("changed-users", changed_users),
    FILES_RESULT("tracked-unsaved", is_tracked_unsaved),
    {},
};

void inspect_request_files(const struct redis_endpoint *server, int64_t timeout_ms,
                           struct strlist *request)
{
    begin_request(INSPECT_TASK_FILES, timeout_ms, request);
    strlist_add(request, xasprintf(INSPECT_SERVER "=%s %d", server->host, server->port));
    login_export(server, request);
}

int inspect_compare_files(struct unprivileged *inspector, const struct strlist *request,
                          struct inspect_files_result *result, struct strlist *history)
{
    cleanup_strlist struct strlist reply = {};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    if (!read_errors(&reply, 1, &rc))
        return reject_reply(inspector);
    if (rc)
        return rc;
    if (fields_from_list(&reply, inspect_files_fields, result))
        return reject_reply(inspector);
    strlist_lookup_all(&reply, INSPECT_FILES_HISTORY, history);
    return 0;
}

int inspect_plan_edits(struct unprivileged *inspector, const struct strlist *request,
                       struct inspect_edits *edits)
{
    cleanup_secrets struct strlist reply = {};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    if (!read_errors(&reply, 1, &rc))
        return reject_reply(inspector);
    strlist_lookup_all(&reply, INSPECT_FILES_LINE, &edits->lines);
    strlist_lookup_all(&reply, INSPECT_FILES_EDITED, &edits->edited);
    strlist_lookup_all(&reply, INSPECT_FILES_PENDING, &edits->pending);
    strlist_lookup_all(&reply, INSPECT_FILES_LEFT, &edits->left);
    return rc;
}

void inspect_edits_clear(struct inspect_edits *edits)
{
    strlist_wipe(&edits->lines);
    strlist_clear(&edits->edited);
    strlist_clear(&edits->pending);
    strlist_clear(&edits->left);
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
    cleanup_strlist struct strlist reply = {};
    int rc = call(inspector, request, &reply);

    if (rc)
        return rc;
    return read_errors(&reply, count, results) ? 0 : reject_reply(inspector);
}

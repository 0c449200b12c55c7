// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares a switchover target with the primary, and explains why it is refused.
 */
#include "agents/cli/verbs/promotion/target_check.h"

#include "agents/cli/facts/facts.h"
#include "agents/cli/support/cli.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/scratch/dump.h"
#include <errno.h>
#include <string.h>

constexpr int READ_MS = 3000;
constexpr int RETRY_MS = 50;

/*
 * Updates `result` and `is_too_small`, unless a server cannot be queried. For a second after a role
 * change, redis-watch disconnects all clients.
 */
static void compare_now(const struct dump *dump, const struct report_node *replica_node,
                        const struct report_node *primary_node, struct report_comparison *result,
                        bool *is_too_small)
{
    struct redis_endpoint replica = dump_endpoint(dump, replica_node);
    cleanup_unprivileged struct unprivileged inspector = {.program =
                                                              cli_helper_program("redis-inspect")};
    cleanup_secrets struct strlist request = {};
    struct deadline deadline = deadline_in(READ_MS);
    struct inspect_comparison found;
    int rc;

    inspect_request_comparison(&replica, primary_node->host, primary_node->port, READ_MS, &request);
    do {
        rc = inspect_compare(&inspector, &request, &found);
        if (!rc)
            rc = found.error;
    } while ((rc == -ECONNRESET || rc == -EPIPE) && deadline_sleep(deadline, RETRY_MS));
    if (rc)
        return;
    result->unknown = found.summary.unknown;
    memcpy(result->groups, found.summary.groups, sizeof(result->groups));
    *is_too_small = found.is_too_small;
}

/*
 * Sets `incompatibility`, and returns true if it names a replica. The primary alone is no obstacle,
 * because every upgrade restarts it after a switchover.
 */
static bool compare_versions(const struct report *report, const struct report_node *target,
                             struct target_check *check)
{
    const struct report_node *primary = report_find(report, report->primary);
    const char *names = "";
    bool has_replica = false;

    for_each_node (node, report) {
        bool is_compatible_now = primary && !facts_is_incompatible(node, primary);

        if (!is_compatible_now || !facts_is_incompatible(node, target))
            continue;
        names = text_format("%s%s%s (%s)", names, *names ? ", " : "", node->name,
                            facts_server_version(node));
        has_replica |= node != primary;
    }
    check->incompatibility = *names
                                 ? text_format("%s runs %s, so a full sync from it may fail on %s",
                                               target->name, facts_server_version(target), names)
                                 : "";
    return has_replica;
}

struct target_check target_check(const struct report *report, const struct report_node *replica)
{
    const struct report_node *primary = report_find(report, report->primary);
    struct report_comparison result = replica->comparison;
    struct target_check check = {.differences = ""};
    bool is_too_small = false, is_too_new = compare_versions(report, replica, &check);
    struct dump dump = {};

    result.unknown = REPORT_UNKNOWN_ALL; /* The report's result may be older than a difference. */
    if (primary && report_has_dataset(primary) && dump_open(&dump, report->resource) == 0) {
        compare_now(&dump, replica, primary, &result, &is_too_small);
        redis_server_close(&dump.server);
    }
    for (enum report_group group = 0; group < REPORT_GROUP_HARMLESS; group++) {
        if (result.groups[group].count)
            check.differences =
                text_format("%s%s%s", check.differences, *check.differences ? "; " : "",
                            result.groups[group].text);
    }
    check.harmless = text_format("%s", result.groups[REPORT_GROUP_HARMLESS].text);
    check.unknown = result.unknown;
    if (result.has_rejected_writes)
        check.risk = TARGET_INCOMPLETE;
    else if (*check.differences && is_too_small)
        check.risk = TARGET_TOO_SMALL;
    else if (is_too_new)
        check.risk = TARGET_TOO_NEW;
    else if (*check.differences)
        check.risk = TARGET_DIFFERS;
    return check;
}

const char *target_all_differences(const struct target_check *check)
{
    bool has_both = *check->differences && *check->harmless;

    return text_format("%s%s%s", check->differences, has_both ? "; " : "", check->harmless);
}

int target_accept(const struct target_check *check, const char *node, enum target_risk accepted)
{
    const char *consequence =
        check->risk == TARGET_TOO_SMALL
            ? "cannot hold the dataset, so it would evict keys or reject writes"
            : "differs from the primary, and may lose data or lock clients out";

    if (check->risk == TARGET_INCOMPLETE)
        return cli_refuse("%s has rejected writes from the primary, so its dataset is incomplete. "
                          "See redis-ha status.",
                          node);
    if (*check->incompatibility)
        printf("Warning: %s until the upgrade is complete.\n", check->incompatibility);
    fflush(stdout);
    if (check->risk > accepted && *check->differences)
        return cli_refuse("%s %s: %s.\nTo copy the primary's users and settings, run:\nredis-ha "
                          "sync\nTo accept the difference, run:\nredis-ha switchover %s --force",
                          node, consequence, check->differences, shell_quoted(node));
    if (check->risk > accepted)
        return cli_refuse(
            "the version on %s is too new for another replica. Upgrade that first.\n"
            "To accept that it may stop replicating, run:\nredis-ha switchover %s --force",
            node, shell_quoted(node));
    if (*check->differences)
        printf("Warning: %s %s: %s.\n", node, consequence, check->differences);
    if (*check->harmless)
        printf("Warning: %s differs from the primary, which clients may notice: %s.\n", node,
               check->harmless);
    if (check->unknown)
        printf("Note: it is unknown whether %s has the same %s as the primary.\n", node,
               format_unknown_parts(check->unknown));
    return CLI_DONE;
}

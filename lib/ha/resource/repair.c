// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A failing repair has a file in the run directory, with the monotonic time at which the report
 * expires. That covers a program that is stopped without withdrawing it.
 */
#include "lib/ha/resource/repair.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/ha/resource/state_file.h"
#include <glob.h>
#include <sys/param.h>

#define REPORT_FILE "failing-repair-%d"
constexpr uint32_t FREE_ATTEMPTS = 3;
constexpr int64_t FREE_MS = 60000;
constexpr int64_t PAUSE_MIN_MS = 15000;
constexpr int64_t PAUSE_MAX_MS = 300000;

const char *const repair_descriptions[REPAIR_KINDS] = {
    [REPAIR_LAST_FAILURE] = "correcting Pacemaker's operation history",
    [REPAIR_ATTRIBUTES] = "restoring the node attributes in the CIB",
    [REPAIR_DATA_FILE] = "writing a lost data file again",
    [REPAIR_AOF_GAP] = "rewriting an AOF that may lack writes",
    [REPAIR_LINK] = "replacing a replication link that has no offset",
    [REPAIR_ERROR_TABLE] = "resetting the server's table of errors",
    [REPAIR_SENTINEL] = "removing outdated entries from Sentinel",
    [REPAIR_HAPROXY_SERVERS] = "reloading HAProxy to add a server",
    [REPAIR_SET_ASIDE] = "saving the data that an upstream is to replace",
};

struct failure_report {
    int64_t until_ms;
};

static const struct field report_fields[] = {
    FIELD("until", struct failure_report, until_ms, .is_required = true),
    {},
};

static bool is_failing(const struct repair *repair)
{
    return repair->attempts >= FREE_ATTEMPTS && clock_ms() >= repair->first_ms + FREE_MS;
}

/* Once the cause is fixed, the next attempt follows within a quarter of the time that it lasted. */
static int64_t next_attempt_ms(const struct repair *repair)
{
    int64_t pause_ms = (repair->last_ms - repair->first_ms) / 4;

    return repair->last_ms + MIN(MAX(pause_ms, PAUSE_MIN_MS), PAUSE_MAX_MS);
}

static bool is_reported(const char *directory, int kind)
{
    cleanup_free char *name = xasprintf(REPORT_FILE, kind);
    struct failure_report report = {};

    return state_record_read(directory, name, report_fields, &report) &&
           clock_ms() < report.until_ms;
}

static void report_failing(struct repair *repair, const struct ocf_context *context,
                           enum repair_kind kind)
{
    cleanup_free char *name = xasprintf(REPORT_FILE, (int)kind);
    const struct failure_report report = {next_attempt_ms(repair) + FREE_MS};

    if (!is_reported(context->run_dir, kind))
        log_error("%s has not helped; it is now repeated less often", repair_descriptions[kind]);
    repair->is_withdrawn = false;
    (void)state_record_write(context->run_dir, name, report_fields, &report);
}

bool repair_try(struct repair *repair, const struct ocf_context *context, enum repair_kind kind)
{
    bool was_failing = is_failing(repair);
    bool is_due = !was_failing || clock_ms() >= next_attempt_ms(repair);

    if (is_due) {
        repair->last_ms = clock_ms();
        if (!repair->attempts++)
            repair->first_ms = repair->last_ms;
    }
    if (was_failing)
        report_failing(repair, context, kind);
    return is_due;
}

void repair_not_needed(struct repair *repair, const struct ocf_context *context,
                       enum repair_kind kind)
{
    cleanup_free char *name = repair->is_withdrawn ? nullptr : xasprintf(REPORT_FILE, (int)kind);

    if (name)
        repair->is_withdrawn = state_file_write(context->run_dir, name, nullptr) == 0;
    if (clock_ms() >= repair->last_ms + FREE_MS)
        repair->attempts = 0;
}

static uint32_t read_reports(const char *directory)
{
    uint32_t kinds = 0;

    for (int kind = 0; kind < REPAIR_KINDS; kind++)
        kinds |= (uint32_t)is_reported(directory, kind) << kind;
    return kinds;
}

uint32_t repairs_failing(const struct ocf_context *context)
{
    uint32_t kinds = read_reports(context->run_dir);
    glob_t found = {};

    if (glob(RHA_RUN_DIR "/{haproxy,sentinel}/*", GLOB_BRACE, nullptr, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            kinds |= read_reports(found.gl_pathv[i]);
    }
    globfree(&found);
    return kinds;
}

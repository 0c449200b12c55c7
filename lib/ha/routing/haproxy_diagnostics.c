// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * haproxy-watch writes this record. A reload or a stop deletes the findings that no longer apply.
 */
#include "lib/ha/routing/haproxy_diagnostics.h"

#define DIAGNOSTICS_FILE "diagnostics"

static const struct field diagnostics_fields[] = {
    FIELD("resources", struct haproxy_diagnostics, resources),
    FIELD("failed-check", struct haproxy_diagnostics, failed_check),
    FIELD("mixed", struct haproxy_diagnostics, mixed),
    FIELD("not-holding", struct haproxy_diagnostics, not_holding),
    FIELD("disobeyed", struct haproxy_diagnostics, disobeyed),
    FIELD("ports", struct haproxy_diagnostics, ports),
    FIELD("write-ports", struct haproxy_diagnostics, write_ports),
    FIELD("read-ports", struct haproxy_diagnostics, read_ports),
    FIELD("readiness", struct haproxy_diagnostics, has_readiness, .omits_zero = true),
    FIELD("readiness-port", struct haproxy_diagnostics, readiness_port, .omits_zero = true),
    {},
};

struct haproxy_diagnostics haproxy_diagnostics_read(const char *run_dir)
{
    struct haproxy_diagnostics record = {};

    (void)state_record_read(run_dir, DIAGNOSTICS_FILE, diagnostics_fields, &record);
    return record;
}

void haproxy_diagnostics_clear(struct haproxy_diagnostics *record)
{
    fields_free(diagnostics_fields, record);
}

struct state_edit haproxy_diagnostics_edit(const char *run_dir, struct haproxy_diagnostics *record)
{
    *record = (struct haproxy_diagnostics){};
    return state_record_edit(run_dir, DIAGNOSTICS_FILE, diagnostics_fields, record);
}

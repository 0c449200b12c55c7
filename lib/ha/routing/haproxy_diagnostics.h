// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What haproxy-watch has observed of the running HAProxy, for `redis-ha`, redis-watch and the
 * agent's monitor.
 */
#ifndef RHA_LIB_HA_ROUTING_HAPROXY_DIAGNOSTICS_H
#define RHA_LIB_HA_ROUTING_HAPROXY_DIAGNOSTICS_H

#include "lib/ha/resource/state_file.h"

struct haproxy_diagnostics {
    char *resources; /* The Redis resources that HAProxy routes to, separated by spaces. */
    /*
     * The result of a health check that has marked the primary DOWN. It begins with L4 if the
     * connection failed (see section 9.1 of the HAProxy management guide).
     */
    char *failed_check;
    /* A backend that mixes the primary and replicas, if no backend routes to the primary only. */
    char *mixed;
    char *not_holding; /* A write backend of the user's that does not hold new connections. */
    char *disobeyed;   /* Why HAProxy has not matched the routes for some seconds. */
    /* These describe the configuration that HAProxy has loaded. */
    char *ports;        /* PORT=RESOURCE for each port that leads to a generated backend. */
    char *write_ports;  /* Those of them that lead to the primary by default. */
    char *read_ports;   /* Those of them that lead to the replicas by default. */
    bool has_readiness; /* It answers the readiness checks of a load balancer. */
    int readiness_port; /* The port of those checks, or 0 if it is not known. */
};

/* Returns the record, in which anything that is missing is 0 or NULL. The caller clears it. */
struct haproxy_diagnostics haproxy_diagnostics_read(const char *run_dir);
void haproxy_diagnostics_clear(struct haproxy_diagnostics *record);
#define cleanup_haproxy_diagnostics __attribute__((cleanup(haproxy_diagnostics_clear)))

/* Initializes *record, and begins a change as state_record_edit() does. */
struct state_edit haproxy_diagnostics_edit(const char *run_dir, struct haproxy_diagnostics *record);

#endif

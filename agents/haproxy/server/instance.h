// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the starts, reloads and monitors of an HAProxy leave for later actions.
 */
#ifndef RHA_HAPROXY_SERVER_INSTANCE_H
#define RHA_HAPROXY_SERVER_INSTANCE_H

#include "lib/ha/resource/state_file.h"

struct haproxy_instance {
    /*
     * The last reload_token that was tried. reload-agent does not say which parameter has changed.
     */
    char *token;
    char *reload_error;      /* Why the last reload failed. */
    char *checksum;          /* The checksum of the configuration that HAProxy has loaded. */
    char *services;          /* What that configuration serves (services.h). */
    char *unbound_vip;       /* A virtual IP on which HAProxy does not listen. */
    int64_t outage_since_ms; /* The monotonic time since which it cannot serve clients. */
    int64_t stop_until_ms;   /* The monotonic time by which a stop that has begun will be over. */
};

/* Returns the record, in which anything that is missing is 0 or NULL. The caller clears it. */
struct haproxy_instance haproxy_instance_read(const char *run_dir);
void haproxy_instance_clear(struct haproxy_instance *record);
#define cleanup_haproxy_instance __attribute__((cleanup(haproxy_instance_clear)))

/* Initializes *record, and begins a change as state_record_edit() does. */
struct state_edit haproxy_instance_edit(const char *run_dir, struct haproxy_instance *record);

/* Changes only `unbound_vip`, which may be NULL. A failure is logged. */
void haproxy_instance_set_unbound_vip(const char *run_dir, const char *vip);

#endif

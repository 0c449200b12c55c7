// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent writes this record, and so does haproxy-watch when it restarts or reloads HAProxy.
 */
#include "agents/haproxy/server/instance.h"

#include "lib/base/str.h"

#define INSTANCE_FILE "instance"

static const struct field instance_fields[] = {
    FIELD("token", struct haproxy_instance, token, .is_verbatim = true),
    FIELD("reload-error", struct haproxy_instance, reload_error),
    FIELD("checksum", struct haproxy_instance, checksum),
    FIELD("services", struct haproxy_instance, services),
    FIELD("unbound-vip", struct haproxy_instance, unbound_vip),
    FIELD("outage-since-ms", struct haproxy_instance, outage_since_ms, .omits_zero = true),
    FIELD("stop-until-ms", struct haproxy_instance, stop_until_ms, .omits_zero = true),
    {},
};

struct haproxy_instance haproxy_instance_read(const char *run_dir)
{
    struct haproxy_instance record = {};

    (void)state_record_read(run_dir, INSTANCE_FILE, instance_fields, &record);
    return record;
}

void haproxy_instance_clear(struct haproxy_instance *record)
{
    fields_free(instance_fields, record);
}

struct state_edit haproxy_instance_edit(const char *run_dir, struct haproxy_instance *record)
{
    *record = (struct haproxy_instance){};
    return state_record_edit(run_dir, INSTANCE_FILE, instance_fields, record);
}

void haproxy_instance_set_unbound_vip(const char *run_dir, const char *vip)
{
    struct haproxy_instance instance;
    struct state_edit edit = haproxy_instance_edit(run_dir, &instance);

    str_replace(&instance.unbound_vip, vip);
    (void)state_edit_commit(&edit);
}

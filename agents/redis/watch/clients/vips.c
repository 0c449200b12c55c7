// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Classifies the virtual IPs that are colocated with the primary.
 *
 * An address is configured for Redis if the CIB declares it (cib_declared_addresses_of()), or if
 * `bind` in redis.conf lists it. Only such an address is ever added to the running server's `bind`.
 * If no address is declared, one that the server already covers with a wildcard is monitored too.
 */
#include "agents/redis/watch/clients/vips.h"

#include "lib/pacemaker/effective.h"
#include "lib/process/listeners.h"
#include <string.h>

int vip_list_query(struct vip_list *vips, const char *resource, struct deadline deadline)
{
    int rc;

    strlist_clear(&vips->colocated);
    strlist_clear(&vips->declared);
    rc = cib_addresses_of(resource, true, deadline, &vips->colocated);
    if (rc || !vips->colocated.count)
        return rc;
    return cib_declared_addresses_of(resource, deadline, &vips->declared);
}

/*
 * Returns true if the running server does not listen on the wildcard address. CONFIG SET can have
 * narrowed `bind`. While the server is down, redis.conf alone decides.
 */
static bool has_dropped_wildcard(pid_t server, const char *address)
{
    const char *wildcard = strchr(address, ':') ? "::" : "0.0.0.0";
    cleanup_listeners struct listeners listeners = {};

    if (!server || listeners_read(&listeners))
        return false;
    listeners_keep(&listeners, server);
    for (size_t i = 0; i < listeners.count; i++)
        if (str_eq(listeners.listener[i].address, wildcard))
            return false;
    return listeners.count > 0;
}

static struct strlist *category_of(struct vip_list *vips, const struct redis_conf *conf,
                                   const char *address)
{
    if (strlist_contains(&vips->declared, address) || redis_conf_bind_lists(conf, address))
        return &vips->configured;
    if (vips->declared.count || redis_conf_bind(conf, address) != REDIS_BIND_COVERED)
        return &vips->foreign;
    return has_dropped_wildcard(vips->server, address) ? &vips->foreign : &vips->covered;
}

void vip_list_classify(struct vip_list *vips)
{
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_free char *problem = nullptr;

    strlist_clear(&vips->configured);
    strlist_clear(&vips->covered);
    strlist_clear(&vips->foreign);
    /* The file is read again, so that an edit takes effect without a restart. */
    if (vips->colocated.count && vips->config)
        (void)redis_conf_read(vips->config, &vips->privileges, &conf, &problem);
    for (size_t i = 0; i < vips->colocated.count; i++) {
        const char *address = vips->colocated.item[i];

        strlist_add(category_of(vips, conf, address), xstrdup(address));
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What a configuration serves: the ways from a listener to a backend with servers. `haproxy -c`
 * accepts a file that has lost them, so a reload compares them with those of the loaded one. This
 * does no I/O.
 *
 * Each service has to remain under any name and port. A backend of the user's is recognized by the
 * role that its tcp-check expects, or by the servers of a route. A file that has lost exactly its
 * last frontend for reads, and still has another, cannot be told from an edit. A start is not
 * guarded, because no running HAProxy could be kept instead.
 */
#ifndef RHA_HAPROXY_SERVER_SERVICES_H
#define RHA_HAPROXY_SERVER_SERVICES_H

#include "agents/haproxy/server/backends.h"

/* A configuration. `backends` has the backends that it declares, and the current routes. */
struct service_config {
    const struct haproxy_sections *sections;
    const struct backends *backends;
};

/* Returns one line that describes the services for services_find_loss(). The caller frees it. */
char *services_describe(const struct service_config *config);

/*
 * Returns the exit reason, which the caller frees, if `config` lacks a service that the description
 * `loaded` has, or else NULL. `resources` lists the Redis resources that exist, since any other
 * needs no service. It is NULL outside a cluster, where any one of them is enough.
 */
char *services_find_loss(const char *loaded, const struct service_config *config,
                         const struct strlist *resources);

/* Appends the Redis resources that a description mentions. */
void services_list_resources(const char *description, struct strlist *resources);

/* Returns true if any section that is not disabled has a `bind` line. */
bool services_have_listener(const struct service_config *config);

/* Returns true if the backend is generated, or has servers of its own. */
bool services_have_backend(const struct service_config *config, const char *name);

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Variables and conditional blocks are not evaluated. Where that leaves a doubt, a service counts
 * as present, so that no working configuration is refused.
 */
#include "agents/haproxy/server/services.h"

#include "agents/haproxy/server/bypass.h"
#include "lib/base/str.h"
#include <string.h>

#define WRITES "writes"
#define READS  "reads"
#define OTHER  "other" /* The backend is not known to lead to Redis. */

struct service {
    const char *frontend, *backend;
    const char *kind;
    const char *resource; /* This is empty if it is not known. */
    bool is_generated;
    const char *missing_primary; /* The backend lists only other nodes than this one, or NULL. */
};

struct services {
    char *text; /* The description that the entries point into, or NULL. */
    size_t count;
    struct service *service;
};
#define for_each_service(cursor, services)                                                         \
    for (const struct service *cursor = (services)->service;                                       \
         cursor && cursor < (services)->service + (services)->count; cursor++)

static void services_clear(struct services *services)
{
    free(services->text);
    free(services->service);
}
#define cleanup_services __attribute__((cleanup(services_clear)))

static void add(struct services *services, struct service service)
{
    services->service = xreallocarray(services->service, services->count + 1, sizeof(service));
    services->service[services->count++] = service;
}

/* ---- Sections ---- */

/* Returns the last line with that keyword in the section, or else in its defaults, or NULL. */
static const struct strlist *find_line(const struct haproxy_section *section, const char *keyword)
{
    const struct strlist *found = nullptr;

    for (; section && !found; section = section->defaults)
        for_each_line (line, section)
            if (str_eq(line->item[0], keyword))
                found = line;
    return found;
}

static bool is_enabled(const struct haproxy_section *section)
{
    return !find_line(section, "disabled") || find_line(section, "enabled");
}

static bool is_listening(const struct haproxy_section *section)
{
    return section->name && find_line(section, "bind") && is_enabled(section);
}

static bool has_servers(const struct haproxy_section *section)
{
    if (!haproxy_section_is_backend(section) || !is_enabled(section))
        return false;
    for_each_line (line, section)
        if (bypass_server_address(line))
            return true;
    return false;
}

/* A name with a variable or a sample expression may stand for any backend. */
static bool may_name(const char *token, const char *backend)
{
    return token && (str_eq(token, backend) || strpbrk(token, "%$"));
}

/* A rule that applies only while the default backend has no server makes no port for writes. */
static bool leads_to(const struct haproxy_section *frontend, const char *backend)
{
    const struct strlist *default_line = find_line(frontend, "default_backend");
    const char *by_default = default_line ? default_line->item[1] : nullptr;
    cleanup_free char *fallback = nullptr;

    if (!by_default && haproxy_section_is_backend(frontend))
        by_default = frontend->name;
    if (may_name(by_default, backend))
        return true;
    fallback = xasprintf("nbsrv(%s)", by_default ? by_default : "");
    for_each_line (line, frontend) {
        bool is_rule = str_eq(line->item[0], "use_backend") && may_name(line->item[1], backend);

        if (is_rule && !strlist_contains(line, fallback))
            return true;
    }
    return false;
}

/* ---- The services of a configuration ---- */

/* Attributes the service to the route's resource if the backend has one of its servers. */
static void match_route(struct service *service, const struct haproxy_section *backend,
                        const struct route *route)
{
    const struct route_server *primary = route_primary(route);
    bool has_server = false, may_have_primary = !primary;

    for_each_line (line, backend) {
        const char *address = bypass_server_address(line);
        const struct route_server *server =
            address ? bypass_identify(route, line->item[1], address) : nullptr;

        has_server |= server != nullptr;
        may_have_primary |= address && (!server || server == primary);
    }
    if (!has_server)
        return;
    service->resource = route->resource;
    service->missing_primary = may_have_primary ? nullptr : primary->node;
}

static struct service describe_own(const struct haproxy_section *backend,
                                   const struct route_table *routes)
{
    enum haproxy_role role = haproxy_section_checked_role(backend);
    struct service service = {.backend = backend->name, .kind = OTHER, .resource = ""};

    for (size_t i = 0; i < routes->count && !*service.resource; i++)
        match_route(&service, backend, &routes->route[i]);
    if (role == HAPROXY_ROLE_REPLICA)
        service.kind = READS;
    else if (role == HAPROXY_ROLE_PRIMARY || *service.resource)
        service.kind = WRITES;
    if (role != HAPROXY_ROLE_PRIMARY)
        service.missing_primary = nullptr;
    return service;
}

/* Returns the sections that accept clients, followed by NULL. The caller frees the array. */
static const struct haproxy_section **list_frontends(const struct haproxy_sections *sections)
{
    const struct haproxy_section **frontends;
    size_t total = 0, count = 0;

    for_each_section (section, sections)
        total++;
    frontends = xcalloc(total + 1, sizeof(*frontends));
    for_each_section (section, sections)
        if (!str_eq(section->kind, "backend") && is_listening(section))
            frontends[count++] = section;
    return frontends;
}

static void add_for_frontends(struct services *services,
                              const struct haproxy_section *const *frontends,
                              struct service service)
{
    for (; *frontends; frontends++) {
        service.frontend = (*frontends)->name;
        if (leads_to(*frontends, service.backend))
            add(services, service);
    }
}

static void find_services(const struct service_config *config, struct services *services)
{
    cleanup_free const struct haproxy_section **frontends = list_frontends(config->sections);

    for_each_backend (backend, config->backends) {
        const struct service service = {.backend = backend->name,
                                        .kind = backend->kind == BACKEND_PRIMARY ? WRITES : READS,
                                        .resource = backend->resource,
                                        .is_generated = true};

        if (backend->kind != BACKEND_HEALTH)
            add_for_frontends(services, frontends, service);
    }
    for_each_section (section, config->sections)
        if (has_servers(section))
            add_for_frontends(services, frontends,
                              describe_own(section, &config->backends->routes));
}

bool services_have_listener(const struct service_config *config)
{
    for_each_section (section, config->sections)
        if (is_listening(section))
            return true;
    return false;
}

bool services_have_backend(const struct service_config *config, const char *name)
{
    for_each_section (section, config->sections)
        if (may_name(section->name, name) && has_servers(section))
            return true;
    return backends_find(config->backends, name);
}

/* ---- Descriptions ---- */

/* Each service is FRONTEND/BACKEND/KIND/RESOURCE. One of those for other programs is enough. */
char *services_describe(const struct service_config *config)
{
    cleanup_services struct services services = {};
    cleanup_strlist struct strlist entries = {};
    bool has_other = false;

    find_services(config, &services);
    for_each_service (s, &services) {
        if (has_other && str_eq(s->kind, OTHER))
            continue;
        has_other |= str_eq(s->kind, OTHER);
        strlist_add(&entries,
                    xasprintf("%s/%s/%s/%s", s->frontend, s->backend, s->kind, s->resource));
    }
    return strlist_join((const char *const *)entries.item, " ", " ");
}

static void parse_description(const char *description, struct services *services)
{
    char *rest = services->text = xstrdup(description), *entry;

    while ((entry = strsep(&rest, " "))) {
        struct service service = {};

        service.frontend = strsep(&entry, "/");
        service.backend = strsep(&entry, "/");
        service.kind = strsep(&entry, "/");
        service.resource = entry;
        if (service.resource)
            add(services, service);
    }
}

void services_list_resources(const char *description, struct strlist *resources)
{
    cleanup_services struct services services = {};

    parse_description(description, &services);
    for_each_service (service, &services)
        if (*service->resource && !strlist_contains(resources, service->resource))
            strlist_add(resources, xstrdup(service->resource));
}

/* ---- The comparison ---- */

struct comparison {
    const struct service_config *config;
    struct services loaded, next;
};

static bool was_loaded(const struct comparison *comparison, const char *backend)
{
    for_each_service (service, &comparison->loaded)
        if (str_eq(service->backend, backend))
            return true;
    return false;
}

/* Returns true if the clients of `old` could use `next`, whatever its port and its names are. */
static bool replaces(const struct comparison *comparison, const struct service *next,
                     const struct service *old)
{
    if (str_eq(old->kind, OTHER))
        return true;
    /* The user may have changed the servers or the check beyond our recognition. */
    if (!next->is_generated && str_eq(next->backend, old->backend))
        return true;
    if (!str_eq(next->kind, old->kind))
        return false;
    if (!*old->resource || str_eq(next->resource, old->resource))
        return true;
    return !*next->resource && !was_loaded(comparison, next->backend);
}

/* Returns true if the configuration has an enabled section of that name, or generates one. */
static bool has_section(const struct service_config *config, const char *kind, const char *name)
{
    for_each_section (section, config->sections) {
        bool has_kind = str_eq(section->kind, kind) || str_eq(section->kind, "listen");

        if (has_kind && str_eq(section->name, name) && is_enabled(section))
            return true;
    }
    return str_eq(kind, "backend") && backends_find(config->backends, name);
}

/* A file that ends within a section leaves such a frontend. */
static bool has_idle_frontend(const struct comparison *comparison, const char *name)
{
    for_each_service (service, &comparison->next)
        if (str_eq(service->frontend, name) || str_eq(service->backend, name))
            return false;
    return has_section(comparison->config, "frontend", name);
}

static char *find_loss(const struct comparison *comparison, const struct service *old)
{
    const struct service *without_primary = nullptr;

    if (!str_eq(old->kind, OTHER) && has_idle_frontend(comparison, old->frontend))
        return xasprintf("config: %s has lost its `bind`, its backend or its servers",
                         old->frontend);
    for_each_service (next, &comparison->next) {
        if (!replaces(comparison, next, old))
            continue;
        if (!next->missing_primary || !str_eq(old->kind, WRITES))
            return nullptr;
        without_primary = next;
    }
    if (without_primary)
        return xasprintf("config: the backend %s does not list the primary %s",
                         without_primary->backend, without_primary->missing_primary);
    if (str_eq(old->kind, OTHER))
        return xstrdup("config: no frontend leads to a server any more");
    if (str_eq(old->kind, WRITES))
        return xasprintf("config: no frontend takes the writes of %s any more (was %s)",
                         *old->resource ? old->resource : "Redis", old->frontend);
    if (!has_section(comparison->config, "backend", old->backend))
        return nullptr;
    return xasprintf("config: no frontend uses the backend %s; delete it too if that is meant",
                     old->backend);
}

char *services_find_loss(const char *loaded, const struct service_config *config,
                         const struct strlist *resources)
{
    struct comparison comparison = {.config = config};
    char *problem = nullptr;

    parse_description(loaded, &comparison.loaded);
    find_services(config, &comparison.next);
    for (size_t i = 0; !problem && i < comparison.loaded.count; i++) {
        struct service old = comparison.loaded.service[i];

        if (!resources)
            old.resource = "";
        if (!*old.resource || strlist_contains(resources, old.resource))
            problem = find_loss(&comparison, &old);
    }
    services_clear(&comparison.loaded);
    services_clear(&comparison.next);
    return problem;
}

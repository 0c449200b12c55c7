// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The filter outlives this daemon. The file of admitted addresses exists for as long as one may be
 * attached, so the next daemon neither shuts a node out while it waits for the announcements, nor
 * leaves a filter behind.
 */
#include "agents/redis/watch/gate/port_filter.h"

#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/gate/admitted.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/address_announcer.h"
#include "lib/process/source_filter.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

constexpr int REVIEW_MS = 1000; /* CONFIG SET can replace the listeners at any time. */
constexpr int SWEEP_MS = 20;    /* The interval while clients from before the filter are left. */

struct port_filter {
    struct watch *watch;
    struct loop_timer *timer;
    struct address_announcer *announcer;
    struct admitted admitted;
    bool may_be_attached;
    /* What the last review has seen. */
    bool is_wanted;
    pid_t pid;
    uint64_t fingerprint;
    char *hosts; /* The addresses in the attached filter, or NULL. */
    struct filtered_ports ports;
    int rc; /* 0 once the filter is attached and no other client is left. */
};

/* ---- The addresses ---- */

static void load_addresses(struct port_filter *filter)
{
    cleanup_free char *text = state_file_read(filter->watch->context.run_dir, GATE_ADMITTED_FILE);
    char host[INET6_ADDRSTRLEN];
    uint32_t node;

    filter->may_be_attached = text != nullptr;
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        if (sscanf(line, "%45[^=]=%" SCNu32, host, &node) == 2 &&
            node_map_find(filter->watch->node_map, node))
            admitted_add(&filter->admitted, node, host);
    }
}

static void save_addresses(const struct port_filter *filter)
{
    const struct admitted *admitted = &filter->admitted;
    cleanup_strlist struct strlist pairs = {};

    for (size_t i = 0; i < admitted->count; i++)
        strlist_add(&pairs,
                    xasprintf("%s=%" PRIu32, admitted->address[i].host, admitted->address[i].node));
    (void)state_file_write_pairs(filter->watch->context.run_dir, GATE_ADMITTED_FILE, &pairs);
}

static void add_host(struct strlist *hosts, const char *host)
{
    cleanup_free char *canonical = address_canonical(host);

    if (address_is_numeric(host) && !strlist_contains(hosts, canonical))
        strlist_add(hosts, steal_pointer(&canonical));
}

/* A node that has announced nothing yet most likely uses Corosync's address or its server's. */
static void list_hosts(const struct port_filter *filter, struct strlist *hosts)
{
    const struct watch *watch = filter->watch;

    for (size_t i = 0; i < watch->nodes.count; i++) {
        char host[HOST_SIZE];
        int port;

        add_host(hosts, watch->nodes.node[i].address);
        if (node_map_get_address(watch->node_map, watch->nodes.node[i].id, host, &port) == 0)
            add_host(hosts, host);
    }
    for (size_t i = 0; i < filter->admitted.count; i++)
        add_host(hosts, filter->admitted.address[i].host);
    strlist_sort(hosts);
}

/* ---- The filter ---- */

static pid_t server_pid(const struct watch *watch)
{
    return watch->local.is_connected ? watch->local.process.pid : 0;
}

static int attach(struct port_filter *filter)
{
    uint64_t fingerprint = source_filter_fingerprint(filter->watch->server.privileges.uid);
    cleanup_strlist struct strlist hosts = {};
    cleanup_free char *text = nullptr;
    int rc;

    list_hosts(filter, &hosts);
    text = strlist_join((const char *const *)hosts.item, " ", " ");
    if (fingerprint != filter->fingerprint || !str_eq(text, filter->hosts)) {
        filter->may_be_attached = true;
        save_addresses(filter);
        free(steal_pointer(&filter->hosts));
        rc = source_filter_attach(filter->pid, &hosts, &filter->ports);
        if (rc)
            return rc;
        log_info("the server's ports admit only: %s", text);
        filter->fingerprint = fingerprint;
        filter->hosts = steal_pointer(&text);
    } else if (!filter->rc) {
        return 0;
    }
    return source_filter_close_others(filter->pid, &hosts, &filter->ports);
}

static int detach(struct port_filter *filter)
{
    int rc = source_filter_detach(filter->pid);

    if (rc)
        return rc;
    log_notice("the server's ports admit everybody again");
    (void)state_file_write(filter->watch->context.run_dir, GATE_ADMITTED_FILE, nullptr);
    filter->may_be_attached = false;
    return 0;
}

static void review(void *data)
{
    struct port_filter *filter = data;
    int rc;

    admitted_expire(&filter->admitted, clock_ms());
    if (!filter->pid || (!filter->is_wanted && !filter->may_be_attached))
        return;
    rc = filter->is_wanted ? attach(filter) : detach(filter);
    if (rc == -EAGAIN && filter->rc != rc)
        log_notice("closing the clients that bypass redis-gate");
    else if (rc && filter->rc != rc)
        log_error("cannot change the filter on the server's ports: %s", strerror(-rc));
    filter->rc = rc;
    loop_timer_start(filter->timer, rc == -EAGAIN ? SWEEP_MS : REVIEW_MS);
}

void port_filter_update(struct port_filter *filter)
{
    const struct watch *watch = filter->watch;
    pid_t pid = server_pid(watch);

    /* A server keeps its filter while our connection to it is replaced. */
    if (!pid && filter->pid == watch->local.process.pid)
        pid = filter->pid;
    if (pid == filter->pid && watch->params.gate_only == filter->is_wanted)
        return;
    filter->pid = pid;
    filter->is_wanted = watch->params.gate_only;
    filter->rc = 0;
    free(steal_pointer(&filter->hosts));
    review(filter);
}

void port_filter_describe(const struct port_filter *filter, struct gate_status *status)
{
    status->is_filtered = filter->hosts && !filter->rc;
    status->filter_error = filter->rc == -EAGAIN ? 0 : -filter->rc;
}

/* ---- The CPG group ---- */

static void on_addresses(void *data, struct cpg_group_member from, const char *text)
{
    struct port_filter *filter = data;

    admitted_announce(&filter->admitted, from.node, text + strlen(ADDRESSES_HEADER), clock_ms());
    loop_timer_start(filter->timer, 0);
}

static int send_addresses(void *group, const char *text)
{
    return helper_group_send(group, text);
}

static void on_group_changed(void *announcer)
{
    address_announcer_repeat(announcer);
}

struct port_filter *port_filter_open(struct watch *watch)
{
    struct port_filter *filter = xcalloc(1, sizeof(*filter));

    filter->watch = watch;
    filter->timer = loop_timer_new(watch->loop, review, filter);
    filter->announcer = address_announcer_open(watch->loop, send_addresses, watch->helper_group);
    load_addresses(filter);
    helper_group_subscribe(watch->helper_group, ADDRESSES_HEADER, on_addresses, filter);
    helper_group_on_change(watch->helper_group, on_group_changed, filter->announcer);
    return filter;
}

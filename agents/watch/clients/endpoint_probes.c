// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The clients' way to the primary. Every node connects to the floating addresses, as a client does,
 * and tells the others what came of it: when redis-ha asks, and some seconds after a change of the
 * primary. One of them does so each minute. The primary's watch makes its server listen on
 * the addresses that are configured for Redis (vips.c).
 *
 * The CIB, which is root's, names these addresses. What other nodes tell is only passed on to
 * redis-ha: nobody connects to an address because of it. No password is sent.
 */
#include "watch/core/watch.h"

#include "common/announcement.h"
#include "common/process.h"
#include "common/state_file.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/base/strlist.h"
#include "lib/corosync/cpg_group.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/sockets.h"
#include <errno.h>
#include <glob.h>
#include <string.h>
#include <time.h>

#define WORD      "redis-ha-try"
#define QUESTION  WORD " 1 %s"
#define ASKERS    3     /* redis-ha, alone.c and unreached.c */
#define WAYS_MAX  12    /* of clients, and to other servers, that this node tries */
#define AGAIN_MS  60000 /* between two tries that nobody has asked for */
#define FIRST_MS  1000  /* to the first look for the addresses */
#define FIND_MS   10000 /* for such a look */
#define SETTLE_MS 5000  /* after a promotion, until the addresses have followed */
#define ANSWER_MS 1500  /* one lost SYN, which is repeated after a second, is no alarm */

struct way {
    struct report_endpoint_probe told; /* what this node tells of it */
    bool follows_role;                 /* else it leads to an HAProxy, */
    bool is_plain;                     /* which may speak TLS to the servers alone */
    bool may_bind;                     /* The address is configured for Redis. */
    struct redis_async *connection;
};

struct endpoints {
    size_t own; /* the first are the clients'; the others are servers of other nodes */
    size_t count;
    struct way way[2 * WAYS_MAX];
    char haproxy[REPORT_NAME_SIZE]; /* the resource behind some of them; "" */
    int64_t stamp;                  /* of the CIB that has them; -1: not known */
};

static struct {
    struct watch *watch;
    struct cpg_group *group; /* of all companions */
    struct worker *worker;
    struct loop_timer *find, *patience;
    bool is_due;     /* this node is to try all */
    int64_t next_ms; /* when one node is */
    struct endpoints known;
    struct endpoints found;        /* the thread's, while it runs */
    int port;                      /* for it: of this node's server */
    struct watch_vips vips;        /* These also belong to the thread while it runs. */
    size_t pending;                /* tries under way */
    int missing;                   /* nodes that have yet to answer that */
    watch_tried_fn *tried[ASKERS]; /* who waits for them; NULL */
    bool is_met, others_meet;      /* a server: by this node or here; and elsewhere by others */
} endpoints;

/* ---- which there are ---- */

static void add_way(struct endpoints *found, const char *host, int port, bool follows_role)
{
    struct way *way = &found->way[found->count++];

    *way = (struct way){.follows_role = follows_role, .told.port = port};
    snprintf(way->told.host, sizeof(way->told.host), "%.63s", host);
}

static void add_ways(struct endpoints *found, const struct strlist *addresses, int port,
                     bool follows_role)
{
    for (size_t i = 0; i < addresses->count && found->count < WAYS_MAX; i++)
        add_way(found, addresses->item[i], port, follows_role);
}

/* The HAProxy of the cluster that leads to this Redis alone, as its companion has noted. Else one
 * that runs, and has found no Redis of which it knows. *master has a pid of 0 unless it runs. */
static void find_haproxy(const char *redis, char id[REPORT_NAME_SIZE], struct proc_id *master)
{
    glob_t directories = {0};
    int best = 0;

    (void)glob(HAPROXY_RUN_DIRS "*", GLOB_ONLYDIR, NULL, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        const struct ocf_context haproxy = {.run_dir = directories.gl_pathv[i]};
        cleanup_free char *serves = state_file_read(haproxy.run_dir, SERVED_RESOURCES_FILE);
        struct proc_id one;
        bool runs = server_recorded(&haproxy, &one) == PROC_ALIVE;
        int rank = str_eq(serves, redis) ? 2 + runs : !serves && runs;

        if (rank <= best)
            continue;
        best = rank;
        *master = runs ? one : (struct proc_id){0};
        snprintf(id, REPORT_NAME_SIZE, "%s", haproxy.run_dir + strlen(HAPROXY_RUN_DIRS));
    }
    globfree(&directories);
}

/* At each port where its newest worker listens here. On other nodes they are the same. */
static void add_ways_by_haproxy(struct endpoints *found, const struct strlist *addresses,
                                pid_t master)
{
    cleanup_listeners struct listeners all = {0};
    pid_t workers[WATCH_WORKERS_MAX];
    size_t count = proc_children(master, workers, ARRAY_SIZE(workers));

    if (!count || listeners_read(&all))
        return;
    listeners_keep(&all, workers[count - 1]);
    for (size_t i = 0; i < all.count; i++)
        add_ways(found, addresses, all.listener[i].port, false);
}

/* On a thread. 0, or -errno of Pacemaker's tools. */
static int find_run(void *data)
{
    static struct strlist theirs; /* as the CIB had them at that stamp */
    struct deadline deadline = deadline_in(FIND_MS);
    const struct watch *watch = data;
    struct endpoints *found = &endpoints.found;
    struct proc_id master = {0};
    char haproxy[REPORT_NAME_SIZE] = "";
    int64_t stamp = cib_change_stamp();
    int rc = 0, risk;

    find_haproxy(watch->context.instance, haproxy, &master);
    if (stamp != found->stamp || !str_eq(haproxy, found->haproxy)) {
        strlist_clear(&theirs);
        risk = watch_risk_look(watch, deadline);
        rc = watch_vips_query(&endpoints.vips, watch->context.instance, deadline);
        if (!rc && *haproxy)
            rc = cib_addresses_of(haproxy, false, deadline, &theirs);
        found->stamp = rc || risk ? -1 : stamp;
        memcpy(found->haproxy, haproxy, sizeof(haproxy));
    }
    found->count = 0;
    watch_vips_classify(&endpoints.vips);
    add_ways(found, &endpoints.vips.configured, endpoints.port, true);
    for (size_t i = 0; i < found->count; i++)
        found->way[i].may_bind = true;
    add_ways(found, &endpoints.vips.covered, endpoints.port, true);
    if (theirs.count && master.pid)
        add_ways_by_haproxy(found, &theirs, master.pid);
    found->own = found->count;
    return rc;
}

/* ---- the local server has to listen there ---- */

static void listen_answered(void *data, const struct redis_reply *answer)
{
    if (answer->rc)
        log_error("clients are refused at the floating address. See `redis-ha`: the server "
                  "does not take another `bind` now: %s",
                  answer->text ? answer->text : strerror(-answer->rc));
}

/* Redis opens its sockets anew, and keeps its connections. An address with a `-` does no harm while
 * it is elsewhere. */
static void bind_told(void *data, const struct redis_reply *answer)
{
    const char *bind = answer->rc ? NULL : redis_field(answer->words, "bind");
    cleanup_strlist struct strlist words = {0};
    cleanup_free char *text = NULL;

    strlist_split(bind ? bind : "", &words);
    for (size_t i = 0; i < endpoints.known.own; i++) {
        cleanup_free char *word = xasprintf("-%s", endpoints.known.way[i].told.host);

        if (endpoints.known.way[i].may_bind && !strlist_contains(&words, word) &&
            !strlist_contains(&words, word + 1))
            strlist_add(&words, steal_pointer(&word));
    }
    text = strlist_join((const char *const *)words.item, " ", " ");
    if (bind)
        (void)watch_command(data, listen_answered, NULL,
                            (const char *const[]){"CONFIG", "SET", "bind", text, NULL});
}

/* An address comes to the primary after the role. Redis that is to listen at certain addresses
 * alone has no socket there until it is told to open one. A new address of IPv6 can be used a
 * little later only, and the kernel tells of it again. */
static void look_for_arrivals(struct watch *watch)
{
    bool leads = protocol_is_primary(&watch->protocol), is_awaited = false, is_refused = false;

    for (size_t i = 0; i < endpoints.known.own; i++) {
        const struct way *way = &endpoints.known.way[i];

        if (!way->follows_role)
            continue;
        bool has_come = leads && address_is_local(way->told.host);
        is_awaited = is_awaited || !has_come;
        if (has_come && way->may_bind && !port_is_open(way->told.host, way->told.port))
            is_refused = true;
    }
    if (is_refused)
        (void)watch_command(watch, bind_told, watch,
                            (const char *const[]){"CONFIG", "GET", "bind", NULL});
    if (watch->history.is_out_of_reach == is_awaited)
        return;
    watch->history.is_out_of_reach = is_awaited;
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_WAKE});
}

/* The kernel has told of a change, or the CIB has. */
static void look_at_addresses(struct watch *watch)
{
    struct watch_clients *clients = &watch->clients;
    char host[REDIS_HOST_SIZE];
    bool is_here = false;
    int port;

    watch->is_unplugged = watch_address_of(watch, watch->protocol.config.self, host, &port) == 0 &&
                          address_is_unplugged(host) && address_is_local(host);
    clients->follow_role = false;
    clients->are_unplugged = endpoints.known.own;
    for (const struct way *way = endpoints.known.way;
         way < endpoints.known.way + endpoints.known.own; way++) {
        clients->follow_role = clients->follow_role || way->follows_role;
        clients->are_unplugged = clients->are_unplugged && address_is_unplugged(way->told.host);
        is_here = is_here || address_is_local(way->told.host);
    }
    if (is_here != (clients->came_ms != 0)) {
        clients->came_ms = is_here ? clock_ms() : 0;
        clients->was_reached = false;
    }
    look_for_arrivals(watch);
}

/* ---- a try ---- */

/* Something else than Redis has answered at that port of HAProxy: it is left in peace. */
static bool is_no_redis(const struct way *way)
{
    return way->told.error == EPROTO && !way->told.open_s;
}

/* An HAProxy has ports that lead elsewhere, so only where clients once came through counts. */
static void tell(const struct watch *watch)
{
    struct report told = {0};
    cleanup_free char *text = NULL;

    snprintf(told.resource, sizeof(told.resource), "%.63s", watch->context.instance);
    snprintf(told.node, sizeof(told.node), "%.63s", watch->context.node);
    for (size_t i = 0; i < endpoints.known.count; i++) {
        const struct way *way = &endpoints.known.way[i];

        if (!way->follows_role && !way->told.open_s)
            continue;
        told.endpoints[told.endpoint_count] = way->told;
        memcpy(told.endpoints[told.endpoint_count++].node, told.node, sizeof(told.node));
    }
    text = report_write(&told);
    (void)cpg_group_send(endpoints.group, text, strlen(text)); /* who waits for it has a deadline */
}

static void try_way(const struct watch *watch, struct way *way);

static void take_result(void *data, int rc, const char *text)
{
    struct way *way = data;
    bool is_tls = endpoints.watch->server.uses_tls && !way->follows_role && !way->is_plain;

    redis_async_free(steal_pointer(&way->connection));
    way->told.error = redis_client_was_refused(rc) ? 0 : -rc; /* a refusal is an answer */
    /* An HAProxy without a primary hangs up, and may do so in the middle of a handshake. */
    if (rc == -EKEYREJECTED && !way->follows_role)
        way->told.error = ECONNRESET;
    if (rc == -ENOKEY) /* this node's certificate is at fault: nothing is known of the way */
        way->told.open_s = 0;
    if (way->told.error && !way->told.open_s)
        way->is_plain = is_tls;
    if (!way->told.error && !(way->follows_role && address_is_local(way->told.host)))
        way->told.open_s = (uint64_t)time(NULL);
    if (is_tls && way->is_plain && rc != -ETIMEDOUT)
        try_way(endpoints.watch, way);
    if (--endpoints.pending == 0)
        tell(endpoints.watch);
}

static void try_way(const struct watch *watch, struct way *way)
{
    static const struct redis_tls_files no_files;
    static const struct redis_async_events events = {.down = take_result};
    struct redis_endpoint endpoint = {.host = way->told.host, .port = way->told.port};
    int rc;

    if (watch->server.uses_tls && way->follows_role)
        endpoint.tls = &no_files;
    else if (watch->server.uses_tls && !way->is_plain)
        endpoint.tls = &watch->server.tls_files;
    rc = redis_async_open(watch->loop, &endpoint, ANSWER_MS, &events, way, &way->connection);

    endpoints.pending++;
    if (rc)
        take_result(way, rc, "");
}

static void find_servers(const struct watch *watch)
{
    char host[REDIS_HOST_SIZE];
    int port;

    endpoints.known.count = endpoints.known.own;
    for_each_member (&watch->protocol, m) {
        if (m->in_group && m->id != watch->protocol.config.self &&
            endpoints.known.count < ARRAY_SIZE(endpoints.known.way) &&
            watch_address_of(watch, m->id, host, &port) == 0)
            add_way(&endpoints.known, host, port, true);
    }
}

static void try_all(const struct watch *watch)
{
    if (endpoints.pending)
        return;
    find_servers(watch);
    endpoints.pending = 1; /* so that none is the last before all have begun */
    for (size_t i = 0; i < endpoints.known.count; i++)
        if (!is_no_redis(&endpoints.known.way[i]))
            try_way(watch, &endpoints.known.way[i]);
    if (--endpoints.pending == 0)
        tell(watch);
}

/* ---- when ---- */

static const struct way *find_known(const struct report_endpoint_probe *way)
{
    for (size_t i = 0; i < endpoints.known.own; i++)
        if (str_eq(endpoints.known.way[i].told.host, way->host) &&
            endpoints.known.way[i].told.port == way->port)
            return &endpoints.known.way[i];
    return NULL;
}

static void report_foreign_addresses(struct report *report, const struct strlist *addresses)
{
    report->foreign_count = 0;
    for (size_t i = 0; i < addresses->count && i < ARRAY_SIZE(report->foreign); i++)
        snprintf(report->foreign[report->foreign_count++], sizeof(report->foreign[0]), "%s",
                 addresses->item[i]);
}

static void find_done(void *data, int rc)
{
    struct watch *watch = data;
    bool is_due = endpoints.is_due;

    watch_risk_tell(watch);
    if (rc || endpoints.pending)
        return;
    for (size_t i = 0; i < endpoints.found.count; i++) {
        const struct way *known = find_known(&endpoints.found.way[i].told);
        bool may_bind = endpoints.found.way[i].may_bind;

        is_due = is_due || !known;
        if (known)
            endpoints.found.way[i] = *known;
        endpoints.found.way[i].may_bind = may_bind;
    }
    report_foreign_addresses(&watch->known, &endpoints.vips.foreign);
    endpoints.known = endpoints.found;
    endpoints.is_due = false;
    memcpy(watch->known.haproxy, endpoints.known.haproxy, sizeof(watch->known.haproxy));
    free(watch->clients.haproxy);
    watch->clients.haproxy =
        *endpoints.known.haproxy ? xasprintf(HAPROXY_RUN_DIRS "%s", endpoints.known.haproxy) : NULL;
    look_at_addresses(watch);
    if (is_due)
        try_all(watch);
}

/* Nothing tells of a change in the CIB, nor of an HAProxy that has started or listens elsewhere. */
static void find_anew(void *data)
{
    bool is_time = clock_ms() >= endpoints.next_ms;

    loop_timer_start(endpoints.find, SETTLE_MS);
    if (worker_busy(endpoints.worker))
        return;
    if (is_time) {
        endpoints.next_ms = clock_ms() + AGAIN_MS;
        endpoints.is_due = endpoints.is_due || watch_is_first(&endpoints.watch->protocol);
    }
    endpoints.port = endpoints.watch->server.port;
    endpoints.vips.config = endpoints.watch->server.config;
    endpoints.vips.privileges = endpoints.watch->server.privileges;
    endpoints.vips.server = endpoints.watch->process.pid;

    /* A foreign address becomes one of Redis when the operator adds it to redis.conf. */
    bool may_have_changed =
        endpoints.vips.foreign.count || cib_change_stamp() != endpoints.known.stamp;

    if (is_time || endpoints.is_due || !endpoints.known.own || may_have_changed)
        (void)worker_start(endpoints.worker, find_run, find_done);
}

/* ---- what the others say ---- */

static void end_asking(void *data)
{
    loop_timer_stop(endpoints.patience);
    for (size_t i = 0; i < ASKERS; i++) {
        watch_tried_fn *tried = endpoints.tried[i];

        endpoints.tried[i] = NULL;
        if (tried)
            tried(data, endpoints.others_meet && !endpoints.is_met);
    }
}

/* False: that is no server's address. */
static bool is_server(struct watch *watch, const char *node,
                      const struct report_endpoint_probe *way)
{
    const struct protocol_member *primary = protocol_writable_primary(&watch->protocol);
    uint32_t id = watch_node_at(watch, way->host, way->port);
    bool is_ours = id == watch->protocol.config.self || str_eq(node, watch->context.node);

    if (id == WATCH_STRANGER || way->error)
        return id != WATCH_STRANGER;
    *(is_ours ? &endpoints.is_met : &endpoints.others_meet) = true;
    watch->clients.primary_answers |= is_ours && primary && primary->id == id;
    return true;
}

/* Whether another node has come to an address that is on this one. A refusal comes from here. */
static void count_witness(struct watch_clients *clients, const struct report *told, bool is_self)
{
    bool has_missed = false;

    if (endpoints.missing <= 0 &&
        !is_self) /* nobody has asked: it is newer than what the others told */
        clients->is_reached = false;
    for (const struct report_endpoint_probe *way = told->endpoints;
         way < told->endpoints + told->endpoint_count; way++) {
        const struct way *known = find_known(way);

        if (!clients->came_ms || !known || !address_is_local(way->host))
            continue;
        if (is_self) {
            clients->is_jammed |= !known->follows_role && way->error;
            continue;
        }
        clients->was_reached |= !way->error;
        clients->is_reached |= !way->error;
        has_missed |= way->error == ETIMEDOUT || way->error == EHOSTUNREACH;
    }
    clients->missed += has_missed;
}

static void take_told(struct watch *watch, const struct report *told)
{
    struct report *heard = &watch->known; /* since all were asked last */
    size_t text_own = 0;

    for (size_t i = 0; i < heard->endpoint_count; i++)
        if (!str_eq(heard->endpoints[i].node, told->node))
            heard->endpoints[text_own++] = heard->endpoints[i];
    for (size_t i = 0; i < told->endpoint_count && text_own < ARRAY_SIZE(heard->endpoints); i++)
        if (!is_server(watch, told->node, &told->endpoints[i]))
            heard->endpoints[text_own++] = told->endpoints[i];
    heard->endpoint_count = text_own;
    count_witness(&watch->clients, told, str_eq(told->node, watch->context.node));
    if (--endpoints.missing == 0)
        end_asking(watch);
}

void watch_ways_hear(struct watch *watch, const char *text)
{
    struct announcement news;
    struct report told;

    if (request_matches(text, WORD, watch->context.instance)) {
        watch->known.endpoint_count = 0;
        endpoints.missing = 0;
        endpoints.is_met = endpoints.others_meet = false;
        watch->clients.is_reached = watch->clients.primary_answers = watch->clients.is_jammed =
            false;
        watch->clients.missed = 0;
        for_each_member (&watch->protocol, m)
            endpoints.missing += m->in_group;
        try_all(watch);
    } else if (report_read(text, &told) == 0 && str_eq(told.resource, watch->context.instance)) {
        take_told(watch, &told);
    } else if (announcement_read(text, strlen(text), &news) == 0 &&
               str_eq(news.resource, watch->context.instance)) {
        look_for_arrivals(watch);
        endpoints.is_due = true; /* another server leads, or another process */
        loop_timer_start(endpoints.find, endpoints.known.own ? SETTLE_MS : FIRST_MS);
    }
}

void watch_ways_ask(struct watch *watch, watch_tried_fn *tried)
{
    cleanup_free char *question = xasprintf(QUESTION, watch->context.instance);
    size_t i = 0;

    while (endpoints.tried[i] && endpoints.tried[i] != tried)
        i++;
    endpoints.tried[i] = tried;
    loop_timer_start(endpoints.patience, cpg_group_send(endpoints.group, question, strlen(question))
                                             ? 0
                                             : REPORT_PROBE_MS - 200);
}

void watch_ways_open(struct watch *watch, struct cpg_group *group)
{
    int rc = watch_addresses_open(watch, look_at_addresses);

    if (rc)
        log_warning("the kernel tells of no address, so clients will not hear that theirs has "
                    "left: %s",
                    strerror(-rc));
    endpoints.watch = watch;
    endpoints.found.stamp = -1;
    endpoints.group = group;
    endpoints.worker = worker_new(watch->loop, watch);
    endpoints.find = loop_timer_new(watch->loop, find_anew, watch);
    loop_timer_start(endpoints.find, FIRST_MS);
    endpoints.patience = loop_timer_new(watch->loop, end_asking, watch);
}

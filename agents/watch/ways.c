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
#include "watch/watch.h"

#include "common/leader.h"
#include "common/notes.h"
#include "common/process.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/base/words.h"
#include "lib/corosync/bus.h"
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
    struct report_way told; /* what this node tells of it */
    bool follows_role;      /* else it leads to an HAProxy, */
    bool is_plain;          /* which may speak TLS to the servers alone */
    bool may_bind;          /* The address is configured for Redis. */
    struct redis_async *connection;
};

struct ways {
    size_t own; /* the first are the clients'; the others are servers of other nodes */
    size_t count;
    struct way way[2 * WAYS_MAX];
    char haproxy[REPORT_NAME_SIZE]; /* the resource behind some of them; "" */
    int64_t stamp;                  /* of the CIB that has them; -1: not known */
};

static struct {
    struct watch *watch;
    struct bus *bus; /* of all companions */
    struct worker *worker;
    struct loop_timer *find, *patience;
    bool is_due;     /* this node is to try all */
    int64_t next_ms; /* when one node is */
    struct ways known;
    struct ways found;             /* the thread's, while it runs */
    int port;                      /* for it: of this node's server */
    struct watch_vips vips;        /* These also belong to the thread while it runs. */
    size_t pending;                /* tries under way */
    int missing;                   /* nodes that have yet to answer that */
    watch_tried_fn *tried[ASKERS]; /* who waits for them; NULL */
    bool is_met, others_meet;      /* a server: by this node or here; and elsewhere by others */
} ways;

/* ---- which there are ---- */

static void add_way(struct ways *found, const char *host, int port, bool follows_role)
{
    struct way *way = &found->way[found->count++];

    *way = (struct way){.follows_role = follows_role, .told.port = port};
    snprintf(way->told.host, sizeof(way->told.host), "%.63s", host);
}

static void add_ways(struct ways *found, const struct words *addresses, int port, bool follows_role)
{
    for (size_t i = 0; i < addresses->count && found->count < WAYS_MAX; i++)
        add_way(found, addresses->word[i], port, follows_role);
}

/* The HAProxy of the cluster that leads to this Redis alone, as its companion has noted. Else one
 * that runs, and has found no Redis of which it knows. *master has a pid of 0 unless it runs. */
static void find_haproxy(const char *redis, char id[REPORT_NAME_SIZE], struct proc_id *master)
{
    glob_t folders = {0};
    int best = 0;

    (void)glob(HAPROXY_FOLDERS "*", GLOB_ONLYDIR, NULL, &folders);
    for (size_t i = 0; i < folders.gl_pathc; i++) {
        const struct ocf_context haproxy = {.run_dir = folders.gl_pathv[i]};
        cleanup_free char *serves = note_read(haproxy.run_dir, SERVES_NOTE);
        struct proc_id one;
        bool runs = server_recorded(&haproxy, &one) == PROC_ALIVE;
        int rank = str_eq(serves, redis) ? 2 + runs : !serves && runs;

        if (rank <= best)
            continue;
        best = rank;
        *master = runs ? one : (struct proc_id){0};
        snprintf(id, REPORT_NAME_SIZE, "%s", haproxy.run_dir + strlen(HAPROXY_FOLDERS));
    }
    globfree(&folders);
}

/* At each port where its newest worker listens here. On other nodes they are the same. */
static void add_ways_by_haproxy(struct ways *found, const struct words *addresses, pid_t master)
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
    static struct words theirs; /* as the CIB had them at that stamp */
    struct deadline deadline = deadline_in(FIND_MS);
    const struct watch *watch = data;
    struct ways *found = &ways.found;
    struct proc_id master = {0};
    char haproxy[REPORT_NAME_SIZE] = "";
    int64_t stamp = cib_stamp();
    int rc = 0, risk;

    find_haproxy(watch->context.instance, haproxy, &master);
    if (stamp != found->stamp || !str_eq(haproxy, found->haproxy)) {
        words_clear(&theirs);
        risk = watch_risk_look(watch, deadline);
        rc = watch_vips_query(&ways.vips, watch->context.instance, deadline);
        if (!rc && *haproxy)
            rc = cib_addresses_of(haproxy, false, deadline, &theirs);
        found->stamp = rc || risk ? -1 : stamp;
        memcpy(found->haproxy, haproxy, sizeof(haproxy));
    }
    found->count = 0;
    watch_vips_classify(&ways.vips);
    add_ways(found, &ways.vips.configured, ways.port, true);
    for (size_t i = 0; i < found->count; i++)
        found->way[i].may_bind = true;
    add_ways(found, &ways.vips.covered, ways.port, true);
    if (theirs.count && master.pid)
        add_ways_by_haproxy(found, &theirs, master.pid);
    found->own = found->count;
    return rc;
}

/* ---- the local server has to listen there ---- */

static void listen_answered(void *data, const struct redis_answer *answer)
{
    if (answer->rc)
        log_error("clients are refused at the floating address. See `redis-ha`: the server "
                  "does not take another `bind` now: %s",
                  answer->text ? answer->text : strerror(-answer->rc));
}

/* Redis opens its sockets anew, and keeps its connections. An address with a `-` does no harm while
 * it is elsewhere. */
static void bind_told(void *data, const struct redis_answer *answer)
{
    const char *bind = answer->rc ? NULL : redis_field(answer->words, "bind");
    cleanup_words struct words words = {0};
    cleanup_free char *text = NULL;

    words_split(bind ? bind : "", &words);
    for (size_t i = 0; i < ways.known.own; i++) {
        cleanup_free char *word = xasprintf("-%s", ways.known.way[i].told.host);

        if (ways.known.way[i].may_bind && !words_have(&words, word) &&
            !words_have(&words, word + 1))
            words_add(&words, steal_pointer(&word));
    }
    text = words_join((const char *const *)words.word, " ", " ");
    if (bind)
        (void)watch_command(data, listen_answered, NULL,
                            (const char *const[]){"CONFIG", "SET", "bind", text, NULL});
}

/* An address comes to the primary after the role. Redis that is to listen at certain addresses
 * alone has no socket there until it is told to open one. A new address of IPv6 can be used a
 * little later only, and the kernel tells of it again. */
static void look_for_arrivals(struct watch *watch)
{
    bool leads = protocol_leads(&watch->protocol), is_awaited = false, is_refused = false;

    for (size_t i = 0; i < ways.known.own; i++) {
        const struct way *way = &ways.known.way[i];

        if (!way->follows_role)
            continue;
        bool has_come = leads && address_is_here(way->told.host);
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
                          address_is_unplugged(host) && address_is_here(host);
    clients->follow_role = false;
    clients->are_unplugged = ways.known.own;
    for (const struct way *way = ways.known.way; way < ways.known.way + ways.known.own; way++) {
        clients->follow_role = clients->follow_role || way->follows_role;
        clients->are_unplugged = clients->are_unplugged && address_is_unplugged(way->told.host);
        is_here = is_here || address_is_here(way->told.host);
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
    for (size_t i = 0; i < ways.known.count; i++) {
        const struct way *way = &ways.known.way[i];

        if (!way->follows_role && !way->told.open_s)
            continue;
        told.ways[told.way_count] = way->told;
        memcpy(told.ways[told.way_count++].node, told.node, sizeof(told.node));
    }
    text = report_write(&told);
    (void)bus_send(ways.bus, text, strlen(text)); /* who waits for it has a deadline */
}

static void try_way(const struct watch *watch, struct way *way);

static void take_result(void *data, int rc, const char *text)
{
    struct way *way = data;
    bool is_tls = ways.watch->server.speaks_tls && !way->follows_role && !way->is_plain;

    redis_async_free(steal_pointer(&way->connection));
    way->told.error = redis_client_was_refused(rc) ? 0 : -rc; /* a refusal is an answer */
    /* An HAProxy without a primary hangs up, and may do so in the middle of a handshake. */
    if (rc == -EKEYREJECTED && !way->follows_role)
        way->told.error = ECONNRESET;
    if (rc == -ENOKEY) /* this node's certificate is at fault: nothing is known of the way */
        way->told.open_s = 0;
    if (way->told.error && !way->told.open_s)
        way->is_plain = is_tls;
    if (!way->told.error && !(way->follows_role && address_is_here(way->told.host)))
        way->told.open_s = (uint64_t)time(NULL);
    if (is_tls && way->is_plain && rc != -ETIMEDOUT)
        try_way(ways.watch, way);
    if (--ways.pending == 0)
        tell(ways.watch);
}

static void try_way(const struct watch *watch, struct way *way)
{
    static const struct redis_tls_files no_files;
    static const struct redis_async_events events = {.down = take_result};
    struct redis_endpoint endpoint = {.host = way->told.host, .port = way->told.port};
    int rc;

    if (watch->server.speaks_tls && way->follows_role)
        endpoint.tls = &no_files;
    else if (watch->server.speaks_tls && !way->is_plain)
        endpoint.tls = &watch->server.tls_files;
    rc = redis_async_open(watch->loop, &endpoint, ANSWER_MS, &events, way, &way->connection);

    ways.pending++;
    if (rc)
        take_result(way, rc, "");
}

static void find_servers(const struct watch *watch)
{
    char host[REDIS_HOST_SIZE];
    int port;

    ways.known.count = ways.known.own;
    for_each_member (&watch->protocol, m) {
        if (m->in_group && m->id != watch->protocol.config.self &&
            ways.known.count < ARRAY_SIZE(ways.known.way) &&
            watch_address_of(watch, m->id, host, &port) == 0)
            add_way(&ways.known, host, port, true);
    }
}

static void try_all(const struct watch *watch)
{
    if (ways.pending)
        return;
    find_servers(watch);
    ways.pending = 1; /* so that none is the last before all have begun */
    for (size_t i = 0; i < ways.known.count; i++)
        if (!is_no_redis(&ways.known.way[i]))
            try_way(watch, &ways.known.way[i]);
    if (--ways.pending == 0)
        tell(watch);
}

/* ---- when ---- */

static const struct way *find_known(const struct report_way *way)
{
    for (size_t i = 0; i < ways.known.own; i++)
        if (str_eq(ways.known.way[i].told.host, way->host) &&
            ways.known.way[i].told.port == way->port)
            return &ways.known.way[i];
    return NULL;
}

static void report_foreign_addresses(struct report *report, const struct words *addresses)
{
    report->foreign_count = 0;
    for (size_t i = 0; i < addresses->count && i < ARRAY_SIZE(report->foreign); i++)
        snprintf(report->foreign[report->foreign_count++], sizeof(report->foreign[0]), "%s",
                 addresses->word[i]);
}

static void find_done(void *data, int rc)
{
    struct watch *watch = data;
    bool is_due = ways.is_due;

    watch_risk_tell(watch);
    if (rc || ways.pending)
        return;
    for (size_t i = 0; i < ways.found.count; i++) {
        const struct way *known = find_known(&ways.found.way[i].told);
        bool may_bind = ways.found.way[i].may_bind;

        is_due = is_due || !known;
        if (known)
            ways.found.way[i] = *known;
        ways.found.way[i].may_bind = may_bind;
    }
    report_foreign_addresses(&watch->known, &ways.vips.foreign);
    ways.known = ways.found;
    ways.is_due = false;
    memcpy(watch->known.haproxy, ways.known.haproxy, sizeof(watch->known.haproxy));
    free(watch->clients.haproxy);
    watch->clients.haproxy =
        *ways.known.haproxy ? xasprintf(HAPROXY_FOLDERS "%s", ways.known.haproxy) : NULL;
    look_at_addresses(watch);
    if (is_due)
        try_all(watch);
}

/* Nothing tells of a change in the CIB, nor of an HAProxy that has started or listens elsewhere. */
static void find_anew(void *data)
{
    bool is_time = clock_ms() >= ways.next_ms;

    loop_timer_start(ways.find, SETTLE_MS);
    if (worker_busy(ways.worker))
        return;
    if (is_time) {
        ways.next_ms = clock_ms() + AGAIN_MS;
        ways.is_due = ways.is_due || watch_is_first(&ways.watch->protocol);
    }
    ways.port = ways.watch->server.port;
    ways.vips.config = ways.watch->server.config;
    ways.vips.rights = ways.watch->server.rights;
    ways.vips.server = ways.watch->process.pid;

    /* A foreign address becomes one of Redis when the operator adds it to redis.conf. */
    bool may_have_changed = ways.vips.foreign.count || cib_stamp() != ways.known.stamp;

    if (is_time || ways.is_due || !ways.known.own || may_have_changed)
        (void)worker_start(ways.worker, find_run, find_done);
}

/* ---- what the others say ---- */

static void end_asking(void *data)
{
    loop_timer_stop(ways.patience);
    for (size_t i = 0; i < ASKERS; i++) {
        watch_tried_fn *tried = ways.tried[i];

        ways.tried[i] = NULL;
        if (tried)
            tried(data, ways.others_meet && !ways.is_met);
    }
}

/* False: that is no server's address. */
static bool is_server(struct watch *watch, const char *node, const struct report_way *way)
{
    const struct protocol_member *primary = protocol_good_primary(&watch->protocol);
    uint32_t id = watch_node_at(watch, way->host, way->port);
    bool is_ours = id == watch->protocol.config.self || str_eq(node, watch->context.node);

    if (id == WATCH_STRANGER || way->error)
        return id != WATCH_STRANGER;
    *(is_ours ? &ways.is_met : &ways.others_meet) = true;
    watch->clients.primary_answers |= is_ours && primary && primary->id == id;
    return true;
}

/* Whether another node has come to an address that is on this one. A refusal comes from here. */
static void count_witness(struct watch_clients *clients, const struct report *told, bool is_self)
{
    bool has_missed = false;

    if (ways.missing <= 0 && !is_self) /* nobody has asked: it is newer than what the others told */
        clients->is_reached = false;
    for (const struct report_way *way = told->ways; way < told->ways + told->way_count; way++) {
        const struct way *known = find_known(way);

        if (!clients->came_ms || !known || !address_is_here(way->host))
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
    size_t kept = 0;

    for (size_t i = 0; i < heard->way_count; i++)
        if (!str_eq(heard->ways[i].node, told->node))
            heard->ways[kept++] = heard->ways[i];
    for (size_t i = 0; i < told->way_count && kept < ARRAY_SIZE(heard->ways); i++)
        if (!is_server(watch, told->node, &told->ways[i]))
            heard->ways[kept++] = told->ways[i];
    heard->way_count = kept;
    count_witness(&watch->clients, told, str_eq(told->node, watch->context.node));
    if (--ways.missing == 0)
        end_asking(watch);
}

void watch_ways_hear(struct watch *watch, const char *text)
{
    struct leader_news news;
    struct report told;

    if (question_is(text, WORD, watch->context.instance)) {
        watch->known.way_count = 0;
        ways.missing = 0;
        ways.is_met = ways.others_meet = false;
        watch->clients.is_reached = watch->clients.primary_answers = watch->clients.is_jammed =
            false;
        watch->clients.missed = 0;
        for_each_member (&watch->protocol, m)
            ways.missing += m->in_group;
        try_all(watch);
    } else if (report_read(text, &told) == 0 && str_eq(told.resource, watch->context.instance)) {
        take_told(watch, &told);
    } else if (leader_news_read(text, strlen(text), &news) == 0 &&
               str_eq(news.resource, watch->context.instance)) {
        look_for_arrivals(watch);
        ways.is_due = true; /* another server leads, or another process */
        loop_timer_start(ways.find, ways.known.own ? SETTLE_MS : FIRST_MS);
    }
}

void watch_ways_ask(struct watch *watch, watch_tried_fn *tried)
{
    cleanup_free char *question = xasprintf(QUESTION, watch->context.instance);
    size_t i = 0;

    while (ways.tried[i] && ways.tried[i] != tried)
        i++;
    ways.tried[i] = tried;
    loop_timer_start(ways.patience,
                     bus_send(ways.bus, question, strlen(question)) ? 0 : REPORT_TRY_MS - 200);
}

void watch_ways_open(struct watch *watch, struct bus *bus)
{
    int rc = watch_addresses_open(watch, look_at_addresses);

    if (rc)
        log_warning("the kernel tells of no address, so clients will not hear that theirs has "
                    "left: %s",
                    strerror(-rc));
    ways.watch = watch;
    ways.found.stamp = -1;
    ways.bus = bus;
    ways.worker = worker_new(watch->loop, watch);
    ways.find = loop_timer_new(watch->loop, find_anew, watch);
    loop_timer_start(ways.find, FIRST_MS);
    ways.patience = loop_timer_new(watch->loop, end_asking, watch);
}

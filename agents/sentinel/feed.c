// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * sentinel-feed INSTANCE NODE: the resident companion of ocf:redis-ha:sentinel. It tells Sentinel
 * who leads and who the other Sentinels are, and writes the node attributes. It has the former
 * primary's clients dropped, and tells the watches when Sentinel finds the primary down.
 *
 * It hears of each promotion on the bus (common/announcement.h), and tells the local Sentinel by a
 * hello, as Sentinels tell each other: the primary's address, and since which epoch. Sentinel takes
 * over what has a higher epoch than its own. The promotion's epoch is that, on every node, so an
 * older message undoes no newer one.
 *
 * Once a second it asks Sentinel what it says. That goes into node attributes, and shows whether
 * Sentinel has still to be told.
 */
#include "common/announcement.h"
#include "common/helper.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include "lib/corosync/nodes.h"
#include "lib/loop/loop.h"
#include "lib/redis/async.h"
#include "sentinel/sentinel.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>

#define ANSWER_MS 1000 /* a Sentinel that is silent for longer is unreachable */
#define ASK_MS    1000
#define AGAIN_MS  200  /* between two tries to connect */
#define NODES_MS  5000 /* between two looks at corosync's list */
#define MEET_MS   500  /* by then its node has heard of our Sentinel, and lets it in */
#define DROPS     2    /* at once, and when the other Sentinels name the new primary too */

/*
 * How long the attribute manager gathers changes before it writes them into the CIB. Most of them
 * come while the promoted role moves, and at each change of the CIB Pacemaker begins anew, or even
 * waits for a second.
 */
#define GATHER_MS 2000

/* Another Sentinel of this resource. */
struct peer {
    uint32_t node; /* corosync's id */
    int64_t since_ms;
    char host[256];
    int port;
    char id[SENTINEL_SECRET_SIZE], key[SENTINEL_SECRET_SIZE];
};

/* What is to be done about the last promotion of a redis resource. */
struct task {
    int64_t told_ms; /* when Sentinel was told of it; 0: it was not */
    int drops;       /* how often clients of the former primary here are still to be dropped */
};

struct feed {
    struct ocf_context context;
    struct sentinel_params params;
    struct sentinel_server server;
    struct loop *loop;
    struct loop_timer *ask;
    struct attr_manager *manager;
    struct cpg_group *group;
    struct redis_async *sentinel; /* NULL: not connected */
    bool is_up, is_unreachable;
    struct sentinel_view view;
    struct announcement_cache known;
    struct task tasks[ANNOUNCEMENT_RESOURCES_MAX]; /* in the same order */

    size_t peer_count;
    struct peer peers[NODES_MAX]; /* of the nodes on the bus */
    bool is_introduced;           /* they have heard of ours */

    struct worker *worker; /* corosync may not answer */
    struct nodes nodes;    /* the worker's */
    int64_t nodes_ms;
};

static void ask_sentinel(void *data);

/* ---- addresses: Sentinel may know servers by the names of their nodes ---- */

static const struct announced_server *find_server(const struct announcement *news, const char *host,
                                                  int port)
{
    for (const struct announced_server *s = news->server; s < news->server + news->count; s++)
        if (s->port == port && (str_eq(s->host, host) || address_is_name_of(host, s->node)))
            return s;
    return NULL;
}

static const char *address_of(const struct feed *feed, const struct sentinel_entry *primary)
{
    for (size_t i = 0; i < feed->known.count; i++) {
        const struct announced_server *server =
            find_server(&feed->known.news[i], primary->host, primary->port);

        if (server)
            return server->host;
    }
    return primary->host;
}

/* ---- what the cluster is told ---- */

static void publish(struct feed *feed, const char *suffix, const char *value)
{
    cleanup_free char *name = xasprintf("%s-%s", feed->context.instance, suffix);

    attr_manager_set(feed->manager, name, value, GATHER_MS);
}

static void publish_unreachable(struct feed *feed, const char *why)
{
    if (!feed->is_unreachable)
        log_info("Sentinel gives no answer: %s", why);
    feed->is_unreachable = true;
    publish(feed, "status", "unreachable");
}

static void publish_view(struct feed *feed)
{
    const struct sentinel_view *view = &feed->view;
    bool is_known = *view->primary.host && view->primary.port;
    const char *host = address_of(feed, &view->primary);
    cleanup_free char *primary = is_known ? xasprintf("%s:%d", host, view->primary.port) : NULL;
    cleanup_free char *usable = view->usable ? xasprintf("%d", view->usable) : NULL;

    feed->is_unreachable = false;
    publish(feed, "status", sentinel_status(view));
    publish(feed, "master", primary);
    publish(feed, "sentinels", usable);
    if (is_known && view->primary.is_sdown && !view->is_tilt) {
        cleanup_free char *text = xasprintf(WITNESS_MESSAGE, host, view->primary.port);

        (void)cpg_group_send(feed->group, text, strlen(text));
    }
}

/* ---- telling Sentinel ---- */

static void answered(void *data, const struct redis_reply *answer)
{
    if (answer->rc)
        log_warning("Sentinel could not be told of the others, or of the primary: %s",
                    answer->text ? answer->text : strerror(-answer->rc));
}

static bool is_met(const struct peer *peer)
{
    return clock_ms() >= peer->since_ms + MEET_MS;
}

/* Sentinel connects to the speaker, too, if it does not know that one. */
static void publish_hello(struct feed *feed, const struct peer *speaker, uint64_t current_epoch,
                          const struct sentinel_entry *primary)
{
    cleanup_free char *hello = xasprintf("%s,%d,%s,%" PRIu64 ",%s,%s,%d,%" PRIu64, speaker->host,
                                         speaker->port, speaker->id, current_epoch, primary->name,
                                         primary->host, primary->port, primary->epoch);

    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, answered, feed, "PUBLISH",
                                   "__sentinel__:hello", hello);
}

static void forget_others(struct feed *feed, const struct sentinel_entry *primary)
{
    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, answered, feed, "SENTINEL", "RESET",
                                   primary->name);
}

/*
 * Sentinel believes other Sentinels. Without any it gets a made-up one, and forgets it. One that
 * hears of a higher current epoch writes its file before it looks at the primary, which takes as
 * long as the disk does. So that epoch comes in a second hello.
 */
static void tell(struct feed *feed, const struct sentinel_entry *before,
                 const struct announcement *news)
{
    static const struct peer nobody = {
        .host = "127.0.0.1", .port = 1, .id = "ffffffffffffffffffffffffffffffffffffffff"};
    const struct peer *speaker = &nobody;
    const struct announced_server *leader = &news->server[0];
    struct sentinel_entry primary = *before;

    for (size_t i = 0; i < feed->peer_count; i++)
        speaker = is_met(&feed->peers[i]) ? &feed->peers[i] : speaker;
    primary.epoch = news->epoch;
    primary.port = leader->port;
    snprintf(primary.host, sizeof(primary.host), "%s",
             address_is_number(before->host) ? leader->host : leader->node);
    publish_hello(feed, speaker, 0, &primary);
    publish_hello(feed, speaker, primary.epoch, &primary);
    if (speaker == &nobody)
        forget_others(feed, &primary);
    log_notice("Sentinel is told that %s is at %s:%d, epoch %" PRIu64, primary.name, primary.host,
               primary.port, primary.epoch);
}

/*
 * Clients that came back to the former primary after its demotion, while Sentinel still named it,
 * may stay there for ever, though the replica refuses their writes. So they are sent away once
 * Sentinel names the new primary, as Sentinel itself does after a failover of its own.
 */
static void drop_clients(const struct announcement *news)
{
    static const char words[] = "drop\n";
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/redis/%s/watch.sock", news->resource);
    cleanup_close int fd = fd_unix_connect(path);

    if (fd < 0 || send(fd, words, strlen(words), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        log_warning("clients of the server here cannot be dropped: %s", strerror(errno));
}

/* The promotion by which that name gets its primary. NULL: none is known. */
static const struct announcement *find_news(const struct feed *feed,
                                            const struct sentinel_entry *primary)
{
    bool is_ours = str_eq(primary->name, feed->params.master_name);

    for (size_t i = 0; i < feed->known.count; i++) {
        const struct announcement *news = &feed->known.news[i];

        if (is_ours ? str_eq(news->resource, feed->server.redis)
                    : find_server(news, primary->host, primary->port) != NULL)
            return news;
    }
    return NULL;
}

/* `now_ms`: one time for all names. Whether Sentinel was told, and so is to be asked again. */
static bool do_what_is_due(struct feed *feed, const struct sentinel_entry *primary, int64_t now_ms)
{
    const struct announcement *news = find_news(feed, primary);
    struct task *task;
    bool is_again;

    if (!news)
        return false;
    task = &feed->tasks[news - feed->known.news];
    is_again = task->told_ms < now_ms && now_ms < task->told_ms + ASK_MS;
    if (primary->epoch < news->epoch && !is_again) {
        tell(feed, primary, news);
        task->told_ms = now_ms;
        return true;
    }
    if (primary->epoch >= news->epoch && task->drops && (task->drops == DROPS || !is_again)) {
        drop_clients(news);
        task->drops--;
    }
    return false;
}

/* ---- the other Sentinels ---- */

static void introduce(struct feed *feed, const struct sentinel_entry *primary)
{
    for (size_t i = 0; i < feed->peer_count; i++)
        if (is_met(&feed->peers[i]))
            publish_hello(feed, &feed->peers[i], 0, primary);
}

static void let_peers_in(struct feed *feed)
{
    cleanup_free char *command =
        xasprintf("ACL SETUSER " SENTINEL_PEERS "%s", feed->server.self.others);
    cleanup_strlist struct strlist words = {0};

    strlist_split(command, &words);
    if (feed->is_up)
        (void)redis_async_command(feed->sentinel, ANSWER_MS, answered, feed,
                                  (const char *const *)words.item);
}

/* For Sentinel's next start, too, since they connect before this program runs. */
static void note_keys(struct feed *feed)
{
    char *others = feed->server.self.others;
    size_t length = 0, size = sizeof(feed->server.self.others);
    int rc;

    for (size_t i = 0; i < feed->peer_count && length < size; i++)
        length += (size_t)snprintf(others + length, size - length, " >%s", feed->peers[i].key);
    rc = sentinel_identity_write(&feed->server);
    if (rc)
        log_warning("the other Sentinels could not be noted: %s", strerror(-rc));
    let_peers_in(feed);
}

/*
 * Sentinels do not hear what others publish at the servers that they watch (file.c). So their
 * companions introduce them to each other, by the bus:
 *
 *     redis-ha-sentinel 1 RESOURCE HOST PORT ID KEY
 *
 * A later version may add words.
 */
static void introduce_self(struct feed *feed)
{
    const struct sentinel_identity *self = &feed->server.self;
    cleanup_free char *text =
        xasprintf("redis-ha-sentinel 1 %s %s %d %s %s", feed->context.instance, self->address,
                  (int)feed->params.port, self->id, self->key);

    feed->is_introduced = *self->address && !cpg_group_send(feed->group, text, strlen(text));
}

static bool is_hex(const char *word)
{
    return strlen(word) == SENTINEL_SECRET_SIZE - 1 &&
           strspn(word, "0123456789abcdef") == SENTINEL_SECRET_SIZE - 1;
}

/* Takes bytes from anybody. */
static bool read_peer(const struct feed *feed, const void *bytes, size_t length, struct peer *peer)
{
    cleanup_free char *text = strndup(bytes, length);
    char resource[256], port[8];
    int64_t number;

    if (!text || sscanf(text, "redis-ha-sentinel 1 %255s %255[0-9a-fA-F.:] %7s %40s %40s", resource,
                        peer->host, port, peer->id, peer->key) != 5)
        return false;
    peer->port = parse_int64(port, 1, 65535, &number) ? 0 : (int)number;
    return str_eq(resource, feed->context.instance) && peer->port && is_hex(peer->id) &&
           is_hex(peer->key) && !str_eq(peer->id, feed->server.self.id);
}

/* Whether that was one. */
static bool hear_peer(struct feed *feed, uint32_t node, const void *bytes, size_t length)
{
    struct peer heard = {.node = node, .since_ms = clock_ms()}, *peer = feed->peers;
    bool is_known;

    if (!read_peer(feed, bytes, length, &heard))
        return false;
    while (peer < feed->peers + feed->peer_count && peer->node != node)
        peer++;
    if (peer == feed->peers + NODES_MAX)
        return true;
    is_known = peer < feed->peers + feed->peer_count && str_eq(peer->key, heard.key);
    if (is_known)
        heard.since_ms = peer->since_ms;
    feed->peer_count += peer == feed->peers + feed->peer_count;
    *peer = heard;
    if (!is_known)
        note_keys(feed);
    return true;
}

static void members_changed(void *data, const uint32_t *nodes, size_t count)
{
    struct feed *feed = data;
    size_t text_own = 0;

    for (size_t i = 0; i < feed->peer_count; i++) {
        size_t k = 0;

        while (k < count && nodes[k] != feed->peers[i].node)
            k++;
        if (k < count)
            feed->peers[text_own++] = feed->peers[i];
    }
    feed->peer_count = text_own;
    introduce_self(feed);
}

/* ---- Sentinels that are gone for good ---- */

static int count_nodes(void *data)
{
    struct feed *feed = data;

    return nodes_read(&feed->nodes);
}

/* Each node has one Sentinel at most. SENTINEL RESET forgets all of them, and those that live are
 * introduced again in the same breath. */
static void nodes_counted(void *data, int rc)
{
    struct feed *feed = data;
    const struct sentinel_entry *primary = &feed->view.primary;

    if (rc || !feed->is_up || primary->others < (int)feed->nodes.count || primary->is_sdown)
        return;
    log_notice("Sentinel forgets those whose node is gone");
    forget_others(feed, primary);
    introduce(feed, primary);
}

/* Sentinel forgets nobody by itself, and counts the dead ones when it wants a majority. */
static void look_for_dead(struct feed *feed)
{
    int64_t now = clock_ms();

    if (feed->view.primary.others < feed->view.usable || now < feed->nodes_ms + NODES_MS)
        return;
    feed->nodes_ms = now;
    (void)worker_start(feed->worker, count_nodes, nodes_counted);
}

/* ---- what Sentinel says ---- */

static void primaries_came(void *data, const struct redis_reply *answer)
{
    struct feed *feed = data;
    struct sentinel_entry entries[SENTINEL_ENTRIES_MAX];
    size_t count =
        answer->rc ? 0 : sentinel_entries_read(answer->words, entries, ARRAY_SIZE(entries));
    int64_t now_ms = clock_ms();
    bool was_told = false;

    feed->view.primary = (struct sentinel_entry){.port = 0};
    for (size_t i = 0; i < count; i++) {
        if (str_eq(entries[i].name, feed->params.master_name))
            feed->view.primary = entries[i];
        was_told |= do_what_is_due(feed, &entries[i], now_ms);
        if (entries[i].others < (int)feed->peer_count)
            introduce(feed, &entries[i]);
    }
    if (was_told)
        ask_sentinel(feed);
}

/* After another address of its node Sentinel knows the primary as a replica, too. It would have
 * that one follow the other: itself. */
static void replicas_came(void *data, const struct redis_reply *answer)
{
    struct feed *feed = data;
    const struct sentinel_entry *primary = &feed->view.primary;
    struct sentinel_entry entries[SENTINEL_ENTRIES_MAX];
    size_t count =
        answer->rc ? 0 : sentinel_entries_read(answer->words, entries, ARRAY_SIZE(entries));

    for (size_t i = 0; i < count; i++) {
        if (!*entries[i].run_id || !str_eq(entries[i].run_id, primary->run_id))
            continue;
        log_notice("Sentinel forgets that the primary was at %s", entries[i].host);
        forget_others(feed, primary);
        introduce(feed, primary);
        return;
    }
}

static void quorum_came(void *data, const struct redis_reply *answer)
{
    struct feed *feed = data;

    sentinel_quorum_read(answer->text ? answer->text : "", &feed->view);
}

/* Answers come in the order of the questions, so this is the last one of a round. */
static void info_came(void *data, const struct redis_reply *answer)
{
    struct feed *feed = data;

    if (answer->rc) {
        publish_unreachable(feed, strerror(-answer->rc));
        return;
    }
    feed->view.is_tilt = answer->text && strstr(answer->text, "sentinel_tilt:1");
    publish_view(feed);
    look_for_dead(feed);
}

static void connection_up(void *data)
{
    struct feed *feed = data;

    feed->is_up = true;
    let_peers_in(feed);
    ask_sentinel(feed);
}

/* Each answer that was awaited has come as an error before. */
static void connection_down(void *data, int rc, const char *text)
{
    struct feed *feed = data;

    redis_async_free(feed->sentinel);
    feed->sentinel = NULL;
    feed->is_up = false;
    publish_unreachable(feed, *text ? text : strerror(-rc));
    (void)loop_timer_start(feed->ask, AGAIN_MS);
}

static void connect_sentinel(struct feed *feed)
{
    static const struct redis_async_events events = {.up = connection_up, .down = connection_down};
    const struct redis_endpoint endpoint = sentinel_endpoint(&feed->server);
    cleanup_privileges struct privileges before = privileges_assume(&feed->server.privileges);
    int rc = redis_async_open(feed->loop, &endpoint, ANSWER_MS, &events, feed, &feed->sentinel);

    if (rc)
        publish_unreachable(feed, strerror(-rc));
}

static void ask_sentinel(void *data)
{
    struct feed *feed = data;

    (void)loop_timer_start(feed->ask, ASK_MS);
    if (!feed->is_introduced)
        introduce_self(feed);
    if (!feed->sentinel)
        connect_sentinel(feed);
    if (!feed->is_up)
        return;
    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, primaries_came, feed, "SENTINEL",
                                   "MASTERS");
    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, replicas_came, feed, "SENTINEL",
                                   "REPLICAS", feed->params.master_name);
    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, quorum_came, feed, "SENTINEL",
                                   "CKQUORUM", feed->params.master_name);
    (void)redis_async_command_args(feed->sentinel, ANSWER_MS, info_came, feed, "INFO", "sentinel");
}

/* ---- from the bus ---- */

static void message_came(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct feed *feed = data;
    const struct announcement *news = hear_peer(feed, from.node, bytes, length)
                                          ? NULL
                                          : announcement_receive(&feed->known, bytes, length);
    bool led = news && news->previous < news->count &&
               str_eq(news->server[news->previous].node, feed->context.node);

    if (!news)
        return;
    log_info("%s leads %s since epoch %" PRIu64 ", says node %u", news->server[0].node,
             news->resource, news->epoch, from.node);
    feed->tasks[news - feed->known.news] = (struct task){.drops = led ? DROPS : 0};
    ask_sentinel(feed);
}

/* ---- the program ---- */

static int feed_open(void *data)
{
    static const struct cpg_group_events events = {.message = message_came,
                                                   .members = members_changed};
    struct feed *feed = data;
    int rc = helper_answer_pings(feed->loop, &feed->context);

    if (rc)
        return rc;
    feed->ask = loop_timer_new(feed->loop, ask_sentinel, feed);
    feed->manager = helper_attributes_open(feed->loop, "what Sentinel says");
    feed->worker = worker_new(feed->loop, feed);
    feed->group = cpg_group_open(feed->loop, HELPER_CPG_GROUP, &events, feed);
    loop_timer_start(feed->ask, 0);
    return 0;
}

int main(int argc, char **argv)
{
    static struct feed feed;
    int rc;

    if (!helper_init(argc, argv, "sentinel", &feed.context))
        return 2;
    if (helper_params_read(&feed.context, sentinel_param_table, &feed.params) < 0)
        return 1;
    sentinel_server_open(&feed.server, &feed.context, &feed.params);
    rc = helper_run(&feed.loop, feed_open, &feed);
    sentinel_server_close(&feed.server);
    return rc ? 1 : 0;
}

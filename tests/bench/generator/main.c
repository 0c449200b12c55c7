// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Loads Redis or etcd from one thread, with the same clients, keys and clock for both. It checks
 * every reply, and fails at the first error. Otherwise it prints a line of JSON for each group of
 * clients. The password for Redis is in REDISCLI_AUTH.
 */
#include "load.h"

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

#define USAGE                                                                                      \
    "usage: load resp|wait|waitaof|grpc IPV4 PORT MILLISECONDS VALUE_BYTES "                       \
    "CLIENTS:PIPELINE:WRITE_PERCENT..."

constexpr int GROUPS_MAX = 4;
constexpr int CLIENTS_MAX = 1000;
constexpr int EVENTS_MAX = 64;
constexpr int FIRST_GROUP = 6;
constexpr int TIMEOUT_MS = 60'000;
constexpr unsigned FILL_BATCH = 20;
constexpr unsigned WARM_UP_DIVISOR = 5;
constexpr size_t READ_SIZE = 65536;
constexpr int64_t NS_PER_MS = 1'000'000;
constexpr int64_t NS_PER_S = 1'000'000'000;

struct group {
    unsigned clients, pipeline, write_percent;
    struct buffer latencies; /* Nanoseconds for each measured batch, as int64_t */
    double rate;
    uint64_t writes; /* This and the next field include the warm-up. */
    int64_t fastest_write_ns;
};

struct load {
    const struct protocol *protocol;
    struct sockaddr_in address;
    struct key keys[KEYS];
    struct group groups[GROUPS_MAX];
    unsigned group_count, client_count;
    struct client *clients;
    int poller;
    unsigned busy;       /* The clients that wait for a reply */
    unsigned unmeasured; /* The clients whose rate is not complete yet */
    int64_t duration_ns;
    int64_t start_ns, end_ns; /* The measured time, or 0 before the run */
    uint64_t random;
};

static int64_t clock_ns(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

/* This is Knuth's generator for MMIX. Every run has the same sequence. */
static unsigned random_below(struct load *load, unsigned limit)
{
    load->random = load->random * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(load->random >> 33) % limit;
}

/* Returns the number at *text, which `separator` must follow, and moves *text past both. */
static unsigned parse_number(const char **text, char separator, unsigned least, unsigned most)
{
    char *end;
    unsigned long number = strtoul(*text, &end, 10);
    bool is_number = end != *text && *end == separator;

    if (!is_number || number < least || number > most)
        errx(2, "%s: expected a number from %u to %u\n" USAGE, *text, least, most);
    *text = end + 1;
    return (unsigned)number;
}

/* The values are random, so that no system gains by compressing them. */
static void make_keys(struct load *load, size_t value_size)
{
    for (unsigned i = 0; i < KEYS; i++) {
        struct key *key = &load->keys[i];

        buffer_format(&key->name, "load:%02u", i);
        buffer_reserve(&key->value, value_size);
        while (key->value.size < value_size)
            key->value.data[key->value.size++] = (unsigned char)random_below(load, 256);
        load->protocol->encode(key);
    }
}

static void parse_arguments(struct load *load, int argc, const char **argv)
{
    const struct protocol *protocols[] = {&resp, &resp_wait, &resp_waitaof, &grpc};

    if (argc <= FIRST_GROUP || argc > FIRST_GROUP + GROUPS_MAX)
        errx(2, USAGE);
    for (size_t i = 0; i < sizeof(protocols) / sizeof(protocols[0]); i++)
        if (strcmp(argv[1], protocols[i]->name) == 0)
            load->protocol = protocols[i];
    if (!load->protocol || inet_pton(AF_INET, argv[2], &load->address.sin_addr) != 1)
        errx(2, USAGE);
    load->address.sin_family = AF_INET;
    load->address.sin_port = htons((uint16_t)parse_number(&argv[3], '\0', 1, UINT16_MAX));
    load->duration_ns = parse_number(&argv[4], '\0', 1, 3'600'000) * NS_PER_MS;
    make_keys(load, parse_number(&argv[5], '\0', 1, 2'000'000));
    for (int i = FIRST_GROUP; i < argc; i++) {
        struct group *group = &load->groups[load->group_count++];

        group->clients = parse_number(&argv[i], ':', 1, CLIENTS_MAX);
        group->pipeline = parse_number(&argv[i], ':', 1, PIPELINE_MAX);
        group->write_percent = parse_number(&argv[i], '\0', 0, 100);
        load->client_count += group->clients;
    }
}

static void watch(const struct load *load, struct client *client, int operation)
{
    struct epoll_event event = {
        .events = client->awaits_room ? EPOLLIN | EPOLLOUT : EPOLLIN,
        .data.ptr = client,
    };

    if (epoll_ctl(load->poller, operation, client->fd, &event) < 0)
        err(EXIT_FAILURE, "cannot watch a connection");
}

static void flush(const struct load *load, struct client *client)
{
    struct buffer *output = &client->output;

    if (output->size == 0)
        return;

    ssize_t size = send(client->fd, output->data, output->size, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (size < 0 && errno != EAGAIN)
        err(EXIT_FAILURE, "cannot send");
    if (size > 0)
        buffer_drop(output, (size_t)size);
    if (client->awaits_room != (output->size > 0)) {
        client->awaits_room = output->size > 0;
        watch(load, client, EPOLL_CTL_MOD);
    }
}

static void connect_client(struct load *load, struct client *client)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_MS / 1000};
    const int on = 1;

    client->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (client->fd < 0)
        err(EXIT_FAILURE, "cannot create a socket");
    if (setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0 ||
        setsockopt(client->fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0)
        err(EXIT_FAILURE, "cannot configure a socket");
    if (connect(client->fd, (const struct sockaddr *)&load->address, sizeof(load->address)) < 0)
        err(EXIT_FAILURE, "cannot connect");
    watch(load, client, EPOLL_CTL_ADD);
    load->protocol->greet(client);
    load->busy += client->pending > 0;
    flush(load, client);
}

static void add_request(struct client *client, const struct key *key, bool is_write)
{
    client->batch[client->count].key = key;
    client->batch[client->count++].is_write = is_write;
    client->writes += is_write;
}

static void send_batch(struct load *load, struct client *client)
{
    client->sent_ns = clock_ns(CLOCK_MONOTONIC);
    load->protocol->send(client);
    load->busy++;
    flush(load, client);
}

static void send_random_batch(struct load *load, struct client *client)
{
    client->count = client->writes = 0;
    while (client->count < client->group->pipeline) {
        const struct key *key = &load->keys[random_below(load, KEYS)];

        add_request(client, key, random_below(load, 100) < client->group->write_percent);
    }
    send_batch(load, client);
}

/*
 * A client's rate covers whole batches, from the first that ends after the warm-up to the first
 * that ends after the run. It thus includes a stall at either end.
 */
static void measure_batch(struct load *load, struct client *client, int64_t now_ns)
{
    int64_t latency_ns = now_ns - client->sent_ns;

    buffer_add(&client->group->latencies, &latency_ns, sizeof(latency_ns));
    if (client->measured_requests == 0)
        client->measured_since_ns = client->sent_ns;
    client->measured_requests += client->count;
    if (now_ns < load->end_ns)
        return;
    client->group->rate +=
        (double)client->measured_requests * NS_PER_S / (double)(now_ns - client->measured_since_ns);
    client->is_measured = true;
    load->unmeasured--;
}

/* All clients go on until the last is measured, so that each has the same load beside it. */
static void finish_batch(struct load *load, struct client *client)
{
    struct group *group = client->group;
    int64_t now_ns = clock_ns(CLOCK_MONOTONIC), latency_ns = now_ns - client->sent_ns;
    bool is_fastest = group->writes == 0 || latency_ns < group->fastest_write_ns;

    if (client->writes && is_fastest)
        group->fastest_write_ns = latency_ns;
    group->writes += client->writes;
    if (now_ns >= load->start_ns && !client->is_measured)
        measure_batch(load, client, now_ns);
    if (load->unmeasured)
        send_random_batch(load, client);
}

static void receive(struct load *load, struct client *client)
{
    struct buffer *input = &client->input;
    bool was_busy = client->pending > 0;
    size_t used = 0, step;

    buffer_reserve(input, READ_SIZE);

    ssize_t size =
        recv(client->fd, input->data + input->size, input->capacity - input->size, MSG_DONTWAIT);

    if (size == 0)
        errx(EXIT_FAILURE, "the server closed a connection");
    if (size < 0 && errno == EAGAIN)
        return;
    if (size < 0)
        err(EXIT_FAILURE, "cannot receive");
    input->size += (size_t)size;
    do {
        step =
            load->protocol->receive(client, (struct bytes){input->data + used, input->size - used});
        used += step;
    } while (step && used < input->size);
    buffer_drop(input, used);
    if (!was_busy || client->pending)
        return;
    load->busy--;
    if (load->end_ns)
        finish_batch(load, client);
}

static void wait_for_replies(struct load *load)
{
    int64_t deadline_ns =
        clock_ns(CLOCK_MONOTONIC) + 2 * load->duration_ns + TIMEOUT_MS * NS_PER_MS;

    while (load->busy) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(load->poller, events, EVENTS_MAX, TIMEOUT_MS);

        if (count == 0 || clock_ns(CLOCK_MONOTONIC) > deadline_ns)
            errx(EXIT_FAILURE, "replies are missing after %d s", TIMEOUT_MS / 1000);
        if (count < 0 && errno != EINTR)
            err(EXIT_FAILURE, "cannot wait for replies");
        for (int i = 0; i < count; i++) {
            if (events[i].events != EPOLLOUT)
                receive(load, events[i].data.ptr);
            flush(load, events[i].data.ptr);
        }
    }
}

static void connect_clients(struct load *load)
{
    struct client *client = calloc(load->client_count, sizeof(*client));

    load->clients = client;
    load->poller = epoll_create1(0);
    if (!client || load->poller < 0)
        err(EXIT_FAILURE, "cannot prepare the clients");
    for (unsigned i = 0; i < load->group_count; i++) {
        for (unsigned j = 0; j < load->groups[i].clients; j++, client++) {
            client->group = &load->groups[i];
            connect_client(load, client);
        }
    }
    wait_for_replies(load);
}

/* Writes every key, so that each read has a value to check. */
static void fill(struct load *load)
{
    struct client *client = load->clients;

    static_assert(KEYS % FILL_BATCH == 0);
    for (unsigned key = 0; key < KEYS;) {
        client->count = 0;
        while (client->count < FILL_BATCH)
            add_request(client, &load->keys[key++], true);
        client->writes = 0; /* These writes need no WAITAOF, which could take a second. */
        send_batch(load, client);
        wait_for_replies(load);
    }
}

/* Returns the share of a core that the generator itself has used. */
static double run(struct load *load)
{
    int64_t began_ns = clock_ns(CLOCK_MONOTONIC), cpu_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID);

    load->unmeasured = load->client_count;
    load->start_ns = began_ns + load->duration_ns / WARM_UP_DIVISOR;
    load->end_ns = load->start_ns + load->duration_ns;
    for (unsigned i = 0; i < load->client_count; i++)
        send_random_batch(load, &load->clients[i]);
    wait_for_replies(load);
    return (double)(clock_ns(CLOCK_PROCESS_CPUTIME_ID) - cpu_ns) /
           (double)(clock_ns(CLOCK_MONOTONIC) - began_ns);
}

static int compare_latencies(const void *first, const void *second)
{
    int64_t a = *(const int64_t *)first, b = *(const int64_t *)second;

    return (a > b) - (a < b);
}

static double milliseconds(int64_t ns)
{
    return (double)ns / NS_PER_MS;
}

static void report(struct group *group, double cpu)
{
    int64_t *latencies = (void *)group->latencies.data;
    size_t count = group->latencies.size / sizeof(*latencies);

    qsort(latencies, count, sizeof(*latencies), compare_latencies);
    printf("{\"rate\": %.1f, \"p50_ms\": %.3f, \"p99_ms\": %.3f, \"cpu\": %.3f, \"writes\": %ju, ",
           group->rate, milliseconds(latencies[count / 2]),
           milliseconds(latencies[count * 99 / 100]), cpu, (uintmax_t)group->writes);
    if (group->writes)
        printf("\"fastest_write_ms\": %.3f}\n", milliseconds(group->fastest_write_ns));
    else
        printf("\"fastest_write_ms\": null}\n");
}

int main(int argc, char **argv)
{
    static struct load load;

    parse_arguments(&load, argc, (const char **)argv);
    connect_clients(&load);
    fill(&load);

    double cpu = run(&load);

    for (unsigned i = 0; i < load.group_count; i++)
        report(&load.groups[i], cpu);
    return EXIT_SUCCESS;
}

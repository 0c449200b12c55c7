// SPDX-License-Identifier: GPL-2.0-or-later
/* Connects the load generator's event loop with its protocols. Any error ends the program. */
#pragma once

#include <stddef.h>
#include <stdint.h>

constexpr unsigned KEYS = 100;
constexpr unsigned PIPELINE_MAX = 128;

struct bytes {
    const unsigned char *data;
    size_t size;
};

struct buffer {
    unsigned char *data;
    size_t size, capacity;
};

/* Each key has a value of its own, so that a reply to another request does not pass. */
struct key {
    struct buffer name, value;
    struct buffer read, write; /* The requests, which are encoded only once */
};

struct request {
    const struct key *key;
    bool is_write;
    /* The remaining fields are the state of an HTTP/2 stream. */
    size_t sent;
    int64_t credit; /* The stream's window, minus the initial window */
    struct buffer reply;
    bool has_ended;
};

/* A client sends a batch of requests, and the next one when it has all the replies. */
struct client {
    int fd;
    bool awaits_room;
    struct buffer input, output;
    struct group *group;
    struct request batch[PIPELINE_MAX];
    unsigned count, writes; /* The requests in the batch, and the writes among them */
    unsigned pending;       /* The replies that are still to come */
    int64_t sent_ns, measured_since_ns;
    uint64_t measured_requests;
    bool is_measured; /* Whether its rate is complete */
    struct {
        bool awaits_login;
        unsigned answered;
    } resp;
    struct {
        uint32_t first_stream, next_stream;
        int64_t window, initial_window; /* What we may send, in bytes */
        size_t received;                /* The bytes since we last extended the server's window */
        bool has_path[2];               /* Whether a read and a write have been sent */
        bool first_path_is_write;
    } http2;
};

struct protocol {
    const char *name;
    /* Fills in the two requests of a key. */
    void (*encode)(struct key *key);
    /* Queues what a new connection has to send first, and counts any reply as pending. */
    void (*greet)(struct client *client);
    /* Queues the batch, and counts its replies as pending. */
    void (*send)(struct client *client);
    /* Checks one reply or frame, and returns its size. Returns 0 if it is incomplete. */
    size_t (*receive)(struct client *client, struct bytes input);
};

extern const struct protocol resp, resp_wait, resp_waitaof, grpc;

/* Makes room for at least `size` more bytes. */
void buffer_reserve(struct buffer *buffer, size_t size);
void buffer_add(struct buffer *buffer, const void *data, size_t size);
/* Appends a formatted text of less than 64 bytes. */
[[gnu::format(printf, 2, 3)]] void buffer_format(struct buffer *buffer, const char *format, ...);
/* Removes the first `size` bytes. */
void buffer_drop(struct buffer *buffer, size_t size);
bool buffer_equals(const struct buffer *buffer, struct bytes bytes);

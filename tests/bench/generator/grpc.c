// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends Put and linearizable Range to etcd, over as much of HTTP/2 (RFC 9113) as that takes. Each
 * request of a batch has a stream. The server's headers are not decoded: a call that fails has no
 * message, so the message is checked instead.
 */
#include "load.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

enum frame_type {
    DATA = 0,
    HEADERS = 1,
    RST_STREAM = 3,
    SETTINGS = 4,
    PING = 6,
    GOAWAY = 7,
    WINDOW_UPDATE = 8,
};

constexpr unsigned END_STREAM = 1;
constexpr unsigned ACK = 1;
constexpr unsigned END_HEADERS = 4;
constexpr unsigned INITIAL_WINDOW_SIZE = 4;
constexpr size_t FRAME_HEADER = 9;
constexpr size_t FRAME_MAX = 16384;
constexpr size_t MESSAGE_HEADER = 5;
constexpr size_t SETTING = 6;
constexpr uint32_t DEFAULT_WINDOW = 65535;
constexpr uint32_t OWN_WINDOW = 1U << 30;

/* These are the numbers of the fields in etcd's rpc.proto and kv.proto. */
constexpr unsigned REQUEST_KEY = 1;
constexpr unsigned REQUEST_VALUE = 2;
constexpr unsigned REPLY_HEADER = 1;
constexpr unsigned REPLY_PAIR = 2;
constexpr unsigned PAIR_VALUE = 5;
constexpr unsigned VARINT = 0;
constexpr unsigned DELIMITED = 2;

/* These are indexes into the tables of HPACK (RFC 7541). */
constexpr unsigned AUTHORITY = 1;
constexpr unsigned METHOD_POST = 3;
constexpr unsigned PATH = 4;
constexpr unsigned SCHEME_HTTP = 6;
constexpr unsigned CONTENT_TYPE = 31;
constexpr unsigned NEWEST_ENTRY = 62;
constexpr unsigned INDEXED = 0x80;
constexpr unsigned TO_BE_INDEXED = 0x40;

struct frame {
    unsigned type, flags;
    uint32_t stream;
    struct bytes payload;
};

static void add_number(struct buffer *buffer, uint64_t number, size_t size)
{
    buffer_reserve(buffer, size);
    while (size--)
        buffer->data[buffer->size++] = (unsigned char)(number >> (8 * size));
}

static uint32_t number_at(const unsigned char *data, size_t size)
{
    uint32_t number = 0;

    for (size_t i = 0; i < size; i++)
        number = number << 8 | data[i];
    return number;
}

static void add_field(struct buffer *buffer, unsigned field, const struct buffer *text)
{
    size_t size = text->size;

    add_number(buffer, field << 3 | DELIMITED, 1);
    for (; size >= 0x80; size >>= 7)
        add_number(buffer, size | 0x80, 1);
    add_number(buffer, size, 1);
    buffer_add(buffer, text->data, text->size);
}

static void add_message(struct buffer *buffer, const struct buffer *body)
{
    add_number(buffer, body->size, MESSAGE_HEADER); /* The first byte means "not compressed". */
    buffer_add(buffer, body->data, body->size);
}

static void encode(struct key *key)
{
    struct buffer body = {};

    add_field(&body, REQUEST_KEY, &key->name);
    add_message(&key->read, &body);
    add_field(&body, REQUEST_VALUE, &key->value);
    add_message(&key->write, &body);
    free(body.data);
}

static void add_frame_header(struct buffer *output, size_t size, enum frame_type type,
                             unsigned flags, uint32_t stream)
{
    add_number(output, size, 3);
    add_number(output, type, 1);
    add_number(output, flags, 1);
    add_number(output, stream, 4);
}

static void extend_window(struct client *client, size_t size)
{
    add_frame_header(&client->output, 4, WINDOW_UPDATE, 0, 0);
    add_number(&client->output, size, 4);
}

static void greet(struct client *client)
{
    buffer_format(&client->output, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    add_frame_header(&client->output, SETTING, SETTINGS, 0, 0);
    add_number(&client->output, INITIAL_WINDOW_SIZE, 2);
    add_number(&client->output, OWN_WINDOW, 4);
    extend_window(client, OWN_WINDOW);
    client->http2.next_stream = 1;
    client->http2.window = client->http2.initial_window = DEFAULT_WINDOW;
}

static void add_text(struct buffer *output, const char *text)
{
    add_number(output, strlen(text), 1);
    buffer_add(output, text, strlen(text));
}

static void add_new_header(struct buffer *output, unsigned name, const char *value)
{
    add_number(output, TO_BE_INDEXED | name, 1);
    add_text(output, value);
}

/*
 * Like a real client, we spell out each header only once, which saves the server work. Its table
 * then has, newest first: the second path if any, te, content-type, the first path, :authority.
 */
static void add_headers(struct client *client, bool is_write)
{
    struct buffer *output = &client->output;
    const char *path = is_write ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range";
    bool *has_path = client->http2.has_path, has_other = has_path[!is_write];

    add_number(output, INDEXED | METHOD_POST, 1);
    add_number(output, INDEXED | SCHEME_HTTP, 1);
    if (!has_path[is_write] && !has_other) {
        add_new_header(output, AUTHORITY, "etcd");
        add_new_header(output, PATH, path);
        add_new_header(output, CONTENT_TYPE, "application/grpc");
        add_new_header(output, 0, "te");
        add_text(output, "trailers");
        has_path[is_write] = true;
        client->http2.first_path_is_write = is_write;
        return;
    }

    unsigned te = NEWEST_ENTRY + has_other;

    if (!has_path[is_write])
        add_new_header(output, PATH, path);
    else if (is_write == client->http2.first_path_is_write)
        add_number(output, INDEXED | (te + 2), 1);
    else
        add_number(output, INDEXED | NEWEST_ENTRY, 1);
    has_path[is_write] = true;
    add_number(output, INDEXED | (te + 3), 1);
    add_number(output, INDEXED | (te + 1), 1);
    add_number(output, INDEXED | te, 1);
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Queues as much of the messages as the server's windows admit. */
static void send_messages(struct client *client)
{
    for (unsigned i = 0; i < client->count; i++) {
        struct request *request = &client->batch[i];
        const struct buffer *text = request->is_write ? &request->key->write : &request->key->read;

        for (;;) {
            int64_t left = (int64_t)(text->size - request->sent);
            int64_t stream_window = client->http2.initial_window + request->credit;
            int64_t size =
                least(least(left, FRAME_MAX), least(client->http2.window, stream_window));

            if (size <= 0)
                break;
            add_frame_header(&client->output, (size_t)size, DATA, size == left ? END_STREAM : 0,
                             client->http2.first_stream + 2 * i);
            buffer_add(&client->output, text->data + request->sent, (size_t)size);
            request->sent += (size_t)size;
            request->credit -= size;
            client->http2.window -= size;
        }
    }
}

static void send_batch(struct client *client)
{
    struct buffer *output = &client->output;

    client->http2.first_stream = client->http2.next_stream;
    for (unsigned i = 0; i < client->count; i++) {
        struct request *request = &client->batch[i];
        size_t start = output->size;

        request->sent = request->reply.size = 0;
        request->credit = 0;
        request->has_ended = false;
        add_frame_header(output, 0, HEADERS, END_HEADERS, client->http2.next_stream);
        add_headers(client, request->is_write);
        /* The size is known only now. It fits into the last of its three bytes. */
        output->data[start + 2] = (unsigned char)(output->size - start - FRAME_HEADER);
        client->http2.next_stream += 2;
    }
    client->pending = client->count;
    send_messages(client);
}

static struct bytes take(struct bytes *input, size_t size)
{
    struct bytes taken = {input->data, size};

    if (size > input->size)
        errx(EXIT_FAILURE, "etcd sent a truncated message");
    *input = (struct bytes){input->data + size, input->size - size};
    return taken;
}

static uint64_t take_varint(struct bytes *input)
{
    uint64_t number = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        unsigned byte = *take(input, 1).data;

        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    errx(EXIT_FAILURE, "etcd sent an invalid number");
}

/* Returns a string or a nested message, which is empty if `message` lacks the field. */
static struct bytes find_field(struct bytes message, unsigned field)
{
    while (message.size) {
        uint64_t tag = take_varint(&message), number = take_varint(&message);

        if ((tag & 7) == VARINT)
            continue;

        struct bytes contents = take(&message, number);

        if (tag == (field << 3 | DELIMITED))
            return contents;
    }
    return message;
}

static void check_reply(const struct request *request)
{
    struct bytes message = {request->reply.data, request->reply.size};

    if (message.size == 0)
        errx(EXIT_FAILURE, "etcd rejected a %s", request->is_write ? "write" : "read");

    size_t size = number_at(take(&message, MESSAGE_HEADER).data + 1, 4);

    if (size != message.size || find_field(message, REPLY_HEADER).size == 0)
        errx(EXIT_FAILURE, "etcd sent an invalid message");
    if (request->is_write)
        return;
    message = find_field(find_field(message, REPLY_PAIR), PAIR_VALUE);
    if (!buffer_equals(&request->key->value, message))
        errx(EXIT_FAILURE, "a read returned the wrong value");
}

/* Returns the request of a stream, or nullptr if that stream is not open. */
static struct request *request_of(struct client *client, uint32_t stream)
{
    uint32_t index = (stream - client->http2.first_stream) / 2;

    if (index >= client->count || client->batch[index].has_ended)
        return nullptr;
    return &client->batch[index];
}

static void receive_reply(struct client *client, const struct frame *frame)
{
    struct request *request = request_of(client, frame->stream);

    if (!request)
        errx(EXIT_FAILURE, "etcd replied on the closed stream %u", frame->stream);
    if (frame->type == DATA) {
        buffer_add(&request->reply, frame->payload.data, frame->payload.size);
        client->http2.received += frame->payload.size;
    }
    if (client->http2.received >= OWN_WINDOW / 1024) {
        extend_window(client, client->http2.received);
        client->http2.received = 0;
    }
    if (frame->flags & END_STREAM) {
        check_reply(request);
        request->has_ended = true;
        client->pending--;
    }
}

static void receive_settings(struct client *client, struct bytes payload)
{
    while (payload.size) {
        const unsigned char *setting = take(&payload, SETTING).data;

        if (number_at(setting, 2) == INITIAL_WINDOW_SIZE)
            client->http2.initial_window = number_at(setting + 2, 4);
    }
    add_frame_header(&client->output, 0, SETTINGS, ACK, 0);
    send_messages(client);
}

static void receive_window_update(struct client *client, struct frame *frame)
{
    uint32_t increment = number_at(take(&frame->payload, 4).data, 4);
    struct request *request = request_of(client, frame->stream);

    if (frame->stream == 0)
        client->http2.window += increment;
    else if (request)
        request->credit += increment;
    send_messages(client);
}

static void receive_frame(struct client *client, struct frame *frame)
{
    switch (frame->type) {
    case DATA:
    case HEADERS:
        receive_reply(client, frame);
        break;
    case SETTINGS:
        if (!(frame->flags & ACK))
            receive_settings(client, frame->payload);
        break;
    case PING:
        add_frame_header(&client->output, frame->payload.size, PING, ACK, 0);
        buffer_add(&client->output, frame->payload.data, frame->payload.size);
        break;
    case WINDOW_UPDATE:
        receive_window_update(client, frame);
        break;
    case RST_STREAM:
        if (request_of(client, frame->stream))
            errx(EXIT_FAILURE, "etcd reset a stream");
        break;
    case GOAWAY:
        errx(EXIT_FAILURE, "etcd ended the connection");
    default:
        errx(EXIT_FAILURE, "etcd sent a frame of type %u", frame->type);
    }
}

static size_t receive(struct client *client, struct bytes input)
{
    if (input.size < FRAME_HEADER)
        return 0;

    struct frame frame = {
        .type = input.data[3],
        .flags = input.data[4],
        .stream = number_at(input.data + 5, 4),
        .payload = {input.data + FRAME_HEADER, number_at(input.data, 3)},
    };
    size_t size = FRAME_HEADER + frame.payload.size;

    if (frame.payload.size > FRAME_MAX)
        errx(EXIT_FAILURE, "the server does not speak HTTP/2");
    if (input.size < size)
        return 0;
    receive_frame(client, &frame);
    return size;
}

const struct protocol grpc = {"grpc", encode, greet, send_batch, receive};

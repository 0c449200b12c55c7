// SPDX-License-Identifier: GPL-2.0-or-later
/* Sends SET and GET to Redis. A batch with a write may end in WAIT or WAITAOF. */
#include "load.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

constexpr size_t QUOTED_MAX = 200;

/* This is the reply to WAITAOF up to the number of replicas. The local AOF is synced. */
#define SYNCED "*2\r\n:1\r\n"

static void add_string(struct buffer *buffer, const void *data, size_t size)
{
    buffer_format(buffer, "$%zu\r\n", size);
    buffer_add(buffer, data, size);
    buffer_add(buffer, "\r\n", 2);
}

static void encode(struct key *key)
{
    buffer_format(&key->read, "*2\r\n$3\r\nGET\r\n");
    add_string(&key->read, key->name.data, key->name.size);
    buffer_format(&key->write, "*3\r\n$3\r\nSET\r\n");
    add_string(&key->write, key->name.data, key->name.size);
    add_string(&key->write, key->value.data, key->value.size);
}

static void greet(struct client *client)
{
    const char *password = getenv("REDISCLI_AUTH");

    if (!password)
        return;
    buffer_format(&client->output, "*2\r\n$4\r\nAUTH\r\n");
    add_string(&client->output, password, strlen(password));
    client->resp.awaits_login = true;
    client->pending++;
}

static void send_batch(struct client *client)
{
    for (unsigned i = 0; i < client->count; i++) {
        const struct request *request = &client->batch[i];
        const struct buffer *text = request->is_write ? &request->key->write : &request->key->read;

        buffer_add(&client->output, text->data, text->size);
    }
    client->pending = client->count;
    client->resp.answered = 0;
}

static void send_confirmed(struct client *client, const char *command)
{
    send_batch(client);
    if (client->writes == 0)
        return;
    buffer_add(&client->output, command, strlen(command));
    client->pending++;
}

static void send_with_wait(struct client *client)
{
    send_confirmed(client, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
}

static void send_with_waitaof(struct client *client)
{
    send_confirmed(client, "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n");
}

[[noreturn]] static void reject(struct bytes input)
{
    size_t size = input.size < QUOTED_MAX ? input.size : QUOTED_MAX;
    const unsigned char *end = memchr(input.data, '\r', size);

    if (end)
        size = (size_t)(end - input.data);
    errx(EXIT_FAILURE, "unexpected reply: %.*s", (int)size, input.data);
}

/* Returns the size of `text`, with which the input must begin, or 0 if only a part has arrived. */
static size_t expect(struct bytes input, const char *text)
{
    size_t size = strlen(text);

    if (memcmp(input.data, text, input.size < size ? input.size : size) != 0)
        reject(input);
    return input.size < size ? 0 : size;
}

/* Reads a line with a positive number, such as "$100". Returns its size, or 0 if it is partial. */
static size_t expect_number(struct bytes input, const char *type, size_t *number)
{
    size_t size = 1;

    if (!expect(input, type))
        return 0;
    for (*number = 0; size < input.size; size++) {
        unsigned digit = (unsigned)input.data[size] - '0';

        if (digit > 9)
            break;
        *number = *number * 10 + digit;
    }
    if (input.size < size + 2)
        return 0;
    if (*number == 0 || memcmp(input.data + size, "\r\n", 2) != 0)
        reject(input);
    return size + 2;
}

static size_t expect_value(struct bytes input, const struct key *key)
{
    size_t length = 0, header = expect_number(input, "$", &length);

    if (!header)
        return 0;
    if (length != key->value.size)
        errx(EXIT_FAILURE, "a read returned the wrong value");
    if (input.size < header + length + 2)
        return 0;
    if (!buffer_equals(&key->value, (struct bytes){input.data + header, length}))
        errx(EXIT_FAILURE, "a read returned the wrong value");
    return header + length + expect((struct bytes){input.data + header + length, 2}, "\r\n");
}

/* Reads the number of replicas that have confirmed, which follows `prefix`. */
static size_t expect_replicas(struct bytes input, const char *prefix)
{
    size_t replicas, skipped = strlen(prefix);

    if (expect(input, prefix) < skipped)
        return 0;

    size_t size =
        expect_number((struct bytes){input.data + skipped, input.size - skipped}, ":", &replicas);

    return size ? skipped + size : 0;
}

static size_t expect_next(const struct client *client, struct bytes input, const char *prefix)
{
    if (client->pending == 0)
        reject(input);
    if (client->resp.awaits_login)
        return expect(input, "+OK\r\n");
    if (client->resp.answered == client->count)
        return expect_replicas(input, prefix);

    const struct request *request = &client->batch[client->resp.answered];

    return request->is_write ? expect(input, "+OK\r\n") : expect_value(input, request->key);
}

static size_t receive_reply(struct client *client, struct bytes input, const char *prefix)
{
    size_t size = expect_next(client, input, prefix);

    if (size) {
        client->resp.awaits_login = false;
        client->resp.answered++;
        client->pending--;
    }
    return size;
}

static size_t receive(struct client *client, struct bytes input)
{
    return receive_reply(client, input, "");
}

static size_t receive_with_waitaof(struct client *client, struct bytes input)
{
    return receive_reply(client, input, SYNCED);
}

const struct protocol resp = {"resp", encode, greet, send_batch, receive};
const struct protocol resp_wait = {"wait", encode, greet, send_with_wait, receive};
const struct protocol resp_waitaof = {"waitaof", encode, greet, send_with_waitaof,
                                      receive_with_waitaof};

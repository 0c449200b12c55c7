// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A greeting is "redis-ha-gate nonce=HEX", and each one is hashed into the key. Any other line is
 * "HMAC epoch=NUMBER offset=NUMBER". The lines of one side have even numbers, and those of the
 * other odd ones, so a line cannot be reflected.
 */
#include "agents/redis/gate/channel.h"

#include "lib/base/fd.h"
#include "lib/base/hmac.h"
#include "lib/base/str.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>

#define GREETING    "redis-ha-gate"
#define CODE_DIGITS (2 * GATE_KEY_SIZE)

static const struct field mark_fields[] = {
    FIELD("epoch", struct recorder_mark, epoch, .is_required = true),
    FIELD("offset", struct recorder_mark, offset, .is_required = true),
    {},
};

bool channel_is_greeting(int fd)
{
    char start[sizeof(GREETING)] = "";

    return recv(fd, start, sizeof(start) - 1, MSG_PEEK) > 0 && str_eq(start, GREETING);
}

void channel_open(struct channel *channel, int fd, const uint8_t key[GATE_KEY_SIZE])
{
    *channel = (struct channel){.fd = fd};
    memcpy(channel->key, key, GATE_KEY_SIZE);
}

void channel_close(struct channel *channel)
{
    cleanup_closep(&channel->fd);
    *channel = (struct channel){.fd = -1};
}

/* Computes the HMAC of the next line. Returns 0 or -ENOKEY. */
static int compute_code(struct channel *channel, const char *text, uint8_t code[GATE_KEY_SIZE])
{
    cleanup_free char *numbered = xasprintf("%" PRIu64 " %s", channel->lines++, text);

    if (!hmac_has_key(channel->key) ||
        !hmac_compute(channel->key, numbered, strlen(numbered), code))
        return -ENOKEY;
    return 0;
}

static int format_code(struct channel *channel, const char *text, char digits[CODE_DIGITS + 1])
{
    uint8_t code[GATE_KEY_SIZE];
    int rc = compute_code(channel, text, code);

    if (!rc)
        hmac_format(code, digits);
    return rc;
}

static int add_greeting(struct channel *channel, const char *text)
{
    uint8_t key[GATE_KEY_SIZE];
    int rc = compute_code(channel, text, key);

    if (rc)
        return rc;
    memcpy(channel->key, key, sizeof(key));
    channel->is_established = channel->lines == 2;
    return 0;
}

static int send_line(const struct channel *channel, const char *first, const char *rest)
{
    cleanup_free char *line = xasprintf("%s %s\n", first, rest);
    ssize_t sent = send(channel->fd, line, strlen(line), MSG_NOSIGNAL);

    if (sent < 0 && errno != EAGAIN)
        return -errno;
    return sent == (ssize_t)strlen(line) ? 0 : -ENOBUFS;
}

int channel_greet(struct channel *channel)
{
    char text[sizeof("nonce=") + 32] = "nonce=";
    int rc = random_hex(text, sizeof(text));

    if (!rc)
        rc = add_greeting(channel, text);
    return rc ? rc : send_line(channel, GREETING, text);
}

int channel_send(struct channel *channel, struct recorder_mark mark)
{
    cleanup_free char *text = fields_format(mark_fields, &mark);
    char code[CODE_DIGITS + 1] = "";
    int rc = format_code(channel, text, code);

    return rc ? rc : send_line(channel, code, text);
}

static int handle_greeting(struct channel *channel, const char *first, const char *text)
{
    int rc = str_eq(first, GREETING) ? add_greeting(channel, text) : -EPROTO;

    if (!rc && !channel->is_established)
        rc = channel_greet(channel);
    return rc ? rc : -EAGAIN;
}

static int handle_line(struct channel *channel, char *text, struct recorder_mark *mark)
{
    const char *first = strsep(&text, " ");
    char code[CODE_DIGITS + 1] = "";

    if (!text)
        return -EPROTO;
    if (!channel->is_established)
        return handle_greeting(channel, first, text);
    if (strlen(first) != CODE_DIGITS || format_code(channel, text, code) ||
        !hmac_equal(first, code, CODE_DIGITS))
        return -EKEYREJECTED;
    return fields_parse(text, mark_fields, mark);
}

int channel_receive(struct channel *channel, struct recorder_mark *mark)
{
    ssize_t count = recv(channel->fd, channel->input + channel->length,
                         sizeof(channel->input) - channel->length, 0);
    char *end;

    if (count <= 0)
        return count ? -errno : -ECONNRESET;
    channel->length += (size_t)count;
    end = memchr(channel->input, '\n', channel->length);
    if (!end)
        return channel->length < sizeof(channel->input) ? -EAGAIN : -EPROTO;
    if (end + 1 != channel->input + channel->length)
        return -EPROTO;
    *end = '\0';
    channel->length = 0;
    return handle_line(channel, channel->input, mark);
}

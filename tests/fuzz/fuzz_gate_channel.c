// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the channel between two gates, on a port that any client can reach.
 *
 * First a stranger sends the input to each side, line by line. Nothing may pass as authentic, even
 * though the seeds are recordings of a channel with the same key. Then a primary signs the input as
 * the text of a line. That line must be valid only once, and only in its direction.
 */
#include "fuzz.h"

/* Like random numbers, these are never repeated. They make every run the same. */
static int next_nonce(char *text, size_t size)
{
    static unsigned long long count;

    snprintf(text + strlen(text), size - strlen(text), "%032llx", ++count);
    return 0;
}

#define random_hex next_nonce
#include "agents/redis/gate/channel.c"

static const uint8_t shared_key[GATE_KEY_SIZE] = {1};

struct pair {
    struct channel primary, replica;
};

static void pair_open(struct pair *pair)
{
    int ends[2];

    require(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    channel_open(&pair->primary, ends[0], shared_key);
    channel_open(&pair->replica, ends[1], shared_key);
}

static void pair_close(struct pair *pair)
{
    channel_close(&pair->primary);
    channel_close(&pair->replica);
}
#define cleanup_pair __attribute__((cleanup(pair_close)))

/* Receives a line, and appends it to `recording`. Returns the result of channel_receive(). */
static int receive_line(struct channel *channel, char recording[CHANNEL_LINE_MAX])
{
    size_t length = strlen(recording);
    struct recorder_mark mark;

    require(recv(channel->fd, recording + length, CHANNEL_LINE_MAX - length - 1, MSG_PEEK) > 0);
    return channel_receive(channel, &mark);
}

static void exchange_greetings(struct pair *pair, char *to_replica, char *to_primary)
{
    require(channel_greet(&pair->primary) == 0);
    require(receive_line(&pair->replica, to_replica) == -EAGAIN);
    require(receive_line(&pair->primary, to_primary) == -EAGAIN);
}

void generate_seeds(void)
{
    const struct recorder_mark mark = {.epoch = 7, .offset = 800};
    cleanup_free char *text = fields_format(mark_fields, &mark);
    char to_replica[CHANNEL_LINE_MAX] = "", to_primary[CHANNEL_LINE_MAX] = "";
    cleanup_pair struct pair pair;

    pair_open(&pair);
    exchange_greetings(&pair, to_replica, to_primary);
    require(channel_send(&pair.primary, mark) == 0 && receive_line(&pair.replica, to_replica) == 0);
    require(channel_send(&pair.replica, mark) == 0 && receive_line(&pair.primary, to_primary) == 0);
    add_seed(to_replica, strlen(to_replica));
    add_seed(to_primary, strlen(to_primary));
    add_seed(text, strlen(text));
}

/* A NUL also ends a write, so that a line can arrive in parts, but is not sent. */
static void send_as_stranger(int fd, struct channel *victim, const uint8_t *data, size_t size)
{
    struct recorder_mark mark;
    int rc = -EAGAIN;

    for (size_t begin = 0, end = 0; rc == -EAGAIN && end < size; end++) {
        if (data[end] && data[end] != '\n' && end + 1 < size)
            continue;
        require(send(fd, data + begin, end - begin + (data[end] != 0), 0) >= 0);
        begin = end + 1;
        (void)channel_is_greeting(victim->fd);
        rc = channel_receive(victim, &mark);
    }
    require(rc != 0);
    accepted("greeting", victim->is_established);
}

static void attack_both_sides(const uint8_t *data, size_t size)
{
    cleanup_pair struct pair first, second;

    pair_open(&first);
    pair_open(&second);
    send_as_stranger(first.primary.fd, &first.replica, data, size);
    require(channel_greet(&second.primary) == 0);
    send_as_stranger(second.replica.fd, &second.primary, data, size);
}

static void send_as_primary(const char *text)
{
    char code[CODE_DIGITS + 1] = "", greetings[CHANNEL_LINE_MAX] = "";
    struct recorder_mark mark = {}, answer = {};
    cleanup_pair struct pair pair;

    pair_open(&pair);
    exchange_greetings(&pair, greetings, greetings);
    require(format_code(&pair.primary, text, code) == 0);
    if (send_line(&pair.primary, code, text) || strchr(text, '\n'))
        return;
    if (!accepted("mark", channel_receive(&pair.replica, &mark) == 0))
        return;
    require(channel_send(&pair.replica, mark) == 0 && channel_receive(&pair.primary, &answer) == 0);
    require(answer.epoch == mark.epoch && answer.offset == mark.offset);
    require(send_line(&pair.primary, code, text) == 0 && send_line(&pair.replica, code, text) == 0);
    require(channel_receive(&pair.replica, &mark) == -EKEYREJECTED);
    require(channel_receive(&pair.primary, &mark) == -EKEYREJECTED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size);

    attack_both_sides(data, size);
    send_as_primary(text);
    return 0;
}

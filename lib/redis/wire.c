// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One connection: AUTH, the check of who listens, limits of a reply, the kinds of error replies.
 * hiredis formats commands and reads replies. It is given no socket: its own waiting has no
 * deadline as a whole, it has no TLS before 1.0, and it ends the program where a server answers
 * what was not asked.
 */
#include "lib/redis/wire.h"

#include "lib/process/sockets.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define PIECE        16384      /* the most that a record of TLS holds */
#define ANSWER_MAX   (16 << 20) /* bytes: no answer that we ask for is as long */
#define ELEMENTS_MAX 65536      /* of an answer */
#define DEPTH_MAX    7          /* of lists in lists, as hiredis has it before 1.0 */

#if HIREDIS_MAJOR < 1
typedef int element_count;
#else
typedef size_t element_count;
#endif

/* ---- replies ---- */

/* Flattens it, depth first. */
static void take_reply(const redisReply *reply, struct strlist *words)
{
    if (reply->type == REDIS_REPLY_INTEGER)
        strlist_add(words, xasprintf("%lld", reply->integer));
    else if (reply->type != REDIS_REPLY_ARRAY)
        strlist_add(words, xstrdup(reply->str));
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; i++)
        take_reply(reply->element[i], words);
}

enum redis_error redis_error_of(const char *text)
{
    static const struct {
        const char *prefix;
        enum redis_error error;
    } classes[] = {
        {"LOADING ", REDIS_ERROR_LOADING}, {"BUSY ", REDIS_ERROR_BUSY},
        {"NOAUTH ", REDIS_ERROR_NOAUTH},   {"WRONGPASS ", REDIS_ERROR_NOAUTH},
        {"NOPERM ", REDIS_ERROR_NOAUTH},   {"DENIED ", REDIS_ERROR_NOAUTH},
    };

    for (size_t i = 0; i < ARRAY_SIZE(classes); i++)
        if (str_starts(text, classes[i].prefix))
            return classes[i].error;
    return text ? REDIS_ERROR_OTHER : REDIS_ERROR_NONE;
}

/* ---- the greeting ---- */

static void greet(struct redis_wire *wire, const struct redis_endpoint *endpoint)
{
    const char *name = endpoint->username, *password = endpoint->password;

    if (!password)
        redis_wire_queue(wire, (const char *const[]){"PING", NULL});
    else if (!name)
        redis_wire_queue(wire, (const char *const[]){"AUTH", password, NULL});
    else
        redis_wire_queue(wire, (const char *const[]){"AUTH", name, password, NULL});
}

/* A server that loads or is busy says so before it looks at a password. */
int redis_wire_check_greeting(bool has_password, const char *text)
{
    switch (redis_error_of(text)) {
    case REDIS_ERROR_NONE:
    case REDIS_ERROR_LOADING:
    case REDIS_ERROR_BUSY:
        return 0;
    case REDIS_ERROR_NOAUTH: /* a user who may not PING is known all the same */
        return str_starts(text, "NOPERM ") ? 0 : -EACCES;
    case REDIS_ERROR_OTHER:
        break;
    }
    if (str_starts(text, "ERR max number of clients"))
        return -EUSERS;
    /* Any other error to PING (MASTERDOWN, MISCONF) says that the server is there. One that has no
     * password refused nothing. */
    return !has_password || strstr(text, "without any password configured") ? 0 : -EACCES;
}

/* ---- the connection ---- */

/* hiredis takes memory for as many elements as a list claims to have, and for lists in lists
 * without end. */
static void *create_array(const redisReadTask *task, element_count count)
{
    struct redis_wire *wire = task->privdata;
    size_t depth = 0;

    for (const redisReadTask *at = task->parent; at; at = at->parent)
        depth++;
    wire->elements = (depth ? wire->elements : 0) + (size_t)count;
    return depth > DEPTH_MAX || wire->elements > ELEMENTS_MAX
               ? NULL
               : wire->create.createArray(task, count);
}

static void reader_new(struct redis_wire *wire)
{
    wire->reader = redisReaderCreate();
    if (!wire->reader)
        abort();
    wire->create = wire->guarded = *wire->reader->fn;
    wire->guarded.createArray = create_array;
    wire->reader->fn = &wire->guarded;
    wire->reader->privdata = wire;
}

static int connect_to(const struct redis_endpoint *endpoint, bool lookup)
{
    cleanup_privileges struct privileges before = privileges_assume(endpoint->user);

    if (endpoint->unix_path)
        return fd_unix_connect(endpoint->unix_path);
    if (str_is_empty(endpoint->host) || endpoint->port <= 0)
        return -EINVAL;
    return fd_tcp_connect(endpoint->host, endpoint->port, lookup);
}

int redis_wire_open(struct redis_wire *wire, const struct redis_endpoint *endpoint, bool lookup)
{
    int rc;

    *wire = (struct redis_wire){.fd = -1, .user = endpoint->user};
    reader_new(wire);
    rc = endpoint->tls ? redis_tls_new(endpoint->tls, &wire->tls) : 0;
    if (rc)
        return rc;
    wire->fd = connect_to(endpoint, lookup);
    greet(wire, endpoint);
    return wire->fd < 0 ? wire->fd : 0;
}

void redis_wire_close(struct redis_wire *wire)
{
    redis_tls_free(wire->tls);
    cleanup_closep(&wire->fd);
    if (wire->reader)
        redisReaderFree(wire->reader);
    free(wire->out);
    *wire = (struct redis_wire){.fd = -1};
}

void redis_wire_queue(struct redis_wire *wire, const char *const *words)
{
    char *command = NULL;
    ssize_t length;
    int count = 0;

    while (words[count])
        count++;
    length = redisFormatCommandArgv(&command, count, (const char **)words, NULL);
    wire->out = length < 0 ? NULL : realloc(wire->out, wire->length + (size_t)length);
    if (!wire->out)
        abort();
    memcpy(wire->out + wire->length, command, (size_t)length);
    wire->length += (size_t)length;
    wire->wants_write = true;
    redisFreeCommand(command);
}

short redis_wire_events(const struct redis_wire *wire)
{
    return (short)(POLLIN | (wire->wants_write ? POLLOUT : 0));
}

/* Nothing was sent before. */
static int check_peer(struct redis_wire *wire)
{
    int error = 0, rc;
    socklen_t size = sizeof(error);
    uid_t uid = 0;

    if (getsockopt(wire->fd, SOL_SOCKET, SO_ERROR, &error, &size) || error)
        return error ? -error : -errno;
    rc = wire->user ? listener_user(wire->fd, &uid) : 0;
    if (rc)
        return rc == -ENOENT ? -ECONNRESET : rc;
    if (uid && uid != wire->user->uid)
        return -EPERM;
    wire->is_connected = true;
    return wire->tls ? redis_tls_begin(wire->tls, wire->fd) : 0;
}

/* As redis_tls_send: 0 if it has to wait. */
static ssize_t moved(ssize_t count)
{
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    return count ? count < 0 ? -errno : count : -ECONNRESET;
}

static ssize_t send_piece(struct redis_wire *wire)
{
    const char *from = wire->out + wire->sent;
    size_t left = wire->length - wire->sent;
    ssize_t count;

    if (wire->tls)
        return redis_tls_send(wire->tls, from, left < PIECE ? left : PIECE, &wire->wants_write);
    count = moved(send(wire->fd, from, left, MSG_NOSIGNAL));
    wire->wants_write = !count;
    return count;
}

static ssize_t send_all(struct redis_wire *wire)
{
    ssize_t count = 0;

    wire->wants_write = false;
    while (wire->sent < wire->length && (count = send_piece(wire)) > 0)
        wire->sent += (size_t)count;
    if (wire->sent == wire->length)
        wire->sent = wire->length = 0;
    return count;
}

/* A server that refuses a connection (protected mode, too many clients) says why and closes, maybe
 * before we have written. Then sending fails, and the reason can still be read. */
ssize_t redis_wire_transfer(struct redis_wire *wire, char *bytes, size_t size)
{
    int rc = wire->is_connected ? 0 : check_peer(wire);
    ssize_t sent, got;

    if (rc)
        return rc;
    sent = send_all(wire);
    if (wire->tls && wire->length) /* also a handshake goes on by sending */
        return sent;
    got = wire->tls ? redis_tls_receive(wire->tls, bytes, size, &wire->wants_write)
                    : moved(recv(wire->fd, bytes, size, 0));
    return !got && sent < 0 ? sent : got;
}

int redis_wire_pump(struct redis_wire *wire)
{
    char piece[PIECE];
    ssize_t got = redis_wire_transfer(wire, piece, sizeof(piece));

    if (got <= 0)
        return (int)got;
    wire->size += (size_t)got;
    return redisReaderFeed(wire->reader, piece, (size_t)got) == REDIS_OK ? 0 : -EPROTO;
}

int redis_wire_reply(struct redis_wire *wire, struct strlist *words)
{
    void *found = NULL;
    int rc = redisReaderGetReply(wire->reader, &found);
    const redisReply *reply = found;
    char *sent;

    if (rc != REDIS_OK || (!found && wire->size > ANSWER_MAX))
        return -EPROTO;
    if (!found)
        return 0;
    wire->size = 0;
    take_reply(reply, words);
    if (!words->count) /* an empty list */
        strlist_add(words, NULL);
    rc = reply->type == REDIS_REPLY_ERROR ? -EREMOTEIO : 0;
    freeReplyObject(found);
    /* A server repeats the words that it does not know (a renamed AUTH, say): one may be a
     * password. */
    sent = rc ? strstr(words->item[0], ", with args beginning with") : NULL;
    if (sent)
        *sent = '\0';
    return rc;
}

const char *redis_wire_problem(const struct redis_wire *wire, int rc)
{
    const char *text = redis_tls_problem(wire->tls);

    if (*text && rc != -ETIMEDOUT)
        return text;
    switch (-rc) {
    case ETIMEDOUT:
        return "no answer in time";
    case EPERM:
        return "another user's process answers there";
    case EPROTO:
        return "what answers is not a Redis";
    default: /* -errno */
        return strerror(-rc);
    }
}

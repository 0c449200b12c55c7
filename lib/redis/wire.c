// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Handles authentication, the check of the server's owner, reply limits and error classes.
 *
 * hiredis only formats commands and parses replies, and never gets the socket. Its own I/O has no
 * overall deadline, lacks TLS before version 1.0, and aborts the process on an unsolicited reply.
 */
#include "lib/redis/wire.h"

#include "lib/base/socket.h"
#include "lib/process/listeners.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

constexpr int CHUNK_SIZE = 16384;        /* The maximum payload of a TLS record. */
constexpr int REPLY_SIZE_MAX = 16 << 20; /* In bytes. */
constexpr int ELEMENTS_MAX = 65536;      /* Per reply. */
constexpr int DEPTH_MAX = 7;             /* Maximum nesting of arrays, as in hiredis before 1.0. */

constexpr int LENGTH_DIGITS_MAX = 9; /* A string of a gigabyte is not worth waiting for. */
#define TOO_LARGE_REPLY "-" REDIS_TOO_LARGE_ERROR "\r\n"

#if HIREDIS_MAJOR < 1
typedef int element_count;
#else
typedef size_t element_count;
#endif

/* ---- Replies ---- */

/* Appends the elements of a reply, depth first. */
static void flatten_reply(const redisReply *reply, struct strlist *elements)
{
    if (reply->type == REDIS_REPLY_INTEGER)
        strlist_add(elements, xasprintf("%lld", reply->integer));
    else if (reply->type != REDIS_REPLY_ARRAY)
        strlist_add(elements, xstrdup(reply->str));
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; i++)
        flatten_reply(reply->element[i], elements);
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

/* ---- The greeting ---- */

static void queue_greeting(struct redis_wire *wire, const struct redis_endpoint *endpoint)
{
    const char *name = endpoint->username, *password = endpoint->password;

    if (!password)
        redis_wire_queue(wire, (const char *const[]){"PING", nullptr});
    else if (!name)
        redis_wire_queue(wire, (const char *const[]){"AUTH", password, nullptr});
    else
        redis_wire_queue(wire, (const char *const[]){"AUTH", name, password, nullptr});
}

/* A server that is loading or busy reports that before it checks the password. */
int redis_wire_check_greeting(bool has_password, const char *text)
{
    switch (redis_error_of(text)) {
    case REDIS_ERROR_NONE:
    case REDIS_ERROR_LOADING:
    case REDIS_ERROR_BUSY:
        return 0;
    case REDIS_ERROR_NOAUTH: /* NOPERM means that the user is authenticated but may not PING. */
        return str_starts(text, "NOPERM ") ? 0 : -EACCES;
    case REDIS_ERROR_OTHER:
        break;
    }
    if (str_starts(text, "ERR max number of clients"))
        return -EUSERS;
    /*
     * Any other error in reply to PING, such as MASTERDOWN or MISCONF, shows that the server is up.
     * A server that has no password configured has not denied access either.
     */
    return !has_password || strstr(text, "without any password configured") ? 0 : -EACCES;
}

/* ---- The connection ---- */

/*
 * Limits the size and nesting of arrays. hiredis would allocate as many elements as an array claims
 * to have, to any depth.
 */
static void *create_array(const redisReadTask *task, element_count count)
{
    struct redis_wire *wire = task->privdata;
    size_t depth = 0;

    for (const redisReadTask *parent = task->parent; parent; parent = parent->parent)
        depth++;
    wire->elements = (depth ? wire->elements : 0) + (size_t)count;
    if (depth > DEPTH_MAX || wire->elements > ELEMENTS_MAX)
        return nullptr;
    return wire->create.createArray(task, count);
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

static int connect_to(const struct redis_endpoint *endpoint, bool resolve)
{
    cleanup_privileges struct privileges before = privileges_assume(endpoint->user);

    if (endpoint->unix_path)
        return fd_unix_connect(endpoint->unix_path);
    if (str_is_empty(endpoint->host) || endpoint->port <= 0)
        return -EINVAL;
    return fd_tcp_connect(endpoint->host, endpoint->port, resolve);
}

int redis_wire_open(struct redis_wire *wire, const struct redis_endpoint *endpoint, bool resolve)
{
    int rc;

    *wire = (struct redis_wire){.fd = -1, .user = endpoint->user};
    reader_new(wire);
    rc = endpoint->tls ? redis_tls_new(endpoint->tls, &wire->tls) : 0;
    if (rc)
        return rc;
    wire->fd = connect_to(endpoint, resolve);
    queue_greeting(wire, endpoint);
    return wire->fd < 0 ? wire->fd : 0;
}

void redis_wire_adopt(struct redis_wire *wire, int fd)
{
    *wire = (struct redis_wire){.fd = fd, .is_connected = true};
    reader_new(wire);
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

void redis_wire_queue(struct redis_wire *wire, const char *const *argv)
{
    char *command = nullptr;
    ssize_t length;
    int count = 0;

    while (argv[count])
        count++;
    length = redisFormatCommandArgv(&command, count, (const char **)argv, nullptr);
    wire->out = length < 0 ? nullptr : realloc(wire->out, wire->length + (size_t)length);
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

/* Completes the connection and verifies the server's owner, before anything is sent. */
static int check_peer(struct redis_wire *wire)
{
    int error = 0, rc;
    socklen_t size = sizeof(error);
    uid_t uid = 0;

    if (getsockopt(wire->fd, SOL_SOCKET, SO_ERROR, &error, &size))
        return -errno;
    if (error)
        return -error;
    rc = wire->user ? listener_user(wire->fd, &uid) : 0;
    if (rc)
        return rc == -ENOENT ? -ECONNRESET : rc;
    if (uid && uid != wire->user->uid)
        return -EPERM;
    wire->is_connected = true;
    return wire->tls ? redis_tls_begin(wire->tls, wire->fd) : 0;
}

/*
 * Converts the result of send() or recv() to the convention of redis_tls_send(), where 0 means "try
 * again".
 */
static ssize_t io_result(ssize_t count)
{
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (count < 0)
        return -errno;
    return count > 0 ? count : -ECONNRESET;
}

static ssize_t send_chunk(struct redis_wire *wire)
{
    const char *from = wire->out + wire->sent;
    size_t left = wire->length - wire->sent;
    ssize_t count;

    if (wire->tls)
        return redis_tls_send(wire->tls, from, left < CHUNK_SIZE ? left : CHUNK_SIZE,
                              &wire->wants_write);
    count = io_result(send(wire->fd, from, left, MSG_NOSIGNAL));
    wire->wants_write = !count;
    return count;
}

static ssize_t send_all(struct redis_wire *wire)
{
    ssize_t count = 0;

    wire->wants_write = false;
    while (wire->sent < wire->length && (count = send_chunk(wire)) > 0)
        wire->sent += (size_t)count;
    if (wire->sent == wire->length)
        wire->sent = wire->length = 0;
    return count;
}

/*
 * A server that refuses a connection (protected mode, maxclients) sends the reason and closes it,
 * possibly before we have written. Sending then fails, but the reason can still be read.
 */
ssize_t redis_wire_transfer(struct redis_wire *wire, char *bytes, size_t size)
{
    int rc = wire->is_connected ? 0 : check_peer(wire);
    ssize_t sent, received;

    if (rc)
        return rc;
    sent = send_all(wire);
    if (wire->tls && wire->length) /* Sending also drives the TLS handshake. */
        return sent;
    received = wire->tls ? redis_tls_receive(wire->tls, bytes, size, &wire->wants_write)
                         : io_result(recv(wire->fd, bytes, size, 0));
    return !received && sent < 0 ? sent : received;
}

static int feed_reader(struct redis_wire *wire, const char *bytes, size_t size)
{
    wire->size += size;
    return redisReaderFeed(wire->reader, bytes, size) == REDIS_OK ? 0 : -EPROTO;
}

int redis_wire_pump(struct redis_wire *wire)
{
    UNINITIALIZED char chunk[CHUNK_SIZE];
    ssize_t received = redis_wire_transfer(wire, chunk, sizeof(chunk));
    size_t skipped;

    if (received <= 0)
        return (int)received;
    skipped = MIN(wire->to_skip, (size_t)received);
    wire->to_skip -= skipped;
    if (skipped && !wire->to_skip && feed_reader(wire, TOO_LARGE_REPLY, strlen(TOO_LARGE_REPLY)))
        return -EPROTO;
    return feed_reader(wire, chunk + skipped, (size_t)received - skipped);
}

/*
 * Discards an incomplete reply that is a string beyond the limit, and has it replaced with an error
 * reply. Clients decide how long CLIENT LIST is, and must not be able to break the connection that
 * changes the role. hiredis has consumed the type of such a reply, but not yet its length.
 */
static void skip_large_string(struct redis_wire *wire)
{
    const redisReader *reader = wire->reader;
    const char *header = reader->buf + reader->pos;
    size_t digits = reader->ridx == 0 ? strspn(header, "0123456789") : 0;
    size_t length;

    if (!digits || digits > LENGTH_DIGITS_MAX || !str_starts(header + digits, "\r\n"))
        return;
    length = strtoul(header, nullptr, 10);
    if (length <= REPLY_SIZE_MAX)
        return;
    wire->to_skip = digits + length + 2 * strlen("\r\n") - (reader->len - reader->pos);
    wire->size = 0;
    redisReaderFree(wire->reader);
    reader_new(wire);
}

int redis_wire_reply(struct redis_wire *wire, struct strlist *elements)
{
    void *found = nullptr;
    int rc = redisReaderGetReply(wire->reader, &found);
    const redisReply *reply = found;
    char *echo;

    if (rc != REDIS_OK || (!found && wire->size > REPLY_SIZE_MAX))
        return -EPROTO;
    if (!found) {
        skip_large_string(wire);
        return 0;
    }
    wire->size = 0;
    flatten_reply(reply, elements);
    if (!elements->count) /* The reply is an empty array. */
        strlist_add(elements, nullptr);
    rc = reply->type == REDIS_REPLY_ERROR ? -EREMOTEIO : 0;
    freeReplyObject(found);
    /*
     * For an unknown command, such as a renamed AUTH, the server echoes the arguments, which may
     * include a password.
     */
    echo = rc ? strstr(elements->item[0], ", with args beginning with") : nullptr;
    if (echo)
        *echo = '\0';
    return rc;
}

const char *redis_wire_problem(const struct redis_wire *wire, int rc)
{
    const char *text = redis_tls_problem(wire->tls);

    if (*text && rc != -ETIMEDOUT)
        return text;
    switch (-rc) {
    case ETIMEDOUT:
        return "timed out waiting for a response";
    case EPERM:
        return "the listening process belongs to another user";
    case EPROTO:
        return "the peer does not speak the Redis protocol";
    default:
        return strerror(-rc);
    }
}

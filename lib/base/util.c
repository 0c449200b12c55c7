// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * General utilities: allocation, strings, numbers, files, and socket I/O with deadlines.
 */
#include "lib/base/util.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>

void *xcalloc(size_t count, size_t size)
{
    void *p = calloc(count ? count : 1, size ? size : 1);

    if (!p)
        abort();
    return p;
}

char *xstrdup(const char *text)
{
    char *copy = text ? strdup(text) : nullptr;

    if (text && !copy)
        abort();
    return copy;
}

char *xvasprintf(const char *format, va_list args)
{
    char *text;

    if (vasprintf(&text, format, args) < 0)
        abort();
    return text;
}

char *xasprintf(const char *format, ...)
{
    va_list args;
    char *text;

    va_start(args, format);
    text = xvasprintf(format, args);
    va_end(args);
    return text;
}

FILE *xopen_memstream(char **text, size_t *size)
{
    FILE *out = open_memstream(text, size);

    if (!out)
        abort();
    return out;
}

void xclose_memstream(FILE *out)
{
    if (fclose(out))
        abort();
}

void secret_free(char *text)
{
    if (text)
        explicit_bzero(text, strlen(text));
    free(text);
}

void str_replace(char **text, const char *value)
{
    char *copy = xstrdup(value);

    secret_free(*text);
    *text = copy;
}

bool str_eq(const char *a, const char *b)
{
    if (!a || !b)
        return a == b;
    return strcmp(a, b) == 0;
}

bool str_starts(const char *text, const char *prefix)
{
    if (!text || !prefix)
        return false;
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool str_is_one_of(const char *text, const char *const *list)
{
    while (*list && !str_eq(*list, text))
        list++;
    return *list;
}

uint64_t str_hash(uint64_t hash, const char *text)
{
    for (; *text; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return (hash ^ 0xff) * UINT64_C(0x100000001b3);
}

bool str_matches(const char *text, const char *pattern)
{
    regex_t compiled;
    int rc;

    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB))
        abort();
    rc = regexec(&compiled, text, 0, nullptr, 0);
    regfree(&compiled);
    return rc == 0;
}

void str_one_line(char *text)
{
    unsigned char previous = 0;

    for (unsigned char *c = (unsigned char *)text; *c; previous = *c++) {
        bool is_ascii_control = *c < ' ' || *c == 0x7f;
        bool is_c1_control = previous == 0xc2 && *c < 0xa0; /* U+0080 to U+009F in UTF-8. */

        if (is_ascii_control || is_c1_control)
            *c = ' ';
    }
}

char *str_paragraph(const char **text)
{
    const char *begin = *text, *end = strstr(begin, "\n\n");

    *text = end ? end + 2 : "";
    if (!*begin)
        return nullptr;
    if (!end)
        return xstrdup(begin);
    return xasprintf("%.*s", (int)(end + 1 - begin), begin);
}

int random_hex(char *buffer, size_t size)
{
    unsigned char byte;

    for (size_t i = strlen(buffer); i + 1 < size; i += 2) {
        if (getrandom(&byte, 1, 0) != 1)
            return -errno;
        snprintf(buffer + i, 3, "%02x", byte);
    }
    return 0;
}

int parse_int64(const char *text, int64_t min, int64_t max, int64_t *value)
{
    const char *digits = text;
    char *end;
    long long number;

    if (!text)
        return -EINVAL;
    if (*digits == '-')
        digits++;
    /* strtoll() would accept leading whitespace and a plus sign. */
    if (!isdigit((unsigned char)*digits))
        return -EINVAL;
    errno = 0;
    number = strtoll(text, &end, 10);
    if (*end)
        return -EINVAL;
    if (errno == ERANGE || number < min || number > max)
        return -ERANGE;
    *value = number;
    return 0;
}

/*
 * Reads until end of file, because files in /proc report a size of 0. The first buffer is large
 * enough for `expected` bytes, so that realloc() leaves no partial copy of a password file in
 * memory. `deadline` is NULL for regular files, which never block.
 */
static int fd_read_all(int fd, size_t expected, size_t limit, const struct deadline *deadline,
                       char **text)
{
    cleanup_free char *buffer = nullptr;
    size_t length = 0, size = 0;
    ssize_t n;

    do {
        int rc = deadline ? fd_wait(fd, POLLIN, *deadline) : 0;

        if (rc)
            return rc;
        if (length + 1 >= size) {
            size = size ? size * 2 : expected + 4096;
            char *larger = realloc(buffer, size);

            if (!larger)
                abort();
            buffer = larger;
        }
        n = read(fd, buffer + length, size - 1 - length);
        if (n < 0 && errno != EINTR && errno != EAGAIN)
            return -errno;
        length += n > 0 ? (size_t)n : 0;
        if (length > limit)
            return -EFBIG;
        /* A peer that sends data continuously must not defeat the deadline. */
        if (n && deadline && deadline_passed(*deadline))
            return -ETIMEDOUT;
    } while (n);
    buffer[length] = '\0';
    *text = steal_pointer(&buffer);
    return 0;
}

int file_read(const char *path, size_t limit, char **text)
{
    /* Without O_NONBLOCK, opening a FIFO would block until it has a writer. */
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat st;

    if (fd < 0)
        return -errno;
    if (fstat(fd, &st))
        return -errno;
    if (S_ISDIR(st.st_mode))
        return -EISDIR;
    if (!S_ISREG(st.st_mode))
        return -EINVAL;
    if ((uintmax_t)st.st_size > limit)
        return -EFBIG;
    return fd_read_all(fd, (size_t)st.st_size, limit, nullptr, text);
}

/* Syncs the directory that contains `path`, which makes a rename durable. */
static int sync_parent_directory(const char *path)
{
    cleanup_free char *copy = xstrdup(path);
    cleanup_close int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || fsync(fd) < 0)
        return -errno;
    return 0;
}

static int write_contents(int fd, const void *bytes, size_t length, mode_t mode, bool syncs)
{
    ssize_t written = write(fd, bytes, length);

    if (written < 0)
        return -errno;
    if ((size_t)written != length)
        return -ENOSPC;
    if (fchmod(fd, mode) < 0 || (syncs && fsync(fd) < 0))
        return -errno;
    return 0;
}

static int replace_through_temporary(const char *path, const void *bytes, size_t length,
                                     mode_t mode, bool syncs)
{
    cleanup_free char *temporary = xasprintf("%s.XXXXXX", path);
    cleanup_close int fd = mkostemp(temporary, O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = write_contents(fd, bytes, length, mode, syncs);
    if (!rc && rename(temporary, path) < 0)
        rc = -errno;
    if (rc)
        unlink(temporary);
    return rc;
}

static int file_replace(const char *path, const void *bytes, size_t length, mode_t mode, bool syncs)
{
    sigset_t all, previous;
    int rc;

    /* Signals are blocked so that a fatal one cannot leave the temporary file behind. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &previous);
    rc = replace_through_temporary(path, bytes, length, mode, syncs);
    sigprocmask(SIG_SETMASK, &previous, nullptr);
    if (rc || !syncs)
        return rc;
    return sync_parent_directory(path);
}

int file_write_atomic(const char *path, const char *text, mode_t mode)
{
    return file_replace(path, text, strlen(text), mode, true);
}

int file_write_bytes(const char *path, const void *bytes, size_t length, mode_t mode)
{
    return file_replace(path, bytes, length, mode, true);
}

int file_write_unsynced(const char *path, const char *text, mode_t mode)
{
    return file_replace(path, text, strlen(text), mode, false);
}

int file_remove(const char *path)
{
    if (unlink(path) < 0 && errno != ENOENT)
        return -errno;
    return 0;
}

int dir_make(const char *path, mode_t mode)
{
    cleanup_free char *copy = xstrdup(path);
    struct stat st;
    bool created;

    /* On a frozen file system, mkdir() blocks even if the directory exists. */
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return 0;
    created = mkdir(path, mode) == 0;
    if (!created && errno == ENOENT) {
        int rc = dir_make(dirname(copy), mode);

        if (rc)
            return rc;
        created = mkdir(path, mode) == 0;
    }
    if (created)
        return chmod(path, mode) ? -errno : 0; /* This overrides the umask. */
    if (errno != EEXIST || stat(path, &st))
        return -errno;
    return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

int dir_test_storage(const char *path)
{
    cleanup_close int fd = open(path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd >= 0 && write(fd, "", 1) == 1)
        return 0;
    return errno == EIO || errno == EROFS || errno == ENOSPC ? -errno : 0;
}

int64_t file_age_ms(const char *path)
{
    struct timespec now;
    struct stat st;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (stat(path, &st) < 0)
        return INT64_MAX;
    return (now.tv_sec - st.st_ctim.tv_sec) * 1000 + (now.tv_nsec - st.st_ctim.tv_nsec) / 1000000;
}

char *file_stamp(const char *path)
{
    struct stat st = {};

    (void)stat(path, &st);
    return xasprintf("%s %ju %jd.%09ld %jd\n", path, (uintmax_t)st.st_ino,
                     (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec, (intmax_t)st.st_size);
}

bool file_is_same(const char *a, const char *b)
{
    struct stat st_a, st_b;

    if (stat(a, &st_a) < 0 || stat(b, &st_b) < 0)
        return false;
    return st_a.st_dev == st_b.st_dev && st_a.st_ino == st_b.st_ino;
}

bool file_is_program(const char *path)
{
    struct stat st;

    if (!path || stat(path, &st) < 0)
        return false;
    return S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

/* If a signal interrupts poll(), it is restarted with the remaining time. */
int fd_wait(int fd, short events, struct deadline deadline)
{
    for (;;) {
        struct pollfd entry = {.fd = fd, .events = events};
        int ready = poll(&entry, 1, (int)MIN(deadline_left_ms(deadline), INT_MAX));

        if (ready > 0)
            return entry.revents & POLLNVAL ? -EBADF : 0;
        if (ready < 0 && errno != EINTR)
            return -errno;
        if (deadline_passed(deadline))
            return -ETIMEDOUT;
    }
}

static int send_text(int fd, const char *text, struct deadline deadline)
{
    for (;;) {
        ssize_t count = send(fd, text, strlen(text), MSG_NOSIGNAL);
        int rc;

        if (count < 0 && errno != EAGAIN)
            return errno == EPIPE ? -ECONNRESET : -errno;
        if (count > 0)
            text += count;
        if (!*text)
            return 0;
        rc = fd_wait(fd, POLLOUT, deadline);
        if (rc)
            return rc;
    }
}

int fd_request(int fd, const char *line, size_t limit, struct deadline deadline, char **reply)
{
    int rc = send_text(fd, line, deadline);

    if (rc)
        return rc;
    rc = fd_read_all(fd, 0, limit, &deadline, reply);
    if (rc || **reply)
        return rc;
    free(steal_pointer(reply));
    return -ECONNRESET;
}

int close_with_errno(int fd)
{
    int rc = -errno;

    close(fd);
    return rc;
}

int fd_unix(const char *path, int type, struct sockaddr_un *address)
{
    int fd;

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address->sun_path))
        return -ENAMETOOLONG;
    strcpy(address->sun_path, path);
    fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

int fd_unix_listen(const char *path, int backlog)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, SOCK_STREAM, &address);

    if (fd < 0)
        return fd;
    (void)file_remove(path);
    if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, backlog) == 0)
        return fd;
    return close_with_errno(fd);
}

int fd_unix_connect(const char *path)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, SOCK_STREAM, &address);

    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    return close_with_errno(fd);
}

/* Like Redis's own clients, this prefers IPv4 and falls back to IPv6. */
static struct addrinfo *resolve_tcp_address(const char *host, int port, bool resolve)
{
    struct addrinfo hints = {
        .ai_flags = resolve ? 0 : AI_NUMERICHOST, .ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *address = nullptr;
    char service[16];

    snprintf(service, sizeof(service), "%d", port);
    if (getaddrinfo(host, service, &hints, &address) == 0)
        return address;
    hints.ai_family = AF_INET6;
    if (getaddrinfo(host, service, &hints, &address) == 0)
        return address;
    return nullptr;
}

static int start_connecting(int fd, const struct addrinfo *address)
{
    int enabled = 1;

    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof(enabled)) < 0)
        return -errno;
    if (connect(fd, address->ai_addr, address->ai_addrlen) < 0 && errno != EINPROGRESS)
        return -errno;
    return 0;
}

int fd_tcp_connect(const char *host, int port, bool resolve)
{
    struct addrinfo *address = resolve_tcp_address(host, port, resolve);
    int fd, rc;

    if (!address)
        return resolve ? -EHOSTUNREACH : -EINVAL;
    fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    rc = fd < 0 ? -errno : start_connecting(fd, address);
    freeaddrinfo(address);
    if (rc) {
        cleanup_closep(&fd);
        return rc;
    }
    return fd;
}

#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

bool parse_host_port(const char *address, char host[HOST_PORT_SIZE], int *port)
{
    bool is_ipv6 = str_starts(address, "[");
    const char *separator = is_ipv6 ? "]:" : ":";
    int64_t number;
    size_t length;

    if (!address || strlen(address) >= HOST_PORT_SIZE)
        return false;
    address += is_ipv6;
    length = strspn(address, is_ipv6 ? HOST_CHARACTERS ":" : HOST_CHARACTERS);
    if (!length || !str_starts(address + length, separator))
        return false;
    if (parse_int64(address + length + strlen(separator), 1, UINT16_MAX, &number) < 0)
        return false;
    snprintf(host, HOST_PORT_SIZE, "%.*s", (int)length, address);
    *port = (int)number;
    return true;
}

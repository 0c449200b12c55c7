// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Small things that every file needs: memory, texts, numbers, whole files, and descriptors under a
 * deadline.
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
    char *copy = text ? strdup(text) : NULL;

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

void secret_free(char *text)
{
    if (text)
        explicit_bzero(text, strlen(text));
    free(text);
}

bool str_eq(const char *a, const char *b)
{
    return a == b || (a && b && strcmp(a, b) == 0);
}

bool str_starts(const char *text, const char *prefix)
{
    return text && prefix && strncmp(text, prefix, strlen(prefix)) == 0;
}

void str_one_line(char *text)
{
    unsigned char before = 0;

    for (unsigned char *c = (unsigned char *)text; *c; before = *c++)
        if (*c < ' ' || *c == 0x7f || (before == 0xc2 && *c < 0xa0)) /* U+0080 to U+009F */
            *c = ' ';
}

char *str_paragraph(const char **text)
{
    const char *begin = *text, *end = strstr(begin, "\n\n");

    *text = end ? end + 2 : "";
    return *begin ? xasprintf("%.*s", end ? (int)(end + 1 - begin) : -1, begin) : NULL;
}

int random_hex(char *word, size_t size)
{
    unsigned char byte;

    for (size_t i = strlen(word); i + 1 < size; i += 2) {
        if (getrandom(&byte, 1, 0) != 1)
            return -errno;
        snprintf(word + i, 3, "%02x", byte);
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
    if (!isdigit((unsigned char)*digits)) /* strtoll would skip blanks and take a plus sign */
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

/* Files of /proc say that their size is 0, so it is read until the end. Of others no part is left
 * behind in memory that was too small: they may have passwords. `deadline` NULL: of a file, which
 * keeps nobody waiting. */
static int fd_read_all(int fd, size_t expected, size_t limit, const struct deadline *deadline,
                       char **text)
{
    cleanup_free char *buffer = NULL;
    size_t length = 0, size = 0;
    ssize_t n;

    do {
        int rc = deadline ? fd_wait(fd, POLLIN, *deadline) : 0;

        if (rc)
            return rc;
        if (length + 1 >= size) {
            size = size ? size * 2 : expected + 4096;
            char *more = realloc(buffer, size);

            if (!more)
                abort();
            buffer = more;
        }
        n = read(fd, buffer + length, size - 1 - length);
        if (n < 0 && errno != EINTR && errno != EAGAIN)
            return -errno;
        length += n > 0 ? (size_t)n : 0;
        if (length > limit)
            return -EFBIG;
        if (n && deadline && deadline_passed(*deadline)) /* also where bytes come without end */
            return -ETIMEDOUT;
    } while (n);
    buffer[length] = '\0';
    *text = steal_pointer(&buffer);
    return 0;
}

int file_read(const char *path, size_t limit, char **text)
{
    /* Not blocking: opening a FIFO would otherwise wait for a writer for ever. */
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
    return fd_read_all(fd, (size_t)st.st_size, limit, NULL, text);
}

/* A new name lasts over a power failure once its folder is synced too. */
static int dir_sync_of(const char *path)
{
    cleanup_free char *copy = xstrdup(path);
    cleanup_close int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 || fsync(fd) ? -errno : 0;
}

static int file_replace(const char *path, const char *text, mode_t mode)
{
    cleanup_free char *aside = xasprintf("%s.XXXXXX", path);
    cleanup_close int fd = mkostemp(aside, O_CLOEXEC);
    ssize_t length = (ssize_t)strlen(text), written;
    int rc = 0;

    if (fd < 0)
        return -errno;
    written = write(fd, text, (size_t)length);
    if (written != length)
        rc = written < 0 ? -errno : -ENOSPC;
    if (!rc && (fchmod(fd, mode) || fsync(fd) || rename(aside, path)))
        rc = -errno;
    if (rc)
        unlink(aside);
    return rc;
}

int file_write_atomic(const char *path, const char *text, mode_t mode)
{
    sigset_t all, before;
    int rc;

    /* A signal that ends us between the file's creation and its renaming would leave it lying
     * about. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    rc = file_replace(path, text, mode);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return rc ? rc : dir_sync_of(path);
}

int file_remove(const char *path)
{
    return unlink(path) && errno != ENOENT ? -errno : 0;
}

int dir_make(const char *path, mode_t mode)
{
    cleanup_free char *copy = xstrdup(path);
    bool is_made = mkdir(path, mode) == 0;
    struct stat st;

    if (!is_made && errno == ENOENT) {
        int rc = dir_make(dirname(copy), mode);

        if (rc)
            return rc;
        is_made = mkdir(path, mode) == 0;
    }
    if (is_made)
        return chmod(path, mode) ? -errno : 0; /* whatever the umask */
    if (errno != EEXIST || stat(path, &st))
        return -errno;
    return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

int64_t file_age_ms(const char *path)
{
    struct timespec now;
    struct stat st;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return stat(path, &st) ? INT64_MAX
                           : (now.tv_sec - st.st_ctim.tv_sec) * 1000 +
                                 (now.tv_nsec - st.st_ctim.tv_nsec) / 1000000;
}

bool file_is_same(const char *a, const char *b)
{
    struct stat one, two;

    return stat(a, &one) == 0 && stat(b, &two) == 0 && one.st_dev == two.st_dev &&
           one.st_ino == two.st_ino;
}

bool file_is_program(const char *path)
{
    struct stat st;

    return path && stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

/* After a signal, poll() is called again with the time that is left then. */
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

int fd_request(int fd, const char *line, size_t limit, struct deadline deadline, char **answer)
{
    int rc;

    if (send(fd, line, strlen(line), MSG_NOSIGNAL) < 0)
        return errno == EPIPE ? -ECONNRESET : -errno;
    rc = fd_read_all(fd, 0, limit, &deadline, answer);
    if (rc || **answer)
        return rc;
    free(steal_pointer(answer));
    return -ECONNRESET;
}

int fd_unix(const char *path, struct sockaddr_un *address)
{
    int fd;

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address->sun_path))
        return -ENAMETOOLONG;
    strcpy(address->sun_path, path);
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

int fd_unix_connect(const char *path)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, &address), rc;

    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    rc = -errno;
    close(fd);
    return rc;
}

/* IPv6 where there is no IPv4, as Redis does for its clients. */
int fd_tcp_connect(const char *host, int port, bool lookup)
{
    struct addrinfo hints = {.ai_flags = lookup ? 0 : AI_NUMERICHOST, .ai_family = AF_INET};
    struct addrinfo *found = NULL;
    int fd, rc = 0, yes = 1;
    char service[16];

    snprintf(service, sizeof(service), "%d", port);
    hints.ai_socktype = SOCK_STREAM;
    if (getaddrinfo(host, service, &hints, &found)) {
        hints.ai_family = AF_INET6;
        if (getaddrinfo(host, service, &hints, &found))
            return lookup ? -EHOSTUNREACH : -EINVAL;
    }
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) ||
        (connect(fd, found->ai_addr, found->ai_addrlen) && errno != EINPROGRESS))
        rc = -errno;
    freeaddrinfo(found);
    if (rc)
        cleanup_closep(&fd);
    return rc ? rc : fd;
}

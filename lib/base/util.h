// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * General utilities: cleanup attributes, allocation, strings, numbers, files, and socket I/O with
 * deadlines.
 */
#ifndef RHA_LIB_BASE_UTIL_H
#define RHA_LIB_BASE_UTIL_H

#include "lib/base/clock.h"
#include "lib/base/sizes.h"
#include <dirent.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct sockaddr_un;

#define ARRAY_SIZE(a)     (sizeof(a) / sizeof((a)[0]))
#define PRINTF(fmt, args) __attribute__((format(printf, fmt, args)))

static inline void cleanup_freep(void *p)
{
    free(*(void **)p);
}

static inline void cleanup_closep(int *fd)
{
    if (*fd >= 0)
        close(*fd);
}

static inline void cleanup_fclosep(FILE **f)
{
    if (*f)
        fclose(*f);
}

static inline void cleanup_closedirp(DIR **dir)
{
    if (*dir)
        closedir(*dir);
}

/* These attributes release a variable's resource when it goes out of scope. */
#define cleanup_free     __attribute__((cleanup(cleanup_freep)))
#define cleanup_close    __attribute__((cleanup(cleanup_closep)))
#define cleanup_fclose   __attribute__((cleanup(cleanup_fclosep)))
#define cleanup_closedir __attribute__((cleanup(cleanup_closedirp)))

/* Returns *p and sets it to NULL, which transfers ownership out of a cleanup variable. */
#define steal_pointer(p)                                                                           \
    ({                                                                                             \
        typeof(*(p)) stolen_ = *(p);                                                               \
        *(p) = nullptr;                                                                            \
        stolen_;                                                                                   \
    })

/*
 * These functions abort if memory runs out, which is acceptable because our memory use is small and
 * bounded.
 */
void *xcalloc(size_t count, size_t size);
char *xstrdup(const char *text); /* Returns NULL if `text` is NULL. */
char *xasprintf(const char *format, ...) PRINTF(1, 2);
char *xvasprintf(const char *format, va_list args) PRINTF(1, 0);
/* The text belongs to the caller, and is complete once the stream is closed. */
FILE *xopen_memstream(char **text, size_t *size);
void xclose_memstream(FILE *out);

/* Wipes and frees a string that may contain a password. NULL is ignored. */
void secret_free(char *text);
static inline void secret_freep(char **text)
{
    secret_free(*text);
}
#define cleanup_secret __attribute__((cleanup(secret_freep)))
/* Wipes and frees *text, and sets it to a copy of `value`. Either may be NULL. */
void str_replace(char **text, const char *value);

/* The next three predicates accept NULL. Two NULL pointers are equal. */
bool str_eq(const char *a, const char *b);
static inline bool str_is_empty(const char *text)
{
    return !text || !*text;
}
bool str_starts(const char *text, const char *prefix);
/* Returns true if the NULL-terminated array `list` has a string that equals `text`. */
bool str_is_one_of(const char *text, const char *const *list);
/* Returns true if `pattern`, a valid extended regular expression, matches a part of `text`. */
bool str_matches(const char *text, const char *pattern);
/* Sanitizes untrusted text for output by replacing control characters with spaces, in place. */
void str_one_line(char *text);
/* Adds a string to a 64-bit FNV-1a hash, which detects changes but does not resist an attacker. */
uint64_t str_hash(uint64_t hash, const char *text);
#define STR_HASH_START UINT64_C(0xcbf29ce484222325)
/*
 * Returns the text up to the next empty line and advances *text past that line. Returns NULL at the
 * end of the text. The caller frees the result.
 */
char *str_paragraph(const char **text);

/*
 * Appends random hexadecimal digits to the string in `buffer` until it is full. `size` must be odd.
 * Returns 0 or a negative errno value.
 */
int random_hex(char *buffer, size_t size);

/*
 * Parses a string that consists of one decimal integer. Returns 0 on success, -EINVAL if it is not
 * a number, or -ERANGE if the number is outside [min, max].
 */
int parse_int64(const char *text, int64_t min, int64_t max, int64_t *value);

/* Splits HOST:PORT or [IPV6]:PORT. Returns false if `address` is NULL or malformed. */
bool parse_host_port(const char *address, char host[HOST_PORT_SIZE], int *port);

/*
 * Reads a regular file into a NUL-terminated string, which the caller frees. Returns 0 on success,
 * -EFBIG if the file is larger than `limit` bytes, or another negative errno value.
 */
int file_read(const char *path, size_t limit, char **text);
/*
 * Replaces a file atomically: a reader sees either the old or the new contents, even after a power
 * failure. Returns 0 or a negative errno value.
 */
int file_write_atomic(const char *path, const char *text, mode_t mode);
int file_write_bytes(const char *path, const void *bytes, size_t length, mode_t mode);
/* Does the same without waiting for the disk, so a power failure may leave the file empty. */
int file_write_unsynced(const char *path, const char *text, mode_t mode);
/* Removes a file if it exists. Returns 0 or a negative errno value. */
int file_remove(const char *path);
/*
 * Creates a directory and any missing parents with the given mode. Existing directories are not
 * changed. Returns 0 or a negative errno value.
 */
int dir_make(const char *path, mode_t mode);

/*
 * Writes a byte to a nameless file in the directory, without waiting for the disk. Returns -EIO,
 * -EROFS or -ENOSPC if the file system fails in that way, and otherwise 0.
 */
int dir_test_storage(const char *path);
/*
 * Returns the wall-clock milliseconds since a file was last written or renamed, or INT64_MAX if it
 * does not exist.
 */
int64_t file_age_ms(const char *path);
/*
 * Returns the line "PATH INODE MTIME SIZE", which changes whenever the file does. The numbers are 0
 * if the file does not exist. The caller frees the line.
 */
char *file_stamp(const char *path);
/*
 * Returns true if both paths refer to the same file or directory, for example through a link or
 * mount.
 */
bool file_is_same(const char *a, const char *b);
/*
 * Returns true if `path`, which may be NULL, is a regular file that the current user may execute.
 */
bool file_is_program(const char *path);

/*
 * Waits until `fd` is ready for `events` (POLLIN, POLLOUT), has been closed by the peer, or has an
 * error. The descriptor is polled once even if the deadline has passed. Returns 0, -ETIMEDOUT, or
 * another negative errno value.
 */
int fd_wait(int fd, short events, struct deadline deadline);

/*
 * Sends a request and reads the reply until the server closes the connection. The caller frees
 * *reply. Returns 0 on success, -ECONNRESET if the reply is empty, -EFBIG if it exceeds `limit`
 * bytes, -ETIMEDOUT, or another negative errno value.
 */
int fd_request(int fd, const char *line, size_t limit, struct deadline deadline, char **reply);

/* Closes the descriptor of a call that has just failed, and returns its negative errno value. */
int close_with_errno(int fd);
/*
 * Creates a non-blocking Unix socket of `type`, such as SOCK_STREAM, and fills in `address`.
 * Returns a descriptor that the caller closes, -ENAMETOOLONG, or another negative errno value.
 */
int fd_unix(const char *path, int type, struct sockaddr_un *address);
/*
 * Connects to a Unix socket. Returns a non-blocking descriptor that the caller closes, or a
 * negative errno value.
 */
int fd_unix_connect(const char *path);
/* Listens at `path`, replacing any existing socket. Returns the same as fd_unix_connect(). */
int fd_unix_listen(const char *path, int backlog);
/*
 * Starts a non-blocking TCP connection. The socket becomes writable when the attempt has finished,
 * and SO_ERROR then gives the result. `host` may be a name only if `resolve` is true. Returns a
 * descriptor that the caller closes, -EHOSTUNREACH if the name cannot be resolved, -EINVAL if a
 * numeric address was required, or another negative errno value.
 */
int fd_tcp_connect(const char *host, int port, bool resolve);

#endif

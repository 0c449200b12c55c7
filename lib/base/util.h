// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Small things that every file needs: clean-up attributes, memory, texts, numbers, whole files, and
 * descriptors under a deadline.
 */
#ifndef RHA_LIB_BASE_UTIL_H
#define RHA_LIB_BASE_UTIL_H

#include "lib/base/clock.h"
#include <dirent.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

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

/* The variable's value is released when it leaves its scope. Return one with steal_pointer(). */
#define cleanup_free     __attribute__((cleanup(cleanup_freep)))
#define cleanup_close    __attribute__((cleanup(cleanup_closep)))
#define cleanup_fclose   __attribute__((cleanup(cleanup_fclosep)))
#define cleanup_closedir __attribute__((cleanup(cleanup_closedirp)))

/* Hands over what *p owns: *p is NULL afterwards. */
#define steal_pointer(p)                                                                           \
    ({                                                                                             \
        __typeof__(*(p)) stolen_ = *(p);                                                           \
        *(p) = NULL;                                                                               \
        stolen_;                                                                                   \
    })

/* Memory is small and fixed here, so running out of it ends the program (abort), never NULL. */
void *xcalloc(size_t count, size_t size);
char *xstrdup(const char *text); /* of NULL: NULL */
char *xasprintf(const char *format, ...) PRINTF(1, 2);
char *xvasprintf(const char *format, va_list args) PRINTF(1, 0);

/* Wipes a text that may have a password before its memory is given back. NULL-safe. */
void secret_free(char *text);
static inline void secret_freep(char **text)
{
    secret_free(*text);
}
#define cleanup_secret __attribute__((cleanup(secret_freep)))

/* NULL-safe. */
bool str_eq(const char *a, const char *b);
static inline bool str_is_empty(const char *text)
{
    return !text || !*text;
}
bool str_starts(const char *text, const char *prefix);
/* A line of words that others chose: what would end it, or command a terminal, becomes a blank. */
void str_one_line(char *text);
/* The text up to an empty line. Moves *text behind that. Caller frees. NULL: the text has ended. */
char *str_paragraph(const char **text);

/* Adds random digits of base 16 until `word` fills its `size`, which is odd. 0 or -errno. */
int random_hex(char *word, size_t size);

/* Whole text is one decimal number in [min, max]: 0, else -EINVAL (no number) or -ERANGE. */
int parse_int64(const char *text, int64_t min, int64_t max, int64_t *value);

/* Reads the whole file, at most `limit` bytes, and adds a NUL. Caller frees *text. 0; -EFBIG: the
 * file is larger; -errno. */
int file_read(const char *path, size_t limit, char **text);
/* Replaces the file at once: a reader sees the old text or the new one, also after a power failure.
 * 0 or -errno. */
int file_write_atomic(const char *path, const char *text, mode_t mode);
/* Removes a file; its absence is success. 0 or -errno. */
int file_remove(const char *path);
/* Makes a folder and its parents with that mode. Leaves existing folders as they are. 0 or
 * -errno. */
int dir_make(const char *path, mode_t mode);
/* Since it was written or renamed, by the day's clock. INT64_MAX: it is not there. */
int64_t file_age_ms(const char *path);
/* True: both paths lead to one file or folder, as links and mounts let them. */
bool file_is_same(const char *a, const char *b);
/* True: a regular file that this user may execute. `path` may be NULL. */
bool file_is_program(const char *path);

/*
 * Waits until `fd` is ready for `events` (POLLIN, POLLOUT), is at its end or has an error. Looks
 * once even if the deadline has passed. 0; -ETIMEDOUT; -errno.
 */
int fd_wait(int fd, short events, struct deadline deadline);

/*
 * Sends a line to a server at the other end of a unix socket, which has room for it, and reads
 * until that closes, `limit` bytes at most. Caller frees *answer. 0; -ECONNRESET: it said nothing;
 * -ETIMEDOUT; -EFBIG; -errno.
 */
int fd_request(int fd, const char *line, size_t limit, struct deadline deadline, char **answer);

/* Makes a stream socket that does not block, and fills `address` for connect() or bind(). Returns
 * the descriptor, which the caller closes; -ENAMETOOLONG; -errno. */
struct sockaddr_un;
int fd_unix(const char *path, struct sockaddr_un *address);
/* Connects to the unix socket `path`. Returns the descriptor, which does not block and which the
 * caller closes; -errno. */
int fd_unix_connect(const char *path);
/* Begins to connect: the descriptor can be written once that has ended, and SO_ERROR says how. The
 * same by TCP. -EHOSTUNREACH: a host that cannot be looked up; -EINVAL: no address, without
 * `lookup`; -errno. */
int fd_tcp_connect(const char *host, int port, bool lookup);

#endif

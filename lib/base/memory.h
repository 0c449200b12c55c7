// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Allocation, and the release of memory when a variable goes out of scope.
 */
#ifndef RHA_LIB_BASE_MEMORY_H
#define RHA_LIB_BASE_MEMORY_H

#include "lib/base/macros.h"
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

static inline void cleanup_freep(void *p)
{
    free(*(void **)p);
}

/* Frees a variable's memory when it goes out of scope. */
#define cleanup_free __attribute__((cleanup(cleanup_freep)))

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
char *xstrdup(const char *text);                             /* Returns NULL if `text` is NULL. */
char *xstrndup(const char *text, size_t length);             /* Copies at most `length` bytes. */
void *xreallocarray(void *array, size_t count, size_t size); /* Neither factor may be 0. */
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

#endif

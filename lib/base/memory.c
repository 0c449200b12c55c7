// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Allocation that aborts if memory runs out.
 */
#include "lib/base/memory.h"

#include <string.h>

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

char *xstrndup(const char *text, size_t length)
{
    char *copy = strndup(text, length);

    if (!copy)
        abort();
    return copy;
}

void *xreallocarray(void *array, size_t count, size_t size)
{
    void *resized = reallocarray(array, count, size);

    if (!resized)
        abort();
    return resized;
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

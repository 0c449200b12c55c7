// SPDX-License-Identifier: GPL-2.0-or-later
/* Implements the load generator's growing buffers. */
#include "load.h"

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void buffer_reserve(struct buffer *buffer, size_t size)
{
    if (buffer->data && buffer->capacity - buffer->size >= size)
        return;

    size_t capacity = 2 * (buffer->size + size) + 1;
    unsigned char *data = realloc(buffer->data, capacity);

    if (!data)
        err(EXIT_FAILURE, "cannot allocate %zu bytes", capacity);
    buffer->data = data;
    buffer->capacity = capacity;
}

void buffer_add(struct buffer *buffer, const void *data, size_t size)
{
    if (size == 0)
        return;
    buffer_reserve(buffer, size);
    memcpy(buffer->data + buffer->size, data, size);
    buffer->size += size;
}

void buffer_format(struct buffer *buffer, const char *format, ...)
{
    char text[64];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    buffer_add(buffer, text, strlen(text));
}

void buffer_drop(struct buffer *buffer, size_t size)
{
    if (size == 0)
        return;
    buffer->size -= size;
    memmove(buffer->data, buffer->data + size, buffer->size);
}

bool buffer_equals(const struct buffer *buffer, struct bytes bytes)
{
    return bytes.size == buffer->size && memcmp(bytes.data, buffer->data, bytes.size) == 0;
}

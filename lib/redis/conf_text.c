// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A word consists of parts, each of which ends at a blank or a closing quote. hiredis's
 * sdssplitargs(), which is that of Redis, decodes the parts. Only Valkey 9 allows more than one.
 */
#include "lib/redis/conf_text.h"

#include "lib/base/file.h"
#include "lib/base/memory.h"
#include <ctype.h>
#include <errno.h>
#include <hiredis/sds.h>
#include <string.h>

/* Removes the lines of NUL bytes in place. Returns the number of a line with another one, or 0. */
static int drop_nul_lines(char *text, size_t size)
{
    size_t kept = 0;
    int number = 1;

    for (size_t i = 0; i < size; i++) {
        bool begins_line = !kept || text[kept - 1] == '\n';

        if (text[i]) {
            number += text[i] == '\n';
            text[kept++] = text[i];
            continue;
        }
        while (i < size && !text[i])
            i++;
        if (!begins_line || (i < size && text[i] != '\n'))
            return number;
    }
    explicit_bzero(text + kept, size - kept);
    return 0;
}

int redis_conf_read_text(const char *path, size_t limit, char **text, int *line_number)
{
    cleanup_free char *bytes = nullptr;
    size_t size = 0;
    int rc = file_read_bytes(path, limit, &bytes, &size), number;

    if (rc)
        return rc;
    number = drop_nul_lines(bytes, size);
    if (!number) {
        *text = steal_pointer(&bytes);
        return 0;
    }
    explicit_bzero(bytes, size);
    if (line_number)
        *line_number = number;
    return -EILSEQ;
}

static size_t part_length(const char *text)
{
    size_t length = strcspn(text, " \t\r\n\"'");
    char quote = text[length];

    if (quote != '"' && quote != '\'')
        return length;
    for (length++; text[length] && text[length] != quote; length++) {
        bool can_be_escaped = quote == '"' ? text[length + 1] != '\0' : text[length + 1] == quote;

        if (text[length] == '\\' && can_be_escaped)
            length++;
    }
    return text[length] ? length + 1 : length;
}

/* Decodes a part to `out`, and returns the end of the result. Returns NULL for an open quote. */
static char *decode_part(const char *text, size_t length, char *out)
{
    cleanup_secret char *part = xstrndup(text, length);
    int count = 0;
    sds *tokens = sdssplitargs(part, &count);

    if (!tokens)
        return nullptr;
    for (int i = 0; i < count; i++) {
        out = mempcpy(out, tokens[i], sdslen(tokens[i]));
        explicit_bzero(tokens[i], sdslen(tokens[i]));
    }
    sdsfreesplitres(tokens, count);
    return out;
}

enum redis_quoting redis_conf_split_line(const char *line, struct strlist *words)
{
    static const char blanks[] = " \t\n\v\f\r";
    size_t size = strlen(line) + 1;
    cleanup_free char *word = xcalloc(size, 1);
    enum redis_quoting quoting = REDIS_QUOTING_COMMON;
    char *end = word;

    for (line += strspn(line, blanks); *line; line += strspn(line, blanks)) {
        size_t length = part_length(line);

        end = decode_part(line, length, end);
        line += length;
        if (!end) {
            quoting = REDIS_QUOTING_UNBALANCED;
            break;
        }
        if (*line && !isspace((unsigned char)*line)) {
            quoting = REDIS_QUOTING_JOINED;
        } else {
            *end = '\0';
            strlist_add(words, xstrdup(word));
            end = word;
        }
    }
    explicit_bzero(word, size);
    return quoting;
}

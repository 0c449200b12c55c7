// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A manifest has one line per file: `file NAME seq NUMBER type b|i|h`, and further such pairs. The
 * types are base, incremental, and history (about to be deleted). A name is quoted as in
 * redis.conf. An incremental file has commands as RESP arrays, and annotations, which are lines
 * that begin with
 * `#`.
 */
#include "lib/redis/aof.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include <ctype.h>
#include <hiredis/sds.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

/* With `aof-disable-auto-gc`, each rewrite adds two lines for good. */
constexpr int MANIFEST_MAX = 16 * 1024 * 1024;

/* Returns the value that follows `key` among the tokens of a line, or "". */
static const char *find_value(const sds *tokens, int count, const char *key)
{
    for (int i = 0; i + 1 < count; i += 2)
        if (strcasecmp(tokens[i], key) == 0)
            return tokens[i + 1];
    return "";
}

/* Adds the file of one line, unless the server does not load it. */
static void add_file(struct aof_manifest *manifest, const char *directory, const char *line)
{
    int count = 0;
    sds *tokens = sdssplitargs(line, &count);
    const char *name = find_value(tokens, count, "file");
    uint64_t number = strtoull(find_value(tokens, count, "seq"), nullptr, 10);
    char type = *find_value(tokens, count, "type");
    bool is_loaded = type == 'b' || type == 'i';

    if (is_loaded && number && *name && !strchr(name, '/')) {
        if (type == 'b')
            manifest->base = number;
        manifest->last = number;
        strlist_add(&manifest->paths, xasprintf("%s/%s", directory, name));
    }
    sdsfreesplitres(tokens, count);
}

struct aof_manifest aof_manifest_read(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct aof_manifest manifest = {};
    cleanup_free char *text = nullptr, *directory = nullptr;
    char *line, *rest;

    if (!slash || file_read(path, MANIFEST_MAX, &text) < 0)
        return manifest;
    directory = xasprintf("%.*s", (int)(slash - path), path);
    rest = text;
    while ((line = strsep(&rest, "\n")))
        if (*line != '#')
            add_file(&manifest, directory, line);
    return manifest;
}

void aof_manifest_clear(struct aof_manifest *manifest)
{
    strlist_clear(&manifest->paths);
}

/* ---- Commands. The functions that skip something return false if it is not there. ---- */

struct scanner {
    const char *at, *end;
};

static bool skip_text(struct scanner *scanner, const char *text)
{
    size_t length = strlen(text);

    if ((size_t)(scanner->end - scanner->at) < length ||
        strncasecmp(scanner->at, text, length) != 0)
        return false;
    scanner->at += length;
    return true;
}

/* Skips a line such as "$5". Its number cannot exceed that of the remaining bytes. */
static bool skip_count(struct scanner *scanner, const char *prefix, uint64_t *count)
{
    if (!skip_text(scanner, prefix))
        return false;
    for (*count = 0; scanner->at < scanner->end && isdigit((unsigned char)*scanner->at);
         scanner->at++) {
        *count = *count * 10 + (uint64_t)(*scanner->at - '0');
        if (*count > (uint64_t)(scanner->end - scanner->at))
            return false;
    }
    return skip_text(scanner, "\r\n") && *count <= (uint64_t)(scanner->end - scanner->at);
}

static bool skip_command(struct scanner *scanner, struct aof_entry *entry)
{
    uint64_t arguments, length;

    if (!skip_count(scanner, "*", &arguments) || !arguments)
        return false;
    while (arguments--) {
        if (!skip_count(scanner, "$", &length))
            return false;
        if (!entry->name)
            *entry = (struct aof_entry){.name = scanner->at, .name_length = length};
        scanner->at += length;
        if (!skip_text(scanner, "\r\n"))
            return false;
    }
    return true;
}

static bool skip_annotation(struct scanner *scanner, struct aof_entry *entry)
{
    const char *time = skip_text(scanner, "TS:") ? scanner->at : nullptr;

    while (scanner->at < scanner->end && isprint((unsigned char)*scanner->at))
        scanner->at++;
    if (!skip_text(scanner, "\r\n"))
        return false;
    entry->time_s = MAX(parse_leading(time, UINT32_MAX), 0);
    return true;
}

size_t aof_read_entry(const char *bytes, size_t length, struct aof_entry *entry)
{
    struct scanner scanner = {.at = bytes, .end = bytes + length};
    bool is_complete;

    *entry = (struct aof_entry){};
    is_complete =
        skip_text(&scanner, "#") ? skip_annotation(&scanner, entry) : skip_command(&scanner, entry);
    return is_complete ? (size_t)(scanner.at - bytes) : 0;
}

bool aof_entry_is(const struct aof_entry *entry, const char *command)
{
    return entry->name_length == strlen(command) &&
           strncasecmp(entry->name, command, entry->name_length) == 0;
}

size_t aof_complete_length(const char *bytes, size_t length)
{
    bool is_in_transaction = false;
    size_t complete = 0, offset = 0;
    struct aof_entry entry;

    for (size_t size; (size = aof_read_entry(bytes + offset, length - offset, &entry));) {
        offset += size;
        if (aof_entry_is(&entry, "MULTI") || aof_entry_is(&entry, "EXEC"))
            is_in_transaction = aof_entry_is(&entry, "MULTI");
        if (!is_in_transaction)
            complete = offset;
    }
    return complete;
}

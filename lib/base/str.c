// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Comparison, editing and parsing of NUL-terminated strings.
 */
#include "lib/base/str.h"

#include <ctype.h>
#include <errno.h>
#include <regex.h>
#include <string.h>
#include <sys/random.h>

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

int64_t parse_leading(const char *text, int64_t max)
{
    long long number;

    if (!text || !isdigit((unsigned char)*text))
        return -1;
    errno = 0;
    number = strtoll(text, nullptr, 10);
    return errno == ERANGE || number > max ? -1 : number;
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

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Redis accepts any bytes as a password, so no server would object to a misread one. This reader
 * therefore never guesses: in `password "x"`, an auth file means the quotes, and most people do
 * not.
 */
#include "lib/redis/password_input.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/base/strlist.h"
#include <errno.h>
#include <iconv.h>
#include <poll.h>
#include <regex.h>
#include <string.h>
#include <wchar.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define BLANKS          " \t"
#define QUOTES          L"\"'`\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb"
#define FORMS           "only the password, `password PASSWORD` or `" QUOTED_FORM "`"
#define IF_MEANT        ". If that is part of the password, write " QUOTED_FORM
#define IF_MEANT_BYTES  IF_MEANT " with \\xHH for each such byte"

/*
 * The functions that return a constant string return NULL on success, and otherwise a predicate for
 * the subject "line N".
 */

/* ---- Lines that may not say what they seem to ---- */

/* These are the control characters, and the spaces and format characters of Unicode. */
static bool is_invisible(wchar_t character)
{
    static const wchar_t ranges[][2] = {
        {0x0001, 0x0008}, {0x000a, 0x001f}, {0x007f, 0x00a0}, {0x00ad, 0x00ad}, {0x061c, 0x061c},
        {0x1680, 0x1680}, {0x180e, 0x180e}, {0x2000, 0x200f}, {0x2028, 0x202f}, {0x205f, 0x206f},
        {0x3000, 0x3000}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb},
    };

    for (size_t i = 0; i < ARRAY_SIZE(ranges); i++) {
        if (character >= ranges[i][0] && character <= ranges[i][1])
            return true;
    }
    return false;
}

/* `characters` must be zeroed, and have room for as many as `text` has bytes. */
static bool decode(const char *text, wchar_t *characters)
{
    size_t input_left = strlen(text), output_left = input_left * sizeof(*characters);
    char *input = (char *)text, *output = (char *)characters;
    iconv_t decoder = iconv_open("WCHAR_T", "UTF-8");
    size_t result;

    if (decoder == (iconv_t)-1) /* The conversion is built in, so memory has run out. */
        abort();
    result = iconv(decoder, &input, &input_left, &output, &output_left);
    iconv_close(decoder);
    return result != (size_t)-1;
}

static const char *check_characters(const wchar_t *value, bool is_literal)
{
    size_t length = wcslen(value);

    if (wcschr(value, L'\r'))
        return "has a carriage return inside it; expected lines that end with LF or CRLF";
    for (size_t i = 0; i < length; i++) {
        if (is_invisible(value[i]))
            return "has a no-break space, a control character or another invisible "
                   "character" IF_MEANT_BYTES;
    }
    if (!is_literal)
        return nullptr;
    if (wcschr(value, L'\t'))
        return "has a tab in or around its value" IF_MEANT;
    if (value[0] == L' ' || value[length - 1] == L' ')
        return "begins or ends with a space" IF_MEANT;
    if (length > 1 && wcschr(QUOTES, value[0]) && wcschr(QUOTES, value[length - 1]))
        return "has quotes around its value. Remove them, or write " QUOTED_FORM
               " with \\\" for a quote that is part of the password";
    return nullptr;
}

/* `value` must not be empty. It is literal unless it has the syntax of redis.conf. */
static const char *check_value(const char *value, bool is_literal)
{
    size_t count = strlen(value) + 1;
    cleanup_free wchar_t *characters = xcalloc(count, sizeof(*characters));
    const char *problem = "is not UTF-8. Save the text as UTF-8, or write " QUOTED_FORM
                          " with \\xHH for each other byte";

    if (decode(value, characters))
        problem = check_characters(characters, is_literal);
    explicit_bzero(characters, count * sizeof(*characters));
    return problem;
}

static bool matches(const char *line, const char *pattern)
{
    regex_t compiled;
    bool is_match;

    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_ICASE | REG_NOSUB))
        abort();
    is_match = regexec(&compiled, line, 0, nullptr, 0) == 0;
    regfree(&compiled);
    return is_match;
}

/* Shells, YAML, JSON and INI files each have their own quoting, which we do not interpret. */
static bool is_assignment(const char *line)
{
    return matches(line, "^[[:punct:][:blank:]]*((export|set) +|env:)?[[:alnum:]_.-]*"
                         "(pass|password|passwd|pwd|auth|secret)[\"']?[[:blank:]]*"
                         "(:|=([^=]|$))");
}

/* Returns true if a line without one of our keys seems to be more than a password. */
static bool resembles_setting(const char *line)
{
    return is_assignment(line) ||
           matches(line, "^[[:punct:][:blank:]]*(config set )?"
                         "([[:alnum:]_-]*password|requirepass|masterauth|primaryauth|auth-pass)"
                         "[[:blank:]\"']") ||
           matches(line, "^user [^ ]+ (.* )?[>#]") || matches(line, "(redis|valkey)s?://");
}

/* ---- The three forms ---- */

#define FOREIGN_SETTING "looks like a setting in another syntax; expected " FORMS

static const char *assign(char **field, const char *value)
{
    if (*field && !str_eq(*field, value))
        return "contradicts an earlier line; expected one value for each key";
    str_replace(field, value);
    return nullptr;
}

static const char *parse_bare(const char *line, struct credentials *out)
{
    const char *problem = check_value(line, true);

    if (problem)
        return problem;
    if (resembles_setting(line))
        return FOREIGN_SETTING;
    if (str_starts(line, "# "))
        return "looks like a comment, and no other line has a password" IF_MEANT;
    return assign(&out->password, line);
}

static const char *parse_literal(const char *line, const char *value, char **field)
{
    const char *problem = check_value(value, true);

    if (problem)
        return problem;
    if (is_assignment(line))
        return FOREIGN_SETTING;
    if (strstr(value, " # "))
        return "seems to end with a comment" IF_MEANT;
    return assign(field, value);
}

static const char *parse_quoted(const char *value, char **field)
{
    cleanup_secret char *unquoted = nullptr;
    const char *problem = check_value(value, false);

    if (!problem)
        problem = credentials_unquote(value, &unquoted);
    return problem ? problem : assign(field, unquoted);
}

/* `line` is not blank. `is_alone` says that all others are. */
static const char *parse_line(const char *line, bool is_alone, struct credentials *out)
{
    const char *start = line + strspn(line, BLANKS), *key_end = start + strcspn(start, BLANKS);
    const char *value = key_end + strspn(key_end, BLANKS);
    cleanup_secret char *key = xasprintf("%.*s", (int)(key_end - start), start);
    bool is_quoted;
    char **field = credentials_find(out, key, &is_quoted);

    if (field && *value)
        return is_quoted ? parse_quoted(value, field) : parse_literal(line, value, field);
    if (field && (*key_end || !is_alone))
        return "has a key, but no value";
    if (is_alone)
        return parse_bare(line, out);
    if (*start == '#')
        return nullptr;
    if (resembles_setting(line))
        return FOREIGN_SETTING;
    return "is one of several, and has no known key; expected " FORMS;
}

static bool is_blank(const char *line)
{
    return !line[strspn(line, BLANKS)];
}

/* Appends the lines without their ends. Returns the number of those that are not blank. */
static size_t split_lines(const char *text, struct strlist *lines)
{
    size_t filled = 0;

    for (const char *line = text, *end; *line; line = *end ? end + 1 : end) {
        size_t length;

        end = strchrnul(line, '\n');
        length = (size_t)(end - line);
        while (length && line[length - 1] == '\r')
            length--;
        strlist_add(lines, xasprintf("%.*s", (int)length, line));
        filled += !is_blank(lines->item[lines->count - 1]);
    }
    return filled;
}

/* Returns NULL, or a problem that the caller frees. */
static char *parse_text(const char *text, struct credentials *out)
{
    cleanup_secrets struct strlist lines = {};
    size_t filled = split_lines(text, &lines);

    for (size_t i = 0; i < lines.count; i++) {
        const char *line = lines.item[i];
        const char *problem = is_blank(line) ? nullptr : parse_line(line, filled == 1, out);

        if (problem)
            return xasprintf("line %zu %s", i + 1, problem);
    }
    return out->password ? nullptr : xstrdup("there is no password; expected " FORMS);
}

bool password_input_parse(const char *text, size_t length, struct credentials *out, char **problem)
{
    size_t skipped = str_starts(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;

    memset(out, 0, sizeof(*out));
    if (strlen(text) != length)
        *problem = xstrdup("the text has the control character NUL, as UTF-16 does. Save it as "
                           "UTF-8");
    else
        *problem = parse_text(text + skipped, out);
    if (*problem)
        credentials_clear(out);
    return !*problem;
}

/* ---- Reading ---- */

/* Returns the number of bytes, which is `size` if there may be more, or a negative errno value. */
static ssize_t read_to_end(int fd, struct deadline deadline, char *buffer, size_t size)
{
    size_t length = 0;

    while (length < size) {
        int rc = fd_wait(fd, POLLIN, deadline);
        ssize_t count;

        if (rc)
            return rc;
        count = read(fd, buffer + length, size - length);
        if (!count)
            break;
        if (count > 0)
            length += (size_t)count;
        else if (errno != EINTR && errno != EAGAIN)
            return -errno;
    }
    return (ssize_t)length;
}

bool password_input_read(int fd, struct deadline deadline, struct credentials *out, char **problem)
{
    const size_t size = CREDENTIALS_TEXT_MAX + 1;
    int seconds = (int)((deadline_left_ms(deadline) + 500) / 1000);
    cleanup_free char *text = xcalloc(size, 1);
    ssize_t length = read_to_end(fd, deadline, text, size);

    memset(out, 0, sizeof(*out));
    if (length == -ETIMEDOUT)
        *problem = xasprintf("the input has not ended within %d s", seconds);
    else if (length < 0)
        *problem = xasprintf("the input cannot be read: %s", strerror((int)-length));
    else if (length > CREDENTIALS_TEXT_MAX)
        *problem = xasprintf("the input is larger than %d KiB", CREDENTIALS_TEXT_MAX / 1024);
    else
        (void)password_input_parse(text, (size_t)length, out, problem);
    explicit_bzero(text, size);
    return !*problem;
}

bool password_input_read_protected(const char *path, struct credentials *out, char **problem)
{
    cleanup_close int fd = credentials_open(path, problem);
    cleanup_free char *reason = nullptr;

    memset(out, 0, sizeof(*out));
    if (fd < 0)
        return false;
    if (password_input_read(fd, deadline_in(0), out, &reason)) /* A regular file is always ready. */
        return true;
    *problem = xasprintf("auth_file: %s: %s", path, reason);
    return false;
}

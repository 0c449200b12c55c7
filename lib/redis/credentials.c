// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The auth_file is opened once and checked through its descriptor, so that it cannot be swapped
 * between the check and the read. Values are wiped before their memory is freed.
 */
#include "lib/redis/credentials.h"

#include "lib/base/file.h"
#include "lib/base/privileges.h"
#include "lib/base/str.h"
#include "lib/base/untrusted.h"
#include "lib/redis/conf.h"
#include <errno.h>
#include <hiredis/sds.h>
#include <string.h>
#include <sys/stat.h>

#define QUOTED_PASSWORD             "requirepass"
#define QUOTED_REPLICATION_PASSWORD "masterauth"

static const struct {
    const char *key;
    size_t offset;
    bool is_quoted;
} keys[] = {
    {"username", offsetof(struct credentials, username), false},
    {"password", offsetof(struct credentials, password), false},
    {"replication_username", offsetof(struct credentials, replication_username), false},
    {"replication_password", offsetof(struct credentials, replication_password), false},
    {"sentinel_username", offsetof(struct credentials, sentinel_username), false},
    {"sentinel_password", offsetof(struct credentials, sentinel_password), false},
    {"monitor_password", offsetof(struct credentials, monitor_password), false},
    {QUOTED_PASSWORD, offsetof(struct credentials, password), true},
    {QUOTED_REPLICATION_PASSWORD, offsetof(struct credentials, replication_password), true},
};

static char **credentials_field(struct credentials *credentials, size_t index)
{
    return (char **)((char *)credentials + keys[index].offset);
}

void credentials_clear(struct credentials *credentials)
{
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
        secret_free(steal_pointer(credentials_field(credentials, i)));
}

char **credentials_find(struct credentials *credentials, const char *key, bool *is_quoted)
{
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (str_eq(keys[i].key, key)) {
            *is_quoted = keys[i].is_quoted;
            return credentials_field(credentials, i);
        }
    }
    *is_quoted = false;
    return nullptr;
}

const char *credentials_unquote(const char *text, char **value)
{
    const char *problem = nullptr;
    int count = 0;
    sds *words = sdssplitargs(text, &count);

    if (!words)
        problem = "has unbalanced quotes; expected " QUOTED_FORM;
    else if (count != 1)
        problem = "has several words after its key; expected " QUOTED_FORM;
    else if (!*words[0] || strlen(words[0]) != sdslen(words[0]))
        problem = "has a password that is empty or contains NUL";
    else
        str_replace(value, words[0]);
    for (int i = 0; words && i < count; i++)
        explicit_bzero(words[i], sdslen(words[i]));
    sdsfreesplitres(words, count);
    return problem;
}

static int check_owner(int fd, const char *path, char **problem)
{
    const char *remedy;
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (st.st_uid == 0 && !(st.st_mode & 077))
        return 0;

    /* In another user's directory, the path may be a link by the time root runs the commands. */
    remedy =
        path_is_root_controlled(path) ? "use chown and chmod" : "write a new file in /etc/redis-ha";
    *problem = xasprintf("auth_file: %s has uid %u and mode %04o; expected root and 0600 (%s)",
                         path, (unsigned)st.st_uid, (unsigned)(st.st_mode & 07777), remedy);
    return -EPERM;
}

/* Parses one line. Returns 0, or -EINVAL if the key is unknown or has no valid value. */
static int parse_line(const char *line, struct credentials *out)
{
    const char *start = line + strspn(line, " \t"), *key_end = start + strcspn(start, " \t\r\n");
    const char *rest = key_end + strspn(key_end, " \t");
    cleanup_secret char *key = xasprintf("%.*s", (int)(key_end - start), start);
    cleanup_secret char *value = xasprintf("%.*s", (int)strcspn(rest, "\r\n"), rest);
    bool is_quoted;
    char **field = credentials_find(out, key, &is_quoted);

    if (!*key || *key == '#')
        return 0;
    if (!field || !*value)
        return -EINVAL;
    secret_free(steal_pointer(field));
    if (is_quoted)
        return credentials_unquote(value, field) ? -EINVAL : 0;
    *field = steal_pointer(&value);
    return 0;
}

static int parse_lines(const char *text, const char *path, struct credentials *out, char **problem)
{
    for (int number = 1; *text; number++) {
        if (parse_line(text, out)) {
            *problem =
                xasprintf("auth_file: %s line %d is not valid; expected a key such as username "
                          "or password, and a value",
                          path, number);
            return -EINVAL;
        }
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    return 0;
}

static int report_unreadable(const char *path, int rc, char **problem)
{
    *problem = xasprintf("auth_file: cannot read %s: %s", path, strerror(-rc));
    return rc;
}

int credentials_open(const char *path, char **problem)
{
    /*
     * Otherwise the Redis user could plant a link that gives its server another resource's
     * password.
     */
    int fd = untrusted_open_file(path), rc = fd;

    *problem = nullptr;
    if (fd == -EINVAL)
        *problem = xasprintf(
            "auth_file: %s is not a regular file; expected a file owned by root with mode 0600",
            path);
    if (fd >= 0)
        rc = check_owner(fd, path, problem);
    if (rc >= 0)
        return fd;
    cleanup_closep(&fd);
    return *problem ? rc : report_unreadable(path, rc, problem);
}

int credentials_read(const char *path, struct credentials *out, char **problem)
{
    cleanup_close int fd = credentials_open(path, problem);
    cleanup_free char *fd_path = xasprintf("/proc/self/fd/%d", fd);
    cleanup_secret char *text = nullptr;
    int rc;

    memset(out, 0, sizeof(*out));
    if (fd < 0)
        return fd;
    rc = file_read(fd_path, CREDENTIALS_TEXT_MAX, &text);
    if (rc == -EFBIG) {
        *problem =
            xasprintf("auth_file: %s is larger than %d KiB", path, CREDENTIALS_TEXT_MAX / 1024);
        return rc;
    }
    if (rc)
        return report_unreadable(path, rc, problem);
    rc = parse_lines(text, path, out, problem);
    if (rc)
        credentials_clear(out);
    return rc;
}

bool credentials_is_literal(const char *value)
{
    return !strspn(value, " \t") && !strpbrk(value, "\r\n");
}

static char *format_line(const char *key, const char *quoted_key, const char *value)
{
    cleanup_secret char *quoted = redis_conf_quote(value);

    if (credentials_is_literal(value))
        return xasprintf("%s %s", key, value);
    return xasprintf("%s %s", quoted_key, quoted);
}

char *credentials_password_line(const char *password)
{
    return format_line("password", QUOTED_PASSWORD, password);
}

char *credentials_with_password(const char *text, const char *password)
{
    cleanup_secrets struct strlist lines = {};

    for (const char *line = text, *end; line; line = *end ? end + 1 : nullptr) {
        struct credentials parsed = {};

        end = strchrnul(line, '\n');
        (void)parse_line(line, &parsed);
        if (parsed.password)
            strlist_add(&lines, credentials_password_line(password));
        else if (parsed.replication_password)
            strlist_add(&lines,
                        format_line("replication_password", QUOTED_REPLICATION_PASSWORD, password));
        else
            strlist_add(&lines, xasprintf("%.*s", (int)(end - line), line));
        credentials_clear(&parsed);
    }
    return strlist_join((const char *const *)lines.item, "\n", "\n");
}

char *credentials_with_monitor_password(const char *text, const char *password)
{
    cleanup_secrets struct strlist lines = {};

    for (const char *line = text, *end; *line; line = *end ? end + 1 : end) {
        struct credentials parsed = {};

        end = strchrnul(line, '\n');
        (void)parse_line(line, &parsed);
        if (!parsed.monitor_password)
            strlist_add(&lines, xasprintf("%.*s\n", (int)(end - line), line));
        credentials_clear(&parsed);
    }
    strlist_add(&lines, xasprintf("monitor_password %s\n", password));
    return strlist_join((const char *const *)lines.item, "", "");
}

static void set_if_absent(char **field, const char *value)
{
    if (!*field)
        *field = xstrdup(value);
}

void credentials_complete(struct credentials *credentials, const struct redis_conf *conf)
{
    if (!credentials->username)
        set_if_absent(&credentials->password, redis_conf_default_password(conf));
    if (!credentials->replication_username && !credentials->replication_password) {
        set_if_absent(&credentials->replication_username, redis_conf_value(conf, "masteruser"));
        set_if_absent(&credentials->replication_password, redis_conf_value(conf, "masterauth"));
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The auth_file is opened once and checked through its descriptor, so that it cannot be swapped
 * between the check and the read. Values are wiped before their memory is freed.
 */
#include "lib/redis/credentials.h"

#include "lib/base/privileges.h"
#include "lib/base/untrusted.h"
#include "lib/base/util.h"
#include "lib/redis/conf.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define TEXT_MAX 65536

static const struct {
    const char *key;
    size_t offset;
} keys[] = {
    {"username", offsetof(struct credentials, username)},
    {"password", offsetof(struct credentials, password)},
    {"replication_username", offsetof(struct credentials, replication_username)},
    {"replication_password", offsetof(struct credentials, replication_password)},
    {"sentinel_username", offsetof(struct credentials, sentinel_username)},
    {"sentinel_password", offsetof(struct credentials, sentinel_password)},
    {"monitor_password", offsetof(struct credentials, monitor_password)},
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

char **credentials_find(struct credentials *credentials, const char *key)
{
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (str_eq(keys[i].key, key))
            return credentials_field(credentials, i);
    }
    return NULL;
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

/* Parses one line. Returns 0, or -EINVAL if the key is unknown or has no value. */
static int parse_line(const char *line, struct credentials *out)
{
    const char *start = line + strspn(line, " \t"), *key_end = start + strcspn(start, " \t\r\n");
    const char *value = key_end + strspn(key_end, " \t");
    size_t value_length = strcspn(value, "\r\n");
    cleanup_secret char *key = xasprintf("%.*s", (int)(key_end - start), start);
    char **field = credentials_find(out, key);

    if (!*key || *key == '#')
        return 0;
    if (!field || !value_length)
        return -EINVAL;
    secret_free(*field);
    *field = xasprintf("%.*s", (int)value_length, value);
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

    *problem = NULL;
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
    cleanup_secret char *text = NULL;
    int rc;

    memset(out, 0, sizeof(*out));
    if (fd < 0)
        return fd;
    rc = file_read(fd_path, TEXT_MAX, &text);
    if (rc)
        return report_unreadable(path, rc, problem);
    rc = parse_lines(text, path, out, problem);
    if (rc)
        credentials_clear(out);
    return rc;
}

char *credentials_with_password(const char *text, const char *password)
{
    cleanup_secrets struct strlist lines = {0};

    for (const char *line = text, *end; line; line = *end ? end + 1 : NULL) {
        struct credentials parsed = {0};

        end = strchrnul(line, '\n');
        (void)parse_line(line, &parsed);
        if (parsed.password)
            strlist_add(&lines, xasprintf("password %s", password));
        else if (parsed.replication_password)
            strlist_add(&lines, xasprintf("replication_password %s", password));
        else
            strlist_add(&lines, xasprintf("%.*s", (int)(end - line), line));
        credentials_clear(&parsed);
    }
    return strlist_join((const char *const *)lines.item, "\n", "\n");
}

char *credentials_with_monitor_password(const char *text, const char *password)
{
    cleanup_secrets struct strlist lines = {0};

    for (const char *line = text, *end; *line; line = *end ? end + 1 : end) {
        struct credentials parsed = {0};

        end = strchrnul(line, '\n');
        (void)parse_line(line, &parsed);
        if (!parsed.monitor_password)
            strlist_add(&lines, xasprintf("%.*s\n", (int)(end - line), line));
        credentials_clear(&parsed);
    }
    strlist_add(&lines, xasprintf("monitor_password %s\n", password));
    return strlist_join((const char *const *)lines.item, "", "");
}

bool credentials_can_store(const char *value)
{
    return *value && !strspn(value, " \t") && !strpbrk(value, "\r\n");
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

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the parser for redis.conf and its aclfile. Every input must be either accepted or rejected
 * with a message, and every lookup must work on the result.
 */
#include "fuzz.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/redis/conf.h"
#include <string.h>
#include <sys/mman.h>

/* Inputs that refer to files on this machine are skipped, since they do not test the parser. */
static int names_a_file(const char *text)
{
    return strcasestr(text, "include") || strcasestr(text, "aclfile");
}

static void query_settings(const struct redis_conf *conf)
{
    static const char *const keys[] = {"port", "bind", "user", "slaveof", "requirepass", ""};
    char *text = redis_conf_bind_text(conf);

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *first = redis_conf_argument(conf, keys[i], 0);

        if (redis_conf_value(conf, keys[i]) != (str_is_empty(first) ? nullptr : first))
            abort();
    }
    redis_conf_default_password(conf);
    redis_conf_is_passwordless(conf);
    if (!strpbrk(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        redis_conf_bind(conf, "127.0.0.1"); /* A numeric address needs no DNS lookup. */
    free(text);
}

static void read_file(const char *kind, const char *path)
{
    cleanup_free char *problem = nullptr;
    struct redis_conf *conf;
    int rc = redis_conf_read(path, nullptr, &conf, &problem);

    if ((rc == 0) != (conf != nullptr) || (rc == 0) != (problem == nullptr))
        abort();
    if (accepted(kind, conf))
        query_settings(conf);
    redis_conf_free(&conf);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_close int fd = memfd_create("any", 0), names_it = memfd_create("redis.conf", 0);
    cleanup_free char *path = xasprintf("/proc/self/fd/%d", fd), *text = xcalloc(1, size + 1);
    cleanup_free char *conf = xasprintf("/proc/self/fd/%d", names_it);

    memcpy(text, data, size);
    if (write(fd, data, size) != (ssize_t)size || dprintf(names_it, "aclfile %s\n", path) < 0)
        return 0;
    if (!names_a_file(text))
        read_file("conf", path);
    read_file("aclfile", conf);
    return 0;
}

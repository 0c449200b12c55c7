// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the sentinel.conf that the parameter `config` names. In the generated file, the agent's
 * lines must be complete and come last, and no saved Sentinel state may precede them.
 */
#include "fuzz.h"

#include "agents/sentinel/server/file.c"
#include "lib/redis/conf_text.h"
#include <sys/mman.h>

static const char marker[] = "# Written by ocf:redis-ha:sentinel";

static void check_line(const char *line)
{
    cleanup_strlist struct strlist words = {};

    (void)redis_conf_split_line(line, &words);
    if (words.count < 2 || strcasecmp(words.item[0], "sentinel") != 0)
        return;
    if (strcasecmp(words.item[1], "myid") == 0 || strcasecmp(words.item[1], "known-sentinel") == 0)
        abort();
}

static void check_file(const struct sentinel_server *server, const struct sentinel_redis *redis,
                       const struct redis_conf *config)
{
    cleanup_free char *text = nullptr;
    char *rest, *line;
    size_t length;
    FILE *out = open_memstream(&text, &length);

    if (redis_conf_walk(server->params->config, nullptr, copy_line,
                        &(struct copy){server, redis, out}))
        abort();
    write_managed_settings(server, redis, config, out);
    fclose(out);
    rest = text;
    while ((line = strsep(&rest, "\n")) && !str_starts(line, marker))
        check_line(line);
    if (!rest || !strstr(rest, "\nsentinel myid a\n") ||
        !strstr(rest, "\nsentinel rename-command mymaster SUBSCRIBE PSUBSCRIBE\n"))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct ocf_context context = {.instance = "fuzz", .in_cluster = true};
    static char nowhere[] = "/nowhere", redis_id[] = "fuzz-redis";
    cleanup_close int fd = memfd_create("sentinel.conf", 0);
    cleanup_free char *path = xasprintf("/proc/self/fd/%d", fd), *problem = nullptr;
    const struct sentinel_params params = {
        .master_name = "mymaster", .port = 26379, .config = path};
    const struct sentinel_server server = {.context = &context,
                                           .params = &params,
                                           .redis = redis_id,
                                           .directory = nowhere,
                                           .socket_path = nowhere,
                                           .self = {.id = "a", .secret = "b", .address = "::1"}};
    const struct sentinel_redis redis = {.uses_tls = size % 2};
    cleanup_redis_conf struct redis_conf *config = nullptr;

    if (memchr(data, '\0', size) || write(fd, data, size) != (ssize_t)size)
        return 0;
    if (accepted("conf", redis_conf_read(path, nullptr, &config, &problem) == 0))
        check_file(&server, &redis, config);
    return 0;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server is identified without running it, because the user to run it as depends on the result.
 */
#include "lib/ha/resource/product.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/process/run.h"
#include <fcntl.h>
#include <pwd.h>
#include <string.h>

/* Every release of Valkey looks up this entry point in a module, and no release of Redis does. */
#define VALKEY_MARK "ValkeyModule_OnLoad"
constexpr int CHUNK_SIZE = 64 * 1024;
/* Only debugging information lies beyond this offset. */
constexpr int SEARCH_MAX = 32 * 1024 * 1024;

const struct product products[PRODUCT_COUNT] = {
    [PRODUCT_REDIS] =
        {
            .name = "redis",
            .programs = {"redis-server", "redis-sentinel", "redis-cli", "redis-check-rdb"},
            .configs = {"/etc/redis/redis.conf", "/etc/redis.conf",
                        "/usr/local/etc/redis/redis.conf"},
            .run_dir = "/run/redis",
            .server_units = {"redis-server", "redis"},
            .sentinel_unit = "redis-sentinel",
        },
    [PRODUCT_VALKEY] =
        {
            .name = "valkey",
            .programs = {"valkey-server", "valkey-sentinel", "valkey-cli", "valkey-check-rdb"},
            .configs = {"/etc/valkey/valkey.conf", "/etc/valkey.conf",
                        "/usr/local/etc/valkey/valkey.conf"},
            .run_dir = "/run/valkey",
            .server_units = {"valkey-server", "valkey"},
            .sentinel_unit = "valkey-sentinel",
        },
};

static const struct product *const redis = &products[PRODUCT_REDIS];
static const struct product *const valkey = &products[PRODUCT_VALKEY];

static const struct product *other_than(const struct product *product)
{
    return product == redis ? valkey : redis;
}

const struct product *product_of(const char *binary)
{
    cleanup_close int fd = binary ? open(binary, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY) : -1;
    const size_t overlap = strlen(VALKEY_MARK);
    cleanup_free char *chunk = xcalloc(1, CHUNK_SIZE + overlap);

    for (off_t offset = 0; fd >= 0 && offset < SEARCH_MAX; offset += CHUNK_SIZE) {
        ssize_t length = pread(fd, chunk, CHUNK_SIZE + overlap, offset);

        if (length <= 0)
            break;
        if (memmem(chunk, (size_t)length, VALKEY_MARK, overlap))
            return valkey;
    }
    return redis;
}

const struct product *product_with_program(enum product_program program, const char *name)
{
    for_each_product (product) {
        if (str_eq(product->programs[program], name))
            return product;
    }
    return nullptr;
}

const char *product_find_program(const struct product *preferred, enum product_program program)
{
    const char *path = run_find_program(preferred->programs[program]);

    return path ? path : run_find_program(other_than(preferred)->programs[program]);
}

const char *product_default_program(enum product_program program)
{
    return product_find_program(redis, program);
}

const char *product_client(const struct product *preferred)
{
    const char *path = product_find_program(preferred, PROGRAM_CLIENT);

    return path ? basename(path) : preferred->programs[PROGRAM_CLIENT];
}

/* Returns the path of a program of `product` in the directory of `binary`, or NULL. */
static char *find_beside(const char *binary, const struct product *product,
                         enum product_program program)
{
    cleanup_free char *path =
        xasprintf("%.*s%s", (int)(basename(binary) - binary), binary, product->programs[program]);

    return file_is_program(path) ? steal_pointer(&path) : nullptr;
}

char *product_find_tool(const char *binary, enum product_program program)
{
    const struct product *product = product_of(binary);
    char *path = find_beside(binary, product, program);

    if (!path)
        path = find_beside(binary, other_than(product), program);
    if (path)
        return path;
    return xstrdup(product_find_program(product, program));
}

static const char *first_config(const struct product *product)
{
    for (size_t i = 0; i < ARRAY_SIZE(product->configs); i++) {
        if (access(product->configs[i], F_OK) == 0)
            return product->configs[i];
    }
    return nullptr;
}

/* The first test spares a node without Valkey from reading the program at each monitor. */
const char *product_default_config(const char *binary)
{
    const char *own = first_config(valkey);

    return own && product_of(binary) == valkey ? own : first_config(redis);
}

bool product_is_default_config(const char *path)
{
    for_each_product (product) {
        for (size_t i = 0; i < ARRAY_SIZE(product->configs); i++) {
            if (str_eq(path, product->configs[i]))
                return true;
        }
    }
    return false;
}

const char *server_user(const char *param, const char *binary)
{
    const struct product *own;

    if (param)
        return param;
    own = !first_config(valkey) && first_config(redis) ? redis : product_of(binary);
    return getpwnam(own->name) || !getpwnam(other_than(own)->name) ? own->name
                                                                   : other_than(own)->name;
}

const char *product_run_dir(const char *user, const char *binary)
{
    for_each_product (product) {
        if (str_eq(user, product->name))
            return product->run_dir;
    }
    return product_of(binary)->run_dir;
}

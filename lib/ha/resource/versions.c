// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only Redis 6.2 was tried. The other limits are the versions that introduced what we use.
 */
#include "lib/ha/resource/versions.h"

#include "lib/base/str.h"
#include "lib/ha/resource/product.h"
#include "lib/process/run.h"
#include <string.h>

constexpr int QUERY_MS = 2000;

struct limit {
    const char *version;     /* The first version without the shortcoming. */
    const char *shortcoming; /* What fails before it. */
};

static const struct {
    const char *name;
    const char *program; /* NULL stands for the default server. */
    const char *option;
    const char *prefix;     /* In the program's output, the version follows this. */
    struct limit limits[2]; /* The newest comes first, and is the minimum. */
} table[SOFTWARE_COUNT] = {
    [SOFTWARE_REDIS] = {"Redis",
                        nullptr,
                        "--version",
                        " v=",
                        {{"7.0", "synchronous mode can miss that the append-only file is "
                                 "incomplete, and `redis-ha sync` cannot verify that the copied "
                                 "users allow replication"},
                         {"6.2", "writes cannot be paused for a switchover, and Sentinel does not "
                                 "start"}}},
    [SOFTWARE_HAPROXY] = {"HAProxy",
                          "haproxy",
                          "-v",
                          " version ",
                          {{"2.5", "its Lua interface lacks may_recv(), so new connections are "
                                   "not held during a failover, and fail instead"},
                           {"2.4", "it cannot read the generated configuration, and does not "
                                   "start"}}},
    [SOFTWARE_KEEPALIVED] = {"keepalived",
                             "keepalived",
                             "--version",
                             "Keepalived v",
                             {{"2.2.7", "it lacks down_timer_adverts, so a delay of 0.2 s makes a "
                                        "second node take the virtual IP"}}},
    [SOFTWARE_PACEMAKER] = {"Pacemaker",
                            "pacemakerd",
                            "--version",
                            "Pacemaker ",
                            {{"2.1", "it knows neither the role Promoted nor the action "
                                     "reload-agent, so it rejects the configuration"}}},
};

const char *software_name(enum software software)
{
    return table[software].name;
}

char *software_query_version(enum software software, const char *program,
                             const struct privileges *user)
{
    const struct run_options options = {
        .deadline = deadline_in(QUERY_MS), .user = user, .is_server = true};
    const char *argv[] = {program, table[software].option, nullptr}, *version;
    cleanup_run struct run_result result = {};
    int length;

    if (!program)
        argv[0] = table[software].program ? run_find_program(table[software].program)
                                          : product_default_program(PROGRAM_SERVER);
    if (!argv[0] || run_program_as(&options, argv, &result) || result.exit_code)
        return nullptr;
    version = strstr(result.output, table[software].prefix);
    if (!version)
        return nullptr;
    version += strlen(table[software].prefix);
    length = (int)strspn(version, "0123456789.");
    return length ? xasprintf("%.*s", length, version) : nullptr;
}

const char *software_minimum(enum software software)
{
    return table[software].limits[0].version;
}

/* Returns a number that sorts like the version, or 0 if the text is not one. */
static uint64_t rank_of(const char *version)
{
    unsigned major, minor, patch = 0;

    if (!version || sscanf(version, "%4u.%4u.%4u", &major, &minor, &patch) < 2)
        return 0;
    return (uint64_t)major << 32 | (uint64_t)minor << 16 | patch;
}

const char *software_shortcoming(enum software software, const char *version)
{
    const struct limit *limits = table[software].limits;
    const char *shortcoming = nullptr;
    uint64_t rank = rank_of(version);

    for (size_t i = 0; rank && i < ARRAY_SIZE(table[software].limits); i++) {
        if (rank < rank_of(limits[i].version))
            shortcoming = limits[i].shortcoming;
    }
    return shortcoming;
}

/* ---- Replication between versions ---- */

#define RELEASE(major, minor) (1000 * (major) + (minor))
#define LAST_COMMON_RELEASE   RELEASE(7, 2) /* Valkey was forked from this release of Redis. */
#define VALKEY_OWN_FORMAT     RELEASE(9, 0) /* From this release on, Redis cannot read its RDB. */

static int release_of(const char *version)
{
    int major, minor;

    return sscanf(version, "%*s %3d.%3d", &major, &minor) == 2 ? RELEASE(major, minor) : 0;
}

/* A later release may send new commands even if its RDB format is the same. */
bool version_can_replicate(const char *replica, const char *primary)
{
    bool is_valkey = str_starts(primary, "Valkey ");

    if (is_valkey == str_starts(replica, "Valkey "))
        return release_of(primary) <= release_of(replica);
    if (!is_valkey)
        return release_of(primary) <= LAST_COMMON_RELEASE;
    return release_of(primary) < VALKEY_OWN_FORMAT && release_of(replica) >= LAST_COMMON_RELEASE;
}

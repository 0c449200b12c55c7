// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines from `bind` on which addresses the server listens. conf.h declares these functions.
 */
#include "lib/redis/conf.h"

#include "lib/base/str.h"
#include <netdb.h>
#include <string.h>

static void freeaddrinfop(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}
#define cleanup_addrinfo __attribute__((cleanup(freeaddrinfop)))

/* Resolves a host, as the server does at startup. Returns NULL on failure. */
static struct addrinfo *resolve_host(const char *host)
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = nullptr;

    return getaddrinfo(host, nullptr, &hints, &list) == 0 ? list : nullptr;
}

/*
 * Returns true if a socket bound to `bound` accepts connections to `address`. The all-zero address
 * covers its whole family. Redis's IPv6 sockets do not accept IPv4 (anet.c).
 */
static bool covers(const struct addrinfo *bound, const struct addrinfo *address)
{
    const struct sockaddr_storage wildcard = {.ss_family = bound->ai_addr->sa_family};

    if (bound->ai_family != address->ai_family)
        return false;
    return memcmp(bound->ai_addr, address->ai_addr, bound->ai_addrlen) == 0 ||
           memcmp(bound->ai_addr, &wildcard, bound->ai_addrlen) == 0;
}

static enum redis_bind bind_covers(const char *token, const struct addrinfo *address)
{
    cleanup_addrinfo struct addrinfo *resolved = nullptr;

    if (token[0] == '-') /* This prefix marks an address as optional. */
        token++;
    if (str_eq(token, "*"))
        token = "0.0.0.0";
    else if (str_eq(token, "::*"))
        token = "::";
    resolved = resolve_host(token);
    for (const struct addrinfo *bound = resolved; bound && address; bound = bound->ai_next)
        if (covers(bound, address))
            return REDIS_BIND_COVERED;
    return resolved ? REDIS_BIND_MISSING : REDIS_BIND_UNKNOWN;
}

enum redis_bind redis_conf_bind(const struct redis_conf *conf, const char *address)
{
    cleanup_addrinfo struct addrinfo *number = nullptr;
    enum redis_bind result = REDIS_BIND_MISSING, coverage;
    const char *token = redis_conf_argument(conf, "bind", 0);

    if (!token)
        return REDIS_BIND_COVERED;
    number = resolve_host(address);
    for (size_t i = 0; (token = redis_conf_argument(conf, "bind", i)); i++) {
        coverage = *token ? bind_covers(token, number) : REDIS_BIND_MISSING;
        if (coverage == REDIS_BIND_COVERED)
            return coverage;
        if (coverage == REDIS_BIND_UNKNOWN)
            result = coverage;
    }
    return result;
}

bool redis_conf_bind_lists(const struct redis_conf *conf, const char *address)
{
    cleanup_addrinfo struct addrinfo *number = resolve_host(address);
    cleanup_addrinfo struct addrinfo *any = resolve_host(strchr(address, ':') ? "::" : "0.0.0.0");
    const char *token;

    for (size_t i = 0; (token = redis_conf_argument(conf, "bind", i)); i++) {
        if (!*token || bind_covers(token, number) != REDIS_BIND_COVERED)
            continue;
        if (bind_covers(token, any) != REDIS_BIND_COVERED) /* Only a wildcard covers `any`. */
            return true;
    }
    return false;
}

char *redis_conf_bind_text(const struct redis_conf *conf)
{
    cleanup_strlist struct strlist tokens = {};
    const char *token;

    for (size_t i = 0; (token = redis_conf_argument(conf, "bind", i)); i++)
        strlist_add(&tokens, xstrdup(token));
    return strlist_join((const char *const *)tokens.item, " ", " ");
}

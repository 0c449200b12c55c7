// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sentinel names its connections. The others can only be told by what they send.
 */
#include "lib/ha/redis_resource/running/own_clients.h"

#include "lib/base/str.h"

bool client_is_sentinel(const struct client_entry *client)
{
    return str_starts(client->name, "sentinel-");
}

bool client_has_cluster_command(const struct client_entry *client)
{
    static const char *const commands[] = {
        "NULL", "acl",   "auth", "client",   "config",    "hello", "info",     "module", "multi",
        "ping", "psync", "quit", "replconf", "replicaof", "role",  "setrange", nullptr};

    return str_is_one_of(client->command, commands);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Redis allows no space in a client's name, so a field cannot be forged with one.
 */
#include "lib/ha/redis_resource/running/own_clients.h"

#include "lib/base/str.h"
#include <string.h>

bool client_is_sentinel(const char *line)
{
    return strstr(line, " name=sentinel-");
}

bool client_has_cluster_command(const char *line)
{
    static const char *const commands[] = {
        "NULL", "acl",   "auth", "client",   "config",    "hello", "info",     "module", "multi",
        "ping", "psync", "quit", "replconf", "replicaof", "role",  "setrange", nullptr};
    const char *field = strstr(line, " cmd=");
    char command[32];

    if (!field || sscanf(field, " cmd=%31[^ |]", command) != 1)
        return false;
    return str_is_one_of(command, commands);
}

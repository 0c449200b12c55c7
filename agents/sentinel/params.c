// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:sentinel. Parsing, validation, the meta-data and the man page are
 * all derived from this table.
 */
#include "sentinel/sentinel.h"

#define FIELD(name) offsetof(struct sentinel_params, name)

const struct param sentinel_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = FIELD(binary),
        .default_shown = "the first of redis-sentinel, valkey-sentinel that is installed",
        .shortdesc = "Sentinel program",
        .longdesc = "Path of the Redis or Valkey Sentinel program.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = FIELD(config),
        .shortdesc = "A sentinel.conf whose settings count",
        .longdesc =
            "A sentinel.conf, which is read at each start and never written. It is for settings "
            "that have no parameter here, and for other names that Sentinel is to watch: one that "
            "stands for a redis resource of this cluster is told of its promotions too. No other "
            "Sentinels may look after those, since ours hear only each other. The "
            "parameters go before what the file says. What a Sentinel wrote into it by itself does "
            "not count: its id, epochs, replicas and other Sentinels.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = FIELD(user),
        .default_shown = "redis; for Valkey valkey",
        .shortdesc = "User to run as",
        .longdesc = "The system user that Sentinel runs as.",
    },
    {
        .name = "redis",
        .type = PARAM_STRING,
        .offset = FIELD(redis),
        .default_shown = "the only ocf:redis-ha:redis resource that there is",
        .shortdesc = "The redis resource that it watches",
        .longdesc = "The id of the ocf:redis-ha:redis resource whose primary this Sentinel "
                    "watches. It is needed only where the cluster has several.",
    },
    {
        .name = "port",
        .type = PARAM_INTEGER,
        .offset = FIELD(port),
        .default_text = "26379",
        .min = 1,
        .max = 65535,
        .unique_group = "instance",
        .shortdesc = "TCP port",
        .longdesc =
            "The TCP port on which clients and other Sentinels reach this one. It speaks TLS "
            "there if Redis does.",
    },
    {
        .name = "address",
        .type = PARAM_STRING,
        .offset = FIELD(address),
        .default_shown = "this node's corosync link 0 address",
        .shortdesc = "Address of this node",
        .longdesc = "The address that Sentinel announces to the others. It differs from node to "
                    "node, so set the node attribute <resource>-address instead where corosync's "
                    "link 0 is not the right one; the attribute overrides this parameter.",
    },
    {
        .name = "master_name",
        .type = PARAM_STRING,
        .offset = FIELD(master_name),
        .default_text = "mymaster",
        .shortdesc = "Name by which clients ask for the primary",
        .longdesc = "The name of the watched primary, the same on every Sentinel and in every "
                    "client.",
    },
    {
        .name = "quorum",
        .type = PARAM_INTEGER,
        .offset = FIELD(quorum),
        .default_shown = "the majority of the Sentinels, and 2 at least",
        .default_usual = "2",
        .min = 1,
        .max = 1000,
        .shortdesc = "How many Sentinels must agree that the primary is down",
        .longdesc = "The number of Sentinels that must agree that the primary is down (ODOWN). "
                    "Without a value it follows the number of Sentinels that know each other.",
    },
    {
        .name = "down_after",
        .type = PARAM_MS,
        .offset = FIELD(down_after_ms),
        .default_shown = "half of the redis resource's",
        .default_usual = "1000",
        .min = 1,
        .max = 3600000,
        .reloadable = true,
        .shortdesc = "How long no answer may last (ms)",
        .longdesc = "How long a server may give no answer before this Sentinel counts it as down "
                    "(SDOWN), in milliseconds.",
    },
    {
        .name = "auth_file",
        .type = PARAM_PATH,
        .offset = FIELD(auth_file),
        .default_shown = "none: the redis resource's user and password",
        .shortdesc = "File with user names and passwords",
        .longdesc =
            "A file of root, mode 0600, with lines `username X`, `password Y`, by which "
            "Sentinel asks Redis, and `sentinel_username X`, `sentinel_password Y`, which Sentinel "
            "wants of its clients. A value is all that follows the key, as it stands. Where it "
            "names no password of Redis, the redis resource's counts. A file that has changed is "
            "read at the next monitor.",
    },
    {.name = NULL},
};

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:sentinel. Parsing, validation, the meta-data and the man page are
 * all derived from this table.
 */
#include "agents/sentinel/server/sentinel.h"

#define OFFSET(name) offsetof(struct sentinel_params, name)

const struct param sentinel_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = OFFSET(binary),
        .default_description = "redis-sentinel if it is installed, otherwise valkey-sentinel",
        .shortdesc = "Sentinel executable",
        .longdesc = "Absolute path of the Redis Sentinel or Valkey Sentinel executable.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = OFFSET(config),
        .shortdesc = "Optional sentinel.conf with additional settings",
        .longdesc =
            "Path of a sentinel.conf that is read at every start, with its includes and its "
            "aclfile, and never modified. Use it for "
            "settings that have no parameter, and to monitor additional primaries. An additional "
            "primary that belongs to a Redis resource in this cluster also receives that "
            "resource's promotions. Sentinels outside the cluster must not monitor these "
            "primaries, because the managed Sentinels communicate only with each other. Parameters "
            "take precedence over the file. State that a Sentinel has saved in the file (its ID, "
            "epochs, known replicas and known Sentinels) is ignored.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = OFFSET(user),
        .default_description = "redis, or valkey for Valkey",
        .shortdesc = "User to run as",
        .longdesc = "System user that Sentinel runs as.",
    },
    {
        .name = "redis",
        .type = PARAM_STRING,
        .offset = OFFSET(redis),
        .default_description = "the only ocf:redis-ha:redis resource in the cluster",
        .shortdesc = "Redis resource to monitor",
        .longdesc = "ID of the ocf:redis-ha:redis resource whose primary this Sentinel monitors. "
                    "Required only if the cluster has more than one such resource.",
    },
    {
        .name = "port",
        .type = PARAM_INTEGER,
        .offset = OFFSET(port),
        .default_text = "26379",
        .min = 1,
        .max = 65535,
        .unique_group = "instance",
        .shortdesc = "TCP port",
        .longdesc = "TCP port on which Sentinel accepts connections from clients and other "
                    "Sentinels. The port uses TLS if Redis does.",
    },
    {
        .name = "address",
        .type = PARAM_STRING,
        .offset = OFFSET(address),
        .default_description = "this node's corosync link 0 address",
        .shortdesc = "Address of this node",
        .longdesc = "IP address that Sentinel announces to clients and other Sentinels. Host names "
                    "are not accepted. Because the address differs on each node, it is usually "
                    "easier to set the node attribute <resource>-address if corosync's link 0 is "
                    "not the right network. The attribute takes precedence over this parameter.",
    },
    {
        .name = "master_name",
        .type = PARAM_STRING,
        .offset = OFFSET(master_name),
        .default_text = "mymaster",
        .shortdesc = "Name by which clients look up the primary",
        .longdesc = "Name of the monitored primary, as used in SENTINEL GET-MASTER-ADDR-BY-NAME. "
                    "It must match the clients' configuration, and may contain letters, digits, "
                    "dots, hyphens and underscores.",
    },
    {
        .name = "quorum",
        .type = PARAM_INTEGER,
        .offset = OFFSET(quorum),
        .default_description = "the majority of the Sentinels, but at least 2",
        .default_typical = "2",
        .min = 1,
        .max = 1000,
        .shortdesc = "Number of Sentinels that must agree that the primary is down",
        .longdesc = "Number of Sentinels that must agree before the primary is considered "
                    "objectively down (ODOWN). If not set, it is adjusted automatically to the "
                    "number of known Sentinels. Reaching the quorum does not make Sentinel start a "
                    "failover; the cluster alone promotes replicas.",
    },
    {
        .name = "down_after",
        .type = PARAM_MS,
        .offset = OFFSET(down_after_ms),
        .default_description = "half of the Redis resource's down_after",
        .default_typical = "1000",
        .min = 1,
        .max = 3600000,
        .reloadable = true,
        .shortdesc = "Time until an unresponsive server is considered down (ms)",
        .longdesc = "Time, in milliseconds, that a server may fail to respond before this Sentinel "
                    "considers it subjectively down (SDOWN). Sets Sentinel's "
                    "down-after-milliseconds. A change takes effect without a restart.",
    },
    {
        .name = "auth_file",
        .type = PARAM_PATH,
        .offset = OFFSET(auth_file),
        .default_description = "none; the Redis resource's credentials are used",
        .shortdesc = "File with user names and passwords",
        .longdesc =
            "Path of a credentials file, which must be owned by root, and have mode 0600 and at "
            "most 256 KiB. "
            "The lines `username X` and `password Y` set the credentials that Sentinel "
            "uses to connect to Redis; without them, those of the Redis resource are used. "
            "A line `monitor_password Y` overrides both, and selects the user "
            "redis-ha-monitor. "
            "The lines `sentinel_username X` and `sentinel_password Y` set the credentials "
            "that Sentinel requires from its clients. Such a named user has all permissions. "
            "Everything after the key is taken "
            "literally as the value. Changes are applied by the next monitor operation.",
    },
    {.name = nullptr},
};

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:redis: the one source of their names, types, defaults, ranges,
 * meta-data and man page.
 */
#include "common/redis/server.h"

#define FIELD(name) offsetof(struct redis_params, name)

const struct param redis_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = FIELD(binary),
        .default_shown = "the first of redis-server, valkey-server that is installed",
        .shortdesc = "Server program",
        .longdesc = "Path of the Redis or Valkey server program.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = FIELD(config),
        .default_shown = "the distribution's redis.conf",
        .unique_group = "instance",
        .shortdesc = "Configuration file",
        .longdesc =
            "The server's redis.conf (valkey.conf). The agent reads it and never writes it: "
            "what it holds for the cluster is given on the command line.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = FIELD(user),
        .default_shown = "redis; for Valkey valkey",
        .shortdesc = "User to run as",
        .longdesc = "The system user that the server runs as. It must be able to write into the "
                    "folder of the data (`dir`).",
    },
    {
        .name = "port",
        .type = PARAM_INTEGER,
        .offset = FIELD(port),
        .min = 1,
        .max = 65535,
        .default_shown = "`port` of config, `tls-port` where that is 0, else 6379",
        .unique_group = "instance",
        .shortdesc = "TCP port",
        .longdesc =
            "The TCP port on which clients and replicas reach the server. TLS is spoken there "
            "if it is the `tls-port` of config, or config has `port 0`.",
    },
    {
        .name = "address",
        .type = PARAM_STRING,
        .offset = FIELD(address),
        .default_shown = "this node's corosync link 0 address",
        .shortdesc = "Address of this node",
        .longdesc = "The address under which the other nodes reach this node's server. It differs "
                    "from node to node, so set the node attribute <resource>-address instead where "
                    "corosync's link 0 is not the right one; the attribute overrides this "
                    "parameter.",
    },
    {
        .name = "auth_file",
        .type = PARAM_PATH,
        .offset = FIELD(auth_file),
        .default_shown = "none: passwords of config are used",
        .shortdesc = "File with user names and passwords",
        .longdesc = "A file of root, mode 0600, with lines `username X`, `password Y`, "
                    "`replication_username X`, `replication_password Y`. Without it the agent uses "
                    "requirepass, `user default`, masteruser and masterauth of config.\n\n"
                    "These lines of redis.conf are users with just enough rights: ha for this "
                    "file, copy for masteruser, sentinel for the auth_file of "
                    "ocf:redis-ha:sentinel, haproxy for HAProxy's health checks.\n\n"
                    "    user ha on #HASH ~redis-ha:* +info +ping +role +multi +replicaof "
                    "+client|pause +client|unpause +client|kill +config|get +config|set "
                    "+setrange +replconf +psync\n"
                    "    user copy on #HASH +replconf +psync +sync\n"
                    "    user sentinel on #HASH &__sentinel__:hello +info +ping "
                    "+publish +psubscribe +client|setname\n"
                    "    user haproxy on #HASH +info +ping\n",
    },
    {
        .name = "down_after",
        .type = PARAM_MS,
        .offset = FIELD(down_after_ms),
        .default_text = "2000",
        .min = 100,
        .max = 600000,
        .reloadable = true,
        .shortdesc = "How long no answer may last (ms)",
        .longdesc = "How long the server may give no answer before this node's witness calls it "
                    "hung, in milliseconds. A second witness must say so too: a redis-watch or a "
                    "Sentinel on another node; where none is, this node's agent after 30 s. "
                    "LOADING and BUSY are answers, and a script is answered "
                    "with BUSY after half of this time at the latest (lua-time-limit). The time in "
                    "which the server works, at a command on much data or at the fork for a save, "
                    "does not count, up to 30 seconds.",
    },
    {
        .name = "max_lag",
        .type = PARAM_BYTES,
        .offset = FIELD(max_lag_bytes),
        .default_text = "0",
        .min = 0,
        .max = INT64_MAX,
        .reloadable = true,
        .shortdesc = "How far behind a promotable replica may be (bytes)",
        .longdesc = "If the best replica is further behind what the last primary told of "
                    "itself than this, nobody is promoted; 0: no limit.",
    },
    {
        .name = "early_promotion",
        .type = PARAM_BOOLEAN,
        .offset = FIELD(early_promotion),
        .default_text = "true",
        .reloadable = true,
        .shortdesc = "Let the successor accept writes before Pacemaker promotes it",
        .longdesc =
            "If true, the successor of a primary that crashed, hangs or was switched over may "
            "accept writes before Pacemaker has run the promote action. This happens only if "
            "Pacemaker's scheduler would promote that server, if no action of another resource and "
            "no fencing is ordered before that promotion, and if on-fail of every Promoted monitor "
            "is demote or restart. If false, the successor always waits for the promote action, "
            "which makes a failover take longer.",
    },
    {
        .name = "tls",
        .type = PARAM_BOOLEAN,
        .offset = FIELD(tls),
        .default_text = "false",
        .shortdesc = "TLS whatever config says",
        .longdesc =
            "true: the server speaks TLS at `port` in any case. false: it does as config says, "
            "so with `port 0` and a `tls-port` this parameter is not needed.",
    },
    {
        .name = "tls_ca_file",
        .type = PARAM_PATH,
        .offset = FIELD(tls_ca_file),
        .default_shown = "`tls-ca-cert-file` and `tls-ca-cert-dir` of config",
        .shortdesc = "CA certificates for TLS",
        .longdesc = "The file of CA certificates by which the agent checks servers.",
    },
    {
        .name = "tls_cert_file",
        .type = PARAM_PATH,
        .offset = FIELD(tls_cert_file),
        .default_shown = "`tls-client-cert-file` of config, else its `tls-cert-file`",
        .shortdesc = "Client certificate for TLS",
        .longdesc = "The certificate that the agent shows to servers.",
    },
    {
        .name = "tls_key_file",
        .type = PARAM_PATH,
        .offset = FIELD(tls_key_file),
        .default_shown =
            "the key of that certificate in config; of tls_cert_file, that file itself",
        .shortdesc = "Key of the client certificate",
        .longdesc = "The private key of tls_cert_file.",
    },
    {.name = NULL},
};

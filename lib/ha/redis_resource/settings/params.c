// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:redis. This table is the only source of their names, types,
 * defaults and ranges. The meta-data and the man page are generated from it.
 */
#include "lib/ha/redis_resource/settings/params.h"

#define OFFSET(name) offsetof(struct redis_params, name)

const struct param redis_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = OFFSET(binary),
        .default_description = "redis-server if it is installed, otherwise valkey-server",
        .shortdesc = "Server executable",
        .longdesc = "Full path of the Redis or Valkey server executable. It must be the server "
                    "itself and not a wrapper script, because the agent identifies the server's "
                    "process by its executable.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = OFFSET(config),
        .default_description = "the distribution's redis.conf",
        .unique_group = "instance",
        .shortdesc = "Configuration file",
        .longdesc = "Full path of redis.conf or valkey.conf. The agent reads this file but never "
                    "modifies it; settings that the cluster needs are passed on the server's "
                    "command line. Each Redis resource on a node needs its own data files.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = OFFSET(user),
        .default_description = "redis, or valkey for Valkey",
        .shortdesc = "System user",
        .longdesc = "The system user that the server runs as. This user must be able to read the "
                    "configuration file and to write to the data directory (`dir`).",
    },
    {
        .name = "port",
        .type = PARAM_INTEGER,
        .offset = OFFSET(port),
        .min = 1,
        .max = 65535,
        .default_description = "`port` in config, or `tls-port` if `port` is 0, otherwise 6379",
        .unique_group = "instance",
        .shortdesc = "TCP port",
        .longdesc = "The TCP port on which clients and replicas connect to the server. The port "
                    "uses TLS if it is the `tls-port` of the configuration file, or if that file "
                    "has a `tls-port` and `port 0`.",
    },
    {
        .name = "address",
        .type = PARAM_STRING,
        .offset = OFFSET(address),
        .default_description = "this node's corosync link 0 address",
        .shortdesc = "Replication address of this node",
        .longdesc =
            "The address at which the other nodes connect to this node's server. Because it "
            "differs from node to node, you will normally leave this parameter unset. To replicate "
            "over a network other than corosync's link 0, set the node attribute "
            "<resource>-address on each node; the attribute overrides this parameter.",
    },
    {
        .name = "auth_file",
        .type = PARAM_PATH,
        .offset = OFFSET(auth_file),
        .default_description = "/etc/redis-ha/admin-auth if it exists and config has the user "
                               "redis-ha, otherwise none",
        .shortdesc = "Credentials file",
        .longdesc =
            "Full path of a file with the credentials for the agent and for replication. The file "
            "must be owned by root, and have mode 0600 and at most 256 KiB. It may contain the "
            "lines `username X`, "
            "`password Y`, `replication_username X` and `replication_password Y`. For those that "
            "it lacks, or without such a file, the agent uses requirepass, `user default`, "
            "masteruser and masterauth from the configuration file.\n\nThe following lines for "
            "redis.conf define ACL users with the minimum permissions. Use ha in this file, copy "
            "as masteruser, sentinel in the auth_file of ocf:redis-ha:sentinel, and haproxy for "
            "HAProxy's health checks.\n\n    user ha on #HASH ~redis-ha:* +info +ping +role +multi "
            "+replicaof +client|pause +client|unpause +client|kill +client|list +config|get "
            "+config|set +config|resetstat +setrange +bgsave +acl|list "
            "+replconf +psync\n    user copy on #HASH +replconf +psync +sync\n    user sentinel on "
            "#HASH &__sentinel__:hello +info +ping +publish +psubscribe +client|setname\n    user "
            "haproxy on #HASH +info +ping\n",
    },
    {
        .name = "down_after",
        .type = PARAM_MS,
        .offset = OFFSET(down_after_ms),
        .default_text = "2000",
        .min = 100,
        .max = 600000,
        .reloadable = true,
        .shortdesc = "Hang detection timeout (ms)",
        .longdesc =
            "The time in milliseconds after which this node reports an unresponsive server as "
            "hung. A failover also requires a second witness, which is a redis-watch or a Sentinel "
            "on another node. If there is no second witness, the local agent declares the hang "
            "after 30 seconds. A lower value shortens the downtime after a hang, but makes it more "
            "likely that a brief stall causes a failover.\n\nLOADING and BUSY replies count as "
            "responses. Time that the server spends working, for example on a script, a slow "
            "command or the fork for a background save, is not counted, up to a limit of 30 "
            "seconds. A primary that waits for its disk is replaced only if another server's disk "
            "works. A hung replica is restarted after a minute.",
    },
    {
        .name = "node_down_after",
        .type = PARAM_MS,
        .offset = OFFSET(node_down_after_ms),
        .default_text = "0",
        .min = NODE_DOWN_AFTER_MIN_MS,
        .max = 600000,
        .zero_disables = true,
        .reloadable = true,
        .shortdesc = "Node loss detection timeout (ms)",
        .longdesc =
            "The time in milliseconds for which the primary's node may be silent before the other "
            "nodes fail over without waiting for corosync. The value 0 disables this. A node that "
            "is paused for nearly this long can cause a failover, and may acknowledge writes that "
            "are lost when it resumes.\n\nThis parameter takes effect only if the primitive has "
            "the meta attribute requires=quorum, early promotion is possible, the replicas' nodes "
            "alone are a quorum, and the nodes can exchange UDP datagrams at the server's address "
            "and port number. `redis-ha check` reports when it has no effect, and the lowest value "
            "that would have been safe so far.",
    },
    {
        .name = "startup_wait",
        .type = PARAM_SECONDS,
        .offset = OFFSET(startup_wait_s),
        .default_text = "0",
        .min = 0,
        .max = 604800,
        .reloadable = true,
        .shortdesc = "Time to wait for absent servers after an outage of all (s)",
        .longdesc =
            "The time in seconds for which a majority of the servers waits for the others after "
            "all were down. It then promotes the one with the newest data, and reports a possible "
            "loss. By setting this parameter, you accept the loss of writes that only the absent "
            "servers have. If one of them returns with newer data, its files are set aside in its "
            "data directory. The value 0 disables the limit.\n\nThe cluster always waits for a "
            "server that is loading, and for required fencing. The limit never promotes an empty "
            "server, data from before the last known promotion, or a replica that is known to have "
            "been disconnected before the outage. It has no effect in synchronous mode.",
    },
    {
        .name = "upstream",
        .type = PARAM_HOST_PORT,
        .offset = OFFSET(upstream),
        .default_description = "none; the cluster accepts writes",
        .reloadable = true,
        .shortdesc = "Address that a standby cluster replicates from",
        .longdesc = "HOST:PORT of a Redis or Valkey server, or of the replication port of another "
                    "cluster. While this is set, the cluster is a standby: every server replicates "
                    "from that address, and none is promoted.\n\nSet it with `redis-ha follow`, "
                    "and remove it with `redis-ha take-over`. If you remove it yourself, nothing "
                    "stops the upstream from accepting writes too.",
    },
    {
        .name = "upstream_auth_file",
        .type = PARAM_PATH,
        .offset = OFFSET(upstream_auth_file),
        .default_description = "none; the password of the applications is used",
        .reloadable = true,
        .shortdesc = "Credentials file for the upstream",
        .longdesc =
            "Full path of a file like auth_file, with the credentials for the upstream. Every node "
            "that runs a server needs it. A change of its contents applies at once. Without it, "
            "a resource whose auth_file is not /etc/redis-ha/admin-auth uses its own credentials.",
    },
    {
        .name = "max_lag",
        .type = PARAM_BYTES,
        .offset = OFFSET(max_lag_bytes),
        .default_text = "0",
        .min = 0,
        .max = INT64_MAX,
        .reloadable = true,
        .shortdesc = "Maximum replication lag for promotion (bytes)",
        .longdesc = "The maximum number of bytes by which a replica may lag behind the last offset "
                    "that the primary reported and still be promoted. If even the most up-to-date "
                    "replica exceeds this limit, no server is promoted automatically, and writes "
                    "remain unavailable. The value 0 disables the limit. As in redis.conf, 1k is "
                    "1000 bytes and 1kb is 1024.",
    },
    {
        .name = "early_promotion",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(early_promotion),
        .default_text = "true",
        .reloadable = true,
        .shortdesc = "Let the successor accept writes before Pacemaker promotes it",
        .longdesc =
            "If true, the successor of a primary that crashed, hangs or was switched over may "
            "accept writes before Pacemaker has run the promote action. With requires=quorum, so "
            "may the successor of a primary whose node was lost. This happens only if "
            "Pacemaker's scheduler would promote that server, if no action of another resource and "
            "no fencing is ordered before that promotion, and if on-fail of every Promoted monitor "
            "is demote or restart. If false, the successor always waits for the promote action, "
            "which makes a failover take longer.",
    },
    {
        .name = "synchronous",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(synchronous),
        .default_text = "false",
        .reloadable = true,
        .shortdesc = "Hold replies until replicas have the write",
        .longdesc =
            "If true, HAProxy sends its clients through redis-gate, which holds each reply until a "
            "majority of the servers have all writes that preceded it. One failure then loses no "
            "acknowledged write, and applications need not send WAIT. If too few replicas confirm "
            "for four seconds, clients are disconnected; the cluster never falls back to "
            "asynchronous replication.\n\nThe mode requires at least three servers and "
            "ocf:redis-ha:haproxy. Without gate_only, it does not cover clients that connect "
            "directly to Redis, including those that ask Sentinel for the address. Changing this "
            "parameter restarts no server, but closes the connections through the gate once.",
    },
    {
        .name = "gate_only",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(gate_only),
        .default_text = "false",
        .reloadable = true,
        .shortdesc = "Let no client bypass redis-gate",
        .longdesc =
            "If true, Sentinel names gate_port, HAProxy sends readers through the gates too, and "
            "only the nodes of the cluster can connect to the server's own TCP ports. Setting it "
            "disconnects all other clients from those, so let them reach gate_port first."
            "\n\nWhile synchronous is false, the gate relays without holding replies, so that "
            "all clients keep their addresses.",
    },
    {
        .name = "gate_port",
        .type = PARAM_INTEGER,
        .offset = OFFSET(gate_port),
        .min = 1024,
        .max = 65535,
        .default_description = "the server's port plus 10000",
        .shortdesc = "TCP port of redis-gate",
        .longdesc = "The TCP port on which redis-gate accepts connections, at the same addresses "
                    "as the server. A firewall must allow it between the nodes, and with gate_only "
                    "for the clients of Sentinel too.",
    },
    {
        .name = "sandbox",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(sandbox),
        .default_text = "true",
        .shortdesc = "Run the server in a sandbox",
        .longdesc =
            "If true, a filter of system calls keeps the server and its modules from running other "
            "programs. Where the kernel has Landlock (Linux 5.19), they can also write only to "
            "`dir`, and to the directories of the configuration file, `aclfile`, `logfile`, "
            "`pidfile` and `unixsocket`, as these were at the start. Set this to false if a module "
            "needs more, or for RDMA. `redis-ha check` reports a kernel that lacks either part.",
    },
    {
        .name = "tls",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(tls),
        .default_text = "false",
        .shortdesc = "Always use TLS",
        .longdesc = "If true, the server uses TLS on `port` regardless of the ports in the "
                    "configuration file. If false, the configuration file decides; a file with "
                    "`port 0` and a `tls-port` enables TLS without this parameter.",
    },
    {
        .name = "tls_ca_file",
        .type = PARAM_PATH,
        .offset = OFFSET(tls_ca_file),
        .default_description = "`tls-ca-cert-file` and `tls-ca-cert-dir` in config",
        .shortdesc = "CA certificates for TLS",
        .longdesc =
            "Full path of the file with the CA certificates that the agent uses to verify servers.",
    },
    {
        .name = "tls_cert_file",
        .type = PARAM_PATH,
        .offset = OFFSET(tls_cert_file),
        .default_description = "`tls-client-cert-file` in config, otherwise `tls-cert-file`",
        .shortdesc = "Client certificate for TLS",
        .longdesc = "Full path of the client certificate that the agent presents to servers.",
    },
    {
        .name = "tls_key_file",
        .type = PARAM_PATH,
        .offset = OFFSET(tls_key_file),
        .default_description =
            "the matching key in config; if tls_cert_file is set, that file itself",
        .shortdesc = "Key of the client certificate",
        .longdesc = "Full path of the private key that belongs to tls_cert_file.",
    },
    {.name = nullptr},
};

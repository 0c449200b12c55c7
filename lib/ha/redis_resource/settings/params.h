// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:redis. The table in params.c describes each of them.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_PARAMS_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_PARAMS_H

#include "lib/ocf/ocf.h"

#define NODE_DOWN_AFTER_MIN_MS 600

struct redis_params {
    const char *binary; /* NULL selects redis-server or valkey-server, whichever is installed. */
    const char *config; /* NULL selects the distribution's redis.conf. */
    const char *user;
    int64_t port;        /* 0 selects the port in redis.conf. */
    const char *address; /* NULL selects this node's address (lib/ha/resource/address.h). */
    const char *auth_file;
    const char *upstream, *upstream_auth_file;
    int64_t down_after_ms;
    int64_t node_down_after_ms; /* 0 leaves the detection of a lost node to Corosync. */
    int64_t startup_wait_s;     /* 0 disables the limit. */
    int64_t max_lag_bytes;      /* 0 disables the limit. */
    bool early_promotion;
    bool synchronous;
    bool gate_only;
    int64_t gate_port; /* 0 selects the default, which depends on the server's port. */
    bool sandbox;
    bool tls;
    const char *tls_ca_file, *tls_cert_file, *tls_key_file;
};

extern const struct param redis_param_table[];

#endif

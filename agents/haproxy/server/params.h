// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:haproxy.
 */
#ifndef RHA_HAPROXY_SERVER_PARAMS_H
#define RHA_HAPROXY_SERVER_PARAMS_H

#include "lib/ocf/param.h"

/* The resource's parameters. params.c describes each of them. */
struct haproxy_params {
    const char *binary;       /* NULL selects the installed haproxy. */
    const char *config;       /* A file, or a directory of *.cfg files. */
    const char *extra_config; /* A second file or directory, or NULL. */
    const char *environment;  /* Shell-quoted NAME=VALUE assignments, or NULL. */
    const char *user;         /* NULL keeps the user that the configuration sets. */
    const char *backend;      /* NULL selects all backends. */
    int64_t drain_timeout_s;
    int64_t max_old_workers;
    const char *reload_token; /* May be NULL. */
};
extern const struct param haproxy_param_table[];

#endif

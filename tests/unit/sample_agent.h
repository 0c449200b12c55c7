// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A small agent with one parameter of each type, for testing lib/ocf. Its actions print their
 * context and parameters.
 */
#ifndef RHA_TEST_SAMPLE_AGENT_H
#define RHA_TEST_SAMPLE_AGENT_H

#include "lib/base/str.h"
#include "lib/ocf/ocf.h"

struct sample_params {
    const char *config;
    const char *token;
    int64_t port;
    int64_t down_after;
    int64_t drain;
    int64_t max_lag;
    bool tls;
};

#define OFFSET(name) offsetof(struct sample_params, name)

static const struct param sample_params[] = {
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = OFFSET(config),
        .default_description = "the distribution's sample.conf",
        .unique_group = "instance",
        .shortdesc = "Configuration",
        .longdesc =
            "A file with \"<quotes>\" & C:\\backslashes.\n\n.a line that begins with a dot\n"
            "'and one with an apostrophe, ~ ^ ` -- and all.",
    },
    {
        .name = "token",
        .type = PARAM_STRING,
        .offset = OFFSET(token),
        .unique_group = "token",
        .reloadable = true,
        .shortdesc = "Any text",
        .longdesc = "Any text at all.",
    },
    {
        .name = "port",
        .type = PARAM_INTEGER,
        .offset = OFFSET(port),
        .default_text = "6379",
        .min = 1,
        .max = 65535,
        .unique_group = "instance",
        .shortdesc = "Port",
        .longdesc = "Where it listens.",
    },
    {
        .name = "down_after",
        .type = PARAM_MS,
        .offset = OFFSET(down_after),
        .default_text = "2s",
        .min = 100,
        .max = 60000,
        .reloadable = true,
        .shortdesc = "Failure timeout",
        .longdesc = "How long the server may be unresponsive.",
    },
    {
        .name = "drain",
        .type = PARAM_SECONDS,
        .offset = OFFSET(drain),
        .default_text = "10",
        .min = 0,
        .max = 86400,
        .shortdesc = "Drain",
        .longdesc = "How long to wait for the last client.",
    },
    {
        .name = "max_lag",
        .type = PARAM_BYTES,
        .offset = OFFSET(max_lag),
        .default_text = "0",
        .min = 0,
        .max = INT64_MAX,
        .shortdesc = "Lag",
        .longdesc = "The maximum replication lag.",
    },
    {
        .name = "tls",
        .type = PARAM_BOOLEAN,
        .offset = OFFSET(tls),
        .default_text = "false",
        .shortdesc = "TLS",
        .longdesc = "Whether to speak TLS.",
    },
    {.name = nullptr},
};

#undef FIELD

static inline enum ocf_exit sample_print(const struct ocf_context *context, const void *params)
{
    printf("action=%s instance=%s node=%s cluster=%d clone=%d promotable=%d probe=%d "
           "interval=%lld level=%d\n",
           context->action, context->instance, context->node ? context->node : "none",
           context->in_cluster, context->is_clone, context->is_promotable, context->is_probe,
           (long long)context->interval_ms, context->check_level);
    printf("run_dir=%s state_dir=%s\n", context->run_dir, context->state_dir);
    printf("params: valid=%d reloadable=%d\n", context->params_valid,
           context->identity_params_valid);
    for (const struct param *param = sample_params; param->name; param++) {
        cleanup_free char *text = param_text(param, params);

        printf("%s=%s\n", param->name, text);
    }
    return OCF_SUCCESS;
}

/* The `token` parameter selects the monitor's result. */
static inline enum ocf_exit sample_monitor(const struct ocf_context *context, const void *params)
{
    const char *token = ((const struct sample_params *)params)->token;

    sample_print(context, params);
    if (str_eq(token, "failed"))
        return ocf_fail(OCF_ERR_GENERIC, "the server has failed");
    return str_eq(token, "promoted") ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
}

static inline enum ocf_exit sample_fail(const struct ocf_context *context, const void *params)
{
    ocf_fail(OCF_ERR_GENERIC, "the first reason");
    return ocf_fail(OCF_FAILED_PROMOTED, "%s: two\nlines", context->action);
}

static const struct ocf_action sample_actions[] = {
    {.name = "start", .run = sample_print, .needs_valid_params = true, .timeout_s = 60},
    {.name = "stop", .run = sample_print, .timeout_s = 90},
    {.name = "monitor",
     .run = sample_monitor,
     .timeout_s = 20,
     .interval_s = 3,
     .role = "Promoted"},
    {.name = "monitor", .run = sample_fail, .timeout_s = 20, .interval_s = 4, .role = "Unpromoted"},
    {.name = "monitor",
     .run = sample_fail,
     .timeout_s = 30,
     .interval_s = 31,
     .depth = 10,
     .role = "Promoted"},
    {.name = "promote", .run = sample_fail, .needs_valid_params = true, .timeout_s = 20},
    {.name = "reload-agent", .run = sample_print, .timeout_s = 5},
    {.name = "validate-all", .run = sample_print, .needs_valid_params = true, .timeout_s = 5},
    {.name = nullptr},
};

static const struct ocf_agent sample_agent = {
    .name = "sample",
    .shortdesc = "A sample of <everything> - no more",
    .longdesc = "An agent for tests.\n\nIts second paragraph has an & in it.",
    .params = sample_params,
    .params_size = sizeof(struct sample_params),
    .actions = sample_actions,
};

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The option --binary changes only the programs. The user and the directories stay those that the
 * node would have without it, so that `append-config` and the distribution's log rotation apply.
 */
#include "agents/cli/verbs/setup/setup_programs.h"

#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/resource/versions.h"
#include "lib/process/run.h"
#include <errno.h>
#include <string.h>

constexpr int VERSION_MS = 10000;
/* These characters need no quoting in a shell script or in input for crmsh. */
#define PATH_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._+-@"

/* Returns the path of a server's Sentinel, or NULL if `binary` does not have a server's name. */
static const char *sentinel_path(const char *binary)
{
    const char *name = binary ? basename(binary) : nullptr;
    const struct product *product = product_with_program(PROGRAM_SERVER, name);

    if (!product)
        return nullptr;
    return text_format("%.*s%s", (int)(name - binary), binary, product->programs[PROGRAM_SENTINEL]);
}

/* Whoever can replace a program gets the data and the password of Redis. A missing one passes. */
static int validate_owner(const char *option, const char *program)
{
    cleanup_free char *component = nullptr;
    int rc = untrusted_find_component(program, &component);

    if (rc == -EPERM)
        return cli_refuse(
            "%s: a user other than root can replace %s, through %s; expected a program "
            "and directories that root owns, and that nobody else can write.",
            option, program, component);
    if (rc && rc != -ENOENT)
        return cli_refuse("%s: %s: %s", option, program, strerror(-rc));
    return CLI_DONE;
}

/* Runs the program as the server's user, or as nobody if that user does not exist yet. */
static int validate_version(const char *binary, const char *user)
{
    const struct privileges privileges = privileges_of_user(user);
    const struct run_options options = {.deadline = deadline_in(VERSION_MS), .user = &privileges};
    const char *const argv[] = {binary, "--version", nullptr};
    cleanup_run struct run_result result = {};
    int rc = run_program_as(&options, argv, &result);

    if (rc || result.exit_code)
        return cli_refuse("--binary: the user %s cannot run `%s --version`: %s", user, binary,
                          rc ? strerror(-rc) : run_last_line(&result));
    if (!strstr(result.output, " v=") || !strstr(result.output, " malloc="))
        return cli_refuse("--binary: %s does not report the version of a Redis or Valkey server.",
                          binary);
    return CLI_DONE;
}

static int validate_binary(const struct plan *plan, const char *binary)
{
    cleanup_free char *checker = nullptr;

    if (binary[strspn(binary, PATH_CHARACTERS)])
        return cli_refuse("--binary: expected a path with only letters, digits and /._+-@ in it.");
    if (*binary != '/' || !sentinel_path(binary))
        return cli_refuse("--binary: \"%s\"; expected the absolute path of redis-server or "
                          "valkey-server.",
                          binary);
    if (!file_is_program(binary))
        return cli_refuse("--binary: %s is not an executable on this node.", binary);
    checker = product_find_tool(binary, PROGRAM_RDB_CHECKER);
    if (validate_owner("--binary", binary) || (checker && validate_owner("--binary", checker)))
        return CLI_NOT_DONE;
    if (redis_binary_is_script(binary))
        return cli_refuse("--binary: %s is a script; expected the server itself.", binary);
    if (plan->has.redis && !str_eq(binary, plan->existing_binary))
        return cli_refuse("--binary: the resource %s already runs %s, and setup does not change "
                          "that. Omit this option.",
                          plan->redis.primitive,
                          plan->existing_binary ? plan->existing_binary : "the default server");
    return validate_version(binary, plan_server_name(plan));
}

int setup_choose_programs(struct plan *plan, const char *requested)
{
    bool adds_sentinel = plan->wants_sentinel && !plan->has.sentinel;

    plan->product =
        (enum product_id)(product_of(product_default_program(PROGRAM_SERVER)) - products);
    if (requested && validate_binary(plan, requested))
        return CLI_NOT_DONE;
    plan->binary = requested ? requested : plan->existing_binary;
    /* Redis is the agents' first choice, so installing it later would replace an unnamed Valkey. */
    if (!plan->binary && !plan->has.redis && plan->product == PRODUCT_VALKEY)
        plan->binary = product_find_program(&products[PRODUCT_VALKEY], PROGRAM_SERVER);
    plan->sentinel_binary = adds_sentinel ? sentinel_path(plan->binary) : nullptr;
    if (plan->sentinel_binary && !file_is_program(plan->sentinel_binary))
        return cli_refuse(
            "--sentinel: %s is missing. On every node, install it or run: ln -s %s %s",
            plan->sentinel_binary, plan->binary, plan->sentinel_binary);
    return plan->sentinel_binary ? validate_owner("--sentinel", plan->sentinel_binary) : CLI_DONE;
}

/* Refuses a program unless its output contains `proof`. One that is not installed passes. */
static int require_tls(const char *const *argv, const char *user, const char *proof)
{
    const struct privileges privileges = privileges_of_user(user);
    const struct run_options options = {.deadline = deadline_in(VERSION_MS), .user = &privileges};
    cleanup_run struct run_result result = {};
    int rc;

    if (!argv[0])
        return CLI_DONE;
    rc = run_program_as(&options, argv, &result);
    if (rc)
        return cli_refuse("--tls: the user %s cannot run %s: %s", user, argv[0], strerror(-rc));
    if (!strstr(result.output, proof))
        return cli_refuse("--tls: %s was built without TLS; expected a build that supports it.",
                          argv[0]);
    return CLI_DONE;
}

int setup_require_tls_support(const struct plan *plan)
{
    const char *installed = product_default_program(PROGRAM_SERVER);
    /* A server with TLS misses its certificate, and exits before it opens a port or any data. */
    const char *const server[] = {plan->binary ? plan->binary : installed,
                                  "--port",
                                  "0",
                                  "--tls-replication",
                                  "yes",
                                  nullptr};
    const char *const haproxy[] = {run_find_program("haproxy"), "-vv", nullptr};

    if (!plan_uses_tls(plan))
        return CLI_DONE;
    if (!plan->has.redis && require_tls(server, plan_server_name(plan), "tls-cert-file"))
        return CLI_NOT_DONE;
    if (!plan_adds_haproxy(plan) || plan_count_proxies(plan))
        return CLI_DONE;
    return require_tls(haproxy, "nobody", "+OPENSSL");
}

/* Returns the version of the plan's server, or NULL if it is unknown. The caller frees it. */
static char *query_server_version(const struct plan *plan)
{
    const struct privileges user = privileges_of_user(plan_server_name(plan));

    return software_query_version(SOFTWARE_REDIS, plan->binary, geteuid() == 0 ? &user : nullptr);
}

int setup_require_server_version(const struct plan *plan)
{
    cleanup_free char *version = nullptr;

    if (plan->has.redis && !plan_sets_synchronous(plan))
        return CLI_DONE;
    version = query_server_version(plan);
    if (!software_shortcoming(SOFTWARE_REDIS, version))
        return CLI_DONE;
    return cli_refuse("Redis %s on this node is too old; expected Redis %s or later, or Valkey.",
                      version, software_minimum(SOFTWARE_REDIS));
}

/* Takes ownership of `found`, which is a version or NULL. */
static void warn_if_too_old(enum software software, char *found)
{
    cleanup_free char *version = found;
    const char *shortcoming = software_shortcoming(software, version);

    if (shortcoming)
        fprintf(stderr, "Warning: %s %s on this node is too old: %s. Install %s or later.\n",
                software_name(software), version, shortcoming, software_minimum(software));
}

void setup_warn_of_old_programs(const struct plan *plan)
{
    warn_if_too_old(SOFTWARE_REDIS, query_server_version(plan));
    warn_if_too_old(SOFTWARE_PACEMAKER,
                    software_query_version(SOFTWARE_PACEMAKER, nullptr, nullptr));
    if (plan_count_proxies(plan)) /* The other programs do not run on this node. */
        return;
    if (plan_adds_haproxy(plan))
        warn_if_too_old(SOFTWARE_HAPROXY,
                        software_query_version(SOFTWARE_HAPROXY, nullptr, nullptr));
    if (plan->wants_vrrp && !plan->has.vrrp)
        warn_if_too_old(SOFTWARE_KEEPALIVED,
                        software_query_version(SOFTWARE_KEEPALIVED, nullptr, nullptr));
}

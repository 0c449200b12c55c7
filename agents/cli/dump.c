// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks an RDB file for `backup` and `restore`, and finds Redis's programs for them. The server's
 * parameters are those that its redis-watch has on this node.
 */
#include "cli/cli.h"

#include "lib/process/run.h"
#include "redis/companion.h"
#include <string.h>
#include <time.h>

#define OPEN_MS  10000
#define CHECK_MS (60 * 60 * 1000)
#define CTIME    "AUX FIELD ctime = '"
#define KEYS     "[info] "

int dump_open(struct dump *dump, const char *resource)
{
    int rc;

    dump->context = companion_context("redis", resource, "");
    dump->context.deadline = deadline_in(OPEN_MS);
    rc = companion_params_read(&dump->context, redis_param_table, &dump->params);
    if (rc)
        return cli_refuse("the parameters of %s cannot be read here: %s", resource, strerror(-rc));
    redis_server_open(&dump->server, &dump->context, &dump->params);
    return CLI_DONE;
}

const char *dump_program(const struct dump *dump, const char *name)
{
    const char *server = dump->server.binary, *end = server ? strrchr(server, '-') : NULL;

    return end ? phrase("%.*s-%s", (int)(end - server), server, name) : phrase("redis-%s", name);
}

/* It lists what is in the head of the file, and at the end "[info] 2001 keys read". */
int dump_check(struct dump *dump, const char *path)
{
    const char *program = dump_program(dump, "check-rdb");
    const char *const argv[] = {program, path, NULL};
    cleanup_run struct run_result result = {0};
    int rc = run_program(argv, deadline_in(CHECK_MS), &result);
    const char *saved = rc ? NULL : strstr(result.output, CTIME);
    const char *keys = rc ? NULL : strstr(result.output, KEYS);

    dump->saved_s = saved ? strtoll(saved + strlen(CTIME), NULL, 10) : time(NULL);
    dump->keys = keys ? strtoll(keys + strlen(KEYS), NULL, 10) : 0;
    if (rc)
        rc = cli_refuse("%s cannot be run: %s", program, strerror(-rc));
    else if (result.exit_code)
        rc = cli_refuse("%s refuses %s", program, path);
    return rc;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * How `redis-ha check` asks a node: by redis-selfcheck there. That is a program of its own, since
 * much of what it asks may hang: it is killed then, and has told the rest.
 */
#include "common/redis/report.h"

#include "lib/base/util.h"
#include "lib/process/run.h"
#include <errno.h>
#include <string.h>

#define HEAD      "redis-ha-checked 1 "
#define REASON    "ocf-exit-reason:" /* how an agent's functions tell why a start would fail */
#define FACTS_MAX 7000               /* bytes: a message has 8192 */

bool request_matches(const char *text, const char *word, const char *resource)
{
    char said[32], of[256];

    return sscanf(text, "%31s 1 %255s", said, of) == 2 && str_eq(said, word) &&
           str_eq(of, resource);
}

static struct {
    const char *resource, *node;
    char *answer;
    selfcheck_fn *fn;
} job;

/* On the worker's thread. */
static int job_run(void *data)
{
    const char *const argv[] = {RHA_LIBEXEC_DIR "/redis-selfcheck", job.resource, job.node, NULL};
    cleanup_run struct run_result result = {0};

    (void)run_program(argv, deadline_in(SELFCHECK_MS), &result);
    job.answer = xasprintf(HEAD "%s %s\n%.*s", job.resource, job.node, FACTS_MAX,
                           result.output ? result.output : "");
    return 0;
}

static void job_done(void *data, int rc)
{
    job.fn(data, job.answer);
    free(job.answer);
}

int selfcheck_start(struct worker *worker, const char *resource, const char *node, selfcheck_fn *fn)
{
    if (worker_busy(worker))
        return -EBUSY;
    job.resource = resource;
    job.node = node;
    job.fn = fn;
    return worker_start(worker, job_run, job_done);
}

bool selfcheck_read(const void *bytes, size_t length, const char *resource,
                    char node[SELFCHECK_NODE_SIZE], struct strlist *facts)
{
    cleanup_free char *text = strndup(bytes, length);
    cleanup_free char *head = xasprintf(HEAD "%s ", resource);
    char *rest = text, *line = strsep(&rest, "\n");

    if (!str_starts(line, head) || sscanf(line + strlen(head), "%63s", node) != 1)
        return false;
    while ((line = strsep(&rest, "\n"))) {
        str_one_line(line);
        if (str_starts(line, REASON))
            strlist_assign(facts, xasprintf("start=%s", line + strlen(REASON)));
        else if (strchr(line, '='))
            strlist_assign(facts, xstrdup(line));
    }
    return true;
}

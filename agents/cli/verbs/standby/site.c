// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameter `upstream` is the only thing that these verbs change in the cluster. redis-watch
 * does the rest (docs/dev/protocol.md).
 */
#include "agents/cli/verbs/standby/site.h"

#include "agents/cli/facts/facts.h"
#include "agents/cli/rules/rules.h"
#include "agents/cli/verbs/safeguards/maintenance_lock.h"
#include "agents/cli/verbs/safeguards/prepare_reload.h"
#include "lib/base/fd.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>

constexpr int TEST_MS = 12000;
constexpr int RETEST_MS = 1000; /* A node ignores a request while it runs an earlier test. */
/* The replicas have this long to come close, while clients write. */
constexpr int APPROACH_MS = 15000;
constexpr int CLOSE_MS = 700;
constexpr int PAUSE_MS = 3000;
constexpr int PREPARE_MS = 15000;
constexpr int REPLY_MS = 3000;

static int check_cluster(const struct gathered *gathered)
{
    const struct facts *facts = gathered->facts[0];

    if (!gathered->cluster)
        return refuse_unchanged("%s", facts_pacemaker_problem(facts));
    if (facts->watch != FACTS_RESPONDED)
        return refuse_unchanged("this command needs Redis to run on this node; use another node");
    if (!facts->quorate)
        return refuse_unchanged("this node has no quorum");
    if (!facts->managed || *facts->locked_by)
        return refuse_unchanged("Redis is unmanaged, or is being restarted; see redis-ha status");
    for_each_node (node, facts)
        if (node->unclean)
            return refuse_unchanged("%s has not been fenced; see redis-ha status", node->name);
    return CLI_DONE;
}

static const char *read_parameter(const struct gathered *gathered, const char *name)
{
    const char *value = pacemaker_param(gathered->cluster, gathered->facts[0]->resource, name);

    return str_is_empty(value) ? nullptr : text_format("%s", value);
}

int site_open(struct site *site, const struct cli_args *args)
{
    cleanup_gathered struct gathered gathered = {};
    int rc;

    site->lock_fd = -1;
    site->inspector =
        (struct unprivileged){.program = INSPECT_PROGRAM, .reply_max = INSPECT_COMMAND_MAX};
    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    setvbuf(stdout, nullptr, _IOLBF,
            0); /* The operator needs the output if the command is killed. */
    gather(args->resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    rc = check_cluster(&gathered);
    if (!rc)
        rc = cli_open_dump(&site->dump, args->resource);
    if (rc)
        return rc;
    site->resource = args->resource;
    site->report = gathered.facts[0]->report;
    site->upstream = read_parameter(&gathered, "upstream");
    site->auth_file = read_parameter(&gathered, "upstream_auth_file");
    site->is_confirmed = strlist_lookup(&args->options, "yes");
    site->lock_fd = open(site->dump.context.run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (flock(site->lock_fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK)
        return refuse_unchanged("another follow or take-over is running on this node");
    return CLI_DONE;
}

void site_close(struct site *site)
{
    upstream_login_close(&site->login);
    unprivileged_close(&site->inspector);
    redis_server_close(&site->dump.server);
    cleanup_closep(&site->lock_fd);
}

bool site_runs(const struct report_node *node)
{
    return node->presence == REPORT_PRESENT && node->status != PROTOCOL_STATUS_DOWN &&
           !node->is_hung;
}

static bool have_all_tested(const struct report *report, const char *id)
{
    for_each_node (node, report)
        if ((site_runs(node) || str_eq(node->name, report->node)) &&
            node->tested.test_id != strtoull(id, nullptr, 10))
            return false;
    return report_find(report, report->node);
}

static int run_test(struct site *site, const char *address, const char *auth_file)
{
    const char *id = text_format("%" PRId64, clock_ms()), *problem;
    const char *request =
        text_format(UPSTREAM_REQUEST_TEST " %s %s %s", id, address, auth_file ? auth_file : "");
    struct deadline deadline = deadline_in(TEST_MS);

    upstream_login_close(&site->login);
    (void)upstream_login_open(&site->login, &site->dump.server, address, auth_file);
    do {
        problem = cli_watch_request(site->resource, UPSTREAM_REQUEST, request);
        if (!problem && cli_wait(&site->report, RETEST_MS, id, have_all_tested)) {
            site->tested = report_find(&site->report, site->report.node)->tested;
            return CLI_DONE;
        }
    } while (!problem && deadline_left_ms(deadline) > 0);
    return refuse_unchanged("%s could not be tested: %s", address,
                            problem ? problem : "not all nodes have replied");
}

/*
 * A cluster closes its clients at each change of role, and when the pause of a handover ends. One
 * failed test thus says nothing about the upstream.
 */
int site_test(struct site *site, const char *address, const char *auth_file)
{
    int rc = run_test(site, address, auth_file);

    if (rc)
        return rc;
    for_each_node (node, &site->report)
        if (site_runs(node) && node->tested.state == UPSTREAM_UNUSABLE)
            return run_test(site, address, auth_file);
    return CLI_DONE;
}

int site_check_memory(const struct site *site)
{
    for_each_node (node, &site->report)
        if (site_runs(node) && node->tested.exceeds_memory)
            return refuse_unchanged(
                "the dataset of %s (%s) exceeds maxmemory or the memory of %s, "
                "which as the primary "
                "would evict keys or reject writes. Raise that limit to at least %s on all nodes",
                site->tested.address, format_bytes((int64_t)site->tested.memory), node->name,
                rules_maxmemory_for(site->tested.memory));
    return CLI_DONE;
}

int site_confirm(const struct site *site, const char *word)
{
    return site->is_confirmed ? CLI_DONE : cli_confirm(word);
}

void site_prepare_reload(struct site *site)
{
    const char *problem;

    if (site->is_prepared)
        return;
    site->is_prepared = true;
    problem = prepare_reload(site->resource, deadline_in(PREPARE_MS));
    if (problem)
        fprintf(stderr, "Warning: Pacemaker may restart the servers, because %s.\n", problem);
}

const char *site_set_parameter(struct site *site, const char *name, const char *value)
{
    const char *const set[] = {
        "crm_resource", "--resource",        site->resource, "--set-parameter",
        name,           "--parameter-value", value,          nullptr};
    const char *const delete[] = {"crm_resource",       "--resource", site->resource,
                                  "--delete-parameter", name,         nullptr};

    site_prepare_reload(site);
    if (run_pacemaker_tool(value ? set : delete) == 0)
        return nullptr;
    return text_format("the parameter %s could not be changed: %s", name, tool_failure());
}

const char *site_command(struct site *site, const char *const *command, const char **reply)
{
    char *text;
    int rc =
        inspect_command(&site->inspector, &site->login.endpoint, command, false, REPLY_MS, &text);

    if (reply)
        *reply = text;
    (void)text_own(text);
    return rc ? text : nullptr;
}

static bool is_upstream(const struct site *site, const struct redis_endpoint *server)
{
    return server == &site->login.endpoint;
}

int site_query_info(struct site *site, const struct redis_endpoint *server, struct redis_info *info)
{
    cleanup_free char *text = nullptr;
    int rc;

    if (!is_upstream(site, server))
        return dump_query_info(server, info);
    rc = inspect_command(&site->inspector, server, nullptr, false, REPLY_MS, &text);
    return rc ? rc : redis_info_parse(text, info);
}

bool site_has_stream(struct site *site, const struct redis_endpoint *server,
                     const struct redis_info *source)
{
    struct redis_info info;

    if (site_query_info(site, server, &info) || info.loading)
        return false;
    if (str_eq(info.replid2, source->replid))
        return info.replid2_offset > redis_info_offset(source);
    return str_eq(info.replid, source->replid) &&
           redis_info_offset(&info) >= redis_info_offset(source);
}

/* Returns true if what the primary has now arrives within the time limit. */
static bool catches_up(struct site *site, const struct redis_endpoint *primary,
                       site_catch_up_fn *has_caught_up, int64_t limit_ms)
{
    struct redis_info source;
    struct deadline deadline;

    if (site_query_info(site, primary, &source))
        return false;
    deadline = deadline_in(limit_ms);
    while (!has_caught_up(site, &source))
        if (!deadline_sleep(deadline, SITE_POLL_MS))
            return false;
    return true;
}

struct write_pause *site_pause(struct site *site, const struct redis_endpoint *primary,
                               site_catch_up_fn *has_caught_up, const char **problem)
{
    struct deadline deadline = deadline_in(APPROACH_MS);
    struct write_pause *pause;

    *problem = "the standby does not catch up";
    while (!catches_up(site, primary, has_caught_up, CLOSE_MS))
        if (!deadline_sleep(deadline, CLOSE_MS))
            return nullptr;
    puts("Pausing writes.");
    pause = write_pause_open(primary, is_upstream(site, primary));
    if (!pause) {
        *problem = "CLIENT PAUSE WRITE has failed; it needs Redis 6.2 and that permission";
        return nullptr;
    }
    if (catches_up(site, primary, has_caught_up, PAUSE_MS)) {
        if (write_pause_is_intact(pause))
            return pause;
        *problem = "writes did not stay paused";
    }
    (void)write_pause_close(&pause);
    return nullptr;
}

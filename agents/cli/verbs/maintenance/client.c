// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha cli: replaces this process by the server's own redis-cli. The password is passed in the
 * environment, and only to a port that is known to belong to a server or its gate.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/verbs/backup/dump_cluster.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/resource/product.h"
#include "lib/process/run.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

constexpr int REPORT_MS = 2000;
constexpr int OWNER_MS = 1000;

/* ---- The server ---- */

/* A server that hangs or refuses the login is still ours, and redis-cli shows what it does. */
static int select_local(const struct dump *dump, struct redis_endpoint *endpoint)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc;

    *endpoint = dump->server.endpoint;
    rc = redis_client_open(endpoint, deadline_in(OWNER_MS), &client, &problem);
    if (rc && rc != -ETIMEDOUT && !redis_client_was_refused(rc))
        return cli_refuse("%s.", problem);
    return CLI_DONE;
}

static int select_node(const struct dump *dump, const struct report *report, const char *name,
                       struct redis_endpoint *endpoint)
{
    const struct report_node *node = report_find(report, name);

    if (!node)
        return cli_refuse_node(report, name);
    if (str_eq(name, report->node))
        return select_local(dump, endpoint);
    /* Any user of that node could be listening on the port of a server that is down. */
    if (node->presence != REPORT_PRESENT ||
        (node->status == PROTOCOL_STATUS_DOWN && !node->is_hung))
        return cli_refuse("Redis is not known to run on %s. See redis-ha status.", name);
    *endpoint = dump_endpoint(dump, node);
    return CLI_DONE;
}

static int select_primary(const struct dump *dump, const struct report *report,
                          struct redis_endpoint *endpoint)
{
    const struct report_node *primary = report_find(report, report->primary);

    if (report->state != REPORT_HAS_PRIMARY || !primary)
        return cli_refuse("there is no primary. To reach a server, add --node NODE.");
    if (!report->quorum_servers && primary->gate.state != GATE_OPEN)
        return select_node(dump, report, primary->name, endpoint);
    if (primary->gate.state != GATE_OPEN)
        return cli_refuse("the gate on %s is not open; see redis-ha status. To reach the server "
                          "itself, add --node %s.",
                          primary->name, shell_quoted(primary->name));
    *endpoint = dump_endpoint(dump, primary);
    endpoint->port = primary->gate.port;
    return CLI_DONE;
}

/* ---- The program ---- */

/* Redis's user may have named the file, so root passes on a copy that was read as that user. */
static int add_tls_file(struct strlist *argv, const char *option, const struct privileges *user,
                        const char *file, const char *directory)
{
    cleanup_free char *copy = nullptr, *problem = nullptr;
    int fd;

    if (!file && !directory)
        return CLI_DONE;
    fd = redis_tls_copy(user, file, directory, &copy, &problem);
    if (fd < 0)
        return cli_refuse("%s.", problem);
    (void)fcntl(fd, F_SETFD, 0);
    strlist_add_pair(argv, option, copy);
    return CLI_DONE;
}

static int add_tls(struct strlist *argv, const struct redis_tls_files *tls)
{
    strlist_append(argv, "--tls", nullptr);
    if (add_tls_file(argv, "--cacert", tls->ca_user, tls->ca_file, tls->ca_dir) ||
        add_tls_file(argv, "--cert", tls->cert_user, tls->cert_file, nullptr))
        return CLI_NOT_DONE;
    return add_tls_file(argv, "--key", tls->cert_user, tls->key_file, nullptr);
}

static void add_login(struct strlist *argv, const struct redis_endpoint *endpoint, const char *user)
{
    strlist_add_pair(argv, "--user", user ? user : endpoint->username);
    if (user)
        return;
    unsetenv("VALKEYCLI_AUTH");
    if (endpoint->password)
        setenv("REDISCLI_AUTH", endpoint->password, true);
    else
        unsetenv("REDISCLI_AUTH");
}

/* This returns only after a failure. */
static int run_client(const struct cli_args *args, const struct dump *dump,
                      const struct redis_endpoint *endpoint)
{
    const char *binary = dump->server.binary;
    cleanup_free char *program = binary ? product_find_tool(binary, PROGRAM_CLIENT) : nullptr;
    cleanup_strlist struct strlist argv = {};

    if (!program)
        return cli_refuse("%s is not installed.", product_of(binary)->programs[PROGRAM_CLIENT]);
    if (dump->server.auth_problem)
        return cli_refuse("%s.", dump->server.auth_problem);
    strlist_append(&argv, program, "-e", nullptr);
    if (endpoint->unix_path)
        strlist_add_pair(&argv, "-s", endpoint->unix_path);
    else
        strlist_append(&argv, "-h", endpoint->host, "-p", text_format("%d", endpoint->port),
                       nullptr);
    if (endpoint->tls && add_tls(&argv, endpoint->tls))
        return CLI_NOT_DONE;
    add_login(&argv, endpoint, strlist_lookup(&args->options, "user"));
    for (char **argument = args->command; *argument; argument++)
        strlist_append(&argv, *argument, nullptr);
    return cli_refuse("%s cannot be run: %s.", program,
                      strerror(-run_instead((const char *const *)argv.item)));
}

/* ---- The command ---- */

static int run_with_report(const struct cli_args *args, const struct report *report,
                           struct dump *dump)
{
    const char *node = strlist_lookup(&args->options, "node");
    struct redis_endpoint endpoint = {};
    int rc = cli_open_dump(dump, report->resource);

    if (!rc)
        rc = node ? select_node(dump, report, node, &endpoint)
                  : select_primary(dump, report, &endpoint);
    return rc ? rc : run_client(args, dump, &endpoint);
}

/* Only redis-watch knows the other servers. The parameters of the local one are in the CIB. */
static int run_without_report(const struct cli_args *args, struct dump *dump)
{
    cleanup_gathered struct gathered gathered = {};
    const struct facts_node *here;
    struct redis_endpoint endpoint = {};

    gather(args->resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    if (dump_open_gathered(dump, &gathered))
        return CLI_NOT_DONE;
    here = gather_local_node(gathered.facts[0]);
    if (!here || !str_eq(here->name, strlist_lookup(&args->options, "node")))
        return cli_refuse("redis-watch does not respond on this node, so only its own server can "
                          "be reached, with --node. Use another node for the others.");
    return select_local(dump, &endpoint) ? CLI_NOT_DONE : run_client(args, dump, &endpoint);
}

int cli_client(const struct cli_args *args)
{
    cleanup_strlist struct strlist resources = cli_local_resources();
    const char *resource = resources.count == 1 ? resources.item[0] : nullptr;
    struct dump dump = {};
    struct report report;
    int rc;

    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    if (args->resource)
        resource = args->resource;
    if (resource && report_query(resource, REPORT_NOW, deadline_in(REPORT_MS), &report) == 0)
        rc = run_with_report(args, &report, &dump);
    else
        rc = run_without_report(args, &dump);
    redis_server_close(&dump.server);
    return rc;
}

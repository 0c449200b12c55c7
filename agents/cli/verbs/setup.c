// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha setup: prints the commands that make a cluster of corosync's nodes one of Redis, or that
 * add to one, and writes the files of each node into a folder here. It changes nothing else. plan.c
 * makes their text from crm-examples/. The options and the password are settled here.
 */
#include "cli/support/cli.h"

#include "cli/verbs/plan.h"
#include "lib/corosync/votes.h"
#include "lib/pacemaker/cib.h"
#include "lib/redis/credentials.h"
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

#define DIRECTORY   "files"
#define EXAMPLE_MAX 65536
#define NAMES_MS    10000
#define INSTALLED   "/etc/redis-ha/auth"

#define PASSWORD_SIZE 33

/* ---- what is wanted ---- */

/* IP or IP/BITS, into `address`; a node's own address would be taken from it. `shown`: the one that
 * the examples have. */
static int read_address(struct plan *plan, const char *option, const char *given, const char *shown,
                        char *address)
{
    cleanup_free char *text = xstrdup(given);
    char *slash = strchr(text, '/');
    int64_t bits;

    if (slash)
        *slash = '\0';
    if (!address_is_number(text) ||
        (slash && parse_int64(slash + 1, 1, strchr(text, ':') ? 128 : 32, &bits)))
        return cli_refuse("%s: expected a free address such as %s/24", option, shown);
    for (size_t i = 0; i < plan->nodes.count; i++)
        if (str_eq(plan->nodes.node[i].address, text))
            return cli_refuse("%s: a node has it; expected a free one", option);
    snprintf(address, sizeof(plan->address), "%s", text);
    strlist_add_pair(
        &plan->words, text_format("ip=%s cidr_netmask=24", shown),
        text_format("ip=%s%s%s", text, slash ? " cidr_netmask=" : "", slash ? slash + 1 : ""));
    return CLI_DONE;
}

/* NAME:PORT of a Redis beside the one that is there. Its names count before those that are found
 * later. */
static int read_second(struct plan *plan, const char *text)
{
    const char *colon = strchr(text, ':');
    size_t length = colon ? (size_t)(colon - text) : 0;
    int64_t port;

    if (!length || length >= sizeof(plan->second) - 8 ||
        strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-") != length ||
        parse_int64(colon + 1, 1, 65535, &port))
        return cli_refuse("--second: expected a name and a free port, such as cache:6390");
    snprintf(plan->second, sizeof(plan->second), "%.*s", (int)length, text);
    plan->port = (int)port;
    strlist_add_pair(&plan->words, " ocf:redis-ha:redis",
                     text_format(" ocf:redis-ha:redis config=/etc/%s/%s.conf",
                                 plan->valkey ? "valkey" : "redis", plan->second));
    strlist_add_pair(&plan->words, " redis-clone", text_format(" %s-clone", plan->second));
    strlist_add_pair(&plan->words, " redis", text_format(" %s", plan->second));
    strlist_add_pair(&plan->words, " floating-ip", text_format(" %s-ip", plan->second));
    strlist_add_pair(&plan->words, "floating-ip", text_format("%s-ip", plan->second));
    return CLI_DONE;
}

static int read_voter(struct plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->nodes.count; i++)
        if (str_eq(plan->nodes.node[i].name, name)) {
            plan->only_votes[i] = true;
            return CLI_DONE;
        }
    return cli_refuse("--voter: corosync knows no node of that name");
}

static int read_nodes(struct nodes *nodes)
{
    int rc = nodes_read(nodes);

    if (!rc)
        rc = cib_name_nodes(nodes, deadline_in(NAMES_MS));
    if (rc)
        return cli_refuse("the nodes of the cluster are not known: %s",
                          rc == -ENOTCONN ? "corosync does not run here" : strerror(-rc));
    nodes_resolve(nodes);
    return CLI_DONE;
}

/* Returns true if both sides of a network partition can be quorate. */
static bool can_split(const struct nodes *nodes)
{
    struct votes votes;

    return votes_read(nodes, &votes) == 0 && votes_split_by(&votes);
}

static int read_options(struct plan *plan, const struct cli_args *words)
{
    const char *address = strlist_lookup(&words->options, "address");
    int rc =
        address ? read_address(plan, "--address", address, "192.0.2.10", plan->address) : CLI_DONE;

    plan->crmsh = strlist_lookup(&words->options, "crmsh");
    plan->haproxy = strlist_lookup(&words->options, "haproxy") ||
                    (address && !*plan->second && !plan->has.redis &&
                     !strlist_lookup(&words->options, "no-haproxy"));
    plan->sentinel = strlist_lookup(&words->options, "sentinel");
    for (size_t i = 0; !rc && i < words->options.count; i++)
        if (str_starts(words->options.item[i], "voter="))
            rc = read_voter(plan, words->options.item[i] + strlen("voter="));
    if (rc || !*plan->readers)
        return rc;
    if (str_eq(plan->readers, plan->address))
        return cli_refuse("--readers: --address has it; expected another one");
    /* Behind HAProxy Redis may listen at its node's own address alone: give_port() of plan.c. */
    if (plan->haproxy || (plan->has.haproxy && !*plan->second))
        return cli_refuse(
            "--readers: with HAProxy readers use port 6381, which falls back to the primary");
    return CLI_DONE;
}

/* ---- what is there ---- */

#define CONFIGURATION "/all/configuration"
#define OPTION        CONFIGURATION "/crm_config//nvpair"
#define OURS          CONFIGURATION "//primitive[@provider='redis-ha' and @type='%s']"

/* A colocation with a resource of ours, or with what it is part of. */
#define PLACED "//rsc_colocation[@with-rsc = " OURS "/ancestor-or-self::*/@id]"
#define ADDRESS                                                                                    \
    CONFIGURATION "//primitive[starts-with(@type, 'IPaddr')]"                                      \
                  "[ancestor-or-self::*/@id = (" PLACED " | " PLACED ")/@rsc]/@id"
/* As setup has made it. */
#define FOLLOWS_PRIMARY PLACED "[@id = concat(@rsc, '-place')]"
#define READERS         "//rsc_location[@id = concat(@rsc, '-on-servers')]/@rsc"
#define HAS_IP          CONFIGURATION "//primitive[instance_attributes/nvpair[@name='ip' and @value='%s']]"

/* A watchdog needs no device. */
#define FENCING                                                                                    \
    CONFIGURATION "//primitive[@class='stonith'] | " OPTION                                        \
                  "[@name='stonith-enabled' or @name='fencing-enabled']" CIB_IS_FALSE " | " OPTION \
                  "[contains(@name, '-watchdog-timeout') and @value!='0']"
/* Somebody has chosen them. */
#define CHOSEN                                                                                     \
    OPTION                                                                                         \
    "[@name='no-quorum-policy' or @name='start-failure-is-fatal' or @name='transition-delay']"

/* Defaults by which nothing runs that does not say otherwise, as Db2's db2cm sets them. */
#define HOLDS_ALL                                                                                  \
    CONFIGURATION "/rsc_defaults//nvpair[@name='is-managed' or @name='maintenance' or "            \
                  "@name='target-role']"

/* But for the addresses that are ours. */
#define SERVICES                                                                                   \
    CONFIGURATION                                                                                  \
    "//primitive[@class!='stonith' and not(@provider='redis-ha')][not(@id = (" ADDRESS             \
    " | " READERS "))]"

#define SENTINEL_PORTS 20000 /* 6379 and 26379, 6390 and 26390 */

/* What nothing is called yet. */
static const char *free_id(const struct cluster_status *monitor, const char *wanted)
{
    const char *id = wanted;

    for (int i = 2;
         cluster_status_has(monitor, CONFIGURATION "//*[@id='%s' or @id='%s-clone']", id, id); i++)
        id = text_format("%s-%d", wanted, i);
    return id;
}

/* The resource that is `example` in the examples has the id to which the path leads. If there is
 * none it gets a free one. Returns whether there is one. */
static bool name_resource(struct plan *plan, const struct cluster_status *monitor,
                          const char *example, const char *path)
{
    const char *found = text_own(cluster_status_text(monitor, "%s", path));
    const char *id = found ? found : free_id(monitor, example);

    strlist_add_pair(&plan->words, text_format(" %s-clone", example),
                     found ? text_format(" %s", pacemaker_clone(monitor, id))
                           : text_format(" %s-clone", id));
    strlist_add_pair(&plan->words, text_format(" %s", example), text_format(" %s", id));
    return found;
}

static int name_readers(struct plan *plan, const struct cluster_status *monitor)
{
    const char *id =
        free_id(monitor, text_format("%s%sreaders-ip", plan->second, *plan->second ? "-" : ""));

    strlist_append(&plan->words, " readers-ip", text_format(" %s", id), "readers-ip", id, NULL);
    plan->has.readers = cluster_status_has(monitor, HAS_IP "[@id = " READERS "]", plan->readers);
    if (!plan->has.readers && cluster_status_has(monitor, HAS_IP, plan->readers))
        return cli_refuse("--readers: a resource has it; expected a free one");
    return CLI_DONE;
}

static int look_what_is_there(struct plan *plan)
{
    cleanup_cluster_status struct cluster_status *monitor = NULL;
    int rc = cluster_status_query(deadline_in(NAMES_MS), &monitor);

    if (rc)
        return cli_refuse("Pacemaker does not say what it has: %s", strerror(-rc));
    plan->has.redis = name_resource(plan, monitor, "redis", text_format(OURS "/@id", "redis"));
    plan->has.sentinel = name_resource(
        plan, monitor, "sentinel",
        *plan->second ? text_format(OURS "[.//nvpair[@name='redis' and @value='%s']]/@id",
                                    "sentinel", plan->second)
                      : text_format(OURS "/@id", "sentinel"));
    if (*plan->second)
        strlist_add_pair(&plan->words, ":sentinel",
                         text_format(":sentinel redis=%s port=%d", plan->second,
                                     SENTINEL_PORTS + plan->port % SENTINEL_PORTS));
    plan->has.haproxy =
        name_resource(plan, monitor, "haproxy", text_format(OURS "/@id", "haproxy"));
    plan->has.address =
        name_resource(plan, monitor, "floating-ip", text_format(ADDRESS, "redis", "haproxy"));
    plan->has.follows_primary = cluster_status_has(monitor, FOLLOWS_PRIMARY, "redis");
    if (!plan->has.redis && cluster_status_has(monitor, PACEMAKER_HEARTBEAT))
        return cli_refuse("ocf:heartbeat:redis runs Redis here. " FACTS_WAY_HERE);
    plan->has.fencing = cluster_status_has(monitor, FENCING);
    plan->has.opt_in =
        cluster_status_has(monitor, OPTION "[@name='symmetric-cluster']" CIB_IS_FALSE);
    plan->has.services = cluster_status_has(monitor, SERVICES, "redis", "haproxy");
    plan->has.others = plan->has.services || cluster_status_has(monitor, CHOSEN);
    if (plan->has.services)
        strlist_add_pair(&plan->words, ":haproxy", ":haproxy config=/etc/haproxy/redis.cfg");
    if (cluster_status_has(monitor, HOLDS_ALL))
        strlist_add_pair(&plan->words, " meta ",
                         " meta is-managed=true maintenance=false target-role=Started ");
    if (*plan->second && !plan->has.redis)
        return cli_refuse("--second: there is no first Redis. Leave that out.");
    if (*plan->second) {
        plan->has.redis = cluster_status_has(monitor, OURS "[@id='%s']", "redis", plan->second);
        plan->has.address = plan->has.follows_primary = false;
    }
    return *plan->readers ? name_readers(plan, monitor) : CLI_DONE;
}

/* ---- the files ---- */

/* Whether nodes need any. */
static bool has_files(const struct plan *plan)
{
    return !plan->has.redis || plan_adds_haproxy(plan);
}

/* That of the last time, so that files which are in place already stay right. */
static int find_password(char **password)
{
    struct credentials credentials = {0};
    cleanup_free char *problem = NULL;
    int rc = credentials_read(access(DIRECTORY "/auth", F_OK) ? INSTALLED : DIRECTORY "/auth",
                              &credentials, &problem);

    *password = steal_pointer(&credentials.password);
    credentials_clear(&credentials);
    if (*password)
        return CLI_DONE;
    if (rc && rc != -ENOENT)
        return cli_refuse("the password: %s", problem);
    *password = xcalloc(PASSWORD_SIZE, 1);
    rc = random_hex(*password, PASSWORD_SIZE);
    return rc ? cli_refuse("the password: %s", strerror(-rc)) : CLI_DONE;
}

/* They are installed with this program. */
static int read_example(const char *name, char **text)
{
    const char *path = text_format(RHA_DATA_DIR "/%s", name);
    int rc = file_read(path, EXAMPLE_MAX, text);

    return rc ? cli_refuse("%s: %s", path, strerror(-rc)) : CLI_DONE;
}

/* `password` NULL: the script that puts the others where they belong. */
static int write_file(const struct plan *plan, const char *name, const char *password)
{
    const char *path = text_format(DIRECTORY "/%s", name);
    cleanup_free char *example = NULL, *text = NULL;
    size_t size;
    FILE *out;
    int rc = password ? read_example(name, &example) : CLI_DONE;

    if (rc)
        return rc;
    out = open_memstream(&text, &size);
    if (!out)
        abort();
    if (password)
        plan_print_file(plan, example, password, out);
    else
        plan_print_install(plan, out);
    fclose(out);
    rc = file_write_atomic(path, text, 0600);
    return rc ? cli_refuse("%s: %s", path, strerror(-rc)) : CLI_DONE;
}

/* Whether only root can replace this folder, each one above it, and what root makes here. In a
 * sticky folder, such as /tmp, others may write but not replace what is root's. */
static bool is_roots_here(void)
{
    cleanup_free char *here = getcwd(NULL, 0);
    struct stat st;

    for (char *path = here; path; path = dirname(path)) {
        if (stat(path, &st) || st.st_uid || (st.st_mode & 022 && !(st.st_mode & S_ISVTX)))
            return false;
        if (str_eq(path, "/"))
            return true;
    }
    return false;
}

/* Root will run what is in the folder: nobody else may write there, or put another in its place. */
static int make_directory(void)
{
    struct stat directory;
    int rc;

    if (!is_roots_here())
        return cli_refuse("others may write into this folder, or into one above it: go to one of "
                          "root's, such as /root");
    rc = dir_make(DIRECTORY, 0700);
    if (rc || lstat(DIRECTORY, &directory))
        return cli_refuse("./" DIRECTORY ": %s", strerror(rc ? -rc : errno));
    if (!S_ISDIR(directory.st_mode) || directory.st_uid || directory.st_mode & 022)
        return cli_refuse("./" DIRECTORY
                          " is not root's alone: delete it, or go to another folder");
    return CLI_DONE;
}

static int write_files(const struct plan *plan)
{
    cleanup_secret char *password = NULL;
    int rc = make_directory();

    if (!rc && !plan->has.redis)
        rc = find_password(&password);
    if (!rc && password && !*plan->second)
        rc = write_file(plan, "auth", password);
    if (!rc && password)
        rc = write_file(plan, "redis.conf", password);
    if (!rc && plan_adds_haproxy(plan))
        rc = write_file(plan, "haproxy.cfg", ""); /* it takes the password from the file `auth` */
    return rc ? rc : write_file(plan, "install.sh", NULL);
}

/* ---- what is to be done with them ---- */

/* Where standard output goes, if that is a file, as it is typed. */
static const char *output_name(const struct plan *plan)
{
    char path[4096];
    struct stat st;
    ssize_t length = readlink("/proc/self/fd/1", path, sizeof(path) - 1);

    if (length <= 0 || fstat(STDOUT_FILENO, &st) || !S_ISREG(st.st_mode))
        return plan->crmsh ? "redis.crm" : "redis.sh";
    path[length] = '\0';
    return shell_quoted(strrchr(path, '/') ? strrchr(path, '/') + 1 : path);
}

static void tell(const struct plan *plan)
{
    const char *name = output_name(plan);
    int step = 0;

    fputs("Nodes, as corosync has them:", stderr);
    for (size_t i = 0; i < plan->nodes.count; i++)
        fprintf(stderr, "%s %s %s", i ? "," : "", plan->nodes.node[i].name,
                plan->nodes.node[i].address);
    fputc('\n', stderr);
    if (has_files(plan))
        fprintf(stderr,
                "%d. Copy the folder ./" DIRECTORY
                " to /root on each node, and run there: sh " DIRECTORY "/install.sh\n",
                ++step);
    if (plan_lacks_fencing(plan))
        fprintf(stderr, "%d. Read %s, and name your fence devices where it has " PLAN_DEVICE ".\n",
                ++step, name);
    if (plan_adds_readers(plan) && plan->has.redis)
        fprintf(stderr,
                "%d. See that redis.conf has `bind * -::*` on each node. Else Redis does not "
                "listen at %s.\n",
                ++step, plan->readers);
    fprintf(stderr, "%d. On one node: %s%s\n", ++step,
            plan->crmsh ? "crm configure load update " : "sh ", name);
    if (plan_adds_haproxy(plan) && plan->has.follows_primary)
        fprintf(stderr,
                "%d. Have your clients use ports 6380 and 6381 of the address. Port 6379 works on "
                "until you type the\n   same command once more: it then frees the address from the "
                "primary's node.\n",
                ++step);
    if (!plan->has.redis)
        fprintf(stderr,
                "%d. Delete the copies of the password, on each node: rm -r " DIRECTORY "\n",
                ++step);
    if (can_split(&plan->nodes))
        fputs("Two nodes need fencing: without it both may take writes after a cut, and one side's "
              "are lost.\n",
              stderr);
}

int cli_setup(const struct cli_args *words)
{
    static struct plan plan; /* it ends with the program */
    const char *second = strlist_lookup(&words->options, "second");
    const char *readers = strlist_lookup(&words->options, "readers");
    char *whole = NULL, *smallest = NULL, *for_readers = NULL;
    int rc = read_nodes(&plan.nodes);

    plan.valkey =
        !file_is_program("/usr/bin/redis-server") && file_is_program("/usr/bin/valkey-server");
    rc = rc || !second ? rc : read_second(&plan, second);
    rc =
        rc || !readers ? rc : read_address(&plan, "--readers", readers, "192.0.2.20", plan.readers);
    rc = rc ? rc : look_what_is_there(&plan);
    rc = rc ? rc : read_options(&plan, words);
    rc = rc ? rc : read_example(plan.crmsh ? "cluster.crm" : "cluster.pcs.sh", &whole);
    rc = rc ? rc : read_example(plan.crmsh ? "redis.crm" : "redis.sh", &smallest);
    rc = rc ? rc : read_example(plan.crmsh ? "readers.crm" : "readers.sh", &for_readers);
    if (!rc && !plan_is_needed(&plan))
        rc = cli_refuse("nothing to add: Pacemaker has all of this already");
    if (!rc && has_files(&plan))
        rc = write_files(&plan);
    if (rc)
        return rc;
    plan_print(&plan, text_own(whole), text_own(smallest), text_own(for_readers), stdout);
    if (fflush(stdout) || ferror(stdout))
        return cli_refuse("standard output: %s", strerror(errno));
    tell(&plan);
    return CLI_DONE;
}

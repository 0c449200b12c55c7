// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Describes every verb of redis-ha. To add a verb or an option, add it here and nowhere else.
 */
#include "agents/cli/verb_table.h"

/* Versions of clang-format disagree about these macros. */
/* clang-format off */
#define RESOURCE_OPTION \
    {.name = "resource", .value = "ID", \
     .help = "Select the Redis resource, if the cluster has several."}
#define PCS_OPTION \
    {.name = "pcs", .help = "Print remedies for pcs. This is the default if pcs is installed."}
#define CRMSH_OPTION {.name = "crmsh", .help = "Print remedies for crmsh."}
/* clang-format on */

const struct verb verb_table[] = {
    {
        .name = "status",
        .run = cli_status,
        .is_plugin = true,
        .summary = "Show whether clients can write, and what to do if not",
        .description =
            "The first line says whether clients can write. The lines below it give the cause of "
            "each problem and the action to take, and the affected nodes are marked with `>`. The "
            "first line and the exit status follow the conventions of monitoring plugins.\n"
            "The state is not OK while `check` would report an error. The nodes test themselves "
            "every few minutes for that, so an error on a node can take five minutes to appear.\n"
            "If the cluster has several Redis resources, there is one line for each, the worst "
            "first, and `--json` prints the object `{\"resources\": [...]}`.",
        .options =
            {
                {.name = "all",
                 .help =
                     "Show every finding in full, including symptoms, and what is known about each "
                     "node. Include this in bug reports."},
                {.name = "json", .help = "Print the same result as JSON."},
                {.name = "watch", .help = "Refresh every two seconds until interrupted."},
                PCS_OPTION,
                CRMSH_OPTION,
                RESOURCE_OPTION,
            },
        .exit_codes = {"OK: clients can write, and nothing needs attention.",
                       "DEGRADED: clients can write, but something needs attention.",
                       "DOWN: clients cannot write.",
                       "UNKNOWN: this node cannot determine the state, or the usage was wrong."},
        .example = "redis-ha status --watch",
    },
    {
        .name = "check",
        .run = cli_check,
        .summary = "Find configuration problems before they cause an outage",
        .description =
            "Checks all nodes for problems that would make a failover, a restart or a restore "
            "fail, and prints a remedy for each. It includes the findings of `status`, and tests "
            "each redis.conf with a scratch server. Requires root.\n"
            "Run a remedy on the node under which it is listed, and a remedy for all nodes on any "
            "one of them. A change to redis.conf takes effect when that server next starts.",
        .options =
            {
                {.name = "all",
                 .help =
                     "Show symptoms and each node's findings in full, and the checks that passed."},
                {.name = "json", .help = "Print the result as JSON, in the format of `status`."},
                PCS_OPTION,
                CRMSH_OPTION,
                RESOURCE_OPTION,
            },
        .exit_codes = {"No problems were found.", "Problems were found, or the check did not run."},
        .example = "redis-ha check --all",
    },
    {
        .name = "findings",
        .run = cli_findings,
        .operand = "ID",
        .summary = "Explain a finding of status or check",
        .description =
            "Explains the finding ID and its remedy, or lists all findings. The IDs appear in the "
            "output of `status` and `check`, in alerts, and in exit reasons.",
        .options = {{.name = "markdown",
                     .help = "Print the reference of all findings as Markdown."},
                    PCS_OPTION,
                    CRMSH_OPTION},
        .exit_codes = {"The explanation was printed.", "There is no such finding."},
        .example = "redis-ha findings fencing-failed",
    },
    {
        .name = "history",
        .run = cli_history,
        .needs_server = true,
        .needs_local_watch = true,
        .summary = "List recent failovers and switchovers",
        .description =
            "Lists the last eight promotions, newest first, with the previous and the new "
            "primary, the write downtime, the amount of lost writes and the cause.\n"
            "The loss is a lower bound. Without synchronous mode, a failed primary may have "
            "acknowledged writes that no other node knows about.\n"
            "A proxy node does not keep the history, so run this on a server.",
        .options = {{.name = "json", .help = "Print the list as JSON."}, RESOURCE_OPTION},
        .exit_codes = {"The list was printed.",
                       "The local redis-watch does not respond, or this is a proxy node."},
        .example = "redis-ha history --json",
    },
    {
        .name = "switchover",
        .run = cli_switchover,
        .needs_server = true,
        .needs_ring = true,
        .operand = "NODE",
        .needs_local_watch = true,
        .summary = "Move the primary role to a replica without losing writes",
        .description =
            "Promotes NODE, or else the most up-to-date replica. Among replicas that are equally "
            "up to date, the lowest `replica-priority` wins, and one with priority 0 is never "
            "promoted. No constraint is left behind, even if the command is interrupted.\n"
            "If the target lags, the command shows the lag and waits for up to two minutes, while "
            "clients continue to write. It gives up earlier if the lag shrinks too slowly. The "
            "primary then pauses writes for at most a second, until the target has the last one. "
            "If that is not enough, writes resume and the switchover is canceled.\n"
            "The switchover is complete when the new primary accepts writes and has a replica. The "
            "command then lists the state and the replication lag of every replica. Otherwise it "
            "says what is missing.",
        .options =
            {
                {.name = "dry-run",
                 .help = "Only show which node would be promoted, and the replication lag of each "
                         "replica."},
                {.name = "force",
                 .help = "Accept a target whose running configuration differs from the primary's, "
                         "whose version is too new for another replica, or whose promotion would "
                         "make a finding worse. "
                         "The target must still catch up, so this never loses writes."},
                RESOURCE_OPTION,
            },
        .exit_codes = {"The switchover is complete.",
                       "It was not started, or was canceled; nothing was changed.",
                       "It was started, but did not complete as planned."},
        .example = "redis-ha switchover n3",
    },
    {
        .name = "cli",
        .run = cli_client,
        .needs_server = true,
        .takes_command = true,
        .operand = "COMMAND...",
        .summary = "Run redis-cli as the administrator",
        .description =
            "Runs the server's own `redis-cli` or `valkey-cli` with the cluster's login and TLS "
            "files. It connects to the primary, through its gate if it has one. Requires root.\n"
            "Give the options below first. All further arguments go to `redis-cli`, such as `-n 2 "
            "DBSIZE` or `--scan`. Without a command, it reads commands from the terminal or from "
            "standard input. Every user can see the arguments of a program, so send a password on "
            "standard input too. `-X WORD` puts that input in the place of WORD.\n"
            "`CONFIG SET` and `ACL SETUSER` change one server until it restarts. Run `redis-ha "
            "sync --save` after them.",
        .options = {{.name = "node",
                     .value = "NODE",
                     .help = "Connect to the server on NODE itself, whatever its role. That also "
                             "works while the gate holds replies. Do not write data in this way: "
                             "such a write can be lost."},
                    {.name = "user",
                     .value = "NAME",
                     .help =
                         "Log in as NAME, with the password in the environment variable "
                         "`REDISCLI_AUTH`. This is for a cluster whose own user is restricted."},
                    RESOURCE_OPTION},
        .exit_codes = {"The command succeeded, or all of standard input was sent.",
                       "There was no connection, or the reply to COMMAND is an error."},
        .example = "redis-ha cli CONFIG SET maxmemory 4gb",
    },
    {
        .name = "sync",
        .run = cli_sync,
        .needs_server = true,
        .needs_local_watch = true,
        .summary = "Copy run-time users and settings from one server to the others",
        .description =
            "Redis does not replicate `ACL SETUSER` or `CONFIG SET`. This command gives every "
            "server the users and settings that the primary has now. It lists each change, without "
            "passwords, and reads the result back. Settings that belong to one node, such as "
            "addresses and paths, are skipped. Requires root.\n"
            "It asks before it deletes a user, changes the passwords of one, takes a permission "
            "away, or overwrites a setting that may be needed. Without a terminal it then changes "
            "nothing, unless `--yes` is given.\n"
            "Without `--save`, a server that restarts returns to what its files say. Modules, "
            "versions and settings that need a restart are only reported.",
        .options = {{.name = "from",
                     .value = "NODE",
                     .help = "Copy from NODE to all other servers, including the primary."},
                    {.name = "save",
                     .help = "Also write the result to each node's redis.conf, included files or "
                             "ACL file. Only the lines that differ are replaced, and an edit that "
                             "awaits a restart stays. Nothing is changed unless every node has "
                             "tested its new files."},
                    {.name = "yes", .help = "Delete and overwrite without asking."},
                    {.name = "dry-run",
                     .help = "Only list the differences, and with `--save` the edit of each file."},
                    RESOURCE_OPTION},
        .exit_codes = {"All servers match, or this was a dry run.",
                       "Nothing was changed, and differences may remain.",
                       "Some differences were removed, but others remain."},
        .example = "redis-ha sync --save",
    },
    {
        .name = "restart",
        .run = cli_restart,
        .needs_ring = true,
        .operand = "NODE",
        .needs_local_watch = true,
        .summary = "Restart the servers one at a time (rolling restart)",
        .description =
            "Restarts the replicas one at a time, switches over, and then restarts the previous "
            "primary. Clients can write throughout, except during the switchover. With NODE, only "
            "that server is restarted.\n"
            "It then restarts each Sentinel, HAProxy and keepalived on those nodes whose "
            "executable, libraries or helper daemon an update has replaced, one at a time and only "
            "while another node can take over. Their clients have to reconnect.\n"
            "The command refuses to start if a server could not save its dataset within "
            "Pacemaker's stop timeout, would not start or replicate again, or if synchronous mode "
            "would be left with too few replicas. "
            "It stops early if a server does not come back, a node goes "
            "offline or a failover happens, and then lists the nodes that were restarted. Running "
            "the same command on the same node within an hour resumes the restart.\n"
            "While the command runs, the constraint `RESOURCE-restart` locks out other operators. "
            "The constraint expires if the command is killed, but not while the COMMAND of --run "
            "may be running.",
        .options =
            {
                {.name = "run",
                 .value = "COMMAND",
                 .help = "Run COMMAND on each node while Redis is stopped there, using `ssh` in "
                         "batch mode "
                         "with your keys. If COMMAND fails, Redis is started again and the restart "
                         "stops."},
                {.name = "updated",
                 .help =
                     "Also skip the servers that no update has affected. A node that only votes "
                     "is covered only if you run this there, with `--resource`. On such a node or "
                     "a proxy node, the command covers no other."},
                {.name = "dry-run",
                 .help =
                     "With `--updated`, only print a line `NODE RESOURCE` for each restart that "
                     "is needed, and nothing else on standard output."},
                {.name = "no-resume",
                 .help = "Include the servers that an interrupted run has already restarted."},
                {.name = "force",
                 .help = "Restart servers even if that would make a finding worse, or if the "
                         "dataset exceeds the `maxmemory` of the restarted servers."},
                RESOURCE_OPTION,
            },
        .exit_codes = {"The restart is complete, or none was needed.", "Nothing was stopped.",
                       "The restart stopped early, or clients cannot write afterwards."},
        .example = "redis-ha restart --run 'apt-get install -y redis-server'",
    },
    {
        .name = "password",
        .run = cli_password,
        .needs_ring = true,
        .reads_secret = true,
        .operand = "STEP",
        .requires_operand = true,
        .summary = "Take one step of a password change on this node",
        .description =
            "Changes the password of the applications without a restart. Every step reads the new "
            "password from standard input, or asks for it on a terminal. Run each step as root on "
            "every node, including those that only vote, before you begin the next.\n"
            "The input is only the password, the line `password PASSWORD` as in an auth file, or "
            "the line `requirepass \"PASSWORD\"` with the quoting of redis.conf. Input that could "
            "mean several passwords is refused, and needs the last form. It must be UTF-8, have at "
            "most 256 KiB, and end within 30 s. The password has at most 16 KiB, and no NUL.\n"
            "`add` makes this node accept the password in addition to the current one.\n"
            "`use` makes its replication, agents, helper daemons, Sentinel and HAProxy log in with "
            "the password. Afterwards, give it to your clients.\n"
            "`finish` removes every other password. Existing connections stay open.\n"
            "`check` changes nothing. It says whether this node's files use the password, and "
            "fails if they do not and this command could not change them.\n"
            "A step edits redis.conf and the auth files, updates the running programs, and reads "
            "the result back. It is refused if it could lock another node out, and can be repeated "
            "after any interruption. To cancel a change, run `use` and `finish` with the old "
            "password.",
        .options = {{.name = "admin",
                     .help = "Change the password of the user `redis-ha`, as whom the cluster and "
                             "the operator log in. A cluster without that user gets it, and "
                             "`finish` then takes the administrative commands away from the "
                             "applications. That cannot be canceled."},
                    {.name = "json", .help = "Print the result as JSON."},
                    {.name = "resource",
                     .value = "ID",
                     .help = "Select the Redis resource for `check`. The other steps refuse a "
                             "cluster that has several."}},
        .exit_codes = {"The step is complete on this node.", "Nothing was changed.",
                       "The step is incomplete. Fix the cause, and repeat it."},
        .example = "redis-ha password add </root/new-password",
    },
    {
        .name = "force-promote",
        .run = cli_force_promote,
        .needs_server = true,
        .needs_ring = true,
        .operand = "NODE",
        .requires_operand = true,
        .summary = "Promote a node when there is no primary, accepting data loss",
        .description =
            "Promotes NODE when the cluster has no primary because newer data may be missing, or "
            "because the datasets cannot be compared. All other nodes replace their data with the "
            "dataset of NODE. `redis-ha status` suggests the node with the most data.\n"
            "The command first shows the number of keys and the replication position of every "
            "node, and asks you to type the name of each node that may lose data. Without a "
            "terminal it changes nothing, unless `--give-up` names each of those nodes.",
        .options =
            {
                {"give-up", "NODE", "Accept the loss of the data on NODE without being asked.",
                 .is_repeatable = true},
                RESOURCE_OPTION,
            },
        .exit_codes = {"NODE is the primary.", "Nothing was changed.",
                       "The promotion was requested, but did not complete as planned."},
        .example = "redis-ha force-promote n2 --give-up n1",
    },
    {
        .name = "backup",
        .run = cli_backup,
        .needs_server = true,
        .operand = "DIR",
        .requires_operand = true,
        .summary = "Write a verified backup without stopping any server",
        .description =
            "Writes the dataset to an RDB file in DIR on this node, and verifies it with "
            "`redis-check-rdb`. The data comes from a replica, or from the primary if no replica "
            "can provide it. The replication user needs the ACL permission `+sync`.\n"
            "The file name contains the cluster, the resource, the time in UTC and the number of "
            "keys.",
        .options =
            {
                {.name = "keep",
                 .value = "N",
                 .help = "Delete an old backup of this cluster once N newer ones each have at "
                         "least half "
                         "its keys and half its size."},
                {.name = "until",
                 .value = "TIME",
                 .help = "Write the dataset as it was before TIME, such as `2027-01-08 14:03:00`, "
                         "`14:03` or `2027-01-08T13:03:00Z`. With the word `flush`, write it as it "
                         "was before the last `FLUSHALL` or `FLUSHDB`. It is rebuilt from this "
                         "node's append-only file, which reaches back to its last rewrite."},
                RESOURCE_OPTION,
            },
        .exit_codes = {"The backup was written and verified.", "No backup was written or deleted."},
        .example = "redis-ha backup /var/backups/redis --keep 7",
    },
    {
        .name = "restore",
        .run = cli_restore,
        .needs_server = true,
        .needs_ring = true,
        .operand = "FILE",
        .requires_operand = true,
        .summary = "Replace the dataset on all nodes with a backup",
        .description =
            "Replaces the dataset on all nodes with FILE, and makes this node the primary. The "
            "command first loads FILE in a scratch server and asks for confirmation. If there is "
            "not enough memory for the test load, it says that the file is not verified. FILE is "
            "an "
            "RDB file, an append-only file, or the directory of one.\n"
            "It then pauses writes, saves the primary's dataset in the subdirectory "
            "`before-restore` of the data directory, and restarts all servers. It succeeds when "
            "the replicas have the restored dataset, and otherwise rolls back.\n"
            "If there is no primary, each node keeps its existing files in such a subdirectory, "
            "and a disabled resource is enabled. If the command is killed, the cluster recovers by "
            "itself with one of the two datasets.",
        .options =
            {{.name = "force",
              .help = "Restore the file even if that would make a finding worse, or if it exceeds "
                      "the `maxmemory` of a node. Redis then evicts keys or rejects writes."},
             RESOURCE_OPTION},
        .exit_codes = {"The backup was restored.", "Nothing was changed.",
                       "The restore failed; the output says whether it was rolled back."},
        .example = "redis-ha restore /var/backups/redis/dump.rdb",
    },
    {
        .name = "follow",
        .run = cli_follow,
        .needs_local_watch = true,
        .needs_server = true,
        .needs_ring = true,
        .operand = "HOST:PORT",
        .requires_operand = true,
        .summary = "Make the cluster a standby of a server or of another cluster",
        .description =
            "Makes every server replicate from HOST:PORT, and refuses writes until `take-over`. "
            "For another cluster, give its virtual IP and port 6383.\n"
            "Each node first tests the login, TLS, the version, the modules and the memory. The "
            "command then shows the data that would be replaced, and asks for confirmation. Each "
            "node saves that data in a subdirectory `before-epoch-N` of its data directory.\n"
            "If HOST:PORT is a standby of this cluster, the command instead pauses writes until "
            "that has them all, and stops them for good. Run `take-over` there next. If the "
            "command is killed, run it again.",
        .options =
            {{.name = "auth-file",
              .value = "FILE",
              .help = "Log in with the password in FILE, and not with that of this cluster's "
                      "applications. FILE has a form that `redis-ha password` reads, and may have "
                      "the line `username NAME`. Every node that runs a server needs that file, "
                      "with mode 0600."},
             {.name = "yes", .help = "Do not ask for confirmation."},
             RESOURCE_OPTION},
        .exit_codes = {"The cluster is a standby.", "Nothing was changed.",
                       "The cluster may refuse writes, but does not replicate yet."},
        .example = "redis-ha follow 198.51.100.10:6383",
    },
    {
        .name = "take-over",
        .run = cli_take_over,
        .needs_local_watch = true,
        .needs_server = true,
        .needs_ring = true,
        .summary = "End standby mode, and accept writes",
        .description =
            "Promotes a server once the upstream has stopped accepting writes for good, and this "
            "cluster has all of them.\n"
            "If the upstream is a plain server, the command asks for confirmation, and makes it a "
            "replica without a primary. It refuses one that Sentinels manage. If the upstream is "
            "another cluster, run `follow` there first. If the command is killed, run it again.\n"
            "An upstream can create ACL users, so the command refuses while a server has one that "
            "is not as its files define it.",
        .options = {{.name = "force",
                     .help = "Take over from a lost upstream. Writes that have not arrived are "
                             "lost, and nothing stops the upstream if it comes back."},
                    {.name = "yes", .help = "Do not ask for confirmation."},
                    RESOURCE_OPTION},
        .exit_codes = {"Clients can write.", "The cluster is still a standby, or never was one.",
                       "Neither side may accept writes, or a user has changed meanwhile; see "
                       "`redis-ha status`."},
        .example = "redis-ha take-over",
    },
    {
        .name = "metrics",
        .run = cli_metrics,
        .summary = "Print the state of the cluster for Prometheus",
        .description = "Prints the state of all Redis resources in the Prometheus text format. "
                       "Collect the metrics on every node, because any one node may be down. "
                       "If an outage may just have begun, the command waits for 3 s and checks "
                       "again, so that a fast failover raises no alert.",
        .options =
            {{.name = "output",
              .value = "FILE",
              .help =
                  "Replace FILE atomically instead of printing. This is meant for the directory "
                  "of the node exporter's textfile collector."}},
        .exit_codes = {"The metrics were written.", "FILE could not be written."},
        .example = "redis-ha metrics --output /var/lib/prometheus/node-exporter/redis-ha.prom",
    },
    {
        .name = "setup",
        .run = cli_setup,
        .summary = "Generate the configuration for a new cluster, or extend one",
        .description =
            "Prints the commands that add Redis to this Pacemaker cluster. It applies nothing.\n"
            "A new Redis gets the profile `durable`, which loses no acknowledged write. Where that "
            "cannot be built, as with two servers, this command refuses, and prints the one for a "
            "profile that can lose writes. It changes a running cluster's profile only if you name "
            "one.\n"
            "Choose a topology: `--address` for three equal nodes behind a virtual IP, "
            "`--address` and `--proxy` to run HAProxy on nodes of its own, or `--load-balancer` "
            "where a virtual IP cannot move, as in a cloud. Most clusters need none of the other "
            "options.\n"
            "The configuration files for the nodes that Corosync knows, with new passwords, are "
            "written to the directory `./files`. The steps to follow are printed on standard "
            "error. If the cluster was configured with `setup` before, only what is missing is "
            "printed.",
        .options =
            {
                {.name = "profile",
                 .value = "PROFILE",
                 .help =
                     "Use `standard`, `fast` or `durable`. `standard` has Sentinel, and HAProxy "
                     "behind any address; it also suits two nodes. `fast`, for a cache, adds "
                     "`--fast-failover --vrrp`. `durable`, the default, also adds `--synchronous` "
                     "and `appendonly yes`."},
                {.name = "address",
                 .value = "IP/BITS",
                 .help =
                     "Use this unassigned address as the virtual IP for clients. It is refused if "
                     "a machine of the local subnet answers on it, except in maintenance mode. In "
                     "a new cluster, "
                     "HAProxy runs behind it on every node: ports 6379 and 6380 are for writes, "
                     "and "
                     "port 6381 is for reads."},
                {"proxy", "NODE",
                 "In a new cluster, run HAProxy and the virtual IP only on such proxy nodes, and "
                 "Redis and Sentinel only on the others. NODE must have `quorum_votes: 0` in "
                 "corosync.conf, and at least three nodes must vote. Later runs of `setup` "
                 "recognize the proxy nodes.",
                 .is_repeatable = true},
                {.name = "load-balancer",
                 .help = "Use no virtual IP, and no VRRP in any profile. Your load balancer "
                         "forwards to HAProxy's ports 6380 and 6381, and checks `GET /ready` on "
                         "port 6382."},
                {.name = "no-haproxy",
                 .help = "Omit HAProxy from the profile `standard`. The virtual IP then runs on "
                         "the primary."},
                {.name = "haproxy",
                 .help = "Add HAProxy to a cluster that already runs Redis, with port 6380 for "
                         "writes and port 6381 for reads. If the cluster has HAProxy, and this "
                         "node's haproxy.cfg lists its own servers, generate a replacement."},
                {.name = "sentinel",
                 .help = "Add a Sentinel on every node to a cluster that already runs Redis. Every "
                         "profile has one."},
                {"voter", "NODE", "Do not run Redis on NODE, which only provides a quorum vote.",
                 .is_repeatable = true},
                {.name = "readers",
                 .value = "IP/BITS",
                 .help = "Add a read-only virtual IP. It runs on a connected replica, or on the "
                         "primary if "
                         "there is none. Redis must listen on all addresses (`bind * -::*`). This "
                         "cannot "
                         "be combined with HAProxy, whose port 6381 serves the same purpose."},
                {.name = "second",
                 .value = "NAME:PORT",
                 .help =
                     "Add another Redis resource, with its own redis.conf and data directory. The "
                     "existing HAProxy serves it on PORT+1 for "
                     "writes and PORT+2 for reads. With `--no-haproxy`, its virtual IP, if any, "
                     "runs on its "
                     "primary."},
                {.name = "fast-failover",
                 .help = "Do not wait for fencing when a node is lost: set `requires=quorum` on "
                         "the new and existing resources. With three or more servers, and unless "
                         "the virtual IP runs on the primary, do not wait for Corosync either: set "
                         "`node_down_after=1000`, and `down_after=1000` unless it is set. A frozen "
                         "node that resumes may then "
                         "acknowledge writes that are lost. This needs three or more nodes, and "
                         "cannot be combined with `no-quorum-policy=ignore`."},
                {.name = "vrrp",
                 .help = "Let keepalived move the virtual IP, which then leaves a lost node in "
                         "half a second. This needs HAProxy, and a network that passes VRRP and "
                         "gratuitous ARP, as most clouds do not."},
                {.name = "synchronous",
                 .help = "Hold each reply until a majority of the servers have the write, so that "
                         "one failure loses no acknowledged write: set `synchronous=true`. This "
                         "needs three or more servers and HAProxy. A new Redis also gets "
                         "`gate_only=true`, and leaves its usual port to redis-gate."},
                {.name = "tls",
                 .value = "DIR",
                 .help = "Accept only TLS, with the CA, certificate and key in DIR: `ca.crt`, "
                         "`redis.crt` and `redis.key`, or other usual names. The files are tested "
                         "first. This does not convert a cluster that runs without TLS, and later "
                         "runs of `setup` keep using TLS."},
                {.name = "client-auth",
                 .value = "FILE",
                 .help = "In a new cluster, let applications keep the password in FILE, which may "
                         "be a pipe, and has a form that `redis-ha password` reads. With the word "
                         "`none` instead of a file, they need no password, and anyone who reaches "
                         "the ports can read and change all data."},
                {.name = "binary",
                 .value = "PATH",
                 .help = "Run this `redis-server` or `valkey-server` instead of the "
                         "distribution's, and the Sentinel in the same directory. The path must be "
                         "the same on every node. Later runs of `setup` keep using it."},
                {.name = "crmsh",
                 .help = "Print input for `crm configure load update` instead of pcs commands."},
                {.name = "if-needed",
                 .help = "Exit with 0 instead of 1 if there is nothing to add."},
            },
        .exit_codes = {"The configuration was printed.",
                       "It could not be generated, or there is nothing to add."},
        .example = "redis-ha setup --address 192.0.2.10/24 >redis.sh",
    },
    {
        .name = "append-config",
        .run = cli_append_config,
        .operand = "LINE",
        .summary = "Append settings to redis.conf on this node",
        .description =
            "Appends LINE, or standard input, to the distribution's redis.conf on this node. If "
            "several lines have the same setting, Redis uses the last one. Pass lines that contain "
            "a password on standard input.\n"
            "Use this instead of the shell's `>>`. The Redis user can replace redis.conf with a "
            "link to any other file, and this command does not follow such a link.\n"
            "A scratch server first reads a copy with the new lines. If Redis would not start with "
            "them, nothing is appended, so pass lines that depend on each other together. An ACL "
            "user can have only one line: edit that one instead. This requires root.",
        .options = {{.name = "file",
                     .value = "FILE",
                     .help =
                         "Append to FILE instead, which may be an included file or an ACL file."}},
        .exit_codes = {"The lines were appended.", "Nothing was changed.",
                       "The write failed, and the file may end with an incomplete line."},
        .example = "redis-ha append-config 'maxmemory 4gb'",
    },
    {
        .name = "prepare-reload",
        .run = cli_prepare_reload,
        .operand = "RESOURCE",
        .requires_operand = true,
        .needs_ring = true,
        .summary = "Keep a changed parameter from causing a restart",
        .description =
            "Run this before you change a reloadable parameter of a Redis, Sentinel or HAProxy "
            "resource, and make that change with `crm_resource`. After a cleanup or a refresh, "
            "Pacemaker would restart the resource instead of reloading it, which closes "
            "connections or moves the primary.\n"
            "Where it is necessary, the monitor returns one degraded result, which `crm_mon` lists "
            "as `[no-fault]` until the parameter changes. This takes a few seconds, and requires "
            "root.",
        .exit_codes = {"The resource will be reloaded.", "It may be restarted."},
        .example = "redis-ha prepare-reload haproxy",
    },
    {
        .name = "node-info",
        .run = cli_node_info,
        .summary = "Describe the files of this node as JSON",
        .description =
            "Prints what a configuration management tool needs to know about this node: the "
            "outline of redis.conf, whether the certificates on disk have been loaded, and where "
            "the agents keep their state. The output has no secrets. Requires root.",
        .options = {RESOURCE_OPTION},
        .exit_codes = {"The description was printed.", "The resource could not be examined."},
        .example = "redis-ha node-info",
    },
    {},
};

const struct verb *verb_find(const char *name)
{
    for_each_verb (verb) {
        if (str_eq(verb->name, name))
            return verb;
    }
    return nullptr;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compiles table.def into the array of finding types.
 */
#include "lib/ha/findings/findings.h"

#include "config.h"
#include "lib/base/str.h"

#define FINDING_WITH_TEXTS

static const struct finding_type types[FINDING_ID_COUNT] = {
#define FINDING(constant, ...) [FINDING_##constant] = {.id = __VA_ARGS__},
#include "lib/ha/findings/table.def"
#undef FINDING
};

const struct finding_type *finding_table = types;

const char *const finding_severity_names[] = {
    [SEVERITY_NOTE] = "note", [SEVERITY_WARNING] = "warning", [SEVERITY_ERROR] = "error"};

const char *const finding_label_names[] = {
    [LABEL_CAUSE] = "Cause",         [LABEL_ACTION] = "Action", [LABEL_ALTERNATIVE] = "Alternative",
    [LABEL_FOLLOW_UP] = "Follow-up", [LABEL_NOTE] = "Note",     [LABEL_LOST] = "Lost",
};

enum finding_id finding_lookup(const char *id)
{
    for (enum finding_id candidate = 0; candidate < FINDING_ID_COUNT; candidate++) {
        if (str_eq(finding_table[candidate].id, id))
            return candidate;
    }
    return FINDING_ID_COUNT;
}

/* What it means that an argument in a step's `only` or `unless` is set or empty. */
static const struct {
    const char *argument;
    const char *if_set;
    const char *if_empty;
} conditions[] = {
    {"admin_nodes", "if only this node logs in as the default user", nullptr},
    {"attribute", "if the constraints test a node attribute", nullptr},
    {"auth_file", "if the auth_file has the wrong owner or mode", nullptr},
    {"backup", "if a backup may contain the lost writes", nullptr},
    {"blocks_failover", "if there is a primary, unless Redis has requires=quorum", nullptr},
    {"file", "if the file is known", nullptr},
    {"is_filtered", "with gate_only", "otherwise"},
    {"is_rewrite", "if an AOF rewrite has failed", "otherwise"},
    {"lines", "if a line can save the setting", "otherwise"},
    {"needs_full_sync", "if the file is `rejected-writes`", nullptr},
    {"saved", "if the RDB file is out of date", nullptr},
    {"stops_writes", "if Redis rejects writes", nullptr},
    {"waiting", "if a replica needs a full sync", nullptr},
    {"absent", "if a dataset is not available", nullptr},
    {"can_colocate", "if a colocation would resolve the conflict", nullptr},
    {"candidate", "if a server can be promoted", "if no server can be promoted yet"},
    {"command_node", "while the command of --run may be running", "otherwise"},
    {"device", "if the fence device is disabled", "if no fence device is disabled"},
    {"dir", "if the process uses the resource's data directory", nullptr},
    {"failed", "if Pacemaker has recorded a failure", nullptr},
    {"fencing_delay", "if priority-fencing-delay is off or too short", nullptr},
    {"error", "if the cause is known", "otherwise"},
    {"gate_only", "with gate_only", nullptr},
    {"holds_replies", "in synchronous mode", nullptr},
    {"gate_port", "in synchronous mode", "in asynchronous mode"},
    {"has_all_replicas", "if all replicas are connected", "if a replica is missing"},
    {"has_command", nullptr, "if no command can fix the problem"},
    {"has_device", "if there is a fence device", "if there is no fence device"},
    {"has_no_host", "if all nodes that run HAProxy are lost", "otherwise"},
    {"has_no_vote", "if it has no vote", nullptr},
    {"has_other_config", "if its redis.conf lacks them too", nullptr},
    {"has_surplus", "if the primary lacks something too", nullptr},
    {"holders", "if a replica still has keys", nullptr},
    {"interval", "if the resource is degraded", nullptr},
    {"is_accident", "unless an operator chose the primary", nullptr},
    {"is_common", "if every replica is rejected", nullptr},
    {"is_denied", "if the user `default` may not write", "otherwise"},
    {"is_disabled", "if the dependency is disabled", "if the dependency is enabled"},
    {"is_foreign", "if redis-watch has not paused them", "otherwise"},
    {"is_incomplete", "if it has rejected a write", nullptr},
    {"is_joining", "while it is catching up", nullptr},
    {"is_local", "on the affected node", "on other nodes"},
    {"is_loss_known", "if writes were lost", nullptr},
    {"is_loss_unknown", "if the loss cannot be determined", nullptr},
    {"is_lossless", "if no writes were lost", nullptr},
    {"is_other_program", "unless it is known to be Redis or Valkey", "if it is Redis or Valkey"},
    {"is_unexplained", "if nothing explains it", nullptr},
    {"is_unfit", "if another node is free of the fault", "if no other node is"},
    {"is_managed", "if Redis is managed", "if Redis is unmanaged"},
    {"is_moving", "during a move", "if no move is pending"},
    {"is_offline", "if the node is offline", "if the node is online"},
    {"is_ours", "if the program belongs to redis-ha-agents", nullptr},
    {"is_pacemakers", "if the program belongs to Pacemaker", nullptr},
    {"is_partitioned", "during a network partition", nullptr},
    {"is_permanent", "if an operator has set the standby", nullptr},
    {"is_proven", "after a proven promotion in synchronous mode", nullptr},
    {"is_recent", "if the problem has just begun", "if the problem persists"},
    {"is_resolved", "if the cluster has recovered", nullptr},
    {"is_cloned", "if the resource is a clone", "otherwise"},
    {"is_slow", "if it did not finish in time", nullptr},
    {"is_starting", "while Pacemaker starts", nullptr},
    {"is_stopped", "if an operator has disabled it", nullptr},
    {"is_too_short", "if node_down_after is lower than that", nullptr},
    {"is_transient", "if the standby was set until the next reboot", nullptr},
    {"is_unclean", "if the node has not been fenced", nullptr},
    {"is_unresponsive", "if the status is `unreachable`", nullptr},
    {"is_writing_aof", "while it is writing its AOF", nullptr},
    {"journal_since", "after a failover, unless memory ran out", nullptr},
    {"lacks_fsync", "if it does not sync every write", nullptr},
    {"needs_own_sync", "if it is Redis 6, or runs as root or with an older gate", nullptr},
    {"lacks_landlock", "if the kernel lacks Landlock", nullptr},
    {"lacks_sample", "if no save has been measured", "otherwise"},
    {"lacks_seccomp", "if the kernel lacks seccomp filters", nullptr},
    {"lacks_priority", "if Redis has no priority", nullptr},
    {"legacy", "if the cluster uses ocf:heartbeat:redis", "otherwise"},
    {"line", "if a line in redis.conf would fix the problem", nullptr},
    {"may_be_adopted", "if the unit may be running a server of the cluster", "in most cases"},
    {"may_keep_quorum", "if half of the nodes can have quorum", nullptr},
    {"needs_fencing_enabled", "if there is a fence device, and `fencing-enabled` is set", nullptr},
    {"needs_stonith_enabled", "if there is a fence device", nullptr},
    {"no_connection", "if the check cannot connect", "if the check gets a wrong reply"},
    {"no_interface", "if the agent found no interface", nullptr},
    {"no_persistence", "if persistence is disabled", nullptr},
    {"no_quorum", "if the status is `no-quorum`", nullptr},
    {"no_successor", "if no replica can be promoted", nullptr},
    {"other", "if another node is known", nullptr},
    {"other_rule", "if no command can be given", nullptr},
    {"path", "if the path fits into the exit reason", "otherwise"},
    {"pid", "if the process has no systemd unit", nullptr},
    {"primary", "if there is a primary", "if there is no primary"},
    {"primary_down", "if Sentinel considers the primary down", nullptr},
    {"probers", "if an endpoint probe failed", nullptr},
    {"reason", "if there is an exit reason", "if there is no exit reason"},
    {"second_rule", "if the permission has two rules", nullptr},
    {"rival", "if another resource has a priority", nullptr},
    {"rival_mac", "if another machine answers for the address", "otherwise"},
    {"rule", "if the missing rules are known", "if the missing rules are not known"},
    {"runs_script", "if it replies BUSY", "otherwise"},
    {"servers", "if clone-max is too low", "otherwise"},
    {"slow_disks", "if a sync to disk is slow", "otherwise"},
    {"standby_failure", "if a failure has caused the standby", nullptr},
    {"successors", "if another replica can be promoted", nullptr},
    {"token", "if HAProxy runs there, but is degraded", nullptr},
    {"unit", "if the process has a systemd unit", nullptr},
    {"was_accepted", "if the port accepts connections and closes them", "otherwise"},
    {"was_not_accepted", "if connections are not accepted", nullptr},
};

const char *finding_step_condition(const struct finding_step *step)
{
    for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
        if (step->only && str_eq(step->only, conditions[i].argument))
            return conditions[i].if_set;
        if (step->unless && str_eq(step->unless, conditions[i].argument))
            return conditions[i].if_empty;
    }
    return nullptr;
}

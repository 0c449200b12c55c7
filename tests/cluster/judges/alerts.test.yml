# promtool test rules: each alert carries the text and the finding of redis-ha.
rule_files:
  - ../../../crm-examples/monitoring/alerts.yml
evaluation_interval: 1m
tests:
  # n1 is partitioned and cannot determine the state, but n2 can.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x10
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n2"}'
        values: 0+60x10
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0 3x9
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n2"}'
        values: 0 2 2 0 1x6
      - series: 'redis_ha_says{resource="redis",says="n1 has no quorum.",do_now="Repair the network of n1.",finding="no-quorum",job="redis",instance="n1"}'
        values: _ 1x9
      - series: 'redis_ha_says{resource="redis",says="No primary.",do_now="Start n1.",finding="newest-data-unavailable",job="redis",instance="n2"}'
        values: _ 1 1 stale
      - series: 'redis_ha_says{resource="redis",says="1 of 2 replicas connected.",do_now="redis-ha check",finding="replica-link-down",job="redis",instance="n2"}'
        values: _ _ _ _ 1x6
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisHADown
      - eval_time: 1m
        alertname: RedisHADown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#clients-cannot-write', summary: 'redis: No primary.', description: Start n1., finding: newest-data-unavailable}
      - eval_time: 3m
        alertname: RedisHADown
      - eval_time: 10m
        alertname: RedisHADegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-cluster-is-degraded-or-unsafe', summary: 'redis: 1 of 2 replicas connected.', description: redis-ha check, finding: replica-link-down}
      - eval_time: 10m
        alertname: RedisHAStateUnknown
  # n2 has booted without its cluster. From the 10th minute on n1 is off as well, and from the 20th both are.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x9 stale
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n2"}'
        values: 0+60x19 stale
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0x9 stale
      - series: 'redis_ha_state{resource="",job="redis",instance="n2"}'
        values: 3x19 stale
      - series: 'redis_ha_says{resource="",says="Corosync is not running on n2.",do_now="Start it.",finding="cluster-stopped",job="redis",instance="n2"}'
        values: 1x19 stale
      - series: 'redis_ha_state{resource="redis",job="another cluster",instance="m1"}'
        values: 0x30
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="another cluster",instance="m1"}'
        values: 0+60x30
    alert_rule_test:
      - eval_time: 9m
        alertname: RedisHAStateUnknown
      - eval_time: 9m
        alertname: RedisHANodeStateUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, instance: n2}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-state-is-unknown', summary: 'n2: Corosync is not running on n2.', description: Start it., finding: cluster-stopped}
      - eval_time: 13m
        alertname: RedisHAStateUnknown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-state-is-unknown', summary: 'redis: Corosync is not running on n2.', description: Start it., finding: cluster-stopped}
      - eval_time: 30m
        alertname: RedisHAStateUnknown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-state-is-unknown', summary: 'redis: no node reports metrics.', description: redis-ha, finding: unknown}
  # n1 stops updating its metrics, so a newer report of n2 overrides its last one. n1 also reports lost writes.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0 60 60x10
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n2"}'
        values: 0 50 120+60x8
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0 2x10
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n2"}'
        values: 0x10
      - series: 'redis_ha_says{resource="redis",says="No primary.",do_now="Start n1.",finding="newest-data-unavailable",job="redis",instance="n1"}'
        values: _ 1x10
      - series: 'redis_ha_lost_bytes{resource="redis",job="redis",instance="n1"}'
        values: 2048x10
      - series: 'redis_ha_unproven_promotions{resource="redis",job="redis",instance="n1"}'
        values: 0 1x9
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisHAUnprovenPromotion
      - eval_time: 1m
        alertname: RedisHAUnprovenPromotion
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations:
              runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-lost
              summary: 'redis: a server was promoted within the last hour although it may lack acknowledged writes.'
              description: redis-ha history
      - eval_time: 1m
        alertname: RedisHADown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#clients-cannot-write', summary: 'redis: No primary.', description: Start n1., finding: newest-data-unavailable}
      - eval_time: 2m
        alertname: RedisHADown
      - eval_time: 3m
        alertname: RedisHAMetricsStale
      - eval_time: 5m
        alertname: RedisHAMetricsStale
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, instance: n1}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#metrics-are-stale', summary: n1 has stopped updating its redis-ha metrics., description: Check the node exporter and the timer that runs redis-ha metrics.}
      - eval_time: 3m
        alertname: RedisHAWritesLost
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-lost', summary: 'redis: at least 2kiB of writes were lost within the last hour.', description: redis-ha history}
      - eval_time: 5m
        alertname: RedisHAWritesLost
  # The first failover raises one alert. n1 loses power in it, and raises none by catching up later.
  - interval: 1m
    input_series:
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n1"}'
        values: 0 0 stale _x27 0 1x9
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n2"}'
        values: 0 0 1x38
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n3"}'
        values: 0 0 0 1x37
    alert_rule_test:
      - eval_time: 1m
        alertname: RedisHAFailover
      - eval_time: 2m
        alertname: RedisHAFailover
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted', summary: 'redis: 1 failover(s) within the last 15 minutes.', description: 'redis-ha history'}
      - eval_time: 10m
        alertname: RedisHAFailover
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted', summary: 'redis: 1 failover(s) within the last 15 minutes.', description: 'redis-ha history'}
      - eval_time: 20m
        alertname: RedisHAFailover
      - eval_time: 32m
        alertname: RedisHAFailover
  # All nodes are off for half an hour, and the one with the oldest counter returns first.
  - interval: 1m
    input_series:
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n1"}'
        values: 2 stale _x33 2 2 7x9
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n2"}'
        values: 7x4 stale _x30 7x9
    alert_rule_test:
      - eval_time: 35m
        alertname: RedisHAFailover
      - eval_time: 38m
        alertname: RedisHAFailover
  # The cluster is set up again, which resets its counters. Then 40 failovers occur between two samples.
  - interval: 1m
    input_series:
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n1"}'
        values: 9x4 0x4 40x4
      - series: 'redis_ha_failovers_total{resource="redis",job="redis",instance="n2"}'
        values: 9x4 0x4 40x4
    alert_rule_test:
      - eval_time: 9m
        alertname: RedisHAFailover
      - eval_time: 10m
        alertname: RedisHAFailover
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted', summary: 'redis: 40 failover(s) within the last 15 minutes.', description: 'redis-ha history'}
  # Three switchovers raise no alert. An outage of 18 s does, and so do three more switchovers.
  - interval: 1m
    input_series:
      - series: 'redis_ha_switchovers_total{resource="redis",job="redis",instance="n1"}'
        values: 0 1 2 3x4 6x30
      - series: 'redis_ha_switchovers_total{resource="redis",job="redis",instance="n2"}'
        values: 0 1 2 3x4 6x30
      - series: 'redis_ha_write_downtime_seconds_total{resource="redis",job="redis",instance="n1"}'
        values: 0 0.1 0.2 0.3 0.3 18.3x30
      - series: 'redis_ha_write_downtime_seconds_total{resource="redis",job="redis",instance="n2"}'
        values: 0 0.1 0.2 0.3 0.3 18.3x30
    alert_rule_test:
      - eval_time: 4m
        alertname: RedisHAWriteDowntime
      - eval_time: 4m
        alertname: RedisHAFrequentSwitchovers
      - eval_time: 5m
        alertname: RedisHAWriteDowntime
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted', summary: 'redis: writes were unavailable for 18 s within the last 15 minutes.', description: 'redis-ha history. If the primary has not changed, see its log and SLOWLOG GET.'}
      - eval_time: 8m
        alertname: RedisHAFrequentSwitchovers
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted', summary: 'redis: 6 switchovers within the last 15 minutes.', description: 'redis-ha history'}
      - eval_time: 25m
        alertname: RedisHAWriteDowntime
  # A standby loses its links, and then lags.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x5
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0 1 1 1 1 0
      - series: 'redis_ha_upstream_links{resource="redis",job="redis",instance="n1"}'
        values: 3 0 0 3 3 3
      - series: 'redis_ha_upstream_lag_seconds{resource="redis",job="redis",instance="n1"}'
        values: 0 stale _ 90 40 0
    alert_rule_test:
      - eval_time: 2m
        alertname: RedisHAStandbyBehind
      - eval_time: 4m
        alertname: RedisHAStandbyBehind
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-standby-is-behind', summary: 'redis: no server of this standby keeps up with its upstream.', description: redis-ha}
      - eval_time: 5m
        alertname: RedisHAStandbyBehind
  # A latent error raises an alert with the first sample that shows it.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x3
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0 1 1 0
      - series: 'redis_ha_latent_errors{resource="redis",job="redis",instance="n1"}'
        values: 0 2 0 0
      - series: 'redis_ha_says{resource="redis",says="n3 could not be fenced.",do_now="Add a device.",finding="node-not-fenceable",job="redis",instance="n1"}'
        values: _ 1 1 stale
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisHAUnsafe
      - eval_time: 1m
        alertname: RedisHAUnsafe
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-cluster-is-degraded-or-unsafe', summary: 'redis: n3 could not be fenced.', description: Add a device., finding: node-not-fenceable}
      - eval_time: 2m
        alertname: RedisHAUnsafe
  # The resource `cache` has never had a backup, and `redis` had its last one at the start. HAProxy on n2 is updated.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x3000
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0x3000
      - series: 'redis_ha_state{resource="cache",job="redis",instance="n1"}'
        values: 0x3000
      - series: 'redis_ha_last_backup_time_seconds{resource="redis",job="redis",instance="n1"}'
        values: 1x3000
      - series: 'redis_ha_update_needs_restart{resource="redis",node="n2",program="haproxy",part_of="haproxy",job="redis",instance="n1"}'
        values: 0x9 1x100 0x100
    alert_rule_test:
      - eval_time: 1h
        alertname: RedisHAUpdateNeedsRestart
      - eval_time: 80m
        alertname: RedisHAUpdateNeedsRestart
        exp_alerts:
          - exp_labels: {severity: info, job: redis, resource: redis, node: n2}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#an-update-needs-a-restart', summary: 'redis: programs on n2 need a restart after an update.', description: redis-ha check}
      - eval_time: 2h
        alertname: RedisHAUpdateNeedsRestart
      - eval_time: 47h
        alertname: RedisHABackupMissing
      - eval_time: 49h
        alertname: RedisHABackupMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: cache}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#backups-are-missing', summary: 'cache: no backup has been recorded.', description: 'Schedule backups, or find out why they fail: docs/runbooks/recovery.md'}
      - eval_time: 49h
        alertname: RedisHABackupTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#backups-are-missing', summary: 'redis: the last backup is 2d 0h 59m 59s old.', description: redis-ha backup DIR}
  # The exporter of n1 stops in the 5th minute. n2 is removed from the targets at the same time.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x4 stale
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n2"}'
        values: 0+60x4 stale
      - series: 'up{job="redis",instance="n1"}'
        values: 1x4 0x60
      - series: 'up{job="redis",instance="n2"}'
        values: 1x4 stale
    alert_rule_test:
      - eval_time: 6m
        alertname: RedisHAMetricsStale
      - eval_time: 1h
        alertname: RedisHAMetricsStale
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, instance: n1}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#metrics-are-stale', summary: n1 has stopped updating its redis-ha metrics., description: Check the node exporter and the timer that runs redis-ha metrics.}
  # The primary of a durable cluster has been told not to sync.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x2
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0 1 1
      - series: 'redis_ha_servers_not_durable{resource="redis",job="redis",instance="n1"}'
        values: 0 1 1
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisHANotDurable
      - eval_time: 1m
        alertname: RedisHANotDurable
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations:
              runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-server-is-not-durable
              summary: 'redis: 1 server(s) of this durable cluster do not sync every write.'
              description: redis-ha
  # The dataset grows by 1 % a minute, and would reach maxmemory after 30 minutes. Later a fork is killed.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/redis-ha.prom",job="redis",instance="n1"}'
        values: 0+60x30
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n1"}'
        values: 0x19 1x10
      - series: 'redis_ha_memory_usage_ratio{resource="redis",node="n2",job="redis",instance="n1"}'
        values: 0.705+0.01x29
      - series: 'redis_ha_finding{resource="redis",id="out-of-memory",severity="warning",node="n2",job="redis",instance="n1"}'
        values: _x20 1x10
      - series: 'redis_ha_finding{resource="redis",id="save-failed",severity="error",node="n2",job="redis",instance="n1"}'
        values: _x20 1x10
    alert_rule_test:
      - eval_time: 9m
        alertname: RedisHAMemoryNearlyFull
      - eval_time: 12m
        alertname: RedisHAMemoryNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis}
            exp_annotations:
              runbook_url: &memory file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-save-fails-or-memory-is-short
              summary: 'redis: the dataset uses 82.5% of the memory that it may have.'
              description: redis-ha check
      - eval_time: 19m
        alertname: RedisHAOutOfMemory
      - eval_time: 20m
        alertname: RedisHAOutOfMemory
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis, node: n2}
            exp_annotations:
              runbook_url: *memory
              summary: 'redis: the kernel on n2 has killed Redis or a fork for lack of memory.'
              description: redis-ha
      - eval_time: 20m
        alertname: RedisHASaveFailing
      - eval_time: 21m
        alertname: RedisHASaveFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: redis, resource: redis, node: n2}
            exp_annotations:
              runbook_url: *memory
              summary: 'redis: Redis on n2 cannot save its data.'
              description: redis-ha
  # The cause changes, and n3 is the first to report that. n4 sees no outage, and always reports last.
  # The clock of n2 is an hour ahead, and that of n3 an hour behind.
  - interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{file="redis-ha.prom",job="redis",instance="n2"}'
        values: 3592+60x3
      - series: 'node_time_seconds{job="redis",instance="n2"}'
        values: 3600+60x3
      - series: 'node_textfile_mtime_seconds{file="redis-ha.prom",job="redis",instance="n3"}'
        values: -3605+60x3
      - series: 'node_time_seconds{job="redis",instance="n3"}'
        values: -3600+60x3
      - series: 'node_textfile_mtime_seconds{file="redis-ha.prom",job="redis",instance="n4"}'
        values: 0+60x3
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n2"}'
        values: 0 2 2 0
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n3"}'
        values: 0 2 2 0
      - series: 'redis_ha_state{resource="redis",job="redis",instance="n4"}'
        values: 0x3
      - series: 'redis_ha_says{resource="redis",says="No primary.",cause="n1 is being fenced.",do_now="Wait.",finding="fencing-pending",job="redis",instance="n2"}'
        values: _ 1 1 stale
      - series: 'redis_ha_says{resource="redis",says="No primary.",cause="n1 is being fenced.",do_now="Wait.",finding="fencing-pending",job="redis",instance="n3"}'
        values: _ 1 stale
      - series: 'redis_ha_says{resource="redis",says="No primary.",cause="Fencing has failed.",do_now="Confirm it.",finding="fencing-failed",job="redis",instance="n3"}'
        values: _ _ 1 stale
    alert_rule_test:
      - eval_time: 1m
        alertname: RedisHADown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#clients-cannot-write', summary: 'redis: No primary. n1 is being fenced.', description: Wait., finding: fencing-pending}
      - eval_time: 2m
        alertname: RedisHADown
        exp_alerts:
          - exp_labels: {severity: critical, job: redis, resource: redis}
            exp_annotations: {runbook_url: 'file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#clients-cannot-write', summary: 'redis: No primary. Fencing has failed.', description: Confirm it., finding: fencing-failed}
      - eval_time: 3m
        alertname: RedisHADown
      - eval_time: 3m
        alertname: RedisHAMetricsStale
    promql_expr_test:
      # The value is the time since which the alert has been active.
      - expr: max(ALERTS_FOR_STATE{alertname="RedisHADown"})
        eval_time: 2m
        exp_samples: [{labels: '{}', value: 60}]

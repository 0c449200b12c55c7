# Alerting rules for Prometheus. List this file in rule_files, as prometheus.yml does, and give each
# cluster its own job. The annotation `finding` has an ID that `redis-ha findings ID` explains.
# `runbook_url` names the copy that is installed on every node. If you publish the documentation,
# replace its beginning here.
# Only the severity `critical` is meant to page somebody.
groups:
  - name: redis-ha
    interval: 5s
    rules:
      # When each node wrote its report, on the clock of Prometheus if the node's own is known.
      - record: redis_ha:report_time
        expr: |
          max by (job, instance) (node_textfile_mtime_seconds{file=~".*redis-ha.prom"})
            + on (job, instance) (timestamp(node_time_seconds) - node_time_seconds)
          or max by (job, instance) (node_textfile_mtime_seconds{file=~".*redis-ha.prom"})
      # The state as each node reports it. A report that is older than three minutes is ignored.
      - record: redis_ha:node_state
        expr: redis_ha_state and on (job, instance) time() - redis_ha:report_time < 180
      # The time of each such report, if the node could determine the state.
      - record: redis_ha:verdict_time
        expr: (redis_ha:node_state{resource!=""} < 3) * 0 + on (job, instance) group_left () redis_ha:report_time
      # The state of the cluster is the worst of the latest round of those reports, so that nodes
      # which disagree do not end and raise an alert in turn. It is 3 (unknown) if there is none,
      # although the resource was seen within the last day.
      - record: redis_ha:state
        expr: |
          max by (job, resource) (redis_ha:node_state and
            redis_ha:verdict_time > on (job, resource) group_left () max by (job, resource) (redis_ha:verdict_time) - 15)
          or on (job) 3 * group by (job, resource) (last_over_time(redis_ha_state{resource!=""}[1d]))
      # This does not wait, because `redis-ha metrics` reports an outage only after 3 s. The texts
      # are those of the newest report. They are no labels, so they can change while the alert fires.
      - alert: RedisHADown
        expr: redis_ha:state == 2
        labels:
          severity: critical
        annotations: &texts
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#clients-cannot-write
          summary: '{{ $labels.resource }}: {{ with printf `topk(1, redis_ha_says{job="%s",resource=~"|%s"} * on (job, instance) group_left () redis_ha:report_time and on (job, instance, resource) redis_ha:node_state == %v)` $labels.job $labels.resource $value | query }}{{ . | first | label "says" }}{{ with . | first | label "cause" }} {{ . }}{{ end }}{{ else }}no node reports metrics.{{ end }}'
          description: '{{ with printf `topk(1, redis_ha_says{job="%s",resource=~"|%s"} * on (job, instance) group_left () redis_ha:report_time and on (job, instance, resource) redis_ha:node_state == %v)` $labels.job $labels.resource $value | query }}{{ . | first | label "do_now" }}{{ else }}redis-ha{{ end }}'
          finding: '{{ with printf `topk(1, redis_ha_says{job="%s",resource=~"|%s"} * on (job, instance) group_left () redis_ha:report_time and on (job, instance, resource) redis_ha:node_state == %v)` $labels.job $labels.resource $value | query }}{{ . | first | label "finding" }}{{ else }}unknown{{ end }}'
      - alert: RedisHADegraded
        expr: max by (job, resource) (redis_ha:node_state == 1) and redis_ha:state < 2
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-cluster-is-degraded-or-unsafe
          <<: *texts
      # Such an error does not go away by itself, so this does not wait as RedisHADegraded does.
      - alert: RedisHAUnsafe
        expr: max by (job, resource) (redis_ha:node_state == 1 and redis_ha_latent_errors > 0) and redis_ha:state < 2
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-cluster-is-degraded-or-unsafe
          <<: *texts
      - alert: RedisHANotDurable
        expr: max by (job, resource) (redis_ha_servers_not_durable and redis_ha:node_state) > 0
        labels:
          severity: critical
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-server-is-not-durable
          summary: '{{ $labels.resource }}: {{ $value }} server(s) of this durable cluster do not sync every write.'
          description: redis-ha
      - alert: RedisHASaveFailing
        expr: max by (job, resource, node) (redis_ha_finding{id=~"save-(failed|denied|disk-full)"} and on (job, instance, resource) redis_ha:node_state)
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-save-fails-or-memory-is-short
          summary: '{{ $labels.resource }}: Redis on {{ $labels.node }} cannot save its data.'
          description: redis-ha
      - alert: RedisHAOutOfMemory
        expr: max by (job, resource, node) (redis_ha_finding{id="out-of-memory"} and on (job, instance, resource) redis_ha:node_state)
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-save-fails-or-memory-is-short
          summary: '{{ $labels.resource }}: the kernel on {{ $labels.node }} has killed Redis or a fork for lack of memory.'
          description: redis-ha
      - alert: RedisHAMemoryNearlyFull
        expr: max by (job, resource) (redis_ha_memory_usage_ratio and on (job, instance, resource) redis_ha:node_state) > 0.8
        for: 2m
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-save-fails-or-memory-is-short
          summary: '{{ $labels.resource }}: the dataset uses {{ $value | humanizePercentage }} of the memory that it may have.'
          description: redis-ha check
      - alert: RedisHAStandbyBehind
        expr: max by (job, resource) ((redis_ha_upstream_links == 0 or redis_ha_upstream_lag_seconds > 30) and redis_ha:node_state)
        for: 2m
        labels:
          severity: critical
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-standby-is-behind
          summary: '{{ $labels.resource }}: no server of this standby keeps up with its upstream.'
          description: redis-ha
      # The loss of a majority of the nodes, or of all, looks like this. One failed scrape is tolerated.
      - alert: RedisHAStateUnknown
        expr: redis_ha:state == 3
        for: 10s
        labels:
          severity: critical
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-state-is-unknown
          <<: *texts
      # The node is out of service or partitioned. The other nodes may be working normally.
      - alert: RedisHANodeStateUnknown
        expr: redis_ha:node_state == 3
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#the-state-is-unknown
          summary: '{{ $labels.instance }}: {{ with printf `redis_ha_says{job="%s",instance="%s"}` $labels.job $labels.instance | query }}{{ . | first | label "says" }}{{ end }}'
          description: '{{ with printf `redis_ha_says{job="%s",instance="%s"}` $labels.job $labels.instance | query }}{{ . | first | label "do_now" }}{{ end }}'
          finding: '{{ with printf `redis_ha_says{job="%s",instance="%s"}` $labels.job $labels.instance | query }}{{ . | first | label "finding" }}{{ end }}'
      # The metrics have not been updated for three minutes, or cannot be scraped any more.
      - alert: RedisHAMetricsStale
        expr: |
          time() - max by (job, instance) (
            redis_ha:report_time or last_over_time(redis_ha:report_time[7d]) and on (job, instance) up == 0) > 180
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#metrics-are-stale
          summary: '{{ $labels.instance }} has stopped updating its redis-ha metrics.'
          description: 'Check the node exporter and the timer that runs redis-ha metrics.'
      # Every node reports the counters of the whole cluster, and catches up when it returns. That
      # is not a new event, so use these rules instead of increase() on the series of one node.
      - record: redis_ha:failovers
        expr: max by (job, resource) (last_over_time(redis_ha_failovers_total[1h]))
      - record: redis_ha:switchovers
        expr: max by (job, resource) (last_over_time(redis_ha_switchovers_total[1h]))
      - record: redis_ha:write_downtime_seconds
        expr: max by (job, resource) (last_over_time(redis_ha_write_downtime_seconds_total[1h]))
      - alert: RedisHAFailover
        expr: redis_ha:failovers - min_over_time(redis_ha:failovers[15m]) > 0
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted
          summary: '{{ $labels.resource }}: {{ $value }} failover(s) within the last 15 minutes.'
          description: 'redis-ha history'
      - alert: RedisHAWriteDowntime
        expr: redis_ha:write_downtime_seconds - min_over_time(redis_ha:write_downtime_seconds[15m]) > 5
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted
          summary: '{{ $labels.resource }}: writes were unavailable for {{ $value | printf "%.0f" }} s within the last 15 minutes.'
          description: 'redis-ha history. If the primary has not changed, see its log and SLOWLOG GET.'
      # A rolling restart or a reboot of each node needs fewer switchovers than this.
      - alert: RedisHAFrequentSwitchovers
        expr: redis_ha:switchovers - min_over_time(redis_ha:switchovers[15m]) > 5
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-interrupted
          summary: '{{ $labels.resource }}: {{ $value }} switchovers within the last 15 minutes.'
          description: 'redis-ha history'
      - alert: RedisHAWritesLost
        expr: max by (job, resource) (redis_ha_lost_bytes and redis_ha:node_state) > 0
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-lost
          summary: '{{ $labels.resource }}: at least {{ $value | humanize1024 }}B of writes were lost within the last hour.'
          description: 'redis-ha history'
      - alert: RedisHAUnprovenPromotion
        expr: max by (job, resource) (redis_ha_unproven_promotions and redis_ha:node_state) > 0
        labels:
          severity: critical
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#writes-were-lost
          summary: '{{ $labels.resource }}: a server was promoted within the last hour although it may lack acknowledged writes.'
          description: 'redis-ha history'
      - alert: RedisHACertificateExpiring
        expr: min by (job, resource) (redis_ha_certificate_end_time_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#a-certificate-expires
          summary: '{{ $labels.resource }}: a certificate expires in {{ $value | humanizeDuration }}.'
          description: 'Replace it: docs/security.md'
      - alert: RedisHABackupTooOld
        expr: time() - max by (job, resource) (redis_ha_last_backup_time_seconds) > 2 * 86400
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#backups-are-missing
          summary: '{{ $labels.resource }}: the last backup is {{ $value | humanizeDuration }} old.'
          description: 'redis-ha backup DIR'
      # Without any successful backup, the rule above has no time to compare. Delete this rule if the
      # data needs no backups.
      - alert: RedisHABackupMissing
        expr: redis_ha:state{resource!=""} unless on (job, resource) redis_ha_last_backup_time_seconds
        for: 2d
        labels:
          severity: warning
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#backups-are-missing
          summary: '{{ $labels.resource }}: no backup has been recorded.'
          description: 'Schedule backups, or find out why they fail: docs/runbooks/recovery.md'
      - alert: RedisHAUpdateNeedsRestart
        expr: max by (job, resource, node) (redis_ha_update_needs_restart and on (job, instance, resource) redis_ha:node_state) > 0
        for: 1h
        labels:
          severity: info
        annotations:
          runbook_url: file:///usr/share/doc/redis-ha-agents/docs/runbooks/alerts.md#an-update-needs-a-restart
          summary: '{{ $labels.resource }}: programs on {{ $labels.node }} need a restart after an update.'
          description: 'redis-ha check'

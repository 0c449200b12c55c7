# Alerts for Prometheus: name this file in rule_files, as prometheus.yml beside it does. Each cluster has a job of its own.
# An alert says what `redis-ha` says: docs/how-to/monitoring.md.
groups:
  - name: redis-ha
    rules:
      # What each node says. A file older than three minutes says nothing.
      - record: redis_ha:said
        expr: redis_ha_state and on (job, instance) time() - node_textfile_mtime_seconds{file=~".*redis-ha.prom"} < 180
      # What is true: the newest answer of a node that could find out. 3: no node could,
      # though one has told of Redis within a day.
      - record: redis_ha:state
        expr: |
          max by (job, resource) (
            redis_ha:said{resource!=""} and topk by (job, resource) (1,
              (redis_ha:said < bool 3) * on (job, instance) group_left () node_textfile_mtime_seconds{file=~".*redis-ha.prom"}))
          or on (job) 3 * group by (job, resource) (last_over_time(redis_ha_state{resource!=""}[1d]))
      - alert: RedisDown
        expr: redis_ha:state == 2
        labels:
          severity: critical
        annotations: &texts
          summary: '{{ $labels.resource }}: {{ with printf `redis_ha_says{job="%s",resource=~"|%s"} and on (job, instance, resource) redis_ha:said == %v` $labels.job $labels.resource $value | query }}{{ . | first | label "says" }}{{ else }}no node tells anything.{{ end }}'
          description: '{{ with printf `redis_ha_says{job="%s",resource=~"|%s"} and on (job, instance, resource) redis_ha:said == %v` $labels.job $labels.resource $value | query }}{{ . | first | label "do_now" }}{{ else }}redis-ha{{ end }}'
      - alert: RedisNeedsALook
        expr: max by (job, resource) (redis_ha:said == 1) and redis_ha:state < 2
        for: 5m
        labels:
          severity: warning
        annotations: *texts
      - alert: RedisStateUnknown
        expr: redis_ha:state == 3
        for: 2m
        labels:
          severity: critical
        annotations: *texts
      # It is out of service, or cut off. The others may well go on.
      - alert: RedisNodeNeedsALook
        expr: redis_ha:said == 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }}: {{ with printf `redis_ha_says{job="%s",instance="%s"}` $labels.job $labels.instance | query }}{{ . | first | label "says" }}{{ end }}'
          description: '{{ with printf `redis_ha_says{job="%s",instance="%s"}` $labels.job $labels.instance | query }}{{ . | first | label "do_now" }}{{ end }}'
      # Nothing has come for three minutes.
      - alert: RedisNotWatched
        expr: time() - max by (job, instance) (node_textfile_mtime_seconds{file=~".*redis-ha.prom"}) > 180
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} tells nothing of Redis any more.'
          description: 'See whether the timer runs that calls redis-ha metrics.'
      - alert: RedisWritesWereLost
        expr: max by (job, resource) (redis_ha_lost_bytes and redis_ha:said) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.resource }}: {{ $value | humanize1024 }}B of writes or more were lost within the last hour.'
          description: 'redis-ha history'
      - alert: RedisCertificateEnds
        expr: min by (job, resource) (redis_ha_certificate_end_time_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.resource }}: a certificate ends in {{ $value | humanizeDuration }}.'
          description: 'Replace it: docs/how-to/tls.md'
      - alert: RedisBackupIsOld
        expr: time() - max by (job, resource) (redis_ha_last_backup_time_seconds) > 2 * 86400
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.resource }}: the last backup is {{ $value | humanizeDuration }} old.'
          description: 'redis-ha backup DIR'

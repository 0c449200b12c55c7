# Merge these settings into the sections of /etc/prometheus/prometheus.yml that have the same names,
# and copy alerts.yml to the same directory.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: redis  # Each cluster needs its own job name.
    scrape_interval: 5s
    static_configs:
      - targets: [n1:9100, n2:9100, n3:9100]

# These variables are internal to the role.
redis_ha_work_dir: /run/ansible-redis-ha
redis_ha_settings_file: /etc/redis-ha/ansible.conf
redis_ha_checksum_file: /var/lib/ansible-redis-ha.sha256
redis_ha_package_copy: /var/cache/redis-ha-agents.{{ redis_ha_platform.format }}
redis_ha_backup_files:
  timer: /etc/systemd/system/redis-ha-backup.timer.d/ansible.conf
  service: /etc/systemd/system/redis-ha-backup.service.d/ansible.conf

# These follow docs/platforms.md, by family. NAME stands for redis or valkey. The package of
# the agents depends on that of IPaddr2. The role needs tar, which a minimal RHEL lacks.
redis_ha_platforms:
  Debian:
    format: deb
    packages: [corosync, pacemaker, pacemaker-cli-utils, pcs]
    server_package: NAME-server
    sentinel_package: NAME-sentinel
    corosync_log: /var/log/corosync/corosync.log
  RedHat:
    format: rpm
    packages: [corosync, pacemaker, pacemaker-cli, pcs, tar]
    server_package: NAME
    sentinel_package: NAME
    corosync_log: /var/log/cluster/corosync.log
redis_ha_platform: "{{ redis_ha_platforms.get(ansible_facts.os_family, {}) }}"

# tasks/survey.yml sets redis_ha_node and redis_ha_nodes.
redis_ha_states: "{{ redis_ha_nodes | map(attribute='cluster') | unique | list }}"
redis_ha_resource: "{{ redis_ha_node.resource }}"
# This is what `redis-ha node-info` says about redis.conf. It is empty without a resource or a readable file.
redis_ha_config: "{{ redis_ha_node.info.config | default({}, true) }}"
redis_ha_has_two_passwords: "{{ redis_ha_old_password not in ['', redis_ha_password] }}"

# tasks/main.yml sets redis_ha_routes.
redis_ha_removed_hosts: >-
  {{ redis_ha_removed_nodes | select('in', redis_ha_routes) | map('extract', redis_ha_routes, 'host') | list }}

redis_ha_proxy_hosts: "{{ groups.get(redis_ha_proxy_group, []) | difference(redis_ha_removed_hosts) }}"
redis_ha_is_proxy: "{{ inventory_hostname in redis_ha_proxy_hosts }}"
redis_ha_is_behind_proxies: "{{ redis_ha_proxy_hosts != [] and not redis_ha_is_proxy }}"
redis_ha_runs_haproxy: "{{ redis_ha_haproxy | bool and not redis_ha_is_behind_proxies }}"
redis_ha_is_server: "{{ not redis_ha_is_proxy and redis_ha_node_name not in redis_ha_voters }}"

# A voter or a proxy node knows too little about the servers to set them up, check or restart them.
redis_ha_server_host: "{{ (redis_ha_nodes | selectattr('votes') | rejectattr('name', 'in', redis_ha_voters) | first).host }}"

# The survey adds the packages of the server and of Sentinel, and keepalived for the default profile.
redis_ha_packages: >-
  {{ redis_ha_platform.packages
     + redis_ha_fence_packages
     + (['haproxy'] if redis_ha_runs_haproxy else [])
     + (['keepalived'] if redis_ha_vrrp | bool and not redis_ha_is_behind_proxies else [])
     + ([] if redis_ha_package_file else ['redis-ha-agents']) }}

# Where single variables take something out of a profile, the others are added to standard.
redis_ha_keeps_durable: >-
  {{ redis_ha_profile == 'durable' and redis_ha_fast_failover | bool and redis_ha_vrrp | bool
     and redis_ha_synchronous | bool }}
redis_ha_profile_option: >-
  {{ '' if not redis_ha_profile else '--profile durable' if redis_ha_keeps_durable else '--profile standard' }}

# A running cluster gets neither a profile nor --haproxy, because that could change the ports of its clients.
redis_ha_setup_options: >-
  --address {{ redis_ha_vip | quote }}
  {{ '' if redis_ha_resource else redis_ha_profile_option }}
  {{ '' if redis_ha_haproxy | bool else '--no-haproxy' }}
  {{ '--sentinel' if redis_ha_sentinel | bool else '' }}
  {{ '--fast-failover' if redis_ha_fast_failover | bool else '' }}
  {{ '--vrrp' if redis_ha_vrrp | bool else '' }}
  {{ '--synchronous' if redis_ha_synchronous | bool else '' }}
  {{ '--binary ' ~ redis_ha_binary | quote if redis_ha_binary and not redis_ha_resource else '' }}
  {{ '--client-auth /dev/stdin' if redis_ha_password and not redis_ha_resource else '' }}
  {{ '--tls /etc/redis-tls' if redis_ha_tls_dir and not redis_ha_resource and not ansible_check_mode else '' }}
  {% for name in redis_ha_voters %} --voter {{ name | quote }}{% endfor %}
  {% for node in redis_ha_nodes | rejectattr('votes') %} --proxy {{ node.name | quote }}{% endfor %}

# The first of these names that exists in redis_ha_tls_dir is used. Each result is a list of one path, or empty.
redis_ha_tls_names:
  ca: [ca.crt, ca.pem]
  certificate: [redis.crt, tls.crt, server.crt, redis.pem, server.pem, fullchain.pem, cert.pem]
  key: [redis.key, redis.crt.key, tls.key, server.key, redis-key.pem, server-key.pem, privkey.pem, key.pem]
redis_ha_tls_paths: "{{ [redis_ha_tls_dir | expanduser ~ '/'] }}"
redis_ha_tls_files:
  ca: "{{ query('first_found', redis_ha_tls_paths | product(redis_ha_tls_names.ca) | map('join') | list, skip=true) }}"
  certificate: "{{ query('first_found', redis_ha_tls_paths | product(redis_ha_tls_names.certificate) | map('join') | list, skip=true) }}"
  key: "{{ query('first_found', redis_ha_tls_paths | product(redis_ha_tls_names.key) | map('join') | list, skip=true) }}"

# The profile's persistence goes with the settings, so that it also reaches a running cluster.
redis_ha_all_settings: >-
  {{ (['appendonly yes'] if redis_ha_profile == 'durable' else []) + redis_ha_settings }}

# The installed settings count too, because --diff shows the lines that are removed.
redis_ha_secret_pattern: user|pass|auth|secret
redis_ha_settings_are_secret: >-
  {{ redis_ha_node.has_secret_settings
     or redis_ha_settings | select('search', '(?i)' ~ redis_ha_secret_pattern) | list != [] }}

# These are the names of the directives in the settings. "user default" counts as a name.
redis_ha_directive_pattern: '(?m)^\W*(user\s+.?default(?![\w-])|[\w.-]+)'
redis_ha_directives: >-
  {{ redis_ha_all_settings | reject('match', ' *#') | map('lower')
     | map('regex_findall', redis_ha_directive_pattern) | flatten
     | map('regex_replace', '^user.*default$', 'user default') | unique | list }}

- name: Survey the node
  ansible.builtin.shell:
    cmd: "{{ lookup('ansible.builtin.file', 'survey.sh') }}"
    executable: /bin/sh
  environment:
    SERVER: "{{ redis_ha_server }}"
    BINARY: "{{ redis_ha_binary }}"
    SENTINEL: "{{ redis_ha_sentinel | bool | lower }}"
    HAS_DEFAULT_PROFILE: "{{ (redis_ha_profile == '') | lower }}"
    IS_PROXY: "{{ redis_ha_is_proxy | lower }}"
    IS_BEHIND_PROXIES: "{{ redis_ha_is_behind_proxies | lower }}"
    SETTINGS_FILE: "{{ redis_ha_settings_file }}"
    SECRET_PATTERN: "{{ redis_ha_secret_pattern }}"
    FORMAT: "{{ redis_ha_platform.format }}"
    SERVER_PACKAGE: "{{ redis_ha_platform.server_package }}"
    SENTINEL_PACKAGE: "{{ redis_ha_platform.sentinel_package }}"
    PACKAGES: "{{ redis_ha_packages | join(' ') }}"
  register: redis_ha_survey
  check_mode: false
  changed_when: false

- name: Add the host, name, address and votes of the node to the result
  ansible.builtin.set_fact:
    redis_ha_node: >-
      {{ redis_ha_survey.stdout | from_json
         | combine({'host': inventory_hostname, 'name': redis_ha_node_name, 'address': redis_ha_node_address,
                    'votes': 0 if redis_ha_is_proxy else 1}) }}

- name: Share the results among the nodes
  ansible.builtin.set_fact:
    redis_ha_nodes: "{{ ansible_play_hosts | map('extract', hostvars, 'redis_ha_node') | list }}"
  run_once: true

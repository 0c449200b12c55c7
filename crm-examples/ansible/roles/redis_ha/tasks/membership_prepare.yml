# Gives a new node the files of one with the same job, which need not be in the inventory.
- name: Collect the files of a member
  redis_ha_members:
    action: export
    arguments: "{{ redis_ha_preparation.export.arguments }}"
  vars:
    ansible_host: "{{ redis_ha_preparation.export.route }}"
  register: redis_ha_export
  delegate_to: "{{ redis_ha_preparation.export.host }}"
  no_log: true

- name: Install them on the new node
  redis_ha_members:
    action: prepare
    archive: "{{ redis_ha_export.archive }}"
    arguments:
      redis: "{{ redis_ha_preparation.redis }}"
      address: "{{ redis_ha_node.address }}"
      source_address: "{{ redis_ha_export.address }}"
      node_list: "{{ redis_ha_preparation.node_list }}"

# Otherwise, settings.yml would restart all servers.
- name: Record its configuration as applied
  ansible.builtin.shell: |
    umask 077
    timeout 30 sha256sum {{ redis_ha_preparation.redis.config | quote }} {{ redis_ha_settings_file }} >{{ redis_ha_checksum_file }}
  changed_when: true
  failed_when: false
  when: not redis_ha_is_proxy

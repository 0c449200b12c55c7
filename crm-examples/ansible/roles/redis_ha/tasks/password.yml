# Changes the password without a restart. All nodes finish a task before the next one begins, so no
# program uses a password before every server accepts it, or after one has dropped it.
- name: Make every server accept the passwords of the inventory
  redis_ha_password: &node
    step: accept
    password: "{{ redis_ha_password }}"
    old_password: "{{ redis_ha_old_password }}"
    config: "{{ redis_ha_node.config }}"
    user: "{{ redis_ha_node.user }}"
    has_server: "{{ redis_ha_node_name not in redis_ha_voters }}"
    vip: "{{ redis_ha_vip.split('/')[0] }}"
    checksum_file: "{{ redis_ha_checksum_file }}"

- name: Use the new password for replication, Sentinel, HAProxy and the helper daemons
  redis_ha_password:
    <<: *node
    step: use

- name: Remove the passwords that the inventory no longer has
  redis_ha_password:
    <<: *node
    step: retire

- name: Verify which passwords the servers, the Sentinels and the virtual IP accept
  redis_ha_password:
    <<: *node
    step: verify
  when: not ansible_check_mode

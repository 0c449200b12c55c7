# These are the steps of docs/security.md. All nodes finish a task before the next one begins.
- name: Predict the change of the password
  ansible.builtin.debug:
    msg: Would {{ 'accept both passwords, and use the new one' if redis_ha_has_two_passwords else 'remove the old password' }}.
  changed_when: true
  when:
    - ansible_check_mode
    - not (redis_ha_has_two_passwords and redis_ha_password_plan.in_progress and redis_ha_password_plan.in_use == [true, false])

- name: Make every server accept the passwords of the inventory
  redis_ha_password:
    step: add
    <<: &node
      resource: "{{ redis_ha_resource }}"
      password: "{{ redis_ha_password | redis_ha_password_input }}"
      old_password: "{{ redis_ha_old_password | redis_ha_password_input }}"
      config: "{{ redis_ha_node.config }}"
      checksum_file: "{{ redis_ha_checksum_file }}"
  when: redis_ha_has_two_passwords

- name: Use the new password for replication, Sentinel, HAProxy and the helper daemons
  redis_ha_password:
    <<: *node
    step: use

- name: Remove the passwords that the inventory no longer has
  redis_ha_password:
    <<: *node
    step: finish
  when: not redis_ha_has_two_passwords

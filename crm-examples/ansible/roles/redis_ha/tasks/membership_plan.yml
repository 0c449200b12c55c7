# Sets redis_ha_plan, which filter_plugins/membership.py describes. Nothing is changed.
- name: Survey the cluster's nodes and fence devices
  redis_ha_members:
    action: survey
    arguments:
      name: "{{ redis_ha_node.name }}"
      state: "{{ redis_ha_node.cluster }}"
      devices: "{{ redis_ha_fence_devices }}"
  register: redis_ha_membership

- name: Compare the cluster's nodes with the inventory
  ansible.builtin.set_fact:
    redis_ha_plan: >-
      {{ redis_ha_nodes | redis_ha_membership_plan(
           ansible_play_hosts | map('extract', hostvars, ['redis_ha_membership', 'view']) | list,
           removed=redis_ha_removed_nodes, replaced=redis_ha_replaced_nodes, voters=redis_ha_voters,
           devices=redis_ha_fence_devices, routes=redis_ha_routes) }}
  run_once: true

- name: Refuse a change of the nodes that is unsafe or was not requested
  ansible.builtin.fail:
    msg: "{{ redis_ha_plan.refusal }}"
  run_once: true
  when: redis_ha_plan.refusal != ''

- name: Check that the nodes can be changed
  ansible.builtin.include_tasks:
    file: membership_step.yml
    apply: {check_mode: false}
  loop: "{{ redis_ha_plan.checks }}"
  loop_control: {loop_var: redis_ha_step, label: "{{ redis_ha_step.title }}"}

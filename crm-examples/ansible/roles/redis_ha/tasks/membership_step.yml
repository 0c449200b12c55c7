# The address is explicit, because a node that is being removed need not be in the inventory.
- name: "{{ redis_ha_step.title }}"
  redis_ha_members:
    action: "{{ redis_ha_step.action }}"
    arguments: "{{ redis_ha_step.arguments }}"
  vars:
    ansible_host: "{{ redis_ha_step.route }}"
  delegate_to: "{{ redis_ha_step.host }}"
  run_once: true

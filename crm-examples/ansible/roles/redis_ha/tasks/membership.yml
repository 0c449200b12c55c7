# Carries out redis_ha_plan. Afterwards, all hosts of the play are running members of the cluster.
- name: Prepare the new nodes
  ansible.builtin.include_tasks: membership_prepare.yml
  loop: "{{ [inventory_hostname] | select('in', redis_ha_plan.preparations) | map('extract', redis_ha_plan.preparations) | list }}"
  loop_control: {loop_var: redis_ha_preparation, label: "{{ inventory_hostname }}"}
  when: not ansible_check_mode

- name: Change the nodes, one at a time
  ansible.builtin.include_tasks: membership_step.yml
  loop: "{{ redis_ha_plan.actions }}"
  loop_control: {loop_var: redis_ha_step, label: "{{ redis_ha_step.title }}"}

- name: Survey the changed cluster
  ansible.builtin.include_tasks: survey.yml

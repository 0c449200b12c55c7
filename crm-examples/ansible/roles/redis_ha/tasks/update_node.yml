- name: Restart the updated programs of a node
  ansible.builtin.shell:
    cmd: "{{ lookup('ansible.builtin.file', 'updates.sh') }}"
  environment:
    ACTION: restart
    RESOURCE: "{{ redis_ha_resource }}"
    NODE: "{{ hostvars[redis_ha_turn].redis_ha_node.name }}"
  run_once: true
  delegate_to: "{{ redis_ha_turn }}"
  register: redis_ha_updated
  changed_when: redis_ha_updated.stdout != ''
  when: hostvars[redis_ha_turn].redis_ha_outdated.stdout != ''

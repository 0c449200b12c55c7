# The running processes say what needs a restart, so it does not matter who installed the update.
- name: Remove the constraint of an interrupted restart
  ansible.builtin.shell: |
    cibadmin --query --xpath "{{ path }}" || exit
    {% if not ansible_check_mode %}
    cibadmin --delete --xpath "{{ path }}" && crm_resource --wait --timeout=180
    {% endif %}
  vars:
    path: //rsc_location[@id='redis-ha-ansible-restart']
  run_once: true
  register: redis_ha_ban
  check_mode: false
  changed_when: redis_ha_ban.rc == 0
  failed_when: redis_ha_ban.rc not in [0, 105]

- name: Find the programs that an update has replaced
  ansible.builtin.shell:
    cmd: "{{ lookup('ansible.builtin.file', 'updates.sh') }}"
  environment:
    ACTION: list
    RESOURCE: "{{ redis_ha_resource }}"
    NODE: "{{ redis_ha_node.name }}"
  register: redis_ha_outdated
  check_mode: false
  changed_when: false

- name: Predict the restart of updated programs
  ansible.builtin.debug:
    msg: Would restart {{ redis_ha_outdated.stdout_lines | join(', ') }}
  changed_when: true
  when: ansible_check_mode and redis_ha_outdated.stdout != ''

- name: Apply the updates
  run_once: true
  when:
    - not ansible_check_mode
    - ansible_play_hosts | map('extract', hostvars, ['redis_ha_outdated', 'stdout']) | select | list != []
  block:
    - name: Find the primary
      ansible.builtin.command: redis-ha status --json --resource {{ redis_ha_resource }}
      delegate_to: "{{ redis_ha_server_host }}"
      register: redis_ha_before_updates
      changed_when: false
      failed_when: redis_ha_before_updates.stdout is not match('{')

    # The loop of a single task would continue after a failure.
    - name: Visit one node at a time, and the primary's last
      ansible.builtin.include_tasks: update_node.yml
      vars:
        primary: "{{ (redis_ha_before_updates.stdout | from_json).primary }}"
      loop: >-
        {{ redis_ha_nodes | rejectattr('name', '==', primary) | map(attribute='host') | list
           + redis_ha_nodes | selectattr('name', '==', primary) | map(attribute='host') | list }}
      loop_control:
        loop_var: redis_ha_turn

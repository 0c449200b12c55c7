# Carries out redis_ha_plan. Afterwards, all hosts of the play are running members of the cluster.
- name: Prepare the new nodes
  when: redis_ha_plan.preparations != {} and not ansible_check_mode
  vars:
    source: "{{ hostvars[redis_ha_plan.source].redis_ha_node }}"
  block:
    - name: Collect the files of a member
      redis_ha_members:
        action: export
        arguments: {config: "{{ source.config }}"}
      register: redis_ha_export
      delegate_to: "{{ redis_ha_plan.source }}"
      run_once: true
      no_log: true

    - name: Install them on the new nodes
      redis_ha_members:
        action: prepare
        archive: "{{ redis_ha_export.archive }}"
        arguments:
          redis: "{{ source }}"
          address: "{{ redis_ha_node.address }}"
          source_address: "{{ redis_ha_export.address }}"
          node_list: "{{ redis_ha_plan.preparations[inventory_hostname] }}"
      when: inventory_hostname in redis_ha_plan.preparations

    # Otherwise, settings.yml would restart all servers.
    - name: Record their configuration as applied
      ansible.builtin.shell: |
        umask 077
        timeout 30 sha256sum {{ source.config | quote }} {{ redis_ha_settings_file }} >{{ redis_ha_checksum_file }}
      changed_when: true
      failed_when: false
      when: inventory_hostname in redis_ha_plan.preparations

- name: Change the nodes, one at a time
  ansible.builtin.include_tasks: membership_step.yml
  loop: "{{ redis_ha_plan.actions }}"
  loop_control: {loop_var: redis_ha_step, label: "{{ redis_ha_step.title }}"}

- name: Survey the changed cluster
  ansible.builtin.include_tasks: survey.yml

- name: Verify the cluster from one node
  run_once: true
  delegate_to: "{{ redis_ha_server_host }}"
  block:
    # Only the operator knows which clients would be disconnected.
    - name: Leave gate_only to the operator
      ansible.builtin.fail:
        msg: >-
          Everything else has been applied, but Sentinel's clients can still lose writes. Take these
          steps, and run the playbook again. {{ steps }}
      vars:
        steps: "{{ redis_ha_setup.stderr | default('') | regex_search('(?s)Let the clients of Sentinel.*gate_only -v true') }}"
      when: steps | default('', true) != ''

    # Pacemaker 2.1.10 and 3.0.1 time out here if a monitor's first result was degraded.
    - name: Wait until Pacemaker has started the resources
      ansible.builtin.command: crm_resource --wait --timeout=120
      changed_when: false
      failed_when: false
      when: redis_ha_setup.stdout != '' or redis_ha_files.stdout != ''

    - name: Wait until the state is OK
      ansible.builtin.command: redis-ha status --resource {{ redis_ha_resource }}
      register: redis_ha_status
      until: redis_ha_status.rc == 0
      retries: 40
      delay: 3
      changed_when: false

    - name: Run redis-ha check
      ansible.builtin.command: redis-ha check --json --resource {{ redis_ha_resource }}
      register: redis_ha_check
      changed_when: false
      failed_when: redis_ha_check.stdout is not match('{')

    - name: Report the state, and fail if there are errors
      ansible.builtin.debug:
        msg:
          state: "{{ redis_ha_status.stdout_lines[0] }}"
          errors: "{{ findings | selectattr('severity', '==', 'error') | list }}"
          warnings: "{{ findings | selectattr('severity', '==', 'warning') | map(attribute='text') | unique | list }}"
      vars:
        findings: "{{ (redis_ha_check.stdout | from_json).findings }}"
      failed_when: "'error' in findings | map(attribute='severity')"

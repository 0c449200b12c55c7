# Settings that keep one server from starting would do the same to the others at their next start.
# If Redis is down (exit code 2), the new settings stay, because they may be the fix.
- name: Find out whether Redis is down
  ansible.builtin.command: redis-ha status --resource {{ redis_ha_resource }}
  register: redis_ha_after_restart
  run_once: true
  delegate_to: "{{ redis_ha_server_host }}"
  changed_when: false
  failed_when: false

- name: Restore the previous settings
  ansible.builtin.copy:
    content: "{{ redis_ha_previous.stdout }}\n"
    dest: "{{ redis_ha_settings_file }}"
    mode: "0640"
  no_log: true
  when: redis_ha_after_restart.rc != 2

# Exit code 1 means that no server was stopped, so the previous settings need no restart.
- name: Restore the record of the last restart
  ansible.builtin.copy:
    content: "{{ redis_ha_applied.stdout }}\n"
    dest: "{{ redis_ha_checksum_file }}"
    mode: "0600"
  when: redis_ha_restart.rc == 1 and redis_ha_applied.stdout != ''

- name: Report why the restart failed
  ansible.builtin.fail:
    msg:
      - "{{ redis_ha_restart.stdout_lines + redis_ha_restart.stderr_lines }}"
      - >-
        The rolling restart failed. {{ redis_ha_settings_file }} has the
        {{ 'new' if redis_ha_after_restart.rc == 2 else 'previous' }} settings. If a server did not
        start, run `pcs resource cleanup {{ redis_ha_resource }}` before you try again.

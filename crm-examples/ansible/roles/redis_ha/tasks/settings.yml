# The settings have a file of their own, so that --diff can show them without the password.
- name: Let Redis open its files in /etc/redis-ha
  ansible.builtin.file:
    path: "{{ redis_ha_settings_file | dirname }}"
    state: directory
    mode: a+x

- name: Read the previous settings
  ansible.builtin.shell: "[ ! -e {{ redis_ha_settings_file }} ] || cat {{ redis_ha_settings_file }}"
  register: redis_ha_previous
  no_log: true
  changed_when: false

- name: Write the settings
  ansible.builtin.template:
    src: ansible.conf.j2
    dest: "{{ redis_ha_settings_file }}"
    owner: root
    group: "{{ redis_ha_node.group }}"
    mode: "0640"
  register: redis_ha_written
  no_log: "{{ redis_ha_settings_are_secret }}"

# The Redis user owns the directory of redis.conf. append-config does not follow its links as root.
- name: Include the settings in redis.conf
  ansible.builtin.shell: |
    timeout 30 grep -qxF {{ line }} {{ config }} && exit
    echo missing
    {% if not ansible_check_mode %}
    redis-ha append-config {{ line }} --file {{ config }}
    {% endif %}
  vars:
    line: "{{ ('include ' ~ redis_ha_settings_file) | quote }}"
    config: "{{ redis_ha_node.config | quote }}"
  register: redis_ha_include
  check_mode: false
  changed_when: redis_ha_include.stdout != ''

# Unlike a handler, the checksums still call for the restart after an interrupted run.
- name: Compare the configuration with the one that was last applied
  ansible.builtin.command: timeout 30 sha256sum --check --status {{ redis_ha_checksum_file }}
  register: redis_ha_pending
  check_mode: false
  changed_when: redis_ha_pending.rc != 0 or redis_ha_written is changed
  failed_when: false

- name: Apply the changed configuration
  when: >-
    ansible_play_hosts | difference(redis_ha_proxy_hosts) | map('extract', hostvars, 'redis_ha_pending')
    | select('changed') | list != []
  block:
    - name: Read the record of the last restart
      ansible.builtin.shell: "[ ! -e {{ redis_ha_checksum_file }} ] || cat {{ redis_ha_checksum_file }}"
      register: redis_ha_applied
      changed_when: false

    # If this restart is interrupted, even a return to the previous settings needs another one. That
    # must include all servers, so `redis-ha restart` is kept from resuming.
    - name: Discard the record of the last restart
      ansible.builtin.file:
        path: "{{ redis_ha_checksum_file }}"
        state: absent
      when: redis_ha_resource != ''

    - name: Restart the servers one at a time
      ansible.builtin.command: >-
        {{ 'echo' if ansible_check_mode else '' }} redis-ha restart --no-resume --resource {{ redis_ha_resource }}
      run_once: true
      delegate_to: "{{ redis_ha_server_host }}"
      register: redis_ha_restart
      check_mode: false
      changed_when: true
      failed_when: false
      when: redis_ha_resource != ''

    - name: Handle a failed restart
      ansible.builtin.include_tasks: rollback.yml
      when: redis_ha_restart.rc | default(0) != 0

    - name: Record the configuration as applied
      ansible.builtin.shell: |
        umask 077
        timeout 30 sha256sum {{ redis_ha_node.config | quote }} {{ redis_ha_settings_file }} >{{ redis_ha_checksum_file }}
      changed_when: true

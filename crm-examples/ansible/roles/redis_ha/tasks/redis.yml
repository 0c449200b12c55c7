# A server that accepts its configuration creates its socket. It then exits before it serves or loads
# anything, because it cannot create an AOF in /proc.
# With redis_ha_binary, the user may not exist yet.
- name: Test the settings in a scratch server
  ansible.builtin.shell:
    cmd: |
      user=$(id -un {{ redis_ha_node.user | quote }} || echo nobody)
      directory=$(mktemp -d -p /tmp) || exit
      trap 'rm -r "$directory"' EXIT
      chown "$user" "$directory"
      setsid -w timeout 30 runuser -u "$user" -- {{ redis_ha_node.program | quote }} - \
        --port 0 --unixsocket "$directory/socket" --dir /proc --appendonly yes
      test -S "$directory/socket"
    stdin: "{{ redis_ha_settings | reject('match', ignored) | join(newline) }}"
    chdir: /
  vars:
    ignored: "(?i) *(tls-|unixsocket|logfile|pidfile|daemonize)"
    newline: "\n"
  no_log: "{{ redis_ha_settings_are_secret }}"
  check_mode: false
  changed_when: false
  when: redis_ha_settings != [] and not redis_ha_is_proxy

- name: Configure the fence devices
  redis_ha_members:
    action: fence
    arguments:
      devices: "{{ redis_ha_fence_devices }}"
      removed: "{{ redis_ha_removed_nodes }}"
  run_once: true

- name: Require fencing, or disable it in a test cluster
  redis_ha_members:
    action: require_fencing
    arguments:
      may_disable: "{{ redis_ha_allow_no_fencing | bool }}"
  run_once: true
  when: redis_ha_resource == '' and not redis_ha_fence_devices

- name: Generate what the cluster lacks
  ansible.builtin.import_tasks: generate.yml

- name: Install the generated files
  ansible.builtin.shell:
    cmd: |
      set -eo pipefail
      directory=$(mktemp -d -p /run)
      trap 'rm -r "$directory"' EXIT
      base64 -d | tar -xm -C "$directory"
      sh "$directory/files/install.sh"
    executable: /bin/bash
    stdin: "{{ redis_ha_files.stdout }}"
  register: redis_ha_install
  no_log: true
  changed_when: true
  failed_when: false
  when: redis_ha_files.stdout != ''

- name: Report why the files could not be installed
  ansible.builtin.fail:
    msg: "{{ redis_ha_install.stderr }}"
  when: redis_ha_install.rc | default(0) != 0

- name: Apply the settings
  ansible.builtin.include_tasks: settings.yml
  when:
    - not redis_ha_is_proxy
    - redis_ha_resource != '' or not ansible_check_mode

- name: Change the Pacemaker configuration
  run_once: true
  when: redis_ha_setup.stdout != ''
  block:
    - name: Show the commands
      ansible.builtin.debug:
        msg: "{{ redis_ha_setup.stdout_lines }}"
      changed_when: ansible_check_mode
      when: ansible_check_mode or ansible_diff_mode

    - name: Run the commands
      ansible.builtin.shell:
        cmd: "{{ redis_ha_setup.stdout }}"
        executable: /bin/sh
      changed_when: true

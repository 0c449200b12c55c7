# A server without a port exits after it has parsed its configuration, and before it opens any data.
# With redis_ha_binary, the user may not exist yet.
- name: Test the settings in a scratch server
  ansible.builtin.shell:
    cmd: |
      user=$(id -un {{ redis_ha_node.user | quote }} || echo nobody)
      timeout 30 runuser -u "$user" -- {{ redis_ha_node.program | quote }} - --port 0 --loglevel notice
    stdin: "{{ redis_ha_settings | reject('match', ignored) | join(newline) }}"
    chdir: /
  vars:
    ignored: "(?i) *(tls-|unixsocket|logfile|pidfile|daemonize)"
    newline: "\n"
  register: redis_ha_scratch
  no_log: "{{ redis_ha_settings_are_secret }}"
  check_mode: false
  changed_when: false
  failed_when: "'not listen anywhere' not in redis_ha_scratch.stdout"
  when: redis_ha_settings != [] and not redis_ha_is_proxy

- name: Configure the fence devices
  redis_ha_members:
    action: fence
    arguments:
      devices: "{{ redis_ha_fence_devices }}"
      removed: "{{ redis_ha_removed_nodes }}"
  run_once: true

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
  when: redis_ha_setup.rc == 0
  vars:
    # Setup may print a step that keeps Pacemaker from restarting Redis for a new parameter.
    preparation: "{{ redis_ha_setup.stderr | regex_findall('on one node: (cibadmin .*)') }}"
    script: "{{ redis_ha_setup.stdout_lines | select | reject('match', '#|.* DEVICE ') | list }}"
    property: "{{ redis_ha_membership.view.fencing_property | default('stonith-enabled') }}"
    fencing: "{{ ['pcs property set ' ~ property ~ '=false'] if redis_ha_lacks_fencing else [] }}"
    commands: "{{ preparation + fencing + script }}"
    newline: "\n"
  block:
    - name: Show the commands
      ansible.builtin.debug:
        msg: "{{ commands }}"
      changed_when: ansible_check_mode
      when: ansible_check_mode or ansible_diff_mode

    - name: Run the commands
      ansible.builtin.shell:
        cmd: "{{ commands | join(newline) }}"
        executable: /bin/sh
      changed_when: true

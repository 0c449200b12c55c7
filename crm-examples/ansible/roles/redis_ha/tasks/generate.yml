# Registers the Pacemaker commands as redis_ha_setup, and an archive of the files as redis_ha_files.
# `redis-ha setup` prints only what the cluster lacks and applies nothing, so check mode runs it too.
- name: Measure the memory of the servers
  ansible.builtin.command: redis-ha node-info
  register: redis_ha_machine
  check_mode: false
  changed_when: false
  when:
    - redis_ha_node.resource == ''
    - redis_ha_node.votes > 0 and redis_ha_node.name not in redis_ha_voters

# Setup derives maxmemory from the node on which it runs.
- name: Choose the smallest server
  ansible.builtin.set_fact:
    redis_ha_setup_host: >-
      {%- set sizes = [] -%}
      {%- for host in ansible_play_hosts if 'stdout' in hostvars[host].redis_ha_machine -%}
      {%- set _ = sizes.append([(hostvars[host].redis_ha_machine.stdout | from_json).memory, host]) -%}
      {%- endfor -%}
      {{ (sizes | min)[1] if sizes else redis_ha_server_host }}
  run_once: true

- name: Generate the configuration
  run_once: true
  delegate_to: "{{ redis_ha_setup_host }}"
  check_mode: false
  block:
    - name: Prepare a temporary directory
      ansible.builtin.shell:
        cmd: |
          set -e
          umask 077
          rm -rf {{ redis_ha_work_dir }}
          mkdir -p {{ redis_ha_work_dir }}
      changed_when: false

    - name: Run redis-ha setup
      ansible.builtin.command:
        cmd: redis-ha setup --if-needed {{ redis_ha_setup_options }}
        chdir: "{{ redis_ha_work_dir }}"
        stdin: "{{ redis_ha_password | redis_ha_password_input }}"
      register: redis_ha_setup
      no_log: true
      changed_when: false
      failed_when: false

    - name: Find out whether haproxy.cfg would be replaced
      ansible.builtin.command: grep -qs /etc/haproxy/haproxy.cfg {{ redis_ha_work_dir }}/files/install.sh
      register: redis_ha_haproxy_cfg
      changed_when: false
      failed_when: false

    - name: Collect the files, and delete the temporary directory
      ansible.builtin.shell:
        cmd: |
          set -eo pipefail
          trap 'rm -r {{ redis_ha_work_dir }}' EXIT
          [ ! -e files/install.sh ] || tar -c files | base64
        executable: /bin/bash
        chdir: "{{ redis_ha_work_dir }}"
      register: redis_ha_files
      no_log: true
      changed_when: false

- name: Report why setup refused
  ansible.builtin.fail:
    msg: >-
      {{ (redis_ha_setup.stderr or redis_ha_setup.msg)
         | regex_replace('run:\nredis-ha setup .*', 'set redis_ha_profile to standard.') }}
  when: redis_ha_setup.rc != 0

- name: Protect an existing HAProxy
  ansible.builtin.fail:
    msg: >-
      haproxy.cfg would be replaced, but it has been edited or haproxy.service is running. If they
      are unused, stop the service and move the file elsewhere. Otherwise, set redis_ha_haproxy to
      false.
  when: redis_ha_haproxy_cfg.rc == 0 and redis_ha_node.has_own_haproxy

# Creates a cluster with the settings of the tutorial. It needs neither pcsd nor a password for it.
- name: Predict the creation of the cluster
  ansible.builtin.debug:
    msg: Would create the cluster {{ redis_ha_cluster_name }}.
  changed_when: true
  when: ansible_check_mode

- name: Configure Corosync
  when: not ansible_check_mode and 'running' not in redis_ha_states
  block:
    - name: Stop the empty cluster of Debian's packages, and set its CIB aside
      ansible.builtin.shell: |
        set -e
        systemctl stop pacemaker corosync
        cd /var/lib/pacemaker
        [ ! -e cib/cib.xml ] || mv cib/* "$(mktemp -d cib-before-ansible.XXXXXX)"
      changed_when: true

    - name: Generate Corosync's key
      ansible.builtin.shell:
        cmd: set -o pipefail; head -c 256 /dev/urandom | base64
        executable: /bin/bash
      register: redis_ha_key
      run_once: true
      no_log: true
      changed_when: false

    - name: Install Corosync's key
      ansible.builtin.shell:
        cmd: set -o pipefail; base64 -d | install -b -m 400 /dev/stdin /etc/corosync/authkey
        executable: /bin/bash
        stdin: "{{ redis_ha_key.stdout }}"
      no_log: true
      changed_when: true

    - name: Write corosync.conf
      ansible.builtin.template:
        src: corosync.conf.j2
        dest: /etc/corosync/corosync.conf
        mode: "0644"

# The systemd module takes one unit, so an interrupted run could leave only Corosync running.
- name: Start the cluster  # noqa: command-instead-of-module
  ansible.builtin.command: systemctl enable --now corosync pacemaker
  changed_when: true

- name: Wait until all nodes are online
  ansible.builtin.command: cibadmin --query --no-children --xpath "//node_state[@join='member']"
  register: redis_ha_online
  until: redis_ha_online.stdout.count('<node_state') == redis_ha_nodes | length
  retries: 40
  delay: 3
  run_once: true
  changed_when: false
  when: not ansible_check_mode

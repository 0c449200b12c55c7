# Every server takes its own backups, so that they continue when any node is lost.
- name: Schedule the backups
  when: redis_ha_backup_schedule != '' and redis_ha_is_server
  block:
    - name: Create the directories for the settings of the backup units
      ansible.builtin.file:
        path: "{{ item | dirname }}"
        state: directory
        mode: "0755"
      loop: "{{ redis_ha_backup_files.values() | list }}"

    - name: Write the settings of the backup units
      ansible.builtin.template:
        src: backup.{{ item }}.j2
        dest: "{{ redis_ha_backup_files[item] }}"
        mode: "0644"
      loop: [timer, service]

    # NeedDaemonReload misses the first drop-in of a unit that is already loaded.
    - name: Start the backup timer
      ansible.builtin.shell: |
        set -e
        units=$(systemctl show --property=NeedDaemonReload,DropInPaths redis-ha-backup.timer redis-ha-backup.service)
        has() { case $units in *"$1"*) true ;; *) false ;; esac; }
        if has NeedDaemonReload=yes || ! has {{ redis_ha_backup_files.timer }} || ! has {{ redis_ha_backup_files.service }}; then
            echo reload
            {{ '' if ansible_check_mode else 'systemctl daemon-reload' }}
        fi
        if ! systemctl --quiet is-enabled redis-ha-backup.timer || ! systemctl --quiet is-active redis-ha-backup.timer; then
            echo enable
            {{ '' if ansible_check_mode else 'systemctl enable --now redis-ha-backup.timer' }}
        fi
      register: redis_ha_timer
      check_mode: false
      changed_when: redis_ha_timer.stdout != ''

# A timer without the role's settings was enabled by the operator, and is left alone.
- name: Turn the backups off
  ansible.builtin.shell:
    cmd: |
      set -e
      systemctl disable --now redis-ha-backup.timer
      rm -f {{ redis_ha_backup_files.service }} {{ redis_ha_backup_files.timer }}
      systemctl daemon-reload
    removes: "{{ redis_ha_backup_files.timer }}"
  when: redis_ha_backup_schedule == '' or not redis_ha_is_server

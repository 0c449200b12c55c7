# A cluster that has confirmed writes on disk never falls back to memory, so it would stop all writes.
- name: Read the installed settings for the AOF
  ansible.builtin.command: grep -si append {{ redis_ha_settings_file }}
  register: redis_ha_aof_settings
  no_log: true
  check_mode: false
  changed_when: false
  failed_when: false

- name: Protect the settings of a durable cluster
  vars:
    lost: "{{ redis_ha_all_settings | redis_ha_lost_durability(redis_ha_aof_settings.stdout_lines) }}"
  when: lost != []
  block:
    - name: Find out where acknowledged writes are
      ansible.builtin.command: redis-ha status --json --resource {{ redis_ha_resource }}
      register: redis_ha_copies
      check_mode: false
      changed_when: false
      failed_when: false

    # While writes are blocked, the status may not say where the copies are.
    - name: Refuse settings that would stop all writes
      ansible.builtin.fail:
        msg: >-
          redis_ha_profile and redis_ha_settings would remove {{ lost | join(' and ') }}, without which
          a durable cluster accepts no writes. Nothing was changed. To give up durability, run
          `redis-ha prepare-reload {{ redis_ha_resource }};
          crm_resource -r {{ redis_ha_resource }} -p synchronous -v false` on a node, and then the
          playbook again.
      when: (redis_ha_copies.stdout | default('{}', true) | from_json).get('copies') != 'memory'

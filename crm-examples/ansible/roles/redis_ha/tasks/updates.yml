# The running processes say what needs a restart, so it does not matter who installed the update.
- name: Restart updated programs from one server, which covers all servers and proxy nodes, and from each voter
  when: inventory_hostname == redis_ha_server_host or redis_ha_node.name in redis_ha_voters
  block:
    - name: Find the programs that an update has replaced
      ansible.builtin.command: redis-ha restart --updated --dry-run --resource {{ redis_ha_resource }}
      register: redis_ha_outdated
      check_mode: false
      changed_when: false

    - name: Predict the restart of updated programs
      ansible.builtin.debug:
        msg: Would restart {{ redis_ha_outdated.stdout_lines | join(', ') }}
      changed_when: true
      when: ansible_check_mode and redis_ha_outdated.stdout != ''

    - name: Restart the updated programs of the servers
      ansible.builtin.command: redis-ha restart --updated --resource {{ redis_ha_resource }}
      changed_when: true
      when: redis_ha_outdated.stdout != '' and inventory_hostname == redis_ha_server_host

    - name: Restart the updated programs of the voters
      ansible.builtin.command: redis-ha restart --updated --resource {{ redis_ha_resource }}
      throttle: 1
      changed_when: true
      when: redis_ha_outdated.stdout != '' and inventory_hostname != redis_ha_server_host

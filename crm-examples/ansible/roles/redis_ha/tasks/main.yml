# Each step derives its work from the state of the nodes, so an interrupted run can be repeated.
- name: Deploy the cluster, and stop on all nodes if one fails
  any_errors_fatal: true
  vars:
    # In check mode, a step cannot be evaluated if it depends on one that was only predicted.
    redis_ha_is_installed: >-
      {{ not ansible_check_mode
         or not (redis_ha_nodes | selectattr('missing_packages') | list or redis_ha_package is changed) }}
    redis_ha_has_cluster: "{{ not ansible_check_mode or redis_ha_states == ['running'] }}"
  block:
    - name: Check the variables
      ansible.builtin.import_tasks: variables.yml

    # The other nodes take care of it, whether or not it is still in the inventory.
    - name: Leave out a node that is being removed
      ansible.builtin.meta: end_host
      when: redis_ha_node_name in redis_ha_removed_nodes

    - name: Require a supported platform
      ansible.builtin.fail:
        msg: This node runs {{ ansible_facts.distribution }}; expected Debian, Ubuntu, RHEL or a rebuild of it.
      when: redis_ha_platform == {}

    # A variable would be evaluated again at each of its many uses, and access to hostvars is slow.
    - name: Find the host and the SSH address for each node name in the inventory
      ansible.builtin.set_fact:
        redis_ha_routes: >-
          {%- set routes = {} -%}
          {%- for host in groups.get(redis_ha_group, []) -%}
            {%- set own = hostvars[host] -%}
            {%- set _ = routes.update({own.redis_ha_node_name | default(host):
                                       {'host': host, 'route': own.ansible_host | default(host)}}) -%}
          {%- endfor -%}
          {{ routes }}
      run_once: true

    - name: Survey the nodes
      ansible.builtin.import_tasks: survey.yml

    - name: Check the inventory against the nodes
      ansible.builtin.import_tasks: preflight.yml

    - name: Test the files for TLS
      ansible.builtin.include_tasks: tls.yml
      vars: {redis_ha_tls_is_test: true}
      when: redis_ha_tls_dir != ''

    - name: Install the packages
      ansible.builtin.import_tasks: packages.yml

    - name: Open the firewall
      ansible.builtin.import_tasks: firewall.yml
      when: redis_ha_manage_firewall | bool

    - name: Install the files for TLS
      ansible.builtin.include_tasks: tls.yml
      vars: {redis_ha_tls_is_test: false}
      when: redis_ha_tls_dir != ''

    - name: Add, replace and remove nodes
      ansible.builtin.include_tasks: membership.yml
      when: redis_ha_plan.actions != []

    - name: Create the cluster
      ansible.builtin.include_tasks: cluster.yml
      when: redis_ha_states != ['running'] and redis_ha_plan.actions == []

    - name: Predict the configuration of Redis
      ansible.builtin.debug:
        msg: The remaining changes can be shown only once the packages and the cluster are in place.
      changed_when: true
      when: not (redis_ha_is_installed and redis_ha_has_cluster)

    - name: Configure Redis
      ansible.builtin.include_tasks: redis.yml
      when: redis_ha_is_installed and redis_ha_has_cluster

    - name: Restart the programs that were updated
      ansible.builtin.include_tasks: updates.yml
      when: redis_ha_resource != '' and redis_ha_is_installed and redis_ha_has_cluster

    - name: Find the ID of the new resource
      ansible.builtin.include_tasks: survey.yml
      when: redis_ha_resource == '' and not ansible_check_mode

    - name: Change the password
      ansible.builtin.include_tasks: password.yml
      when:
        - redis_ha_resource != ''
        - >-
          redis_ha_has_two_passwords
          or ansible_play_hosts | map('extract', hostvars, 'redis_ha_password_plan')
             | reject('skipped') | selectattr('in_progress') | list != []

    - name: Configure the backups
      ansible.builtin.include_tasks: backups.yml
      when: redis_ha_is_installed and redis_ha_has_cluster

    - name: Verify the cluster
      ansible.builtin.include_tasks: verify.yml
      when: not ansible_check_mode

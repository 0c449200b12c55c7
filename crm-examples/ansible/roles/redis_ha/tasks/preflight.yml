# These checks run before anything is changed.
- name: Require all nodes
  ansible.builtin.fail:
    msg: >-
      The play must reach exactly the hosts of the group {{ redis_ha_group }} (redis_ha_group), but
      differs in {{ difference | join(', ') }}. Do not use --limit or serial. To remove a node that is
      lost for good, list it in redis_ha_removed_nodes. Nothing was changed.
  vars:
    difference: >-
      {{ groups.get(redis_ha_group, []) | difference(redis_ha_removed_hosts)
         | symmetric_difference(ansible_play_batch) | sort }}
  run_once: true
  when: difference != []

- name: Require valid proxy nodes
  ansible.builtin.fail:
    msg: >-
      The group {{ redis_ha_proxy_group }} (redis_ha_proxy_group)
      {{ 'has hosts that are not in the group ' ~ redis_ha_group ~ ': ' ~ strangers | join(', ') if strangers
         else 'needs HAProxy, but redis_ha_haproxy is false' }}. Nothing was changed.
  vars:
    strangers: "{{ redis_ha_proxy_hosts | difference(ansible_play_batch) | sort }}"
  run_once: true
  when: strangers != [] or (redis_ha_proxy_hosts != [] and not redis_ha_haproxy | bool)

- name: Leave a stopped node alone
  ansible.builtin.fail:
    msg: This node belongs to a cluster, but Pacemaker is not running. Start it, and try again.
  when: redis_ha_node.cluster == 'stopped'

- name: Plan the changes of the nodes
  ansible.builtin.import_tasks: membership_plan.yml

- name: Refuse a server that another user can replace
  ansible.builtin.fail:
    msg: >-
      redis_ha_binary: a user other than root can replace {{ redis_ha_node.untrusted_program }};
      expected a program and directories that root owns, and that nobody else can write.
  when: redis_ha_node.untrusted_program != ''

- name: Protect an existing Redis
  ansible.builtin.fail:
    msg: >-
      {{ 'HAProxy' if redis_ha_is_proxy else 'Redis' }} cannot be set up on this node, because
      {{ redis_ha_node.conflict }}. Nothing was changed. See "Existing data" in docs/ansible.md.
  when:
    - redis_ha_node.conflict != ''
    - redis_ha_node.cluster == 'none' or inventory_hostname not in redis_ha_plan.preparations

- name: Require an address for a new node
  ansible.builtin.fail:
    msg: "redis_ha_node_address is '{{ redis_ha_node.address }}'; expected an IP address of this node."
  when:
    - redis_ha_node.cluster == 'none'
    - redis_ha_node.address not in ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses

- name: Refuse to take over or change a virtual IP
  ansible.builtin.fail:
    msg: >-
      redis_ha_vip is {{ redis_ha_vip }}, and the cluster has {{ redis_ha_node.vips }}; expected
      {{ 'the existing address of Redis' if redis_ha_resource else 'an unused address' }}.
  when:
    - redis_ha_node.vips != ''
    - (redis_ha_vip.split('/')[0] in redis_ha_node.vips.split()) != (redis_ha_resource != '')

- name: Keep fence passwords out of command lines and the CIB
  ansible.builtin.fail:
    msg: >-
      redis_ha_fence_devices contains a secret. Use a parameter such as password_script, or the
      credentials file of the fence agent.
  vars:
    secret: (?i)(passw(or)?d|secret|token|community|(secret|api)[_-]?key)=
  when: redis_ha_fence_devices.values() | select('search', secret) | list != []

- name: Refuse settings that need more than a restart
  ansible.builtin.fail:
    msg: >-
      redis_ha_settings must not contain {{ refused | join(', ') }}, because a restart alone would
      leave Redis unreachable or without its data files. See "Change redis.conf" in
      docs/ansible.md.
  vars:
    files: [dir, dbfilename, appenddirname, appendfilename]
    listeners: [bind, port, tls-port, tls-replication]
    credentials: [requirepass, user default, aclfile, masterauth, masteruser, primaryauth, primaryuser]
    refused: "{{ redis_ha_directives | select('in', files + listeners + credentials) | list }}"
  when: refused != []

- name: Refuse a user whose password YAML has taken for a comment
  ansible.builtin.fail:
    msg: >-
      In redis_ha_settings, the user {{ cut | map('split') | map(attribute=1) | join(', ') }} has no
      password. YAML ends a line at " #", so put a line with a password hash in quotes.
  vars:
    cut: >-
      {{ redis_ha_settings | select('match', '(?i) *user +[^ ]')
         | reject('search', '(?i) [^a-z0-9 ]?([#>]|(nopass|off)( |$))') | list }}
  when: cut != []

- name: Require the description of an existing node
  ansible.builtin.fail:
    msg: "`redis-ha node-info` has failed: {{ redis_ha_survey.stderr }}"
  when: redis_ha_resource != '' and redis_ha_node.has_agents and redis_ha_node.info == {}

- name: Refuse settings that would have no effect
  ansible.builtin.fail:
    msg: >-
      {{ redis_ha_node.config }} overrides {{ overridden | join(', ') }} after it includes
      {{ redis_ha_settings_file }}. Remove the setting there or from redis_ha_settings.
  vars:
    repeatable: [user, include, loadmodule, rename-command]
    outline: "{{ redis_ha_config.directives | default([]) | join(',') }}"
    later: "{{ outline.partition('include ' ~ redis_ha_settings_file ~ ',') | last | lower | split(',') }}"
    overridden: >-
      {{ redis_ha_directives | select('in', later) | reject('in', repeatable) | list }}
  when: overridden != []

- name: Check the settings against synchronous mode
  ansible.builtin.include_tasks: durability.yml
  when: redis_ha_is_server and redis_ha_node.is_synchronous

- name: Require the new password during a change
  ansible.builtin.fail:
    msg: redis_ha_password is empty; expected the new password, until the old one has been removed.
  when: redis_ha_password == '' and (redis_ha_old_password != '' or redis_ha_node.password_stages != '')

- name: Compare the passwords with the installed ones
  redis_ha_password:
    step: check
    resource: "{{ redis_ha_resource }}"
    password: "{{ redis_ha_password | redis_ha_password_input }}"
    old_password: "{{ redis_ha_old_password | redis_ha_password_input }}"
  register: redis_ha_password_plan
  when: redis_ha_password != '' and redis_ha_node.info != {}

- name: Refuse a new password without the current one
  ansible.builtin.fail:
    msg: >-
      redis_ha_password differs from the password in /etc/redis-ha/auth, and clients would be locked
      out. To change it, also set redis_ha_old_password to the password in that file.
  when: redis_ha_password_plan is not skipped and redis_ha_password_plan.in_use is not any

- name: Require valid settings for the backups
  when: redis_ha_backup_schedule != ''
  block:
    - name: Test the schedule of the backups
      ansible.builtin.command:
        argv: [systemd-analyze, calendar, --, "{{ redis_ha_backup_schedule }}"]
      register: redis_ha_calendar
      check_mode: false
      changed_when: false
      failed_when: false

    - name: Refuse invalid settings for the backups
      ansible.builtin.fail:
        msg: "{{ item.name }} is '{{ lookup('ansible.builtin.vars', item.name) }}'; expected {{ item.expected }}."
      when: not item.is_valid
      loop:
        - name: redis_ha_backup_schedule
          is_valid: "{{ redis_ha_calendar.rc == 0 and 'never' not in redis_ha_calendar.stdout }}"
          expected: a future calendar event of systemd.time(7), such as daily or "03:00" with the quotes
        - name: redis_ha_backup_directory
          is_valid: "{{ redis_ha_backup_directory is match('(?!/(usr|boot|etc)(/|$))/[\\w ./@+-]+$') }}"
          expected: an absolute path without special characters, outside /usr, /boot and /etc
        - name: redis_ha_backup_keep
          is_valid: "{{ 1 <= redis_ha_backup_keep | int <= 100000 }}"
          expected: a number from 1 to 100000
      loop_control:
        label: "{{ item.name }}"

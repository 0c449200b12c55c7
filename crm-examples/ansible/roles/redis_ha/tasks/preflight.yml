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

- name: Leave a stopped node alone
  ansible.builtin.fail:
    msg: This node belongs to a cluster, but Pacemaker is not running. Start it, and try again.
  when: redis_ha_node.cluster == 'stopped'

- ansible.builtin.import_tasks: membership_plan.yml

- name: Refuse a server that another user can replace
  ansible.builtin.fail:
    msg: >-
      redis_ha_binary: a user other than root can replace {{ redis_ha_node.untrusted_program }};
      expected a program and directories that root owns, and that nobody else can write.
  when: redis_ha_node.untrusted_program != ''

- name: Protect an existing Redis
  ansible.builtin.fail:
    msg: >-
      Redis cannot be set up on this node, because {{ redis_ha_node.conflict }}. Nothing was changed.
      See "Existing data" in docs/how-to/ansible.md.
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
      docs/how-to/ansible.md.
  vars:
    files: [dir, dbfilename, appenddirname, appendfilename]
    listeners: [bind, port, tls-port, tls-replication]
    credentials: [requirepass, user default, aclfile, masterauth, masteruser, primaryauth, primaryuser]
    refused: "{{ redis_ha_directives | intersect(files + listeners + credentials) }}"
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

- name: Refuse settings that would have no effect
  ansible.builtin.fail:
    msg: >-
      {{ redis_ha_node.config }} overrides {{ overridden | join(', ') }} after it includes
      {{ redis_ha_settings_file }}. Remove the setting there or from redis_ha_settings.
  vars:
    repeatable: [user, include, loadmodule, rename-command]
    overridden: >-
      {{ redis_ha_directives | intersect(redis_ha_node.later_directives.split()) | difference(repeatable) }}
  when: overridden != []

- name: Compare the passwords with the installed ones
  redis_ha_password:
    step: plan
    password: "{{ redis_ha_password }}"
    old_password: "{{ redis_ha_old_password }}"
    config: "{{ redis_ha_node.config if redis_ha_resource else '' }}"
    user: "{{ redis_ha_node.user }}"
  register: redis_ha_password_plan

# The package would refuse by itself, but only after the role has upgraded other nodes.
- name: Ask the package whether this node is ready for an upgrade
  when: redis_ha_resource != '' and redis_ha_package_file != ''
  check_mode: false
  block:
    - name: Copy the package to a temporary file
      ansible.builtin.copy:
        src: "{{ redis_ha_package_file }}"
        dest: "{{ redis_ha_package_probe }}"
        mode: "0600"
      changed_when: false

    - name: Run its check, which changes nothing, and delete the file
      ansible.builtin.shell: |
        set -e
        file={{ redis_ha_package_probe }}
        trap 'rm "$file"' EXIT
        installed=$(dpkg-query -W -f '${Version}' redis-ha-agents) || exit 0
        [ "$(dpkg-deb --field "$file" Version)" != "$installed" ] || exit 0
        check=$(dpkg-deb --info "$file" preinst) || exit 0
        sh -c "$check" preinst upgrade
      register: redis_ha_upgrade_check
      changed_when: false
      failed_when: false

    - name: Refuse an upgrade after which HAProxy would not start
      ansible.builtin.fail:
        msg: "{{ redis_ha_upgrade_check.stderr }}"
      when: redis_ha_upgrade_check.rc != 0

- name: Require valid settings for the backups
  when: redis_ha_backup_schedule != ''
  block:
    # YAML takes 3:00 for the number 180, which systemd rejects.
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

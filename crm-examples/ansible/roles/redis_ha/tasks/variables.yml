# This check runs before any task uses a variable of the inventory.
- name: Refuse values that may not be what was typed
  ansible.builtin.fail:
    msg: "{{ problems | join(' ') }} Nothing was changed."
  vars:
    options: "{{ (lookup('ansible.builtin.file', role_path ~ '/meta/argument_specs.yml') | from_yaml).argument_specs.main.options }}"
    problems: "{{ query('ansible.builtin.vars', *options) | redis_ha_variable_problems(options) }}"
  when: problems != []

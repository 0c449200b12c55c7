# This file runs twice: with redis_ha_tls_is_test before anything is changed, and again once the
# packages are installed. Only these three files leave the control node, and never the key of the CA.
- name: Require the files for TLS
  ansible.builtin.fail:
    msg: >-
      redis_ha_tls_dir: {{ redis_ha_tls_dir }} on the control node has none of
      {{ redis_ha_tls_names[missing[0]] | join(', ') }}. Nothing was changed.
  vars:
    missing: "{{ redis_ha_tls_files | dict2items | rejectattr('value') | map(attribute='key') | list }}"
  when: missing != []

- name: Refuse to convert a running cluster to TLS
  ansible.builtin.fail:
    msg: >-
      redis_ha_tls_dir is set, but the existing Redis does not use TLS with the files in
      /etc/redis-tls. Nothing was changed. See "Convert a running cluster" in docs/security.md.
  when:
    - redis_ha_node.resource != '' and redis_ha_is_server
    - redis_ha_config.tls_cert_file | default('') != '/etc/redis-tls/redis.crt'

# With redis_ha_binary, no package has created it.
- name: Create the group that may read the key
  ansible.builtin.group:
    name: "{{ redis_ha_node.group }}"
    system: true
  when: not redis_ha_tls_is_test

- name: Test the certificates{{ '' if redis_ha_tls_is_test else ', and install them' }}
  redis_ha_certificates:
    ca: "{{ lookup('ansible.builtin.file', redis_ha_tls_files.ca[0], rstrip=false) | b64encode }}"
    certificate: "{{ lookup('ansible.builtin.file', redis_ha_tls_files.certificate[0], rstrip=false) | b64encode }}"
    key: "{{ lookup('ansible.builtin.file', redis_ha_tls_files.key[0], rstrip=false) | b64encode }}"
    group: "{{ redis_ha_node.group }}"
    resource: "{{ redis_ha_resource if redis_ha_node.has_agents else '' }}"
  register: redis_ha_certificates
  check_mode: "{{ redis_ha_tls_is_test or ansible_check_mode }}"
  changed_when: redis_ha_certificates.changed and not redis_ha_tls_is_test

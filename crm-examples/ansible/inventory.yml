# Replace the addresses and the fence devices. The host names become the names of the cluster nodes.
redis:
  hosts:
    n1: {ansible_host: 192.0.2.11}
    n2: {ansible_host: 192.0.2.12}
    n3: {ansible_host: 192.0.2.13}
  vars:
    ansible_user: root  # Or a user who may use sudo.
    ansible_pipelining: true  # This is faster, and keeps task arguments off the nodes' disks.

    redis_ha_node_address: "{{ ansible_host }}"
    redis_ha_package_file: redis-ha-agents.deb  # On RHEL, this is the .rpm file.
    redis_ha_vip: 192.0.2.10/24
    redis_ha_settings:
      - slowlog-max-len 1024

    # For a test cluster, replace everything below with `redis_ha_allow_no_fencing: true`.
    redis_ha_fence_packages: [fence-agents]  # This is Debian 12's. Elsewhere, use fence-agents-ipmilan.
    redis_ha_fence_devices:
      fence-n1: "{{ ipmi }} ip=192.0.2.21 pcmk_host_list=n1"
      fence-n2: "{{ ipmi }} ip=192.0.2.22 pcmk_host_list=n2"
      fence-n3: "{{ ipmi }} ip=192.0.2.23 pcmk_host_list=n3"
    ipmi: fence_ipmilan username=fencing password_script=/etc/fencing-password lanplus=1

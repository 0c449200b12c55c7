argument_specs:
  main:
    short_description: Deploy highly available Redis or Valkey with Pacemaker
    options:
      redis_ha_vip:
        description: The virtual IP with its prefix length, such as 192.0.2.10/24.
        type: str
        required: true
      redis_ha_group:
        description: The inventory group that contains all nodes of the cluster.
        type: str
      redis_ha_proxy_group:
        description: The group of those nodes that run only HAProxy and the virtual IP, if there are any.
        type: str
      redis_ha_cluster_name:
        description: The name of a new cluster.
        type: str
      redis_ha_node_name:
        description: The name of this node in the cluster.
        type: str
      redis_ha_node_address:
        description: The IP address of this node when it joins the cluster.
        type: str
      redis_ha_package_file:
        description: The .deb or .rpm file on the control node. If empty, the package comes from your repositories.
        type: str
      redis_ha_server:
        description: Which of the distribution's servers to install, redis or valkey.
        type: str
        choices: [redis, valkey]
      redis_ha_binary:
        description: The path of a server that you installed yourself, to run instead of the distribution's.
        type: str
      redis_ha_password:
        description: The Redis password. If empty, one is generated.
        type: str
        no_log: true
      redis_ha_old_password:
        description: The previous password, which stays valid until you remove this variable.
        type: str
        no_log: true
      redis_ha_tls_dir:
        description: A directory on the control node with ca.crt, redis.crt and redis.key. If set, a new cluster uses TLS.
        type: str
      redis_ha_settings:
        description: Lines that override the generated redis.conf.
        type: list
        elements: str
      redis_ha_profile:
        description: One of standard, fast or durable. Other variables override it. If it is empty, a new cluster is durable, and a running one stays as it is.
        type: str
        choices: ["", standard, fast, durable]
      redis_ha_haproxy:
        description: Whether HAProxy runs behind the virtual IP.
        type: bool
      redis_ha_sentinel:
        description: Whether to add Sentinel to a running cluster. A new one always has it.
        type: bool
      redis_ha_fast_failover:
        description: Whether to fail over without waiting for fencing.
        type: bool
      redis_ha_vrrp:
        description: Whether keepalived moves the virtual IP.
        type: bool
      redis_ha_synchronous:
        description: Whether replies wait until a majority of the servers have the write.
        type: bool
      redis_ha_voters:
        description: The names of the nodes that do not run Redis.
        type: list
        elements: str
      redis_ha_removed_nodes:
        description: The names of the nodes to remove from the cluster.
        type: list
        elements: str
      redis_ha_replaced_nodes:
        description: The names of the nodes that a new machine replaces under the same name.
        type: list
        elements: str
      redis_ha_manage_firewall:
        description: Whether to open the cluster's ports where firewalld runs.
        type: bool
      redis_ha_fence_packages:
        description: The packages that contain your fence agents.
        type: list
        elements: str
      redis_ha_fence_devices:
        description: For each device ID, the fence agent and its parameters, as pcs takes them.
        type: dict
      redis_ha_allow_no_fencing:
        description: Whether to disable fencing if the cluster has no fence device.
        type: bool
      redis_ha_backup_schedule:
        description: When each server takes a backup, as a systemd calendar event such as daily. If empty, never.
        type: str
      redis_ha_backup_directory:
        description: The directory for the backups on each server.
        type: str
      redis_ha_backup_keep:
        description: The number of backups to keep in that directory.
        type: int

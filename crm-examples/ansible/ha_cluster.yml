# Variables for the ha_cluster system role. They have NOT BEEN RUN. They were translated from:
#   redis-ha setup --address 192.0.2.10/24 --profile standard --fast-failover --vrrp
# That role deletes whatever is not in its variables, so merge these lists with your own, which must
# include your fence devices. See docs/ansible.md for the files that the nodes need.

ha_cluster_totem:
  options:
    - {name: token, value: 3000}
    - {name: token_coefficient, value: 0}
    - {name: seqno_unchanged_const, value: 5}

# These properties apply to all resources, so omit them if the cluster runs other services.
ha_cluster_cluster_properties:
  - attrs:
      - {name: no-quorum-policy, value: demote}
      - {name: start-failure-is-fatal, value: "false"}
      - {name: cluster-delay, value: 10s}
      - {name: transition-delay, value: 50ms}
      - {name: load-threshold, value: 1000%}

ha_cluster_resource_primitives:
  - id: redis
    agent: ocf:redis-ha:redis
    instance_attrs:
      - attrs:
          - {name: down_after, value: 1000}
          - {name: node_down_after, value: 1000}
          - {name: startup_wait, value: 300}
    meta_attrs: &fast_failover
      - attrs:
          - {name: requires, value: quorum}
    operations:
      - action: promote
        attrs:
          - {name: timeout, value: 30s}
          - {name: on-fail, value: demote}
      - action: monitor
        attrs:
          - {name: interval, value: 1s}
          - {name: role, value: Promoted}
          - {name: timeout, value: 10s}
          - {name: on-fail, value: demote}
      - action: monitor
        attrs:
          - {name: interval, value: 3s}
          - {name: role, value: Unpromoted}
          - {name: timeout, value: 10s}
      - action: monitor
        attrs:
          - {name: interval, value: 15s}
          - {name: role, value: Promoted}
          - {name: on-fail, value: demote}
          - {name: OCF_CHECK_LEVEL, value: 10}
      - action: monitor
        attrs:
          - {name: interval, value: 17s}
          - {name: role, value: Unpromoted}
          - {name: OCF_CHECK_LEVEL, value: 10}
  - id: haproxy
    agent: ocf:redis-ha:haproxy
    instance_attrs:
      - attrs:
          - {name: backend, value: primary-in-sight}
    meta_attrs: *fast_failover
  - id: floating-ip
    agent: ocf:redis-ha:vrrp
    instance_attrs:
      - attrs:
          - {name: ip, value: 192.0.2.10}
          - {name: cidr_netmask, value: 24}
          - {name: haproxy, value: haproxy}
    meta_attrs: *fast_failover

ha_cluster_resource_clones:
  - resource_id: redis
    promotable: true
    meta_attrs: &clone
      - attrs:
          - {name: interleave, value: "true"}
          - {name: resource-stickiness, value: 100}
          - {name: migration-threshold, value: 5}
          - {name: failure-timeout, value: 5min}
  - resource_id: haproxy
    meta_attrs: *clone
  - resource_id: floating-ip
    meta_attrs: *clone

ha_cluster_constraints_colocation:
  - id: floating-ip-place
    resource_follower: {id: floating-ip-clone}
    resource_leader: {id: haproxy-clone}

ha_cluster_constraints_order:
  - id: floating-ip-order
    resource_first: {id: haproxy-clone, action: start}
    resource_then: {id: floating-ip-clone, action: start}

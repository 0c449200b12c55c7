# A reload discards the rules that are not permanent, so it is done only to load our new service.
- name: Open the services in firewalld
  ansible.builtin.shell: |
    set -e
    systemctl is-active firewalld >/dev/null || exit 0
    {% if not ansible_check_mode %}
    firewall-cmd --info-service=redis-ha-clients >/dev/null 2>&1 || firewall-cmd --quiet --reload
    {% endif %}
    add() { # KIND VALUE
        firewall-cmd --quiet $options "--query-$1=$2" && return
        echo "$options --add-$1=$2"
        {{ '' if ansible_check_mode else 'firewall-cmd --quiet $options "--add-$1=$2"' }}
    }
    for address in {{ addresses | map('quote') | join(' ') }}; do
        line=$(ip -o address show to "$address")
        [ -n "$line" ] || continue
        line=${line#*: }
        interface=${line%% *}
        zone=$(firewall-cmd --get-zone-of-interface="$interface") || zone=$(firewall-cmd --get-default-zone)
        for options in "--zone=$zone" "--zone=$zone --permanent"; do
            add service high-availability
            add service redis-ha-clients
            for source in {{ sources | map('quote') | join(' ') }}; do
                case $source in *:*) family=ipv6 ;; *) family=ipv4 ;; esac
                add rich-rule "rule family=$family source address=$source service name=redis-ha accept"
            done
        done
    done
  vars:
    addresses: "{{ [redis_ha_node.address, redis_ha_vip] | select | list }}"
    # With IPv6, the kernel may choose the virtual IP as the source of a connection.
    sources: >-
      {{ redis_ha_nodes | map(attribute='address') | select | list
         + [redis_ha_vip.split('/')[0]] | select('search', ':') | list }}
  register: redis_ha_firewall
  check_mode: false
  changed_when: redis_ha_firewall.stdout != ''

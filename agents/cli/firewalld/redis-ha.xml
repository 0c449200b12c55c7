<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>redis-ha nodes</short>
  <description>All default ports of a Redis or Valkey cluster of redis-ha-agents. Open it for the addresses of the nodes, and the service redis-ha-clients for applications. Corosync and pcsd also need the service high-availability.</description>
  <!-- Redis has one of these two ports, and redis-gate the other. The heartbeats use Redis's. -->
  <port protocol="tcp" port="6379"/>
  <port protocol="udp" port="6379"/>
  <port protocol="tcp" port="16379"/>
  <port protocol="udp" port="16379"/>
  <!-- HAProxy: writes, reads, /ready, and replication to another site -->
  <port protocol="tcp" port="6380-6383"/>
  <!-- Sentinel -->
  <port protocol="tcp" port="26379"/>
  <!-- The service vrrp of firewalld admits only multicast, and our keepalived uses unicast. -->
  <protocol value="vrrp"/>
</service>

<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>redis-ha clients</short>
  <description>The ports that applications use in a Redis or Valkey cluster of redis-ha-agents. Its nodes also need the service redis-ha.</description>
  <!-- Redis or redis-gate, and HAProxy: writes, reads and /ready -->
  <port protocol="tcp" port="6379-6382"/>
  <!-- Sentinel -->
  <port protocol="tcp" port="26379"/>
  <!-- keepalived uses the addresses in the clients' network, and only accepts those of its peers. -->
  <protocol value="vrrp"/>
</service>

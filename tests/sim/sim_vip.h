// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state of the virtual IP's model (sim_vip.c), and of the nodes' filters (sim_probe.c).
 */
#ifndef RHA_SIM_VIP_H
#define RHA_SIM_VIP_H

#include "agents/vrrp/watch/eligibility.h"

/* The kinds of traffic that a filter can distinguish, as bits. Corosync is never filtered. */
enum sim_service {
    SERVICE_REDIS = 1,
    SERVICE_GATE = 2,
    SERVICE_CLIENTS = 4,
    SERVICE_VRRP = 8,
};

#define SERVICES_BACKEND  (SERVICE_REDIS | SERVICE_GATE)
#define SERVICES_FRONTEND (SERVICE_CLIENTS | SERVICE_VRRP)

struct sim_filter {
    unsigned in, out;         /* Services whose packets are lost in that direction */
    unsigned new_in, new_out; /* Services for which only established flows pass */
    bool rejects;             /* New connections are refused instead of being ignored */
    bool has_no_address;      /* Its own address in the clients' network is gone */
    unsigned no_carrier;      /* A mask of paths */
};

enum sim_layout {
    LAYOUT_DIRECT,  /* The virtual IP is colocated with the primary. */
    LAYOUT_IPADDR2, /* Pacemaker places it on a node whose HAProxy is up. */
    LAYOUT_VRRP,
    LAYOUTS
};

/* A node's HAProxy, keepalived and vrrp-watch. */
struct sim_router {
    bool is_running, holds;
    bool is_quorate;                /* According to the last notification */
    uint64_t primary_seen_at;       /* When HAProxy's check last reached a primary */
    uint64_t down_at;               /* When keepalived takes over; 0 in its FAULT state */
    unsigned adverts, resignations; /* Senders of the packets that vrrp-watch has yet to read */
    unsigned group;                 /* The members that vrrp-watch knows of */
    bool has_news, must_send;
    enum fitness haproxy;
    struct vrrp_member sent;
    struct eligibility eligibility;
    struct vrrp_view view;
};

struct sim_vip {
    enum sim_layout layout;
    bool uses_gate;           /* HAProxy connects to the gate. */
    uint64_t misplaced_since; /* Since when Pacemaker has had a reason to move it, or 0 */
    uint64_t moved_at;        /* When a node last took it */
    uint64_t served_at;       /* When a new client could last write through it */
    uint64_t fencing_at;      /* When Pacemaker last waited for a fence device */
    unsigned holders_at_fault;
};

#endif

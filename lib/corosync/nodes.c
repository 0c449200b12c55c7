// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * corosync's node list from cmap (cmap_keys(7)): it numbers the nodes from 0, and each has a
 * `ring0_addr`. Also: totem's timers, which links are up, DNS look-ups.
 */
#include "lib/corosync/nodes.h"

#include "lib/base/library.h"
#include "lib/base/util.h"
#include "lib/corosync/private.h"
#include <arpa/inet.h>
#include <corosync/cmap.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#define LIST      "nodelist.node"
#define LINKS_MAX 8 /* of knet, to a node */

#define FUNCTIONS(USE)                                                                             \
    USE(cmap_finalize)                                                                             \
    USE(cmap_get)                                                                                  \
    USE(cmap_get_string)                                                                           \
    USE(cmap_get_uint32)                                                                           \
    USE(cmap_initialize_map)

static struct {
    FUNCTIONS(LIBRARY_MEMBER)
} corosync;
static struct library library = {
    .file = "libcmap.so.4",
    .names = LIBRARY_NAMES(FUNCTIONS),
    .functions = &corosync,
};

/* -ENOTCONN: there is no corosync, or it does not run. */
static int map_open(cmap_map_t map, cmap_handle_t *handle)
{
    return library_load(&library) ? corosync_error(corosync.cmap_initialize_map(handle, map))
                                  : -ENOTCONN;
}

/* As LIST.NUMBER.FIELD. 0; -ENOENT: there is no such key; -errno. */
static int text_read(cmap_handle_t handle, const char *list, uint32_t number, const char *field,
                     char text[256])
{
    char key[CMAP_KEYNAME_MAXLEN + 1];
    cleanup_free char *found = NULL;
    int rc;

    snprintf(key, sizeof(key), "%s.%u.%s", list, number, field);
    rc = corosync_error(corosync.cmap_get_string(handle, key, &found));
    if (!rc)
        snprintf(text, 256, "%s", found);
    return rc;
}

int address_resolve(char *address, size_t size)
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char number[256];

    if (getaddrinfo(address, NULL, &hints, &found))
        return -EAGAIN;
    if (getnameinfo(found->ai_addr, found->ai_addrlen, number, sizeof(number), NULL, 0,
                    NI_NUMERICHOST) == 0 &&
        strlen(number) < size)
        snprintf(address, size, "%s", number);
    freeaddrinfo(found);
    return 0;
}

void nodes_resolve(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (!str_is_empty(nodes->node[i].address))
            (void)address_resolve(nodes->node[i].address, sizeof(nodes->node[i].address));
}

bool nodes_lack_names(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->node[i].is_unnamed)
            return true;
    return false;
}

bool address_is_number(const char *address)
{
    struct in6_addr number;

    return inet_pton(AF_INET, address, &number) == 1 || inet_pton(AF_INET6, address, &number) == 1;
}

bool address_is_name_of(const char *address, const char *node)
{
    size_t length = strlen(node);

    return strncmp(address, node, length) == 0 && (!address[length] || address[length] == '.');
}

/* As Pacemaker does: an address that is a name names the node too. -ENOENT: the list has no such
 * place. */
static int node_read(cmap_handle_t handle, uint32_t place, struct node *node)
{
    char key[CMAP_KEYNAME_MAXLEN + 1], links[256], number[sizeof(node->address)];
    int rc = text_read(handle, LIST, place, "ring0_addr", node->address);

    if (rc)
        return rc;
    if (text_read(handle, LIST, place, "name", node->name)) {
        snprintf(node->name, sizeof(node->name), "%s", node->address);
        node->is_unnamed = address_is_number(node->address);
    }
    snprintf(key, sizeof(key), LIST ".%u.nodeid", place);
    (void)corosync.cmap_get_uint32(handle, key, &node->id);
    snprintf(key, sizeof(key), LIST ".%u.quorum_votes", place);
    if (corosync.cmap_get_uint32(handle, key, &node->configured_votes) != CS_OK)
        node->configured_votes = 1;
    /* corosync looked the name up when it started, and knows the number also while DNS is away. */
    if (text_read(handle, "runtime.members", node->id, "ip", links) == 0 &&
        sscanf(links, "r(0) ip(%255[^)])", number) == 1 && address_is_number(number))
        snprintf(node->address, sizeof(node->address), "%s", number);
    return 0;
}

/* Finds this node by its id, or by its place if the list has no ids or votequorum does not run. */
static size_t local_find(cmap_handle_t handle, const struct nodes *nodes)
{
    uint32_t id = 0, place = UINT32_MAX;

    (void)corosync.cmap_get_uint32(handle, "runtime.votequorum.this_node_id", &id);
    for (size_t i = 0; id && i < nodes->count; i++)
        if (nodes->node[i].id == id)
            return i;
    (void)corosync.cmap_get_uint32(handle, "nodelist.local_node_pos", &place);
    return place < nodes->count ? place : SIZE_MAX;
}

/* votequorum(5), corosync.conf(5). Times are those in force, with what token_coefficient adds. */
static void settings_read(cmap_handle_t handle, struct nodes *nodes)
{
    cleanup_free char *provider = NULL;
    uint32_t token = 0, consensus = 0;

    if (corosync.cmap_get_uint32(handle, "runtime.config.totem.token", &token) == CS_OK &&
        corosync.cmap_get_uint32(handle, "runtime.config.totem.consensus", &consensus) == CS_OK)
        nodes->ring_change_ms = token + consensus;
    nodes->token_ms = token;
    (void)corosync.cmap_get_string(handle, "quorum.provider", &provider);
    nodes->has_votequorum = str_eq(provider, "corosync_votequorum");
}

int nodes_read(struct nodes *nodes)
{
    struct node node = {0};
    cmap_handle_t handle;
    int rc = map_open(CMAP_MAP_ICMAP, &handle);

    *nodes = (struct nodes){.local = SIZE_MAX};
    if (rc)
        return rc;
    while (!(rc = node_read(handle, (uint32_t)nodes->count, &node)) && nodes->count < NODES_MAX) {
        nodes->node[nodes->count++] = node;
        node = (struct node){0};
    }
    if (rc == -ENOENT) {
        nodes->local = local_find(handle, nodes);
        settings_read(handle, nodes);
    }
    corosync.cmap_finalize(handle);
    return rc == -ENOENT ? 0 : rc ? rc : -E2BIG;
}

int nodes_read_cluster_identity(char **name, char **identity)
{
    cmap_handle_t handle;
    int rc = map_open(CMAP_MAP_ICMAP, &handle);

    *name = *identity = NULL;
    if (rc)
        return rc;
    (void)corosync.cmap_get_string(handle, "totem.cluster_name", name);
    if (corosync.cmap_get_string(handle, "totem.cluster_uuid", identity) != CS_OK)
        rc = corosync_error(corosync.cmap_get_string(handle, LIST ".0.ring0_addr", identity));
    corosync.cmap_finalize(handle);
    return rc;
}

const struct node *nodes_find(const struct nodes *nodes, const char *name)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (str_eq(nodes->node[i].name, name))
            return &nodes->node[i];
    for (size_t i = 0; i < nodes->count; i++)
        if (!str_is_empty(name) && str_eq(nodes->node[i].address, name))
            return &nodes->node[i];
    return NULL;
}

/* 0; 1: there is such a link; -errno. */
static int link_read(cmap_handle_t handle, uint32_t node, int link, bool *reached)
{
    char key[CMAP_KEYNAME_MAXLEN + 1];
    uint64_t is_up = 0; /* its width differs between versions */
    size_t size = sizeof(is_up);
    cmap_value_types_t type;
    cs_error_t error;

    snprintf(key, sizeof(key), "stats.knet.node%u.link%d.connected", node, link);
    error = corosync.cmap_get(handle, key, &is_up, &size, &type);
    *reached = *reached || is_up;
    return error == CS_ERR_NOT_EXIST ? 0 : error == CS_OK ? 1 : corosync_error(error);
}

int nodes_connected(const struct nodes *nodes, bool reached[NODES_MAX])
{
    cmap_handle_t handle;
    int links = 0, rc = map_open(CMAP_MAP_STATS, &handle);

    if (rc)
        return rc;
    memset(reached, 0, nodes->count * sizeof(*reached));
    for (size_t i = 0; rc >= 0 && i < nodes->count * LINKS_MAX; i++) {
        rc = link_read(handle, nodes->node[i / LINKS_MAX].id, (int)(i % LINKS_MAX),
                       &reached[i / LINKS_MAX]);
        links += rc > 0;
    }
    corosync.cmap_finalize(handle);
    return rc < 0 ? rc : links ? 0 : -ENOTSUP;
}

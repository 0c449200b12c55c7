// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the node list, totem timers and link states from cmap (see cmap_keys(7)). Entries of the
 * node list are numbered from 0, and each has a `ring0_addr`.
 */
#include "lib/corosync/nodes.h"

#include "lib/base/library.h"
#include "lib/base/str.h"
#include "lib/corosync/private.h"
#include <arpa/inet.h>
#include <corosync/cmap.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#define NODE_LIST "nodelist.node"
constexpr int LINKS_MAX = 8; /* Maximum number of knet links per node. */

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

/* Opens a map. Returns -ENOTCONN if Corosync is not installed or not running. */
static int open_map(cmap_map_t map, cmap_handle_t *handle)
{
    if (!library_load(&library))
        return -ENOTCONN;
    return corosync_error(corosync.cmap_initialize_map(handle, map));
}

/*
 * Reads the key <list>.<number>.<field>. Returns 0, -ENOENT if it does not exist, or another
 * negative errno value.
 */
static int read_string(cmap_handle_t handle, const char *list, uint32_t number, const char *field,
                       char text[256])
{
    char key[CMAP_KEYNAME_MAXLEN + 1];
    cleanup_free char *found = nullptr;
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
    struct addrinfo *found = nullptr;
    char number[256];

    if (getaddrinfo(address, nullptr, &hints, &found))
        return -EAGAIN;
    if (getnameinfo(found->ai_addr, found->ai_addrlen, number, sizeof(number), nullptr, 0,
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

bool address_is_numeric(const char *address)
{
    struct in6_addr number;

    return inet_pton(AF_INET, address, &number) == 1 || inet_pton(AF_INET6, address, &number) == 1;
}

char *address_canonical(const char *address)
{
    char text[INET6_ADDRSTRLEN];
    struct in6_addr number;

    if (inet_pton(AF_INET6, address, &number) != 1)
        return xstrdup(address);
    return xstrdup(inet_ntop(AF_INET6, &number, text, sizeof(text)));
}

bool address_is_name_of(const char *address, const char *node)
{
    size_t length = strlen(node);

    return strncmp(address, node, length) == 0 && (!address[length] || address[length] == '.');
}

/*
 * Reads one entry of the node list, or returns -ENOENT past its end. As in Pacemaker, a node
 * without a name is named after its address.
 */
static int read_node(cmap_handle_t handle, uint32_t position, struct node *node)
{
    char key[CMAP_KEYNAME_MAXLEN + 1], links[256], number[sizeof(node->address)];
    int rc = read_string(handle, NODE_LIST, position, "ring0_addr", node->address);

    if (rc)
        return rc;
    if (read_string(handle, NODE_LIST, position, "name", node->name)) {
        snprintf(node->name, sizeof(node->name), "%s", node->address);
        node->is_unnamed = address_is_numeric(node->address);
    }
    snprintf(key, sizeof(key), NODE_LIST ".%u.nodeid", position);
    (void)corosync.cmap_get_uint32(handle, key, &node->id);
    snprintf(key, sizeof(key), NODE_LIST ".%u.quorum_votes", position);
    if (corosync.cmap_get_uint32(handle, key, &node->configured_votes) != CS_OK)
        node->configured_votes = 1;
    /*
     * Corosync resolved the name at startup, so it knows the address even while DNS is unavailable.
     */
    if (read_string(handle, "runtime.members", node->id, "ip", links) == 0 &&
        sscanf(links, "r(0) ip(%255[^)])", number) == 1 && address_is_numeric(number))
        snprintf(node->address, sizeof(node->address), "%s", number);
    return 0;
}

/*
 * Finds the local node by its ID, or by its position if the list has no IDs or votequorum is not
 * running.
 */
static size_t find_local_node(cmap_handle_t handle, const struct nodes *nodes)
{
    uint32_t id = 0, position = UINT32_MAX;

    (void)corosync.cmap_get_uint32(handle, "runtime.votequorum.this_node_id", &id);
    for (size_t i = 0; id && i < nodes->count; i++)
        if (nodes->node[i].id == id)
            return i;
    (void)corosync.cmap_get_uint32(handle, "nodelist.local_node_pos", &position);
    return position < nodes->count ? position : SIZE_MAX;
}

/*
 * Reads the quorum provider and the effective timeouts, which include token_coefficient. See
 * votequorum(5) and corosync.conf(5).
 */
static void read_settings(cmap_handle_t handle, struct nodes *nodes)
{
    cleanup_free char *provider = nullptr;
    uint32_t token = 0, consensus = 0;

    if (corosync.cmap_get_uint32(handle, "runtime.config.totem.token", &token) == CS_OK &&
        corosync.cmap_get_uint32(handle, "runtime.config.totem.consensus", &consensus) == CS_OK)
        nodes->ring_change_ms = token + consensus;
    nodes->token_ms = token;
    (void)corosync.cmap_get_string(handle, "quorum.provider", &provider);
    nodes->has_votequorum = str_eq(provider, "corosync_votequorum");
}

static int read_node_list(cmap_handle_t handle, struct nodes *nodes)
{
    for (;;) {
        struct node node = {};
        int rc = read_node(handle, (uint32_t)nodes->count, &node);

        if (rc)
            return rc == -ENOENT ? 0 : rc;
        if (nodes->count == NODES_MAX)
            return -E2BIG;
        nodes->node[nodes->count++] = node;
    }
}

int nodes_read(struct nodes *nodes)
{
    cmap_handle_t handle;
    int rc = open_map(CMAP_MAP_ICMAP, &handle);

    *nodes = (struct nodes){.local = SIZE_MAX};
    if (rc)
        return rc;
    rc = read_node_list(handle, nodes);
    if (!rc) {
        nodes->local = find_local_node(handle, nodes);
        read_settings(handle, nodes);
    }
    corosync.cmap_finalize(handle);
    return rc;
}

int nodes_read_cluster_identity(char **name, char **identity)
{
    cmap_handle_t handle;
    int rc = open_map(CMAP_MAP_ICMAP, &handle);

    *name = *identity = nullptr;
    if (rc)
        return rc;
    (void)corosync.cmap_get_string(handle, "totem.cluster_name", name);
    if (corosync.cmap_get_string(handle, "totem.cluster_uuid", identity) != CS_OK)
        rc = corosync_error(corosync.cmap_get_string(handle, NODE_LIST ".0.ring0_addr", identity));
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
    return nullptr;
}

/*
 * Sets *reachable if the link is up. Returns 1 if the link exists, 0 if not, or a negative errno
 * value.
 */
static int read_link(cmap_handle_t handle, uint32_t node, int link, bool *reachable)
{
    char key[CMAP_KEYNAME_MAXLEN + 1];
    uint64_t is_up = 0; /* The width of this value differs between Corosync versions. */
    size_t size = sizeof(is_up);
    cmap_value_types_t type;
    cs_error_t error;

    snprintf(key, sizeof(key), "stats.knet.node%u.link%d.connected", node, link);
    error = corosync.cmap_get(handle, key, &is_up, &size, &type);
    if (is_up)
        *reachable = true;
    if (error == CS_ERR_NOT_EXIST)
        return 0;
    return error == CS_OK ? 1 : corosync_error(error);
}

int nodes_connected(const struct nodes *nodes, bool reachable[NODES_MAX])
{
    cmap_handle_t handle;
    int links = 0, rc = open_map(CMAP_MAP_STATS, &handle);

    if (rc)
        return rc;
    memset(reachable, 0, nodes->count * sizeof(*reachable));
    for (size_t i = 0; rc >= 0 && i < nodes->count * LINKS_MAX; i++) {
        rc = read_link(handle, nodes->node[i / LINKS_MAX].id, (int)(i % LINKS_MAX),
                       &reachable[i / LINKS_MAX]);
        links += rc > 0;
    }
    corosync.cmap_finalize(handle);
    if (rc < 0)
        return rc;
    return links > 0 ? 0 : -ENOTSUP;
}

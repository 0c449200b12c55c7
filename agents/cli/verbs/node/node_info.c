// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha node-info: prints what configuration management would otherwise have to parse from
 * redis.conf and from the agents' private files. The keys are in docs/interfaces.md.
 */
#include "agents/cli/verbs/node/local_node.h"

#include "agents/cli/render/render.h"
#include "config.h"
#include "lib/ha/redis_resource/settings/tls_copies.h"
#include "lib/redis/tls.h"
#include <unistd.h>

static void add_list(json_t *object, const char *key, const struct strlist *list)
{
    json_t *array = object_add_array(object, key);

    for (size_t i = 0; i < list->count; i++)
        json_array_append_new(array, text_to_json(list->item[i]));
}

static json_t *config_to_json(const struct redis_server *server)
{
    cleanup_strlist struct strlist addresses = {};
    json_t *object = json_object();

    strlist_split(text_own(redis_conf_bind_text(server->conf)), &addresses);
    object_add_text(object, "path", server->config);
    add_list(object, "directives", redis_conf_outline(server->conf));
    add_list(object, "bind", &addresses);
    object_add_text(object, "tls_cert_file",
                    text_own(redis_conf_path(server->conf, "tls-cert-file")));
    return object;
}

static bool has_loaded(const struct ocf_context *context, const struct redis_conf *conf,
                       const struct privileges *user)
{
    cleanup_tls_files struct redis_tls_files files = {};

    redis_tls_files_find(conf, user, nullptr, nullptr, nullptr, false, &files);
    return redis_tls_copies_are_current(context, &files);
}

/* Sentinel uses the certificates of Redis, unless its own configuration enables TLS. */
static bool has_sentinel_loaded(const struct sentinel_server *sentinel)
{
    const char *path = sentinel->params->config;
    cleanup_sentinel_redis struct sentinel_redis redis = {};
    cleanup_redis_conf struct redis_conf *own = nullptr;
    cleanup_free char *problem = nullptr;

    if (path && redis_conf_read(path, &sentinel->privileges, &own, &problem) < 0)
        return false;
    if (redis_conf_value(own, "tls-port"))
        return has_loaded(sentinel->context, own, &sentinel->privileges);
    sentinel_redis_read(sentinel, &redis);
    return !redis.uses_tls || has_loaded(sentinel->context, redis.conf, &sentinel->privileges);
}

static bool are_certificates_loaded(const struct local_node *node)
{
    const struct redis_server *server = &node->server;

    if (local_node_runs(node, &node->sentinel_context) && !has_sentinel_loaded(&node->sentinel))
        return false;
    if (!local_node_runs(node, &node->redis_context))
        return true;
    if (!server->conf)
        return false;
    return !server->uses_tls || has_loaded(server->context, server->conf, &server->privileges);
}

/* Returns true if the cluster is running, and has no Redis resource yet. */
static bool awaits_setup(const struct local_node *node, const struct cli_args *args)
{
    return node->gathered.cluster && !*node->facts->resource && !args->resource;
}

int cli_node_info(const struct cli_args *args)
{
    cleanup_local_node struct local_node node = {};
    const char *problem;
    json_t *info;

    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    problem = local_node_open(&node, args->resource);
    if (problem && node.facts->pacemaker != FACTS_ABSENT && !awaits_setup(&node, args))
        return cli_refuse("%s.", problem);
    info = json_object();
    object_add_text(info, "state_directory", RHA_STATE_DIR);
    object_add_number(info, "memory", redis_memory_limit());
    json_object_set_new(info, "certificates_loaded",
                        problem ? json_null() : json_boolean(are_certificates_loaded(&node)));
    json_object_set_new(info, "config",
                        node.server.conf ? config_to_json(&node.server) : json_null());
    print_json(stdout, info);
    return CLI_DONE;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The node attribute `<redis>-warning`: settings of the cluster by which writes may be lost
 * (common/risk.c finds them), as long as they are so. And whether lost nodes are fenced, and by
 * which address the others reach the server here. ways.c has them looked at.
 */
#include "watch/core/watch.h"

#include "common/address.h"
#include "common/risk.h"
#include "lib/base/log.h"

static struct {
    char address[REDIS_ADDRESS_SIZE];
    char *text;
    bool is_fenced;
    int rc;
} risk; /* the thread's, while it looks */

/* These are the parts of the attribute. Each is NULL if there is nothing to warn about. */
static struct {
    char *settings, *certificates;
} warnings;

static void publish_warnings(const struct watch *watch)
{
    cleanup_strlist struct strlist parts = {0};
    cleanup_free char *text = NULL;

    if (warnings.settings)
        strlist_add(&parts, xstrdup(warnings.settings));
    if (warnings.certificates)
        strlist_add(&parts, xstrdup(warnings.certificates));
    text = strlist_join((const char *const *)parts.item, "; ", "; ");
    watch_status_warn(watch, parts.count ? text : NULL);
}

void watch_risk_set_certificate_refusal(const struct watch *watch, const char *text)
{
    if (!text && !warnings.certificates)
        return;
    free(warnings.certificates);
    warnings.certificates = xstrdup(text);
    publish_warnings(watch);
}

int watch_risk_look(const struct watch *watch, struct deadline deadline)
{
    struct ocf_context context = watch->context;
    cleanup_free char *problem = NULL;

    context.deadline = deadline;
    risk.address[0] = '\0';
    free(risk.text);
    (void)node_address(&context, watch->params.address, risk.address, sizeof(risk.address),
                       &problem);
    risk.rc = cluster_risk(context.deadline, &risk.text, &risk.is_fenced);
    return risk.rc;
}

void watch_risk_tell(struct watch *watch)
{
    struct redis_server *server = &watch->server;

    watch->is_fenced = risk.is_fenced;
    if (!risk.rc) {
        free(warnings.settings);
        warnings.settings = xstrdup(risk.text);
        publish_warnings(watch);
    }
    /* A server that does not listen there is left where the others reach it. */
    if (!*risk.address || str_eq(risk.address, server->address) || !server->conf ||
        redis_conf_bind(server->conf, risk.address) != REDIS_BIND_COVERED)
        return;
    log_notice("the other nodes reach this server at %s from now on", risk.address);
    snprintf(server->address, sizeof(server->address), "%s", risk.address);
    (void)redis_save_endpoint(server);
    watch_corosync_tell(watch);
}
